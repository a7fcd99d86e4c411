------------------------------ MODULE dqueue ------------------------------
\* A work queue. A producer holds numbered items, and consumers request them one at a time.
EXTENDS Naturals, Sequences, FiniteSets, TLC
CONSTANTS NumConsumers, NumItems

Producer == 0
Consumers == 1..NumConsumers
Nodes == Consumers \cup {Producer}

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
          network[request.from] := [kind |-> "item", number |-> next];
          next := next + 1;
        } else {
          network[request.from] := [kind |-> "empty"];
          told := told \cup {request.from};
        };
      };
  }

  archetype Worker(ref network[_])
  variables answer, done = <<>>;
  {
    ask:
      network[Producer] := [kind |-> "ask", from |-> self];

    take:
      answer := network[self];
      if (answer.kind = "item") {
        done := Append(done, answer.number);
        goto ask;
      } else {
        print [consumer |-> self, done |-> done];
      };
  }

  variables
    network = [node \in Nodes |-> <<>>];

  fair process (producer = Producer) == instance Supplier(ref network[_])
    mapping network[_] via ReliableLink;

  fair process (consumer \in Consumers) == instance Worker(ref network[_])
    mapping network[_] via ReliableLink;
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

ItemsOf(c) == {done[c][i] : i \in DOMAIN done[c]}

\* No item is processed twice, whether by one consumer or by two.
EachItemOnce ==
  /\ \A c \in Consumers : Cardinality(ItemsOf(c)) = Len(done[c])
  /\ \A c, d \in Consumers : c # d => ItemsOf(c) \cap ItemsOf(d) = {}

\* Eventually every item is processed and every process has terminated.
AllDone ==
  <>(/\ UNION {ItemsOf(c) : c \in Consumers} = 1..NumItems
     /\ \A n \in Nodes : pc[n] = "Done")
=============================================================================
