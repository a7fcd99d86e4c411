------------------------------ MODULE growset ------------------------------
(***************************************************************************)
(* A grow-only set (G-Set) with one replica per node: the simplest         *)
(* conflict-free replicated data type. Each replica periodically sends its *)
(* elements to all others. Adding is idempotent, so the replicas converge  *)
(* even if messages are delayed, lost or duplicated.                       *)
(*                                                                         *)
(* A replica serves read and add requests, so the set can implement a      *)
(* variable of another model. See nested.tla.                              *)
(***************************************************************************)
EXTENDS Integers, FiniteSets, TLC

CONSTANTS
  NumReplicas,
  \* For model checking only: the elements that can be added, and the number of additions per replica.
  Elements, Additions

ASSUME NumReplicas > 0

Replicas == 1..NumReplicas

\* Kinds of requests.
Add == "add"
Read == "read"

(*
--mpcal GrowSet {
  import Timer;

  \* The sets that peers have sent. They may be delayed, duplicated, reordered or lost.
  mapping macro News {
    read {
      with (elements \in $variable) {
        yield elements;
      };
    }
    write {
      assert FALSE;
    }
  }

  \* Multicast: the value written maps each recipient to its message.
  mapping macro Broadcast {
    read {
      assert FALSE;
    }
    write {
      yield [to \in Replicas |->
               IF to \in DOMAIN $value THEN $variable[to] \cup {$value[to]} ELSE $variable[to]];
    }
  }

  \* The outer system adds an element or reads the set.
  mapping macro Requests {
    read {
      either {
        yield [kind |-> Read, number |-> 1, elements |-> {}];
      } or {
        await $variable.left > 0;
        with (element \in Elements) {
          $variable := [left |-> $variable.left - 1, added |-> $variable.added \cup {element}];
          yield [kind |-> Add, number |-> 0, elements |-> {element}];
        };
      };
    }
    write {
      assert FALSE;
    }
  }

  \* Returns the result of a read to the outer system. Only the latest result is kept.
  mapping macro Answers {
    read {
      assert FALSE;
    }
    write {
      yield $value.elements;
    }
  }

  \* @durable
  archetype Replica(ref news[_], ref others, ref requests[_], ref answers[_], ref tick)
  variables elements = {};
  {
    serve:
      while (TRUE) {
        either {
          with (request = requests[self]) {
            if (request.kind = Add) {
              elements := elements \cup request.elements;
            } else {
              answers[self] := [number |-> request.number, elements |-> elements];
            };
          };
        } or {
          elements := elements \cup news[self];
        } or {
          await tick;
          others := [other \in Replicas \ {self} |-> elements];
        };
      };
  }

  variables
    news = [replica \in Replicas |-> {}];
    requests = [replica \in Replicas |-> [left |-> Additions, added |-> {}]];
    answers = [replica \in Replicas |-> {}];
    tick = FALSE;

  fair process (replica \in Replicas) == instance Replica(
    ref news[_],
    ref news,
    ref requests[_],
    ref answers[_],
    ref tick
  )
    mapping @1[_] via News
    mapping @2 via Broadcast
    mapping requests[_] via Requests
    mapping answers[_] via Answers
    mapping tick via Timer;
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm GrowSet {
  variables
    news = [replica \in Replicas |-> {}];
    requests = [replica \in Replicas |-> [left |-> Additions, added |-> {}]];
    answers = [replica \in Replicas |-> {}];
    tick = FALSE;
    crashesLeft \in {0, 1};

  fair process (replica2 \in Replicas)
  variables elements = {};
  {
    serve:
      while (TRUE) {
        either {
          \* Read requests[self] via Requests
          with (branch \in 1..2) {
            await branch = 2 => requests[self].left > 0;
            with (element \in IF branch = 2 THEN Elements ELSE {0};
                  requestsRead \in
                    {IF branch = 1 THEN [kind |-> Read, number |-> 1, elements |-> {}]
                     ELSE [kind |-> Add, number |-> 0, elements |-> {element}]}) {
              with (requests2 \in
                      {IF branch = 1 THEN requests
                       ELSE [requests EXCEPT
                              ![self] = [left |-> requests[self].left - 1,
                                         added |-> requests[self].added \cup {element}]]}) {
                requests := requests2;
              };
              with (request = requestsRead) {
                if (request.kind = Add) {
                  elements := elements \cup request.elements;
                } else {
                  \* Write answers[self] via Answers
                  answers[self] := [number |-> request.number, elements |-> elements].elements;
                };
              };
            };
          };
        } or {
          \* Read news[self] via News
          with (elements2 \in news[self]) {
            elements := elements \cup elements2;
          };
        } or {
          \* Read tick via Timer
          await TRUE;
          \* Write others via Broadcast
          with (value = [other \in Replicas \ {self} |-> elements]) {
            news := [to \in Replicas |-> IF to \in DOMAIN value THEN news[to] \cup {value[to]} ELSE news[to]];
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

VARIABLES news, requests, answers, tick, crashesLeft, elements, pc

vars == <<news, requests, answers, tick, crashesLeft, elements, pc>>

ProcSet == Replicas

Init ==
  /\ news = [replica \in Replicas |-> {}]
  /\ requests = [replica \in Replicas |-> [left |-> Additions, added |-> {}]]
  /\ answers = [replica \in Replicas |-> {}]
  /\ tick = FALSE
  /\ crashesLeft \in {0, 1}
  /\ elements = [self \in Replicas |-> {}]
  /\ pc = [self \in ProcSet |-> "serve"]

\* The processes that run on nodes.
NodeProcesses == Replicas

\* The variables, entries and inboxes that a node changes.
NodeStores(node) == {}

\* The parts that a node changes or reads.
NodeUses(node) == {}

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
  /\ UNCHANGED <<news, requests, answers, tick, elements, pc>>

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

\* A replica holds every element added locally, holds only elements added somewhere, and reports only elements that it
\* holds.
Exact ==
  \A replica \in Replicas :
    /\ requests[replica].added \subseteq elements[replica]
    /\ elements[replica] \subseteq UNION {requests[other].added : other \in Replicas}
    /\ answers[replica] \subseteq elements[replica]

\* Eventually all replicas hold the same elements.
Converges == <>[](\A one, other \in Replicas : elements[one] = elements[other])
=============================================================================
