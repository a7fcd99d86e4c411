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

\* BEGIN TRANSLATION
\* END TRANSLATION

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
