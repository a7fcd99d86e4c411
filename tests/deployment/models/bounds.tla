---- MODULE bounds ----
\* Assumptions that need an operator of the checker, or a constant that the algorithm does not use.
\* @crashes: 0;
EXTENDS Naturals, Combinatorics

CONSTANTS Pairs, Size, MaxSize

ASSUME choose(Pairs, 2) <= 3 /\ Size > 0
ASSUME Size <= MaxSize

(*
--mpcal Bounds {
  archetype Adder(ref total) { add: total := Pairs + Size; }

  variables
    \* @durable
    total = 0;

  process (adder = 1) == instance Adder(ref total);
}
*)
====
