--------------------------- MODULE branches_next ----------------------------
(* The next version of `branches`. A payment names its sender, and an account remembers the last one. *)
EXTENDS Integers, Sequences, TLC

CONSTANTS MaxOrders, Unlucky

Branches == 1..3
Opening == 100

\* @default: from = 0;

(* --mpcal Branches {
  import DurableLink, Requests, Replies;

  archetype Branch(ref net[_], ref account[_], ref orders, ref receipts) {
    serve:
      while (TRUE) {
        either {
          with (order = orders) {
            if (account[self].balance >= order.amount) {
              account[self] := [account[self] EXCEPT !.balance = @ - order.amount];
              net[order.to] := [amount |-> order.amount, from |-> self];
            };
            receipts := account[self].balance;
          };
        } or {
          with (payment = net[self]; fee = IF payment.amount = Unlucky THEN 1 ELSE 0) {
            account[self] := [account[self] EXCEPT !.balance = @ + payment.amount - fee, !.payer = payment.from];
          };
        };
      };
  }

  variables
    net = [b \in Branches |-> <<>>];
    \* @durable
    account = [b \in Branches |-> [balance |-> Opening, payer |-> 0]];
    orders = MaxOrders;
    receipts = {};

  process (branch \in Branches) == instance Branch(ref net[_], ref account[_], ref orders, ref receipts)
    mapping net[_] via DurableLink
    mapping orders via Requests([to : Branches, amount : 1..2])
    mapping receipts via Replies;
} *)
=============================================================================
