------------------------------- MODULE lemmas -------------------------------
\* A proof of `EachItemOnce` for any number of consumers and items. Check it with `mpcal-build prove lemmas.tla`.
\*
\* Every item that has left the producer is below `next`, and is in one place: in an inbox or in a consumer's list.
EXTENDS dqueue

HasAnswer(c) == Producer \in DOMAIN network[c]
AnswerTo(c) == network[c][Producer][1]
HasItem(c) == HasAnswer(c) /\ AnswerTo(c).kind = Item

\* Only a waiting consumer has a message in transit: either its request or the answer.
ProducerInbox ==
  \A c \in DOMAIN network[Producer] :
    /\ c \in Consumers
    /\ pc[c] = "take" /\ ~HasAnswer(c)
    /\ network[Producer][c] = <<[kind |-> Ask, from |-> c]>>

ConsumerInboxes ==
  \A c \in Consumers : \A from \in DOMAIN network[c] : from = Producer /\ pc[c] = "take" /\ Len(network[c][from]) = 1

NextIsUnused ==
  \A c \in Consumers :
    /\ HasItem(c) => AnswerTo(c).number < next
    /\ \A number \in ItemsOf(c) : number < next

\* An item in transit is nowhere else.
InOnePlace ==
  \A c, d \in Consumers : HasItem(c) =>
    /\ AnswerTo(c).number \notin ItemsOf(d)
    /\ c # d /\ HasItem(d) => AnswerTo(c).number # AnswerTo(d).number
=============================================================================
