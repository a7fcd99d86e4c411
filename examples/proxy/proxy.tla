------------------------------- MODULE proxy --------------------------------
(***************************************************************************)
(* A proxy that fails over between back-ends that may crash.               *)
(*                                                                         *)
(* The proxy forwards a request to one back-end and waits for the answer.  *)
(* If the failure detector suspects that back-end first, the proxy tries   *)
(* another. The client receives a back-end's answer, or a failure once     *)
(* every back-end has been tried.                                          *)
(*                                                                         *)
(* The failure detector may suspect a live back-end, and eventually        *)
(* suspects a crashed one. A back-end that crashes stays down.             *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS NumBackends, NumClients, Rounds

ASSUME NumBackends \in Nat /\ NumBackends > 0
ASSUME NumClients \in Nat /\ Rounds \in Nat

\* The proxy has two inboxes, one for clients and one for back-ends.
Front == 0
Back == 1
Backends == 2..(1 + NumBackends)
Clients == (2 + NumBackends)..(1 + NumBackends + NumClients)
Inboxes == {Front, Back} \cup Backends \cup Clients

(*
--mpcal Proxy {
  import ReliableLink, FailureDetector, Crash, Replies;

  archetype Relay(ref network[_], ref suspected[_])
  variables request, message, backend = 0, tried = {};
  {
    accept:
      while (TRUE) {
        request := network[Front];
        tried := {};

        forward:
          if (tried = Backends) {
            network[request.from] := [ok |-> FALSE, id |-> request.id, by |-> self];
            goto accept;
          } else {
            with (next \in Backends \ tried) {
              backend := next;
              tried := tried \cup {next};
              network[next] := [id |-> request.id, from |-> request.from];
            };
          };

        relay:
          either {
            message := network[Back];
            if (message.by = backend /\ message.to = request.from /\ message.id = request.id) {
              network[request.from] := [ok |-> TRUE, id |-> message.id, by |-> backend];
            } else {
              \* Discard a late answer to an earlier attempt.
              goto relay;
            };
          } or {
            await suspected[backend];
            goto forward;
          };
      };
  }

  archetype Backend(ref network[_], ref crashed[_])
  variables work;
  {
    receive:
      while (TRUE) {
        either {
          work := network[self];
        } or {
          await crashed[self];
          goto Done;
        };

        answer:
          either {
            network[Back] := [id |-> work.id, to |-> work.from, by |-> self];
          } or {
            await crashed[self];
            goto Done;
          };
      };
  }

  archetype Client(ref network[_], ref told, rounds)
  variables reply, id = 0;
  {
    request:
      while (id < rounds) {
        id := id + 1;
        network[Front] := [id |-> id, from |-> self];

        response:
          reply := network[self];
          assert reply.id = id;
          told := [id |-> id, ok |-> reply.ok, by |-> reply.by];
      };
  }

  variables
    network = [node \in Inboxes |-> <<>>];
    crashed = [backend \in Backends |-> FALSE];
    told = {};
    \* These budgets exclude no run: every back-end may crash, and every attempt may end in a false suspicion.
    crashes = NumBackends;
    mistakes = NumBackends * NumClients * Rounds;

  fair process (proxy = Front) == instance Relay(ref network[_], ref crashed[_])
    mapping network[_] via ReliableLink
    mapping crashed[_] via FailureDetector(ref mistakes);

  fair process (server \in Backends) == instance Backend(ref network[_], ref crashed[_])
    mapping network[_] via ReliableLink
    mapping crashed[_] via Crash(ref crashes);

  fair process (client \in Clients) == instance Client(ref network[_], ref told, Rounds)
    mapping network[_] via ReliableLink
    mapping told via Replies;
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm Proxy {
  variables
    network = [node \in Inboxes |-> <<>>];
    crashed = [backend2 \in Backends |-> FALSE];
    told = {};
    crashes = NumBackends;
    mistakes = NumBackends * NumClients * Rounds;
    faultsEnded = FALSE;

  fair process (proxy = Front)
  variables request; message; backend = 0; tried = {};
  {
    accept:
      while (TRUE) {
        \* Read network[Front] via ReliableLink
        with (sender \in DOMAIN network[Front]; queue = network[Front][sender]) {
          network[Front] :=
            [other \in {known \in DOMAIN network[Front] : known # sender \/ Len(queue) > 1} |->
              IF other = sender THEN Tail(queue) ELSE network[Front][other]];
          request := Head(queue);
        };
        tried := {};
        forward:
          if (tried = Backends) {
            \* Write network[request.from] via ReliableLink
            with (value = [ok |-> FALSE, id |-> request.id, by |-> Front]) {
              network[request.from] :=
                [other \in DOMAIN network[request.from] \cup {Front} |->
                  IF other # Front THEN network[request.from][other]
                  ELSE IF Front \in DOMAIN network[request.from] THEN Append(network[request.from][other], value)
                  ELSE <<value>>];
            };
            goto accept;
          } else {
            with (next \in Backends \ tried) {
              backend := next;
              tried := tried \cup {next};
              \* Write network[next] via ReliableLink
              with (value = [id |-> request.id, from |-> request.from]) {
                network[next] :=
                  [other \in DOMAIN network[next] \cup {Front} |->
                    IF other # Front THEN network[next][other]
                    ELSE IF Front \in DOMAIN network[next] THEN Append(network[next][other], value)
                    ELSE <<value>>];
              };
            };
          };
        relay:
          either {
            either {
              \* Read network[Back] via ReliableLink
              with (sender \in DOMAIN network[Back];
                    queue = network[Back][sender];
                    network2 = [network EXCEPT
                                 ![Back] = [other \in {known \in DOMAIN network[Back] :
                                                        known # sender \/ Len(queue) > 1} |->
                                             IF other = sender THEN Tail(queue) ELSE network[Back][other]]]) {
                message := Head(queue);
                if (message.by = backend /\ message.to = request.from /\ message.id = request.id) {
                  \* Write network[request.from] via ReliableLink
                  with (value = [ok |-> TRUE, id |-> message.id, by |-> backend]) {
                    network := [network2 EXCEPT
                                 ![request.from] =
                                   [other \in DOMAIN network2[request.from] \cup {Front} |->
                                     IF other # Front THEN network2[request.from][other]
                                     ELSE IF Front \in DOMAIN network2[request.from]
                                     THEN Append(network2[request.from][other], value)
                                     ELSE <<value>>]];
                  };
                } else {
                  network := network2;
                  goto relay;
                };
              };
            } or {
              \* Read suspected[backend] via FailureDetector
              with (branch \in 1..2) {
                await branch = 2 => mistakes > 0;
                await branch = 2 => ~faultsEnded;
                with (suspectedRead \in {IF branch = 1 THEN crashed[backend] ELSE ~crashed[backend]}) {
                  with (mistakes2 \in {IF branch = 1 THEN mistakes ELSE mistakes - 1}) {
                    mistakes := mistakes2;
                  };
                  await suspectedRead;
                };
              };
              goto forward;
            };
          } or {
            await ~faultsEnded;
            await mistakes > 0;
            faultsEnded := TRUE;
            goto relay;
          };
      };
  }

  fair process (server \in Backends)
  variables work;
  {
    receive:
      while (TRUE) {
        either {
          either {
            \* Read network[self] via ReliableLink
            with (sender \in DOMAIN network[self]; queue = network[self][sender]) {
              network[self] :=
                [other \in {known \in DOMAIN network[self] : known # sender \/ Len(queue) > 1} |->
                  IF other = sender THEN Tail(queue) ELSE network[self][other]];
              work := Head(queue);
            };
          } or {
            \* Read crashed[self] via Crash
            await crashes > 0;
            await ~faultsEnded;
            crashes := crashes - 1;
            crashed[self] := TRUE;
            goto Done;
          };
        } or {
          await ~faultsEnded;
          await crashes > 0;
          faultsEnded := TRUE;
          goto receive;
        };
        answer:
          either {
            either {
              \* Write network[Back] via ReliableLink
              with (value = [id |-> work.id, to |-> work.from, by |-> self]) {
                network[Back] :=
                  [other \in DOMAIN network[Back] \cup {self} |->
                    IF other # self THEN network[Back][other]
                    ELSE IF self \in DOMAIN network[Back] THEN Append(network[Back][other], value)
                    ELSE <<value>>];
              };
            } or {
              \* Read crashed[self] via Crash
              await crashes > 0;
              await ~faultsEnded;
              crashes := crashes - 1;
              crashed[self] := TRUE;
              goto Done;
            };
          } or {
            await ~faultsEnded;
            await crashes > 0;
            faultsEnded := TRUE;
            goto answer;
          };
      };
  }

  fair process (client \in Clients)
  variables rounds = Rounds; reply; id = 0;
  {
    request_:
      while (id < rounds) {
        id := id + 1;
        \* Write network[Front] via ReliableLink
        with (value = [id |-> id, from |-> self]) {
          network[Front] :=
            [other \in DOMAIN network[Front] \cup {self} |->
              IF other # self THEN network[Front][other]
              ELSE IF self \in DOMAIN network[Front] THEN Append(network[Front][other], value)
              ELSE <<value>>];
        };
        response:
          \* Read network[self] via ReliableLink
          with (sender \in DOMAIN network[self]; queue = network[self][sender]) {
            network[self] :=
              [other \in {known \in DOMAIN network[self] : known # sender \/ Len(queue) > 1} |->
                IF other = sender THEN Tail(queue) ELSE network[self][other]];
            reply := Head(queue);
          };
          assert reply.id = id;
          \* Write told via Replies
          told := told \cup {[id |-> id, ok |-> reply.ok, by |-> reply.by]};
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* The responses that are on their way to client `c`.
Responses(c) == UNION {{network[c][s][i] : i \in DOMAIN network[c][s]} : s \in DOMAIN network[c]}

\* A client's inbox contains only responses to its current request.
AnswersMatch == \A c \in Clients : \A r \in Responses(c) : r.id = id[c]

\* A client receives a failure only after every back-end has been tried.
NoEarlyFailure == \A c \in Clients : \A r \in Responses(c) : r.ok \/ pc[Front] = "accept"

\* Every request is eventually answered, no matter which back-ends crash.
EveryoneIsServed == <>(\A c \in Clients : pc[c] = "Done")
=============================================================================
