------------------------------ MODULE locksvc ------------------------------
(***************************************************************************)
(* A centralized lock service: one server grants a lock to one client at a *)
(* time.                                                                   *)
(*                                                                         *)
(* A client requests the lock, waits for the grant, works, and releases    *)
(* the lock. The server queues waiting clients in order of arrival. Links  *)
(* are reliable and preserve each sender's order, like TCP, but requests   *)
(* from different clients may overtake each other.                         *)
(***************************************************************************)
EXTENDS Naturals, Sequences, FiniteSets, TLC
CONSTANT NumClients

ASSUME NumClients \in Nat /\ NumClients > 0

Server == 0
Clients == 1..NumClients
Nodes == Clients \cup {Server}

Request == "request"
Release == "release"
Grant == "grant"

\* The number of times that each client takes the lock. A configuration can override it.
Rounds == 2

(*
--mpcal LockService {
  import BoundedLink;

  archetype LockServer(ref network[_])
  variables message, waiting = <<>>;
  {
    serve:
      while (TRUE) {
        message := network[self];

        handle:
          if (message.kind = Request) {
            if (waiting = <<>>) {
              network[message.from] := [kind |-> Grant, from |-> self];
            };
            waiting := Append(waiting, message.from);
          } else {
            waiting := Tail(waiting);
            if (waiting # <<>>) {
              network[Head(waiting)] := [kind |-> Grant, from |-> self];
            };
          };
      };
  }

  archetype LockClient(ref network[_], ref holding[_], ref rounds)
  variables answer;
  {
    acquire:
      while (rounds > 0) {
        network[Server] := [kind |-> Request, from |-> self];

        granted:
          answer := network[self];
          assert answer.kind = Grant;
          holding[self] := TRUE;

        work:
          holding[self] := FALSE;
          network[Server] := [kind |-> Release, from |-> self];
          rounds := rounds - 1;
      };
  }

  variables
    network = [node \in Nodes |-> <<>>];
    holding = [client \in Clients |-> FALSE];

  \* A client has at most a release and its next request in transit, so a link needs room for only two messages.
  fair process (server = Server) == instance LockServer(ref network[_])
    mapping network[_] via BoundedLink(2);

  fair process (client \in Clients) == instance LockClient(ref network[_], ref holding[_], Rounds)
    mapping network[_] via BoundedLink(2);
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm LockService {
  variables
    network = [node \in Nodes |-> <<>>];
    holding = [client \in Clients |-> FALSE];

  \* A client has at most a release and its next request in transit, so a link needs room for only two messages.
  fair process (server = Server)
  variables message; waiting = <<>>;
  {
    serve:
      while (TRUE) {
        \* Read network[self] via BoundedLink
        with (sender \in DOMAIN network[Server]; queue = network[Server][sender]) {
          network[Server] :=
            [other \in {known \in DOMAIN network[Server] : known # sender \/ Len(queue) > 1} |->
              IF other = sender THEN Tail(queue) ELSE network[Server][other]];
          message := Head(queue);
        };
        handle:
          if (message.kind = Request) {
            if (waiting = <<>>) {
              \* Write network[message.from] via BoundedLink
              with (value = [kind |-> Grant, from |-> Server]) {
                await (IF Server \in DOMAIN network[message.from] THEN Len(network[message.from][Server]) ELSE 0) < 2;
                network[message.from] :=
                  [other \in DOMAIN network[message.from] \cup {Server} |->
                    IF other # Server THEN network[message.from][other]
                    ELSE IF Server \in DOMAIN network[message.from] THEN Append(network[message.from][other], value)
                    ELSE <<value>>];
              };
            };
            waiting := Append(waiting, message.from);
          } else {
            waiting := Tail(waiting);
            if (waiting # <<>>) {
              \* Write network[Head(waiting)] via BoundedLink
              with (index = Head(waiting); value = [kind |-> Grant, from |-> Server]) {
                await (IF Server \in DOMAIN network[index] THEN Len(network[index][Server]) ELSE 0) < 2;
                network[index] :=
                  [other \in DOMAIN network[index] \cup {Server} |->
                    IF other # Server THEN network[index][other]
                    ELSE IF Server \in DOMAIN network[index] THEN Append(network[index][other], value)
                    ELSE <<value>>];
              };
            };
          };
      };
  }

  fair process (client \in Clients)
  variables rounds = Rounds; answer;
  {
    acquire:
      while (rounds > 0) {
        \* Write network[Server] via BoundedLink
        with (value = [kind |-> Request, from |-> self]) {
          await (IF self \in DOMAIN network[Server] THEN Len(network[Server][self]) ELSE 0) < 2;
          network[Server] :=
            [other \in DOMAIN network[Server] \cup {self} |->
              IF other # self THEN network[Server][other]
              ELSE IF self \in DOMAIN network[Server] THEN Append(network[Server][other], value)
              ELSE <<value>>];
        };
        granted:
          \* Read network[self] via BoundedLink
          with (sender \in DOMAIN network[self]; queue = network[self][sender]) {
            network[self] :=
              [other \in {known \in DOMAIN network[self] : known # sender \/ Len(queue) > 1} |->
                IF other = sender THEN Tail(queue) ELSE network[self][other]];
            answer := Head(queue);
          };
          assert answer.kind = Grant;
          holding[self] := TRUE;
        work:
          holding[self] := FALSE;
          \* Write network[Server] via BoundedLink
          with (value = [kind |-> Release, from |-> self]) {
            await (IF self \in DOMAIN network[Server] THEN Len(network[Server][self]) ELSE 0) < 2;
            network[Server] :=
              [other \in DOMAIN network[Server] \cup {self} |->
                IF other # self THEN network[Server][other]
                ELSE IF self \in DOMAIN network[Server] THEN Append(network[Server][other], value)
                ELSE <<value>>];
          };
          rounds := rounds - 1;
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* At most one client holds the lock.
MutualExclusion == Cardinality({c \in Clients : holding[c]}) <= 1

\* Every client that requests the lock eventually gets it.
EveryoneIsServed == \A c \in Clients : pc[c] = "granted" ~> holding[c]

\* Every client eventually terminates.
ClientsFinish == <>(\A c \in Clients : pc[c] = "Done")
=============================================================================
