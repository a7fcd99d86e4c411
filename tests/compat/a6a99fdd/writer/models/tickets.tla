---- MODULE tickets ----
\* Release 0.1.5 compiled this model in edition 1, where its constants, variables and messages had other types.
\* @crashes: 0;
EXTENDS Naturals, Sequences, TLC

CONSTANTS Nil, Null, Agents

Orders ==
  [type : {"take"}, seat : {1, Nil}, name : {"a", "b"}, class : {"second", "first"}] \cup [type : {"clear"}, row : {1}]

(*
--mpcal Tickets {
  import DurableLink, Requests, Replies;

  \* @durable
  archetype Office(ref net[_], ref sold, ref summary)
  variables seats = <<>>, last = Nil, history = <<>>, classes = {}, totals = [taken |-> 0], guests = <<>>;
  {
    serve:
      while (TRUE) {
        with (message = net[self], order = message.order) {
          history := Append(history, message);
          if (order.type = "take" /\ order.name \notin DOMAIN seats) {
            seats := (order.name :> order.seat) @@ seats;
            classes := classes \cup {<<order.class, order.class = "first">>};
            totals := [taken |-> totals.taken + 1] @@ totals;
            guests := (order.name :> 1) @@ [name \in DOMAIN guests \ {order.name} |-> guests[name] + 1];
            sold := {seats[name] : name \in DOMAIN seats};
            summary := Append(summary, ToString(<<seats, last, history, classes, totals, guests, sold>>));
            last := order.seat;
          } else {
            summary := Append(summary, "cleared");
          };
        };
      };
  }

  \* @durable
  archetype Agent(ref net[_], ref orders, ref receipts)
  variables seller = Null;
  {
    forward:
      while (TRUE) {
        net[0] := [order |-> orders, seller |-> seller];
        seller := self;
        receipts := TRUE;
      };
  }

  variables
    net = [n \in {0} \cup Agents |-> <<>>]; orders = 2; receipts = {};
    \* @durable
    sold = {};
    \* @durable
    summary = <<>>;

  process (office = 0) == instance Office(ref net[_], ref sold, ref summary)
    mapping net[_] via DurableLink;

  process (agent \in Agents) == instance Agent(ref net[_], ref orders, ref receipts)
    mapping net[_] via DurableLink
    mapping orders via Requests(Orders)
    mapping receipts via Replies;
}
*)
====
