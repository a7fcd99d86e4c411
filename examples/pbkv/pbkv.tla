-------------------------------- MODULE pbkv --------------------------------
(***************************************************************************)
(* A primary-backup key-value store on two servers, with a witness. The    *)
(* primary answers a request only after the backup has acknowledged its    *)
(* result. A server that suspects its peer asks the witness for permission *)
(* to continue alone; if both ask, only the first gets it. When the peer   *)
(* is back, the lone server sends it the whole state and becomes the       *)
(* primary of a new epoch.                                                 *)
(*                                                                         *)
(* The servers and the witness keep all their state on disk, and messages  *)
(* between them survive crashes, so a crash is equivalent to a pause. The  *)
(* failure detector may mistake any pause for a crash.                     *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  NumClients,
  Together,  \* the maximum number of requests that are applied, replicated and answered as one batch
  \* For model checking only: the keys, the number of commands, how often a server is suspected, and how often a
  \* client times out.
  Keys, Commands, Doubts, Delays

ASSUME NumClients > 0 /\ Together > 0

Witness == 0
Servers == {1, 2}
Clients == 3..(2 + NumClients)
Other(server) == 3 - server

Get == "get"
Put == "put"

\* Roles of a server.
Primary == "primary"
Backup == "backup"
Alone == "alone"

\* Kinds of messages.
Copy == "copy"
Copied == "copied"
Ask == "ask"
Granted == "granted"

(***************************************************************************)
(* A server's durable state: the entries, each a value with a version that *)
(* every put increments, and the last answer to each client.               *)
(***************************************************************************)
Missing == [value |-> "", version |-> 0]

\* The entry of the request's key after the request has been applied.
Result(entries, request) ==
  LET old == IF request.key \in DOMAIN entries THEN entries[request.key] ELSE Missing
  IN IF request.kind = Put THEN [value |-> request.value, version |-> old.version + 1] ELSE old

\* Applies a request to the state `kept`, unless either server has already applied it.
Carry(kept, request, result) ==
  IF request.number <= kept.answers[request.from].number THEN kept
  ELSE [entries |-> IF request.kind = Put THEN (request.key :> result) @@ kept.entries ELSE kept.entries,
        answers |-> [kept.answers EXCEPT ![request.from] =
                       [number |-> request.number, value |-> result.value, version |-> result.version]]]

\* The state after a sequence of requests has been applied to `kept`.
RECURSIVE After(_, _)
After(kept, requests) ==
  IF requests = <<>> THEN kept
  ELSE After(Carry(kept, Head(requests), Result(kept.entries, Head(requests))), Tail(requests))

NoEntries == [key \in {} |-> Missing]
NoAnswers == [client \in {} |-> [number |-> 0, value |-> "", version |-> 0]]
Unanswered == [client \in Clients |-> [number |-> 0, value |-> "", version |-> 0]]

(*
--mpcal PrimaryBackup {
  import DurableLink, FailureDetector, Timeout;

  \* An unreliable link: requests may be delayed, reordered, lost or duplicated, so any request ever sent may arrive at
  \* any time. A read yields a batch of requests.
  mapping macro Requests {
    read {
      with (count \in 1..Together; some \in [1..count -> $variable]) {
        yield some;
      };
    }
    write {
      yield $variable \cup {$value};
    }
  }

  \* Multicast: the value written maps each client to its answer.
  mapping macro Answers {
    read {
      assert FALSE;
    }
    write {
      yield [client \in Clients |->
               IF client \in DOMAIN $value THEN $variable[client] \cup {$value[client]} ELSE $variable[client]];
    }
  }

  mapping macro Answer {
    read {
      with (answer \in $variable) {
        yield answer;
      };
    }
    write {
      assert FALSE;
    }
  }

  \* A user submits a command. The versions that any user has seen so far are recorded for the check in `Told`.
  mapping macro Wish {
    read {
      await $variable.wishes > 0;
      with (kind \in {Get, Put}; key \in Keys) {
        $variable := [$variable EXCEPT !.wishes = @ - 1,
                                       !.puts[key] = IF kind = Put THEN @ + 1 ELSE @,
                                       !.known[self] = $variable.told];
        yield [kind |-> kind, key |-> key, value |-> "new", number |-> Commands - $variable.wishes];
      };
    }
    write {
      assert FALSE;
    }
  }

  \* Checks a result: a get returns at least the version known at submission, and a put creates a new version.
  mapping macro Told {
    read {
      assert FALSE;
    }
    write {
      with (key = $value.key; version = $value.version; isPut = $value.kind = Put) {
        yield [$variable EXCEPT
                 !.isRight = /\ @
                             /\ version >= $variable.known[self][key] + (IF isPut THEN 1 ELSE 0)
                             /\ version <= $variable.puts[key]
                             /\ ~(isPut /\ <<key, version>> \in $variable.made),
                 !.known[self] = [known \in Keys |-> 0],
                 !.told[key] = IF version > @ THEN version ELSE @,
                 !.made = IF isPut THEN @ \cup {<<key, version>>} ELSE @];
      };
    }
  }

  \* @durable
  archetype Server(
    ref network[_],
    ref requests[_],
    ref answer,
    ref dead[_],
    \* @typeAlias: entry = { value: Str, version: Int };
    \* @type: Int -> Str -> $entry;
    ref entries[_],
    \* @typeAlias: reply = { number: Int, value: Str, version: Int };
    \* @type: Int -> Int -> $reply;
    ref answers[_]
  )
  variables
    role = IF self = 1 THEN Primary ELSE Backup;
    epoch = 1;
    \* Primary state: TRUE while a copy is unacknowledged, and the answers to send once the backup acknowledges it.
    waits = FALSE;
    owed = NoAnswers;
    \* TRUE if this server has asked the witness in this epoch.
    asked = FALSE;
  {
    serve:
      while (TRUE) {
        either {
          await role # Backup /\ ~waits;
          with (wanted = requests[self];
                after = After([entries |-> entries[self], answers |-> answers[self]], wanted);
                changed = {wanted[i].key : i \in DOMAIN wanted} \cap DOMAIN after.entries;
                told = [client \in {wanted[i].from : i \in DOMAIN wanted} |-> after.answers[client]]) {
            entries[self] := after.entries;
            answers[self] := after.answers;
            if (role = Alone) {
              answer := told;
            } else {
              waits := TRUE;
              owed := told;
              network[Other(self)] := [
                kind |-> Copy, from |-> self, epoch |-> epoch,
                entries |-> [key \in changed |-> after.entries[key]], answers |-> told
              ];
            };
          };
        } or {
          with (message = network[self]) {
            if (message.kind = Copy) {
              if (message.epoch > epoch) {
                \* A full state transfer from the server that ran alone.
                role := Backup;
                epoch := message.epoch;
                waits := FALSE;
                asked := FALSE;
                entries[self] := message.entries;
                answers[self] := message.answers;
                network[message.from] := [kind |-> Copied, from |-> self, epoch |-> epoch];
              } else if (role = Backup) {
                entries[self] := message.entries @@ entries[self];
                answers[self] := message.answers @@ answers[self];
                network[message.from] := [kind |-> Copied, from |-> self, epoch |-> epoch];
              };
            } else if (message.epoch = epoch /\ role # Alone) {
              if (message.kind = Granted) {
                role := Alone;
              };
              if (waits) {
                waits := FALSE;
                answer := owed;
              };
            };
          };
        } or {
          await role # Alone /\ ~asked;
          await dead[Other(self)];
          asked := TRUE;
          network[Witness] := [kind |-> Ask, from |-> self, epoch |-> epoch];
        } or {
          await role = Alone;
          await ~dead[Other(self)];
          role := Primary;
          epoch := epoch + 1;
          asked := FALSE;
          waits := TRUE;
          owed := NoAnswers;
          network[Other(self)] := [
            kind |-> Copy, from |-> self, epoch |-> epoch, entries |-> entries[self], answers |-> answers[self]
          ];
        };
      };
  }

  \* The witness. In each epoch, it allows only the first server that asks to continue alone.
  \* @durable
  archetype Judge(ref network[_])
  variables judged = 0;
  {
    judge:
      while (TRUE) {
        with (message = network[self]) {
          if (message.epoch > judged) {
            judged := message.epoch;
            network[message.from] := [kind |-> Granted, from |-> self, epoch |-> judged];
          };
        };
      };
  }

  archetype Client(ref requests[_], ref answers[_], ref wish, ref told, ref late)
  variables command, server = 1;
  {
    think:
      while (TRUE) {
        command := wish;

        ask:
          requests[server] := [
            from |-> self, number |-> command.number,
            kind |-> command.kind, key |-> command.key, value |-> command.value
          ];
          late := TRUE;

        hear:
          either {
            with (answer = answers[self]) {
              if (answer.number = command.number) {
                told := [
                  kind |-> command.kind, key |-> command.key, value |-> answer.value, version |-> answer.version
                ];
              } else {
                goto hear;
              };
            };
          } or {
            await late;
            server := Other(server);
            goto ask;
          };
      };
  }

  variables
    network = [to \in {Witness} \cup Servers |-> <<>>];
    requests = [server \in Servers |-> {}];
    answers = [client \in Clients |-> {}];
    \* @durable
    entries = [server \in Servers |-> NoEntries];
    \* @durable
    answered = [server \in Servers |-> Unanswered];
    down = [server \in Servers |-> FALSE];
    doubts = Doubts;
    users = [
      wishes |-> Commands, puts |-> [key \in Keys |-> 0], told |-> [key \in Keys |-> 0], known |-> [client \in Clients |-> [key \in Keys |-> 0]],
      made |-> {}, isRight |-> TRUE
    ];
    late = FALSE;
    delays = Delays;

  fair process (witness = Witness) == instance Judge(ref network[_])
    mapping network[_] via DurableLink;

  fair process (server \in Servers) == instance Server(
    ref network[_],
    ref requests[_],
    ref answers,
    ref down[_],
    ref entries[_],
    ref answered[_]
  )
    mapping network[_] via DurableLink
    mapping requests[_] via Requests
    mapping answers via Answers
    mapping down[_] via FailureDetector(ref doubts);

  fair process (client \in Clients) == instance Client(
    ref requests[_],
    ref answers[_],
    ref users,
    ref users,
    ref late
  )
    mapping requests[_] via Requests
    mapping answers[_] via Answer
    mapping @3 via Wish
    mapping @4 via Told
    mapping late via Timeout(ref delays, FALSE);
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm PrimaryBackup {
  variables
    network = [to \in {Witness} \cup Servers |-> <<>>];
    requests = [server2 \in Servers |-> {}];
    answers = [client \in Clients |-> {}];
    entries = [server2 \in Servers |-> NoEntries];
    answered = [server2 \in Servers |-> Unanswered];
    down = [server2 \in Servers |-> FALSE];
    doubts = Doubts;
    users = [wishes |-> Commands, puts |-> [key \in Keys |-> 0], told |-> [key \in Keys |-> 0],
             known |-> [client \in Clients |-> [key \in Keys |-> 0]], made |-> {}, isRight |-> TRUE];
    late = FALSE;
    delays = Delays;
    faultsEnded = FALSE;

  fair process (witness = Witness)
  variables judged = 0;
  {
    judge:
      while (TRUE) {
        \* Read network[self] via DurableLink
        with (sender \in DOMAIN network[Witness];
              queue = network[Witness][sender];
              network2 = [network EXCEPT
                           ![Witness] = [other \in {known \in DOMAIN network[Witness] :
                                                     known # sender \/ Len(queue) > 1} |->
                                          IF other = sender THEN Tail(queue) ELSE network[Witness][other]]];
              message = Head(queue)) {
          if (message.epoch > judged) {
            judged := message.epoch;
            \* Write network[message.from] via DurableLink
            with (value = [kind |-> Granted, from |-> Witness, epoch |-> judged]) {
              network := [network2 EXCEPT
                           ![message.from] =
                             [other \in DOMAIN network2[message.from] \cup {Witness} |->
                               IF other # Witness THEN network2[message.from][other]
                               ELSE IF Witness \in DOMAIN network2[message.from]
                               THEN Append(network2[message.from][other], value)
                               ELSE <<value>>]];
            };
          } else {
            network := network2;
          };
        };
      };
  }

  fair process (server_ \in Servers)
  variables role = IF self = 1 THEN Primary ELSE Backup; epoch = 1; waits = FALSE; owed = NoAnswers; asked = FALSE;
  {
    serve:
      while (TRUE) {
        either {
          either {
            await role # Backup /\ ~waits;
            \* Read requests[self] via Requests
            with (count \in 1..Together;
                  wanted \in [1..count -> requests[self]];
                  after = After([entries |-> entries[self], answers |-> answered[self]], wanted);
                  changed = {wanted[i].key : i \in DOMAIN wanted} \cap DOMAIN after.entries;
                  told = [client \in {wanted[i].from : i \in DOMAIN wanted} |-> after.answers[client]]) {
              entries[self] := after.entries;
              answered[self] := after.answers;
              if (role = Alone) {
                \* Write answer via Answers
                answers := [client \in Clients |->
                             IF client \in DOMAIN told THEN answers[client] \cup {told[client]} ELSE answers[client]];
              } else {
                waits := TRUE;
                owed := told;
                \* Write network[Other(self)] via DurableLink
                with (value = [kind |-> Copy, from |-> self, epoch |-> epoch,
                               entries |-> [key \in changed |-> after.entries[key]], answers |-> told]) {
                  network[Other(self)] :=
                    [other \in DOMAIN network[Other(self)] \cup {self} |->
                      IF other # self THEN network[Other(self)][other]
                      ELSE IF self \in DOMAIN network[Other(self)] THEN Append(network[Other(self)][other], value)
                      ELSE <<value>>];
                };
              };
            };
          } or {
            \* Read network[self] via DurableLink
            with (sender \in DOMAIN network[self];
                  queue = network[self][sender];
                  network2 = [network EXCEPT
                               ![self] = [other \in {known \in DOMAIN network[self] :
                                                      known # sender \/ Len(queue) > 1} |->
                                           IF other = sender THEN Tail(queue) ELSE network[self][other]]];
                  message = Head(queue)) {
              if (message.kind = Copy) {
                if (message.epoch > epoch) {
                  \* A full state transfer from the server that ran alone.
                  role := Backup;
                  epoch := message.epoch;
                  waits := FALSE;
                  asked := FALSE;
                  entries[self] := message.entries;
                  answered[self] := message.answers;
                  \* Write network[message.from] via DurableLink
                  with (value = [kind |-> Copied, from |-> self, epoch |-> epoch]) {
                    network := [network2 EXCEPT
                                 ![message.from] =
                                   [other \in DOMAIN network2[message.from] \cup {self} |->
                                     IF other # self THEN network2[message.from][other]
                                     ELSE IF self \in DOMAIN network2[message.from]
                                     THEN Append(network2[message.from][other], value)
                                     ELSE <<value>>]];
                  };
                } else if (role = Backup) {
                  entries[self] := message.entries @@ entries[self];
                  answered[self] := message.answers @@ answered[self];
                  \* Write network[message.from] via DurableLink
                  with (value = [kind |-> Copied, from |-> self, epoch |-> epoch]) {
                    network := [network2 EXCEPT
                                 ![message.from] =
                                   [other \in DOMAIN network2[message.from] \cup {self} |->
                                     IF other # self THEN network2[message.from][other]
                                     ELSE IF self \in DOMAIN network2[message.from]
                                     THEN Append(network2[message.from][other], value)
                                     ELSE <<value>>]];
                  };
                } else {
                  network := network2;
                };
              } else {
                if (message.epoch = epoch /\ role # Alone) {
                  if (message.kind = Granted) {
                    role := Alone;
                  };
                  if (waits) {
                    waits := FALSE;
                    \* Write answer via Answers
                    answers := [client \in Clients |->
                                 IF client \in DOMAIN owed THEN answers[client] \cup {owed[client]}
                                 ELSE answers[client]];
                  };
                };
                network := network2;
              };
            };
          } or {
            await role # Alone /\ ~asked;
            \* Read dead[Other(self)] via FailureDetector
            with (branch \in 1..2) {
              await branch = 2 => doubts > 0;
              await branch = 2 => ~faultsEnded;
              with (deadRead \in {IF branch = 1 THEN down[Other(self)] ELSE ~down[Other(self)]}) {
                with (doubts2 \in {IF branch = 1 THEN doubts ELSE doubts - 1}) {
                  doubts := doubts2;
                };
                await deadRead;
              };
            };
            asked := TRUE;
            \* Write network[Witness] via DurableLink
            with (value = [kind |-> Ask, from |-> self, epoch |-> epoch]) {
              network[Witness] :=
                [other \in DOMAIN network[Witness] \cup {self} |->
                  IF other # self THEN network[Witness][other]
                  ELSE IF self \in DOMAIN network[Witness] THEN Append(network[Witness][other], value)
                  ELSE <<value>>];
            };
          } or {
            await role = Alone;
            \* Read dead[Other(self)] via FailureDetector
            with (branch \in 1..2) {
              await branch = 2 => doubts > 0;
              await branch = 2 => ~faultsEnded;
              with (deadRead \in {IF branch = 1 THEN down[Other(self)] ELSE ~down[Other(self)]}) {
                with (doubts2 \in {IF branch = 1 THEN doubts ELSE doubts - 1}) {
                  doubts := doubts2;
                };
                await ~deadRead;
              };
            };
            role := Primary;
            epoch := epoch + 1;
            asked := FALSE;
            waits := TRUE;
            owed := NoAnswers;
            \* Write network[Other(self)] via DurableLink
            with (value = [kind |-> Copy, from |-> self, epoch |-> epoch, entries |-> entries[self],
                           answers |-> answered[self]]) {
              network[Other(self)] :=
                [other \in DOMAIN network[Other(self)] \cup {self} |->
                  IF other # self THEN network[Other(self)][other]
                  ELSE IF self \in DOMAIN network[Other(self)] THEN Append(network[Other(self)][other], value)
                  ELSE <<value>>];
            };
          };
        } or {
          await ~faultsEnded;
          await doubts > 0;
          faultsEnded := TRUE;
        };
      };
  }

  fair process (client \in Clients)
  variables command; server = 1;
  {
    think:
      while (TRUE) {
        \* Read wish via Wish
        await users.wishes > 0;
        with (kind \in {Get, Put}; key \in Keys) {
          users := [users EXCEPT
                     !.wishes = @ - 1, !.puts[key] = IF kind = Put THEN @ + 1 ELSE @, !.known[self] = users.told];
          command := [kind |-> kind, key |-> key, value |-> "new", number |-> Commands - users.wishes];
        };
        ask:
          \* Write requests[server] via Requests
          requests[server] :=
            requests[server]
            \cup {[from |-> self, number |-> command.number, kind |-> command.kind, key |-> command.key,
                   value |-> command.value]};
          \* Write late via Timeout
          assert TRUE;
          late := late;
        hear:
          either {
            either {
              \* Read answers[self] via Answer
              with (answer \in answers[self]) {
                if (answer.number = command.number) {
                  \* Write told via Told
                  with (value = [kind |-> command.kind, key |-> command.key, value |-> answer.value,
                                 version |-> answer.version];
                        key = value.key;
                        version = value.version;
                        isPut = value.kind = Put) {
                    users := [users EXCEPT
                               !.isRight = /\ @
                                           /\ version >= users.known[self][key] + (IF isPut THEN 1 ELSE 0)
                                           /\ version <= users.puts[key]
                                           /\ ~(isPut /\ <<key, version>> \in users.made),
                               !.known[self] = [known \in Keys |-> 0], !.told[key] = IF version > @ THEN version ELSE @,
                               !.made = IF isPut THEN @ \cup {<<key, version>>} ELSE @];
                  };
                } else {
                  goto hear;
                };
              };
            } or {
              \* Read late via Timeout
              if (~FALSE) {
                await delays > 0;
                await ~faultsEnded;
                delays := delays - 1;
              };
              server := Other(server);
              goto ask;
            };
          } or {
            await ~faultsEnded;
            await delays > 0;
            faultsEnded := TRUE;
            goto hear;
          };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* Every result is at least as new as any result returned before the command was submitted, and no put is applied twice.
ToldRight == users.isRight
=============================================================================
