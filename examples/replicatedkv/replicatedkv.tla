---------------------------- MODULE replicatedkv ----------------------------
(***************************************************************************)
(* A key-value store whose replicas apply the same commands in the order   *)
(* of their logical timestamps, from L. Lamport, "Time, clocks, and the    *)
(* ordering of events in a distributed system" (1978).                     *)
(*                                                                         *)
(* A replica that receives a command timestamps it and sends it to all     *)
(* other replicas, which acknowledge it with later timestamps. Links are   *)
(* FIFO. So once a replica has received a later timestamp from every peer, *)
(* no earlier command can still arrive, and the command can be applied.    *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  NumReplicas,
  \* For model checking only: the number of commands.
  Commands

ASSUME NumReplicas > 0

Replicas == 1..NumReplicas

Get == "get"
Put == "put"

\* Kinds of messages.
Asked == "asked"
Heard == "heard"

Max(a, b) == IF a > b THEN a ELSE b

\* The total order on timestamps. Ties are broken by replica ID.
IsEarlier(time, replica, otherTime, other) == time < otherTime \/ (time = otherTime /\ replica < other)

(***************************************************************************)
(* The replica whose pending command is applied next, as a set with at     *)
(* most one element. The set is empty while an earlier command could still *)
(* arrive. `waiting` holds each replica's pending commands, and `clocks`   *)
(* holds the latest timestamp from each replica.                           *)
(***************************************************************************)
Turn(waiting, clocks) ==
  LET Earliest(replica) == IF waiting[replica] = <<>> THEN clocks[replica] ELSE Head(waiting[replica]).time
  IN {replica \in Replicas :
        /\ waiting[replica] # <<>>
        /\ \A other \in Replicas \ {replica} :
             IsEarlier(Earliest(replica), replica, Earliest(other), other)}

NoEntries == [key \in {} |-> ""]
Value(entries, key) == IF key \in DOMAIN entries THEN entries[key] ELSE ""

\* In model checking, puts and gets alternate. Each command has a unique number.
CommandOf(number) == [kind |-> IF number % 2 = 0 THEN Put ELSE Get, key |-> "key", value |-> "new", number |-> number]

(*
--mpcal ReplicatedStore {
  import DurableLink, Broadcast, Requests;

  \* Records the commands that a replica has applied, in order.
  mapping macro Told {
    read {
      assert FALSE;
    }
    write {
      yield Append($variable, $value);
    }
  }

  \* @durable
  archetype Replica(ref network[_], ref others, ref wish, ref told[_], ref entries[_])
  variables
    \* The latest timestamp received from each replica. This replica's entry is its own Lamport clock.
    clocks = [replica \in Replicas |-> 0];
    waiting = [replica \in Replicas |-> <<>>];
  {
    serve:
      while (TRUE) {
        either {
          with (command = wish; time = clocks[self] + 1) {
            clocks[self] := time;
            waiting[self] := Append(waiting[self], [time |-> time, command |-> command]);
            others := [other \in Replicas \ {self} |->
                         [kind |-> Asked, from |-> self, time |-> time, command |-> command]];
          };
        } or {
          with (message = network[self]) {
            clocks[message.from] := message.time;
            if (message.kind = Asked) {
              waiting[message.from] := Append(waiting[message.from], [time |-> message.time, command |-> message.command]);
              clocks[self] := Max(clocks[self], message.time) + 1;
              others := [other \in Replicas \ {self} |-> [kind |-> Heard, from |-> self, time |-> clocks[self]]];
            };
          };
        } or {
          with (by \in Turn(waiting, clocks); first = Head(waiting[by]); command = first.command) {
            waiting[by] := Tail(waiting[by]);
            if (command.kind = Put) {
              entries[self] := (command.key :> command.value) @@ entries[self];
            };
            told[self] := [by |-> by, time |-> first.time, number |-> command.number,
                           value |-> Value(entries[self], command.key)];
          };
        };
      };
  }

  variables
    network = [to \in Replicas |-> <<>>];
    wishes = Commands;
    told = [replica \in Replicas |-> <<>>];
    \* @durable
    entries = [replica \in Replicas |-> NoEntries];

  fair process (replica \in Replicas) == instance Replica(
    ref network[_],
    ref network,
    ref wishes,
    ref told[_],
    ref entries[_]
  )
    mapping @1[_] via DurableLink
    mapping @2 via Broadcast
    mapping wishes via Requests({CommandOf(wishes)})
    mapping told[_] via Told;
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm ReplicatedStore {
  variables
    network = [to \in Replicas |-> <<>>];
    wishes = Commands;
    told = [replica \in Replicas |-> <<>>];
    entries = [replica \in Replicas |-> NoEntries];
    crashesLeft \in {0, 1};

  fair process (replica2 \in Replicas)
  variables clocks = [replica \in Replicas |-> 0]; waiting = [replica \in Replicas |-> <<>>];
  {
    serve:
      while (TRUE) {
        either {
          \* Read wish via Requests
          with (Choices = {CommandOf(wishes)}) {
            await wishes > 0;
            with (command \in Choices) {
              wishes := wishes - 1;
              with (time = clocks[self] + 1) {
                clocks[self] := time;
                waiting[self] := Append(waiting[self], [time |-> time, command |-> command]);
                \* Write others via Broadcast
                with (value = [other \in Replicas \ {self} |->
                                [kind |-> Asked, from |-> self, time |-> time, command |-> command]]) {
                  assert DOMAIN value \subseteq DOMAIN network;
                  network := [receiver \in DOMAIN network |->
                               IF receiver \notin DOMAIN value THEN network[receiver]
                               ELSE [other \in DOMAIN network[receiver] \cup {self} |->
                                      IF other # self THEN network[receiver][other]
                                      ELSE IF self \in DOMAIN network[receiver]
                                      THEN Append(network[receiver][other], value[receiver])
                                      ELSE <<value[receiver]>>]];
                };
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
                message = Head(queue);
                clocks2 = [clocks EXCEPT ![message.from] = message.time]) {
            if (message.kind = Asked) {
              waiting[message.from] :=
                Append(waiting[message.from], [time |-> message.time, command |-> message.command]);
              clocks := [clocks2 EXCEPT ![self] = Max(clocks2[self], message.time) + 1];
              \* Write others via Broadcast
              with (value = [other \in Replicas \ {self} |-> [kind |-> Heard, from |-> self, time |-> clocks[self]]]) {
                assert DOMAIN value \subseteq DOMAIN network2;
                network := [receiver \in DOMAIN network2 |->
                             IF receiver \notin DOMAIN value THEN network2[receiver]
                             ELSE [other \in DOMAIN network2[receiver] \cup {self} |->
                                    IF other # self THEN network2[receiver][other]
                                    ELSE IF self \in DOMAIN network2[receiver]
                                    THEN Append(network2[receiver][other], value[receiver])
                                    ELSE <<value[receiver]>>]];
              };
            } else {
              network := network2 || clocks := clocks2;
            };
          };
        } or {
          with (by \in Turn(waiting, clocks); first = Head(waiting[by]); command = first.command) {
            waiting[by] := Tail(waiting[by]);
            if (command.kind = Put) {
              entries[self] := command.key :> command.value @@ entries[self];
            };
            \* Write told[self] via Told
            told[self] :=
              Append(told[self],
                     [by |-> by, time |-> first.time, number |-> command.number,
                      value |-> Value(entries[self], command.key)]);
          };
        };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN GENERATED CRASHES
---- MODULE PlusCalTranslation ----
\* BEGIN TRANSLATION
\* END TRANSLATION
====

VARIABLES network, wishes, told, entries, crashesLeft, clocks, waiting, pc

vars ==
  <<network, wishes, told, entries, crashesLeft, clocks, waiting, pc>>

ProcSet == Replicas

Init ==
  /\ network = [to \in Replicas |-> <<>>]
  /\ wishes = Commands
  /\ told = [replica \in Replicas |-> <<>>]
  /\ entries = [replica \in Replicas |-> NoEntries]
  /\ crashesLeft \in {0, 1}
  /\ clocks = [self \in Replicas |-> [replica \in Replicas |-> 0]]
  /\ waiting = [self \in Replicas |-> [replica \in Replicas |-> <<>>]]
  /\ pc = [self \in ProcSet |-> "serve"]

\* The processes that run on nodes.
NodeProcesses == Replicas

\* The variables, entries and inboxes that a node changes.
NodeStores(node) ==
  (UNION {({<<"network", self>>} \cup {<<"entries", self>>}) : self \in (node \cap Replicas)})

\* The parts that a node changes or reads.
NodeUses(node) ==
  (UNION {({<<"network", self>>} \cup {<<"entries", self>>}) : self \in (node \cap Replicas)})

\* One node changes a part that another uses.
NodeShares(node, peer) ==
  \E stored \in NodeStores(node), used \in NodeUses(peer) :
    stored = used \/ stored = <<used[1]>> \/ used = <<stored[1]>>

\* The smallest node that has the given processes.
RECURSIVE NodeOf(_)
NodeOf(node) ==
  LET tied == {self \in NodeProcesses \ node : NodeShares(node, {self}) \/ NodeShares({self}, node)}
  IN IF tied = {} THEN node ELSE NodeOf(node \cup tied)

\* The nodes, each as the set of its processes.
NodeLayout == {NodeOf({self}) : self \in NodeProcesses}

\* A node crashes, and restarts with only its durable state.
NodeCrash(node) ==
  /\ crashesLeft # 0
  /\ crashesLeft' = crashesLeft - 1
  /\ UNCHANGED <<network, wishes, told, entries, clocks, waiting, pc>>

PlusCal == INSTANCE PlusCalTranslation
serve(self) == PlusCal!replica2(self) /\ UNCHANGED pc
replica2(self) == PlusCal!replica2(self) /\ UNCHANGED pc

Next ==
  \/ \E self \in Replicas : replica2(self)
  \/ \E node \in NodeLayout : NodeCrash(node)

Spec ==
  /\ Init
  /\ [][Next]_vars
  /\ \A self \in Replicas : WF_vars(replica2(self))
\* END GENERATED CRASHES

\* All replicas apply the same commands in the same order, with the same results.
SameOrder ==
  \A one, other \in Replicas : \A n \in 1..Len(told[one]) : n <= Len(told[other]) => told[one][n] = told[other][n]

\* Once a command has been answered, any new command at any replica gets a later timestamp. The order therefore respects
\* real time, which makes the store linearizable.
AnsweredIsPast ==
  \A replica \in Replicas : \A n \in 1..Len(told[replica]) :
    LET answer == told[replica][n]
    IN answer.by = replica =>
         \A other \in Replicas : IsEarlier(answer.time, replica, clocks[other][other] + 1, other)

\* Eventually every replica applies every command.
AllDone == <>[](\A replica \in Replicas : Len(told[replica]) = Commands)
=============================================================================
