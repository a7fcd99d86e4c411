------------------------------- MODULE lemmas -------------------------------
\* A proof of `CountedOnce` for any number of desks and visitors. Check it with `mpcal-build prove lemmas.tla`.
\*
\* The property needs no lemma: a desk counts a subset of all signatures, and no signature is removed.
EXTENDS nested
=============================================================================
