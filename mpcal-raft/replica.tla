------------------------------ MODULE replica -------------------------------
(***************************************************************************)
(* The instance of `Raft` from which this crate is compiled.  Its state    *)
(* machine only hands each batch of committed entries to Rust, which       *)
(* applies them after the step has committed.                              *)
(***************************************************************************)
EXTENDS Integers, Sequences

CONSTANTS
  \* The encoded proposals, each of which holds a batch of the user's commands.
  \* @rust: Bytes;
  Payload,
  \* The bound on timeouts, crashes and other events in the model.
  Events,
  \* The parameters of `Raft`.
  NumServers, NumClients, PreVote, LeaseReads, Window, Batch, Keep, WindowBytes, BatchBytes, KeepBytes,
  Capacity, Lossy, Wipes, Founders, Founded, Forwarding, Operations, Beats

Nobody == 0

\* A write has one payload. A read has none, and asks only for a read index.
\* @typeAlias: command = { reads: Bool, payloads: Seq(PAYLOAD) };
\* @typeAlias: request = { client: Int, number: Int, command: $command };
\* @type: $request;
NoRequest == [client |-> 0, number |-> 0, command |-> [reads |-> FALSE, payloads |-> <<>>]]

\* The index and the offset of the last applied entry, and the batch of entries that it ended.
\* @typeAlias: machine = { index: Int, end: Int, batch: Seq(e) };
\* @type: $machine;
NewMachine == [index |-> 0, end |-> 0, batch |-> <<>>]
ApplyAll(machine, index, entries) ==
  [index |-> index + Len(entries) - 1, end |-> entries[Len(entries)].end, batch |-> entries]

\* The reply to a request. Its caller waits until the user's state machine has reached the index `seen`.
ReplyFor(machine, index, request) ==
  [kind |-> "answer", client |-> request.client, number |-> request.number, seen |-> index]

(*
--mpcal Replica {
  import Server, Inbox, Post, Submitted, Sometimes, Beat, Wanted, Origin, Marked, Reported, Told,
    Promise, Promised from Raft with AnswerFor <- ReplyFor, ReadFor <- ReplyFor;

  variables
    network = [to \in Servers |-> [from \in Servers |-> <<>>]];
    requests = [server \in Servers |-> <<>>];
    replies = [client \in Clients |-> <<>>];
    events = Events;
    promises = [server \in Servers |-> {}];
    origins = [server \in Servers |-> 0];
    marks = [server \in Servers |-> NoMark];
    fates = [server \in {} |-> Dismissed];

  fair process (server \in Servers) == instance Server(
    ref network[_],
    ref network,
    ref requests[_],
    ref replies,
    ref events,
    ref events,
    ref promises,
    ref promises,
    ref events,
    ref events,
    ref events,
    ref events,
    ref events,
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
}
*)
=============================================================================
