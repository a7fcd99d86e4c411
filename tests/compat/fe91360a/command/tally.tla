---- MODULE tally ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal Tally {
  import Requests, Replies;

  \* @durable
  archetype Adder(ref requests, ref replies)
  variables sum = 0;
  {
    add: while (TRUE) { sum := sum + requests; replies := sum; };
  }

  variables requests = 2; replies = {};
  process (adder = 1) == instance Adder(ref requests, ref replies)
    mapping requests via Requests({1}) mapping replies via Replies;
} *)
====
