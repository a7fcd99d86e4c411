------------------------------ MODULE branches ------------------------------
(* Bank branches that pay each other. A payment of the amount `Unlucky` loses a unit on arrival, which is a bug. *)
EXTENDS Integers, Sequences, TLC

CONSTANTS MaxOrders, Unlucky

Branches == 1..3
Opening == 100

(* --mpcal Branches {
  import DurableLink, Requests, Replies;

  archetype Branch(ref net[_], ref account[_], ref orders, ref receipts) {
    serve:
      while (TRUE) {
        either {
          with (order = orders) {
            if (account[self].balance >= order.amount) {
              account[self] := [account[self] EXCEPT !.balance = @ - order.amount];
              net[order.to] := [amount |-> order.amount];
            };
            receipts := account[self].balance;
          };
        } or {
          with (payment = net[self]; fee = IF payment.amount = Unlucky THEN 1 ELSE 0) {
            account[self] := [account[self] EXCEPT !.balance = @ + payment.amount - fee];
          };
        };
      };
  }

  variables
    net = [b \in Branches |-> <<>>];
    \* @durable
    account = [b \in Branches |-> [balance |-> Opening]];
    orders = MaxOrders;
    receipts = {};

  process (branch \in Branches) == instance Branch(ref net[_], ref account[_], ref orders, ref receipts)
    mapping net[_] via DurableLink
    mapping orders via Requests([to : Branches, amount : 1..2])
    mapping receipts via Replies;
} *)

RECURSIVE Sum(_)
Sum(payments) == IF payments = <<>> THEN 0 ELSE Head(payments).amount + Sum(Tail(payments))
From(a, b) == IF a \in DOMAIN net[b] THEN Sum(net[b][a]) ELSE 0
Owned(b) == account[b].balance + From(1, b) + From(2, b) + From(3, b)

Conserved == Owned(1) + Owned(2) + Owned(3) = 3 * Opening
NoOverdraft == \A balance \in receipts : balance >= 0
FewOrders == orders > MaxOrders - 3
NoReceipt == receipts = {}
=============================================================================
