\* config: PROPERTY Termination
\* has: |-> p]
\* has: \* for everybody
\* has: box := [n \in Nodes |-> Tail(box[n])]
---- MODULE Capture ----
EXTENDS Naturals, Sequences
Nodes == 1..2
(* --algorithm Capture {
  variables q = [n \in Nodes |-> <<>>], box = [n \in Nodes |-> <<>>];
  define { Announce(m) == [p \in Nodes |-> Append(q[p], m)] }
  fair process (source = 0) {
    tell: with (p \in Nodes) { q := \* for everybody
                                    Announce(p); };
    gather: await \A n \in Nodes : box[n] # <<>>;
            box := [n \in Nodes |-> Tail(box[n])];
  }
  fair process (sink \in Nodes) {
    echo: await q[self] # <<>>;
          box[self] := Append(@, Head(q[self])) || q[self] := Tail(@);
  }
} *)
====
