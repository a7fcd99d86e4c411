\* config: CONSTANT N = 3 INVARIANT AtMostOneMessage PROPERTY Termination
\* has: `inbox` is a ReliableLink
\* has: `seen` is now a local variable
\* has: macro Send(to, message) { inbox[to] := message; }
\* has: macro Receive(message) {
\* has: message := inbox[self];
\* has: variables seen = FALSE; \* whether the count has passed by
\* has: Len(PendingInbox[n]) <= 1
---- MODULE Relay ----
EXTENDS Naturals, Sequences
CONSTANT N
(* --algorithm Relay {
  variables inbox = [n \in 1..N |-> <<>>],
            seen = [n \in 2..N |-> FALSE]; \* whether the count has passed by

  macro Send(to, message) { inbox[to] := Append(inbox[to], message); }
  macro Receive(message) {
    await inbox[self] # <<>>;
    message := Head(inbox[self]);
    inbox[self] := Tail(inbox[self]);
  }

  fair process (node \in 2..N)
    variables got = 0;
  {
    wait: Receive(got);
          seen[self] := /\ got > 0
                        /\ \/ got < N
                           \/ got = N;
          if (self < N) { pass: Send(self + 1, got + 1); };
  }

  \* The first node starts the count.
  fair process (first = 1) { start: Send(2, 1); }
} *)
AtMostOneMessage == \A n \in 1..N : Len(inbox[n]) <= 1
====
