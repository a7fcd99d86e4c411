---- MODULE standoff ----
\* A leader takes one vote for each order. It asks for votes only if the order is "ask", and then gets two.
\* @crashes: 0;
EXTENDS Naturals, Sequences

(*
--mpcal Standoff {
  import ReliableLink, Requests;

  archetype Front(ref requests, ref orders[_]) {
    relay: while (TRUE) { orders[1] := requests; };
  }

  archetype Leader(ref orders[_], ref proposals[_], ref votes[_]) {
    lead: with (order = orders[self]) { if (order = "ask") { proposals[2] := order; }; };
    count: await votes[self] > 0; goto lead;
  }

  archetype Voter(ref proposals[_], ref votes[_]) {
    first: await proposals[self] = "ask"; votes[1] := 1;
    second: votes[1] := 2; goto first;
  }

  variables requests = 4; orders = [p \in {1} |-> <<>>]; proposals = [p \in {2} |-> <<>>]; votes = [p \in {1} |-> <<>>];

  process (front = 0) == instance Front(ref requests, ref orders[_])
    mapping requests via Requests({"ask", "wait"}) mapping orders[_] via ReliableLink;
  process (leader = 1) == instance Leader(ref orders[_], ref proposals[_], ref votes[_])
    mapping orders[_] via ReliableLink mapping proposals[_] via ReliableLink mapping votes[_] via ReliableLink;
  process (voter = 2) == instance Voter(ref proposals[_], ref votes[_])
    mapping proposals[_] via ReliableLink mapping votes[_] via ReliableLink;
}
*)
====
