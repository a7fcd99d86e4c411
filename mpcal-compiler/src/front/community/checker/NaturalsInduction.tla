------------------------- MODULE NaturalsInduction -------------------------
\* The definitions that the statements of theorems use. The theorems themselves matter only to a prover.
EXTENDS Integers

LOCAL Unfolded(f, first, Step(_, _), low, S) == [i \in S |-> IF i = low THEN first ELSE Step(f[i - 1], i)]

NatInductiveDefHypothesis(f, first, Step(_, _)) == f = CHOOSE g : g = Unfolded(g, first, Step, 0, Nat)
NatInductiveDefConclusion(f, first, Step(_, _)) == f = Unfolded(f, first, Step, 0, Nat)
FiniteNatInductiveDefHypothesis(f, first, Step(_, _), low, high) ==
  f = CHOOSE g : g = Unfolded(g, first, Step, low, low..high)
FiniteNatInductiveDefConclusion(f, first, Step(_, _), low, high) == f = Unfolded(f, first, Step, low, low..high)
============================================================================
