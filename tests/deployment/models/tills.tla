---- MODULE tills ----
\* Each till adds its sales to a shared total, and reports them to the next till. One step writes all kinds of durable state.
EXTENDS Naturals, Sequences, TLC

CONSTANT TillCount

Tills == 1..TillCount

(*
--mpcal Tills {
  import DurableLink, Requests, Replies;

  \* @durable
  archetype Till(ref limit, ref total, ref sold[_], ref net[_], ref orders, ref receipts)
  variables reported = 0;
  {
    serve:
      while (TRUE) {
        either {
          with (price = orders) {
            if (price \in 1..limit) {
              total := total + price;
              sold[self] := sold[self] + price;
              net[(self % TillCount) + 1] := price;
            };
            receipts := [total |-> total, sold |-> sold[self], reported |-> reported];
          };
        } or {
          reported := reported + net[self];
        };
      };
  }

  variables
    limit = 9;
    \* @durable
    total = 0;
    \* @durable
    sold = [t \in Tills |-> 0];
    net = [t \in Tills |-> <<>>];
    orders = 2;
    receipts = {};

  process (till \in Tills) == instance Till(
    ref limit,
    ref total,
    ref sold[_],
    ref net[_],
    ref orders,
    ref receipts
  )
    mapping net[_] via DurableLink
    mapping orders via Requests(0..1)
    mapping receipts via Replies;
}
*)
====
