--------------------------- MODULE VectorClocks ----------------------------
\* The evaluator adds CausalOrder.
EXTENDS Naturals, Sequences, Functions

\* Each event is ahead of every earlier event in the entry of some node. A missing entry counts as 0.
IsCausalOrder(log, Clock(_)) ==
  \A later \in 2..Len(log) : \A earlier \in 1..later - 1 :
    LET new == Clock(log[later])
        old == Clock(log[earlier])
    IN \E node \in DOMAIN new : new[node] > IF node \in DOMAIN old THEN old[node] ELSE 0
============================================================================
