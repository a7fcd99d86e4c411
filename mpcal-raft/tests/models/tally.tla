---- MODULE tally ----
\* Each replica sums the deposits of all replicas, and counts its own.
\* @crashes: 1;
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Tally {
  import Requests;
  import ReplicatedLog from mpcal_raft::ReplicatedLog;

  archetype Teller(ref log, ref requests)
  variables
    \* @durable
    total = 0;
    \* @durable
    own = 0;
  {
    serve:
      while (TRUE) {
        either {
          with (amount = requests) { log := [amount |-> amount, teller |-> self]; };
        } or {
          with (deposit = log) {
            total := total + deposit.amount;
            if (deposit.teller = self) { own := own + 1; };
          };
        };
      };
  }

  variables log = EmptyLog(1..3); requests = 1;

  process (teller \in 1..3) == instance Teller(ref log, ref requests)
    mapping log via ReplicatedLog mapping requests via Requests(1..20);
}
*)
====
