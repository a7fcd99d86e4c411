------------------------------- MODULE locks -------------------------------
\* A lock service that survives crashes. The server grants the lock in order of arrival.
EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS NumClients, MaxRequests

ASSUME NumClients > 0

Clients == 1..NumClients

(*
--mpcal Locks {
  import DurableLink, Requests, Replies;

  archetype Server(ref net[_])
  variables
    \* @durable
    queue = <<>>;
  {
    serve:
      while (TRUE) {
        with (m = net[self]) {
          queue := IF m.kind = "acquire" THEN Append(queue, m.from) ELSE Tail(queue);
          if (queue # <<>> /\ (m.kind = "release" \/ Len(queue) = 1)) {
            net[Head(queue)] := [kind |-> "grant", from |-> self];
          };
        };
      };
  }

  archetype Client(ref net[_], ref requests, ref replies, ref phase[_])
  {
    step:
      while (TRUE) {
        either {
          await phase[self] # "waiting";
          with (request = requests) {
            if (request = "acquire" /\ phase[self] = "idle") {
              net[0] := [kind |-> "acquire", from |-> self];
              phase[self] := "waiting";
            } else if (request = "release" /\ phase[self] = "holding") {
              net[0] := [kind |-> "release", from |-> self];
              phase[self] := "idle";
              replies := "released";
            } else {
              replies := "refused";
            };
          };
        } or {
          await net[self].kind = "grant";
          phase[self] := "holding";
          replies := "granted";
        };
      };
  }

  variables
    net = [n \in Clients \cup {0} |-> <<>>];
    \* @durable
    phase = [c \in Clients |-> "idle"];
    requests = MaxRequests;
    replies = {};

  fair process (server = 0) == instance Server(ref net[_])
    mapping net[_] via DurableLink;

  fair process (client \in Clients) == instance Client(ref net[_], ref requests, ref replies, ref phase[_])
    mapping net[_] via DurableLink
    mapping requests via Requests({"acquire", "release"})
    mapping replies via Replies;
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

MutualExclusion == Cardinality({c \in Clients : phase[c] = "holding"}) <= 1
=============================================================================
