---- MODULE Grid ----
\* Size^Dimensions states with few values, for measurements of the visited set and of the traffic between processes.
EXTENDS Naturals
CONSTANTS Dimensions, Size
VARIABLE position
Init == position = [d \in 1..Dimensions |-> 0]
Move(d) == position' = [position EXCEPT ![d] = (@ + 1) % Size]
Spec == Init /\ [][\E d \in 1..Dimensions : Move(d)]_position
Inside == \A d \in 1..Dimensions : position[d] < Size
====
