\* config: PROPERTY Termination
\* has: network[0] := [kind |-> "vote", from |-> self, dest |-> 0]
\* has: broadcast := [v \in Voters |-> [kind |-> "done", from |-> 0, dest |-> v]]
\* has: msgs[self] := msgs[self] \cup {network[self]};
---- MODULE Addressed ----
EXTENDS Naturals, FiniteSets
Voters == 1..2
(* --algorithm Addressed {
  variable msgs = {};
  define { For(p) == {m \in msgs : m.dest = p} }
  fair process (voter \in Voters) {
    vote: msgs := msgs \cup {[kind |-> "vote", from |-> self, dest |-> 0]};
    wait: with (m \in For(self)) { msgs := msgs \ {m}; };
  }
  fair process (chair = 0) {
    count: await Cardinality(For(0)) >= 2;
           msgs := (msgs \ For(0)) \cup {[kind |-> "done", from |-> 0, dest |-> v] : v \in Voters};
  }
} *)
====
