------------------------------- MODULE lemmas -------------------------------
\* A proof of `AnswersMatch` for any number of clients, back-ends, rounds and wrong suspicions.
\* Check it with `mpcal-build prove lemmas.tla`.
\*
\* A client's current request is in one place: on its way to the proxy, at the proxy, or answered.
EXTENDS proxy

IsBusy == pc[Front] \in {"forward", "relay"}
IsAnswered(c) == Front \in DOMAIN network[c]

\* TRUE if `m` is the request to which its sender awaits a response.
IsCurrent(m) == m.from \in Clients /\ pc[m.from] = "response" /\ m.id = id[m.from] /\ ~IsAnswered(m.from)

FrontInbox ==
  \A c \in DOMAIN network[Front] :
    LET queue == network[Front][c] IN Len(queue) = 1 /\ queue[1].from = c /\ IsCurrent(queue[1])

AtProxy ==
  /\ IsBusy => IsCurrent(request) /\ request.from \notin DOMAIN network[Front]
  /\ pc[Front] = "relay" => backend \in Backends

ClientInboxes ==
  \A c \in Clients : \A from \in DOMAIN network[c] :
    /\ from = Front /\ pc[c] = "response"
    /\ Len(network[c][from]) = 1
    /\ DOMAIN network[c][from][1] = {"ok", "id", "by"}

\* TRUE if the messages in `inbox` have `fields`. An inbox stores no empty queue.
HasFields(inbox, fields) ==
  \A from \in DOMAIN inbox : \A i \in DOMAIN inbox[from] : DOMAIN inbox[from][i] = fields

\* The proxy checks each answer, so only the form of the back-ends' messages matters.
BackendMessages ==
  /\ HasFields(network[Back], {"id", "to", "by"})
  /\ \A b \in Backends :
       /\ HasFields(network[b], {"id", "from"})
       /\ pc[b] = "answer" => DOMAIN work[b] = {"id", "from"}
=============================================================================
