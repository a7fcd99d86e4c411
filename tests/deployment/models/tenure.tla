------------------------------- MODULE tenure -------------------------------
\* Workers count their starts on disk, and report them to a hub that has no durable state.
EXTENDS Naturals, Sequences

CONSTANT
  \* @open
  Workers

(*
--mpcal Tenure {
  import LossyLink as Link;

  archetype Host(ref net[_])
  variables last = 0;
  {
    serve:
      while (TRUE) { last := net[self]; };
  }

  archetype Worker(ref net[_])
  variables
    \* @durable
    starts = 0;
  {
    report:
      starts := starts + 1;
      net[0] := starts;
    rest:
      starts := net[self];
  }

  variables
    net = [n \in {0} \cup Workers |-> <<>>];
    faults = 1;

  process (hub = 0) == instance Host(ref net[_])
    mapping net[_] via Link(ref faults);

  process (worker \in Workers) == instance Worker(ref net[_])
    mapping net[_] via Link(ref faults);
}
*)
\* @crashes: 1;
=============================================================================
