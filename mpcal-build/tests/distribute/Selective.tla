\* config: PROPERTY Termination
\* has: `mail` holds the messages that have arrived
\* has: `ring` is a ReliableLink
---- MODULE Selective ----
EXTENDS Naturals, Sequences
Other(p) == 3 - p
(* --algorithm Selective {
  variables mail = [n \in 1..2 |-> {}], ring = [n \in 1..2 |-> <<>>], sent = [n \in 1..2 |-> 0];
  macro Receive(into) { with (m \in mail[self]) { into := m; mail[self] := @ \ {m}; }; }
  fair process (node \in 1..2) variable got = ""; {
    data: mail[Other(self)] := @ \cup {"data"};
    hello: { mail[Other(self)] := @ \cup {"hello"}; greet: skip };
    Receive(got);
    await got = "hello";
    pass: sent[Other(self)] := sent[Other(self)] + 1; ring[Other(self)] := Append(@, 1);
    take: await ring[self] # <<>>; ring[self] := Tail(@);
  }
} *)
====
