---- MODULE kitty ----
\* Two payers add to a shared sum, which is their only durable state.
EXTENDS Naturals

(*
--mpcal Kitty {
  archetype Payer(ref sum) {
    pay: while (TRUE) { sum := sum + 1; };
  }

  variables
    \* @durable
    sum = 0;

  fair process (payer \in 1..2) == instance Payer(ref sum);
}
*)
====
