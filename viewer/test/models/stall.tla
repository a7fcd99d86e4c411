---- MODULE stall ----
\* A worker that takes one step, and then waits forever.
EXTENDS Naturals

(* --mpcal Stall {
  archetype Worker(ref count)
  {
    start: count := 1;
    finish: await count > 1;
  }

  variables count = 0;

  fair process (worker = 1) == instance Worker(ref count);
} *)

Finishes == <>(pc[1] = "Done")
====
