------------------------------- MODULE raftkv -------------------------------
(***************************************************************************)
(* A replicated key-value store: Raft, following the paper and Ongaro's    *)
(* thesis.  The state machine is in the module `store`.                    *)
(*                                                                         *)
(* The servers elect a leader, which appends client commands to its log    *)
(* and replicates them.  An entry is committed once a majority has it on   *)
(* disk, and every server applies committed entries in log order.  The     *)
(* leader serves reads without a log entry, either after a majority has    *)
(* confirmed that it is still the leader (ReadIndex) or under a lease.     *)
(*                                                                         *)
(* Each step is one critical section: a message, a timeout, a batch of     *)
(* requests, a disk write, or a batch of applied entries.  Servers crash   *)
(* between steps, and keep only their term, vote, log and snapshot.        *)
(*                                                                         *)
(* Every entry carries the set of voting members, which changes by one     *)
(* server at a time.  A leader can transfer leadership to another server.  *)
(***************************************************************************)
EXTENDS store

CONSTANTS
  NumServers,
  NumClients,
  PreVote,    \* TRUE if a candidate runs a pre-vote round before it increments its term
  LeaseReads, \* TRUE if the leader may serve reads under a lease, without a heartbeat round
  Window,     \* the maximum number of unacknowledged entries in flight to one follower
  Batch,      \* the maximum number of entries applied in one step
  Keep,       \* the number of applied entries that compaction retains; it runs at twice this number
  \* For model checking only: the clients' workload, the capacity and reliability of channels, and bounds on events.
  \* `Impatience` bounds the number of client timeouts, and `Rounds` the number of commands per client.
  Asking, Keys, Values, Rounds, Capacity, Lossy, Timeouts, Heartbeats, Impatience, Crashes, Changes, Transfers

ASSUME NumServers > 1 /\ NumClients >= 0 /\ Window > 0 /\ Batch > 0 /\ Keep >= 0 /\ Sessions >= Batch

Servers == 1..NumServers
Clients == (NumServers + 1)..(NumServers + NumClients)

\* Server roles.
Follower == "follower"
Candidate == "candidate"
Leader == "leader"

\* Message kinds. `Vote` is the response to `RequestVote`, and `Appended` the response to `AppendEntries` and
\* `InstallSnapshot`. The last three are replies to clients: a result, a redirect to the leader, and an evicted session.
RequestVote == "request-vote"
Vote == "vote"
AppendEntries == "append-entries"
Appended == "appended"
InstallSnapshot == "install-snapshot"
TimeoutNow == "timeout-now"
Answer == "answer"
Redirect == "redirect"
Forgotten == "forgotten"

\* The clients' workload for model checking. `Asking` is a set of command kinds.
Commands == UNION {Workload(kind, Keys, Values) : kind \in Asking}

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b

IsQuorum(servers, members) == 2 * Cardinality(servers \cap members) > Cardinality(members)

\* The greatest value that a quorum of `members` has reached, where `reached` maps each server to an index or a round.
ByQuorum(reached, members) ==
  LET Has(n) == IsQuorum({s \in Servers : reached[s] >= n}, members)
      all == {reached[s] : s \in members}
  IN CHOOSE n \in all : Has(n) /\ \A other \in all : Has(other) => other <= n

\* Log access by absolute index. A snapshot holds the state machine after entry `index`. The log starts after entry
\* `from`, which may precede `index`. The snapshot's `term` and `members` are those of entry `from`.
Last(snapshot, log) == snapshot.from + Len(log)
TermAt(snapshot, log, index) == IF index = snapshot.from THEN snapshot.term ELSE log[index - snapshot.from].term
LastTerm(snapshot, log) == TermAt(snapshot, log, Last(snapshot, log))
Entries(snapshot, log, from, to) == SubSeq(log, from - snapshot.from, to - snapshot.from)

\* The cluster configuration. The last entry's configuration is in effect, even if that entry is not committed.
MembersAt(snapshot, log, index) ==
  IF index = snapshot.from THEN snapshot.members ELSE log[index - snapshot.from].members
Members(snapshot, log) == MembersAt(snapshot, log, Last(snapshot, log))

\* TRUE if the log already contains `entries`, starting after `index`.
Holds(snapshot, log, index, entries) ==
  /\ index + Len(entries) <= Last(snapshot, log)
  /\ \A i \in 1..Len(entries) : log[index - snapshot.from + i].term = entries[i].term

NoSnapshot == [index |-> 0, machine |-> NewMachine, from |-> 0, term |-> 0, members |-> Servers]

\* The snapshot adjusted for a log that starts after entry `from`.
Behind(snapshot, log, from) ==
  [snapshot EXCEPT !.from = from, !.term = TermAt(snapshot, log, from), !.members = MembersAt(snapshot, log, from)]

\* Replies to clients: a redirect to the leader, the outcome of an applied command, or the result of a read.
IsRead(request) == request.command.reads
IsWrite(request) == ~request.command.reads
HasRequest(entry) == entry.request.client # Nobody

RedirectFor(request, leader) ==
  [kind |-> Redirect, client |-> request.client, number |-> request.number, leader |-> leader]

AnswerFor(machine, index, request) ==
  IF IsDone(machine, request)
  THEN LET session == Session(machine, request.client)
       IN [kind |-> Answer, client |-> request.client, number |-> session.number, seen |-> index,
           outcome |-> session.outcome]
  ELSE [kind |-> Forgotten, client |-> request.client, number |-> request.number, seen |-> index]

ReadFor(machine, index, request) ==
  [kind |-> Answer, client |-> request.client, number |-> request.number, seen |-> index,
   outcome |-> Run(machine.store, request.command).outcome]

(*
--mpcal Raft {
  \* The receiving side of the network: one FIFO link per sender.
  mapping macro Inbox {
    read {
      with (from \in {s \in Servers : $variable[s] # <<>>}) {
        with (message = Head($variable[from])) {
          $variable[from] := Tail($variable[from]);
          yield message;
        };
      };
    }
    write {
      assert FALSE;
    }
  }

  \* The sending side of the network. A write maps each recipient to its message. A full link drops the message, and
  \* with `Lossy` any link may.
  mapping macro Post {
    read {
      assert FALSE;
    }
    write {
      with (lost \in IF Lossy THEN SUBSET (DOMAIN $value) ELSE {{}}) {
        yield [to \in Servers |-> [from \in Servers |->
                 IF /\ to \in (DOMAIN $value) \ lost /\ from = $value[to].from
                    /\ Len($variable[to][from]) < Capacity
                 THEN Append($variable[to][from], $value[to])
                 ELSE $variable[to][from]]];
      };
    }
  }

  \* A server's queue of client requests. A read takes all queued requests as a batch. A write may be lost.
  mapping macro Queued {
    read {
      await $variable # <<>>;
      with (all = $variable) {
        $variable := <<>>;
        yield all;
      };
    }
    write {
      either {
        if (Len($variable) < Capacity) { yield Append($variable, $value); };
      } or {
        await Lossy;
      };
    }
  }

  \* An event that can occur at any time, such as a timeout or a crash. The variable bounds its occurrences for the
  \* checker. A write restarts the timer in a deployment, and has no effect in the model.
  mapping macro Sometimes {
    read {
      await $variable > 0;
      $variable := $variable - 1;
      yield TRUE;
    }
    write {
      skip;
    }
  }

  \* An operator's request for a membership change: add `server` if `decides` is TRUE, and remove it otherwise.
  mapping macro Wanted {
    read {
      await $variable > 0;
      $variable := $variable - 1;
      with (server \in Servers; decides \in BOOLEAN) {
        yield [server |-> server, decides |-> decides];
      };
    }
    write {
      assert FALSE;
    }
  }

  \* The sending side of the replies to clients. A write is a batch of replies, of which each client gets at most its
  \* last. The batch may be lost.
  mapping macro Told {
    read {
      assert FALSE;
    }
    write {
      either {
        yield [client \in Clients |->
                 LET mine == {i \in 1..Len($value) : $value[i].client = client}
                 IN IF mine # {} /\ Len($variable[client]) < Capacity
                    THEN Append($variable[client], $value[CHOOSE i \in mine : \A other \in mine : other <= i])
                    ELSE $variable[client]];
      } or {
        await Lossy;
      };
    }
  }

  \* The receiving side of one client's replies.
  mapping macro Reply {
    read {
      await $variable # <<>>;
      with (reply = Head($variable)) {
        $variable := Tail($variable);
        yield reply;
      };
    }
    write {
      assert FALSE;
    }
  }

  \* The application's next command. Each read appends an invocation to the history that `Linearizable` checks.
  mapping macro Asked {
    read {
      await Cardinality({i \in 1..Len($variable) : $variable[i].client = self /\ $variable[i].asks}) < Rounds;
      with (command \in Commands) {
        $variable := Append($variable, [client |-> self, asks |-> TRUE, command |-> command, known |-> FALSE, outcome |-> NoOutcome]);
        yield command;
      };
    }
    write {
      assert FALSE;
    }
  }

  \* The result for the application. Each write appends a response to the history.
  mapping macro Answered {
    read {
      assert FALSE;
    }
    write {
      yield Append($variable, [client |-> self, asks |-> FALSE, command |-> $value.command, known |-> $value.known,
                               outcome |-> $value.outcome]);
    }
  }

  \* The follower's side of a read lease. A write promises the given leader not to vote or campaign for a while. A read
  \* yields TRUE if all promises have expired, which can happen at any time. Promises survive a crash.
  mapping macro Promise {
    read {
      either {
        await LeaseReads;
        yield FALSE;
      } or {
        $variable[self] := {};
        yield TRUE;
      };
    }
    write {
      yield [$variable EXCEPT ![self] = @ \cup {$value}];
    }
  }

  \* The leader's side of a read lease: a read yields some of the servers whose promises to this leader still hold. This
  \* is the model's only assumption about clocks: a leader never relies on a promise after it has expired.
  mapping macro Promised {
    read {
      with (servers \in SUBSET {s \in Servers : self \in $variable[s]}) {
        yield servers;
      };
    }
    write {
      skip;
    }
  }

  \* Sends each server in `to` as many entries as its window allows. With no entries to send, the message is a
  \* heartbeat. A server that needs compacted entries gets the snapshot instead. `next` advances without waiting for a
  \* response (pipelining).
  macro Replicate(to) {
    with (all = log \o fresh;
          upTo = [s \in Servers |-> Min(Last(snapshot, all), match[s] + Window)]) {
      send := [s \in to |->
                 IF next[s] <= snapshot.from
                 THEN [kind |-> InstallSnapshot, from |-> self, term |-> term, round |-> round,
                       snapshot |-> Behind(snapshot, all, snapshot.index)]
                 ELSE [kind |-> AppendEntries, from |-> self, term |-> term, previous |-> next[s] - 1,
                       previousTerm |-> TermAt(snapshot, all, next[s] - 1),
                       entries |-> Entries(snapshot, all, next[s], upTo[s]), commit |-> commit, round |-> round]];
      next := [s \in Servers |-> IF s \notin to THEN next[s]
                                 ELSE IF next[s] <= snapshot.from THEN snapshot.index + 1
                                 ELSE Max(next[s], upTo[s] + 1)];
    };
  }

  \* Starts a new heartbeat round. Messages carry the round number and responses echo it, so the leader can tell that a
  \* response is to a message sent after this point.
  macro BeginRound() {
    round := round + 1;
    if (LeaseReads) {
      promised := [round |-> round, heard |-> self];
    };
  }

  \* Requests votes: a pre-vote if `ballot` is greater than `term`, and a real election if they are equal. `wanted`,
  \* sent as `inSpite`, marks an election for a leadership transfer, which overrides lease promises.
  macro AskForVotes(wanted) {
    votes := {self};
    send := [s \in Servers \ {self} |->
               [kind |-> RequestVote, from |-> self, term |-> term, ballot |-> ballot, inSpite |-> wanted,
                last |-> Last(snapshot, log), lastTerm |-> LastTerm(snapshot, log)]];
  }

  macro StartElection(wanted) {
    role := Candidate;
    leader := Nobody;
    term := term + 1;
    ballot := term;
    vote := self;
    AskForVotes(wanted);
  }

  \* Becomes the leader and appends a no-op entry, whose commit also commits the entries of earlier terms.
  macro Lead() {
    role := Leader;
    leader := self;
    handing := FALSE;
    first := Last(snapshot, log) + 1;
    fresh := <<[term |-> term, members |-> Members(snapshot, log), request |-> NoRequest]>>;
    next := [s \in Servers |-> first];
    match := [s \in Servers |-> 0];
    heard := [s \in Servers |-> 0];
    resent := [s \in Servers |-> 0];
    Replicate(Servers \ {self});
  }

  \* Steps down to follower in a newer term. A deposed leader persists the entries that it has already sent.
  macro Join(newer) {
    term := newer;
    vote := Nobody;
    role := Follower;
    leader := Nobody;
    reads := <<>>;
    if (fresh # <<>>) {
      log := log \o fresh;
      fresh := <<>>;
    };
  }

  \* Advances the commit index to the greatest index that a quorum has on disk. The leader counts only its own persisted
  \* entries. Only an entry of the current term is committed by counting replicas, because an election could still
  \* overwrite an entry of an earlier term (figure 8 of the paper).
  macro Commit() {
    with (all = log \o fresh;
          index = ByQuorum([match EXCEPT ![self] = Last(snapshot, log)], Members(snapshot, all))) {
      if (index > commit /\ TermAt(snapshot, all, index) = term) {
        commit := index;
      };
    };
  }

  \* Grants a vote or pre-vote if the candidate's log is up to date and no lease promise forbids it. A pre-vote changes
  \* no persistent state, and is granted only by a server that knows of no leader.
  macro HandleRequestVote(m) {
    with (free = promise;
          granted = /\ \/ m.lastTerm > LastTerm(snapshot, log)
                       \/ m.lastTerm = LastTerm(snapshot, log) /\ m.last >= Last(snapshot, log)
                    /\ m.term = term
                    /\ IF m.ballot > term THEN leader = Nobody ELSE vote \in {Nobody, m.from}
                    /\ free \/ m.inSpite) {
      if (granted /\ m.ballot = term) {
        vote := m.from;
        election := TRUE;
      };
      \* A rejection is sent only to a candidate with a stale term, which learns the current term from it.
      if (granted \/ m.term < term) {
        send := [s \in {m.from} |->
                   [kind |-> Vote, from |-> self, term |-> term, ballot |-> m.ballot, granted |-> granted]];
      };
    };
  }

  \* Counts a vote or pre-vote. The comparison of terms keeps a pre-vote, granted in the previous term, from being
  \* counted as a vote.
  macro HandleVote(m) {
    if (role = Candidate /\ m.granted /\ m.term = term /\ m.ballot = ballot) {
      votes := votes \cup {m.from};
      if (IsQuorum(votes, Members(snapshot, log))) {
        if (ballot > term) {
          StartElection(FALSE);
        } else {
          Lead();
        };
      };
    };
  }

  macro FollowLeader(m) {
    role := Follower;
    leader := m.from;
    election := TRUE;
    if (LeaseReads) {
      promise := m.from;
    };
  }

  \* `fits` is the consistency check on prevLogIndex (`previous`) and prevLogTerm. If it fails, the response's `index`
  \* is a hint: the leader should resume after that entry.
  macro HandleAppendEntries(m) {
    with (fits = /\ m.term = term /\ m.previous >= snapshot.from /\ m.previous <= Last(snapshot, log)
                 /\ TermAt(snapshot, log, m.previous) = m.previousTerm;
          until = m.previous + Len(m.entries)) {
      if (m.term = term) {
        FollowLeader(m);
      };
      if (fits) {
        if (~Holds(snapshot, log, m.previous, m.entries)) {
          log := Entries(snapshot, log, snapshot.from + 1, m.previous) \o m.entries;
        };
        commit := Max(commit, Min(m.commit, until));
      };
      send := [s \in {m.from} |->
                 [kind |-> Appended, from |-> self, term |-> term, fits |-> fits, round |-> m.round,
                  index |-> IF fits THEN until
                            ELSE IF m.previous > Last(snapshot, log) THEN Last(snapshot, log) ELSE commit]];
    };
  }

  macro HandleInstallSnapshot(m) {
    if (m.term = term) {
      FollowLeader(m);
      if (m.snapshot.index > commit) {
        log := IF m.snapshot.index < Last(snapshot, log)
                  /\ TermAt(snapshot, log, m.snapshot.index) = m.snapshot.term
               THEN Entries(snapshot, log, m.snapshot.index + 1, Last(snapshot, log))
               ELSE <<>>;
        snapshot := m.snapshot;
        commit := m.snapshot.index;
        applied := m.snapshot.index;
        machine := m.snapshot.machine;
      };
      send := [s \in {m.from} |->
                 [kind |-> Appended, from |-> self, term |-> term, fits |-> TRUE, round |-> m.round,
                  index |-> m.snapshot.index]];
    };
  }

  \* Handles the response to `AppendEntries` or `InstallSnapshot`. A follower that rejects one message also rejects all
  \* messages pipelined behind it. To retransmit only once, the leader starts a new round and ignores rejections from
  \* earlier rounds. Links are FIFO, so only a rejection from that round or a later one means that the retransmission
  \* failed.
  macro HandleAppended(m) {
    if (role = Leader /\ m.term = term) {
      heard[m.from] := Max(heard[m.from], m.round);
      if (LeaseReads) {
        promised := [round |-> m.round, heard |-> m.from];
      };
      if (m.fits) {
        match[m.from] := Max(match[m.from], m.index);
        Commit();
      } else if (m.round >= resent[m.from]) {
        BeginRound();
        next[m.from] := m.index + 1;
        resent[m.from] := round;
      };
      if (\/ next[m.from] <= snapshot.from
          \/ m.fits /\ match[m.from] < snapshot.from
          \/ next[m.from] <= Min(Last(snapshot, log \o fresh), match[m.from] + Window)) {
        Replicate({m.from});
      };
    };
  }

  \* Handles a batch of client requests. Writes become log entries. Reads use the ReadIndex protocol: they wait until a
  \* quorum confirms a new heartbeat round. `leads` means that the leader holds a lease, so no other leader can have
  \* committed anything and no round is needed.
  macro HandleRequests(batch) {
    if (role = Leader) {
      with (writes = SelectSeq(batch, IsWrite);
            gets = SelectSeq(batch, IsRead);
            members = Members(snapshot, log \o fresh);
            leads = ~handing /\ IsQuorum({self} \cup promised, members)) {
        fresh := fresh \o [i \in 1..Len(writes) |-> [term |-> term, members |-> members, request |-> writes[i]]];
        if (gets # <<>>) {
          if (~leads) {
            BeginRound();
          };
          reads := Append(reads, [round |-> IF leads THEN 0 ELSE round, from |-> Max(commit, first), requests |-> gets]);
        };
        if (writes # <<>> \/ ~leads) {
          Replicate(Servers \ {self});
        };
      };
    } else {
      answer := [i \in 1..Len(batch) |-> RedirectFor(batch[i], leader)];
    };
  }

  \* A single-server membership change. It waits until the previous change and an entry of the current term are
  \* committed.
  macro ChangeMembers(wish) {
    with (all = log \o fresh;
          members = Members(snapshot, all);
          changed = IF wish.decides THEN members \cup {wish.server} ELSE members \ {wish.server}) {
      if (changed # members) {
        await commit >= first /\ MembersAt(snapshot, all, commit) = members;
        fresh := Append(fresh, [term |-> term, members |-> changed, request |-> NoRequest]);
        Replicate(Servers \ {self});
      };
    };
  }

  \* A Raft server. The parameters `term`, `vote`, `log` and `snapshot` are persistent. `leader` and `machine`, the
  \* state machine, are volatile; they are parameters so that the surrounding program can read them.
  archetype Server(
    ref inbox[_],
    ref send,
    ref requests[_],
    ref answer,
    ref election,
    ref promise,
    ref promised,
    ref heartbeat,
    ref change,
    ref transfer,
    ref crash,
    ref leader,
    ref term,
    ref vote,
    ref log,
    ref snapshot,
    ref machine
  )
  variables
    role = Follower;
    \* The term for which this server is collecting votes: `term` + 1 during a pre-vote, and otherwise `term`.
    ballot = 0;
    votes = {};
    \* Leader only: the unstable entries, which follow `log` and may have been sent but are not yet on the leader's
    \* disk.
    fresh = <<>>;
    \* Leader only: nextIndex and matchIndex of each follower.
    next = [s \in Servers |-> 1];
    match = [s \in Servers |-> 0];
    \* Leader only: the index of the no-op entry that began this term.
    first = 0;
    \* Leader only: the current heartbeat round, and the latest round that each follower has acknowledged.
    round = 0;
    heard = [s \in Servers |-> 0];
    \* Leader only: the round of the latest retransmission to each follower.
    resent = [s \in Servers |-> 0];
    \* Leader only: pending batches of reads, each with the round that confirms it and its read index (`from`).
    reads = <<>>;
    \* Leader only: TRUE once a leadership transfer has begun, after which the lease must not be used.
    handing = FALSE;
    \* commitIndex and lastApplied.
    commit = 0;
    applied = 0;
  {
    start:
      role := Follower
      || leader := Nobody
      || ballot := 0
      || votes := {}
      || fresh := <<>>
      || reads := <<>>
      || handing := FALSE;
      next := [s \in Servers |-> 1]
      || match := [s \in Servers |-> 0]
      || heard := [s \in Servers |-> 0]
      || resent := [s \in Servers |-> 0];
      round := 0 || first := 0 || machine := snapshot.machine;
      commit := snapshot.index || applied := snapshot.index;

    serve:
      while (TRUE) {
        either {
          \* Handle one message from another server. The last branch handles `TimeoutNow`.
          with (m = inbox[self]) {
            if (m.term > term) {
              Join(m.term);
            };
            if (m.kind = RequestVote) {
              HandleRequestVote(m);
            } else if (m.kind = Vote) {
              HandleVote(m);
            } else if (m.kind = AppendEntries) {
              HandleAppendEntries(m);
            } else if (m.kind = Appended) {
              HandleAppended(m);
            } else if (m.kind = InstallSnapshot) {
              HandleInstallSnapshot(m);
            } else if (role = Follower /\ m.term = term) {
              StartElection(TRUE);
            };
          };
        } or {
          \* Election timeout: start a pre-vote or an election, once any lease promise has expired.
          await role # Leader;
          await self \in Members(snapshot, log);
          await election;
          await promise;
          election := TRUE;
          if (PreVote) {
            role := Candidate;
            leader := Nobody;
            ballot := term + 1;
            AskForVotes(FALSE);
          } else {
            StartElection(FALSE);
          };
        } or {
          \* Send a heartbeat.
          await role = Leader;
          await heartbeat;
          if (LeaseReads) {
            BeginRound();
          };
          Replicate(Servers \ {self});
        } or {
          \* Handle all queued client requests.
          with (batch = requests[self]) {
            HandleRequests(batch);
          };
        } or {
          \* Persist the leader's unstable entries, in parallel with their replication.
          await fresh # <<>>;
          log := log \o fresh;
          fresh := <<>>;
          Commit();
        } or {
          \* Apply a batch of committed entries. The leader replies to their clients.
          await applied < commit;
          with (done = Entries(snapshot, log \o fresh, applied + 1, Min(commit, applied + Batch))) {
            machine := CarryOutAll(machine, applied + 1, done);
            applied := applied + Len(done);
            with (served = SelectSeq(done, HasRequest)) {
              if (role = Leader /\ served # <<>>) {
                answer := [i \in 1..Len(served) |-> AnswerFor(machine, applied, served[i].request)];
              };
            };
          };
        } or {
          \* Answer the oldest batch of reads, once its round is confirmed and its read index is applied. A lease read
          \* has round 0, so it needs no confirmation.
          await reads # <<>>;
          with (read = Head(reads)) {
            await ByQuorum([heard EXCEPT ![self] = round], Members(snapshot, log \o fresh)) >= read.round;
            await applied >= read.from;
            reads := Tail(reads);
            answer := [i \in 1..Len(read.requests) |-> ReadFor(machine, applied, read.requests[i])];
          };
        } or {
          \* Take a snapshot and compact the log.
          await applied - snapshot.from > 2 * Keep /\ applied <= Last(snapshot, log);
          snapshot := [Behind(snapshot, log, applied - Keep) EXCEPT !.index = applied, !.machine = machine]
          || log := Entries(snapshot, log, applied - Keep + 1, Last(snapshot, log));
          \* A follower that needs compacted entries gets the snapshot only after it rejects the next entries. This
          \* avoids sending a snapshot to a server that is down.
          next := [s \in Servers |-> Max(next[s], snapshot.from + 1)];
        } or {
          \* Handle an operator's membership change. The leader cannot remove itself.
          with (wish = change) {
            if (role = Leader /\ wish.server # self) {
              ChangeMembers(wish);
            };
          };
        } or {
          \* Transfer leadership: tell a follower whose log is complete to start an election immediately.
          await role = Leader;
          await transfer;
          with (heir \in {s \in Members(snapshot, log \o fresh) \ {self} : match[s] = Last(snapshot, log \o fresh)}) {
            handing := TRUE;
            send := [s \in {heir} |-> [kind |-> TimeoutNow, from |-> self, term |-> term]];
          };
        } or {
          \* Crash and restart, which resets all volatile state.
          await crash;
          goto start;
        };
      };
  }

  \* A client session, with one command in flight. `number` is the command's sequence number, and `seen` the log index
  \* of the latest reply. `again` is TRUE once the command has been resent after a timeout, so that it may be in the log
  \* twice. The parameter `wish` supplies commands, `report` takes results, and `patience` is the retry timer.
  archetype Client(ref wish, ref requests[_], ref replies[_], ref patience, ref report)
  variables number = 0, command, again = FALSE, seen = 0, server = 1 + ((self - NumServers - 1) % NumServers);
  {
    idle:
      while (TRUE) {
        command := wish;
        number := number + 1;
        again := FALSE;

        ask:
          requests[server] := [client |-> self, number |-> number, seen |-> seen, command |-> command];
          patience := TRUE;

        answer:
          either {
            with (reply = replies[self]) {
              if (reply.number # number) {
                goto answer;
              } else if (reply.kind = Redirect) {
                if (reply.leader # Nobody /\ reply.leader # server) {
                  server := reply.leader;
                  goto ask;
                } else {
                  goto answer;
                };
              } else {
                seen := reply.seen;
                if (reply.kind = Answer) {
                  report := [command |-> command, known |-> TRUE, outcome |-> reply.outcome];
                } else if (again) {
                  report := [command |-> command, known |-> FALSE, outcome |-> NoOutcome];
                } else {
                  goto ask;
                };
              };
            };
          } or {
            await patience;
            again := TRUE;
            with (other \in Servers) {
              server := other;
            };
            goto ask;
          };
      };
  }

  variables
    network = [to \in Servers |-> [from \in Servers |-> <<>>]];
    requests = [server \in Servers |-> <<>>];
    replies = [client \in Clients |-> <<>>];
    history = <<>>;
    timeouts = Timeouts;
    promises = [server \in Servers |-> {}];
    heartbeats = Heartbeats;
    impatience = Impatience;
    crashes = Crashes;
    changes = Changes;
    transfers = Transfers;

  fair process (server \in Servers) == instance Server(
    ref network[_],
    ref network,
    ref requests[_],
    ref replies,
    ref timeouts,
    ref promises,
    ref promises,
    ref heartbeats,
    ref changes,
    ref transfers,
    ref crashes,
    Nobody,
    0,
    Nobody,
    <<>>,
    NoSnapshot,
    NewMachine
  )
    mapping @1[_] via Inbox
    mapping @2 via Post
    mapping @3[_] via Queued
    mapping @4 via Told
    mapping @5 via Sometimes
    mapping @6 via Promise
    mapping @7 via Promised
    mapping @8 via Sometimes
    mapping @9 via Wanted
    mapping @10 via Sometimes
    mapping @11 via Sometimes;

  fair process (client \in Clients) == instance Client(
    ref history,
    ref requests[_],
    ref replies[_],
    ref impatience,
    ref history
  )
    mapping @1 via Asked
    mapping @2[_] via Queued
    mapping @3[_] via Reply
    mapping @4 via Sometimes
    mapping @5 via Answered;
}
\* BEGIN PLUSCAL TRANSLATION
--algorithm Raft {
  variables
    network = [to \in Servers |-> [from \in Servers |-> <<>>]];
    requests = [server2 \in Servers |-> <<>>];
    replies = [client \in Clients |-> <<>>];
    history = <<>>;
    timeouts = Timeouts;
    promises = [server2 \in Servers |-> {}];
    heartbeats = Heartbeats;
    impatience = Impatience;
    crashes = Crashes;
    changes = Changes;
    transfers = Transfers;

  fair process (server_ \in Servers)
  variables leader = Nobody; term = 0; vote = Nobody; log = <<>>; snapshot = NoSnapshot; machine = NewMachine;
            role = Follower; ballot = 0; votes = {}; fresh = <<>>; next = [s \in Servers |-> 1];
            match = [s \in Servers |-> 0]; first = 0; round = 0; heard = [s \in Servers |-> 0];
            resent = [s \in Servers |-> 0]; reads = <<>>; handing = FALSE; commit = 0; applied = 0;
  {
    start:
      role := Follower || leader := Nobody || ballot := 0 || votes := {} || fresh := <<>> || reads := <<>>
      || handing := FALSE;
      next := [s \in Servers |-> 1] || match := [s \in Servers |-> 0] || heard := [s \in Servers |-> 0]
      || resent := [s \in Servers |-> 0];
      round := 0 || first := 0 || machine := snapshot.machine;
      commit := snapshot.index || applied := snapshot.index;
    serve:
      while (TRUE) {
        either {
          \* Handle one message from another server. The last branch handles `TimeoutNow`.
          \* Read inbox[self] via Inbox
          with (from2 \in {s \in Servers : network[self][s] # <<>>}) {
            \* This step would nest too deeply for pcal.trans, so an expression computes the set of its
            \* outcomes. A record holds the variables that the step assigns. Each statement or macro maps such
            \* a record to the next one, or to a set of records if it can choose or block.
            with (new \in
                  LET \* Macro Join: Steps down to follower in a newer term. A deposed leader persists the entries that
                      \* it has already sent.
                      Join(state, newer) ==
                        LET state2 == [state EXCEPT
                                        !.term = newer,
                                        !.vote = Nobody,
                                        !.role = Follower,
                                        !.leader = Nobody,
                                        !.reads = <<>>]
                        IN IF state.fresh # <<>> THEN [state2 EXCEPT !.log = state.log \o state.fresh, !.fresh = <<>>]
                           ELSE state2

                      \* A read of `promise` via the mapping macro Promise.
                      \* The follower's side of a read lease. A write promises the given leader not to vote or campaign
                      \* for a while. A read yields TRUE if all promises have expired, which can happen at any time.
                      \* Promises survive a crash.
                      ReadPromise(state) ==
                        (IF LeaseReads THEN {[state EXCEPT !.promiseRead = FALSE]} ELSE {})
                        \cup {[state EXCEPT !.promises[self] = {}, !.promiseRead = TRUE]}

                      \* A write of `send` via the mapping macro Post.
                      \* The sending side of the network. A write maps each recipient to its message. A full link drops
                      \* the message, and with `Lossy` any link may.
                      WritePost(state, value) ==
                        {[state EXCEPT
                           !.network = [to \in Servers |->
                                         [from \in Servers |->
                                           IF /\ to \in DOMAIN value \ lost
                                              /\ from = value[to].from
                                              /\ Len(state.network[to][from]) < Capacity
                                           THEN Append(state.network[to][from], value[to])
                                           ELSE state.network[to][from]]]]
                         : lost \in (IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}})}

                      \* Macro HandleRequestVote: Grants a vote or pre-vote if the candidate's log is up to date and no
                      \* lease promise forbids it. A pre-vote changes no persistent state, and is granted only by a
                      \* server that knows of no leader.
                      HandleRequestVote(state, m) ==
                        LET afterReadPromise == ReadPromise(state)
                        IN UNION {LET free == state2.promiseRead
                                      granted == /\ \/ m.lastTerm > LastTerm(state.snapshot, state.log)
                                                    \/ /\ m.lastTerm = LastTerm(state.snapshot, state.log)
                                                       /\ m.last >= Last(state.snapshot, state.log)
                                                 /\ m.term = state.term
                                                 /\ IF m.ballot > state.term THEN state.leader = Nobody
                                                    ELSE state.vote \in {Nobody, m.from}
                                                 /\ free \/ m.inSpite
                                      state3 == IF granted /\ m.ballot = state.term THEN [state2 EXCEPT !.vote = m.from]
                                                ELSE state2
                                  IN \* A rejection is sent only to a candidate with a stale term, which learns the
                                     \* current term from it.
                                     IF granted \/ m.term < state.term THEN
                                       WritePost(state3,
                                                 [s \in {m.from} |->
                                                   [kind |-> Vote, from |-> self, term |-> state.term,
                                                    ballot |-> m.ballot, granted |-> granted]])
                                     ELSE {state3}
                                  : state2 \in afterReadPromise}

                      \* Macro AskForVotes: Requests votes: a pre-vote if `ballot` is greater than `term`, and a real
                      \* election if they are equal. `wanted`, sent as `inSpite`, marks an election for a leadership
                      \* transfer, which overrides lease promises.
                      AskForVotes(state, wanted) ==
                        WritePost([state EXCEPT !.votes = {self}],
                                  [s \in Servers \ {self} |->
                                    [kind |-> RequestVote, from |-> self, term |-> state.term, ballot |-> state.ballot,
                                     inSpite |-> wanted, last |-> Last(state.snapshot, state.log),
                                     lastTerm |-> LastTerm(state.snapshot, state.log)]])

                      \* Macro StartElection
                      StartElection(state, wanted) ==
                        LET state2 == [state EXCEPT !.role = Candidate, !.leader = Nobody, !.term = state.term + 1]
                            states == {[state2 EXCEPT !.ballot = state2.term, !.vote = self]}
                        IN UNION {AskForVotes(state3, wanted) : state3 \in states}

                      \* Macro Replicate: Sends each server in `to` as many entries as its window allows. With no
                      \* entries to send, the message is a heartbeat. A server that needs compacted entries gets the
                      \* snapshot instead. `next` advances without waiting for a response (pipelining).
                      Replicate(state, to2) ==
                        LET all == state.log \o state.fresh
                            upTo == [s \in Servers |-> Min(Last(state.snapshot, all), state.match[s] + Window)]
                            afterWritePost ==
                              WritePost(state,
                                        [s \in to2 |->
                                          IF state.next[s] <= state.snapshot.from
                                          THEN [kind |-> InstallSnapshot, from |-> self, term |-> state.term,
                                                round |-> state.round,
                                                snapshot |-> Behind(state.snapshot, all, state.snapshot.index)]
                                          ELSE [kind |-> AppendEntries, from |-> self, term |-> state.term,
                                                previous |-> state.next[s] - 1,
                                                previousTerm |-> TermAt(state.snapshot, all, state.next[s] - 1),
                                                entries |-> Entries(state.snapshot, all, state.next[s], upTo[s]),
                                                commit |-> state.commit, round |-> state.round]])
                        IN {[state2 EXCEPT
                              !.next = [s \in Servers |->
                                         IF s \notin to2 THEN state.next[s]
                                         ELSE IF state.next[s] <= state.snapshot.from THEN state.snapshot.index + 1
                                         ELSE Max(state.next[s], upTo[s] + 1)]]
                            : state2 \in afterWritePost}

                      \* Macro Lead: Becomes the leader and appends a no-op entry, whose commit also commits the entries
                      \* of earlier terms.
                      Lead(state) ==
                        LET state2 == [state EXCEPT
                                        !.role = Leader,
                                        !.leader = self,
                                        !.handing = FALSE,
                                        !.first = Last(state.snapshot, state.log) + 1,
                                        !.fresh = <<[term |-> state.term,
                                                     members |-> Members(state.snapshot, state.log),
                                                     request |-> NoRequest]>>]
                            states == {[state2 EXCEPT
                                         !.next = [s \in Servers |-> state2.first],
                                         !.match = [s \in Servers |-> 0],
                                         !.heard = [s \in Servers |-> 0],
                                         !.resent = [s \in Servers |-> 0]]}
                        IN UNION {Replicate(state3, Servers \ {self}) : state3 \in states}

                      \* Macro HandleVote: Counts a vote or pre-vote. The comparison of terms keeps a pre-vote, granted
                      \* in the previous term, from being counted as a vote.
                      HandleVote(state, m) ==
                        IF state.role = Candidate /\ m.granted /\ m.term = state.term /\ m.ballot = state.ballot THEN
                          LET states == {[state EXCEPT !.votes = state.votes \cup {m.from}]}
                          IN UNION {IF IsQuorum(state2.votes, Members(state.snapshot, state.log)) THEN
                                      IF state.ballot > state.term THEN StartElection(state2, FALSE) ELSE Lead(state2)
                                    ELSE {state2}
                                    : state2 \in states}
                        ELSE {state}

                      \* Macro FollowLeader
                      FollowLeader(state, m) ==
                        LET state2 == [state EXCEPT !.role = Follower, !.leader = m.from]
                        IN IF LeaseReads THEN
                             \* Write promise via Promise
                             [state2 EXCEPT !.promises = [state.promises EXCEPT ![self] = @ \cup {m.from}]]
                           ELSE state2

                      \* Macro HandleAppendEntries: `fits` is the consistency check on prevLogIndex (`previous`) and
                      \* prevLogTerm. If it fails, the response's `index` is a hint: the leader should resume after that
                      \* entry.
                      HandleAppendEntries(state, m) ==
                        LET fits == /\ m.term = state.term
                                    /\ m.previous >= state.snapshot.from
                                    /\ m.previous <= Last(state.snapshot, state.log)
                                    /\ TermAt(state.snapshot, state.log, m.previous) = m.previousTerm
                            until == m.previous + Len(m.entries)
                            state2 == IF m.term = state.term THEN FollowLeader(state, m) ELSE state
                            states == {IF fits THEN
                                         LET state3 == IF ~Holds(state.snapshot, state.log, m.previous, m.entries) THEN
                                                         [state2 EXCEPT
                                                           !.log = Entries(state.snapshot, state.log,
                                                                           state.snapshot.from + 1, m.previous)
                                                                   \o m.entries]
                                                       ELSE state2
                                         IN [state3 EXCEPT !.commit = Max(state.commit, Min(m.commit, until))]
                                       ELSE state2}
                        IN UNION {WritePost(state3,
                                            [s \in {m.from} |->
                                              [kind |-> Appended, from |-> self, term |-> state.term, fits |-> fits,
                                               round |-> m.round,
                                               index |-> IF fits THEN until
                                                         ELSE IF m.previous > Last(state.snapshot, state3.log)
                                                         THEN Last(state.snapshot, state3.log)
                                                         ELSE state3.commit]])
                                  : state3 \in states}

                      \* Macro Commit: Advances the commit index to the greatest index that a quorum has on disk. The
                      \* leader counts only its own persisted entries. Only an entry of the current term is committed by
                      \* counting replicas, because an election could still overwrite an entry of an earlier term
                      \* (figure 8 of the paper).
                      Commit(state) ==
                        LET all == state.log \o state.fresh
                            index == ByQuorum([state.match EXCEPT ![self] = Last(state.snapshot, state.log)],
                                              Members(state.snapshot, all))
                        IN IF index > state.commit /\ TermAt(state.snapshot, all, index) = state.term THEN
                             [state EXCEPT !.commit = index]
                           ELSE state

                      \* Macro BeginRound: Starts a new heartbeat round. Messages carry the round number and responses
                      \* echo it, so the leader can tell that a response is to a message sent after this point.
                      BeginRound(state) == [state EXCEPT !.round = state.round + 1]

                      \* Macro HandleAppended: Handles the response to `AppendEntries` or `InstallSnapshot`. A follower
                      \* that rejects one message also rejects all messages pipelined behind it. To retransmit only
                      \* once, the leader starts a new round and ignores rejections from earlier rounds. Links are FIFO,
                      \* so only a rejection from that round or a later one means that the retransmission failed.
                      HandleAppended(state, m) ==
                        IF state.role = Leader /\ m.term = state.term THEN
                          LET state2 == [state EXCEPT !.heard[m.from] = Max(state.heard[m.from], m.round)]
                              states == {IF m.fits THEN
                                           Commit([state2 EXCEPT !.match[m.from] = Max(state.match[m.from], m.index)])
                                         ELSE IF m.round >= state.resent[m.from] THEN
                                           LET state3 == BeginRound(state2)
                                           IN [state3 EXCEPT
                                                !.next[m.from] = m.index + 1,
                                                !.resent[m.from] = state3.round]
                                         ELSE state2}
                          IN UNION {IF \/ state3.next[m.from] <= state.snapshot.from
                                       \/ m.fits /\ state3.match[m.from] < state.snapshot.from
                                       \/ state3.next[m.from]
                                          <= Min(Last(state.snapshot, state.log \o state.fresh),
                                                 state3.match[m.from] + Window)
                                    THEN
                                      Replicate(state3, {m.from})
                                    ELSE {state3}
                                    : state3 \in states}
                        ELSE {state}

                      \* Macro HandleInstallSnapshot
                      HandleInstallSnapshot(state, m) ==
                        IF m.term = state.term THEN
                          LET state2 == FollowLeader(state, m)
                              state3 == IF m.snapshot.index > state.commit THEN
                                          [state2 EXCEPT
                                            !.log = IF /\ m.snapshot.index < Last(state.snapshot, state.log)
                                                       /\ TermAt(state.snapshot, state.log, m.snapshot.index)
                                                          = m.snapshot.term
                                                    THEN Entries(state.snapshot, state.log, m.snapshot.index + 1,
                                                                 Last(state.snapshot, state.log))
                                                    ELSE <<>>,
                                            !.snapshot = m.snapshot,
                                            !.commit = m.snapshot.index,
                                            !.applied = m.snapshot.index,
                                            !.machine = m.snapshot.machine]
                                        ELSE state2
                          IN WritePost(state3,
                                       [s \in {m.from} |->
                                         [kind |-> Appended, from |-> self, term |-> state.term, fits |-> TRUE,
                                          round |-> m.round, index |-> m.snapshot.index]])
                        ELSE {state}

                  IN LET old == [network |-> network, term |-> term, vote |-> vote, role |-> role, leader |-> leader,
                                 reads |-> reads, log |-> log, fresh |-> fresh, promiseRead |-> FALSE,
                                 promises |-> promises, votes |-> votes, ballot |-> ballot, handing |-> handing,
                                 first |-> first, next |-> next, match |-> match, heard |-> heard, resent |-> resent,
                                 commit |-> commit, round |-> round, snapshot |-> snapshot, applied |-> applied,
                                 machine |-> machine]
                         m == Head(network[self][from2])
                         state == [old EXCEPT !.network[self][from2] = Tail(network[self][from2])]
                         afterJoin == {IF m.term > term THEN Join(state, m.term) ELSE state}
                     IN UNION {IF m.kind = RequestVote THEN HandleRequestVote(state2, m)
                               ELSE IF m.kind = Vote THEN HandleVote(state2, m)
                               ELSE IF m.kind = AppendEntries THEN HandleAppendEntries(state2, m)
                               ELSE IF m.kind = Appended THEN HandleAppended(state2, m)
                               ELSE IF m.kind = InstallSnapshot THEN HandleInstallSnapshot(state2, m)
                               ELSE IF state2.role = Follower /\ m.term = state2.term THEN StartElection(state2, TRUE)
                               ELSE {state2}
                               : state2 \in afterJoin}) {
              network := new.network || promises := new.promises || leader := new.leader || term := new.term
              || vote := new.vote || log := new.log || snapshot := new.snapshot || machine := new.machine
              || role := new.role || ballot := new.ballot || votes := new.votes || fresh := new.fresh
              || next := new.next || match := new.match || first := new.first || round := new.round
              || heard := new.heard || resent := new.resent || reads := new.reads || handing := new.handing
              || commit := new.commit || applied := new.applied;
            };
          };
        } or {
          \* Election timeout: start a pre-vote or an election, once any lease promise has expired.
          await role # Leader;
          await self \in Members(snapshot, log);
          \* Read election via Sometimes
          await timeouts > 0;
          timeouts := timeouts - 1;
          \* Read promise via Promise
          promises[self] := {};
          if (PreVote) {
            role := Candidate;
            leader := Nobody;
            ballot := term + 1;
            \* Macro AskForVotes(FALSE)
            votes := {self};
            \* Write send via Post
            with (value = [s \in Servers \ {self} |->
                            [kind |-> RequestVote, from |-> self, term |-> term, ballot |-> ballot, inSpite |-> FALSE,
                             last |-> Last(snapshot, log), lastTerm |-> LastTerm(snapshot, log)]];
                  lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
              network := [to \in Servers |->
                           [from \in Servers |->
                             IF to \in DOMAIN value \ lost /\ from = value[to].from /\ Len(network[to][from]) < Capacity
                             THEN Append(network[to][from], value[to])
                             ELSE network[to][from]]];
            };
          } else {
            \* Macro StartElection(FALSE)
            role := Candidate;
            leader := Nobody;
            term := term + 1;
            ballot := term;
            vote := self;
            \* Macro AskForVotes(FALSE)
            votes := {self};
            \* Write send via Post
            with (value = [s \in Servers \ {self} |->
                            [kind |-> RequestVote, from |-> self, term |-> term, ballot |-> ballot, inSpite |-> FALSE,
                             last |-> Last(snapshot, log), lastTerm |-> LastTerm(snapshot, log)]];
                  lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
              network := [to \in Servers |->
                           [from \in Servers |->
                             IF to \in DOMAIN value \ lost /\ from = value[to].from /\ Len(network[to][from]) < Capacity
                             THEN Append(network[to][from], value[to])
                             ELSE network[to][from]]];
            };
          };
        } or {
          \* Send a heartbeat.
          await role = Leader;
          \* Read heartbeat via Sometimes
          await heartbeats > 0;
          heartbeats := heartbeats - 1;
          if (LeaseReads) {
            \* Macro BeginRound()
            round := round + 1;
          };
          \* Macro Replicate(Servers \ {self})
          with (all = log \o fresh; upTo = [s \in Servers |-> Min(Last(snapshot, all), match[s] + Window)]) {
            \* Write send via Post
            with (value = [s \in Servers \ {self} |->
                            IF next[s] <= snapshot.from
                            THEN [kind |-> InstallSnapshot, from |-> self, term |-> term, round |-> round,
                                  snapshot |-> Behind(snapshot, all, snapshot.index)]
                            ELSE [kind |-> AppendEntries, from |-> self, term |-> term, previous |-> next[s] - 1,
                                  previousTerm |-> TermAt(snapshot, all, next[s] - 1),
                                  entries |-> Entries(snapshot, all, next[s], upTo[s]), commit |-> commit,
                                  round |-> round]];
                  lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
              network := [to \in Servers |->
                           [from \in Servers |->
                             IF to \in DOMAIN value \ lost /\ from = value[to].from /\ Len(network[to][from]) < Capacity
                             THEN Append(network[to][from], value[to])
                             ELSE network[to][from]]];
            };
            next := [s \in Servers |->
                      IF s \notin Servers \ {self} THEN next[s]
                      ELSE IF next[s] <= snapshot.from THEN snapshot.index + 1
                      ELSE Max(next[s], upTo[s] + 1)];
          };
        } or {
          \* Handle all queued client requests.
          \* Read requests[self] via Queued
          await requests[self] # <<>>;
          with (batch = requests[self]) {
            requests[self] := <<>>;
            \* Macro HandleRequests(batch)
            if (role = Leader) {
              with (writes = SelectSeq(batch, IsWrite);
                    gets = SelectSeq(batch, IsRead);
                    members = Members(snapshot, log \o fresh)) {
                \* Read promised via Promised
                with (servers \in SUBSET {s \in Servers : self \in promises[s]};
                      leads = ~handing /\ IsQuorum({self} \cup servers, members)) {
                  fresh := fresh
                           \o [i \in 1..Len(writes) |-> [term |-> term, members |-> members, request |-> writes[i]]];
                  if (gets # <<>>) {
                    if (~leads) {
                      \* Macro BeginRound()
                      round := round + 1;
                    };
                    reads := Append(reads,
                                    [round |-> IF leads THEN 0 ELSE round, from |-> Max(commit, first),
                                     requests |-> gets]);
                  };
                  if (writes # <<>> \/ ~leads) {
                    \* Macro Replicate(Servers \ {self})
                    with (all = log \o fresh; upTo = [s \in Servers |-> Min(Last(snapshot, all), match[s] + Window)]) {
                      \* Write send via Post
                      with (value = [s \in Servers \ {self} |->
                                      IF next[s] <= snapshot.from
                                      THEN [kind |-> InstallSnapshot, from |-> self, term |-> term, round |-> round,
                                            snapshot |-> Behind(snapshot, all, snapshot.index)]
                                      ELSE [kind |-> AppendEntries, from |-> self, term |-> term,
                                            previous |-> next[s] - 1,
                                            previousTerm |-> TermAt(snapshot, all, next[s] - 1),
                                            entries |-> Entries(snapshot, all, next[s], upTo[s]), commit |-> commit,
                                            round |-> round]];
                            lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
                        network := [to \in Servers |->
                                     [from \in Servers |->
                                       IF /\ to \in DOMAIN value \ lost
                                          /\ from = value[to].from
                                          /\ Len(network[to][from]) < Capacity
                                       THEN Append(network[to][from], value[to])
                                       ELSE network[to][from]]];
                      };
                      next := [s \in Servers |->
                                IF s \notin Servers \ {self} THEN next[s]
                                ELSE IF next[s] <= snapshot.from THEN snapshot.index + 1
                                ELSE Max(next[s], upTo[s] + 1)];
                    };
                  };
                };
              };
            } else {
              \* Write answer via Told
              with (value = [i \in 1..Len(batch) |-> RedirectFor(batch[i], leader)]) {
                either {
                  replies := [client \in Clients |->
                               LET mine == {i \in 1..Len(value) : value[i].client = client}
                               IN IF mine # {} /\ Len(replies[client]) < Capacity
                                  THEN Append(replies[client],
                                              value[CHOOSE i \in mine : \A other \in mine : other <= i])
                                  ELSE replies[client]];
                } or {
                  await Lossy;
                };
              };
            };
          };
        } or {
          \* Persist the leader's unstable entries, in parallel with their replication.
          await fresh # <<>>;
          log := log \o fresh;
          fresh := <<>>;
          \* Macro Commit()
          with (all = log \o fresh;
                index = ByQuorum([match EXCEPT ![self] = Last(snapshot, log)], Members(snapshot, all))) {
            if (index > commit /\ TermAt(snapshot, all, index) = term) {
              commit := index;
            };
          };
        } or {
          \* Apply a batch of committed entries. The leader replies to their clients.
          await applied < commit;
          with (done = Entries(snapshot, log \o fresh, applied + 1, Min(commit, applied + Batch))) {
            machine := CarryOutAll(machine, applied + 1, done);
            applied := applied + Len(done);
            with (served = SelectSeq(done, HasRequest)) {
              if (role = Leader /\ served # <<>>) {
                \* Write answer via Told
                with (value = [i \in 1..Len(served) |-> AnswerFor(machine, applied, served[i].request)]) {
                  either {
                    replies := [client \in Clients |->
                                 LET mine == {i \in 1..Len(value) : value[i].client = client}
                                 IN IF mine # {} /\ Len(replies[client]) < Capacity
                                    THEN Append(replies[client],
                                                value[CHOOSE i \in mine : \A other \in mine : other <= i])
                                    ELSE replies[client]];
                  } or {
                    await Lossy;
                  };
                };
              };
            };
          };
        } or {
          \* Answer the oldest batch of reads, once its round is confirmed and its read index is applied. A lease read
          \* has round 0, so it needs no confirmation.
          await reads # <<>>;
          with (read = Head(reads)) {
            await ByQuorum([heard EXCEPT ![self] = round], Members(snapshot, log \o fresh)) >= read.round;
            await applied >= read.from;
            reads := Tail(reads);
            \* Write answer via Told
            with (value = [i \in 1..Len(read.requests) |-> ReadFor(machine, applied, read.requests[i])]) {
              either {
                replies := [client \in Clients |->
                             LET mine == {i \in 1..Len(value) : value[i].client = client}
                             IN IF mine # {} /\ Len(replies[client]) < Capacity
                                THEN Append(replies[client], value[CHOOSE i \in mine : \A other \in mine : other <= i])
                                ELSE replies[client]];
              } or {
                await Lossy;
              };
            };
          };
        } or {
          \* Take a snapshot and compact the log.
          await applied - snapshot.from > 2 * Keep /\ applied <= Last(snapshot, log);
          snapshot := [Behind(snapshot, log, applied - Keep) EXCEPT !.index = applied, !.machine = machine]
          || log := Entries(snapshot, log, applied - Keep + 1, Last(snapshot, log));
          \* A follower that needs compacted entries gets the snapshot only after it rejects the next entries. This
          \* avoids sending a snapshot to a server that is down.
          next := [s \in Servers |-> Max(next[s], snapshot.from + 1)];
        } or {
          \* Handle an operator's membership change. The leader cannot remove itself.
          \* Read change via Wanted
          await changes > 0;
          changes := changes - 1;
          with (server2 \in Servers; decides \in BOOLEAN; wish = [server |-> server2, decides |-> decides]) {
            if (role = Leader /\ wish.server # self) {
              \* Macro ChangeMembers(wish)
              with (all = log \o fresh;
                    members = Members(snapshot, all);
                    changed = IF wish.decides THEN members \cup {wish.server} ELSE members \ {wish.server}) {
                if (changed # members) {
                  await commit >= first /\ MembersAt(snapshot, all, commit) = members;
                  fresh := Append(fresh, [term |-> term, members |-> changed, request |-> NoRequest]);
                  \* Macro Replicate(Servers \ {self})
                  with (all2 = log \o fresh; upTo = [s \in Servers |-> Min(Last(snapshot, all2), match[s] + Window)]) {
                    \* Write send via Post
                    with (value = [s \in Servers \ {self} |->
                                    IF next[s] <= snapshot.from
                                    THEN [kind |-> InstallSnapshot, from |-> self, term |-> term, round |-> round,
                                          snapshot |-> Behind(snapshot, all2, snapshot.index)]
                                    ELSE [kind |-> AppendEntries, from |-> self, term |-> term,
                                          previous |-> next[s] - 1,
                                          previousTerm |-> TermAt(snapshot, all2, next[s] - 1),
                                          entries |-> Entries(snapshot, all2, next[s], upTo[s]), commit |-> commit,
                                          round |-> round]];
                          lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
                      network := [to \in Servers |->
                                   [from \in Servers |->
                                     IF /\ to \in DOMAIN value \ lost
                                        /\ from = value[to].from
                                        /\ Len(network[to][from]) < Capacity
                                     THEN Append(network[to][from], value[to])
                                     ELSE network[to][from]]];
                    };
                    next := [s \in Servers |->
                              IF s \notin Servers \ {self} THEN next[s]
                              ELSE IF next[s] <= snapshot.from THEN snapshot.index + 1
                              ELSE Max(next[s], upTo[s] + 1)];
                  };
                };
              };
            };
          };
        } or {
          \* Transfer leadership: tell a follower whose log is complete to start an election immediately.
          await role = Leader;
          \* Read transfer via Sometimes
          await transfers > 0;
          transfers := transfers - 1;
          with (heir \in {s \in Members(snapshot, log \o fresh) \ {self} : match[s] = Last(snapshot, log \o fresh)}) {
            handing := TRUE;
            \* Write send via Post
            with (value = [s \in {heir} |-> [kind |-> TimeoutNow, from |-> self, term |-> term]];
                  lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
              network := [to \in Servers |->
                           [from \in Servers |->
                             IF to \in DOMAIN value \ lost /\ from = value[to].from /\ Len(network[to][from]) < Capacity
                             THEN Append(network[to][from], value[to])
                             ELSE network[to][from]]];
            };
          };
        } or {
          \* Crash and restart, which resets all volatile state.
          \* Read crash via Sometimes
          await crashes > 0;
          crashes := crashes - 1;
          goto start;
        };
      };
  }

  fair process (client2 \in Clients)
  variables number = 0; command; again = FALSE; seen = 0; server = 1 + ((self - NumServers - 1) % NumServers);
  {
    idle:
      while (TRUE) {
        \* Read wish via Asked
        await Cardinality({i \in 1..Len(history) : history[i].client = self /\ history[i].asks}) < Rounds;
        with (command2 \in Commands) {
          history := Append(history,
                            [client |-> self, asks |-> TRUE, command |-> command2, known |-> FALSE,
                             outcome |-> NoOutcome]);
          command := command2;
        };
        number := number + 1;
        again := FALSE;
        ask:
          \* Write requests[server] via Queued
          either {
            if (Len(requests[server]) < Capacity) {
              requests[server] :=
                Append(requests[server], [client |-> self, number |-> number, seen |-> seen, command |-> command]);
            };
          } or {
            await Lossy;
          };
        answer:
          either {
            \* Read replies[self] via Reply
            await replies[self] # <<>>;
            with (reply = Head(replies[self])) {
              replies[self] := Tail(replies[self]);
              if (reply.number # number) {
                goto answer;
              } else if (reply.kind = Redirect) {
                if (reply.leader # Nobody /\ reply.leader # server) {
                  server := reply.leader;
                  goto ask;
                } else {
                  goto answer;
                };
              } else {
                seen := reply.seen;
                if (reply.kind = Answer) {
                  \* Write report via Answered
                  with (value = [command |-> command, known |-> TRUE, outcome |-> reply.outcome]) {
                    history := Append(history,
                                      [client |-> self, asks |-> FALSE, command |-> value.command,
                                       known |-> value.known, outcome |-> value.outcome]);
                  };
                } else if (again) {
                  \* Write report via Answered
                  with (value = [command |-> command, known |-> FALSE, outcome |-> NoOutcome]) {
                    history := Append(history,
                                      [client |-> self, asks |-> FALSE, command |-> value.command,
                                       known |-> value.known, outcome |-> value.outcome]);
                  };
                } else {
                  goto ask;
                };
              };
            };
          } or {
            \* Read patience via Sometimes
            await impatience > 0;
            impatience := impatience - 1;
            again := TRUE;
            with (other \in Servers) {
              server := other;
            };
            goto ask;
          };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* A server's whole log, including its unstable entries. `Common` is the range of indices up to `end` that neither of
\* two servers has compacted.
All(s) == log[s] \o fresh[s]
End(s) == Last(snapshot[s], All(s))
At(s, index) == All(s)[index - snapshot[s].from]
Common(a, b, end) == (Max(snapshot[a].from, snapshot[b].from) + 1)..end

\* Each term has at most one leader.
ElectionSafety == \A a, b \in Servers : role[a] = Leader /\ role[b] = Leader /\ term[a] = term[b] => a = b

\* If two logs have an entry with the same index and term, they are identical up to that entry.
LogMatching ==
  \A a, b \in Servers :
    \A i \in Common(a, b, Min(End(a), End(b))) :
      At(a, i).term = At(b, i).term => \A j \in Common(a, b, i) : At(a, j) = At(b, j)

\* A leader's log contains every entry committed by a server whose term is not newer than the leader's.
LeaderCompleteness ==
  \A a, b \in Servers :
    role[a] = Leader /\ term[a] >= term[b] =>
      End(a) >= commit[b] /\ \A i \in Common(a, b, commit[b]) : At(a, i) = At(b, i)

\* TRUE if the log of `s` is up to date enough for a quorum to vote for it.
CouldLead(s) ==
  LET Grants(v) == \/ LastTerm(snapshot[s], log[s]) > LastTerm(snapshot[v], log[v])
                   \/ /\ LastTerm(snapshot[s], log[s]) = LastTerm(snapshot[v], log[v])
                      /\ Last(snapshot[s], log[s]) >= Last(snapshot[v], log[v])
  IN IsQuorum({v \in Servers : Grants(v)}, Members(snapshot[s], log[s]))

\* Every server that could win an election has all committed entries on disk.
NothingCanBeUndone ==
  \A a, b \in Servers :
    CouldLead(a) =>
      /\ Last(snapshot[a], log[a]) >= commit[b]
      /\ \A i \in Common(a, b, commit[b]) : log[a][i - snapshot[a].from] = At(b, i)

\* No two servers commit different entries at the same index, and equal applied indices mean equal state machines.
StateMachineSafety ==
  \A a, b \in Servers :
    /\ \A i \in Common(a, b, Min(commit[a], commit[b])) : At(a, i) = At(b, i)
    /\ applied[a] = applied[b] => machine[a] = machine[b]

\* Every committed entry is on the disks of a quorum.
CommittedIsOnDisk ==
  \A s \in Servers :
    LET Has(other) == commit[s] <= Last(snapshot[other], log[other])
                      /\ (commit[s] > snapshot[other].from /\ commit[s] > snapshot[s].from
                          => log[other][commit[s] - snapshot[other].from] = At(s, commit[s]))
    IN IsQuorum({other \in Servers : Has(other)}, MembersAt(snapshot[s], All(s), commit[s]))

\* A leader never overwrites or removes entries, except by compaction.
LeaderAppendOnly ==
  [][\A s \in Servers :
       role[s] = Leader /\ role'[s] = Leader /\ term'[s] = term[s] =>
         End(s)' >= End(s) /\ \A i \in (snapshot'[s].from + 1)..End(s) : At(s, i)' = At(s, i)]_vars

\* A search for a linearization of `events`: an order of all commands, each taking effect between its invocation and its
\* response, that produces the observed outcomes. `open` maps each client with a pending command to that command, or to
\* its outcome once the command has been linearized.
RECURSIVE Explained(_, _, _)
Explained(events, open, store) ==
  \/ events = <<>>
  \/ LET event == Head(events)
         others == [c \in (DOMAIN open) \ {event.client} |-> open[c]]
     IN IF event.asks THEN Explained(Tail(events), (event.client :> [command |-> event.command]) @@ open, store)
        ELSE /\ event.known => "outcome" \in DOMAIN open[event.client]
                              /\ open[event.client].outcome = event.outcome
             /\ Explained(Tail(events), others, store)
  \/ \E c \in DOMAIN open :
       /\ "command" \in DOMAIN open[c]
       /\ LET done == Run(store, open[c].command)
          IN Explained(events, (c :> [outcome |-> done.outcome]) @@ open, done.store)

Linearizable == Explained(history, [client \in {} |-> 0], NewStore)

TheStoreIsSound == \A s \in Servers : IsSound(machine[s].store)

\* A state constraint that exploits symmetry: two timeouts allow at most two candidates, so the last server can stay a
\* follower.
TwoStand == role[NumServers] = Follower

\* A state constraint: server 1 campaigns only in odd terms and server 2 only in even terms, as in figure 8 of the
\* paper.
Rivals == \A s \in Servers : role[s] # Follower => s = IF term[s] % 2 = 1 THEN 1 ELSE 2

\* A state constraint for stale reads: while two servers both consider themselves leader, a write completes and then a
\* read follows.
InTurn ==
  /\ history # <<>> => role[1] = Leader /\ role[2] = Leader
  /\ \A i \in 1..Len(history) : history[i].asks = (i % 2 = 1) /\ history[i].command.reads = (i > 2)

\* A state constraint for session eviction: while the first client waits, two others complete commands and evict it.
OthersFirst ==
  \A i \in 1..Len(history) : history[i].client - NumServers = <<1, 2, 2, 3, 3, 1>>[i]

\* Liveness: a request that is in a leader's log is eventually answered, unless that server stops being the leader.
IsHeard(c, s) == role[s] = Leader /\ \E i \in 1..Len(All(s)) : All(s)[i].request.client = c
                                                            /\ All(s)[i].request.number = number[c]
EveryoneIsAnswered ==
  \A c \in Clients, s \in Servers : pc[c] = "answer" /\ IsHeard(c, s) ~> pc[c] = "idle" \/ role[s] # Leader
==============================================================================
