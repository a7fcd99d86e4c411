---- MODULE decision ----
CONSTANT Values
VARIABLE chosen

Spec == chosen = {} /\ [][chosen = {} /\ \E v \in Values : chosen' = {v}]_chosen
====
