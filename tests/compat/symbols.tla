---- MODULE symbols ----
\* Strings and model values whose variants release 0.1.4 numbers.
\* @edition: 2;
EXTENDS Naturals, Sequences
CONSTANTS NULL, Null
(* --mpcal Symbols {
  archetype Reader()
  variables sign = "+", verb = "put", list = NULL, order = [kind |-> "+", left |-> 1];
  {
    read:
      if (sign = "+") { sign := "<="; } else { sign := "-"; };
      if (verb = "put") { verb := "PUT"; } else { verb := "get"; };
      if (list = NULL) { list := Null; } else { list := {1}; };
      if (order.kind = "+") { order := [kind |-> "-", right |-> 2]; };
  }
  process (reader = 1) == instance Reader();
} *)
====
