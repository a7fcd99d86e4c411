\* config: PROPERTY Termination
\* has: `slots` is a BoundedLink
\* has: slots[3 - self] := self;
---- MODULE Listed ----
EXTENDS Naturals, Sequences, TLC
(* --algorithm Listed {
  variables slots = (1 :> <<>>) @@ (2 :> <<>>);
  fair process (node \in 1..2) variable got = 0; {
    put: with (slot = slots[3 - self]) { await Len(slot) < 1; slots[3 - self] := Append(slot, self); };
    get: with (slot = slots[self]) { await slot # <<>>; got := Head(slot); slots[self] := Tail(slot); };
  }
} *)
====
