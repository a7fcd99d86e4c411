\* config: PROPERTY Termination
\* has: mapping data[_] via BoundedLink(2)
\* has: batchAcks[1] := pending;
\* has: macro Put(queue, item) { queue := item; }
---- MODULE Window ----
EXTENDS Naturals, Sequences
(* --algorithm Window {
  variables data = [n \in {2} |-> <<>>], acks = [n \in {1} |-> <<>>];
  macro Put(queue, item) { queue := Append(queue, item); }
  fair process (producer = 1) variables next = 1, done = 0; {
    produce: while (next <= 3) { await Len(data[2]) < 2; Put(data[2], next); next := next + 1; };
    collect: while (done < 3) { await acks[1] # <<>>; done := Head(acks[1]); acks[1] := Tail(acks[1]); };
  }
  fair process (consumer = 2) variables pending = <<>>; {
    consume: while (Len(pending) < 3) {
      await Len(data[2]) > 0;
      pending := Append(pending, data[2][1]);
      data[2] := Tail(data[2]);
    };
    acks[1] := acks[1] \o pending;
  }
} *)
====
