---- MODULE retry ----
\* A client that retries over a link which may lose every message.
EXTENDS Naturals, Sequences, TLC

(* --mpcal Retry {
  import LossyLink;

  archetype Server(ref net[_], ref answered)
  {
    serve:
      while (TRUE) {
        with (request = net[self]) {
          answered := request.kind = "ping";
        };
      };
  }

  archetype Client(ref net[_], ref losses, ref answered)
  {
    send:
      net[0] := [kind |-> "ping", from |-> self];
    wait:
      either {
        \* The server has the request.
        await answered;
      } or {
        \* The request was lost, and the link is as bad as before.
        await losses = 0;
        losses := 1;
        goto send;
      };
  }

  variables net = [node \in {0, 1} |-> <<>>], losses = 1, answered = FALSE;

  fair process (server = 0) == instance Server(ref net[_], ref answered)
    mapping net[_] via LossyLink(ref losses);
  fair process (client = 1) == instance Client(ref net[_], ref losses, ref answered)
    mapping net[_] via LossyLink(ref losses);
} *)

\* BEGIN TRANSLATION
\* END TRANSLATION

Answered == <>answered
====
