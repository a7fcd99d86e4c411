---- MODULE Window ----
\* A sender numbers its messages, and keeps at most Size of them unacknowledged.
EXTENDS Integers, Sequences
CONSTANT Size
ASSUME Size \in Nat
VARIABLES sent, acked, queue, log

Init == sent = 0 /\ acked = 0 /\ queue = <<>> /\ log = <<>>

Send ==
  /\ sent - acked < Size
  /\ sent' = sent + 1
  /\ queue' = Append(queue, sent + 1)
  /\ UNCHANGED <<acked, log>>

Receive ==
  /\ Len(queue) > 0
  /\ log' = Append(log, Head(queue))
  /\ queue' = Tail(queue)
  /\ UNCHANGED <<sent, acked>>

Acknowledge ==
  /\ acked < Len(log)
  /\ acked' = log[acked + 1]
  /\ UNCHANGED <<sent, queue, log>>

Next == Send \/ Receive \/ Acknowledge

Inv ==
  /\ 0 <= acked /\ acked <= Len(log)
  /\ sent = Len(log) + Len(queue)
  /\ sent <= acked + Size
  /\ \A i \in DOMAIN log : log[i] = i
  /\ \A i \in DOMAIN queue : queue[i] = Len(log) + i

IsEarly == sent < 5
====
