------------------------------- MODULE patrol -------------------------------
(* A guard reports numbered rounds over a lossy link, and renews a lease each time. The office files each report. *)
EXTENDS Integers, Sequences, TLC

(* --mpcal Patrol {
  import LossyLink, Timer, Lease, LeaseGrant, Call, Crash, FailureDetector;

  archetype Guard(ref net[_], ref timer, ref lease, ref down[_])
  variables
    \* @durable
    round = 0;
  {
    start: skip;
    recover: down[self] := FALSE;
    walk:
      while (TRUE) {
        await timer;
        round := round + 1;
        lease := TRUE;
        net[2] := round;
      };
  }

  archetype Office(ref net[_], ref grant, ref archive, ref suspected[_])
  variables
    \* @durable
    last = 0;
    isAlone = FALSE;
  {
    listen:
      while (TRUE) {
        last := net[self];
        grant := TRUE;
        isAlone := suspected[1];
        archive := last;
        file: await archive.status # "";
      };
  }

  variables
    net = [n \in 1..2 |-> <<>>];
    down = [n \in 1..2 |-> FALSE];
    timer = FALSE; leases = <<>>; archive = <<>>; faults = 1;

  process (guard = 1) == instance Guard(ref net[_], ref timer, ref leases, ref down[_])
    mapping net[_] via LossyLink(ref faults)
    mapping timer via Timer
    mapping leases via Lease(ref faults)
    mapping down[_] via Crash(ref faults);

  process (office = 2) == instance Office(ref net[_], ref leases, ref archive, ref down[_])
    mapping net[_] via LossyLink(ref faults)
    mapping leases via LeaseGrant(ref faults, FALSE)
    mapping archive via Call(ref faults, {TRUE})
    mapping down[_] via FailureDetector(ref faults);
} *)

Reports == IF 1 \in DOMAIN net[2] THEN net[2][1] ELSE <<>>

\* These hold.
InTransitIsNew == \A i \in DOMAIN Reports : last < Reports[i] /\ Reports[i] <= round
CallsWhileFiling == pc[2] = "file" => archive[2] = last
TimerIsStateless == ~timer

\* These do not hold.
NothingInTransit == Reports = <<>>
NeverCalls == archive = <<>>
NeverGranted == 1 \in DOMAIN leases => leases[1] = {}
NeverDown == ~down[1]

HasBudget == faults >= 0
\* @crashes: 0;
=============================================================================
