---- MODULE stuck ----
\* A process that only a crash gets past a request that it rejects.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal M {
  import Requests;

  archetype Server(ref requests)
  variables
    \* @durable
    starts = 0;
    isUp = FALSE;
  {
    serve:
      while (TRUE) {
        if (~isUp) {
          isUp := TRUE;
          starts := starts + 1;
        } else if (starts = 1) {
          await requests = "good";
        };
      };
  }

  variables
    requests = 1;

  fair process (server = 1) == instance Server(ref requests)
    mapping requests via Requests({"good", "bad"});
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

Recovers == <>(starts > 1)
DropsAnswer == ~isUp => requestsHeld = <<>>
====
