\* config: PROPERTY Finishes
\* has: \* @fair: branches;
\* assumes: BoxArrivesAtOnce
---- MODULE PollingCall ----
EXTENDS Naturals, Sequences
(* --algorithm PollingCall {
  variables box = [p \in 2..3 |-> <<>>];
  procedure Poll() variables total = 0, idle = FALSE; {
    poll: while (total < 1) {
      if (box[self] # <<>>) { total := total + Head(box[self]); box[self] := Tail(box[self]); } else { idle := ~idle; };
    };
    return;
  }
  fair process (sender = 1) { send: box[2] := Append(box[2], 1); again: box[3] := Append(box[3], 1); }
  process (idler = 2) { rest: call Poll(); }
  fair process (poller = 3) { start: call Poll(); }
} *)
Finishes == <>(pc[3] = "Done")
====
