--------------------------- MODULE standard_macros ---------------------------
\* Reads and writes through every standard mapping macro, from which the refinement tests draw their cases.
EXTENDS Naturals, Sequences, TLC

CONSTANT Budget

Nodes == 1..3

(*
--mpcal StandardMacros {
  import ReliableLink, BoundedLink, DurableLink, LossyLink, ReorderingLink, Broadcast, LossyBroadcast;
  import Timer, Timeout, FailureDetector, Lease, LeaseGrant, Requests, Replies, Call, Crash;

  archetype Peer(
    ref reliable[_], ref bounded[_], ref durable[_], ref lossy[_], ref reordering[_], ref all, ref some,
    ref timer, ref timeout[_], ref suspected[_], ref lease, ref grant, ref requests, ref replies, ref service, ref crash)
  variables number = 0, flag = FALSE;
  {
    use:
      either {
        \* Node 1 receives from the others, so that a test case reads most of the messages that it sends.
        await self = 1;
        either { number := reliable[self]; } or { number := bounded[self]; } or { number := durable[self]; }
        or { number := lossy[self]; } or { number := reordering[self]; };
      } or {
        await self # 1;
        with (n \in 1..3; message = 10 * self + n) {
          either { reliable[1] := message; } or { bounded[1] := message; } or { durable[1] := message; }
          or { lossy[1] := message; } or { reordering[1] := message; };
        };
      }
      or { with (other \in Nodes) { flag := suspected[other]; }; }
      or { all := [other \in Nodes |-> self]; } or { some := [other \in Nodes \ {self} |-> self]; }
      or { timer := TRUE; } or { flag := timer; }
      or { timeout[self] := TRUE; } or { flag := timeout[self]; }
      or { lease := TRUE; } or { lease := FALSE; } or { flag := lease; }
      or { grant := TRUE; } or { flag := grant; }
      or { number := requests; } or { replies := self; }
      or { with (n \in 1..3) { service := n; }; } or { with (result = service) { flag := result.status = "ok"; }; }
      or { crash := FALSE; } or { flag := crash; };
  }

  variables
    budget = Budget;
    reliable = [n \in Nodes |-> <<>>];
    bounded = [n \in Nodes |-> <<>>];
    durable = [n \in Nodes |-> <<>>];
    lossy = [n \in Nodes |-> <<>>];
    reordering = [n \in Nodes |-> <<>>];
    timer = FALSE;
    timeout = [n \in Nodes |-> FALSE];
    down = [n \in Nodes |-> FALSE];
    leases = <<>>;
    requests = 100;
    replies = {};
    service = <<>>;
    crash = FALSE;

  process (peer \in Nodes) == instance Peer(
    ref reliable[_], ref bounded[_], ref durable[_], ref lossy[_], ref reordering[_], ref reliable, ref lossy,
    ref timer, ref timeout[_], ref down[_], ref leases, ref leases, ref requests, ref replies, ref service, ref crash)
    mapping @1[_] via ReliableLink
    mapping @2[_] via BoundedLink(2)
    mapping @3[_] via DurableLink
    mapping @4[_] via LossyLink(ref budget)
    mapping @5[_] via ReorderingLink(ref budget)
    mapping @6 via Broadcast
    mapping @7 via LossyBroadcast(ref budget)
    mapping @8 via Timer
    mapping @9[_] via Timeout(ref budget, FALSE)
    mapping @10[_] via FailureDetector(ref budget)
    mapping @11 via Lease(ref budget)
    mapping @12 via LeaseGrant(ref budget, FALSE)
    mapping @13 via Requests(1..3)
    mapping @14 via Replies
    mapping @15 via Call(ref budget, {2 * service[self]})
    mapping @16 via Crash(ref budget);
}
*)
=============================================================================
