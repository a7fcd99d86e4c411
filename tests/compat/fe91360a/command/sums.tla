---- MODULE sums ----
EXTENDS Integers
CONSTANT Start
ASSUME Start >= 0
VARIABLES x, y
Init == x = Start /\ y = 0
Next == x' = x + 1 /\ y' = y + (x - Start)
X == x >= Start
Y == y >= 0
Small == y < 5
====
