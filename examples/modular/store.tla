------------------------------- MODULE store -------------------------------
(***************************************************************************)
(* A replicated key-value store. Each replica submits its clients'         *)
(* commands to a consensus protocol and applies all decided commands in    *)
(* log order. The protocol is a separate model, and the module `agreement` *)
(* states what the store may assume about it.                              *)
(***************************************************************************)
EXTENDS agreement, Sequences, TLC

CONSTANTS NumReplicas, NumClients, Rounds, Crashes

Replicas == 1..NumReplicas
Clients == 1..NumClients

Put == "put"
Get == "get"

\* @typeAlias: entry = { value: Str, version: Int };
\* @type: $entry;
Missing == [value |-> "", version |-> 0]
NoEntries == [key \in {} |-> Missing]
Lookup(entries, key) == IF key \in DOMAIN entries THEN entries[key] ELSE Missing

\* The result of a command: the entry that a get reads or a put writes.
Outcome(entries, command) ==
  LET before == Lookup(entries, command.key)
  IN IF command.op = Get THEN before ELSE [value |-> command.value, version |-> before.version + 1]

\* A session holds the number and the result of a client's last applied command, for deduplication.
NoSessions == [client \in {} |-> [number |-> 0, outcome |-> Missing]]
IsDone(sessions, command) == command.client \in DOMAIN sessions /\ sessions[command.client].number >= command.number

\* In model checking, each client alternates between a put and a get.
CommandOf(client, number) ==
  [client |-> client, number |-> number, op |-> IF number % 2 = 1 THEN Put ELSE Get, key |-> "k",
   value |-> ToString(client)]
AllCommands == {CommandOf(client, number) : client \in Clients, number \in 1..Rounds}

\* The newest version that any client has seen.
Newest(clients) ==
  LET told == UNION {{clients[c].version, clients[c].known} : c \in Clients}
  IN CHOOSE newest \in told : \A version \in told : version <= newest

(*
--mpcal Store {
  import Crash, restart;

  \* A client has one outstanding command at a time. It may resubmit that command, possibly to another replica.
  mapping macro Wish {
    read {
      either {
        with (client \in {c \in Clients : ~$variable[c].waits /\ $variable[c].number < Rounds}) {
          $variable[client] := [number |-> $variable[client].number + 1, waits |-> TRUE, version |-> 0,
                                known |-> Newest($variable)];
          yield CommandOf(client, $variable[client].number);
        };
      } or {
        with (client \in {c \in Clients : $variable[c].waits}) {
          yield CommandOf(client, $variable[client].number);
        };
      };
    }
    write {
      assert FALSE;
    }
  }

  \* Passes an answer to its client. An answer that the client no longer waits for is dropped.
  mapping macro Answer {
    read {
      assert FALSE;
    }
    write {
      if ($variable[$value.client].waits /\ $variable[$value.client].number = $value.number) {
        yield [$variable EXCEPT ![$value.client].waits = FALSE, ![$value.client].version = $value.outcome.version];
      };
    }
  }

  \* A crash erases a replica's whole state. The replica rebuilds it by receiving all decisions again.
  archetype Replica(ref wish, ref answer, ref ask, ref decided, ref crash)
  variables applied = 0, entries = NoEntries, sessions = NoSessions;
  {
    serve:
      while (TRUE) {
        either {
          with (command = wish) {
            ask := command;
          };
        } or {
          with (decision = decided) {
            if (decision.place = applied + 1) {
              applied := applied + 1;
              with (command = decision.command) {
                \* A command that was submitted twice may have been decided twice.
                if (~IsDone(sessions, command)) {
                  with (outcome = Outcome(entries, command)) {
                    if (command.op = Put) {
                      entries := (command.key :> outcome) @@ entries;
                    };
                    sessions := (command.client :> [number |-> command.number, outcome |-> outcome]) @@ sessions;
                  };
                };
                with (session = sessions[command.client]) {
                  answer := [client |-> command.client, number |-> session.number, outcome |-> session.outcome];
                };
              };
            };
          };
        } or {
          await crash;
          restart();
        };
      };
  }

  variables
    clients = [client \in Clients |-> [number |-> 0, waits |-> FALSE, version |-> 0, known |-> 0]];
    crash = FALSE;
    crashes = Crashes;

  process (replica \in Replicas) == instance Replica(
    ref clients,
    ref clients,
    ref agreement,
    ref agreement,
    ref crash
  )
    mapping @1 via Wish
    mapping @2 via Answer
    mapping @3 via Asked
    mapping @4 via Decided
    mapping crash via Crash(ref crashes);

  process (consensus = 0) == seam agreement says Decided hears Asked;
}
\* BEGIN PLUSCAL TRANSLATION
--algorithm Store {
  variables
    clients = [client \in Clients |-> [number |-> 0, waits |-> FALSE, version |-> 0, known |-> 0]];
    crash = FALSE;
    crashes = Crashes;
    agreement = [Decided |-> {}, Asked |-> {}];
    faultsEnded = FALSE;

  process (replica \in Replicas)
  variables applied = 0; entries = NoEntries; sessions = NoSessions;
  {
    serve:
      while (TRUE) {
        either {
          either {
            \* Read wish via Wish
            with (branch \in 1..2;
                  client \in IF branch = 1 THEN {c \in Clients : ~clients[c].waits /\ clients[c].number < Rounds}
                             ELSE {0};
                  clients2 = [clients EXCEPT
                               ![client] = [number |-> clients[client].number + 1, waits |-> TRUE, version |-> 0,
                                            known |-> Newest(clients)]];
                  client2 \in IF branch = 2 THEN {c \in Clients : clients[c].waits} ELSE {0};
                  clients3 \in {IF branch = 1 THEN clients2 ELSE clients};
                  wishRead \in {IF branch = 1 THEN CommandOf(client, clients2[client].number)
                                ELSE CommandOf(client2, clients[client2].number)}) {
              clients := clients3;
              with (command = wishRead) {
                \* Write ask via Asked
                assert command \in Asked(agreement);
                agreement := [agreement EXCEPT !.Asked = @ \cup {command}];
              };
            };
          } or {
            \* Read decided via Decided
            with (decision \in agreement.Decided) {
              if (decision.place = applied + 1) {
                applied := applied + 1;
                with (command = decision.command) {
                  \* A command that was submitted twice may have been decided twice.
                  if (~IsDone(sessions, command)) {
                    with (outcome = Outcome(entries, command)) {
                      if (command.op = Put) {
                        entries := command.key :> outcome @@ entries;
                      };
                      sessions := command.client :> [number |-> command.number, outcome |-> outcome] @@ sessions;
                    };
                  };
                  with (session = sessions[command.client]) {
                    \* Write answer via Answer
                    with (value = [client |-> command.client, number |-> session.number, outcome |-> session.outcome]) {
                      if (clients[value.client].waits /\ clients[value.client].number = value.number) {
                        clients := [clients EXCEPT
                                     ![value.client].waits = FALSE, ![value.client].version = value.outcome.version];
                      };
                    };
                  };
                };
              };
            };
          } or {
            \* Read crash via Crash
            await crashes > 0;
            await ~faultsEnded;
            crashes := crashes - 1;
            crash := TRUE;
            applied := 0;
            entries := NoEntries;
            sessions := NoSessions;
          };
        } or {
          await ~faultsEnded;
          await crashes > 0;
          faultsEnded := TRUE;
        };
      };
  }

  process (consensus = 0)
  {
    speak:
      while (TRUE) {
        with (word \in Decided(agreement) \ agreement.Decided) {
          agreement.Decided := agreement.Decided \cup {word};
        };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
\* END TRANSLATION

\* No put is applied twice, and every command observes each version that any client had seen before the command was
\* submitted.
ToldRight ==
  \A c \in Clients : ~clients[c].waits /\ clients[c].number > 0 =>
    /\ clients[c].version >= clients[c].known + IF CommandOf(c, clients[c].number).op = Put THEN 1 ELSE 0
    /\ clients[c].version <= Cardinality({command \in agreement.Asked : command.op = Put})
=============================================================================
