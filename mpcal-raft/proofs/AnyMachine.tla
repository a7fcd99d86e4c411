----------------------------- MODULE AnyMachine -----------------------------
(***************************************************************************)
(* The unchanged servers of `Raft`, with one disk for each id.             *)
(*                                                                         *)
(* The state machine records the arguments of `ApplyAll`.  It stands for   *)
(* any other, because the servers only copy a machine or pass it on.  The  *)
(* network may lose, repeat and reorder messages.  Timeouts and crashes    *)
(* occur at any time, and leases are arbitrary.                            *)
(***************************************************************************)
EXTENDS Integers, Sequences

CONSTANTS
  \* The batches that clients may submit to any server, any number of times.
  Batches,
  \* The identities of disks and clusters, and the servers and indices that an operator's request may name.
  Numbers,
  \* The details of members, such as their addresses.
  Details,
  \* The ids of the initial members.
  Founding,
  \* The parameters of `Raft`.
  NumServers, PreVote, LeaseReads, Window, Batch, Keep, WindowBytes, BatchBytes, KeepBytes

Nobody == 0
Request(number, isRead) == [client |-> 0, number |-> number, command |-> [reads |-> isRead]]
NoRequest == Request(0, FALSE)

\* `inOrder` stays TRUE while each batch has an entry, and starts at the index after the previous batch.
NewMachine == [history |-> <<>>, inOrder |-> TRUE]
ApplyAll(machine, index, entries) ==
  [history |-> machine.history \o entries,
   inOrder |-> machine.inOrder /\ entries # <<>> /\ index = Len(machine.history) + 1]

ReplyFor(machine, index, request) == [kind |-> "answer", client |-> request.client]

(*
--mpcal AnyMachine {
  \* Of the constants after `ReadFor`, `Server` reads only `Wipes`, when it loses its disk.
  import Server from Raft with AnswerFor <- ReplyFor, ReadFor <- ReplyFor, NumClients <- 0, Wipes <- FALSE,
    Forwarding <- TRUE, Founders <- NumServers, Founded <- FALSE, Operations <- {}, Beats <- {}, Capacity <- 0,
    Lossy <- TRUE;

  \* The sending side of the network. `sent` keeps every write, which maps each recipient to its envelope.
  mapping macro Recorded {
    read {
      assert FALSE;
    }
    write {
      yield Append($variable, $value);
    }
  }

  \* The receiving side: any envelope that was ever sent to this server.
  mapping macro AnyEnvelope(ref network) {
    read {
      with (position \in {k \in 1..Len(network) : self \in DOMAIN network[k]}) {
        yield network[position][self];
      };
    }
    write {
      assert FALSE;
    }
  }

  mapping macro AnyBatch {
    read {
      with (submitted \in Batches) {
        yield submitted;
      };
    }
    write {
      assert FALSE;
    }
  }

  mapping macro AnyOrder {
    read {
      with (operation \in {AddVoter, AddLearner, Promote, Remove, Describe, MoveLeader};
            server \in Numbers; details \in Details; base \in Numbers) {
        yield [operation |-> operation, server |-> server, details |-> details, base |-> base];
      };
    }
    write {
      assert FALSE;
    }
  }

  \* The identity and initial configuration of an empty disk. A server that joins knows no members, and the founders
  \* need to agree only on their ids.
  mapping macro AnyOrigin {
    read {
      with (disk \in Numbers; proposed \in Numbers; cluster \in Numbers; founders \in {Founding, {}};
            disks \in [Founding -> Numbers]; addresses \in [Founding -> Details]) {
        yield [identity |-> [server |-> self, disk |-> disk, cluster |-> proposed],
               configuration |->
                 [index |-> 0, cluster |-> cluster, voters |-> founders, retired |-> {},
                  members |-> [s \in founders |-> [disk |-> disks[s], promotes |-> FALSE, details |-> addresses[s]]]]];
      };
    }
    write {
      assert FALSE;
    }
  }

  \* A server's record of its progress. After a crash, it reads any record that it has written.
  mapping macro AnyMark {
    read {
      with (written \in $variable[self]) {
        yield written;
      };
    }
    write {
      yield [$variable EXCEPT ![self] = @ \cup {$value}];
    }
  }

  mapping macro AnyServers {
    read {
      with (servers \in SUBSET Servers) {
        yield servers;
      };
    }
    write {
      skip;
    }
  }

  mapping macro AnyBoolean {
    read {
      with (truth \in BOOLEAN) {
        yield truth;
      };
    }
    write {
      skip;
    }
  }

  \* An event that never occurs, or an output that is dropped.
  mapping macro Never {
    read {
      yield FALSE;
    }
    write {
      skip;
    }
  }

  variables
    sent = <<>>;
    marks = [s \in Servers |-> {NoMark}];
    unused = [s \in Servers |-> FALSE];

  process (node \in Servers) == instance Server(
    ref unused[_], ref sent, ref unused[_], ref unused, ref unused, ref unused, ref unused, ref unused,
    ref unused, ref unused, ref unused, ref unused, ref unused, ref unused, ref marks, ref unused,
    NoIdentity, 0, Nobody, <<>>, NoSnapshot, NoneReached, Nobody, NoConfiguration, NoConfiguration, NewMachine
  )
    mapping @1[_] via AnyEnvelope(ref sent)
    mapping @2 via Recorded
    mapping @3[_] via AnyBatch
    mapping @4 via Never        \* answer
    mapping @5 via AnyBoolean   \* election
    mapping @6 via AnyBoolean   \* quorum
    mapping @7 via AnyBoolean   \* promise
    mapping @8 via AnyServers   \* promised
    mapping @9 via AnyBoolean   \* heartbeat
    mapping @10 via AnyOrder
    mapping @11 via AnyBoolean  \* transfer
    mapping @12 via AnyBoolean  \* crash
    mapping @13 via Never       \* loss
    mapping @14 via AnyOrigin
    mapping @15 via AnyMark
    mapping @16 via Never;      \* fate
}
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* An operator starts a halted server again, for example after adding it back.
Relaunch ==
  /\ \E s \in Servers : role[s] = Halted /\ pc' = [pc EXCEPT ![s] = "start"]
  /\ UNCHANGED <<sent, marks, unused, identity, term, vote, log, snapshot, held, leader, configuration, settled, machine,
                 role, ballot, votes, fresh, next, match, first, round, heard, resent, active, silent, heir, handing,
                 reads, strangers, commit, applied>>

AnyStep == Next \/ Relaunch
=============================================================================
