------------------------------- MODULE overdue -------------------------------
\* A process that waits too long, and then rejects the only answers that its resources give.
EXTENDS Naturals, TLC

(* --mpcal Overdue {
  import Timer, Lease, Crash;

  archetype Worker(ref tick, ref deadline, ref lease, ref crash) {
    start: lease := TRUE;
    work: await tick;
    finish: either { await ~deadline; } or { await lease; } or { await crash; };
  }

  variables tick = FALSE; deadline = FALSE; leases = <<>>; crash = FALSE; faults = 1;

  \* @crashes: 0;
  process (worker = 1) == instance Worker(ref tick, ref deadline, ref leases, ref crash)
    mapping tick via Timer
    mapping deadline via Timer
    mapping leases via Lease(ref faults)
    mapping crash via Crash(ref faults);
} *)
=============================================================================
