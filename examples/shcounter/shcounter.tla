----------------------------- MODULE shcounter -----------------------------
(***************************************************************************)
(* A replicated counter whose copies are kept consistent by two-phase      *)
(* commit, from J. Gray, "Notes on data base operating systems" (1978).    *)
(*                                                                         *)
(* The node that wants to increment is the coordinator, and asks all other *)
(* nodes to prepare. A node that votes yes makes no other promise until it *)
(* learns the outcome. If all vote yes, every node increments its copy;    *)
(* otherwise none does.                                                    *)
(*                                                                         *)
(* Two concurrent coordinators could abort each other forever. To prevent  *)
(* this livelock, the coordinator with the smaller ID is refused, and the  *)
(* one with the larger ID waits for the vote.                              *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  NumNodes,
  \* For model checking only: the total number of increments.
  Counts

ASSUME NumNodes > 1

Nodes == 1..NumNodes
Nobody == 0
Nothing == 0

\* Kinds of messages: the prepare request, the two votes, and the two outcomes.
Prepare == "prepare"
Yes == "yes"
No == "no"
Commit == "commit"
Abort == "abort"

Smallest(nodes) == CHOOSE node \in nodes : \A other \in nodes : node <= other

(*
--mpcal SharedCounter {
  import DurableLink, Broadcast, Requests, Replies;

  \* Sends a message of kind `what` to all other nodes.
  macro Tell(what) {
    others := [other \in Nodes \ {self} |-> [kind |-> what, from |-> self]];
  }

  \* Releases this node's promise, and passes it to the waiting coordinator with the smallest ID, if there is one.
  macro Release() {
    if (waiting = {}) {
      promised := Nobody;
    } else {
      promised := Smallest(waiting);
      waiting := waiting \ {promised};
      network[promised] := [kind |-> Yes, from |-> self];
    };
  }

  \* @durable
  archetype Member(
    ref network[_],
    ref others,
    \* @typeAlias: request = { requestId: Int };
    \* @type: $request;
    ref wish,
    ref told,
    ref count[_]
  )
  variables
    \* The ID of the pending local request, or Nothing.
    ticket = Nothing;
    \* The coordinator that holds this node's promise: this node itself while it coordinates, or Nobody.
    promised = Nobody;
    \* The coordinators that wait for this node's promise.
    waiting = {};
    \* Coordinator state: the number of outstanding votes, and TRUE if all votes so far were yes.
    open = 0;
    agreed = TRUE;
  {
    serve:
      while (TRUE) {
        either {
          await promised = Nobody;
          if (ticket = Nothing) {
            ticket := wish.requestId;
          };
          promised := self;
          open := NumNodes - 1;
          agreed := TRUE;
          Tell(Prepare);
        } or {
          with (message = network[self]) {
            if (message.kind = Prepare) {
              if (promised = Nobody) {
                promised := message.from;
                network[message.from] := [kind |-> Yes, from |-> self];
              } else if (promised < message.from) {
                waiting := waiting \cup {message.from};
              } else {
                network[message.from] := [kind |-> No, from |-> self];
              };
            } else if (message.kind \in {Yes, No}) {
              open := open - 1;
              agreed := agreed /\ message.kind = Yes;
              if (open = 0) {
                if (agreed) {
                  count[self] := count[self] + 1;
                  told := [requestId |-> ticket, number |-> count[self]];
                  ticket := Nothing;
                };
                Tell(IF agreed THEN Commit ELSE Abort);
                Release();
              };
            } else if (promised = message.from) {
              if (message.kind = Commit) {
                count[self] := count[self] + 1;
              };
              Release();
            };
          };
        };
      };
  }

  variables
    network = [node \in Nodes |-> <<>>];
    wishes = Counts;
    told = {};
    \* @durable
    count = [node \in Nodes |-> 0];

  fair process (member \in Nodes) == instance Member(
    ref network[_],
    ref network,
    ref wishes,
    ref told,
    ref count[_]
  )
    mapping @1[_] via DurableLink
    mapping @2 via Broadcast
    mapping wishes via Requests({[requestId |-> wishes]})
    mapping told via Replies;
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm SharedCounter {
  variables
    network = [node \in Nodes |-> <<>>];
    wishes = Counts;
    told = {};
    count = [node \in Nodes |-> 0];
    crashesLeft \in {0, 1};

  fair process (member \in Nodes)
  variables ticket = Nothing; promised = Nobody; waiting = {}; open = 0; agreed = TRUE;
  {
    serve:
      while (TRUE) {
        either {
          await promised = Nobody;
          if (ticket = Nothing) {
            \* Read wish via Requests
            with (Choices = {[requestId |-> wishes]}) {
              await wishes > 0;
              with (request \in Choices) {
                wishes := wishes - 1;
                ticket := request.requestId;
              };
            };
          };
          promised := self;
          open := NumNodes - 1;
          agreed := TRUE;
          \* Macro Tell(Prepare)
          \* Write others via Broadcast
          with (value = [other \in Nodes \ {self} |-> [kind |-> Prepare, from |-> self]]) {
            assert DOMAIN value \subseteq DOMAIN network;
            network := [receiver \in DOMAIN network |->
                         IF receiver \notin DOMAIN value THEN network[receiver]
                         ELSE [other \in DOMAIN network[receiver] \cup {self} |->
                                IF other # self THEN network[receiver][other]
                                ELSE IF self \in DOMAIN network[receiver]
                                THEN Append(network[receiver][other], value[receiver])
                                ELSE <<value[receiver]>>]];
          };
        } or {
          \* Read network[self] via DurableLink
          with (sender \in DOMAIN network[self];
                queue = network[self][sender];
                network2 = [network EXCEPT
                             ![self] = [other \in {known \in DOMAIN network[self] :
                                                    known # sender \/ Len(queue) > 1} |->
                                         IF other = sender THEN Tail(queue) ELSE network[self][other]]];
                message = Head(queue)) {
            if (message.kind = Prepare) {
              if (promised = Nobody) {
                promised := message.from;
                \* Write network[message.from] via DurableLink
                with (value = [kind |-> Yes, from |-> self]) {
                  network := [network2 EXCEPT
                               ![message.from] =
                                 [other \in DOMAIN network2[message.from] \cup {self} |->
                                   IF other # self THEN network2[message.from][other]
                                   ELSE IF self \in DOMAIN network2[message.from]
                                   THEN Append(network2[message.from][other], value)
                                   ELSE <<value>>]];
                };
              } else if (promised < message.from) {
                waiting := waiting \cup {message.from};
                network := network2;
              } else {
                \* Write network[message.from] via DurableLink
                with (value = [kind |-> No, from |-> self]) {
                  network := [network2 EXCEPT
                               ![message.from] =
                                 [other \in DOMAIN network2[message.from] \cup {self} |->
                                   IF other # self THEN network2[message.from][other]
                                   ELSE IF self \in DOMAIN network2[message.from]
                                   THEN Append(network2[message.from][other], value)
                                   ELSE <<value>>]];
                };
              };
            } else if (message.kind \in {Yes, No}) {
              open := open - 1;
              agreed := agreed /\ message.kind = Yes;
              if (open = 0) {
                if (agreed) {
                  count[self] := count[self] + 1;
                  \* Write told via Replies
                  told := told \cup {[requestId |-> ticket, number |-> count[self]]};
                  ticket := Nothing;
                };
                \* Macro Tell(IF agreed THEN Commit ELSE Abort)
                \* Write others via Broadcast
                with (value = [other \in Nodes \ {self} |->
                                [kind |-> IF agreed THEN Commit ELSE Abort, from |-> self]]) {
                  assert DOMAIN value \subseteq DOMAIN network2;
                  with (network3 \in {[receiver \in DOMAIN network2 |->
                                        IF receiver \notin DOMAIN value THEN network2[receiver]
                                        ELSE [other \in DOMAIN network2[receiver] \cup {self} |->
                                               IF other # self THEN network2[receiver][other]
                                               ELSE IF self \in DOMAIN network2[receiver]
                                               THEN Append(network2[receiver][other], value[receiver])
                                               ELSE <<value[receiver]>>]]}) {
                    \* Macro Release()
                    if (waiting = {}) {
                      promised := Nobody;
                      network := network3;
                    } else {
                      promised := Smallest(waiting);
                      waiting := waiting \ {promised};
                      \* Write network[promised] via DurableLink
                      with (value2 = [kind |-> Yes, from |-> self]) {
                        network := [network3 EXCEPT
                                     ![promised] =
                                       [other \in DOMAIN network3[promised] \cup {self} |->
                                         IF other # self THEN network3[promised][other]
                                         ELSE IF self \in DOMAIN network3[promised]
                                         THEN Append(network3[promised][other], value2)
                                         ELSE <<value2>>]];
                      };
                    };
                  };
                };
              } else {
                network := network2;
              };
            } else if (promised = message.from) {
              if (message.kind = Commit) {
                count[self] := count[self] + 1;
              };
              \* Macro Release()
              if (waiting = {}) {
                promised := Nobody;
                network := network2;
              } else {
                promised := Smallest(waiting);
                waiting := waiting \ {promised};
                \* Write network[promised] via DurableLink
                with (value = [kind |-> Yes, from |-> self]) {
                  network := [network2 EXCEPT
                               ![promised] =
                                 [other \in DOMAIN network2[promised] \cup {self} |->
                                   IF other # self THEN network2[promised][other]
                                   ELSE IF self \in DOMAIN network2[promised]
                                   THEN Append(network2[promised][other], value)
                                   ELSE <<value>>]];
                };
              };
            } else {
              network := network2;
            };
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

VARIABLES network, wishes, told, count, crashesLeft, ticket, promised, waiting, open, agreed, pc

vars ==
  <<network, wishes, told, count, crashesLeft, ticket, promised, waiting, open, agreed, pc>>

ProcSet == Nodes

Init ==
  /\ network = [node \in Nodes |-> <<>>]
  /\ wishes = Counts
  /\ told = {}
  /\ count = [node \in Nodes |-> 0]
  /\ crashesLeft \in {0, 1}
  /\ ticket = [self \in Nodes |-> Nothing]
  /\ promised = [self \in Nodes |-> Nobody]
  /\ waiting = [self \in Nodes |-> {}]
  /\ open = [self \in Nodes |-> 0]
  /\ agreed = [self \in Nodes |-> TRUE]
  /\ pc = [self \in ProcSet |-> "serve"]

\* The processes that run on nodes.
NodeProcesses == Nodes

\* The variables, entries and inboxes that a node changes.
NodeStores(node2) ==
  (UNION {({<<"network", self>>} \cup {<<"count", self>>}) : self \in (node2 \cap Nodes)})

\* The parts that a node changes or reads.
NodeUses(node2) ==
  (UNION {({<<"network", self>>} \cup {<<"count", self>>}) : self \in (node2 \cap Nodes)})

\* One node changes a part that another uses.
NodeShares(node2, peer) ==
  \E stored \in NodeStores(node2), used \in NodeUses(peer) :
    stored = used \/ stored = <<used[1]>> \/ used = <<stored[1]>>

\* The smallest node that has the given processes.
RECURSIVE NodeOf(_)
NodeOf(node2) ==
  LET tied == {self \in NodeProcesses \ node2 : NodeShares(node2, {self}) \/ NodeShares({self}, node2)}
  IN IF tied = {} THEN node2 ELSE NodeOf(node2 \cup tied)

\* The nodes, each as the set of its processes.
NodeLayout == {NodeOf({self}) : self \in NodeProcesses}

\* A node crashes, and restarts with only its durable state.
NodeCrash(node2) ==
  /\ crashesLeft # 0
  /\ crashesLeft' = crashesLeft - 1
  /\ UNCHANGED <<network, wishes, told, count, ticket, promised, waiting, open, agreed, pc>>

PlusCal == INSTANCE PlusCalTranslation
serve(self) == PlusCal!member(self) /\ UNCHANGED pc
member(self) == PlusCal!member(self) /\ UNCHANGED pc

Next ==
  \/ \E self \in Nodes : member(self)
  \/ \E node2 \in NodeLayout : NodeCrash(node2)

Spec ==
  /\ Init
  /\ [][Next]_vars
  /\ \A self \in Nodes : WF_vars(member(self))
\* END GENERATED CRASHES

\* Users receive consecutive numbers, no matter which node they ask.
NextNumber == {reply.number : reply \in told} = 1..Cardinality(told)

\* When no message is in flight, all copies are equal and no node has an outstanding promise.
Settled ==
  (\A node \in Nodes : network[node] = <<>>) =>
    \A node \in Nodes : count[node] = Cardinality(told) /\ promised[node] = Nobody
=============================================================================
