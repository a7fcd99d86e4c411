------------------------------- MODULE raftkv -------------------------------
(***************************************************************************)
(* A replicated key-value store.  The servers come from the module `Raft`  *)
(* of the crate mpcal-raft, and the state machine from the module `store`. *)
(* This module adds the clients, and the properties of the whole system.   *)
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
  \* The same three limits in bytes. One entry may exceed the first two.
  WindowBytes, BatchBytes, KeepBytes,
  \* For model checking only: the clients' workload, the capacity and reliability of channels, and bounds on events.
  \* `Impatience` bounds the number of client timeouts, and `Rounds` the number of commands per client.
  Asking, Keys, Values, Rounds, Capacity, Lossy, Timeouts, Heartbeats, Impatience, Crashes, Changes, Transfers,
  \* For model checking only. `Checks` bounds the leaders' quorum checks, and `Losses` the losses of a disk, which is
  \* empty afterwards if `Wipes` and otherwise an old copy. The first `Founders` servers are the initial members, and
  \* know each other's disks if `Founded`. Followers forward requests if `Forwarding`. `Operations` is the set of
  \* operations that an operator may request, and `Beats` the set of values that the mapping macro `Beat` yields.
  Checks, Losses, Wipes, Founders, Founded, Forwarding, Operations, Beats

ASSUME Sessions >= Batch

\* The clients' workload for model checking. `Asking` is a set of command kinds.
Commands == UNION {Workload(kind, Keys, Values) : kind \in Asking}

\* The kinds of replies besides `Redirect`: a result, and an evicted session.
Answer == "answer"
Forgotten == "forgotten"

\* Replies to clients: the outcome of an applied command, or the result of a read.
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
  import Server, Inbox, Post, Submitted, Queued, Sometimes, Beat, Wanted, Origin, Marked, Reported,
    Told, Reply, Promise, Promised from mpcal_raft::Raft with ApplyAll <- CarryOutAll;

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

  \* A client session, with one command in flight. `number` is the command's sequence number, and `seen` the log index
  \* of the latest reply. `again` is TRUE once the command has been resent after a timeout, so that it may be in the log
  \* twice. `tried` holds the servers that it has turned to after a timeout, so that each gets its turn. The parameter
  \* `wish` supplies commands, `report` takes results, and `patience` is the retry timer.
  archetype Client(ref wish, ref requests[_], ref replies[_], ref patience, ref report)
  variables
    number = 0;
    command;
    again = FALSE;
    seen = 0;
    tried = {};
    server = 1 + ((self - NumServers - 1) % NumServers);
  {
    idle:
      while (TRUE) {
        command := wish;
        number := number + 1;
        again := FALSE || tried := {};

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
            with (other \in Servers \ tried) {
              server := other;
              tried := IF tried \cup {other} = Servers THEN {} ELSE tried \cup {other};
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
    checks = Checks;
    losses = Losses;
    origins = [server \in Servers |-> 0];
    marks = [server \in Servers |-> NoMark];
    fates = [server \in {} |-> Dismissed];

  fair process (server \in Servers) == instance Server(
    ref network[_],
    ref network,
    ref requests[_],
    ref replies,
    ref timeouts,
    ref checks,
    ref promises,
    ref promises,
    ref heartbeats,
    ref changes,
    ref transfers,
    ref crashes,
    ref losses,
    ref origins,
    ref marks,
    ref fates,
    NoIdentity,
    0,
    Nobody,
    <<>>,
    NoSnapshot,
    NoneReached,
    Nobody,
    NoConfiguration,
    NoConfiguration,
    NewMachine
  )
    mapping @1[_] via Inbox
    mapping @2 via Post
    mapping @3[_] via Submitted
    mapping @4 via Told
    mapping @5 via Sometimes
    mapping @6 via Sometimes
    mapping @7 via Promise
    mapping @8 via Promised
    mapping @9 via Beat
    mapping @10 via Wanted
    mapping @11 via Sometimes
    mapping @12 via Sometimes
    mapping @13 via Sometimes
    mapping @14 via Origin
    mapping @15 via Marked
    mapping @16 via Reported;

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
    checks = Checks;
    losses = Losses;
    origins = [server2 \in Servers |-> 0];
    marks = [server2 \in Servers |-> NoMark];
    fates = [server2 \in {} |-> Dismissed];
  define {
    ASSUME NumServers > 0 /\ NumClients >= 0 /\ Window > 0 /\ Batch > 0 /\ Keep >= 0
    ASSUME WindowBytes > 0 /\ BatchBytes > 0 /\ KeepBytes >= 0
    Servers == 1..NumServers
    Clients == (NumServers + 1)..(NumServers + NumClients)
    Follower == "follower"
    Candidate == "candidate"
    Leader == "leader"
    Halted == "halted"
    Dismissed == "dismissed"
    OtherDisk == "other-disk"
    OldCopy == "old-copy"
    OtherCluster == "other-cluster"
    LostCommit == "lost-commit"
    AddVoter == "add-voter"
    AddLearner == "add-learner"
    Promote == "promote"
    Remove == "remove"
    Describe == "describe"
    MoveLeader == "move-leader"
    RequestVote == "request-vote"
    Vote == "vote"
    AppendEntries == "append-entries"
    Appended == "appended"
    InstallSnapshot == "install-snapshot"
    TimeoutNow == "timeout-now"
    Forward == "forward"
    Propose == "propose"
    Committed == "committed"
    Hello == "hello"
    Standing == "standing"
    Redirect == "redirect"
    Min(a, b) == IF a < b THEN a ELSE b
    Max(a, b) == IF a > b THEN a ELSE b
    Reached(f, x) == IF x \in DOMAIN f THEN f[x] ELSE 0
    NoneReached == [x \in {} |-> 0]
    IsQuorum(servers, members) == 2 * Cardinality(servers \cap members) > Cardinality(members)
    ByQuorum(reached, members) ==
      LET Has(n) == IsQuorum({s \in members : reached[s] >= n}, members)
          all == {reached[s] : s \in members}
      IN CHOOSE n \in all : Has(n) /\ \A other \in all : Has(other) => other <= n
    NoIdentity == [server |-> Nobody, disk |-> 0, cluster |-> 0]
    NewMember == [disk |-> 0, promotes |-> FALSE, details |-> ""]
    NoConfiguration == [index |-> 0, cluster |-> 0, voters |-> {}, members |-> [s \in {} |-> NewMember], retired |-> {}]
    DiskOf(configuration, s) == IF s \in DOMAIN configuration.members THEN configuration.members[s].disk ELSE 0
    Counts(configuration, s, disk) ==
      /\ s \in configuration.voters
      /\ DiskOf(configuration, s) = disk \/ (DiskOf(configuration, s) = 0 /\ configuration.index = 0)
    Bound(configuration, disks) ==
      [configuration EXCEPT
         !.members = [s \in DOMAIN disks |-> [configuration.members[s] EXCEPT !.disk = disks[s]]] @@ @,
         !.retired = @ \ {disks[s] : s \in DOMAIN disks}]
    Holdings(configuration, reached, commit) ==
      LET bound == {s \in DOMAIN configuration.members : DiskOf(configuration, s) # 0}
      IN [disk \in {DiskOf(configuration, s) : s \in bound} |->
            Min(commit, reached[CHOOSE s \in bound : DiskOf(configuration, s) = disk])]
    Best(reached, servers) == CHOOSE s \in servers : \A other \in servers : reached[other] <= reached[s]
    NewOrder(operation, server) == [operation |-> operation, server |-> server, details |-> "", base |-> 0]
    Reconfigured(configuration, order) ==
      LET s == order.server
      IN CASE order.operation \in {AddVoter, AddLearner} ->
                [configuration EXCEPT
                   !.members = (s :> [disk |-> 0, promotes |-> order.operation = AddVoter, details |-> order.details]) @@ @]
           [] order.operation = Promote -> [configuration EXCEPT !.voters = @ \cup {s}, !.members[s].promotes = FALSE]
           [] order.operation = Remove ->
                [configuration EXCEPT !.voters = @ \ {s},
                                      !.members = [other \in (DOMAIN @) \ {s} |-> configuration.members[other]],
                                      !.retired = @ \cup ({DiskOf(configuration, s)} \ {0})]
           [] order.operation = Describe -> [configuration EXCEPT !.members[s].details = order.details]
    Last(snapshot, log) == snapshot.from + Len(log)
    TermAt(snapshot, log, index) == IF index = snapshot.from THEN snapshot.term ELSE log[index - snapshot.from].term
    LastTerm(snapshot, log) == TermAt(snapshot, log, Last(snapshot, log))
    EndAt(snapshot, log, index) == IF index = snapshot.from THEN snapshot.end ELSE log[index - snapshot.from].end
    Entries(snapshot, log, from, to) == SubSeq(log, from - snapshot.from, to - snapshot.from)
    RECURSIVE Within(_, _, _, _, _)
    Within(snapshot, log, low, high, limit) ==
      IF low >= high \/ EndAt(snapshot, log, high) <= limit THEN high
      ELSE LET middle == (low + high) \div 2
           IN IF EndAt(snapshot, log, middle + 1) <= limit THEN Within(snapshot, log, middle + 1, high, limit)
              ELSE Within(snapshot, log, low, middle, limit)
    BatchEnd(snapshot, log, index, last, count, bytes) ==
      IF index < snapshot.from \/ index >= last THEN index
      ELSE Within(snapshot, log, index + 1, Min(last, index + count), EndAt(snapshot, log, index) + bytes)
    IsChange(entry) == entry.change # <<>>
    Newest(configuration, entries) ==
      LET changes_ == SelectSeq(entries, IsChange)
      IN IF changes_ = <<>>    \/ changes_[Len(changes_)].change[1].index < configuration.index THEN configuration
         ELSE changes_[Len(changes_)].change[1]
    ConfigurationAt(snapshot, log, index) ==
      Newest(snapshot.configuration, Entries(snapshot, log, snapshot.from + 1, index))
    Holds(snapshot, log, index, entries) ==
      /\ index + Len(entries) <= Last(snapshot, log)
      /\ \A i \in 1..Len(entries) : log[index - snapshot.from + i].term = entries[i].term
    Contradicts(snapshot, log, committed, previous, previousTerm, entries) ==
      LET index == Min(Min(committed, Last(snapshot, log)), previous + Len(entries))
      IN IF index < previous THEN previousTerm < TermAt(snapshot, log, index)
         ELSE LET theirs == IF index = previous THEN previousTerm ELSE entries[index - previous].term
              IN IF index < snapshot.from THEN theirs > snapshot.term ELSE theirs # TermAt(snapshot, log, index)
    IsLandmark(key) == key < 0
    MaxLandmarks == 16
    Pruned(held) ==
      LET IsNeededBy(key, disk) ==
            /\ -key > held[disk]
            /\ Cardinality({other \in DOMAIN held : held[disk] < -other /\ other > key}) < MaxLandmarks
          kept == {key \in DOMAIN held :
                     IsLandmark(key) => \E disk \in DOMAIN held : ~IsLandmark(disk) /\ IsNeededBy(key, disk)}
      IN [key \in kept |-> held[key]]
    WithLandmarks(held, snapshot, log, from, to) ==
      LET starts == {i \in (from + 1)..to : TermAt(snapshot, log, i) # TermAt(snapshot, log, i - 1)}
          keys == {-i : i \in starts} \cup {1 - i : i \in starts \ {1}}
      IN Pruned([key \in keys |-> TermAt(snapshot, log, -key)] @@ held)
    Merged(held, known, applied) ==
      LET keys == {key \in DOMAIN known : -key <= applied} \cup {key \in DOMAIN held : IsLandmark(key)}
      IN Pruned([key \in keys |-> Max(Reached(known, key), Reached(held, key))])
    Covers(last, held) == \A key \in DOMAIN held : IsLandmark(key) \/ held[key] <= last
    Regresses(snapshot, log, term, known, reported) ==
      /\ reported < known /\ snapshot.from <= known /\ known <= Last(snapshot, log)
      /\ term = TermAt(snapshot, log, known)
    HasLostCommit(m, snapshot, log, commit, held, disk) ==
      LET committed == Max(commit, Reached(held, disk))
      IN IF m.kind = InstallSnapshot THEN Contradicts(snapshot, log, committed, m.snapshot.index, m.snapshot.term, <<>>)
         ELSE \/ Contradicts(snapshot, log, committed, m.previous, m.previousTerm, m.entries)
              \/ \E key \in DOMAIN m.held : /\ IsLandmark(key)
                                            /\ \/ Reached(held, key) \notin {0, m.held[key]}
                                               \/ Contradicts(snapshot, log, committed, -key, m.held[key], <<>>)
              \/ commit > snapshot.index /\ Regresses(snapshot, log, m.term, commit, m.commit)
              \/ Reached(m.held, disk) > 0 /\ Regresses(snapshot, log, m.term, Reached(held, disk), Reached(m.held, disk))
    ClusterOf(settled, configuration, held, disk) ==
      IF settled.cluster = 0 /\ Reached(held, disk) > 0 THEN configuration.cluster ELSE settled.cluster
    Learned(snapshot, log, commit, index, term) ==
      LET known == Min(index, Last(snapshot, log))
      IN IF known > commit /\ TermAt(snapshot, log, known) = term THEN known ELSE commit
    IsFew(fresh) ==
      /\ Len(fresh) < Window \div 8
      /\ IF fresh = <<>> THEN TRUE ELSE fresh[Len(fresh)].end - fresh[1].end < WindowBytes \div 8
    IsHeldBack(snapshot, log, fresh, applied, change) ==
      IsFew(fresh) /\ change <= applied /\ applied < Last(snapshot, log)
    NoSnapshot ==
      [index |-> 0, machine |-> NewMachine, from |-> 0, term |-> 0, end |-> 0, configuration |-> NoConfiguration]
    Behind(snapshot, log, from) ==
      [snapshot EXCEPT !.from = from, !.term = TermAt(snapshot, log, from), !.end = EndAt(snapshot, log, from),
                       !.configuration = ConfigurationAt(snapshot, log, from)]
    NoMark == [index |-> 0, term |-> 0, commit |-> 0]
    IsRead(submission) == submission.request.command.reads
    IsWrite(submission) == ~submission.request.command.reads
    IsForwarded(submission) == submission.forwards
    IsRedirected(submission) == ~submission.forwards
    RedirectFor(request, leader) ==
      [kind |-> Redirect, client |-> request.client, number |-> request.number, leader |-> leader]
  }

  fair process (server_ \in Servers)
  variables identity = NoIdentity; term = 0; vote = Nobody; log = <<>>; snapshot = NoSnapshot; held = NoneReached;
            leader = Nobody; configuration = NoConfiguration; settled = NoConfiguration; machine = NewMachine;
            role = Follower; ballot = 0; votes = NoneReached; fresh = <<>>; next = NoneReached; match = NoneReached;
            first = 0; round = 0; heard = NoneReached; resent = NoneReached; active = {}; silent = {}; heir = Nobody;
            handing = FALSE; reads = <<>>; strangers = {}; commit = 0; applied = 0;
  {
    start:
      role := Follower || leader := Nobody || ballot := 0 || votes := NoneReached || strangers := {};
      fresh := <<>> || reads := <<>> || handing := FALSE || heir := Nobody || active := {} || silent := {};
      next := NoneReached || match := NoneReached || heard := NoneReached || resent := NoneReached;
      if (identity = NoIdentity) {
        \* Read origin via Origin
        with (disk = self + NumServers * origins[self];
              bound = Founded /\ origins[self] = 0;
              founders = IF self <= Founders THEN 1..Founders ELSE {}) {
          origins[self] := origins[self] + 1;
          with (beginning = [identity |-> [server |-> self, disk |-> disk, cluster |-> disk],
                             configuration |-> [index |-> 0, cluster |-> IF bound THEN 1 ELSE 0, voters |-> founders,
                                                retired |-> {},
                                                members |-> [s \in founders |->
                                                              [NewMember EXCEPT !.disk = IF bound THEN s ELSE 0]]]]) {
            identity := beginning.identity;
            if (snapshot.configuration = NoConfiguration) {
              snapshot.configuration := beginning.configuration;
            };
          };
        };
      };
      round := 0 || first := 0 || machine := snapshot.machine;
      \* Read mark via Marked
      with (marked \in {NoMark, marks[self]}) {
        commit := Learned(snapshot, log, snapshot.index, marked.index, marked.term) || applied := snapshot.index;
      };
      configuration := Newest(snapshot.configuration, log);
      settled := ConfigurationAt(snapshot, log, commit);
      \* Write mark via Marked
      marks[self] :=
        [[index |-> applied, term |-> TermAt(snapshot, log, applied), commit |-> commit] EXCEPT !.commit = 0];
    serve:
      while (role # Halted) {
        either {
          \* Handle one message from another server.
          \* Read inbox[self] via Inbox
          with (from2 \in {s \in Servers : network[self][s] # <<>>}) {
            \* This step would nest too deeply for pcal.trans, so an expression computes the set of its
            \* outcomes. A record holds the variables that the step assigns. Each statement or macro maps such
            \* a record to the next one, or to a set of records if it can choose or block.
            with (new \in
                  LET \* A write of `send` via the mapping macro Post.
                      \* The sending side of the network. A write maps each recipient to its message. A full link drops
                      \* the message, and with `Lossy` any link may.
                      WritePost(state, value) ==
                        {[state EXCEPT
                           !.network = [to \in Servers |->
                                         [from \in Servers |->
                                           IF /\ to \in DOMAIN value \ lost
                                              /\ from = value[to].message.from
                                              /\ Len(state.network[to][from]) < Capacity
                                           THEN Append(state.network[to][from], value[to])
                                           ELSE state.network[to][from]]]]
                         : lost \in (IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}})}

                      \* Macro Send: Sends each server its message, in an envelope with the identities of this server's
                      \* cluster and disk. The envelope also says what this server knows about the recipient: its disk,
                      \* and an index that this disk has held. That index is committed, or was acknowledged in the
                      \* message's term. A greeting and its response have no term.
                      Send(state, message) ==
                        LET outgoing == message.from
                                        :> [kind |-> Standing, from |-> self, term |-> 0,
                                            configuration |-> [state.settled EXCEPT
                                                                !.retired = IF message.from
                                                                               \in DOMAIN state.configuration.members
                                                                            THEN {}
                                                                            ELSE @]]
                        IN WritePost(state,
                                     [peer \in DOMAIN outgoing |->
                                       [message |-> outgoing[peer], disk |-> identity.disk,
                                        cluster |-> IF state.role = Leader THEN state.configuration.cluster
                                                    ELSE ClusterOf(state.settled, state.configuration, state.held,
                                                                   identity.disk),
                                        yourDisk |-> DiskOf(state.configuration, peer),
                                        yourIndex |-> Max(Reached(state.held, DiskOf(state.configuration, peer)),
                                                          IF outgoing[peer].term = 0 THEN 0
                                                          ELSE Reached(state.match, peer))]])

                      \* Macro StepDown: Becomes a follower without a leader. A deposed leader persists its unstable
                      \* entries, which it may have sent.
                      StepDown(state) ==
                        LET state2 == IF state.role = Leader THEN
                                        [state EXCEPT
                                          !.log = state.log \o state.fresh,
                                          !.fresh = <<>>,
                                          !.handing = FALSE,
                                          !.heir = Nobody,
                                          !.active = {},
                                          !.silent = {},
                                          !.next = NoneReached,
                                          !.match = NoneReached,
                                          !.heard = NoneReached,
                                          !.resent = NoneReached]
                                      ELSE state
                        IN [state2 EXCEPT !.role = Follower, !.leader = Nobody, !.reads = <<>>]

                      \* Macro Halt
                      Halt(state, reason) ==
                        LET state2 == StepDown(state)
                        IN [state2 EXCEPT
                             !.role = Halted,
                             \* Write fate via Reported
                             !.fates = self :> reason @@ state.fates]

                      \* Macro UpdateTerm: Steps down to follower in a newer term.
                      UpdateTerm(state, newer) == StepDown([state EXCEPT !.term = newer, !.vote = Nobody])

                      \* A read of `promise` via the mapping macro Promise.
                      \* The follower's side of a read lease. A write promises the given leader not to vote or campaign
                      \* for a while. A read yields TRUE if all promises have expired, which can happen at any time.
                      \* Promises survive a crash.
                      ReadPromise(state) ==
                        (IF LeaseReads THEN {[state EXCEPT !.promiseRead = FALSE]} ELSE {})
                        \cup {[state EXCEPT !.promises[self] = {}, !.promiseRead = TRUE]}

                      \* Macro Send(...)
                      Send2(state, m, granted) ==
                        LET outgoing == m.from
                                        :> [kind |-> Vote, from |-> self, term |-> state.term, ballot |-> m.ballot,
                                            granted |-> granted]
                        IN WritePost(state,
                                     [peer \in DOMAIN outgoing |->
                                       [message |-> outgoing[peer], disk |-> identity.disk,
                                        cluster |-> IF state.role = Leader THEN state.configuration.cluster
                                                    ELSE ClusterOf(state.settled, state.configuration, state.held,
                                                                   identity.disk),
                                        yourDisk |-> DiskOf(state.configuration, peer),
                                        yourIndex |-> Max(Reached(state.held, DiskOf(state.configuration, peer)),
                                                          IF outgoing[peer].term = 0 THEN 0
                                                          ELSE Reached(state.match, peer))]])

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
                                                 /\ state.configuration.voters # {}
                                                 /\ Covers(m.last, state.held)
                                                 /\ IF m.ballot > state.term THEN state.leader = Nobody
                                                    ELSE state.vote \in {Nobody, m.from}
                                                 /\ free \/ m.inSpite
                                      states == {IF granted /\ m.ballot = state.term THEN
                                                   [state2 EXCEPT !.vote = m.from]
                                                 ELSE state2}
                                  IN \* A rejection is sent only to a candidate with a stale term, which learns the
                                     \* current term from it.
                                     UNION {IF granted \/ m.term < state.term THEN Send2(state3, m, granted)
                                            ELSE {state3}
                                            : state3 \in states}
                                  : state2 \in afterReadPromise}

                      \* Macro Send(...)
                      Send3(state, isTransfer) ==
                        LET outgoing == [s \in state.configuration.voters \ {self} |->
                                          [kind |-> RequestVote, from |-> self, term |-> state.term,
                                           ballot |-> state.ballot, inSpite |-> isTransfer,
                                           last |-> Last(state.snapshot, state.log),
                                           lastTerm |-> LastTerm(state.snapshot, state.log)]]
                        IN WritePost(state,
                                     [peer \in DOMAIN outgoing |->
                                       [message |-> outgoing[peer], disk |-> identity.disk,
                                        cluster |-> IF state.role = Leader THEN state.configuration.cluster
                                                    ELSE ClusterOf(state.settled, state.configuration, state.held,
                                                                   identity.disk),
                                        yourDisk |-> DiskOf(state.configuration, peer),
                                        yourIndex |-> Max(Reached(state.held, DiskOf(state.configuration, peer)),
                                                          IF outgoing[peer].term = 0 THEN 0
                                                          ELSE Reached(state.match, peer))]])

                      \* Macro RequestVotes: Requests votes: a pre-vote if `ballot` is greater than `term`, and a real
                      \* election if they are equal. `isTransfer` marks an election for a leadership transfer, which
                      \* overrides lease promises. The wire format calls it `inSpite`.
                      RequestVotes(state, isTransfer) ==
                        LET states == {[state EXCEPT
                                         !.votes = [s \in {self} \cap state.configuration.voters |-> identity.disk]]}
                        IN UNION {Send3(state2, isTransfer) : state2 \in states}

                      \* Macro StartElection
                      StartElection(state, isTransfer) ==
                        LET state2 == [state EXCEPT !.role = Candidate, !.leader = Nobody, !.term = state.term + 1]
                        IN RequestVotes([state2 EXCEPT !.ballot = state2.term, !.vote = self], isTransfer)

                      \* Macro Send(...)
                      Send4(state, to2, all, upTo) ==
                        LET outgoing == [s \in to2 |->
                                          IF state.next[s] <= state.snapshot.from
                                          THEN [kind |-> InstallSnapshot, from |-> self, term |-> state.term,
                                                round |-> state.round,
                                                snapshot |-> Behind(state.snapshot, all, state.snapshot.index)]
                                          ELSE [kind |-> AppendEntries, from |-> self, term |-> state.term,
                                                previous |-> state.next[s] - 1,
                                                previousTerm |-> TermAt(state.snapshot, all, state.next[s] - 1),
                                                entries |-> Entries(state.snapshot, all, state.next[s], upTo[s]),
                                                commit |-> state.commit, round |-> state.round, held |-> state.held]]
                        IN WritePost(state,
                                     [peer \in DOMAIN outgoing |->
                                       [message |-> outgoing[peer], disk |-> identity.disk,
                                        cluster |-> IF state.role = Leader THEN state.configuration.cluster
                                                    ELSE ClusterOf(state.settled, state.configuration, state.held,
                                                                   identity.disk),
                                        yourDisk |-> DiskOf(state.configuration, peer),
                                        yourIndex |-> Max(Reached(state.held, DiskOf(state.configuration, peer)),
                                                          IF outgoing[peer].term = 0 THEN 0
                                                          ELSE Reached(state.match, peer))]])

                      \* Macro Replicate: Sends each server in `to` as many entries as its window allows. With no
                      \* entries to send, the message is a heartbeat. A server that needs compacted entries gets the
                      \* snapshot instead. `next` advances without waiting for a response (pipelining).
                      Replicate(state, to2) ==
                        LET all == state.log \o state.fresh
                            upTo == [s \in to2 |->
                                      BatchEnd(state.snapshot, all, state.match[s], Last(state.snapshot, all), Window,
                                               WindowBytes)]
                            afterSend4 == Send4(state, to2, all, upTo)
                        IN {[state2 EXCEPT
                              !.next = [s \in DOMAIN state.next |->
                                         IF s \notin to2 THEN state.next[s]
                                         ELSE IF state.next[s] <= state.snapshot.from THEN state.snapshot.index + 1
                                         ELSE Max(state.next[s], upTo[s] + 1)]]
                            : state2 \in afterSend4}

                      \* Macro AppendChange: Appends an entry without a request, which holds `change`. A new
                      \* configuration takes effect at once.
                      AppendChange(state, founded) ==
                        LET all == state.log \o state.fresh
                            index == Last(state.snapshot, all) + 1
                            entry2 == [term |-> state.term, request |-> NoRequest, origin |-> Nobody,
                                       end |-> EndAt(state.snapshot, all, index - 1),
                                       change |-> IF (IF founded = state.configuration THEN <<>> ELSE <<founded>>)
                                                     = <<>>
                                                  THEN <<>>
                                                  ELSE <<[(IF founded = state.configuration THEN <<>>
                                                           ELSE <<founded>>)[1] EXCEPT !.index = index]>>]
                            states == {[state EXCEPT
                                         !.fresh = Append(state.fresh, entry2),
                                         !.configuration = Newest(state.configuration, <<entry2>>)]}
                        IN UNION {LET others == DOMAIN state2.configuration.members \ {self}
                                      states2 == {[state2 EXCEPT
                                                    !.next = [s \in others |->
                                                               IF s \in DOMAIN state.next THEN state.next[s]
                                                               ELSE index],
                                                    !.match = [s \in others |-> Reached(state.match, s)],
                                                    !.heard = [s \in others |-> Reached(state.heard, s)],
                                                    !.resent = [s \in others |->
                                                                 IF s \in DOMAIN state.resent THEN state.resent[s]
                                                                 ELSE state.round]]}
                                  IN UNION {Replicate(state3, others) : state3 \in states2}
                                  : state2 \in states}

                      \* Macro BecomeLeader: Becomes the leader and appends an entry, whose commit also commits the
                      \* entries of earlier terms. The first leader uses this entry to give the cluster its identity,
                      \* and to bind the members that have elected it.
                      BecomeLeader(state) ==
                        LET states == {[state EXCEPT
                                         !.role = Leader,
                                         !.leader = self,
                                         !.first = Last(state.snapshot, state.log) + 1,
                                         !.silent = DOMAIN state.configuration.members
                                                    \ (DOMAIN state.votes \cup {self})]}
                        IN UNION {LET founded == [Bound(state.configuration, state.votes) EXCEPT
                                                   !.cluster = IF @ = 0 THEN identity.cluster ELSE @]
                                  IN AppendChange(state2, founded)
                                  : state2 \in states}

                      \* Macro HandleVote: Counts a vote or pre-vote. The comparison of terms keeps a pre-vote, granted
                      \* in the previous term, from being counted as a vote.
                      HandleVote(state, m, disk) ==
                        IF /\ state.role = Candidate
                           /\ m.granted
                           /\ m.term = state.term
                           /\ m.ballot = state.ballot
                           /\ Counts(state.configuration, m.from, disk)
                        THEN
                          LET state2 == [state EXCEPT !.votes = m.from :> disk @@ state.votes]
                          IN IF IsQuorum(DOMAIN state2.votes, state.configuration.voters) THEN
                               IF state.ballot > state.term THEN StartElection(state2, FALSE) ELSE BecomeLeader(state2)
                             ELSE {state2}
                        ELSE {state}

                      \* Macro FollowLeader
                      FollowLeader(state, m) ==
                        LET state2 == [state EXCEPT !.role = Follower]
                            state3 == IF state.leader # m.from THEN [state2 EXCEPT !.leader = m.from] ELSE state2
                        IN IF LeaseReads THEN
                             \* Write promise via Promise
                             [state3 EXCEPT !.promises = [state.promises EXCEPT ![self] = @ \cup {m.from}]]
                           ELSE state3

                      \* Macro SetHeld: Assigns `held` only if that changes it, because each assignment costs a disk
                      \* write.
                      SetHeld(state, known) ==
                        LET updated == Merged(state.held, known, state.applied)
                        IN IF updated # state.held THEN [state EXCEPT !.held = updated] ELSE state

                      \* Macro Witness: Records the committed index that each member's disk is known to have held, so
                      \* that an old copy can be recognized.
                      Witness(state, indices) ==
                        LET known == indices
                        IN IF /\ known # state.held
                              /\ \E key \in DOMAIN known :
                                   -key <= state.applied /\ known[key] > Reached(state.held, key)
                           THEN
                             SetHeld(state, known)
                           ELSE state

                      \* Macro Send(...)
                      Send5(state, m, fits, until) ==
                        LET outgoing == m.from
                                        :> [kind |-> Appended, from |-> self, term |-> state.term, fits |-> fits,
                                            round |-> IF m.term = state.term THEN m.round ELSE -1,
                                            index |-> IF fits THEN until
                                                      ELSE IF m.previous > Last(state.snapshot, state.log)
                                                      THEN Last(state.snapshot, state.log)
                                                      ELSE state.commit]
                        IN WritePost(state,
                                     [peer \in DOMAIN outgoing |->
                                       [message |-> outgoing[peer], disk |-> identity.disk,
                                        cluster |-> IF state.role = Leader THEN state.configuration.cluster
                                                    ELSE ClusterOf(state.settled, state.configuration, state.held,
                                                                   identity.disk),
                                        yourDisk |-> DiskOf(state.configuration, peer),
                                        yourIndex |-> Max(Reached(state.held, DiskOf(state.configuration, peer)),
                                                          IF outgoing[peer].term = 0 THEN 0
                                                          ELSE Reached(state.match, peer))]])

                      \* Macro HandleAppendEntries: `fits` is the consistency check on prevLogIndex (`previous`) and
                      \* prevLogTerm. If it fails, the response's `index` is a hint: the leader should resume after that
                      \* entry. A round of an earlier term is not echoed, because the same server may lead the current
                      \* term.
                      HandleAppendEntries(state, m) ==
                        LET fits == /\ m.term = state.term
                                    /\ m.previous >= state.snapshot.from
                                    /\ m.previous <= Last(state.snapshot, state.log)
                                    /\ TermAt(state.snapshot, state.log, m.previous) = m.previousTerm
                            until == m.previous + Len(m.entries)
                            state2 == IF m.term = state.term THEN
                                        LET state3 == FollowLeader(state, m) IN Witness(state3, m.held)
                                      ELSE state
                            states == {IF fits THEN
                                         LET state3 == IF ~Holds(state.snapshot, state.log, m.previous, m.entries) THEN
                                                         LET state4 == [state2 EXCEPT
                                                                         !.log = Entries(state.snapshot, state.log,
                                                                                         state.snapshot.from + 1,
                                                                                         m.previous)
                                                                                 \o m.entries]
                                                         IN IF state.configuration.index > m.previous THEN
                                                              [state4 EXCEPT
                                                                !.configuration =
                                                                  Newest(state.snapshot.configuration, state4.log)]
                                                            ELSE IF \E i \in 1..Len(m.entries) : IsChange(m.entries[i])
                                                            THEN
                                                              [state4 EXCEPT
                                                                !.configuration =
                                                                  Newest(state.configuration, m.entries)]
                                                            ELSE state4
                                                       ELSE state2
                                         IN [state3 EXCEPT !.commit = Max(state.commit, Min(m.commit, until))]
                                       ELSE state2}
                        IN UNION {Send5(state3, m, fits, until) : state3 \in states}

                      \* Macro AppendChange(<<Bound(configuration, m.from :> disk)>>)
                      AppendChange2(state, m, disk) ==
                        LET all == state.log \o state.fresh
                            index == Last(state.snapshot, all) + 1
                            entry2 == [term |-> state.term, request |-> NoRequest, origin |-> Nobody,
                                       end |-> EndAt(state.snapshot, all, index - 1),
                                       change |-> IF <<Bound(state.configuration, m.from :> disk)>> = <<>> THEN <<>>
                                                  ELSE <<[<<Bound(state.configuration, m.from :> disk)>>[1] EXCEPT
                                                           !.index = index]>>]
                            states == {[state EXCEPT
                                         !.fresh = Append(state.fresh, entry2),
                                         !.configuration = Newest(state.configuration, <<entry2>>)]}
                        IN UNION {LET others == DOMAIN state2.configuration.members \ {self}
                                      states2 == {[state2 EXCEPT
                                                    !.next = [s \in others |->
                                                               IF s \in DOMAIN state.next THEN state.next[s]
                                                               ELSE index],
                                                    !.match = [s \in others |-> Reached(state.match, s)],
                                                    !.heard = [s \in others |-> Reached(state.heard, s)],
                                                    !.resent = [s \in others |->
                                                                 IF s \in DOMAIN state.resent THEN state.resent[s]
                                                                 ELSE state.round]]}
                                  IN UNION {Replicate(state3, others) : state3 \in states2}
                                  : state2 \in states}

                      \* Macro Commit: Advances the commit index to the greatest index that a quorum has on disk. The
                      \* leader counts only its own persisted entries. Only an entry of the current term is committed by
                      \* counting replicas, because an election could still overwrite an entry of an earlier term
                      \* (figure 8 of the paper).
                      Commit(state) ==
                        LET all == state.log \o state.fresh
                            index == ByQuorum(self :> Last(state.snapshot, state.log) @@ state.match,
                                              state.configuration.voters)
                        IN IF index > state.commit /\ TermAt(state.snapshot, all, index) = state.term THEN
                             [state EXCEPT !.commit = index]
                           ELSE state

                      \* Macro BeginRound: Starts a new heartbeat round. Messages carry the round number and responses
                      \* echo it, so the leader can tell that a response is to a message sent after this point.
                      BeginRound(state) == [state EXCEPT !.round = state.round + 1]

                      \* Macro Send(...)
                      Send6(state) ==
                        LET outgoing == state.heir :> [kind |-> TimeoutNow, from |-> self, term |-> state.term]
                        IN WritePost(state,
                                     [peer \in DOMAIN outgoing |->
                                       [message |-> outgoing[peer], disk |-> identity.disk,
                                        cluster |-> IF state.role = Leader THEN state.configuration.cluster
                                                    ELSE ClusterOf(state.settled, state.configuration, state.held,
                                                                   identity.disk),
                                        yourDisk |-> DiskOf(state.configuration, peer),
                                        yourIndex |-> Max(Reached(state.held, DiskOf(state.configuration, peer)),
                                                          IF outgoing[peer].term = 0 THEN 0
                                                          ELSE Reached(state.match, peer))]])

                      \* Macro SendTimeoutNow: Tells the target of a leadership transfer to start an election, once its
                      \* log is complete.
                      SendTimeoutNow(state) ==
                        IF state.match[state.heir] = Last(state.snapshot, state.log \o state.fresh) THEN
                          UNION {Send6(state2) : state2 \in {[state EXCEPT !.handing = TRUE]}}
                        ELSE {state}

                      \* Macro TransferLeadership: Begins a leadership transfer. The leader takes no requests until its
                      \* next quorum check, so that `to` catches up.
                      TransferLeadership(state, to2) == SendTimeoutNow([state EXCEPT !.heir = to2])

                      \* Macro AppendChange(<<Reconfigured(configuration, order)>>)
                      AppendChange3(state, order) ==
                        LET all == state.log \o state.fresh
                            index == Last(state.snapshot, all) + 1
                            entry2 == [term |-> state.term, request |-> NoRequest, origin |-> Nobody,
                                       end |-> EndAt(state.snapshot, all, index - 1),
                                       change |-> IF <<Reconfigured(state.configuration, order)>> = <<>> THEN <<>>
                                                  ELSE <<[<<Reconfigured(state.configuration, order)>>[1] EXCEPT
                                                           !.index = index]>>]
                            states == {[state EXCEPT
                                         !.fresh = Append(state.fresh, entry2),
                                         !.configuration = Newest(state.configuration, <<entry2>>)]}
                        IN UNION {LET others == DOMAIN state2.configuration.members \ {self}
                                      states2 == {[state2 EXCEPT
                                                    !.next = [s \in others |->
                                                               IF s \in DOMAIN state.next THEN state.next[s]
                                                               ELSE index],
                                                    !.match = [s \in others |-> Reached(state.match, s)],
                                                    !.heard = [s \in others |-> Reached(state.heard, s)],
                                                    !.resent = [s \in others |->
                                                                 IF s \in DOMAIN state.resent THEN state.resent[s]
                                                                 ELSE state.round]]}
                                  IN UNION {Replicate(state3, others) : state3 \in states2}
                                  : state2 \in states}

                      \* Macro HandleOrder: Carries out an operator's request, or drops it. A change waits until the
                      \* previous change and an entry of the current term are committed, so that the voters of any two
                      \* leaders differ by at most one server. A learner becomes a voter only when it has caught up, and
                      \* a voter is removed only if a quorum of the others responds.
                      HandleOrder(state, order) ==
                        LET s2 == order.server
                            rest == state.configuration.voters \ {order.server}
                        IN IF /\ state.role = Leader
                              /\ self \in state.configuration.voters
                              /\ state.heir = Nobody
                              /\ order.base \in {0, state.configuration.index}
                           THEN
                             IF order.operation = MoveLeader THEN
                               IF s2 \in state.configuration.voters \ {self} THEN TransferLeadership(state, s2)
                               ELSE {state}
                             ELSE IF /\ state.commit >= Max(state.first, state.configuration.index)
                                     /\ (s2 \in DOMAIN state.configuration.members)
                                        = (order.operation \notin {AddVoter, AddLearner})
                                     /\ order.operation = Promote
                                        => /\ s2 \notin state.configuration.voters \cup state.silent
                                           /\ DiskOf(state.configuration, s2) # 0
                                           /\ state.match[s2] >= Max(state.first, state.commit - Window)
                                     /\ order.operation = Remove
                                        => IsQuorum({v \in rest \ state.silent : DiskOf(state.configuration, v) # 0},
                                                    rest)
                             THEN
                               LET afterBeginRound ==
                                     {IF s2 \notin DOMAIN state.configuration.members THEN BeginRound(state) ELSE state}
                               IN UNION {AppendChange3(state2, order) : state2 \in afterBeginRound}
                             ELSE {state}
                           ELSE {state}

                      \* Macro HandleAppended: Handles the response to `AppendEntries` or `InstallSnapshot`. A follower
                      \* that rejects one message also rejects all messages pipelined behind it. To retransmit only
                      \* once, the leader starts a new round and ignores rejections from earlier rounds. Links are FIFO,
                      \* so only a rejection from that round or a later one means that the retransmission failed.
                      HandleAppended(state, m) ==
                        LET state2 == [state EXCEPT
                                        !.heard[m.from] = Max(state.heard[m.from], m.round),
                                        !.active = state.active \cup {m.from},
                                        !.silent = state.silent \ {m.from}]
                            states == {IF m.fits THEN
                                         Commit([state2 EXCEPT !.match[m.from] = Max(state.match[m.from], m.index)])
                                       ELSE IF m.round >= state.resent[m.from] THEN
                                         LET state3 == BeginRound(state2)
                                         IN [state3 EXCEPT
                                              !.next[m.from] = m.index + 1,
                                              !.resent[m.from] = state3.round]
                                       ELSE state2}
                            afterReplicate ==
                              UNION {LET all == state.log \o state.fresh
                                     IN IF \/ state3.next[m.from] <= state.snapshot.from
                                           \/ m.fits /\ state3.match[m.from] < state.snapshot.from
                                           \/ /\ state3.next[m.from]
                                                 <= BatchEnd(state.snapshot, all, state3.match[m.from],
                                                             Last(state.snapshot, all), Window, WindowBytes)
                                              /\ \/ ~m.fits
                                                 \/ ~IsFew(state.fresh)
                                                 \/ state3.next[m.from] <= Last(state.snapshot, state.log)
                                        THEN
                                          Replicate(state3, {m.from})
                                        ELSE {state3}
                                     : state3 \in states}
                        IN UNION {IF state.heir = m.from THEN SendTimeoutNow(state3)
                                  ELSE IF state.configuration.members[m.from].promotes THEN
                                    HandleOrder(state3, NewOrder(Promote, m.from))
                                  ELSE {state3}
                                  : state3 \in afterReplicate}

                      \* Macro HandleResponse: Binds a member to a disk that responds, and ignores any other disk.
                      \* Binding waits like any change of the configuration, so that no two leaders can rely on
                      \* different disks of one member. Adding a member begins a round, because an earlier response may
                      \* come from a removed server that had the same id.
                      \*
                      \* A learner that returns with a retired disk catches up before it is bound. Until its log has the
                      \* entry that adds it, a lagging peer can still dismiss it, and the binding would then lock out
                      \* the server that replaces it.
                      HandleResponse(state, m, disk) ==
                        IF m.term = state.term /\ m.from \in DOMAIN state.next THEN
                          LET unbound == DiskOf(state.configuration, m.from) = 0 /\ m.round >= state.resent[m.from]
                              returning == /\ unbound
                                           /\ m.from \notin state.configuration.voters
                                           /\ disk \in state.configuration.retired
                              afterAppendChange2 ==
                                IF /\ unbound
                                   /\ state.commit >= Max(state.first, state.configuration.index)
                                   /\ returning => m.fits /\ m.index >= state.configuration.index
                                THEN
                                  LET \* Any earlier acknowledgement may be from another disk.
                                      states == {[state EXCEPT !.match[m.from] = 0]}
                                  IN UNION {AppendChange2(state2, m, disk) : state2 \in states}
                                ELSE {state}
                          IN UNION {IF DiskOf(state2.configuration, m.from) = disk \/ returning THEN
                                      HandleAppended(state2, m)
                                    ELSE {state2}
                                    : state2 \in afterAppendChange2}
                        ELSE {state}

                      \* Macro Send(...)
                      Send7(state, m) ==
                        LET outgoing == m.from
                                        :> [kind |-> Appended, from |-> self, term |-> state.term, fits |-> TRUE,
                                            round |-> m.round, index |-> m.snapshot.index]
                        IN WritePost(state,
                                     [peer \in DOMAIN outgoing |->
                                       [message |-> outgoing[peer], disk |-> identity.disk,
                                        cluster |-> IF state.role = Leader THEN state.configuration.cluster
                                                    ELSE ClusterOf(state.settled, state.configuration, state.held,
                                                                   identity.disk),
                                        yourDisk |-> DiskOf(state.configuration, peer),
                                        yourIndex |-> Max(Reached(state.held, DiskOf(state.configuration, peer)),
                                                          IF outgoing[peer].term = 0 THEN 0
                                                          ELSE Reached(state.match, peer))]])

                      \* Macro HandleInstallSnapshot
                      HandleInstallSnapshot(state, m) ==
                        IF m.term = state.term THEN
                          LET state2 == FollowLeader(state, m)
                              states == {IF m.snapshot.index > state.commit THEN
                                           LET state3 == [state2 EXCEPT
                                                           !.log = IF /\ m.snapshot.index
                                                                         < Last(state.snapshot, state.log)
                                                                      /\ TermAt(state.snapshot, state.log,
                                                                                m.snapshot.index)
                                                                         = m.snapshot.term
                                                                   THEN Entries(state.snapshot, state.log,
                                                                                m.snapshot.index + 1,
                                                                                Last(state.snapshot, state.log))
                                                                   ELSE <<>>,
                                                           !.snapshot = m.snapshot,
                                                           !.commit = m.snapshot.index,
                                                           !.applied = m.snapshot.index,
                                                           !.machine = m.snapshot.machine,
                                                           !.settled = m.snapshot.configuration]
                                           IN [state3 EXCEPT
                                                !.configuration = Newest(state3.settled, state3.log),
                                                \* Write mark via Marked
                                                !.marks = [state.marks EXCEPT
                                                            ![self] = [[index |-> state3.applied,
                                                                        term |-> m.snapshot.term,
                                                                        commit |-> state3.commit] EXCEPT !.commit = 0]]]
                                         ELSE state2}
                          IN UNION {Send7(state3, m) : state3 \in states}
                        ELSE {state}

                      \* Macro HandleTimeoutNow: Starts an election for a leadership transfer. The successor of a
                      \* removed leader may be the only voter.
                      HandleTimeoutNow(state, m) ==
                        IF state.role = Follower /\ m.term = state.term THEN
                          LET afterStartElection == StartElection(state, TRUE)
                          IN UNION {IF state.configuration.voters = {self} THEN BecomeLeader(state2) ELSE {state2}
                                    : state2 \in afterStartElection}
                        ELSE {state}

                      \* Macro Send(...)
                      Send8(state, all, upTo) ==
                        LET outgoing == [s \in DOMAIN state.next |->
                                          IF state.next[s] <= state.snapshot.from
                                          THEN [kind |-> InstallSnapshot, from |-> self, term |-> state.term,
                                                round |-> state.round,
                                                snapshot |-> Behind(state.snapshot, all, state.snapshot.index)]
                                          ELSE [kind |-> AppendEntries, from |-> self, term |-> state.term,
                                                previous |-> state.next[s] - 1,
                                                previousTerm |-> TermAt(state.snapshot, all, state.next[s] - 1),
                                                entries |-> Entries(state.snapshot, all, state.next[s], upTo[s]),
                                                commit |-> state.commit, round |-> state.round, held |-> state.held]]
                        IN WritePost(state,
                                     [peer \in DOMAIN outgoing |->
                                       [message |-> outgoing[peer], disk |-> identity.disk,
                                        cluster |-> IF state.role = Leader THEN state.configuration.cluster
                                                    ELSE ClusterOf(state.settled, state.configuration, state.held,
                                                                   identity.disk),
                                        yourDisk |-> DiskOf(state.configuration, peer),
                                        yourIndex |-> Max(Reached(state.held, DiskOf(state.configuration, peer)),
                                                          IF outgoing[peer].term = 0 THEN 0
                                                          ELSE Reached(state.match, peer))]])

                      \* Macro Replicate(DOMAIN next)
                      Replicate2(state) ==
                        LET all == state.log \o state.fresh
                            upTo == [s \in DOMAIN state.next |->
                                      BatchEnd(state.snapshot, all, state.match[s], Last(state.snapshot, all), Window,
                                               WindowBytes)]
                            afterSend8 == Send8(state, all, upTo)
                        IN {[state2 EXCEPT
                              !.next = [s \in DOMAIN state.next |->
                                         IF s \notin DOMAIN state.next THEN state.next[s]
                                         ELSE IF state.next[s] <= state.snapshot.from THEN state.snapshot.index + 1
                                         ELSE Max(state.next[s], upTo[s] + 1)]]
                            : state2 \in afterSend8}

                      \* Macro HandleRequests: Handles a batch of client requests that the server `origin` will answer.
                      \* Writes become log entries. Reads use the ReadIndex protocol: they wait until a quorum confirms
                      \* a new heartbeat round. `leads` means that the leader holds a lease, so no other leader can have
                      \* committed anything and no round is needed.
                      HandleRequests(state, batch, origin) ==
                        LET writes == SelectSeq(batch, IsWrite)
                            gets == SelectSeq(batch, IsRead)
                            end2 == IF state.fresh = <<>>
                                    THEN EndAt(state.snapshot, state.log, Last(state.snapshot, state.log))
                                    ELSE state.fresh[Len(state.fresh)].end
                        IN \* Read promised via Promised
                           UNION {LET leads == /\ ~state.handing
                                               /\ IsQuorum({self} \cup servers, state.configuration.voters)
                                      state2 == [state EXCEPT
                                                  !.fresh = state.fresh
                                                            \o [i \in 1..Len(writes) |->
                                                                 [term |-> state.term, request |-> writes[i].request,
                                                                  origin |-> origin, end |-> end2 + writes[i].end,
                                                                  change |-> <<>>]]]
                                      states == {IF gets # <<>> THEN
                                                   LET state3 == IF ~leads THEN BeginRound(state2) ELSE state2
                                                   IN [state3 EXCEPT
                                                        !.reads = Append(state.reads,
                                                                         [round |-> IF leads THEN 0 ELSE state3.round,
                                                                          from |-> Max(state.commit, state.first),
                                                                          origin |-> origin,
                                                                          requests |-> [i \in 1..Len(gets) |->
                                                                                         gets[i].request]])]
                                                 ELSE state2}
                                  IN UNION {IF writes # <<>> /\ (gets = <<>> \/ leads) /\ IsFew(state3.fresh) THEN
                                              {state3}
                                            ELSE IF writes # <<>> \/ ~leads THEN Replicate2(state3)
                                            ELSE {state3}
                                            : state3 \in states}
                                  : servers \in SUBSET {s \in Servers : self \in state.promises[s]}}

                      \* Macro HandleCommitted: Handles the leader's commit index, which is also the read index of the
                      \* forwarded reads that come with it. The reads make the round trip so that a restarted follower
                      \* cannot take the index for that of later reads.
                      HandleCommitted(state, m) ==
                        IF state.role = Follower /\ m.term = state.term THEN
                          LET state2 == [state EXCEPT
                                          !.commit = Learned(state.snapshot, state.log, state.commit, m.index,
                                                             state.term)]
                          IN IF m.requests # <<>> THEN
                               [state2 EXCEPT
                                 !.reads = Append(state.reads,
                                                  [round |-> 0, from |-> m.index, origin |-> self,
                                                   requests |-> m.requests])]
                             ELSE state2
                        ELSE state

                      \* Macro HandleStanding: Halts if a peer has applied this server's removal. A server does not halt
                      \* when it applies its own removal, because a later entry may add it again. A new server that a
                      \* running cluster has yet to add must not found another one. A leader keeps its voters even while
                      \* its only entry is unstable, because `Commit` needs them.
                      HandleStanding(state, theirs) ==
                        IF /\ identity.disk \in theirs.retired
                           /\ self \notin DOMAIN theirs.members
                           /\ theirs.index >= state.configuration.index
                        THEN
                          Halt(state, Dismissed)
                        ELSE IF /\ theirs.cluster # 0
                                /\ self \notin DOMAIN theirs.members
                                /\ Last(state.snapshot, state.log \o state.fresh) = 0
                        THEN
                          [state EXCEPT !.configuration = [state.configuration EXCEPT !.voters = {}]]
                        ELSE state

                      \* Macro HandleMessage: Handles a message from a server of this cluster, whose disk is `disk`.
                      HandleMessage(state, m, disk) ==
                        LET afterUpdateTerm == {IF m.term > state.term THEN UpdateTerm(state, m.term) ELSE state}
                        IN UNION {IF m.kind = RequestVote THEN HandleRequestVote(state2, m)
                                  ELSE IF m.kind = Vote THEN HandleVote(state2, m, disk)
                                  ELSE IF m.kind = AppendEntries THEN HandleAppendEntries(state2, m)
                                  ELSE IF m.kind = Appended THEN HandleResponse(state2, m, disk)
                                  ELSE IF m.kind = InstallSnapshot THEN HandleInstallSnapshot(state2, m)
                                  ELSE IF m.kind = TimeoutNow THEN HandleTimeoutNow(state2, m)
                                  ELSE IF m.kind = Forward THEN
                                    IF m.from \in DOMAIN state2.next /\ state2.heir = Nobody THEN
                                      HandleRequests(state2, m.batch, m.from)
                                    ELSE {state2}
                                  ELSE IF m.kind = Propose THEN HandleOrder(state2, m.order)
                                  ELSE
                                    {IF m.kind = Committed THEN HandleCommitted(state2, m)
                                     ELSE IF m.kind = Standing THEN HandleStanding(state2, m.configuration)
                                     ELSE state2}
                                  : state2 \in afterUpdateTerm}

                      \* Macro Receive: Compares an envelope with this server's own state, and handles its message only
                      \* if they agree. A peer may not have learned that this member was added again with a new disk, so
                      \* a server that a leader has accepted ignores the peer's opinion of its disk. A leader lacks a
                      \* committed entry only if other servers have lost data, and this server may then hold the last
                      \* copy of that entry.
                      Receive(state, envelope) ==
                        LET message == envelope.message
                            cluster == ClusterOf(state.settled, state.configuration, state.held, identity.disk)
                            afterSend == IF message.kind = Hello THEN Send(state, message) ELSE {state}
                        IN UNION {IF envelope.cluster # cluster /\ envelope.cluster # 0 /\ cluster # 0 THEN
                                    LET state3 == [state2 EXCEPT !.strangers = state.strangers \cup {message.from}]
                                    IN {IF /\ state.leader = Nobody
                                           /\ IsQuorum(state3.strangers, state.configuration.voters)
                                        THEN
                                          Halt(state3, OtherCluster)
                                        ELSE state3}
                                  ELSE IF /\ envelope.yourDisk # identity.disk
                                          /\ envelope.yourDisk # 0
                                          /\ state.leader = Nobody
                                          /\ cluster = 0 \/ DiskOf(state.configuration, self) # identity.disk
                                  THEN
                                    {Halt(state2, OtherDisk)}
                                  ELSE IF /\ envelope.yourDisk = identity.disk
                                          /\ envelope.yourIndex > Last(state.snapshot, state.log)
                                          /\ message.term = 0 \/ message.term >= state.term
                                  THEN
                                    {Halt(state2, OldCopy)}
                                  ELSE IF /\ message.term >= state.term
                                          /\ message.kind \in {AppendEntries, InstallSnapshot}
                                          /\ HasLostCommit(message, state.snapshot, state.log \o state.fresh,
                                                           state.commit, state.held, identity.disk)
                                  THEN
                                    {Halt(state2, LostCommit)}
                                  ELSE
                                    LET state3 == IF message.from \in state.strangers THEN
                                                    [state2 EXCEPT !.strangers = state.strangers \ {message.from}]
                                                  ELSE state2
                                    IN HandleMessage(state3, message, envelope.disk)
                                  : state2 \in afterSend}

                  IN LET states == {[network |-> network, strangers |-> strangers, log |-> log, fresh |-> fresh,
                                     handing |-> handing, heir |-> heir, active |-> active, silent |-> silent,
                                     next |-> next, match |-> match, heard |-> heard, resent |-> resent, role |-> role,
                                     leader |-> leader, reads |-> reads, fates |-> fates, term |-> term, vote |-> vote,
                                     promiseRead |-> FALSE, promises |-> promises, votes |-> votes, ballot |-> ballot,
                                     first |-> first, configuration |-> configuration, held |-> held, commit |-> commit,
                                     round |-> round, snapshot |-> snapshot, applied |-> applied, machine |-> machine,
                                     settled |-> settled, marks |-> marks]}
                     IN UNION {LET link == network[self][from2]
                               IN UNION {LET states2 == {[old EXCEPT
                                                           !.network[self][from2] =
                                                             SubSeq(link, 1, i2 - 1)
                                                             \o SubSeq(link, i2 + 1, Len(link))]}
                                         IN UNION {LET envelope == link[i2] IN Receive(state, envelope)
                                                   : state \in states2}
                                         : i2 \in {i \in 1..Len(link) :
                                                    \A j \in 1..i - 1 : link[j].message.kind = InstallSnapshot}}
                               : old \in states}) {
              network := new.network || promises := new.promises || marks := new.marks || fates := new.fates
              || term := new.term || vote := new.vote || log := new.log || snapshot := new.snapshot || held := new.held
              || leader := new.leader || configuration := new.configuration || settled := new.settled
              || machine := new.machine || role := new.role || ballot := new.ballot || votes := new.votes
              || fresh := new.fresh || next := new.next || match := new.match || first := new.first
              || round := new.round || heard := new.heard || resent := new.resent || active := new.active
              || silent := new.silent || heir := new.heir || handing := new.handing || reads := new.reads
              || strangers := new.strangers || commit := new.commit || applied := new.applied;
            };
          };
        } or {
          \* Election timeout: forget the leader, once any lease promise has expired. A voter then starts a pre-vote or
          \* an election. So does a voter whose removal is not yet committed, because no other log may be good enough.
          await role # Leader;
          \* Read election via Sometimes
          await timeouts > 0;
          \* This step would nest too deeply for pcal.trans, so an expression computes the set of its
          \* outcomes. A record holds the variables that the step assigns. Each statement or macro maps such
          \* a record to the next one, or to a set of records if it can choose or block.
          with (new \in
                LET \* Macro StepDown: Becomes a follower without a leader. A deposed leader persists its unstable
                    \* entries, which it may have sent.
                    StepDown(state) ==
                      LET state2 == IF state.role = Leader THEN
                                      [state EXCEPT
                                        !.log = state.log \o state.fresh,
                                        !.fresh = <<>>,
                                        !.handing = FALSE,
                                        !.heir = Nobody,
                                        !.active = {},
                                        !.silent = {},
                                        !.next = NoneReached,
                                        !.match = NoneReached,
                                        !.heard = NoneReached,
                                        !.resent = NoneReached]
                                    ELSE state
                      IN [state2 EXCEPT !.role = Follower, !.leader = Nobody, !.reads = <<>>]

                    \* A write of `send` via the mapping macro Post.
                    \* The sending side of the network. A write maps each recipient to its message. A full link drops
                    \* the message, and with `Lossy` any link may.
                    WritePost(state, value) ==
                      {[state EXCEPT
                         !.network = [to \in Servers |->
                                       [from \in Servers |->
                                         IF /\ to \in DOMAIN value \ lost
                                            /\ from = value[to].message.from
                                            /\ Len(state.network[to][from]) < Capacity
                                         THEN Append(state.network[to][from], value[to])
                                         ELSE state.network[to][from]]]]
                       : lost \in (IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}})}

                    \* Macro Send: Sends each server its message, in an envelope with the identities of this server's
                    \* cluster and disk. The envelope also says what this server knows about the recipient: its disk,
                    \* and an index that this disk has held. That index is committed, or was acknowledged in the
                    \* message's term. A greeting and its response have no term.
                    Send(state, isTransfer) ==
                      LET outgoing == [s \in state.configuration.voters \ {self} |->
                                        [kind |-> RequestVote, from |-> self, term |-> state.term,
                                         ballot |-> state.ballot, inSpite |-> isTransfer,
                                         last |-> Last(snapshot, state.log),
                                         lastTerm |-> LastTerm(snapshot, state.log)]]
                      IN WritePost(state,
                                   [peer \in DOMAIN outgoing |->
                                     [message |-> outgoing[peer], disk |-> identity.disk,
                                      cluster |-> IF state.role = Leader THEN state.configuration.cluster
                                                  ELSE ClusterOf(settled, state.configuration, held, identity.disk),
                                      yourDisk |-> DiskOf(state.configuration, peer),
                                      yourIndex |-> Max(Reached(held, DiskOf(state.configuration, peer)),
                                                        IF outgoing[peer].term = 0 THEN 0
                                                        ELSE Reached(state.match, peer))]])

                    \* Macro RequestVotes: Requests votes: a pre-vote if `ballot` is greater than `term`, and a real
                    \* election if they are equal. `isTransfer` marks an election for a leadership transfer, which
                    \* overrides lease promises. The wire format calls it `inSpite`.
                    RequestVotes(state, isTransfer) ==
                      LET states == {[state EXCEPT
                                       !.votes = [s \in {self} \cap state.configuration.voters |-> identity.disk]]}
                      IN UNION {Send(state2, isTransfer) : state2 \in states}

                    \* Macro StartElection
                    StartElection(state, isTransfer) ==
                      LET state2 == [state EXCEPT !.role = Candidate, !.leader = Nobody, !.term = state.term + 1]
                      IN RequestVotes([state2 EXCEPT !.ballot = state2.term, !.vote = self], isTransfer)

                    \* Macro Send(...)
                    Send2(state, to2, all, upTo) ==
                      LET outgoing == [s \in to2 |->
                                        IF state.next[s] <= snapshot.from
                                        THEN [kind |-> InstallSnapshot, from |-> self, term |-> state.term,
                                              round |-> round, snapshot |-> Behind(snapshot, all, snapshot.index)]
                                        ELSE [kind |-> AppendEntries, from |-> self, term |-> state.term,
                                              previous |-> state.next[s] - 1,
                                              previousTerm |-> TermAt(snapshot, all, state.next[s] - 1),
                                              entries |-> Entries(snapshot, all, state.next[s], upTo[s]),
                                              commit |-> commit, round |-> round, held |-> held]]
                      IN WritePost(state,
                                   [peer \in DOMAIN outgoing |->
                                     [message |-> outgoing[peer], disk |-> identity.disk,
                                      cluster |-> IF state.role = Leader THEN state.configuration.cluster
                                                  ELSE ClusterOf(settled, state.configuration, held, identity.disk),
                                      yourDisk |-> DiskOf(state.configuration, peer),
                                      yourIndex |-> Max(Reached(held, DiskOf(state.configuration, peer)),
                                                        IF outgoing[peer].term = 0 THEN 0
                                                        ELSE Reached(state.match, peer))]])

                    \* Macro Replicate: Sends each server in `to` as many entries as its window allows. With no entries
                    \* to send, the message is a heartbeat. A server that needs compacted entries gets the snapshot
                    \* instead. `next` advances without waiting for a response (pipelining).
                    Replicate(state, to2) ==
                      LET all == state.log \o state.fresh
                          upTo == [s \in to2 |->
                                    BatchEnd(snapshot, all, state.match[s], Last(snapshot, all), Window, WindowBytes)]
                          afterSend2 == Send2(state, to2, all, upTo)
                      IN {[state2 EXCEPT
                            !.next = [s \in DOMAIN state.next |->
                                       IF s \notin to2 THEN state.next[s]
                                       ELSE IF state.next[s] <= snapshot.from THEN snapshot.index + 1
                                       ELSE Max(state.next[s], upTo[s] + 1)]]
                          : state2 \in afterSend2}

                    \* Macro AppendChange: Appends an entry without a request, which holds `change`. A new configuration
                    \* takes effect at once.
                    AppendChange(state, founded) ==
                      LET all == state.log \o state.fresh
                          index == Last(snapshot, all) + 1
                          entry2 == [term |-> state.term, request |-> NoRequest, origin |-> Nobody,
                                     end |-> EndAt(snapshot, all, index - 1),
                                     change |-> IF (IF founded = state.configuration THEN <<>> ELSE <<founded>>) = <<>>
                                                THEN <<>>
                                                ELSE <<[(IF founded = state.configuration THEN <<>>
                                                         ELSE <<founded>>)[1] EXCEPT !.index = index]>>]
                          states == {[state EXCEPT
                                       !.fresh = Append(state.fresh, entry2),
                                       !.configuration = Newest(state.configuration, <<entry2>>)]}
                      IN UNION {LET others == DOMAIN state2.configuration.members \ {self}
                                    states2 == {[state2 EXCEPT
                                                  !.next = [s \in others |->
                                                             IF s \in DOMAIN state.next THEN state.next[s] ELSE index],
                                                  !.match = [s \in others |-> Reached(state.match, s)],
                                                  !.heard = [s \in others |-> Reached(state.heard, s)],
                                                  !.resent = [s \in others |->
                                                               IF s \in DOMAIN state.resent THEN state.resent[s]
                                                               ELSE round]]}
                                IN UNION {Replicate(state3, others) : state3 \in states2}
                                : state2 \in states}

                    \* Macro BecomeLeader: Becomes the leader and appends an entry, whose commit also commits the
                    \* entries of earlier terms. The first leader uses this entry to give the cluster its identity, and
                    \* to bind the members that have elected it.
                    BecomeLeader(state) ==
                      LET states == {[state EXCEPT
                                       !.role = Leader,
                                       !.leader = self,
                                       !.first = Last(snapshot, state.log) + 1,
                                       !.silent = DOMAIN state.configuration.members
                                                  \ (DOMAIN state.votes \cup {self})]}
                      IN UNION {LET founded == [Bound(state.configuration, state.votes) EXCEPT
                                                 !.cluster = IF @ = 0 THEN identity.cluster ELSE @]
                                IN AppendChange(state2, founded)
                                : state2 \in states}

                IN LET old == [timeouts |-> timeouts, promises |-> promises, log |-> log, fresh |-> fresh,
                               handing |-> handing, heir |-> heir, active |-> active, silent |-> silent, next |-> next,
                               match |-> match, heard |-> heard, resent |-> resent, role |-> role, leader |-> leader,
                               reads |-> reads, term |-> term, ballot |-> ballot, vote |-> vote, votes |-> votes,
                               network |-> network, first |-> first, configuration |-> configuration]
                       states == {[old EXCEPT
                                    !.timeouts = timeouts - 1,
                                    \* Read promise via Promise
                                    !.promises[self] = {}]}
                   IN UNION {LET state2 == StepDown(state)
                             IN IF /\ \/ Counts(configuration, self, identity.disk)
                                      \/ /\ identity.disk \in configuration.retired
                                         /\ self \notin DOMAIN configuration.members
                                         /\ configuration.index > commit
                                   /\ Covers(Last(snapshot, state2.log), held)
                                THEN
                                  IF configuration.voters = {self} THEN
                                    UNION {BecomeLeader(state3) : state3 \in StartElection(state2, FALSE)}
                                  ELSE IF PreVote THEN
                                    RequestVotes([state2 EXCEPT !.role = Candidate, !.ballot = term + 1], FALSE)
                                  ELSE StartElection(state2, FALSE)
                                ELSE {state2}
                             : state \in states}) {
            network := new.network || timeouts := new.timeouts || promises := new.promises || term := new.term
            || vote := new.vote || log := new.log || leader := new.leader || configuration := new.configuration
            || role := new.role || ballot := new.ballot || votes := new.votes || fresh := new.fresh || next := new.next
            || match := new.match || first := new.first || heard := new.heard || resent := new.resent
            || active := new.active || silent := new.silent || heir := new.heir || handing := new.handing
            || reads := new.reads;
          };
        } or {
          \* Check the quorum: step down unless one has responded since the last check. Abandon any transfer.
          await role = Leader;
          \* Read quorum via Sometimes
          await checks > 0;
          checks := checks - 1;
          if (IsQuorum(active \cup {self}, configuration.voters)) {
            silent := DOMAIN next \ active || active := {} || heir := Nobody;
          } else {
            \* Macro StepDown()
            if (role = Leader) {
              log := log \o fresh;
              fresh := <<>> || handing := FALSE || heir := Nobody || active := {} || silent := {};
              next := NoneReached || match := NoneReached || heard := NoneReached || resent := NoneReached;
            };
            role := Follower;
            leader := Nobody;
            reads := <<>>;
          };
        } or {
          \* Send a heartbeat. A regular one also records how far each member's disk has come.
          await role = Leader;
          \* Read heartbeat via Beat
          await heartbeats > 0;
          heartbeats := heartbeats - 1;
          with (regular \in Beats) {
            if (regular) {
              \* Macro Witness(...)
              with (known = Holdings(configuration, match @@ self :> Last(snapshot, log), commit)) {
                if (known # held /\ (\E key \in DOMAIN known : -key <= applied /\ known[key] > Reached(held, key))) {
                  \* Macro SetHeld(Merged(held, known, applied))
                  with (updated = Merged(held, known, applied)) {
                    if (updated # held) {
                      held := updated;
                    };
                  };
                };
              };
            };
          };
          if (LeaseReads) {
            \* Macro BeginRound()
            round := round + 1;
          };
          \* Macro Replicate(DOMAIN next)
          with (all = log \o fresh;
                upTo = [s \in DOMAIN next |->
                         BatchEnd(snapshot, all, match[s], Last(snapshot, all), Window, WindowBytes)]) {
            \* Macro Send(...)
            with (outgoing = [s \in DOMAIN next |->
                               IF next[s] <= snapshot.from
                               THEN [kind |-> InstallSnapshot, from |-> self, term |-> term, round |-> round,
                                     snapshot |-> Behind(snapshot, all, snapshot.index)]
                               ELSE [kind |-> AppendEntries, from |-> self, term |-> term, previous |-> next[s] - 1,
                                     previousTerm |-> TermAt(snapshot, all, next[s] - 1),
                                     entries |-> Entries(snapshot, all, next[s], upTo[s]), commit |-> commit,
                                     round |-> round, held |-> held]]) {
              \* Write send via Post
              with (value = [peer \in DOMAIN outgoing |->
                              [message |-> outgoing[peer], disk |-> identity.disk,
                               cluster |-> IF role = Leader THEN configuration.cluster
                                           ELSE ClusterOf(settled, configuration, held, identity.disk),
                               yourDisk |-> DiskOf(configuration, peer),
                               yourIndex |-> Max(Reached(held, DiskOf(configuration, peer)),
                                                 IF outgoing[peer].term = 0 THEN 0 ELSE Reached(match, peer))]];
                    lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
                network := [to \in Servers |->
                             [from \in Servers |->
                               IF /\ to \in DOMAIN value \ lost
                                  /\ from = value[to].message.from
                                  /\ Len(network[to][from]) < Capacity
                               THEN Append(network[to][from], value[to])
                               ELSE network[to][from]]];
              };
            };
            next := [s \in DOMAIN next |->
                      IF s \notin DOMAIN next THEN next[s]
                      ELSE IF next[s] <= snapshot.from THEN snapshot.index + 1
                      ELSE Max(next[s], upTo[s] + 1)];
          };
        } or {
          \* Greet the other members while there is no leader.
          await leader = Nobody;
          \* Read heartbeat via Beat
          await heartbeats > 0;
          heartbeats := heartbeats - 1;
          with (regular \in Beats) {
            if (regular) {
              \* Macro Send(...)
              with (outgoing = [s \in DOMAIN configuration.members \ {self} |->
                                 [kind |-> Hello, from |-> self, term |-> 0]]) {
                \* Write send via Post
                with (value = [peer \in DOMAIN outgoing |->
                                [message |-> outgoing[peer], disk |-> identity.disk,
                                 cluster |-> IF role = Leader THEN configuration.cluster
                                             ELSE ClusterOf(settled, configuration, held, identity.disk),
                                 yourDisk |-> DiskOf(configuration, peer),
                                 yourIndex |-> Max(Reached(held, DiskOf(configuration, peer)),
                                                   IF outgoing[peer].term = 0 THEN 0 ELSE Reached(match, peer))]];
                      lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
                  network := [to \in Servers |->
                               [from \in Servers |->
                                 IF /\ to \in DOMAIN value \ lost
                                    /\ from = value[to].message.from
                                    /\ Len(network[to][from]) < Capacity
                                 THEN Append(network[to][from], value[to])
                                 ELSE network[to][from]]];
                };
              };
            };
          };
        } or {
          \* Handle all queued client requests.
          await heir = Nobody;
          \* Read requests[self] via Submitted
          await requests[self] # <<>>;
          with (all = requests[self]) {
            requests[self] := <<>>;
            with (batch = [i \in 1..Len(all) |-> [request |-> all[i], forwards |-> Forwarding, end |-> i]]) {
              if (role = Leader) {
                \* Macro HandleRequests(batch, self)
                with (writes = SelectSeq(batch, IsWrite);
                      gets = SelectSeq(batch, IsRead);
                      end2 = IF fresh = <<>> THEN EndAt(snapshot, log, Last(snapshot, log))
                             ELSE fresh[Len(fresh)].end) {
                  \* Read promised via Promised
                  with (servers \in SUBSET {s \in Servers : self \in promises[s]};
                        leads = ~handing /\ IsQuorum({self} \cup servers, configuration.voters)) {
                    fresh := fresh
                             \o [i \in 1..Len(writes) |->
                                  [term |-> term, request |-> writes[i].request, origin |-> self,
                                   end |-> end2 + writes[i].end, change |-> <<>>]];
                    if (gets # <<>>) {
                      if (~leads) {
                        \* Macro BeginRound()
                        round := round + 1;
                      };
                      reads := Append(reads,
                                      [round |-> IF leads THEN 0 ELSE round, from |-> Max(commit, first),
                                       origin |-> self, requests |-> [i \in 1..Len(gets) |-> gets[i].request]]);
                    };
                    if (writes # <<>> /\ (gets = <<>> \/ leads) /\ IsFew(fresh)) {
                      \* A later step sends the entries. If they are held back for long, an early heartbeat does.
                      skip;
                    } else if (writes # <<>> \/ ~leads) {
                      \* Macro Replicate(DOMAIN next)
                      with (all2 = log \o fresh;
                            upTo = [s \in DOMAIN next |->
                                     BatchEnd(snapshot, all2, match[s], Last(snapshot, all2), Window, WindowBytes)]) {
                        \* Macro Send(...)
                        with (outgoing = [s \in DOMAIN next |->
                                           IF next[s] <= snapshot.from
                                           THEN [kind |-> InstallSnapshot, from |-> self, term |-> term,
                                                 round |-> round, snapshot |-> Behind(snapshot, all2, snapshot.index)]
                                           ELSE [kind |-> AppendEntries, from |-> self, term |-> term,
                                                 previous |-> next[s] - 1,
                                                 previousTerm |-> TermAt(snapshot, all2, next[s] - 1),
                                                 entries |-> Entries(snapshot, all2, next[s], upTo[s]),
                                                 commit |-> commit, round |-> round, held |-> held]]) {
                          \* Write send via Post
                          with (value = [peer \in DOMAIN outgoing |->
                                          [message |-> outgoing[peer], disk |-> identity.disk,
                                           cluster |-> IF role = Leader THEN configuration.cluster
                                                       ELSE ClusterOf(settled, configuration, held, identity.disk),
                                           yourDisk |-> DiskOf(configuration, peer),
                                           yourIndex |-> Max(Reached(held, DiskOf(configuration, peer)),
                                                             IF outgoing[peer].term = 0 THEN 0
                                                             ELSE Reached(match, peer))]];
                                lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
                            network := [to \in Servers |->
                                         [from \in Servers |->
                                           IF /\ to \in DOMAIN value \ lost
                                              /\ from = value[to].message.from
                                              /\ Len(network[to][from]) < Capacity
                                           THEN Append(network[to][from], value[to])
                                           ELSE network[to][from]]];
                          };
                        };
                        next := [s \in DOMAIN next |->
                                  IF s \notin DOMAIN next THEN next[s]
                                  ELSE IF next[s] <= snapshot.from THEN snapshot.index + 1
                                  ELSE Max(next[s], upTo[s] + 1)];
                      };
                    };
                  };
                };
              } else {
                \* Macro ForwardRequests(batch)
                with (forwarded = SelectSeq(batch, IsForwarded); redirected = SelectSeq(batch, IsRedirected)) {
                  if (forwarded # <<>> /\ leader # Nobody) {
                    \* Macro Send(...)
                    with (outgoing = leader :> [kind |-> Forward, from |-> self, term |-> term, batch |-> forwarded]) {
                      \* Write send via Post
                      with (value = [peer \in DOMAIN outgoing |->
                                      [message |-> outgoing[peer], disk |-> identity.disk,
                                       cluster |-> IF role = Leader THEN configuration.cluster
                                                   ELSE ClusterOf(settled, configuration, held, identity.disk),
                                       yourDisk |-> DiskOf(configuration, peer),
                                       yourIndex |-> Max(Reached(held, DiskOf(configuration, peer)),
                                                         IF outgoing[peer].term = 0 THEN 0 ELSE Reached(match, peer))]];
                            lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
                        network := [to \in Servers |->
                                     [from \in Servers |->
                                       IF /\ to \in DOMAIN value \ lost
                                          /\ from = value[to].message.from
                                          /\ Len(network[to][from]) < Capacity
                                       THEN Append(network[to][from], value[to])
                                       ELSE network[to][from]]];
                      };
                    };
                  };
                  if (redirected # <<>>) {
                    \* Write answer via Told
                    with (value = [i \in 1..Len(redirected) |-> RedirectFor(redirected[i].request, leader)]) {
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
            };
          };
        } or {
          \* Persist the leader's unstable entries, in parallel with their replication. With group commit, first send
          \* them to each follower whose window has room.
          await fresh # <<>>;
          await ~IsHeldBack(snapshot, log, fresh, applied, Max(first, configuration.index));
          with (all = log \o fresh;
                due = {s \in (IF IsFew(fresh) THEN DOMAIN next ELSE {}) :
                        next[s] <= BatchEnd(snapshot, all, match[s], Last(snapshot, all), Window, WindowBytes)}) {
            if (due # {}) {
              \* Macro Replicate(due)
              with (all2 = log \o fresh;
                    upTo = [s \in due |->
                             BatchEnd(snapshot, all2, match[s], Last(snapshot, all2), Window, WindowBytes)]) {
                \* Macro Send(...)
                with (outgoing = [s \in due |->
                                   IF next[s] <= snapshot.from
                                   THEN [kind |-> InstallSnapshot, from |-> self, term |-> term, round |-> round,
                                         snapshot |-> Behind(snapshot, all2, snapshot.index)]
                                   ELSE [kind |-> AppendEntries, from |-> self, term |-> term, previous |-> next[s] - 1,
                                         previousTerm |-> TermAt(snapshot, all2, next[s] - 1),
                                         entries |-> Entries(snapshot, all2, next[s], upTo[s]), commit |-> commit,
                                         round |-> round, held |-> held]]) {
                  \* Write send via Post
                  with (value = [peer \in DOMAIN outgoing |->
                                  [message |-> outgoing[peer], disk |-> identity.disk,
                                   cluster |-> IF role = Leader THEN configuration.cluster
                                               ELSE ClusterOf(settled, configuration, held, identity.disk),
                                   yourDisk |-> DiskOf(configuration, peer),
                                   yourIndex |-> Max(Reached(held, DiskOf(configuration, peer)),
                                                     IF outgoing[peer].term = 0 THEN 0 ELSE Reached(match, peer))]];
                        lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
                    network := [to \in Servers |->
                                 [from \in Servers |->
                                   IF /\ to \in DOMAIN value \ lost
                                      /\ from = value[to].message.from
                                      /\ Len(network[to][from]) < Capacity
                                   THEN Append(network[to][from], value[to])
                                   ELSE network[to][from]]];
                  };
                };
                next := [s \in DOMAIN next |->
                          IF s \notin due THEN next[s]
                          ELSE IF next[s] <= snapshot.from THEN snapshot.index + 1
                          ELSE Max(next[s], upTo[s] + 1)];
              };
            } else {
              log := all;
              fresh := <<>>;
              \* Macro Commit()
              with (all2 = log \o fresh; index = ByQuorum(self :> Last(snapshot, log) @@ match, configuration.voters)) {
                if (index > commit /\ TermAt(snapshot, all2, index) = term) {
                  commit := index;
                };
              };
            };
          };
        } or {
          \* Apply a batch of committed entries, and answer this server's clients. The leader tells the other origins.
          await applied < commit;
          \* This step would nest too deeply for pcal.trans, so an expression computes the set of its
          \* outcomes. A record holds the variables that the step assigns. Each statement or macro maps such
          \* a record to the next one, or to a set of records if it can choose or block.
          with (new \in
                LET \* Macro SetHeld: Assigns `held` only if that changes it, because each assignment costs a disk
                    \* write.
                    SetHeld(state, all, done) ==
                      LET updated == WithLandmarks(state.held, snapshot, all, state.applied, state.applied + Len(done))
                      IN IF updated # state.held THEN [state EXCEPT !.held = updated] ELSE state

                    \* A write of `answer` via the mapping macro Told.
                    \* The sending side of the replies to clients. A write is a batch of replies, of which each client
                    \* gets at most its last. The batch may be lost.
                    WriteTold(state, value) ==
                      {[state EXCEPT
                         !.replies = [client \in Clients |->
                                       LET mine == {i \in 1..Len(value) : value[i].client = client}
                                       IN IF mine # {} /\ Len(state.replies[client]) < Capacity
                                          THEN Append(state.replies[client],
                                                      value[CHOOSE i \in mine : \A other \in mine : other <= i])
                                          ELSE state.replies[client]]]}
                      \cup (IF Lossy THEN {state} ELSE {})

                    \* A write of `send` via the mapping macro Post.
                    \* The sending side of the network. A write maps each recipient to its message. A full link drops
                    \* the message, and with `Lossy` any link may.
                    WritePost(state, value) ==
                      {[state EXCEPT
                         !.network = [to \in Servers |->
                                       [from \in Servers |->
                                         IF /\ to \in DOMAIN value \ lost
                                            /\ from = value[to].message.from
                                            /\ Len(state.network[to][from]) < Capacity
                                         THEN Append(state.network[to][from], value[to])
                                         ELSE state.network[to][from]]]]
                       : lost \in (IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}})}

                    \* Macro Send: Sends each server its message, in an envelope with the identities of this server's
                    \* cluster and disk. The envelope also says what this server knows about the recipient: its disk,
                    \* and an index that this disk has held. That index is committed, or was acknowledged in the
                    \* message's term. A greeting and its response have no term.
                    Send(state, done) ==
                      LET outgoing == [s \in {done[i].origin : i \in 1..Len(done)} \cap DOMAIN state.next |->
                                        [kind |-> Committed, from |-> self, term |-> term, index |-> commit,
                                         requests |-> <<>>]]
                      IN WritePost(state,
                                   [peer \in DOMAIN outgoing |->
                                     [message |-> outgoing[peer], disk |-> identity.disk,
                                      cluster |-> IF state.role = Leader THEN configuration.cluster
                                                  ELSE ClusterOf(state.settled, configuration, state.held,
                                                                 identity.disk),
                                      yourDisk |-> DiskOf(configuration, peer),
                                      yourIndex |-> Max(Reached(state.held, DiskOf(configuration, peer)),
                                                        IF outgoing[peer].term = 0 THEN 0
                                                        ELSE Reached(state.match, peer))]])

                    \* Macro Send(...)
                    Send2(state, before) ==
                      LET outgoing == [s \in DOMAIN before.members
                                             \ (DOMAIN state.settled.members \cup DOMAIN configuration.members
                                                \cup {self}) |->
                                        [kind |-> Standing, from |-> self, term |-> 0, configuration |-> state.settled]]
                      IN WritePost(state,
                                   [peer \in DOMAIN outgoing |->
                                     [message |-> outgoing[peer], disk |-> identity.disk,
                                      cluster |-> IF state.role = Leader THEN configuration.cluster
                                                  ELSE ClusterOf(state.settled, configuration, state.held,
                                                                 identity.disk),
                                      yourDisk |-> DiskOf(configuration, peer),
                                      yourIndex |-> Max(Reached(state.held, DiskOf(configuration, peer)),
                                                        IF outgoing[peer].term = 0 THEN 0
                                                        ELSE Reached(state.match, peer))]])

                    \* Macro Send(...)
                    Send3(state, all, upTo) ==
                      LET outgoing == [s \in DOMAIN state.next |->
                                        IF state.next[s] <= snapshot.from
                                        THEN [kind |-> InstallSnapshot, from |-> self, term |-> term, round |-> round,
                                              snapshot |-> Behind(snapshot, all, snapshot.index)]
                                        ELSE [kind |-> AppendEntries, from |-> self, term |-> term,
                                              previous |-> state.next[s] - 1,
                                              previousTerm |-> TermAt(snapshot, all, state.next[s] - 1),
                                              entries |-> Entries(snapshot, all, state.next[s], upTo[s]),
                                              commit |-> commit, round |-> round, held |-> state.held]]
                      IN WritePost(state,
                                   [peer \in DOMAIN outgoing |->
                                     [message |-> outgoing[peer], disk |-> identity.disk,
                                      cluster |-> IF state.role = Leader THEN configuration.cluster
                                                  ELSE ClusterOf(state.settled, configuration, state.held,
                                                                 identity.disk),
                                      yourDisk |-> DiskOf(configuration, peer),
                                      yourIndex |-> Max(Reached(state.held, DiskOf(configuration, peer)),
                                                        IF outgoing[peer].term = 0 THEN 0
                                                        ELSE Reached(state.match, peer))]])

                    \* Macro Replicate: Sends each server in `to` as many entries as its window allows. With no entries
                    \* to send, the message is a heartbeat. A server that needs compacted entries gets the snapshot
                    \* instead. `next` advances without waiting for a response (pipelining).
                    Replicate(state) ==
                      LET all == state.log \o state.fresh
                          upTo == [s \in DOMAIN state.next |->
                                    BatchEnd(snapshot, all, state.match[s], Last(snapshot, all), Window, WindowBytes)]
                          afterSend3 == Send3(state, all, upTo)
                      IN {[state2 EXCEPT
                            !.next = [s \in DOMAIN state.next |->
                                       IF s \notin DOMAIN state.next THEN state.next[s]
                                       ELSE IF state.next[s] <= snapshot.from THEN snapshot.index + 1
                                       ELSE Max(state.next[s], upTo[s] + 1)]]
                          : state2 \in afterSend3}

                    \* Macro Send(...)
                    Send4(state) ==
                      LET outgoing == Best(state.match, configuration.voters)
                                      :> [kind |-> TimeoutNow, from |-> self, term |-> term]
                      IN WritePost(state,
                                   [peer \in DOMAIN outgoing |->
                                     [message |-> outgoing[peer], disk |-> identity.disk,
                                      cluster |-> IF state.role = Leader THEN configuration.cluster
                                                  ELSE ClusterOf(state.settled, configuration, state.held,
                                                                 identity.disk),
                                      yourDisk |-> DiskOf(configuration, peer),
                                      yourIndex |-> Max(Reached(state.held, DiskOf(configuration, peer)),
                                                        IF outgoing[peer].term = 0 THEN 0
                                                        ELSE Reached(state.match, peer))]])

                    \* Macro StepDown: Becomes a follower without a leader. A deposed leader persists its unstable
                    \* entries, which it may have sent.
                    StepDown(state) ==
                      LET state2 == IF state.role = Leader THEN
                                      [state EXCEPT
                                        !.log = state.log \o state.fresh,
                                        !.fresh = <<>>,
                                        !.handing = FALSE,
                                        !.heir = Nobody,
                                        !.active = {},
                                        !.silent = {},
                                        !.next = NoneReached,
                                        !.match = NoneReached,
                                        !.heard = NoneReached,
                                        !.resent = NoneReached]
                                    ELSE state
                      IN [state2 EXCEPT !.role = Follower, !.leader = Nobody, !.reads = <<>>]

                    \* Macro Halt
                    Halt(state, reason) ==
                      LET state2 == StepDown(state)
                      IN [state2 EXCEPT
                           !.role = Halted,
                           \* Write fate via Reported
                           !.fates = self :> reason @@ state.fates]

                    \* Macro AnnounceRemovals: Acts on an applied configuration: tells the removed members, and hands
                    \* over if the leader itself is one of them.
                    AnnounceRemovals(state, before) ==
                      LET afterSend2 == Send2(state, before)
                      IN UNION {IF self \notin DOMAIN state.settled.members /\ self \notin DOMAIN configuration.members
                                THEN
                                  LET afterSend4 == UNION {Send4(state3) : state3 \in Replicate(state2)}
                                  IN {Halt(state3, Dismissed) : state3 \in afterSend4}
                                ELSE {state2}
                                : state2 \in afterSend2}

                IN LET old == [machine |-> machine, held |-> held, applied |-> applied, settled |-> settled,
                               marks |-> marks, replies |-> replies, network |-> network, next |-> next, log |-> log,
                               fresh |-> fresh, handing |-> handing, heir |-> heir, active |-> active,
                               silent |-> silent, match |-> match, heard |-> heard, resent |-> resent, role |-> role,
                               leader |-> leader, reads |-> reads, fates |-> fates]
                       all == IF commit <= Last(snapshot, log) THEN log ELSE log \o fresh
                       done == Entries(snapshot, all, applied + 1,
                                       BatchEnd(snapshot, all, applied, commit, Batch, BatchBytes))
                       before == settled
                       served == SelectSeq(done, LAMBDA entry : entry.origin = self)
                       state == [old EXCEPT !.machine = CarryOutAll(machine, applied + 1, done)]
                       state2 == IF done[Len(done)].term # TermAt(snapshot, all, applied) THEN SetHeld(state, all, done)
                                 ELSE state
                       state3 == [state2 EXCEPT !.applied = applied + Len(done), !.settled = Newest(before, done)]
                       \* Write mark via Marked
                       states == {[state3 EXCEPT
                                    !.marks = [marks EXCEPT
                                                ![self] = [[index |-> state3.applied, term |-> done[Len(done)].term,
                                                            commit |-> commit] EXCEPT !.commit = 0]]]}
                       afterWriteTold ==
                         UNION {IF served # <<>> THEN
                                  WriteTold(state4,
                                            [i \in 1..Len(served) |->
                                              AnswerFor(state4.machine, state4.applied, served[i].request)])
                                ELSE {state4}
                                : state4 \in states}
                   IN UNION {IF role = Leader /\ Len(served) < Len(done) THEN
                               LET afterSend == Send(state4, done)
                               IN UNION {IF \/ state4.settled.index # before.index
                                            \/ self \notin DOMAIN state4.settled.members
                                         THEN
                                           AnnounceRemovals(state5, before)
                                         ELSE {state5}
                                         : state5 \in afterSend}
                             ELSE {state4}
                             : state4 \in afterWriteTold}) {
            network := new.network || replies := new.replies || marks := new.marks || fates := new.fates
            || log := new.log || held := new.held || leader := new.leader || settled := new.settled
            || machine := new.machine || role := new.role || fresh := new.fresh || next := new.next
            || match := new.match || heard := new.heard || resent := new.resent || active := new.active
            || silent := new.silent || heir := new.heir || handing := new.handing || reads := new.reads
            || applied := new.applied;
          };
        } or {
          \* Answer the oldest batch of reads, or return it to its origin, once its round is confirmed and its read
          \* index is applied. A read with round 0 needs no confirmation.
          await reads # <<>>;
          with (read = Head(reads)) {
            await IF read.round = 0 THEN TRUE ELSE ByQuorum(self :> round @@ heard, configuration.voters) >= read.round;
            await applied >= read.from;
            reads := Tail(reads);
            if (read.origin = self) {
              \* Write answer via Told
              with (value = [i \in 1..Len(read.requests) |-> ReadFor(machine, applied, read.requests[i])]) {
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
            } else {
              \* Macro Send(...)
              with (outgoing = read.origin
                               :> [kind |-> Committed, from |-> self, term |-> term, index |-> read.from,
                                   requests |-> read.requests]) {
                \* Write send via Post
                with (value = [peer \in DOMAIN outgoing |->
                                [message |-> outgoing[peer], disk |-> identity.disk,
                                 cluster |-> IF role = Leader THEN configuration.cluster
                                             ELSE ClusterOf(settled, configuration, held, identity.disk),
                                 yourDisk |-> DiskOf(configuration, peer),
                                 yourIndex |-> Max(Reached(held, DiskOf(configuration, peer)),
                                                   IF outgoing[peer].term = 0 THEN 0 ELSE Reached(match, peer))]];
                      lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
                  network := [to \in Servers |->
                               [from \in Servers |->
                                 IF /\ to \in DOMAIN value \ lost
                                    /\ from = value[to].message.from
                                    /\ Len(network[to][from]) < Capacity
                                 THEN Append(network[to][from], value[to])
                                 ELSE network[to][from]]];
                };
              };
            };
          };
        } or {
          \* Take a snapshot and compact the log. This is frequent, because an old snapshot keeps replaced values in
          \* memory.
          await applied <= Last(snapshot, log);
          with (end2 = EndAt(snapshot, log, applied)) {
            await applied - snapshot.from > 2 * Keep \/ end2 - EndAt(snapshot, log, snapshot.index) > KeepBytes \div 64;
            with (from2 = Max(applied - Keep, Within(snapshot, log, snapshot.from, applied, end2 - KeepBytes))) {
              snapshot := [Behind(snapshot, log, from2) EXCEPT !.index = applied, !.machine = machine]
              || log := Entries(snapshot, log, from2 + 1, Last(snapshot, log));
            };
          };
          \* A follower that needs compacted entries gets the snapshot only after it rejects the next entries. This
          \* avoids sending a snapshot to a server that is down.
          next := [s \in DOMAIN next |-> Max(next[s], snapshot.from + 1)];
        } or {
          \* This step would nest too deeply for pcal.trans, so an expression computes the set of its
          \* outcomes. A record holds the variables that the step assigns. Each statement or macro maps such
          \* a record to the next one, or to a set of records if it can choose or block.
          with (new \in
                LET \* A write of `send` via the mapping macro Post.
                    \* The sending side of the network. A write maps each recipient to its message. A full link drops
                    \* the message, and with `Lossy` any link may.
                    WritePost(state, value) ==
                      {[state EXCEPT
                         !.network = [to \in Servers |->
                                       [from \in Servers |->
                                         IF /\ to \in DOMAIN value \ lost
                                            /\ from = value[to].message.from
                                            /\ Len(state.network[to][from]) < Capacity
                                         THEN Append(state.network[to][from], value[to])
                                         ELSE state.network[to][from]]]]
                       : lost \in (IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}})}

                    \* Macro Send: Sends each server its message, in an envelope with the identities of this server's
                    \* cluster and disk. The envelope also says what this server knows about the recipient: its disk,
                    \* and an index that this disk has held. That index is committed, or was acknowledged in the
                    \* message's term. A greeting and its response have no term.
                    Send(state) ==
                      LET outgoing == state.heir :> [kind |-> TimeoutNow, from |-> self, term |-> term]
                      IN WritePost(state,
                                   [peer \in DOMAIN outgoing |->
                                     [message |-> outgoing[peer], disk |-> identity.disk,
                                      cluster |-> IF role = Leader THEN state.configuration.cluster
                                                  ELSE ClusterOf(settled, state.configuration, held, identity.disk),
                                      yourDisk |-> DiskOf(state.configuration, peer),
                                      yourIndex |-> Max(Reached(held, DiskOf(state.configuration, peer)),
                                                        IF outgoing[peer].term = 0 THEN 0
                                                        ELSE Reached(state.match, peer))]])

                    \* Macro SendTimeoutNow: Tells the target of a leadership transfer to start an election, once its
                    \* log is complete.
                    SendTimeoutNow(state) ==
                      IF state.match[state.heir] = Last(snapshot, log \o state.fresh) THEN
                        UNION {Send(state2) : state2 \in {[state EXCEPT !.handing = TRUE]}}
                      ELSE {state}

                    \* Macro TransferLeadership: Begins a leadership transfer. The leader takes no requests until its
                    \* next quorum check, so that `to` catches up.
                    TransferLeadership(state, to2) == SendTimeoutNow([state EXCEPT !.heir = to2])

                    \* Macro BeginRound: Starts a new heartbeat round. Messages carry the round number and responses
                    \* echo it, so the leader can tell that a response is to a message sent after this point.
                    BeginRound(state) == [state EXCEPT !.round = state.round + 1]

                    \* Macro Send(...)
                    Send2(state, to2, all, upTo) ==
                      LET outgoing == [s \in to2 |->
                                        IF state.next[s] <= snapshot.from
                                        THEN [kind |-> InstallSnapshot, from |-> self, term |-> term,
                                              round |-> state.round, snapshot |-> Behind(snapshot, all, snapshot.index)]
                                        ELSE [kind |-> AppendEntries, from |-> self, term |-> term,
                                              previous |-> state.next[s] - 1,
                                              previousTerm |-> TermAt(snapshot, all, state.next[s] - 1),
                                              entries |-> Entries(snapshot, all, state.next[s], upTo[s]),
                                              commit |-> commit, round |-> state.round, held |-> held]]
                      IN WritePost(state,
                                   [peer \in DOMAIN outgoing |->
                                     [message |-> outgoing[peer], disk |-> identity.disk,
                                      cluster |-> IF role = Leader THEN state.configuration.cluster
                                                  ELSE ClusterOf(settled, state.configuration, held, identity.disk),
                                      yourDisk |-> DiskOf(state.configuration, peer),
                                      yourIndex |-> Max(Reached(held, DiskOf(state.configuration, peer)),
                                                        IF outgoing[peer].term = 0 THEN 0
                                                        ELSE Reached(state.match, peer))]])

                    \* Macro Replicate: Sends each server in `to` as many entries as its window allows. With no entries
                    \* to send, the message is a heartbeat. A server that needs compacted entries gets the snapshot
                    \* instead. `next` advances without waiting for a response (pipelining).
                    Replicate(state, to2) ==
                      LET all == log \o state.fresh
                          upTo == [s \in to2 |->
                                    BatchEnd(snapshot, all, state.match[s], Last(snapshot, all), Window, WindowBytes)]
                          afterSend2 == Send2(state, to2, all, upTo)
                      IN {[state2 EXCEPT
                            !.next = [s \in DOMAIN state.next |->
                                       IF s \notin to2 THEN state.next[s]
                                       ELSE IF state.next[s] <= snapshot.from THEN snapshot.index + 1
                                       ELSE Max(state.next[s], upTo[s] + 1)]]
                          : state2 \in afterSend2}

                    \* Macro AppendChange: Appends an entry without a request, which holds `change`. A new configuration
                    \* takes effect at once.
                    AppendChange(state, order) ==
                      LET all == log \o state.fresh
                          index == Last(snapshot, all) + 1
                          entry2 == [term |-> term, request |-> NoRequest, origin |-> Nobody,
                                     end |-> EndAt(snapshot, all, index - 1),
                                     change |-> IF <<Reconfigured(state.configuration, order)>> = <<>> THEN <<>>
                                                ELSE <<[<<Reconfigured(state.configuration, order)>>[1] EXCEPT
                                                         !.index = index]>>]
                          states == {[state EXCEPT
                                       !.fresh = Append(state.fresh, entry2),
                                       !.configuration = Newest(state.configuration, <<entry2>>)]}
                      IN UNION {LET others == DOMAIN state2.configuration.members \ {self}
                                    states2 == {[state2 EXCEPT
                                                  !.next = [s \in others |->
                                                             IF s \in DOMAIN state.next THEN state.next[s] ELSE index],
                                                  !.match = [s \in others |-> Reached(state.match, s)],
                                                  !.heard = [s \in others |-> Reached(state.heard, s)],
                                                  !.resent = [s \in others |->
                                                               IF s \in DOMAIN state.resent THEN state.resent[s]
                                                               ELSE state.round]]}
                                IN UNION {Replicate(state3, others) : state3 \in states2}
                                : state2 \in states}

                    \* Macro HandleOrder: Carries out an operator's request, or drops it. A change waits until the
                    \* previous change and an entry of the current term are committed, so that the voters of any two
                    \* leaders differ by at most one server. A learner becomes a voter only when it has caught up, and a
                    \* voter is removed only if a quorum of the others responds.
                    HandleOrder(state, order) ==
                      LET s2 == order.server
                          rest == state.configuration.voters \ {order.server}
                      IN IF /\ role = Leader
                            /\ self \in state.configuration.voters
                            /\ state.heir = Nobody
                            /\ order.base \in {0, state.configuration.index}
                         THEN
                           IF order.operation = MoveLeader THEN
                             IF s2 \in state.configuration.voters \ {self} THEN TransferLeadership(state, s2)
                             ELSE {state}
                           ELSE IF /\ commit >= Max(first, state.configuration.index)
                                   /\ (s2 \in DOMAIN state.configuration.members)
                                      = (order.operation \notin {AddVoter, AddLearner})
                                   /\ order.operation = Promote
                                      => /\ s2 \notin state.configuration.voters \cup silent
                                         /\ DiskOf(state.configuration, s2) # 0
                                         /\ state.match[s2] >= Max(first, commit - Window)
                                   /\ order.operation = Remove
                                      => IsQuorum({v \in rest \ silent : DiskOf(state.configuration, v) # 0}, rest)
                           THEN
                             LET afterBeginRound ==
                                   {IF s2 \notin DOMAIN state.configuration.members THEN BeginRound(state) ELSE state}
                             IN UNION {AppendChange(state2, order) : state2 \in afterBeginRound}
                           ELSE {state}
                         ELSE {state}

                    \* Macro Send(...)
                    Send3(state, order) ==
                      LET outgoing == leader :> [kind |-> Propose, from |-> self, term |-> term, order |-> order]
                      IN WritePost(state,
                                   [peer \in DOMAIN outgoing |->
                                     [message |-> outgoing[peer], disk |-> identity.disk,
                                      cluster |-> IF role = Leader THEN state.configuration.cluster
                                                  ELSE ClusterOf(settled, state.configuration, held, identity.disk),
                                      yourDisk |-> DiskOf(state.configuration, peer),
                                      yourIndex |-> Max(Reached(held, DiskOf(state.configuration, peer)),
                                                        IF outgoing[peer].term = 0 THEN 0
                                                        ELSE Reached(state.match, peer))]])

                IN LET old == [changes |-> changes, heir |-> heir, handing |-> handing, network |-> network,
                               round |-> round, fresh |-> fresh, configuration |-> configuration, next |-> next,
                               match |-> match, heard |-> heard, resent |-> resent]
                       \* Handle an operator's request. A follower forwards one that cannot take effect twice.
                       states == IF role = Leader => commit >= Max(first, configuration.index) THEN
                                   \* Read change via Wanted
                                   IF changes > 0 THEN {[old EXCEPT !.changes = changes - 1]} ELSE {}
                                 ELSE {}
                   IN UNION {UNION {UNION {LET order == NewOrder(operation, server2)
                                           IN IF role = Leader THEN HandleOrder(state, order)
                                              ELSE IF leader # Nobody /\ order.base # 0 THEN Send3(state, order)
                                              ELSE {state}
                                           : server2 \in Servers}
                                    : operation \in Operations}
                             : state \in states}) {
            network := new.network || changes := new.changes || configuration := new.configuration || fresh := new.fresh
            || next := new.next || match := new.match || round := new.round || heard := new.heard
            || resent := new.resent || heir := new.heir || handing := new.handing;
          };
        } or {
          \* Transfer leadership to the voter with the longest log.
          await role = Leader /\ heir = Nobody /\ configuration.voters # {self};
          \* Read transfer via Sometimes
          await transfers > 0;
          transfers := transfers - 1;
          \* Macro TransferLeadership(...)
          heir := Best(match, configuration.voters \ {self});
          \* Macro SendTimeoutNow()
          if (match[heir] = Last(snapshot, log \o fresh)) {
            handing := TRUE;
            \* Macro Send(...)
            with (outgoing = heir :> [kind |-> TimeoutNow, from |-> self, term |-> term]) {
              \* Write send via Post
              with (value = [peer \in DOMAIN outgoing |->
                              [message |-> outgoing[peer], disk |-> identity.disk,
                               cluster |-> IF role = Leader THEN configuration.cluster
                                           ELSE ClusterOf(settled, configuration, held, identity.disk),
                               yourDisk |-> DiskOf(configuration, peer),
                               yourIndex |-> Max(Reached(held, DiskOf(configuration, peer)),
                                                 IF outgoing[peer].term = 0 THEN 0 ELSE Reached(match, peer))]];
                    lost \in IF Lossy THEN SUBSET (DOMAIN value) ELSE {{}}) {
                network := [to \in Servers |->
                             [from \in Servers |->
                               IF /\ to \in DOMAIN value \ lost
                                  /\ from = value[to].message.from
                                  /\ Len(network[to][from]) < Capacity
                               THEN Append(network[to][from], value[to])
                               ELSE network[to][from]]];
              };
            };
          };
        } or {
          \* Crash and restart, which resets all volatile state.
          \* Read crash via Sometimes
          await crashes > 0;
          crashes := crashes - 1;
          goto start;
        } or {
          \* Lose the disk, and restart with an empty one or with a copy that lacks the log.
          \* Read loss via Sometimes
          await losses > 0;
          losses := losses - 1;
          if (Wipes) {
            identity := NoIdentity || term := 0 || vote := Nobody || snapshot := NoSnapshot || held := NoneReached;
          };
          log := Entries(snapshot, log, snapshot.from + 1, snapshot.index) || fresh := <<>> || role := Follower;
          commit := snapshot.index || applied := snapshot.index || machine := snapshot.machine;
          goto start;
        };
      };
    \* Leave time for the last messages and replies to get out.
    leave:
      \* Read election via Sometimes
      await timeouts > 0;
      timeouts := timeouts - 1;
  }

  fair process (client2 \in Clients)
  variables number = 0; command; again = FALSE; seen = 0; tried = {};
            server = 1 + ((self - NumServers - 1) % NumServers);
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
        again := FALSE || tried := {};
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
            with (other \in Servers \ tried) {
              server := other;
              tried := IF tried \cup {other} = Servers THEN {} ELSE tried \cup {other};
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

\* TRUE if the log of `s` is up to date enough for a quorum to vote for it, with disks that count.
CouldLead(s) ==
  LET last == Newest(snapshot[s].configuration, log[s])
      Grants(v) == \/ LastTerm(snapshot[s], log[s]) > LastTerm(snapshot[v], log[v])
                   \/ /\ LastTerm(snapshot[s], log[s]) = LastTerm(snapshot[v], log[v])
                      /\ Last(snapshot[s], log[s]) >= Last(snapshot[v], log[v])
  IN /\ s \in last.voters => Counts(last, s, identity[s].disk)
     /\ s \in last.voters \/ (identity[s].disk \in last.retired /\ last.index > commit[s])
     /\ IsQuorum({v \in Servers : Grants(v) /\ Counts(last, v, identity[v].disk)}, last.voters)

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

\* Every committed entry is on the disks of a quorum, in its own configuration or in one that is in effect somewhere.
CommittedIsOnDisk ==
  \A s \in Servers :
    LET Has(other) == commit[s] <= Last(snapshot[other], log[other])
                      /\ (commit[s] > snapshot[other].from /\ commit[s] > snapshot[s].from
                          => log[other][commit[s] - snapshot[other].from] = At(s, commit[s]))
    IN \/ commit[s] = 0
       \/ \E c \in {ConfigurationAt(snapshot[s], All(s), commit[s])} \cup {configuration[other] : other \in Servers} :
            \/ IsQuorum({other \in Servers : Has(other)}, c.voters)
            \* The change of voters under which the entry was committed can be undone. Half of the earlier voters then
            \* have the entry, and every quorum includes one of them.
            \/ /\ changes < Changes /\ c.voters # {}
               /\ 2 * Cardinality({other \in c.voters : Has(other)}) = Cardinality(c.voters)

\* A server halts only if its disk is among those `removed` or was lost, and for that reason. membership/Members.tla
\* records the removals.
HaltsAreJustifiedBy(removed) ==
  \A s \in DOMAIN fates :
    CASE fates[s] = Dismissed -> identity[s].disk \in removed
      [] fates[s] = OtherDisk -> origins[s] > 1
      [] OTHER -> losses < Losses

\* With fixed members, no server is dismissed.
OnlyLossesHalt == HaltsAreJustifiedBy({})

\* A server that has lost entries which the leader knows it had does not get them again, as if nothing had happened.
LossIsNotHidden ==
  [][\A a, b \in Servers :
       role[a] = Leader /\ term[a] = term[b] /\ Reached(match[a], b) > End(b) => End(b)' <= End(b)]_vars

\* A server keeps each entry that it knows to be committed, even if a leader has lost it. This assumes no compaction.
CommittedEntriesStay ==
  [][losses' = losses =>
       \A s \in Servers : LET count == Min(commit[s], Len(log[s]))
                          IN count <= Len(log'[s]) /\ SubSeq(log'[s], 1, count) = SubSeq(log[s], 1, count)]_vars

\* With two servers and no heartbeats or clients, a leader gets one response, so it survives only one quorum check.
UnheardLeaderStepsDown == checks = 0 => \A s \in Servers : role[s] # Leader

\* A server answers a write only after it has applied it, so its client can read the write there.
AnswersFollowApplying ==
  [][\A c \in Clients, s \in Servers :
       Len(replies'[c]) > Len(replies[c]) /\ server[c] = s /\ Forwarding /\ Impatience = 0 =>
         applied'[s] >= replies'[c][Len(replies'[c])].seen]_vars

\* The size of the entries in a message is bounded, unless there is only one. Each request has size 1.
MessagesAreBounded ==
  \A a, b \in Servers : \A i \in 1..Len(network[a][b]) :
    LET m == network[a][b][i].message
    IN m.kind = AppendEntries =>
         Cardinality({j \in 1..Len(m.entries) : m.entries[j].origin # Nobody}) <= WindowBytes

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
TwoStand == role[NumServers] \notin {Candidate, Leader}

\* A state constraint: after the loss of a disk, the servers without data are not a majority. Otherwise they could found
\* a second cluster.
OneFounding == losses < Losses => ~IsQuorum({s \in Servers : Last(snapshot[s], log[s]) = 0}, 1..Founders)

\* The loss of a disk loses no committed entry.
DiskLossUndoesNothing == OneFounding => NothingCanBeUndone

\* A state constraint: only server 1 campaigns.
OneStands == \A s \in Servers : role[s] \in {Candidate, Leader} => s = 1

\* A state constraint: server 1 campaigns only in odd terms and server 2 only in even terms, as in figure 8 of the
\* paper.
Rivals == \A s \in Servers : role[s] \in {Candidate, Leader} => s = IF term[s] % 2 = 1 THEN 1 ELSE 2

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
