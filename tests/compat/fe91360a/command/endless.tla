---- MODULE endless ----
EXTENDS Naturals
(* --mpcal Endless {
  variables count = 0;
  process (p = 1) { add: while (TRUE) { count := count + 1; }; }
} *)
====
