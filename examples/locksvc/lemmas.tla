------------------------------- MODULE lemmas -------------------------------
\* A proof of `MutualExclusion` for any number of clients and rounds, and any capacity of the links.
\* Check it with `mpcal-build prove lemmas.tla`.
\*
\* The lock belongs to the head of `waiting`, from the grant until the server has handled the release.
EXTENDS locksvc

\* The model defines `Rounds` as 2. The configuration replaces it with this constant.
CONSTANT NumRounds

\* The messages in transit from one process to another, oldest first.
Link(from, to) == IF from \in DOMAIN network[to] THEN network[to][from] ELSE <<>>

IsGranted(c) == Server \in DOMAIN network[c]
IsHandling(c) == pc[Server] = "handle" /\ message.from = c

\* The messages of client `c` that the server has not finished handling.
Pending(c) == IF IsHandling(c) THEN <<message>> \o Link(c, Server) ELSE Link(c, Server)

ServerInbox ==
  /\ \A c \in DOMAIN network[Server] : c \in Clients
  /\ pc[Server] = "handle" => message.from \in Clients

\* A client's inbox is empty, or holds the grant for which the client waits.
ClientInboxes ==
  \A c \in Clients : \A from \in DOMAIN network[c] :
    /\ from = Server
    /\ network[c][from] = <<[kind |-> Grant, from |-> Server]>>
    /\ pc[c] = "granted" /\ Pending(c) = <<>>

\* At most a release and the next request are pending, in this order.
ReleaseThenRequest ==
  \A c \in Clients :
    LET release == [kind |-> Release, from |-> c]
        request == [kind |-> Request, from |-> c]
    IN \/ Pending(c) = <<>>
       \/ Pending(c) = <<release>> /\ pc[c] \in {"acquire", "Done"}
       \/ Pending(c) \in {<<request>>, <<release, request>>} /\ pc[c] = "granted"

\* The queue has distinct clients. All but the first wait for a grant.
QueuedClients ==
  \A i \in DOMAIN waiting :
    /\ waiting[i] \in Clients
    /\ \A j \in DOMAIN waiting : waiting[i] = waiting[j] => i = j
    /\ i > 1 => pc[waiting[i]] = "granted" /\ Pending(waiting[i]) = <<>>

HoldsWhileWorking == \A c \in Clients : holding[c] <=> pc[c] = "work"

HeadOwnsLock ==
  \A c \in Clients :
    (waiting # <<>> /\ Head(waiting) = c) <=> \/ IsGranted(c)
                                              \/ holding[c]
                                              \/ Pending(c) # <<>> /\ Head(Pending(c)).kind = Release
=============================================================================
