------------------------------ MODULE locksvc ------------------------------
\* A lock service that survives crashes. Each client takes the requests "acquire" and "release" from its user, and one
\* server grants the lock in order of arrival. To try it, run `mpcal-build run locksvc.tla` and type `help`.
EXTENDS Naturals, Sequences, FiniteSets, TLC
CONSTANTS NumClients, MaxRequests, MaxCrashes

Server == 0
Clients == 1..NumClients
Nodes == Clients \cup {Server}

(*
--mpcal LockService {
  import DurableLink, Requests, Replies, Crash, restart;

  archetype LockServer(ref network[_], ref crash)
  variables
    \* The holder of the lock, followed by the clients that wait for it.
    \* @durable
    queue = <<>>;
  {
    serve:
      while (TRUE) {
        either {
          with (message = network[self]) {
            if (message.kind = "acquire") {
              if (queue = <<>>) {
                network[message.from] := [kind |-> "grant", from |-> self];
              };
              queue := Append(queue, message.from);
            } else {
              queue := Tail(queue);
              if (queue # <<>>) {
                network[Head(queue)] := [kind |-> "grant", from |-> self];
              };
            };
          };
        } or {
          await crash;
          restart();
        };
      };
  }

  archetype LockClient(ref network[_], ref requests, ref replies, ref crash)
  variables
    \* @durable
    phase = "idle";
  {
    step:
      while (TRUE) {
        either {
          await phase # "waiting";
          with (request = requests) {
            if (request = "acquire" /\ phase = "idle") {
              network[Server] := [kind |-> "acquire", from |-> self];
              phase := "waiting";
            } else if (request = "release" /\ phase = "holding") {
              network[Server] := [kind |-> "release", from |-> self];
              phase := "idle";
              replies := "released";
            } else {
              replies := "refused";
            };
          };
        } or {
          await network[self].kind = "grant";
          phase := "holding";
          replies := "granted";
        } or {
          await crash;
          restart();
        };
      };
  }

  variables
    network = [node \in Nodes |-> <<>>];
    requests = MaxRequests;
    replies = {};
    crash = FALSE;
    crashes = MaxCrashes;

  fair process (server = Server) == instance LockServer(ref network[_], ref crash)
    mapping network[_] via DurableLink
    mapping crash via Crash(ref crashes);

  fair process (client \in Clients) == instance LockClient(ref network[_], ref requests, ref replies, ref crash)
    mapping network[_] via DurableLink
    mapping requests via Requests({"acquire", "release"})
    mapping replies via Replies
    mapping crash via Crash(ref crashes);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

In(p) == {c \in Clients : phase[c] = p}

\* At most one client holds the lock.
MutualExclusion == Cardinality(In("holding")) <= 1

\* The lock does not stay free while a client waits for it.
LockIsGranted == In("waiting") # {} ~> In("holding") # {}
=============================================================================
