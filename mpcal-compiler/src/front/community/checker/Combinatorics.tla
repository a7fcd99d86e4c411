--------------------------- MODULE Combinatorics ---------------------------
\* The evaluator adds choose.
EXTENDS Naturals

factorial[n \in Nat] == IF n < 2 THEN 1 ELSE factorial[n - 1] * n
============================================================================
