---- MODULE desk ----
\* Independent processes, each of which uses timers, leases, calls or clients in a way that needs careful wiring.
\* @crashes: 0;
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Desk {
  import Timer, Timeout, Lease, LeaseGrant, Call, Requests, Replies, FailureDetector, LossyLink;

  \* Writes each resource through one parameter, and reads it through another.
  archetype Aliases(ref start, ref result, ref reset, ref fired, ref lease, ref promise, ref expired, ref out, ref log) {
    a1: await expired; start := 1; reset := TRUE; lease := TRUE;
    a2: out := fired; promise := TRUE;
    a3: await expired; log := lease;
    a4: log := result.status = "ok";
  }

  \* Starts a timer and a call for each job, and then waits for all timers.
  archetype Jobs(ref orders, ref done, ref due[_], ref work[_]) variables count = 0; pending = {}; {
    j1: count := orders.count;
    j2: while (count > 0) { due[count] := TRUE; work[count] := 1; pending := pending \cup {count}; count := count - 1; };
    j3: while (pending # {}) { with (job \in pending) { await due[job]; pending := pending \ {job}; }; };
        done := TRUE;
  }

  \* Answers its requests in pairs, with their positions. Its volatile link must not make it forget its callers.
  \* @durable
  archetype Pairs(ref requests, ref replies, ref net[_]) variables last = 0; {
    p1: last := requests;
    p2: last := requests;
    p3: replies := 1; net[self] := last;
    p4: replies := 2; goto p1;
  }

  archetype Chatter(ref news) variables n = 0; {
    c1: while (n < 1100) { n := n + 1; news := n; };
  }

  archetype Watcher(ref asked, ref told, ref down[_]) {
    w1: while (TRUE) { told := down[asked]; };
  }

  variables
    service = <<>>; timer = FALSE; leases = <<>>; flags = {}; numbers = {}; requests = 2; orders = 1; faults = 0;
    due = [j \in 1..2 |-> FALSE]; work = [j \in 1..2 |-> <<>>]; down = [n \in {3, 4, 9} |-> FALSE]; net = [n \in {3} |-> <<>>];

  process (aliases = 1) == instance Aliases(ref service, ref service, ref timer, ref timer, ref leases, ref leases,
                                            ref leases, ref flags, ref flags)
    mapping @1 via Call(ref faults, {1}) mapping @2 via Call(ref faults, {1})
    mapping @3 via Timer mapping @4 via Timeout(ref faults, TRUE)
    mapping @5 via Lease(ref faults)
    mapping @6 via LeaseGrant(ref faults, TRUE) mapping @7 via LeaseGrant(ref faults, TRUE)
    mapping @8 via Replies mapping @9 via Replies;
  process (jobs = 2) == instance Jobs(ref orders, ref flags, ref due[_], ref work[_])
    mapping orders via Requests({[count |-> 2]}, {order \in [count : Nat] : order.count # self - 2}) mapping flags via Replies
    mapping due[_] via Timer mapping work[_] via Call(ref faults, {1});
  process (pairs = 3) == instance Pairs(ref requests, ref numbers, ref net[_])
    mapping requests via Requests({1}) mapping numbers via Replies mapping net[_] via LossyLink(ref faults);
  process (chatter = 4) == instance Chatter(ref numbers) mapping numbers via Replies;
  process (watcher = 5) == instance Watcher(ref requests, ref flags, ref down[_])
    mapping requests via Requests({4}, {3, 4, 9}) mapping flags via Replies
    mapping down[_] via FailureDetector(ref faults);
}
*)
====
