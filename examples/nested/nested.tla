------------------------------- MODULE nested -------------------------------
(***************************************************************************)
(* A petition that can be signed at several desks. Each desk reports how   *)
(* many signatures it knows about. A visitor who signs twice counts once.  *)
(*                                                                         *)
(* The signatures are a grow-only set with one replica per desk. This      *)
(* model abstracts from how the replicas communicate. At run time, the     *)
(* separate model growset.tla implements the mapping macro GrowOnlySet.    *)
(***************************************************************************)
EXTENDS Integers, FiniteSets, TLC

CONSTANTS
  NumDesks,
  \* For model checking only: the visitors' names, and the total number of visits.
  Names, Visits

ASSUME NumDesks > 0

Desks == 1..NumDesks

(*
--mpcal Petition {
  import Requests, Replies;

  \* A grow-only set: a write adds elements instead of replacing the set.
  mapping macro GrowOnlySet {
    read {
      yield $variable;
    }
    write {
      yield $variable \cup $value;
    }
  }

  archetype Desk(ref signatures[_], ref visitor, ref told)
  {
    sign:
      while (TRUE) {
        signatures[self] := {visitor};

        tell:
          told := Cardinality(signatures[self]);
      };
  }

  variables
    signatures = [desk \in Desks |-> {}];
    visits = Visits;
    told = {};

  fair process (desk \in Desks) == instance Desk(ref signatures[_], ref visits, ref told)
    mapping signatures[_] via GrowOnlySet
    mapping visits via Requests(Names)
    mapping told via Replies;

  \* Gossip: a replica may merge the elements of any other replica at any time.
  fair process (hearing \in {-desk : desk \in Desks})
  {
    hear:
      while (TRUE) {
        with (other \in Desks) {
          await ~(signatures[other] \subseteq signatures[-self]);
          signatures[-self] := signatures[-self] \cup signatures[other];
        };
      };
  }
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm Petition {
  variables
    signatures = [desk \in Desks |-> {}];
    visits = Visits;
    told = {};

  fair process (desk2 \in Desks)
  {
    sign:
      while (TRUE) {
        \* Read visitor via Requests
        await visits > 0;
        with (request \in Names) {
          visits := visits - 1;
          \* Write signatures[self] via GrowOnlySet
          signatures[self] := signatures[self] \cup {request};
        };
        tell:
          \* Write told via Replies
          told := told \cup {Cardinality(signatures[self])};
      };
  }

  \* Gossip: a replica may merge the elements of any other replica at any time.
  fair process (hearing \in {-desk : desk \in Desks})
  {
    hear:
      while (TRUE) {
        with (other \in Desks) {
          await ~signatures[other] \subseteq signatures[-self];
          signatures[-self] := signatures[-self] \cup signatures[other];
        };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* No desk reports more signatures than exist.
CountedOnce == \A count \in told : count <= Cardinality(UNION {signatures[desk] : desk \in Desks})

\* Eventually all desks have the same signatures.
Converges == <>[](\A one, other \in Desks : signatures[one] = signatures[other])
=============================================================================
