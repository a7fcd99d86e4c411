------------------------------ MODULE unbounded ------------------------------
\* An environment with infinitely many states, in which the search of a refinement test never ends.
EXTENDS Naturals

(*
--mpcal Unbounded {
  mapping macro Clock {
    read { yield $variable; }
    write { skip; }
  }

  archetype Reader(ref clock)
  variables seen = 0;
  {
    look: seen := clock;
  }

  variables clock = 0;

  process (reader = 1) == instance Reader(ref clock) mapping clock via Clock;

  process (time = 2) {
    tick: while (TRUE) { clock := clock + 1; };
  }
}
*)
=============================================================================
