----------------------- MODULE WellFoundedInduction ------------------------
\* The definitions that the statements of theorems use. The theorems themselves matter only to a prover.
EXTENDS NaturalsInduction

\* A relation is a set of pairs.
OpToRel(Less(_, _), S) == {pair \in S \X S : Less(pair[1], pair[2])}
PreImage(F(_), S, R) == OpToRel(LAMBDA a, b : <<F(a), F(b)>> \in R, S)
SetLessThan(top, R, S) == {a \in S : <<a, top>> \in R}
IsTransitivelyClosedOn(R, S) == \A c \in S : \A b \in SetLessThan(c, R, S) : SetLessThan(b, R, S) \subseteq SetLessThan(c, R, S)
IsWellFoundedOn(R, S) == \A T \in SUBSET S : T = {} \/ \E least \in T : SetLessThan(least, R, T) = {}
TransitiveClosureOn(R, S) ==
  {pair \in S \X S : \A T \in SUBSET (S \X S) : R \cap (S \X S) \subseteq T /\ IsTransitivelyClosedOn(T, S) => pair \in T}
LexPairOrdering(R, Q, S, T) ==
  OpToRel(LAMBDA a, b : <<a[1], b[1]>> \in R \/ (a[1] = b[1] /\ <<a[2], b[2]>> \in Q), S \X T)
LexProductOrdering(R, S, len) ==
  OpToRel(LAMBDA a, b : \E i \in 1..len : <<a[i], b[i]>> \in R /\ \A j \in 1..i - 1 : a[j] = b[j], [1..len -> S])

\* Recursive definitions, in which Body(f, a) is the value of f at a.
WFInductiveDefines(f, S, Body(_, _)) == f = [a \in S |-> Body(f, a)]
OpDefinesFcn(f, S, Body(_, _)) == f = CHOOSE g : WFInductiveDefines(g, S, Body)
WFInductiveUnique(S, Body(_, _)) == \A f, g : WFInductiveDefines(f, S, Body) /\ WFInductiveDefines(g, S, Body) => f = g
WFDefOn(R, S, Body(_, _)) == \A f, g : \A a \in S : (\A b \in SetLessThan(a, R, S) : f[b] = g[b]) => Body(f, a) = Body(g, a)
============================================================================
