----------------------------- MODULE Apalache ------------------------------
\* The operators of the Apalache model checker, with the meaning that they have for an explicit-state checker.
LOCAL INSTANCE Integers
LOCAL INSTANCE Sequences
LOCAL INSTANCE TLC
LOCAL Sets == INSTANCE FiniteSetsExt
LOCAL Lists == INSTANCE SequencesExt

target := value == target = value
Gen(size) == Assert(FALSE, "`Gen` has a value only in Apalache")
Guess(S) == CHOOSE x \in S : TRUE

\* Hints for Apalache's translation to SMT.
Skolem(formula) == formula
Expand(S) == S
ConstCardinality(formula) == formula

SetAsFun(pairs) == [key \in {pair[1] : pair \in pairs} |-> (CHOOSE pair \in pairs : pair[1] = key)[2]]
MkSeq(len, Item(_)) == [i \in 1..len |-> Item(i)]
FunAsSeq(f, len, capacity) == [i \in 1..(IF len < capacity THEN len ELSE capacity) |-> f[i]]

\* The accumulator comes first.
ApaFoldSet(Op(_, _), base, S) == Sets!FoldSet(LAMBDA x, acc : Op(acc, x), base, S)
ApaFoldSeqLeft(Op(_, _), base, q) == Lists!FoldLeft(Op, base, q)
Repeat(Op(_, _), count, base) == ApaFoldSet(Op, base, 1..count)
============================================================================
