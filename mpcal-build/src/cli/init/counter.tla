------------------------------ MODULE counter ------------------------------
\* Workers increment a shared counter. Each increment is one atomic step, so none is lost.
EXTENDS Naturals, TLC
CONSTANTS NumWorkers, Rounds

(*
--mpcal Counter {
  archetype Worker(ref counter, rounds)
  {
    add:
      while (rounds > 0) {
        counter := counter + 1;
        rounds := rounds - 1;
      };
  }

  variables
    counter = 0;

  fair process (worker \in 1..NumWorkers) == instance Worker(ref counter, Rounds);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* Liveness: the counter eventually reaches the number of increments and stays there.
NothingIsLost == <>[](counter = NumWorkers * Rounds)
=============================================================================
