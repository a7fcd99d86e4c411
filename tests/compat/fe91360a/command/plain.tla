---- MODULE plain ----
EXTENDS Naturals
VARIABLE n
Init == n = 0
Add == n' = (n + 1) % 3
Never == n = 5 /\ n' = 0
Next == Add \/ Never
Vacuous == n = 5 => n > 4
Small == \A limit \in {2} : n >= 0 /\ n < limit
====
