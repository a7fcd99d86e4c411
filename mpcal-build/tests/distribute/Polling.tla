\* config: PROPERTY Termination
\* has: box := Append(box, network[self]);
\* assumes: BoxArrivesAtOnce
---- MODULE Polling ----
EXTENDS Naturals, Sequences
(* --algorithm Polling {
  variables box = <<>>;
  fair process (sender = 1) { send: box := box \o <<1, 2>>; }
  fair process (poller = 2) variables total = 0, idle = FALSE; {
    poll: while (total < 3) {
      if (box # <<>>) { total := total + Head(box); box := Tail(box); } else { idle := ~idle; };
    };
  }
} *)
====
