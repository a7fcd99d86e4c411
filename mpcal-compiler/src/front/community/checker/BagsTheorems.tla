--------------------------- MODULE BagsTheorems ----------------------------
\* The definitions that the statements of theorems use. The theorems themselves matter only to a prover.
EXTENDS Bags
LOCAL INSTANCE Naturals

Scaling(factor, B) == IF factor > 0 THEN [x \in DOMAIN B |-> factor * B[x]] ELSE EmptyBag
SeqToBag(q) == BagOfAll(LAMBDA i : q[i], SetToBag(DOMAIN q))
============================================================================
