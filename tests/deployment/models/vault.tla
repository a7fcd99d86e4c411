------------------------------- MODULE vault -------------------------------
\* A gateway forwards requests to a store. Keys, values and orders are Rust values in production.
EXTENDS Integers, Sequences, TLC

CONSTANTS
  \* @rust: uuid::Uuid;
  Keys,
  \* @rust: Bytes;
  Values,
  \* @rust: mpcal_deployment_tests::Order;
  Orders,
  NoValue, FirstOrder, MaxRequests

ASSUME NoValue \notin Values /\ FirstOrder \in Orders

MaybeValue == Values \cup {NoValue}
Request == [key : Keys, value : MaybeValue, order : Orders]

(*
--mpcal Vault {
  mapping macro Link {
    read {
      await $variable # <<>>;
      with (m = Head($variable)) { $variable := Tail($variable); yield m; };
    }
    write { yield Append($variable, $value); }
  }

  mapping macro Wishes {
    read {
      await $variable < MaxRequests;
      $variable := $variable + 1;
      with (wish \in {[key |-> k, value |-> v, order |-> o] : k \in Keys, v \in MaybeValue, o \in Orders}) {
        yield wish;
      };
    }
    write { assert FALSE; }
  }

  mapping macro Answers {
    read { assert FALSE; }
    write { yield Append($variable, $value); }
  }

  archetype Gateway(ref net[_], ref wishes) {
    forward:
      while (TRUE) {
        with (request = wishes) {
          assert request \in Request;
          net[0] := request;
        };
      };
  }

  archetype Store(
    ref net[_],
    ref kv,
    \* @type: Set(ORDERS);
    ref orders,
    ref answers)
  {
    serve:
      while (TRUE) {
        with (request = net[self]) {
          orders := orders \cup {request.order};
          with (value = request.value) {
            assert (value \in Values) = (value # NoValue);
            if (value # NoValue) { kv := (request.key :> value) @@ kv; };
          };
          assert DOMAIN kv \subseteq Keys /\ {request.value} \subseteq MaybeValue;
          assert request.key \in DOMAIN kv => kv[request.key] \in MaybeValue \ {NoValue};
          answers := IF request.key \in DOMAIN kv THEN kv[request.key] ELSE NoValue;
        };
      };
  }

  variables net = [n \in {0} |-> <<>>]; wishes = 0; kv = <<>>; orders = {FirstOrder}; answers = <<>>;

  process (store = 0) == instance Store(ref net[_], ref kv, ref orders, ref answers)
    mapping net[_] via Link
    mapping answers via Answers;

  process (gateway = 1) == instance Gateway(ref net[_], ref wishes)
    mapping net[_] via Link
    mapping wishes via Wishes;
}
*)

TypeOK == kv \in [DOMAIN kv -> Values] /\ DOMAIN kv \subseteq Keys /\ orders \subseteq Orders

NoValueIsStoredTwice == \A v \in Values : \A a, b \in DOMAIN kv : kv[a] = v /\ kv[b] = v => a = b

KeysStay == \A k \in Keys : [][(k \in DOMAIN kv) => k \in DOMAIN kv']_kv

KeysAreNeverReplaced == \A k \in Keys : [][(k \in DOMAIN kv) => kv'[k] = kv[k]]_kv

OrdersAreKept == \A o \in Orders : (o \in orders) ~> (o \in orders)
=============================================================================
