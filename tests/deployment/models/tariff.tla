---- MODULE tariff ----
\* A model whose configuration replaces constants with operators. `Step` and `Supply` are checker-only.
EXTENDS Naturals, Sequences, TLC

CONSTANTS Prices, Count, Step, Supply, Absent

Doubled == 2 * Count
Stepped == [n \in 1..Count |-> n * Step]
Plenty == 100 \div Count
Nothing == CHOOSE x : x \notin Nat

(*
--mpcal Tariff {
  mapping macro Stock {
    read { yield $variable; }
    write { yield $value; }
  }

  archetype Till(ref stock, ref sold)
  variables
    \* @durable
    last = Absent;
  {
    sell:
      sold := stock + Prices[Count];
      last := Absent;
  }

  variables
    stock \in {Supply, Supply + 1};
    sold = 0;

  process (till = 1) == instance Till(ref stock, ref sold) mapping stock via Stock;
}
*)
====
