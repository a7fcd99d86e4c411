---- MODULE stairs ----
EXTENDS Integers, Sequences
VARIABLES steps, bricks

RECURSIVE Needed(_)
Needed(n) == IF n = 0 THEN 0 ELSE n + Needed(n - 1)

Init == steps = 0 /\ bricks = 0
Next == steps' = steps + 1 /\ bricks' = bricks + steps'
Exact == steps >= 0 /\ bricks = Needed(steps)

RECURSIVE Find(_, _, _)
Find(q, low, high) ==
  IF low >= high THEN high
  ELSE LET middle == (low + high) \div 2
       IN IF q[middle + 1] <= 5 THEN Find(q, middle + 1, high) ELSE Find(q, low, middle)

FindRequires(q, low, high) == 0 <= low /\ high <= Len(q)
FindEnsures(q, low, high, result) == low <= high => result \in low..high
FindDecreases(q, low, high) == high - low

Found == Find([i \in 1..steps |-> i], 0, steps) \in 0..steps
====
