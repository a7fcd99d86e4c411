---- MODULE peers ----
EXTENDS Naturals
CONSTANT Peers
VARIABLES ready, count
Init == ready = {} /\ count = 0
Next == \E p \in Peers : ready' = ready \cup {p} /\ count' = (count + 1) % 3
Known == ready \subseteq Peers
====
