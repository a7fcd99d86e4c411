------------------------------ MODULE refinement ------------------------------
(***************************************************************************)
(* Raft, used as the resource of `ReplicatedLog` uses it, refines that     *)
(* mapping macro.                                                          *)
(*                                                                         *)
(* Each server numbers its appends, and proposes them any number of times. *)
(* The state machine takes only a writer's next number.  A reader with a   *)
(* durable position follows each server's state machine, which a crash     *)
(* resets.  The discarding of entries that were read is not modelled.      *)
(***************************************************************************)
EXTENDS Integers, Sequences
CONSTANTS NumServers, Keep, Capacity, Lossy, Forwarding, Timeouts, Heartbeats, Crashes, Proposals, Compactions

Entry(writer, number) == [client |-> writer, number |-> number, command |-> [reads |-> FALSE]]
CountOf(entries, writer) == Len(SelectSeq(entries, LAMBDA entry : entry.client = writer))
IsNext(entries, entry) == entry.number = CountOf(entries, entry.client) + 1
IsApplied(progress, index) == index <= progress.index

RECURSIVE ApplyAll(_, _, _)
ApplyAll(backlog, index, batch) ==
  IF batch = <<>> THEN backlog
  ELSE LET entry == Head(batch).request
       IN ApplyAll(IF IsNext(backlog, entry) THEN Append(backlog, entry) ELSE backlog, index + 1, Tail(batch))

NoReply(backlog, index, request) == [client |-> request.client]

(*
--mpcal Refinement {
  import ReplicatedLog from mpcal_raft::ReplicatedLog;

  import Server, Inbox, Post, Sometimes, Promise, Promised, Beat, Wanted, Origin, Marked
    from mpcal_raft::Raft with NewMachine <- <<>>, NoRequest <- Entry(0, 0), AnswerFor <- NoReply,
    ReadFor <- NoReply, Nobody <- 0, NumClients <- 0, PreVote <- FALSE, LeaseReads <- FALSE,
    Window <- 2, Batch <- 2, WindowBytes <- 99, BatchBytes <- 99, KeepBytes <- 999, Wipes <- FALSE,
    Founders <- NumServers, Founded <- TRUE, Operations <- {}, Beats <- {FALSE};

  \* Proposes a new append, or an earlier one again.
  mapping macro Outbox(ref budget) {
    read {
      await budget > 0;
      budget := budget - 1;
      with (number \in 1..($variable + 1)) {
        $variable := Max($variable, number);
        yield <<[request |-> Entry(self, number), forwards |-> Forwarding, end |-> 1]>>;
      };
    }
    write {
      assert FALSE;
    }
  }

  mapping macro Own {
    read {
      yield $variable[self];
    }
    write {
      yield [$variable EXCEPT ![self] = $value];
    }
  }

  mapping macro Ignored {
    read {
      assert FALSE;
    }
    write {
      skip;
    }
  }

  variables
    network = [to \in Servers |-> [from \in Servers |-> <<>>]];
    appended = [s \in Servers |-> 0];
    backlogs = [s \in Servers |-> <<>>];
    logs = [s \in Servers |-> <<>>];
    snapshots = [s \in Servers |-> NoSnapshot];
    compactions = Compactions;
    delivered = [s \in Servers |-> <<>>];
    promises = [s \in Servers |-> {}];
    origins = [s \in Servers |-> 0];
    marks = [s \in Servers |-> NoMark];
    proposals = Proposals;
    timeouts = Timeouts;
    heartbeats = Heartbeats;
    crashes = Crashes;
    never = 0;

  process (server \in Servers) == instance Server(
    ref network[_],
    ref network,
    ref appended[_],
    ref never,
    ref timeouts,
    ref never,
    ref promises,
    ref promises,
    ref heartbeats,
    ref never,
    ref never,
    ref crashes,
    ref never,
    ref origins,
    ref marks,
    ref never,
    NoIdentity,
    0,
    0,
    ref logs,
    ref snapshots,
    NoneReached,
    0,
    NoConfiguration,
    NoConfiguration,
    ref backlogs
  )
    mapping @1[_] via Inbox
    mapping @2 via Post
    mapping @3[_] via Outbox(ref proposals)
    mapping @4 via Ignored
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
    mapping @16 via Ignored
    mapping logs via Own
    mapping snapshots via Own
    mapping backlogs via Own;

  \* The step of `resources/compaction.rs`: a snapshot is finished in the background, at an index that the server has passed.
  process (compactor = NumServers + 1)
  {
    compact:
      while (TRUE) {
        await compactions > 0;
        with (s \in Servers;
              old = snapshots[s];
              stored = logs[s];
              index \in (old.index + 1)..Last(old, stored);
              start \in old.from..index) {
          await IsApplied(marks[s], index);
          snapshots[s] := [Behind(old, stored, start) EXCEPT !.index = index,
                             !.machine = ApplyAll(@, old.index + 1, Entries(old, stored, old.index + 1, index))];
          logs[s] := Entries(old, stored, start + 1, Last(old, stored));
        };
        compactions := compactions - 1;
      };
  }

  process (readers = 0)
  {
    deliver:
      while (TRUE) {
        with (s \in Servers; position = Len(delivered[s]) + 1) {
          await position <= Len(backlogs[s]);
          delivered[s] := Append(delivered[s], backlogs[s][position]);
        };
      };
  }
}
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* The refinement mapping. An entry counts as committed once some replica has read it.
Longest == delivered[CHOOSE s \in Servers : \A t \in Servers : Len(delivered[t]) <= Len(delivered[s])]
Abstract ==
  [s \in Servers |->
     [pending |-> [i \in 1..(appended[s] - CountOf(Longest, s)) |-> Entry(s, CountOf(Longest, s) + i)],
      unread |-> SubSeq(Longest, Len(delivered[s]) + 1, Len(Longest))]]

\* The `write` and `read` blocks of the mapping macro, as actions.
AbstractWrite(s) == Abstract' = LogAppend(Abstract, s, Entry(s, appended[s] + 1)) /\ UNCHANGED delivered
AbstractRead(s) ==
  \E ready \in IF Abstract[s].unread # <<>> THEN {Abstract}
               ELSE {LogCommit(Abstract, w) : w \in {t \in Servers : Abstract[t].pending # <<>>}} :
    /\ Abstract' = LogAdvance(ready, s)
    /\ delivered' = [delivered EXCEPT ![s] = Append(@, Head(ready[s].unread))]

Refines ==
  /\ Abstract = EmptyLog(Servers)
  /\ [][\E s \in Servers : AbstractWrite(s) \/ AbstractRead(s)]_<<appended, delivered>>

\* Bugs that a configuration can inject, and an invariant whose violation shows that two writers get through.
Always(a, b) == TRUE
ByAny(reached, members) == reached[Best(reached, members)]
OneWriter == \A s \in Servers : Len(delivered[s]) < 2 \/ delivered[s][1].client = delivered[s][2].client
===============================================================================
