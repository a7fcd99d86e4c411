----------------------------- MODULE consensus -----------------------------
(***************************************************************************)
(* Consensus on a growing sequence of commands: Paxos, with a log as the   *)
(* value. A candidate for a new term collects promises from a quorum not   *)
(* to follow any earlier term. It adopts the newest log among the promises *)
(* and replicates that log to all servers. An entry is decided once a      *)
(* quorum holds it.                                                        *)
(*                                                                         *)
(* The meaning of the commands is left to another model, and the module    *)
(* `agreement` states what that model may assume. A server's term and log  *)
(* survive a crash.                                                        *)
(***************************************************************************)
EXTENDS agreement, Sequences, TLC

CONSTANTS
  NumServers,
  \* For model checking only: the number of terms, the switch that enables heartbeats, and the number of crashes.
  Terms, Heartbeats, Crashes

Servers == 1..NumServers

\* The commands used in model checking. Consensus never inspects their contents.
AnyTwo == {[client |-> 1, number |-> number, op |-> "put", key |-> "k", value |-> "v"] : number \in 1..2}

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b

IsQuorum(servers) == 2 * Cardinality(servers) > NumServers

\* Terms are assigned to servers round-robin, and only a term's owner can lead it.
Owner(term) == 1 + ((term - 1) % NumServers)
Leads(server, term, origin) == origin = term /\ term > 0 /\ Owner(term) = server
NextTerm(term, server) == term + 1 + ((server - term - 1) % NumServers)

\* The length of the longest log prefix that a quorum holds.
ByQuorum(lengths) ==
  CHOOSE n \in {lengths[s] : s \in Servers} :
    /\ IsQuorum({s \in Servers : lengths[s] >= n})
    /\ \A s \in Servers : lengths[s] > n => ~IsQuorum({other \in Servers : lengths[other] >= lengths[s]})

(*
--mpcal Consensus {
  import Timer, Timeout, Crash, restart;

  \* An unreliable link: messages may be delayed, reordered, duplicated or lost.
  mapping macro Inbox {
    read {
      with (message \in $variable) { yield message; };
    }
    write {
      assert FALSE;
    }
  }

  \* Multicast: the value written maps each recipient to its message.
  mapping macro Post {
    read {
      assert FALSE;
    }
    write {
      yield [to \in Servers |-> IF to \in DOMAIN $value THEN $variable[to] \cup {$value[to]} ELSE $variable[to]];
    }
  }

  \* Sends each server in `to` the log entries that it has not acknowledged.
  macro Copy(to) {
    send := [s \in to |-> [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                           commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]];
  }

  \* Appends a command and sends it to the up-to-date followers. A lagging follower gets it after its next
  \* acknowledgement.
  macro Add(command) {
    with (upToDate = {s \in Servers \ {self} : held[s] = Len(log)}) {
      log := Append(log, command);
      Copy(upToDate);
    };
  }

  \* Handles a message from the leader: resets the election timer and acknowledges the length of the local log. `again`
  \* is TRUE after a heartbeat, and makes the leader resend the missing entries.
  macro Follow(m, again) {
    election := TRUE;
    if (origin = term) {
      length := Max(length, Min(m.decided, Len(log)));
    };
    send := [s \in {m.from} |->
               [kind |-> "held", from |-> self, term |-> term, again |-> again,
                length |-> IF origin = term THEN Len(log) ELSE 0]];
  }

  macro Join(newer) {
    term := newer;
    promised := {};
  }

  \* A server's log is a prefix of the log of the leader of term `origin`. A server leads if it owns the current term
  \* and `origin` equals that term.
  archetype Server(
    ref inbox[_],
    ref send,
    ref ask,
    ref decided,
    ref election,
    ref heartbeat,
    ref crash
  )
  variables
    \* @durable
    term = 0;
    \* @durable
    origin = 0;
    \* @durable
    log = <<>>;
    \* Candidate state: the servers that have promised to follow this candidate.
    promised = {};
    \* Leader state: the length of the log prefix that each server has acknowledged.
    held = [s \in Servers |-> 0];
    \* The number of decided entries, and the number of those that have been reported to the store.
    length = 0;
    told = 0;
  {
    serve:
      while (TRUE) {
        either {
          with (m = inbox[self]) {
            if (m.term > term) {
              Join(m.term);
              if (m.kind = "elect") {
                send := [s \in {m.from} |->
                           [kind |-> "promise", from |-> self, term |-> term, origin |-> origin, log |-> log]];
              };
            };
            if (m.term = term) {
              if (m.kind = "promise") {
                if (promised # {}) {
                  promised := promised \cup {m.from};
                  if (m.origin > origin \/ (m.origin = origin /\ Len(m.log) > Len(log))) {
                    log := m.log;
                    origin := m.origin;
                  };
                  if (IsQuorum(promised)) {
                    promised := {};
                    origin := term;
                    held := [s \in Servers |-> 0];
                    Copy(Servers \ {self});
                  };
                };
              } else if (m.kind = "copy") {
                if (origin < term \/ m.start + Len(m.commands) > Len(log)) {
                  log := SubSeq(log, 1, m.start) \o m.commands;
                  origin := term;
                };
                Follow(m, FALSE);
              } else if (m.kind = "beat") {
                Follow(m, TRUE);
              } else if (m.kind = "held") {
                if (m.length > held[m.from] \/ m.again) {
                  held[m.from] := Max(held[m.from], m.length);
                  length := Max(length, ByQuorum([held EXCEPT ![self] = Len(log)]));
                  if (held[m.from] < Len(log)) {
                    Copy({m.from});
                  };
                };
              } else if (m.kind = "ask") {
                Add(m.command);
              };
            };
          };
        } or {
          await ~Leads(self, term, origin);
          await election;
          election := TRUE;
          Join(NextTerm(term, self));
          promised := {self};
          send := [s \in Servers \ {self} |-> [kind |-> "elect", from |-> self, term |-> term]];
        } or {
          \* The current term has a leader.
          await term > 0 /\ origin = term;
          with (command = ask) {
            if (Owner(term) = self) {
              Add(command);
            } else {
              send := [s \in {Owner(term)} |-> [kind |-> "ask", from |-> self, term |-> term, command |-> command]];
            };
          };
        } or {
          await Leads(self, term, origin);
          await heartbeat;
          send := [s \in Servers \ {self} |-> [kind |-> "beat", from |-> self, term |-> term, decided |-> length]];
        } or {
          await told < length;
          told := told + 1;
          decided := [place |-> told, command |-> log[told]];
        } or {
          await crash;
          restart();
        };
      };
  }

  variables
    network = [server \in Servers |-> {}];
    election = FALSE;
    heartbeat = FALSE;
    \* A heartbeat is never early, so there are none unless `Heartbeats` holds.
    early = 0;
    crash = FALSE;
    crashes = Crashes;

  process (server \in Servers) == instance Server(
    ref network[_],
    ref network,
    ref agreement,
    ref agreement,
    ref election,
    ref heartbeat,
    ref crash
  )
    mapping @1[_] via Inbox
    mapping @2 via Post
    mapping @3 via Asked
    mapping @4 via Decided
    mapping election via Timer
    mapping heartbeat via Timeout(ref early, Heartbeats)
    mapping crash via Crash(ref crashes);

  process (store = 0) == seam agreement says Asked hears Decided;
}
\* BEGIN PLUSCAL TRANSLATION
--algorithm Consensus {
  variables
    network = [server \in Servers |-> {}];
    election = FALSE;
    heartbeat = FALSE;
    early = 0;
    crash = FALSE;
    crashes = Crashes;
    agreement = [Asked |-> {}, Decided |-> {}];

  process (server \in Servers)
  variables term = 0; origin = 0; log = <<>>; promised = {}; held = [s \in Servers |-> 0]; length = 0; told = 0;
  {
    serve:
      while (TRUE) {
        either {
          with (message \in network[self];
              m = message;
              term2 = m.term;
              promised2 = {};
              network2 = [to \in Servers |-> IF to \in DOMAIN
                [s \in {m.from} |-> [kind |-> "promise", from |-> self, term |-> term2, origin |-> origin, log |-> log]]
                THEN network[to] \cup {[s \in {m.from} |-> [kind |-> "promise", from |-> self, term |-> term2,
                origin |-> origin, log |-> log]][to]} ELSE network[to]];
              network3 = IF m.kind = "elect" THEN network2 ELSE network;
              term3 \in {IF m.term > term THEN term2 ELSE term};
              promised3 \in {IF m.term > term THEN promised2 ELSE promised};
              network4 \in {IF m.term > term THEN network3 ELSE network}) {
            term := term3;
            if (m.term = term) {
              if (m.kind = "promise") {
                if (promised3 # {}) {
                  with (promised4 \in {promised3 \cup {m.from}};
                      condition = m.origin > origin \/ (m.origin = origin /\ Len(m.log) > Len(log));
                      origin2 = m.origin;
                      origin3 \in {IF condition THEN origin2 ELSE origin}) {
                    if (condition) {
                      log := m.log;
                    };
                    if (IsQuorum(promised4)) {
                      promised := {};
                      origin := term;
                      held := [s \in Servers |-> 0];
                      network := [to \in Servers |-> IF to \in DOMAIN
                            [s \in Servers \ {self} |-> [kind |-> "copy", from |-> self, term |-> term,
                            start |-> held[s], commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]]
                            THEN network4[to] \cup {[s \in Servers \ {self} |->
                            [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                            commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]][to]}
                            ELSE network4[to]];
                    } else {
                      network := network4 || origin := origin3 || promised := promised4;
                    };
                  };
                } else {
                  network := network4 || promised := promised3;
                };
              } else {
                if (m.kind = "copy") {
                  if (origin < term \/ m.start + Len(m.commands) > Len(log)) {
                    log := SubSeq(log, 1, m.start) \o m.commands;
                    origin := term;
                  };
                  assert TRUE;
                  election := election;
                  if (origin = term) {
                    length := Max(length, Min(m.decided, Len(log)));
                  };
                  network := [to \in Servers |-> IF to \in DOMAIN
                        [s \in {m.from} |-> [kind |-> "held", from |-> self, term |-> term, again |-> FALSE,
                        length |-> IF origin = term THEN Len(log) ELSE 0]] THEN network4[to]
                        \cup {[s \in {m.from} |-> [kind |-> "held", from |-> self, term |-> term, again |-> FALSE,
                        length |-> IF origin = term THEN Len(log) ELSE 0]][to]} ELSE network4[to]];
                } else if (m.kind = "beat") {
                  assert TRUE;
                  election := election;
                  if (origin = term) {
                    length := Max(length, Min(m.decided, Len(log)));
                  };
                  network := [to \in Servers |-> IF to \in DOMAIN
                        [s \in {m.from} |-> [kind |-> "held", from |-> self, term |-> term, again |-> TRUE,
                        length |-> IF origin = term THEN Len(log) ELSE 0]] THEN network4[to]
                        \cup {[s \in {m.from} |-> [kind |-> "held", from |-> self, term |-> term, again |-> TRUE,
                        length |-> IF origin = term THEN Len(log) ELSE 0]][to]} ELSE network4[to]];
                } else if (m.kind = "held") {
                  if (m.length > held[m.from] \/ m.again) {
                    held[m.from] := Max(held[m.from], m.length);
                    length := Max(length, ByQuorum([held EXCEPT ![self] = Len(log)]));
                    if (held[m.from] < Len(log)) {
                      network := [to \in Servers |-> IF to \in DOMAIN
                            [s \in {m.from} |-> [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                            commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]] THEN network4[to]
                            \cup {[s \in {m.from} |-> [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                            commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]][to]}
                            ELSE network4[to]];
                    } else {
                      network := network4;
                    };
                  } else {
                    network := network4;
                  };
                } else if (m.kind = "ask") {
                  with (upToDate = {s \in Servers \ {self} : held[s] = Len(log)}) {
                    log := Append(log, m.command);
                    network := [to \in Servers |-> IF to \in DOMAIN
                          [s \in upToDate |-> [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                          commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]] THEN network4[to]
                          \cup {[s \in upToDate |-> [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                          commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]][to]} ELSE network4[to]];
                  };
                } else {
                  network := network4;
                };
                promised := promised3;
              };
            } else {
              network := network4 || promised := promised3;
            };
          };
        } or {
          await ~Leads(self, term, origin);
          with (electionRead \in {FALSE, TRUE}) {
            await electionRead;
          };
          assert TRUE;
          election := election;
          term := NextTerm(term, self);
          promised := {self};
          network := [to \in Servers |-> IF to \in DOMAIN [s \in Servers \ {self} |->
                [kind |-> "elect", from |-> self, term |-> term]] THEN network[to]
                \cup {[s \in Servers \ {self} |-> [kind |-> "elect", from |-> self, term |-> term]][to]}
                ELSE network[to]];
        } or {
          await term > 0 /\ origin = term;
          with (word \in agreement.Asked; command = word) {
            if (Owner(term) = self) {
              with (upToDate2 = {s \in Servers \ {self} : held[s] = Len(log)}) {
                log := Append(log, command);
                network := [to \in Servers |-> IF to \in DOMAIN
                      [s \in upToDate2 |-> [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                      commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]] THEN network[to]
                      \cup {[s \in upToDate2 |-> [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                      commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]][to]} ELSE network[to]];
              };
            } else {
              network := [to \in Servers |-> IF to \in DOMAIN
                    [s \in {Owner(term)} |-> [kind |-> "ask", from |-> self, term |-> term, command |-> command]]
                    THEN network[to] \cup {[s \in {Owner(term)} |->
                    [kind |-> "ask", from |-> self, term |-> term, command |-> command]][to]} ELSE network[to]];
            };
          };
        } or {
          await Leads(self, term, origin);
          with (IsDue = Heartbeats; branch \in 1..2) {
            await branch = 2 /\ ~IsDue => early > 0;
            with (early2 = early - 1;
                early3 = IF ~IsDue THEN early2 ELSE early;
                heartbeatRead \in {IF branch = 1 THEN FALSE ELSE TRUE}) {
              with (early4 \in {IF branch = 1 THEN early ELSE early3}) {
                early := early4;
              };
              await heartbeatRead;
            };
          };
          network := [to \in Servers |-> IF to \in DOMAIN [s \in Servers \ {self} |->
                [kind |-> "beat", from |-> self, term |-> term, decided |-> length]] THEN network[to]
                \cup {[s \in Servers \ {self} |-> [kind |-> "beat", from |-> self, term |-> term,
                decided |-> length]][to]} ELSE network[to]];
        } or {
          await told < length;
          told := told + 1;
          with (value = [place |-> told, command |-> log[told]]) {
            assert value \in Decided(agreement);
            agreement := [agreement EXCEPT !.Decided = @ \cup {value}];
          };
        } or {
          with (branch2 \in 1..2) {
            await branch2 = 2 => crashes > 0;
            with (crashes2 = crashes - 1; crashRead \in {IF branch2 = 1 THEN FALSE ELSE TRUE}) {
              with (crashes3 \in {IF branch2 = 1 THEN crashes ELSE crashes2};
                  crash2 \in {IF branch2 = 1 THEN crash ELSE TRUE}) {
                crash := crash2 || crashes := crashes3;
              };
              await crashRead;
            };
          };
          promised := {};
          held := [s \in Servers |-> 0];
          length := 0;
          told := 0;
        };
      };
  }

  process (store = 0)
  {
    speak:
      while (TRUE) {
        with (word \in Asked(agreement) \ agreement.Asked) {
          agreement.Asked := agreement.Asked \cup {word};
        };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
\* END TRANSLATION

\* The state constraint. It also has all commands submitted before the first term: until a leader exists, their timing
\* does not matter.
Bounded ==
  /\ \A s \in Servers : term[s] <= Terms /\ Len(log[s]) <= Places
  /\ agreement.Asked = Commands \/ \A s \in Servers : term[s] = 0

\* The view. It ignores messages from old terms, which have no effect, and forwarded commands, which could as well be
\* submitted at the leader.
Living ==
  <<agreement, term, origin, log, promised, held, length, told, crashes,
    [s \in Servers |-> {m \in network[s] : m.term >= term[s] /\ m.kind # "ask"}]>>
=============================================================================
