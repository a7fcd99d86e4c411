----------------------------- MODULE Relation ------------------------------
\* The evaluator adds TransitiveClosure.
EXTENDS Naturals, FiniteSets

\* Properties of a relation that is given as an operator.
IsReflexiveUnder(Op(_, _), S) == \A a \in S : Op(a, a)
IsIrreflexiveUnder(Op(_, _), S) == ~\E a \in S : Op(a, a)
IsSymmetricUnder(Op(_, _), S) == \A a, b \in S : Op(a, b) => Op(b, a)
IsAsymmetricUnder(Op(_, _), S) == \A a, b \in S : Op(a, b) => ~Op(b, a)
IsAntiSymmetricUnder(Op(_, _), S) == \A a, b \in S : Op(a, b) /\ Op(b, a) => a = b
IsTransitiveUnder(Op(_, _), S) == \A a, b \in S : Op(a, b) => \A c \in S : Op(b, c) => Op(a, c)
IsStrictlyPartiallyOrderedUnder(Op(_, _), S) == IsIrreflexiveUnder(Op, S) /\ IsTransitiveUnder(Op, S)
IsPartiallyOrderedUnder(Op(_, _), S) ==
  IsReflexiveUnder(Op, S) /\ IsAntiSymmetricUnder(Op, S) /\ IsTransitiveUnder(Op, S)
IsStrictlyTotallyOrderedUnder(Op(_, _), S) ==
  IsStrictlyPartiallyOrderedUnder(Op, S) /\ \A a, b \in S : a = b \/ Op(a, b) \/ Op(b, a)
IsTotallyOrderedUnder(Op(_, _), S) == IsPartiallyOrderedUnder(Op, S) /\ \A a, b \in S : Op(a, b) \/ Op(b, a)

\* The same properties of a relation that is given as a function from pairs to Booleans.
IsReflexive(R, S) == IsReflexiveUnder(LAMBDA a, b : R[a, b], S)
IsIrreflexive(R, S) == IsIrreflexiveUnder(LAMBDA a, b : R[a, b], S)
IsSymmetric(R, S) == IsSymmetricUnder(LAMBDA a, b : R[a, b], S)
IsAsymmetric(R, S) == IsAsymmetricUnder(LAMBDA a, b : R[a, b], S)
IsAntiSymmetric(R, S) == IsAntiSymmetricUnder(LAMBDA a, b : R[a, b], S)
IsTransitive(R, S) == IsTransitiveUnder(LAMBDA a, b : R[a, b], S)
IsStrictlyPartiallyOrdered(R, S) == IsStrictlyPartiallyOrderedUnder(LAMBDA a, b : R[a, b], S)
IsPartiallyOrdered(R, S) == IsPartiallyOrderedUnder(LAMBDA a, b : R[a, b], S)
IsStrictlyTotallyOrdered(R, S) == IsStrictlyTotallyOrderedUnder(LAMBDA a, b : R[a, b], S)
IsTotallyOrdered(R, S) == IsTotallyOrderedUnder(LAMBDA a, b : R[a, b], S)

ReflexiveTransitiveClosure(R, S) == TransitiveClosure([a, b \in S |-> a = b \/ R[a, b]], S)
IsConnected(R, S) == LET closure == ReflexiveTransitiveClosure(R, S) IN \A pair \in S \X S : closure[pair]
============================================================================
