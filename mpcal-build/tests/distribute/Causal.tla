\* assumes: EveryMessageIsSeenAtOnce
---- MODULE Causal ----
EXTENDS Naturals
(* --algorithm Causal {
  variable board = {};
  process (writer = 1) { write: board := board \cup {"data"}; }
  process (relay = 2) { pass: await "data" \in board; board := board \cup {"go"}; }
  process (reader = 3) variable found = TRUE; {
    wait: await "go" \in board;
    read: found := "data" \in board;
  }
} *)
====
