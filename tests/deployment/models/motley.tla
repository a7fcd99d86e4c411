---- MODULE motley ----
\* Code that is shared by different types, and opaque values inside a dynamic value.
EXTENDS Naturals, Sequences, TLC

CONSTANT
  \* @rust: String;
  Ids,
  \* @rust: u64;
  Counts,
  \* @rust: u64;
  Sizes

Without(f, k) == [x \in DOMAIN f \ {k} |-> f[x]]

(*
--mpcal Motley {
  import Requests, Replies;

  mapping macro Own {
    read { yield $variable[self]; }
    write { yield [$variable EXCEPT ![self] = $value]; }
  }

  procedure Remember()
  variable last = 0;
  {
    remember:
      last := self;
      return;
  }

  archetype Clerk(ref cell, ref seen, ref requests, ref replies) {
    start:
      cell := self + 1;
      call Remember();
    serve:
      with (id = requests) {
        replies := id \in seen;
        seen := seen \cup {id, seen};
      };
  }

  archetype Boss(ref cell)
  variables jobs = 1 :> [payload |-> 1]; running = 1 :> [token |-> 1];
  {
    tidy:
      cell := 5;
      assert cell = 5;
      jobs := Without(jobs, 1);
      running := Without(running, 1);
      call Remember();
  }

  variables
    cell = [p \in {1, "boss"} |-> 0];
    \* @durable
    seen = {};
    requests = 1;
    replies = {};

  process (clerk = 1) == instance Clerk(ref cell, ref seen, ref requests, ref replies)
    mapping cell via Own
    mapping requests via Requests(Ids)
    mapping replies via Replies;
  process (boss = "boss") == instance Boss(ref cell)
    mapping cell via Own;
}
*)
\* @small: seen;
====
