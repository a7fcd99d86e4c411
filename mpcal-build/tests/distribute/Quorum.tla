\* config: PROPERTY Termination
\* has: `votes` is a MessageSet
\* has: votes := votes \cup {self};
\* has: mapping votes via MessageSet(ref votesSeen, ref staleReads)
---- MODULE Quorum ----
EXTENDS Naturals, FiniteSets
With(set, m) == set \cup {m}
(* --algorithm Quorum {
  variable votes = {};
  define { Enough == Cardinality(votes) >= 2 }
  fair process (voter \in 1..3) { cast: votes := With(votes, self); count: await Enough; }
} *)
====
