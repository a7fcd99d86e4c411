--------------------------- MODULE Randomization ---------------------------
\* The evaluator adds RandomSubset and RandomSetOfSubsets.
LOCAL INSTANCE Naturals
LOCAL INSTANCE FiniteSets

TestRandomSetOfSubsets(count, mean, S) == [trial \in 1..5 |-> Cardinality(RandomSetOfSubsets(count, mean, S))]
============================================================================
