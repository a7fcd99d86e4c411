\* config: CHECK_DEADLOCK FALSE INVARIANT OneToken
\* has: `ring` holds the messages that have arrived
\* has: ring = IF self = 0 THEN <<"token">> ELSE <<>>;
\* has: visits := visits + 1;
---- MODULE Token ----
EXTENDS Naturals, Sequences, FiniteSets
Nodes == 0..2
(* --algorithm Token {
  variables ring = [n \in Nodes |-> IF n = 0 THEN <<"token">> ELSE <<>>],
            visits = [n \in Nodes |-> 0];
  process (node \in Nodes) {
    hold: while (visits[self] < 2) {
      await ring[self] # <<>>;
      ring := [ring EXCEPT ![self] = Tail(@), ![(self + 1) % 3] = Append(@, Head(ring[self]))];
      visits := [visits EXCEPT ![self] = @ + 1];
    };
  }
} *)
OneToken == Cardinality({n \in Nodes : ring[n] # <<>>}) = 1
====
