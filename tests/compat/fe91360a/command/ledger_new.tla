----------------------------- MODULE ledger_new -----------------------------
(* The next version of `ledger_old`. Messages and stored records gain the field `hops`, and "audit" is a new message. *)
EXTENDS Naturals, Sequences, TLC

\* @default: hops = 0;

(* --mpcal Ledger {
  mapping macro Link {
    read { await $variable # <<>>; with (m = Head($variable)) { $variable := Tail($variable); yield m; }; }
    write { yield Append($variable, $value); }
  }

  archetype Keeper(ref net[_], ref log)
  variables m;
  {
    keep:
      while (TRUE) {
        m := net[self];
        if (m.type = "put") {
          assert m.id > 0;
          log := Append(log, [id |-> m.id, hops |-> m.hops]);
          net[(self + 1) % 4] := [type |-> "put", id |-> m.id, hops |-> m.hops + 1];
        } else {
          net[(self + 1) % 4] := [type |-> "audit", total |-> m.total + Len(log)];
        };
      };
  }

  variables net = [n \in 0..3 |-> <<>>], log = <<>>;
  process (keeper \in 1..3) == instance Keeper(ref net[_], ref log) mapping net[_] via Link;
} *)
=============================================================================
