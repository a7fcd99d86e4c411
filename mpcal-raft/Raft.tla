-------------------------------- MODULE Raft --------------------------------
(***************************************************************************)
(* Raft for any state machine, following the paper and Ongaro's thesis.    *)
(* raftkv.tla imports this library, and states and checks its properties.  *)
(*                                                                         *)
(* The servers elect a leader, which appends client commands to its log    *)
(* and replicates them.  An entry is committed once a majority has it on   *)
(* disk, and every server applies committed entries in log order.  The     *)
(* leader serves reads without a log entry, either after a majority has    *)
(* confirmed that it is still the leader (ReadIndex) or under a lease.     *)
(*                                                                         *)
(* A follower forwards its clients' requests to the leader, and answers    *)
(* them itself once it has applied the entry or the read index.            *)
(*                                                                         *)
(* Each step is one critical section: a message, a timeout, a batch of     *)
(* requests, a disk write, or a batch of applied entries.  Servers crash   *)
(* between steps, and may lose their disk or return to an old copy of it.  *)
(*                                                                         *)
(* The log also holds the configuration, whose voters change by one server *)
(* at a time.  It binds each member to the identity of one disk, and only  *)
(* that disk's votes and acknowledgements count.                           *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  \* The id of no server, which is 0.
  Nobody,
  \* The initial state machine, and the request in an entry that has no client. A request has at least the fields
  \* `client`, `number` and `command`, and `command.reads` is TRUE if it needs no log entry.
  NewMachine, NoRequest,
  \* ApplyAll(machine, index, entries) is the state machine after `entries`, the first of which is log entry `index`.
  ApplyAll(_, _, _),
  \* AnswerFor(machine, index, request) is the reply to an applied write, and ReadFor the reply to a read. `machine`
  \* has applied entry `index`. A reply has at least the field `client`.
  AnswerFor(_, _, _), ReadFor(_, _, _),
  NumServers,
  NumClients,
  PreVote,    \* TRUE if a candidate runs a pre-vote round before it increments its term
  LeaseReads, \* TRUE if the leader may serve reads under a lease, without a heartbeat round
  Window,     \* the maximum number of unacknowledged entries in flight to one follower
  Batch,      \* the maximum number of entries applied in one step
  Keep,       \* the number of applied entries that compaction retains; it runs at twice this number
  \* The same three limits in bytes. One entry may exceed the first two.
  WindowBytes, BatchBytes, KeepBytes,
  \* For model checking only. Channels hold `Capacity` messages, and lose some if `Lossy`. A lost disk is empty
  \* afterwards if `Wipes`, and otherwise an old copy. The first `Founders` servers are the initial members, and know
  \* each other's disks if `Founded`. Followers forward requests if `Forwarding`. `Operations` and `Beats` are the
  \* choices of the mapping macros `Wanted` and `Beat`.
  Capacity, Lossy, Wipes, Founders, Founded, Forwarding, Operations, Beats

ASSUME NumServers > 0 /\ NumClients >= 0 /\ Window > 0 /\ Batch > 0 /\ Keep >= 0
ASSUME WindowBytes > 0 /\ BatchBytes > 0 /\ KeepBytes >= 0

Servers == 1..NumServers
Clients == (NumServers + 1)..(NumServers + NumClients)

\* Server roles. A halted server has been removed, or has found that its disk and the cluster's disagree.
Follower == "follower"
Candidate == "candidate"
Leader == "leader"
Halted == "halted"

\* The reasons for halting.
Dismissed == "dismissed"
OtherDisk == "other-disk"
OldCopy == "old-copy"
OtherCluster == "other-cluster"
LostCommit == "lost-commit"

\* The operations that an operator can request. A server that is added with `AddVoter` is a learner until it has caught
\* up. `Describe` changes a member's details, such as its address.
AddVoter == "add-voter"
AddLearner == "add-learner"
Promote == "promote"
Remove == "remove"
Describe == "describe"
MoveLeader == "move-leader"

\* Message kinds. `Vote` is the response to `RequestVote`, and `Appended` the response to `AppendEntries` and
\* `InstallSnapshot`. `Forward` and `Propose` take requests of clients and operators to the leader, and `Committed`
\* tells their sender the commit index. A server without a leader sends `Hello`, and learns from the response `Standing`
\* what its peers know about it. `Redirect` tells a client the leader.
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

\* The value of the function `f` at `x`, or 0 outside its domain.
Reached(f, x) == IF x \in DOMAIN f THEN f[x] ELSE 0
NoneReached == [x \in {} |-> 0]

IsQuorum(servers, members) == 2 * Cardinality(servers \cap members) > Cardinality(members)

\* The greatest value that a quorum of `members` has reached, where `reached` maps each server to an index or a round.
ByQuorum(reached, members) ==
  LET Has(n) == IsQuorum({s \in members : reached[s] >= n}, members)
      all == {reached[s] : s \in members}
  IN CHOOSE n \in all : Has(n) /\ \A other \in all : Has(other) => other <= n

\* The identity of a disk, the server that owns it, and the identity that this server gives to a cluster without one.
\* @typeAlias: identity = { server: Int, disk: Int, cluster: Int };
\* @type: $identity;
NoIdentity == [server |-> Nobody, disk |-> 0, cluster |-> 0]

\* A configuration, and the index of the entry that holds it. A member that is not a voter is a learner, which becomes a
\* voter by itself if it `promotes`. A member's `disk` is 0 until a leader has reached it. Its `details` are for the
\* surrounding program. `retired` holds the disks of removed members.
\* @typeAlias: member = { disk: Int, promotes: Bool, details: Str };
\* @typeAlias: configuration =
\*   { index: Int, cluster: Int, voters: Set(Int), members: Int -> $member, retired: Set(Int) };
NewMember == [disk |-> 0, promotes |-> FALSE, details |-> ""]
\* @type: $configuration;
NoConfiguration == [index |-> 0, cluster |-> 0, voters |-> {}, members |-> [s \in {} |-> NewMember], retired |-> {}]

DiskOf(configuration, s) == IF s \in DOMAIN configuration.members THEN configuration.members[s].disk ELSE 0

\* TRUE if the vote of server `s` with the given disk counts. In the election that founds a cluster, any disk does.
Counts(configuration, s, disk) ==
  /\ s \in configuration.voters
  /\ DiskOf(configuration, s) = disk \/ (DiskOf(configuration, s) = 0 /\ configuration.index = 0)

\* The configuration with the members in the domain of `disks` bound to those disks.
Bound(configuration, disks) ==
  [configuration EXCEPT
     !.members = [s \in DOMAIN disks |-> [configuration.members[s] EXCEPT !.disk = disks[s]]] @@ @,
     !.retired = @ \ {disks[s] : s \in DOMAIN disks}]

\* The committed index that each bound member's disk holds, given the index that each member has `reached`.
Holdings(configuration, reached, commit) ==
  LET bound == {s \in DOMAIN configuration.members : DiskOf(configuration, s) # 0}
  IN [disk \in {DiskOf(configuration, s) : s \in bound} |->
        Min(commit, reached[CHOOSE s \in bound : DiskOf(configuration, s) = disk])]

\* The server among `servers` that has reached the greatest index.
Best(reached, servers) == CHOOSE s \in servers : \A other \in servers : reached[other] <= reached[s]

\* An operator's request. It applies only to the configuration with the index `base`, unless that is 0.
\* @typeAlias: order = { operation: Str, server: Int, details: Str, base: Int };
\* @type: (Str, Int) => $order;
NewOrder(operation, server) == [operation |-> operation, server |-> server, details |-> "", base |-> 0]

\* The configuration after an operator's `order`.
\* @type: ($configuration, $order) => $configuration;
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

\* Log access by absolute index. A snapshot holds the state machine after entry `index`. The log starts after entry
\* `from`, which may precede `index`. The snapshot's `term`, `end` and `configuration` are those of entry `from`.
\*
\* An entry's `origin` is the server that answers its request, and its `end` is the total size of all entries up to it.
\* Its `change` is empty, or holds a new configuration.
Last(snapshot, log) == snapshot.from + Len(log)
TermAt(snapshot, log, index) == IF index = snapshot.from THEN snapshot.term ELSE log[index - snapshot.from].term
LastTerm(snapshot, log) == TermAt(snapshot, log, Last(snapshot, log))
EndAt(snapshot, log, index) == IF index = snapshot.from THEN snapshot.end ELSE log[index - snapshot.from].end
Entries(snapshot, log, from, to) == SubSeq(log, from - snapshot.from, to - snapshot.from)

\* The greatest index from `low` to `high` at which the log ends within `limit` bytes, or else `low`.
RECURSIVE Within(_, _, _, _, _)
Within(snapshot, log, low, high, limit) ==
  IF low >= high \/ EndAt(snapshot, log, high) <= limit THEN high
  ELSE LET middle == (low + high) \div 2
       IN IF EndAt(snapshot, log, middle + 1) <= limit THEN Within(snapshot, log, middle + 1, high, limit)
          ELSE Within(snapshot, log, low, middle, limit)

\* The last index of a batch that follows `index`, ends by `last`, and has at most `count` entries and `bytes` bytes.
BatchEnd(snapshot, log, index, last, count, bytes) ==
  IF index < snapshot.from \/ index >= last THEN index
  ELSE Within(snapshot, log, index + 1, Min(last, index + count), EndAt(snapshot, log, index) + bytes)

\* The newest among `configuration` and those in `entries`.
IsChange(entry) == entry.change # <<>>
Newest(configuration, entries) ==
  LET changes == SelectSeq(entries, IsChange)
  IN IF changes = <<>> \/ changes[Len(changes)].change[1].index < configuration.index THEN configuration
     ELSE changes[Len(changes)].change[1]
ConfigurationAt(snapshot, log, index) ==
  Newest(snapshot.configuration, Entries(snapshot, log, snapshot.from + 1, index))

\* TRUE if the log already contains `entries`, starting after `index`.
Holds(snapshot, log, index, entries) ==
  /\ index + Len(entries) <= Last(snapshot, log)
  /\ \A i \in 1..Len(entries) : log[index - snapshot.from + i].term = entries[i].term

\* TRUE if a leader's log, in which `entries` follow entry `previous` of term `previousTerm`, differs from this log at or
\* before the index `committed`. By log matching, the last index that both show decides. Terms never decrease along a log,
\* which bounds those of the entries that only one side shows.
Contradicts(snapshot, log, committed, previous, previousTerm, entries) ==
  LET index == Min(Min(committed, Last(snapshot, log)), previous + Len(entries))
  IN IF index < previous THEN previousTerm < TermAt(snapshot, log, index)
     ELSE LET theirs == IF index = previous THEN previousTerm ELSE entries[index - previous].term
          IN IF index < snapshot.from THEN theirs > snapshot.term ELSE theirs # TermAt(snapshot, log, index)

\* Landmarks are the terms of the committed entries on both sides of each change of term. They outlive compaction, so
\* that a member which has been away can compare its log with the leader's before a snapshot replaces it. `held` maps a
\* landmark's negated index to its term, because the released messages and files have no other place for it.
IsLandmark(key) == key < 0
MaxLandmarks == 16

\* `held` with only the first landmarks beyond each disk's index. None remain while all members keep up.
Pruned(held) ==
  LET IsNeededBy(key, disk) ==
        /\ -key > held[disk]
        /\ Cardinality({other \in DOMAIN held : held[disk] < -other /\ other > key}) < MaxLandmarks
      kept == {key \in DOMAIN held :
                 IsLandmark(key) => \E disk \in DOMAIN held : ~IsLandmark(disk) /\ IsNeededBy(key, disk)}
  IN [key \in kept |-> held[key]]

\* `held` with the landmarks of the committed entries after `from`, up to `to`.
WithLandmarks(held, snapshot, log, from, to) ==
  LET starts == {i \in (from + 1)..to : TermAt(snapshot, log, i) # TermAt(snapshot, log, i - 1)}
      keys == {-i : i \in starts} \cup {1 - i : i \in starts \ {1}}
  IN Pruned([key \in keys |-> TermAt(snapshot, log, -key)] @@ held)

\* `held` merged with the disks and landmarks in `known`. A landmark beyond the entry `applied` is left out, because it
\* would not describe this server's own history.
Merged(held, known, applied) ==
  LET keys == {key \in DOMAIN known : -key <= applied} \cup {key \in DOMAIN held : IsLandmark(key)}
  IN Pruned([key \in keys |-> Max(Reached(known, key), Reached(held, key))])

\* TRUE if a log that ends at `last` reaches every index that `held` shows to be committed. A shorter one could win an
\* election only after a majority has lost data, and would then replace the entries that other members still have.
Covers(last, held) == \A key \in DOMAIN held : IsLandmark(key) \/ held[key] <= last

\* TRUE if the leader of `term` reports the index `reported`, although it has earlier reported the greater index `known`.
\* Links are FIFO, so this is a second leader of that term, elected by an old copy that has forgotten its vote. Its
\* entries cannot be told from the first leader's by their terms.
Regresses(snapshot, log, term, known, reported) ==
  /\ reported < known /\ snapshot.from <= known /\ known <= Last(snapshot, log)
  /\ term = TermAt(snapshot, log, known)

\* TRUE if the leader that has sent `m` lacks an entry that the server with the given variables knows to be committed.
\* A snapshot travels outside the order of the link, so a commit index that comes from one is no evidence.
HasLostCommit(m, snapshot, log, commit, held, disk) ==
  LET committed == Max(commit, Reached(held, disk))
  IN IF m.kind = InstallSnapshot THEN Contradicts(snapshot, log, committed, m.snapshot.index, m.snapshot.term, <<>>)
     ELSE \/ Contradicts(snapshot, log, committed, m.previous, m.previousTerm, m.entries)
          \/ \E key \in DOMAIN m.held : /\ IsLandmark(key)
                                        /\ \/ Reached(held, key) \notin {0, m.held[key]}
                                           \/ Contradicts(snapshot, log, committed, -key, m.held[key], <<>>)
          \/ commit > snapshot.index /\ Regresses(snapshot, log, m.term, commit, m.commit)
          \/ Reached(m.held, disk) > 0 /\ Regresses(snapshot, log, m.term, Reached(held, disk), Reached(m.held, disk))

\* The cluster to which a server belongs for good, or 0. A restarted server may have applied nothing, but the entry that
\* founded its cluster is committed if its disk has `held` any committed entry.
ClusterOf(settled, configuration, held, disk) ==
  IF settled.cluster = 0 /\ Reached(held, disk) > 0 THEN configuration.cluster ELSE settled.cluster

\* The commit index of a server which knew `commit`, and learns that the leader of `term` had committed `index`. An
\* entry of that term shows that the log is the same as that leader's up to the entry.
Learned(snapshot, log, commit, index, term) ==
  LET known == Min(index, Last(snapshot, log))
  IN IF known > commit /\ TermAt(snapshot, log, known) = term THEN known ELSE commit

\* Group commit. While the leader has few unstable entries `fresh`, it holds them back until it has applied its earlier
\* entries. They then share one message and one fsync, and the replies to the earlier entries do not wait for that
\* fsync. Nothing is held back before the index `change` is applied, because that entry may change the quorum. A
\* `Window` below 16 turns group commit off.
IsFew(fresh) ==
  /\ Len(fresh) < Window \div 8
  /\ IF fresh = <<>> THEN TRUE ELSE fresh[Len(fresh)].end - fresh[1].end < WindowBytes \div 8
IsHeldBack(snapshot, log, fresh, applied, change) ==
  IsFew(fresh) /\ change <= applied /\ applied < Last(snapshot, log)

\* @typeAlias: snapshot = { index: Int, machine: m, from: Int, term: Int, end: Int, configuration: $configuration };
\* @type: $snapshot;
NoSnapshot ==
  [index |-> 0, machine |-> NewMachine, from |-> 0, term |-> 0, end |-> 0, configuration |-> NoConfiguration]

\* The snapshot adjusted for a log that starts after entry `from`.
Behind(snapshot, log, from) ==
  [snapshot EXCEPT !.from = from, !.term = TermAt(snapshot, log, from), !.end = EndAt(snapshot, log, from),
                   !.configuration = ConfigurationAt(snapshot, log, from)]

\* The progress of the state machine: the index and term of the last applied entry, and the commit index.
\* @typeAlias: mark = { index: Int, term: Int, commit: Int };
\* @type: $mark;
NoMark == [index |-> 0, term |-> 0, commit |-> 0]

\* A request in a batch. A follower `forwards` it, or else redirects its client. Its `end` is the total size of the
\* batch's writes up to it.
IsRead(submission) == submission.request.command.reads
IsWrite(submission) == ~submission.request.command.reads
IsForwarded(submission) == submission.forwards
IsRedirected(submission) == ~submission.forwards

\* The reply of a follower that does not forward a request.
RedirectFor(request, leader) ==
  [kind |-> Redirect, client |-> request.client, number |-> request.number, leader |-> leader]

(*
--mpcal Raft {
  \* The receiving side of the network: one FIFO link per sender, on which later messages may overtake a snapshot.
  mapping macro Inbox {
    read {
      with (from \in {s \in Servers : $variable[s] # <<>>};
            link = $variable[from];
            i \in {i \in 1..Len(link) : \A j \in 1..(i - 1) : link[j].message.kind = InstallSnapshot}) {
        $variable[from] := SubSeq(link, 1, i - 1) \o SubSeq(link, i + 1, Len(link));
        yield link[i];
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
                 IF /\ to \in (DOMAIN $value) \ lost /\ from = $value[to].message.from
                    /\ Len($variable[to][from]) < Capacity
                 THEN Append($variable[to][from], $value[to])
                 ELSE $variable[to][from]]];
      };
    }
  }

  \* The receiving side of a server's queue of client requests. A read takes all of them as a batch. Each has size 1.
  mapping macro Submitted {
    read {
      await $variable # <<>>;
      with (all = $variable) {
        $variable := <<>>;
        yield [i \in 1..Len(all) |-> [request |-> all[i], forwards |-> Forwarding, end |-> i]];
      };
    }
    write {
      assert FALSE;
    }
  }

  \* The sending side of that queue. A request may be lost.
  mapping macro Queued {
    read {
      assert FALSE;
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

  \* An event like those of `Sometimes`: a heartbeat, which is regular (TRUE) or early (FALSE). In a deployment, a write
  \* schedules (TRUE) or cancels (FALSE) an early one.
  mapping macro Beat {
    read {
      await $variable > 0;
      $variable := $variable - 1;
      with (regular \in Beats) {
        yield regular;
      };
    }
    write {
      skip;
    }
  }

  \* An operator's request to change the membership or the leader.
  mapping macro Wanted {
    read {
      await $variable > 0;
      $variable := $variable - 1;
      with (operation \in Operations; server \in Servers) {
        yield NewOrder(operation, server);
      };
    }
    write {
      assert FALSE;
    }
  }

  \* The source of a new identity for an empty disk, and of the initial configuration. The variable counts the disks
  \* that each server has had.
  mapping macro Origin {
    read {
      with (disk = self + NumServers * $variable[self];
            bound = Founded /\ $variable[self] = 0;
            founders = IF self <= Founders THEN 1..Founders ELSE {}) {
        $variable[self] := $variable[self] + 1;
        yield [identity |-> [server |-> self, disk |-> disk, cluster |-> disk],
               configuration |-> [index |-> 0, cluster |-> IF bound THEN 1 ELSE 0, voters |-> founders, retired |-> {},
                                  members |-> [s \in founders |-> [NewMember EXCEPT !.disk = IF bound THEN s ELSE 0]]]];
      };
    }
    write {
      assert FALSE;
    }
  }

  \* A server's record of its progress. It is written without waiting for the disk, so a crash may lose it.
  mapping macro Marked {
    read {
      with (mark \in {NoMark, $variable[self]}) {
        yield mark;
      };
    }
    write {
      yield [$variable EXCEPT ![self] = [$value EXCEPT !.commit = 0]];
    }
  }

  \* The reason for which each server has halted.
  mapping macro Reported {
    read {
      assert FALSE;
    }
    write {
      yield (self :> $value) @@ $variable;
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

  \* Sends each server its message, in an envelope with the identities of this server's cluster and disk. The envelope
  \* also says what this server knows about the recipient: its disk, and an index that this disk has held. That index
  \* is committed, or was acknowledged in the message's term. A greeting and its response have no term.
  macro Send(messages) {
    with (outgoing = messages) {
      send := [peer \in DOMAIN outgoing |->
                 [message |-> outgoing[peer], disk |-> identity.disk,
                  cluster |-> IF role = Leader THEN configuration.cluster
                              ELSE ClusterOf(settled, configuration, held, identity.disk),
                  yourDisk |-> DiskOf(configuration, peer),
                  yourIndex |-> Max(Reached(held, DiskOf(configuration, peer)),
                                    IF outgoing[peer].term = 0 THEN 0 ELSE Reached(match, peer))]];
    };
  }

  \* Sends each server in `to` as many entries as its window allows. With no entries to send, the message is a
  \* heartbeat. A server that needs compacted entries gets the snapshot instead. `next` advances without waiting for a
  \* response (pipelining).
  macro Replicate(to) {
    with (all = log \o fresh;
          upTo = [s \in to |-> BatchEnd(snapshot, all, match[s], Last(snapshot, all), Window, WindowBytes)]) {
      Send([s \in to |->
              IF next[s] <= snapshot.from
              THEN [kind |-> InstallSnapshot, from |-> self, term |-> term, round |-> round,
                    snapshot |-> Behind(snapshot, all, snapshot.index)]
              ELSE [kind |-> AppendEntries, from |-> self, term |-> term, previous |-> next[s] - 1,
                    previousTerm |-> TermAt(snapshot, all, next[s] - 1),
                    entries |-> Entries(snapshot, all, next[s], upTo[s]), commit |-> commit, round |-> round,
                    held |-> held]]);
      next := [s \in DOMAIN next |-> IF s \notin to THEN next[s]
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

  \* Requests votes: a pre-vote if `ballot` is greater than `term`, and a real election if they are equal. `isTransfer`
  \* marks an election for a leadership transfer, which overrides lease promises. The wire format calls it `inSpite`.
  macro RequestVotes(isTransfer) {
    votes := [s \in {self} \cap configuration.voters |-> identity.disk];
    Send([s \in configuration.voters \ {self} |->
            [kind |-> RequestVote, from |-> self, term |-> term, ballot |-> ballot, inSpite |-> isTransfer,
             last |-> Last(snapshot, log), lastTerm |-> LastTerm(snapshot, log)]]);
  }

  macro StartElection(isTransfer) {
    role := Candidate;
    leader := Nobody;
    term := term + 1;
    ballot := term;
    vote := self;
    RequestVotes(isTransfer);
  }

  \* Appends an entry without a request, which holds `change`. A new configuration takes effect at once.
  macro AppendChange(change) {
    with (all = log \o fresh;
          index = Last(snapshot, all) + 1;
          entry = [term |-> term, request |-> NoRequest, origin |-> Nobody, end |-> EndAt(snapshot, all, index - 1),
                   change |-> IF change = <<>> THEN <<>> ELSE <<[change[1] EXCEPT !.index = index]>>]) {
      fresh := Append(fresh, entry);
      configuration := Newest(configuration, <<entry>>);
      with (others = (DOMAIN configuration.members) \ {self}) {
        next := [s \in others |-> IF s \in DOMAIN next THEN next[s] ELSE index];
        match := [s \in others |-> Reached(match, s)];
        heard := [s \in others |-> Reached(heard, s)];
        resent := [s \in others |-> IF s \in DOMAIN resent THEN resent[s] ELSE round];
        Replicate(others);
      };
    };
  }

  \* Becomes the leader and appends an entry, whose commit also commits the entries of earlier terms. The first leader
  \* uses this entry to give the cluster its identity, and to bind the members that have elected it.
  macro BecomeLeader() {
    role := Leader;
    leader := self;
    quorum := TRUE;
    first := Last(snapshot, log) + 1;
    silent := (DOMAIN configuration.members) \ ((DOMAIN votes) \cup {self});
    with (founded = [Bound(configuration, votes) EXCEPT !.cluster = IF @ = 0 THEN identity.cluster ELSE @]) {
      AppendChange(IF founded = configuration THEN <<>> ELSE <<founded>>);
    };
  }

  \* Becomes a follower without a leader. A deposed leader persists its unstable entries, which it may have sent.
  macro StepDown() {
    if (role = Leader) {
      election := TRUE;
      log := log \o fresh;
      fresh := <<>> || handing := FALSE || heir := Nobody || active := {} || silent := {};
      next := NoneReached || match := NoneReached || heard := NoneReached || resent := NoneReached;
    };
    role := Follower;
    leader := Nobody;
    reads := <<>>;
  }

  \* Steps down to follower in a newer term.
  macro UpdateTerm(newer) {
    term := newer;
    vote := Nobody;
    StepDown();
  }

  macro Halt(reason) {
    StepDown();
    role := Halted;
    election := TRUE;
    fate := reason;
  }

  \* Advances the commit index to the greatest index that a quorum has on disk. The leader counts only its own persisted
  \* entries. Only an entry of the current term is committed by counting replicas, because an election could still
  \* overwrite an entry of an earlier term (figure 8 of the paper).
  macro Commit() {
    with (all = log \o fresh;
          index = ByQuorum((self :> Last(snapshot, log)) @@ match, configuration.voters)) {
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
                    /\ m.term = term /\ configuration.voters # {} /\ Covers(m.last, held)
                    /\ IF m.ballot > term THEN leader = Nobody ELSE vote \in {Nobody, m.from}
                    /\ free \/ m.inSpite) {
      if (granted /\ m.ballot = term) {
        vote := m.from;
        election := TRUE;
      };
      \* A rejection is sent only to a candidate with a stale term, which learns the current term from it.
      if (granted \/ m.term < term) {
        Send(m.from :> [kind |-> Vote, from |-> self, term |-> term, ballot |-> m.ballot, granted |-> granted]);
      };
    };
  }

  \* Counts a vote or pre-vote. The comparison of terms keeps a pre-vote, granted in the previous term, from being
  \* counted as a vote.
  macro HandleVote(m, disk) {
    if (role = Candidate /\ m.granted /\ m.term = term /\ m.ballot = ballot /\ Counts(configuration, m.from, disk)) {
      votes := (m.from :> disk) @@ votes;
      if (IsQuorum(DOMAIN votes, configuration.voters)) {
        if (ballot > term) {
          StartElection(FALSE);
        } else {
          BecomeLeader();
        };
      };
    };
  }

  macro FollowLeader(m) {
    role := Follower;
    if (leader # m.from) {
      leader := m.from;
    };
    election := TRUE;
    if (LeaseReads) {
      promise := m.from;
    };
  }

  \* Assigns `held` only if that changes it, because each assignment costs a disk write.
  macro SetHeld(value) {
    with (updated = value) {
      if (updated # held) {
        held := updated;
      };
    };
  }

  \* Records the committed index that each member's disk is known to have held, so that an old copy can be recognized.
  macro Witness(indices) {
    with (known = indices) {
      if (known # held /\ \E key \in DOMAIN known : -key <= applied /\ known[key] > Reached(held, key)) {
        SetHeld(Merged(held, known, applied));
      };
    };
  }

  \* `fits` is the consistency check on prevLogIndex (`previous`) and prevLogTerm. If it fails, the response's `index`
  \* is a hint: the leader should resume after that entry. A round of an earlier term is not echoed, because the same
  \* server may lead the current term.
  macro HandleAppendEntries(m) {
    with (fits = /\ m.term = term /\ m.previous >= snapshot.from /\ m.previous <= Last(snapshot, log)
                 /\ TermAt(snapshot, log, m.previous) = m.previousTerm;
          until = m.previous + Len(m.entries)) {
      if (m.term = term) {
        FollowLeader(m);
        Witness(m.held);
      };
      if (fits) {
        if (~Holds(snapshot, log, m.previous, m.entries)) {
          log := Entries(snapshot, log, snapshot.from + 1, m.previous) \o m.entries;
          if (configuration.index > m.previous) {
            configuration := Newest(snapshot.configuration, log);
          } else if (\E i \in 1..Len(m.entries) : IsChange(m.entries[i])) {
            configuration := Newest(configuration, m.entries);
          };
        };
        commit := Max(commit, Min(m.commit, until));
      };
      Send(m.from :> [kind |-> Appended, from |-> self, term |-> term, fits |-> fits,
                      round |-> IF m.term = term THEN m.round ELSE -1,
                      index |-> IF fits THEN until
                                ELSE IF m.previous > Last(snapshot, log) THEN Last(snapshot, log) ELSE commit]);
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
        settled := m.snapshot.configuration;
        configuration := Newest(settled, log);
        mark := [index |-> applied, term |-> m.snapshot.term, commit |-> commit];
      };
      Send(m.from :> [kind |-> Appended, from |-> self, term |-> term, fits |-> TRUE, round |-> m.round,
                      index |-> m.snapshot.index]);
    };
  }

  \* Tells the target of a leadership transfer to start an election, once its log is complete.
  macro SendTimeoutNow() {
    if (match[heir] = Last(snapshot, log \o fresh)) {
      handing := TRUE;
      Send(heir :> [kind |-> TimeoutNow, from |-> self, term |-> term]);
    };
  }

  \* Begins a leadership transfer. The leader takes no requests until its next quorum check, so that `to` catches up.
  macro TransferLeadership(to) {
    heir := to;
    quorum := TRUE;
    SendTimeoutNow();
  }

  \* Carries out an operator's request, or drops it. A change waits until the previous change and an entry of the
  \* current term are committed, so that the voters of any two leaders differ by at most one server. A learner becomes a
  \* voter only when it has caught up, and a voter is removed only if a quorum of the others responds.
  macro HandleOrder(order) {
    with (s = order.server; rest = configuration.voters \ {order.server}) {
      if (role = Leader /\ self \in configuration.voters /\ heir = Nobody
          /\ order.base \in {0, configuration.index}) {
        if (order.operation = MoveLeader) {
          if (s \in configuration.voters \ {self}) {
            TransferLeadership(s);
          };
        } else if (/\ commit >= Max(first, configuration.index)
                   /\ (s \in DOMAIN configuration.members) = (order.operation \notin {AddVoter, AddLearner})
                   /\ order.operation = Promote =>
                        /\ s \notin configuration.voters \cup silent /\ DiskOf(configuration, s) # 0
                        /\ match[s] >= Max(first, commit - Window)
                   /\ order.operation = Remove =>
                        IsQuorum({v \in rest \ silent : DiskOf(configuration, v) # 0}, rest)) {
          if (s \notin DOMAIN configuration.members) {
            BeginRound();
          };
          AppendChange(<<Reconfigured(configuration, order)>>);
        };
      };
    };
  }

  \* Handles the response to `AppendEntries` or `InstallSnapshot`. A follower that rejects one message also rejects all
  \* messages pipelined behind it. To retransmit only once, the leader starts a new round and ignores rejections from
  \* earlier rounds. Links are FIFO, so only a rejection from that round or a later one means that the retransmission
  \* failed.
  macro HandleAppended(m) {
    heard[m.from] := Max(heard[m.from], m.round);
    active := active \cup {m.from} || silent := silent \ {m.from};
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
    with (all = log \o fresh) {
      if (\/ next[m.from] <= snapshot.from
          \/ m.fits /\ match[m.from] < snapshot.from
          \/ /\ next[m.from] <= BatchEnd(snapshot, all, match[m.from], Last(snapshot, all), Window, WindowBytes)
             /\ ~m.fits \/ ~IsFew(fresh) \/ next[m.from] <= Last(snapshot, log)) {
        Replicate({m.from});
      };
    };
    if (heir = m.from) {
      SendTimeoutNow();
    } else if (configuration.members[m.from].promotes) {
      HandleOrder(NewOrder(Promote, m.from));
    };
  }

  \* Handles a batch of client requests that the server `origin` will answer. Writes become log entries. Reads use the
  \* ReadIndex protocol: they wait until a quorum confirms a new heartbeat round. `leads` means that the leader holds a
  \* lease, so no other leader can have committed anything and no round is needed.
  macro HandleRequests(batch, origin) {
    with (writes = SelectSeq(batch, IsWrite);
          gets = SelectSeq(batch, IsRead);
          end = IF fresh = <<>> THEN EndAt(snapshot, log, Last(snapshot, log)) ELSE fresh[Len(fresh)].end;
          leads = ~handing /\ IsQuorum({self} \cup promised, configuration.voters)) {
      fresh := fresh \o [i \in 1..Len(writes) |->
                                 [term |-> term, request |-> writes[i].request, origin |-> origin,
                                  end |-> end + writes[i].end, change |-> <<>>]];
      if (gets # <<>>) {
        if (~leads) {
          BeginRound();
        };
        reads := Append(reads, [round |-> IF leads THEN 0 ELSE round, from |-> Max(commit, first), origin |-> origin,
                                requests |-> [i \in 1..Len(gets) |-> gets[i].request]]);
      };
      if (writes # <<>> /\ (gets = <<>> \/ leads) /\ IsFew(fresh)) {
        \* A later step sends the entries. If they are held back for long, an early heartbeat does.
        if (IsHeldBack(snapshot, log, fresh, applied, Max(first, configuration.index))) {
          heartbeat := TRUE;
        };
      } else if (writes # <<>> \/ ~leads) {
        Replicate(DOMAIN next);
      };
    };
  }

  \* Passes a follower's batch of client requests on to the leader, or redirects their clients. Without a leader the
  \* requests are dropped, and their clients retry.
  macro ForwardRequests(batch) {
    with (forwarded = SelectSeq(batch, IsForwarded); redirected = SelectSeq(batch, IsRedirected)) {
      if (forwarded # <<>> /\ leader # Nobody) {
        Send(leader :> [kind |-> Forward, from |-> self, term |-> term, batch |-> forwarded]);
      };
      if (redirected # <<>>) {
        answer := [i \in 1..Len(redirected) |-> RedirectFor(redirected[i].request, leader)];
      };
    };
  }

  \* Handles the leader's commit index, which is also the read index of the forwarded reads that come with it. The reads
  \* make the round trip so that a restarted follower cannot take the index for that of later reads.
  macro HandleCommitted(m) {
    if (role = Follower /\ m.term = term) {
      commit := Learned(snapshot, log, commit, m.index, term);
      if (m.requests # <<>>) {
        reads := Append(reads, [round |-> 0, from |-> m.index, origin |-> self, requests |-> m.requests]);
      };
    };
  }

  \* Binds a member to a disk that responds, and ignores any other disk. Binding waits like any change of the
  \* configuration, so that no two leaders can rely on different disks of one member. Adding a member begins a round,
  \* because an earlier response may come from a removed server that had the same id.
  \*
  \* A learner that returns with a retired disk catches up before it is bound. Until its log has the entry that adds it,
  \* a lagging peer can still dismiss it, and the binding would then lock out the server that replaces it.
  macro HandleResponse(m, disk) {
    if (m.term = term /\ m.from \in DOMAIN next) {
      with (unbound = DiskOf(configuration, m.from) = 0 /\ m.round >= resent[m.from];
            returning = unbound /\ m.from \notin configuration.voters /\ disk \in configuration.retired) {
        if (/\ unbound /\ commit >= Max(first, configuration.index)
            /\ returning => m.fits /\ m.index >= configuration.index) {
          \* Any earlier acknowledgement may be from another disk.
          match[m.from] := 0;
          AppendChange(<<Bound(configuration, m.from :> disk)>>);
        };
        if (DiskOf(configuration, m.from) = disk \/ returning) {
          HandleAppended(m);
        };
      };
    };
  }

  \* Halts if a peer has applied this server's removal. A server does not halt when it applies its own removal, because
  \* a later entry may add it again. A new server that a running cluster has yet to add must not found another one.
  \* A leader keeps its voters even while its only entry is unstable, because `Commit` needs them.
  macro HandleStanding(theirs) {
    if (identity.disk \in theirs.retired /\ self \notin DOMAIN theirs.members /\ theirs.index >= configuration.index) {
      Halt(Dismissed);
    } else if (theirs.cluster # 0 /\ self \notin DOMAIN theirs.members /\ Last(snapshot, log \o fresh) = 0) {
      configuration := [configuration EXCEPT !.voters = {}];
    };
  }

  \* Starts an election for a leadership transfer. The successor of a removed leader may be the only voter.
  macro HandleTimeoutNow(m) {
    if (role = Follower /\ m.term = term) {
      StartElection(TRUE);
      if (configuration.voters = {self}) {
        BecomeLeader();
      };
    };
  }

  \* Handles a message from a server of this cluster, whose disk is `disk`.
  macro HandleMessage(m, disk) {
    if (m.term > term) {
      UpdateTerm(m.term);
    };
    if (m.kind = RequestVote) {
      HandleRequestVote(m);
    } else if (m.kind = Vote) {
      HandleVote(m, disk);
    } else if (m.kind = AppendEntries) {
      HandleAppendEntries(m);
    } else if (m.kind = Appended) {
      HandleResponse(m, disk);
    } else if (m.kind = InstallSnapshot) {
      HandleInstallSnapshot(m);
    } else if (m.kind = TimeoutNow) {
      HandleTimeoutNow(m);
    } else if (m.kind = Forward) {
      if (m.from \in DOMAIN next /\ heir = Nobody) {
        HandleRequests(m.batch, m.from);
      };
    } else if (m.kind = Propose) {
      HandleOrder(m.order);
    } else if (m.kind = Committed) {
      HandleCommitted(m);
    } else if (m.kind = Standing) {
      HandleStanding(m.configuration);
    };
  }

  \* Compares an envelope with this server's own state, and handles its message only if they agree. A peer may not have
  \* learned that this member was added again with a new disk, so a server that a leader has accepted ignores the peer's
  \* opinion of its disk. A leader lacks a committed entry only if other servers have lost data, and this server may
  \* then hold the last copy of that entry.
  macro Receive(envelope) {
    with (message = envelope.message; cluster = ClusterOf(settled, configuration, held, identity.disk)) {
      if (message.kind = Hello) {
        Send(message.from :>
               [kind |-> Standing, from |-> self, term |-> 0,
                configuration |-> [settled EXCEPT !.retired = IF message.from \in DOMAIN configuration.members THEN {} ELSE @]]);
      };
      if (envelope.cluster # cluster /\ envelope.cluster # 0 /\ cluster # 0) {
        strangers := strangers \cup {message.from};
        if (leader = Nobody /\ IsQuorum(strangers, configuration.voters)) {
          Halt(OtherCluster);
        };
      } else if (/\ envelope.yourDisk # identity.disk /\ envelope.yourDisk # 0 /\ leader = Nobody
                 /\ cluster = 0 \/ DiskOf(configuration, self) # identity.disk) {
        Halt(OtherDisk);
      } else if (/\ envelope.yourDisk = identity.disk /\ envelope.yourIndex > Last(snapshot, log)
                 /\ message.term = 0 \/ message.term >= term) {
        Halt(OldCopy);
      } else if (/\ message.term >= term /\ message.kind \in {AppendEntries, InstallSnapshot}
                 /\ HasLostCommit(message, snapshot, log \o fresh, commit, held, identity.disk)) {
        Halt(LostCommit);
      } else {
        if (message.from \in strangers) {
          strangers := strangers \ {message.from};
        };
        HandleMessage(message, envelope.disk);
      };
    };
  }

  \* Acts on an applied configuration: tells the removed members, and hands over if the leader itself is one of them.
  macro AnnounceRemovals(before) {
    Send([s \in (DOMAIN before.members) \ ((DOMAIN settled.members) \cup (DOMAIN configuration.members) \cup {self}) |->
            [kind |-> Standing, from |-> self, term |-> 0, configuration |-> settled]]);
    if (self \notin DOMAIN settled.members /\ self \notin DOMAIN configuration.members) {
      Replicate(DOMAIN next);
      Send(Best(match, configuration.voters) :> [kind |-> TimeoutNow, from |-> self, term |-> term]);
      Halt(Dismissed);
    };
  }

  \* A Raft server. The parameters `identity`, `term`, `vote`, `log`, `snapshot` and `held` are persistent. `leader`,
  \* `configuration`, `settled` and `machine`, the state machine, are volatile; they are parameters so that the
  \* surrounding program can read them. `configuration` is the last one in the log, which is in effect even if it is not
  \* committed, and `settled` is the last one that is applied.
  archetype Server(
    ref inbox[_],
    ref send,
    ref requests[_],
    ref answer,
    ref election,
    ref quorum,
    ref promise,
    ref promised,
    ref heartbeat,
    ref change,
    ref transfer,
    ref crash,
    ref loss,
    ref origin,
    ref mark,
    ref fate,
    ref identity,
    ref term,
    ref vote,
    ref log,
    ref snapshot,
    ref held,
    ref leader,
    ref configuration,
    ref settled,
    ref machine
  )
  variables
    role = Follower;
    \* The term for which this server is collecting votes: `term` + 1 during a pre-vote, and otherwise `term`.
    ballot = 0;
    \* The disk of each server that has granted its vote.
    votes = NoneReached;
    \* Leader only: the unstable entries, which follow `log` and may have been sent but are not yet on the leader's
    \* disk.
    fresh = <<>>;
    \* Leader only: nextIndex and matchIndex of each other member.
    next = NoneReached;
    match = NoneReached;
    \* Leader only: the index of the entry that began this term.
    first = 0;
    \* Leader only: the current heartbeat round, and the latest round that each follower has acknowledged.
    round = 0;
    heard = NoneReached;
    \* Leader only: the round of the latest retransmission to each follower, or else of the first transmission.
    resent = NoneReached;
    \* Leader only: the members that have responded since the last quorum check, and those that have not responded since
    \* the check before it.
    active = {};
    silent = {};
    \* Leader only: the target of the current leadership transfer. `handing` is TRUE once a target has been told
    \* to start an election, after which the lease must not be used.
    heir = Nobody;
    handing = FALSE;
    \* Pending batches of reads, each with the round that confirms it, its read index (`from`) and its `origin`.
    reads = <<>>;
    \* The servers whose last message came from another cluster.
    strangers = {};
    \* commitIndex and lastApplied.
    commit = 0;
    applied = 0;
  {
    start:
      role := Follower || leader := Nobody || ballot := 0 || votes := NoneReached || strangers := {};
      fresh := <<>> || reads := <<>> || handing := FALSE || heir := Nobody
      || active := {} || silent := {};
      next := NoneReached || match := NoneReached || heard := NoneReached || resent := NoneReached;
      if (identity = NoIdentity) {
        with (beginning = origin) {
          identity := beginning.identity;
          if (snapshot.configuration = NoConfiguration) {
            snapshot := [snapshot EXCEPT !.configuration = beginning.configuration];
          };
        };
      };
      round := 0 || first := 0 || machine := snapshot.machine;
      with (marked = mark) {
        commit := Learned(snapshot, log, snapshot.index, marked.index, marked.term) || applied := snapshot.index;
      };
      configuration := Newest(snapshot.configuration, log);
      settled := ConfigurationAt(snapshot, log, commit);
      mark := [index |-> applied, term |-> TermAt(snapshot, log, applied), commit |-> commit];

    serve:
      while (role # Halted) {
        either {
          \* Handle one message from another server.
          with (envelope = inbox[self]) {
            Receive(envelope);
          };
        } or {
          \* Election timeout: forget the leader, once any lease promise has expired. A voter then starts a pre-vote or an
          \* election. So does a voter whose removal is not yet committed, because no other log may be good enough.
          await role # Leader;
          await election;
          await promise;
          election := TRUE;
          StepDown();
          if (/\ \/ Counts(configuration, self, identity.disk)
                 \/ /\ identity.disk \in configuration.retired /\ self \notin DOMAIN configuration.members
                    /\ configuration.index > commit
              /\ Covers(Last(snapshot, log), held)) {
            if (configuration.voters = {self}) {
              StartElection(FALSE);
              BecomeLeader();
            } else if (PreVote) {
              role := Candidate;
              ballot := term + 1;
              RequestVotes(FALSE);
            } else {
              StartElection(FALSE);
            };
          };
        } or {
          \* Check the quorum: step down unless one has responded since the last check. Abandon any transfer.
          await role = Leader;
          await quorum;
          if (IsQuorum(active \cup {self}, configuration.voters)) {
            silent := (DOMAIN next) \ active || active := {} || heir := Nobody;
            quorum := TRUE;
          } else {
            StepDown();
          };
        } or {
          \* Send a heartbeat. A regular one also records how far each member's disk has come.
          await role = Leader;
          with (regular = heartbeat) {
            if (regular) {
              Witness(Holdings(configuration, match @@ (self :> Last(snapshot, log)), commit));
            };
          };
          if (LeaseReads) {
            BeginRound();
          };
          Replicate(DOMAIN next);
        } or {
          \* Greet the other members while there is no leader.
          await leader = Nobody;
          with (regular = heartbeat) {
            if (regular) {
              Send([s \in (DOMAIN configuration.members) \ {self} |-> [kind |-> Hello, from |-> self, term |-> 0]]);
            };
          };
        } or {
          \* Handle all queued client requests.
          await heir = Nobody;
          with (batch = requests[self]) {
            if (role = Leader) {
              HandleRequests(batch, self);
            } else {
              ForwardRequests(batch);
            };
          };
        } or {
          \* Persist the leader's unstable entries, in parallel with their replication. With group commit, first send
          \* them to each follower whose window has room.
          await fresh # <<>>;
          await ~IsHeldBack(snapshot, log, fresh, applied, Max(first, configuration.index));
          heartbeat := FALSE;
          with (all = log \o fresh;
                due = {s \in IF IsFew(fresh) THEN DOMAIN next ELSE {} :
                         next[s] <= BatchEnd(snapshot, all, match[s], Last(snapshot, all), Window, WindowBytes)}) {
            if (due # {}) {
              Replicate(due);
            } else {
              log := all;
              fresh := <<>>;
              Commit();
            };
          };
        } or {
          \* Apply a batch of committed entries, and answer this server's clients. The leader tells the other origins.
          await applied < commit;
          with (all = IF commit <= Last(snapshot, log) THEN log ELSE log \o fresh;
                done = Entries(snapshot, all, applied + 1, BatchEnd(snapshot, all, applied, commit, Batch, BatchBytes));
                before = settled;
                served = SelectSeq(done, LAMBDA entry : entry.origin = self)) {
            machine := ApplyAll(machine, applied + 1, done);
            if (done[Len(done)].term # TermAt(snapshot, all, applied)) {
              SetHeld(WithLandmarks(held, snapshot, all, applied, applied + Len(done)));
            };
            applied := applied + Len(done);
            settled := Newest(before, done);
            mark := [index |-> applied, term |-> done[Len(done)].term, commit |-> commit];
            if (served # <<>>) {
              answer := [i \in 1..Len(served) |-> AnswerFor(machine, applied, served[i].request)];
            };
            if (role = Leader /\ Len(served) < Len(done)) {
              Send([s \in {done[i].origin : i \in 1..Len(done)} \cap DOMAIN next |->
                      [kind |-> Committed, from |-> self, term |-> term, index |-> commit, requests |-> <<>>]]);
              if (settled.index # before.index \/ self \notin DOMAIN settled.members) {
                AnnounceRemovals(before);
              };
            };
          };
        } or {
          \* Answer the oldest batch of reads, or return it to its origin, once its round is confirmed and its read index
          \* is applied. A read with round 0 needs no confirmation.
          await reads # <<>>;
          with (read = Head(reads)) {
            await IF read.round = 0 THEN TRUE
                  ELSE ByQuorum((self :> round) @@ heard, configuration.voters) >= read.round;
            await applied >= read.from;
            reads := Tail(reads);
            if (read.origin = self) {
              answer := [i \in 1..Len(read.requests) |-> ReadFor(machine, applied, read.requests[i])];
            } else {
              Send(read.origin :> [kind |-> Committed, from |-> self, term |-> term, index |-> read.from,
                                   requests |-> read.requests]);
            };
          };
        } or {
          \* Take a snapshot and compact the log. This is frequent, because an old snapshot keeps replaced values in
          \* memory.
          await applied <= Last(snapshot, log);
          with (end = EndAt(snapshot, log, applied)) {
            await applied - snapshot.from > 2 * Keep \/ end - EndAt(snapshot, log, snapshot.index) > KeepBytes \div 64;
            with (from = Max(applied - Keep, Within(snapshot, log, snapshot.from, applied, end - KeepBytes))) {
              snapshot := [Behind(snapshot, log, from) EXCEPT !.index = applied, !.machine = machine]
              || log := Entries(snapshot, log, from + 1, Last(snapshot, log));
            };
          };
          \* A follower that needs compacted entries gets the snapshot only after it rejects the next entries. This
          \* avoids sending a snapshot to a server that is down.
          next := [s \in DOMAIN next |-> Max(next[s], snapshot.from + 1)];
        } or {
          \* Handle an operator's request. A follower forwards one that cannot take effect twice.
          await role = Leader => commit >= Max(first, configuration.index);
          with (order = change) {
            if (role = Leader) {
              HandleOrder(order);
            } else if (leader # Nobody /\ order.base # 0) {
              Send(leader :> [kind |-> Propose, from |-> self, term |-> term, order |-> order]);
            };
          };
        } or {
          \* Transfer leadership to the voter with the longest log.
          await role = Leader /\ heir = Nobody /\ configuration.voters # {self};
          await transfer;
          TransferLeadership(Best(match, configuration.voters \ {self}));
        } or {
          \* Crash and restart, which resets all volatile state.
          await crash;
          goto start;
        } or {
          \* Lose the disk, and restart with an empty one or with a copy that lacks the log.
          await loss;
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
      await election;
  }
}
*)

\* These variables have an entry for each member.
\* @small: configuration, next, held;
=============================================================================
