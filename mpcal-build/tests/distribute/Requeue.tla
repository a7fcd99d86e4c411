\* assumes: SendersOfBoxAreOrdered
---- MODULE Requeue ----
EXTENDS Naturals, Sequences
(* --algorithm Requeue {
  variables box = [p \in 1..2 |-> <<>>];
  process (juggler = 1) variables count = 0, held = 0; {
    start: box[1] := Append(box[1], 7);
    invite: box[2] := Append(box[2], 0);
    juggle: while (count < 3) {
      await box[1] # <<>>;
      held := Head(box[1]);
      box[1] := Append(Tail(box[1]), held);
      count := count + 1;
    };
  }
  process (guest = 2) {
    wait: await box[2] # <<>>; box[2] := Tail(box[2]);
    throw: box[1] := Append(box[1], 8);
  }
} *)
====
