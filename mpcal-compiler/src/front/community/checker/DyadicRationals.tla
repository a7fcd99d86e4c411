-------------------------- MODULE DyadicRationals --------------------------
\* Fractions whose denominator is a power of two, as records in lowest terms.
LOCAL INSTANCE Integers
LOCAL INSTANCE Sequences
LOCAL INSTANCE TLC

LOCAL Fraction(top, bottom) ==
  LET RECURSIVE Euclid(_, _)
      Euclid(a, b) == IF b = 0 THEN a ELSE Euclid(b, a % b)
      common == Euclid(top, bottom)
  IN [num |-> top \div common, den |-> bottom \div common]

Zero == [num |-> 0, den |-> 1]
One == [num |-> 1, den |-> 1]
IsDyadicRational(x) == x.den \in {2 ^ exponent : exponent \in 0..30}
Half(x) == Fraction(x.num, 2 * x.den)
Add(x, y) ==
  LET bottom == IF x.den < y.den THEN y.den ELSE x.den
  IN IF x = Zero THEN y ELSE Fraction(x.num * (bottom \div x.den) + y.num * (bottom \div y.den), bottom)
PrettyPrint(x) == IF x \in {Zero, One} THEN ToString(x.num) ELSE ToString(x.num) \o "/" \o ToString(x.den)
============================================================================
