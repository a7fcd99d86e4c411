------------------------------- MODULE dqueue -------------------------------
(***************************************************************************)
(* A distributed work queue. A producer holds numbered items, and          *)
(* consumers request them one at a time. Each item goes to exactly one     *)
(* consumer. Once the queue is empty, the producer answers Empty.          *)
(***************************************************************************)
EXTENDS Naturals, Sequences, FiniteSets
CONSTANTS NumConsumers, NumItems

ASSUME NumConsumers \in Nat /\ NumConsumers > 0
ASSUME NumItems \in Nat

Producer == 0
Consumers == 1..NumConsumers
Nodes == Consumers \cup {Producer}

Ask == "ask"
Item == "item"
Empty == "empty"

(*
--mpcal Queue {
  import ReliableLink;

  archetype Supplier(ref network[_])
  variables request, next = 1, told = {};
  {
    supply:
      while (told # Consumers) {
        request := network[self];
        if (next <= NumItems) {
          network[request.from] := [kind |-> Item, number |-> next];
          next := next + 1;
        } else {
          network[request.from] := [kind |-> Empty];
          told := told \cup {request.from};
        };
      };
  }

  archetype Worker(ref network[_], ref done[_])
  variables answer, working = TRUE;
  {
    ask:
      while (working) {
        network[Producer] := [kind |-> Ask, from |-> self];

        take:
          answer := network[self];
          if (answer.kind = Item) {
            done[self] := Append(done[self], answer.number);
          } else {
            working := FALSE;
          };
      };
  }

  variables
    network = [node \in Nodes |-> <<>>];
    done = [consumer \in Consumers |-> <<>>];

  fair process (producer = Producer) == instance Supplier(ref network[_])
    mapping network[_] via ReliableLink;

  fair process (consumer \in Consumers) == instance Worker(ref network[_], ref done[_])
    mapping network[_] via ReliableLink;
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm Queue {
  variables
    network = [node \in Nodes |-> <<>>];
    done = [consumer \in Consumers |-> <<>>];

  fair process (producer = Producer)
  variables request; next = 1; told = {};
  {
    supply:
      while (told # Consumers) {
        \* Read network[self] via ReliableLink
        with (sender \in DOMAIN network[Producer];
              queue = network[Producer][sender];
              network2 = [network EXCEPT
                           ![Producer] =
                             [other \in {known \in DOMAIN network[Producer] : known # sender \/ Len(queue) > 1} |->
                               IF other = sender THEN Tail(queue) ELSE network[Producer][other]]]) {
          request := Head(queue);
          if (next <= NumItems) {
            \* Write network[request.from] via ReliableLink
            with (value = [kind |-> Item, number |-> next]) {
              network := [network2 EXCEPT
                           ![request.from] =
                             [other \in DOMAIN network2[request.from] \cup {Producer} |->
                               IF other # Producer THEN network2[request.from][other]
                               ELSE IF Producer \in DOMAIN network2[request.from]
                               THEN Append(network2[request.from][other], value)
                               ELSE <<value>>]];
            };
            next := next + 1;
          } else {
            \* Write network[request.from] via ReliableLink
            with (value = [kind |-> Empty]) {
              network := [network2 EXCEPT
                           ![request.from] =
                             [other \in DOMAIN network2[request.from] \cup {Producer} |->
                               IF other # Producer THEN network2[request.from][other]
                               ELSE IF Producer \in DOMAIN network2[request.from]
                               THEN Append(network2[request.from][other], value)
                               ELSE <<value>>]];
            };
            told := told \cup {request.from};
          };
        };
      };
  }

  fair process (consumer \in Consumers)
  variables answer; working = TRUE;
  {
    ask:
      while (working) {
        \* Write network[Producer] via ReliableLink
        with (value = [kind |-> Ask, from |-> self]) {
          network[Producer] :=
            [other \in DOMAIN network[Producer] \cup {self} |->
              IF other # self THEN network[Producer][other]
              ELSE IF self \in DOMAIN network[Producer] THEN Append(network[Producer][other], value)
              ELSE <<value>>];
        };
        take:
          \* Read network[self] via ReliableLink
          with (sender \in DOMAIN network[self]; queue = network[self][sender]) {
            network[self] :=
              [other \in {known \in DOMAIN network[self] : known # sender \/ Len(queue) > 1} |->
                IF other = sender THEN Tail(queue) ELSE network[self][other]];
            answer := Head(queue);
          };
          if (answer.kind = Item) {
            done[self] := Append(done[self], answer.number);
          } else {
            working := FALSE;
          };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

ItemsOf(c) == {done[c][i] : i \in DOMAIN done[c]}

\* No item is completed twice, whether by one consumer or by two.
EachItemOnce ==
  /\ \A c \in Consumers : Cardinality(ItemsOf(c)) = Len(done[c])
  /\ \A c, d \in Consumers : c # d => ItemsOf(c) \cap ItemsOf(d) = {}

\* Eventually every item is completed and every process has terminated.
AllDone ==
  <>(/\ UNION {ItemsOf(c) : c \in Consumers} = 1..NumItems
     /\ \A n \in Nodes : pc[n] = "Done")
=============================================================================
