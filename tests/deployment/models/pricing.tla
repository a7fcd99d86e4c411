---- MODULE pricing ----
\* A till that adds up prices. The program supplies the price list.
EXTENDS Naturals
CONSTANTS
  \* @type: Int => Int;
  PriceOf(_),
  MaxRequests

(* --mpcal Pricing {
  import Requests, Replies;

  archetype Till(ref requests, ref replies)
  variables
    \* @durable
    total = 0;
  {
    sell: while (TRUE) {
      with (request = requests) {
        total := total + PriceOf(request.quantity);
        replies := [requestId |-> request.requestId, total |-> total];
      };
    };
  }

  variables requests = MaxRequests; replies = {};

  fair process (till = "till") == instance Till(ref requests, ref replies)
    mapping requests via Requests([requestId : {requests}, quantity : 1..2])
    mapping replies via Replies;
} *)

SamplePrice(quantity) == 3 * quantity
====
