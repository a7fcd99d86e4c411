------------------------------- MODULE raftkv -------------------------------
(***************************************************************************)
(* A replicated key-value store: Raft, after the paper and the thesis.     *)
(*                                                                         *)
(* Servers elect a leader.  The leader puts the commands of clients into   *)
(* its log and has the others copy it; what most of them have on disk is   *)
(* committed and carried out by everyone, in the order of the log.  Reads  *)
(* are answered by the leader alone, once most servers have confirmed that *)
(* nobody has replaced it since they were asked, or while they promise to  *)
(* elect nobody.                                                           *)
(*                                                                         *)
(* One step is one critical section: a message, a time-out, all requests   *)
(* that have queued up, a write to the disk, or a batch of commands that   *)
(* are carried out.  Servers crash between steps and keep their term, vote *)
(* and log, and the snapshot that stands for what is no longer in the log. *)
(*                                                                         *)
(* Each entry says which servers decide from there on; they change one at  *)
(* a time.  A leader can hand over to another server.                      *)
(***************************************************************************)
EXTENDS store

CONSTANTS
  NumServers,
  NumClients,
  PreVote,    \* whether a server asks, before it disturbs a term, if it would be elected
  LeaseReads, \* whether servers promise to elect nobody for a while, so that their leader can answer reads by itself
  Window,     \* how many entries may be under way to a server
  Batch,      \* how many commands are carried out in a step
  Keep,       \* how many entries that were carried out stay in the log, at least; at most, twice as many do
  \* Of checking only: what clients ask for, and how much of everything there is.
  Asking, Keys, Values, Rounds, Capacity, Lossy, Timeouts, Heartbeats, Impatience, Crashes, Changes, Transfers

ASSUME NumServers > 1 /\ NumClients >= 0 /\ Window > 0 /\ Batch > 0 /\ Keep >= 0 /\ Sessions >= Batch

Servers == 1..NumServers
Clients == (NumServers + 1)..(NumServers + NumClients)

\* What a server is.
Follower == "follower"
Candidate == "candidate"
Leader == "leader"

\* Messages between servers, and what clients are told.
RequestVote == "request-vote"
Vote == "vote"
AppendEntries == "append-entries"
Appended == "appended"
InstallSnapshot == "install-snapshot"
TimeoutNow == "timeout-now"
Answer == "answer"
Redirect == "redirect"
Forgotten == "forgotten"

\* What clients ask for, in a check.
Swap == "swap"

CommandsOf(kind) ==
  CASE kind = Put -> {Do([op |-> Put, key |-> key, value |-> value, lease |-> 0]) : key \in Keys, value \in Values}
    [] kind = Get -> {Do([op |-> Get, from |-> key, to |-> key]) : key \in Keys}
    [] kind = Delete -> {Do([op |-> Delete, from |-> key, to |-> key]) : key \in Keys}
    [] kind = Swap ->
         {[reads |-> FALSE,
           conditions |-> <<[key |-> key, part |-> "value", relation |-> "equal", value |-> value, number |-> 0]>>,
           then |-> <<[op |-> Put, key |-> key, value |-> "", lease |-> 0]>>,
           otherwise |-> <<[op |-> Put, key |-> key, value |-> value, lease |-> 0]>>] : key \in Keys, value \in Values}
    [] kind = Grant ->
         {Do([op |-> Grant, lease |-> 1, ttl |-> 1]), Do([op |-> Renew, lease |-> 1]), Do([op |-> Revoke, lease |-> 1]),
          Do([op |-> Expire, lease |-> 1, renewals |-> 0]),
          [NoCommand EXCEPT !.then = <<[op |-> Revoke, lease |-> 1], [op |-> Revoke, lease |-> 1]>>]}
           \cup {Do([op |-> Put, key |-> key, value |-> "", lease |-> 1]) : key \in Keys}
    [] kind = Compact -> {Do([op |-> Compact, revision |-> revision]) : revision \in 1..3}

Commands == UNION {CommandsOf(kind) : kind \in Asking}

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b

IsQuorum(servers, members) == 2 * Cardinality(servers \cap members) > Cardinality(members)

\* The most that a quorum of the members has reached.
ByQuorum(reached, members) ==
  LET Has(n) == IsQuorum({s \in Servers : reached[s] >= n}, members)
      all == {reached[s] : s \in members}
  IN CHOOSE n \in all : Has(n) /\ \A other \in all : Has(other) => other <= n

\* A snapshot has the state after the entry `index`. The log begins behind the entry `from`, of which the snapshot has the rest.
Last(snapshot, log) == snapshot.from + Len(log)
TermAt(snapshot, log, index) == IF index = snapshot.from THEN snapshot.term ELSE log[index - snapshot.from].term
LastTerm(snapshot, log) == TermAt(snapshot, log, Last(snapshot, log))
Entries(snapshot, log, from, to) == SubSeq(log, from - snapshot.from, to - snapshot.from)

\* Who decides: as the last entry says, whether it is committed or not.
MembersAt(snapshot, log, index) ==
  IF index = snapshot.from THEN snapshot.members ELSE log[index - snapshot.from].members
Members(snapshot, log) == MembersAt(snapshot, log, Last(snapshot, log))

\* Whether a log holds the entries after an index.
Holds(snapshot, log, index, entries) ==
  /\ index + Len(entries) <= Last(snapshot, log)
  /\ \A i \in 1..Len(entries) : log[index - snapshot.from + i].term = entries[i].term

NoSnapshot == [index |-> 0, machine |-> NewMachine, from |-> 0, term |-> 0, members |-> Servers]

\* A snapshot with which a log begins behind another entry.
Behind(snapshot, log, from) ==
  [snapshot EXCEPT !.from = from, !.term = TermAt(snapshot, log, from), !.members = MembersAt(snapshot, log, from)]

\* Answers to clients: whom to ask instead, what a command has done, what a read has found.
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
  \* Links keep the order of each sender, and may lose messages; one that is full does.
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

  \* A message for each of some servers.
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

  \* Everything that has queued up. What is sent may be lost.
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

  \* Something that happens at any time, for the checker a limited number of times.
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

  \* Somebody wants a server to come or go.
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

  \* Answers to some clients, one for each, which may be lost.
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

  \* What the application asks of its client, and what that tells it: a history for the checker.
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

  mapping macro Answered {
    read {
      assert FALSE;
    }
    write {
      yield Append($variable, [client |-> self, asks |-> FALSE, command |-> $value.command, known |-> $value.known,
                               outcome |-> $value.outcome]);
    }
  }

  \* Who leads is promised that nobody is elected for a while, which may be over at any time. A crash does not end it.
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

  \* Whose promises a leader counts on. This is what is assumed of clocks: it does so no longer than they are kept.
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

  \* Entries for some servers, all that they have room for; who has got everything is told that the leader is there, and
  \* who lacks what the log does not have any more gets the snapshot.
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

  \* What is sent from now on is of another round, and so are the answers.
  macro BeginRound() {
    round := round + 1;
    if (LeaseReads) {
      promised := [round |-> round, heard |-> self];
    };
  }

  \* An inquiry, or with `ballot = term` an election; in spite of promises, if the leader wants it.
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

  \* Whoever learns of a newer term takes part in it. What a leader has sent of its log it keeps.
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

  \* What a quorum has on disk. Entries of earlier terms are committed with one of the leader's own: an election could
  \* still undo them.
  macro Commit() {
    with (all = log \o fresh;
          index = ByQuorum([match EXCEPT ![self] = Last(snapshot, log)], Members(snapshot, all))) {
      if (index > commit /\ TermAt(snapshot, all, index) = term) {
        commit := index;
      };
    };
  }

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
      \* A refusal is of use only to who is behind.
      if (granted \/ m.term < term) {
        send := [s \in {m.from} |->
                   [kind |-> Vote, from |-> self, term |-> term, ballot |-> m.ballot, granted |-> granted]];
      };
    };
  }

  \* What was granted to an inquiry, in the term before, is not a vote.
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

  \* Where a log differs from the leader's, the answer says behind which place entries are wanted.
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

  \* A server that refuses entries refuses all that are under way behind them, too. So what it lacks begins a round: only who refuses
  \* a message of that or a later one has not got it, because links keep the order.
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

  \* While a quorum promises to elect nobody, nobody else has committed anything, and no round needs to confirm that.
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

  \* One server comes or goes, when the change before is committed and the leader has committed something itself.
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
    ballot = 0;
    votes = {};
    \* Of a leader: what it has sent and not yet written, where each server is, the round in which it was last sent again what it
    \* lacks, who waits for which round to read, and whether another may be elected in spite of promises, because it hands over.
    fresh = <<>>;
    next = [s \in Servers |-> 1];
    match = [s \in Servers |-> 0];
    first = 0;
    round = 0;
    heard = [s \in Servers |-> 0];
    resent = [s \in Servers |-> 0];
    reads = <<>>;
    handing = FALSE;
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
          await role = Leader;
          await heartbeat;
          if (LeaseReads) {
            BeginRound();
          };
          Replicate(Servers \ {self});
        } or {
          with (batch = requests[self]) {
            HandleRequests(batch);
          };
        } or {
          await fresh # <<>>;
          log := log \o fresh;
          fresh := <<>>;
          Commit();
        } or {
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
          \* Reads that need not be confirmed, or were, in the state of when they were asked, or a newer one.
          await reads # <<>>;
          with (read = Head(reads)) {
            await ByQuorum([heard EXCEPT ![self] = round], Members(snapshot, log \o fresh)) >= read.round;
            await applied >= read.from;
            reads := Tail(reads);
            answer := [i \in 1..Len(read.requests) |-> ReadFor(machine, applied, read.requests[i])];
          };
        } or {
          await applied - snapshot.from > 2 * Keep /\ applied <= Last(snapshot, log);
          snapshot := [Behind(snapshot, log, applied - Keep) EXCEPT !.index = applied, !.machine = machine]
          || log := Entries(snapshot, log, applied - Keep + 1, Last(snapshot, log));
          \* A server that lacks what was cut off will refuse the next entries. Until then it may be dead, so no snapshot is sent.
          next := [s \in Servers |-> Max(next[s], snapshot.from + 1)];
        } or {
          with (wish = change) {
            if (role = Leader /\ wish.server # self) {
              ChangeMembers(wish);
            };
          };
        } or {
          \* Another server that has everything stands for election at once.
          await role = Leader;
          await transfer;
          with (heir \in {s \in Members(snapshot, log \o fresh) \ {self} : match[s] = Last(snapshot, log \o fresh)}) {
            handing := TRUE;
            send := [s \in {heir} |-> [kind |-> TimeoutNow, from |-> self, term |-> term]];
          };
        } or {
          await crash;
          goto start;
        };
      };
  }

  \* `seen` is the last entry that this client has seen the effect of, `again` whether the command may be under way twice.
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
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* What a server has of its log, on disk or sent; and from where to where two servers can be compared.
All(s) == log[s] \o fresh[s]
End(s) == Last(snapshot[s], All(s))
At(s, index) == All(s)[index - snapshot[s].from]
Common(a, b, end) == (Max(snapshot[a].from, snapshot[b].from) + 1)..end

\* A term has one leader at most.
ElectionSafety == \A a, b \in Servers : role[a] = Leader /\ role[b] = Leader /\ term[a] = term[b] => a = b

\* Entries of one term and index are the same, and so are all before them.
LogMatching ==
  \A a, b \in Servers :
    \A i \in Common(a, b, Min(End(a), End(b))) :
      At(a, i).term = At(b, i).term => \A j \in Common(a, b, i) : At(a, j) = At(b, j)

\* What was committed is in the log of whoever leads the newest term.
LeaderCompleteness ==
  \A a, b \in Servers :
    role[a] = Leader /\ term[a] >= term[b] =>
      End(a) >= commit[b] /\ \A i \in Common(a, b, commit[b]) : At(a, i) = At(b, i)

\* So it is in the log of whoever could be elected next.
CouldLead(s) ==
  LET Grants(v) == \/ LastTerm(snapshot[s], log[s]) > LastTerm(snapshot[v], log[v])
                   \/ /\ LastTerm(snapshot[s], log[s]) = LastTerm(snapshot[v], log[v])
                      /\ Last(snapshot[s], log[s]) >= Last(snapshot[v], log[v])
  IN IsQuorum({v \in Servers : Grants(v)}, Members(snapshot[s], log[s]))

NothingCanBeUndone ==
  \A a, b \in Servers :
    CouldLead(a) =>
      /\ Last(snapshot[a], log[a]) >= commit[b]
      /\ \A i \in Common(a, b, commit[b]) : log[a][i - snapshot[a].from] = At(b, i)

\* Nobody carries out another command at the same place.
StateMachineSafety ==
  \A a, b \in Servers :
    /\ \A i \in Common(a, b, Min(commit[a], commit[b])) : At(a, i) = At(b, i)
    /\ applied[a] = applied[b] => machine[a] = machine[b]

\* What was committed is on the disks of a quorum.
CommittedIsOnDisk ==
  \A s \in Servers :
    LET Has(other) == commit[s] <= Last(snapshot[other], log[other])
                      /\ (commit[s] > snapshot[other].from /\ commit[s] > snapshot[s].from
                          => log[other][commit[s] - snapshot[other].from] = At(s, commit[s]))
    IN IsQuorum({other \in Servers : Has(other)}, MembersAt(snapshot[s], All(s), commit[s]))

\* A leader only adds to its log.
LeaderAppendOnly ==
  [][\A s \in Servers :
       role[s] = Leader /\ role'[s] = Leader /\ term'[s] = term[s] =>
         End(s)' >= End(s) /\ \A i \in (snapshot'[s].from + 1)..End(s) : At(s, i)' = At(s, i)]_vars

\* There is an order of all commands, each between its question and its answer, that explains every outcome.
\* `open` are the commands that were asked, or their outcomes where they have a place in the order.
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

\* Keys depend on the lease that they name; the newest change of a key that is remembered is how it is now.
TheStoreIsSound ==
  \A s \in Servers :
    LET store == machine[s].store IN
    /\ \A key \in DOMAIN store.keys :
         LET lease == store.keys[key].lease
         IN lease # 0 => lease \in DOMAIN store.leases /\ key \in store.leases[lease].keys
    /\ \A lease \in DOMAIN store.leases : \A key \in store.leases[lease].keys : store.keys[key].lease = lease
    /\ \A i \in 1..Len(store.history) : \A key \in DOMAIN store.history[i] :
         \/ store.history[i][key].after = Lookup(store.keys, key)
         \/ \E later \in (i + 1)..Len(store.history) :
              key \in DOMAIN store.history[later] /\ store.history[later][key].before = store.history[i][key].after

\* The order of keys, in a check.
Listed == <<"k", "l", "m">>
Place(key) == CHOOSE i \in 0..Len(Listed) : IF i = 0 THEN key = "" ELSE Listed[i] = key
BetweenListed(f, from, to) ==
  [key \in {key \in DOMAIN f : Place(from) <= Place(key) /\ Place(key) < Place(to)} |-> f[key]]

\* With two time-outs at most two servers stand for election; it does not matter which two.
TwoStand == role[NumServers] = Follower

\* A way to keep a check small: one server leads in odd terms, another in even ones, as in figure 8 of the paper.
Rivals == \A s \in Servers : role[s] # Follower => s = IF term[s] % 2 = 1 THEN 1 ELSE 2

\* While two servers believe that they lead, somebody writes, is answered, and somebody reads.
InTurn ==
  /\ history # <<>> => role[1] = Leader /\ role[2] = Leader
  /\ \A i \in 1..Len(history) : history[i].asks = (i % 2 = 1) /\ history[i].command.reads = (i > 2)

\* While the first client waits, others are answered, and it is forgotten.
OthersFirst ==
  \A i \in 1..Len(history) : history[i].client - NumServers = <<1, 2, 2, 3, 3, 1>>[i]

\* Whom a leader has heard is answered, while that leads on.
IsHeard(c, s) == role[s] = Leader /\ \E i \in 1..Len(All(s)) : All(s)[i].request.client = c
                                                            /\ All(s)[i].request.number = number[c]
EveryoneIsAnswered ==
  \A c \in Clients, s \in Servers : pc[c] = "answer" /\ IsHeard(c, s) ~> pc[c] = "idle" \/ role[s] # Leader
==============================================================================
