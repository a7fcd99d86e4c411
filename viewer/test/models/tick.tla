---- MODULE tick ----
\* A counter whose counterexample has `Length` steps.
EXTENDS Naturals
CONSTANT Length
VARIABLE count

Init == count = 1
Tick == count' = count + 1
Short == count < Length
====
