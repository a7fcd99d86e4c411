------------------------- MODULE FiniteSetTheorems -------------------------
\* The definitions that the statements of theorems use. The theorems themselves matter only to a prover.
EXTENDS FiniteSets, Integers, Functions, WellFoundedInduction

FiniteSubsetsOf(S) == {T \in SUBSET S : IsFiniteSet(T)}
StrictSubsetOrdering(S) == OpToRel(LAMBDA T, U : T # U /\ T \subseteq U, SUBSET S)
============================================================================
