---- MODULE rally ----
\* Two players return a ball until the count reaches `Length`. The counterexample has that many steps.
EXTENDS Naturals, Sequences, TLC
CONSTANT Length

(* --mpcal Rally {
  import ReliableLink;

  archetype Player(ref net[_], ref count)
  {
    open:
      if (self = 0) {
        net[1] := 3;
      };
    play:
      while (TRUE) {
        count := net[self] + 1;
        net[1 - self] := count;
      };
  }

  variables net = [player \in {0, 1} |-> <<>>], count = 0;

  process (player \in {0, 1}) == instance Player(ref net[_], ref count)
    mapping net[_] via ReliableLink;
} *)

\* BEGIN TRANSLATION
\* END TRANSLATION

Short == count < Length
====
