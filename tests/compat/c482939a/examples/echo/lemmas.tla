------------------------------- MODULE lemmas -------------------------------
\* A proof of `OwnEcho` and of the caller's assertion, for any number of callers and rounds.
\* Check it with `mpcal-build prove lemmas.tla`.
EXTENDS echo

\* TRUE if `queue` holds only the word for which caller `c` waits.
IsAwaited(queue, c) == pc[c] = "hear" /\ queue = <<[from |-> c, word |-> word[c]]>>

ServerInbox == \A c \in DOMAIN network[Server] : c \in Callers /\ IsAwaited(network[Server][c], c)

CallerInboxes == \A c \in Callers : \A from \in DOMAIN network[c] : from = Server /\ IsAwaited(network[c][from], c)

\* A word travels in one direction at a time.
OneDirection == \A c \in Callers : c \in DOMAIN network[Server] => Server \notin DOMAIN network[c]
=============================================================================
