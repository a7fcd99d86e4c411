------------------------------- MODULE quota -------------------------------
\* A model with a constant in each position that decides whether production uses it.
EXTENDS Integers, TLC

CONSTANTS Workers, Limit, Start, Stride, MaxInput, MaxReads, MaxResets, Unassigned, Accepts(_)

ASSUME Limit > 0 /\ MaxReads <= Limit

\* This operator keeps the name `check_production`.
CheckProduction == Limit > Stride

(*
--mpcal Quota {
  mapping macro Input {
    read {
      await $variable > Unassigned;
      $variable := $variable - 1;
      with (n \in 1..MaxInput) { await Accepts(n); yield n; };
    }
    write { assert FALSE; }
  }

  archetype Worker(ref input, ref total, stride) {
    add:
      while (CheckProduction) {
        total := total + stride * input;
      };
  }

  variables reads = MaxReads; total = Start;

  process (worker \in 1..Workers) == instance Worker(ref reads, ref total, Stride)
    mapping reads via Input;

  process (operator = 0) {
    reset: await MaxResets > 0; total := 0;
  }
}
*)
=============================================================================
