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
    faultsEnded = FALSE;

  process (server \in Servers)
  variables term = 0; origin = 0; log = <<>>; promised = {}; held = [s \in Servers |-> 0]; length = 0; told = 0;
  {
    serve:
      while (TRUE) {
        either {
          either {
            \* Read inbox[self] via Inbox
            with (m \in network[self]) {
              \* The statements below merge these branches:
              \* if: Macro Join(m.term)
              \* if: if: Write send via Post
              with (term2 = m.term;
                    value = [s \in {m.from} |->
                              [kind |-> "promise", from |-> self, term |-> term2, origin |-> origin, log |-> log]];
                    term3 \in {IF m.term > term THEN term2 ELSE term};
                    promised2 \in {IF m.term > term THEN {} ELSE promised};
                    network2 \in {IF m.term > term
                                  THEN IF m.kind = "elect"
                                       THEN [to \in Servers |->
                                              IF to \in DOMAIN value THEN network[to] \cup {value[to]} ELSE network[to]]
                                       ELSE network
                                  ELSE network}) {
                term := term3;
                if (m.term = term) {
                  if (m.kind = "promise") {
                    if (promised2 # {}) {
                      with (promised3 \in {promised2 \cup {m.from}};
                            condition = m.origin > origin \/ (m.origin = origin /\ Len(m.log) > Len(log));
                            origin2 \in {IF condition THEN m.origin ELSE origin}) {
                        if (condition) {
                          log := m.log;
                        };
                        if (IsQuorum(promised3)) {
                          promised := {};
                          origin := term;
                          held := [s \in Servers |-> 0];
                          \* Macro Copy(Servers \ {self})
                          \* Write send via Post
                          with (value2 = [s \in Servers \ {self} |->
                                           [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                                            commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]]) {
                            network := [to \in Servers |->
                                         IF to \in DOMAIN value2 THEN network2[to] \cup {value2[to]} ELSE network2[to]];
                          };
                        } else {
                          network := network2 || origin := origin2 || promised := promised3;
                        };
                      };
                    } else {
                      network := network2 || promised := promised2;
                    };
                  } else {
                    if (m.kind = "copy") {
                      if (origin < term \/ m.start + Len(m.commands) > Len(log)) {
                        log := SubSeq(log, 1, m.start) \o m.commands;
                        origin := term;
                      };
                      \* Macro Follow(m, FALSE)
                      \* Write election via Timer
                      assert TRUE;
                      election := election;
                      if (origin = term) {
                        length := Max(length, Min(m.decided, Len(log)));
                      };
                      \* Write send via Post
                      with (value2 = [s \in {m.from} |->
                                       [kind |-> "held", from |-> self, term |-> term, again |-> FALSE,
                                        length |-> IF origin = term THEN Len(log) ELSE 0]]) {
                        network := [to \in Servers |->
                                     IF to \in DOMAIN value2 THEN network2[to] \cup {value2[to]} ELSE network2[to]];
                      };
                    } else if (m.kind = "beat") {
                      \* Macro Follow(m, TRUE)
                      \* Write election via Timer
                      assert TRUE;
                      election := election;
                      if (origin = term) {
                        length := Max(length, Min(m.decided, Len(log)));
                      };
                      \* Write send via Post
                      with (value2 = [s \in {m.from} |->
                                       [kind |-> "held", from |-> self, term |-> term, again |-> TRUE,
                                        length |-> IF origin = term THEN Len(log) ELSE 0]]) {
                        network := [to \in Servers |->
                                     IF to \in DOMAIN value2 THEN network2[to] \cup {value2[to]} ELSE network2[to]];
                      };
                    } else if (m.kind = "held") {
                      if (m.length > held[m.from] \/ m.again) {
                        held[m.from] := Max(held[m.from], m.length);
                        length := Max(length, ByQuorum([held EXCEPT ![self] = Len(log)]));
                        if (held[m.from] < Len(log)) {
                          \* Macro Copy({m.from})
                          \* Write send via Post
                          with (value2 = [s \in {m.from} |->
                                           [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                                            commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]]) {
                            network := [to \in Servers |->
                                         IF to \in DOMAIN value2 THEN network2[to] \cup {value2[to]} ELSE network2[to]];
                          };
                        } else {
                          network := network2;
                        };
                      } else {
                        network := network2;
                      };
                    } else if (m.kind = "ask") {
                      \* Macro Add(m.command)
                      with (upToDate = {s \in Servers \ {self} : held[s] = Len(log)}) {
                        log := Append(log, m.command);
                        \* Macro Copy(upToDate)
                        \* Write send via Post
                        with (value2 = [s \in upToDate |->
                                         [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                                          commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]]) {
                          network := [to \in Servers |->
                                       IF to \in DOMAIN value2 THEN network2[to] \cup {value2[to]} ELSE network2[to]];
                        };
                      };
                    } else {
                      network := network2;
                    };
                    promised := promised2;
                  };
                } else {
                  network := network2 || promised := promised2;
                };
              };
            };
          } or {
            await ~Leads(self, term, origin);
            \* Read election via Timer
            await TRUE;
            \* Write election via Timer
            assert TRUE;
            election := election;
            \* Macro Join(NextTerm(term, self))
            term := NextTerm(term, self);
            promised := {self};
            \* Write send via Post
            with (value = [s \in Servers \ {self} |-> [kind |-> "elect", from |-> self, term |-> term]]) {
              network := [to \in Servers |-> IF to \in DOMAIN value THEN network[to] \cup {value[to]} ELSE network[to]];
            };
          } or {
            \* The current term has a leader.
            await term > 0 /\ origin = term;
            \* Read ask via Asked
            with (command \in agreement.Asked) {
              if (Owner(term) = self) {
                \* Macro Add(command)
                with (upToDate = {s \in Servers \ {self} : held[s] = Len(log)}) {
                  log := Append(log, command);
                  \* Macro Copy(upToDate)
                  \* Write send via Post
                  with (value = [s \in upToDate |->
                                  [kind |-> "copy", from |-> self, term |-> term, start |-> held[s],
                                   commands |-> SubSeq(log, held[s] + 1, Len(log)), decided |-> length]]) {
                    network := [to \in Servers |->
                                 IF to \in DOMAIN value THEN network[to] \cup {value[to]} ELSE network[to]];
                  };
                };
              } else {
                \* Write send via Post
                with (value = [s \in {Owner(term)} |->
                                [kind |-> "ask", from |-> self, term |-> term, command |-> command]]) {
                  network := [to \in Servers |->
                               IF to \in DOMAIN value THEN network[to] \cup {value[to]} ELSE network[to]];
                };
              };
            };
          } or {
            await Leads(self, term, origin);
            \* Read heartbeat via Timeout
            if (~Heartbeats) {
              await early > 0;
              await ~faultsEnded;
              early := early - 1;
            };
            \* Write send via Post
            with (value = [s \in Servers \ {self} |->
                            [kind |-> "beat", from |-> self, term |-> term, decided |-> length]]) {
              network := [to \in Servers |-> IF to \in DOMAIN value THEN network[to] \cup {value[to]} ELSE network[to]];
            };
          } or {
            await told < length;
            told := told + 1;
            \* Write decided via Decided
            with (value = [place |-> told, command |-> log[told]]) {
              assert value \in Decided(agreement);
              agreement := [agreement EXCEPT !.Decided = @ \cup {value}];
            };
          } or {
            \* Read crash via Crash
            await crashes > 0;
            await ~faultsEnded;
            crashes := crashes - 1;
            crash := TRUE;
            promised := {};
            held := [s \in Servers |-> 0];
            length := 0;
            told := 0;
          };
        } or {
          await ~faultsEnded;
          await early > 0 \/ crashes > 0;
          faultsEnded := TRUE;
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
