---- MODULE detectors ----
\* A worker that exits, and two failure detectors without faults of their own.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal M {
  import FailureDetector;

  archetype Worker()
  {
    work:
      skip;
  }

  archetype Watcher(ref suspected[_])
  variables suspects = FALSE;
  {
    watch:
      while (TRUE) {
        suspects := suspected[1];
      };
  }

  variables
    down = [p \in 1..3 |-> FALSE];
    faults = 0;

  fair process (worker = 1) == instance Worker();

  fair process (watcher \in 2..3) == instance Watcher(ref down[_])
    mapping down[_] via FailureDetector(ref faults);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

SecondFollows == <>[](suspects[2] => suspects[3])
OneTrusts == <>[](~suspects[2] \/ ~suspects[3])
====
