------------------------------ MODULE tickets ------------------------------
\* A model whose constants, data and messages have types that differ between the editions.
\* The build script also compiles it in edition 2.
EXTENDS Naturals, Sequences, TLC

CONSTANTS Nil, Null, Agents

Orders == [type : {"take"}, seat : {1, Nil}, name : {"a", "b"}] \cup [type : {"clear"}]

(*
--mpcal Tickets {
  import DurableLink, Requests;

  \* @crashes: 0;
  \* @durable
  archetype Office(ref net[_], ref sold)
  variables seats = <<>>, last = Nil;
  {
    serve: while (TRUE) {
      with (order = net[self]) {
        if (order.type = "take" /\ order.name \notin DOMAIN seats) {
          seats := (order.name :> order.seat) @@ seats;
          last := order.seat;
          sold := {seats[name] : name \in DOMAIN seats};
        };
      };
    };
  }

  archetype Agent(ref net[_], ref orders)
  variables seller = Null;
  {
    forward: while (TRUE) { net[0] := orders; seller := self; };
  }

  variables net = [n \in {0} \cup Agents |-> <<>>], orders = 2,
    \* @durable
    sold = {};

  process (office = 0) == instance Office(ref net[_], ref sold) mapping net[_] via DurableLink;
  process (agent \in Agents) == instance Agent(ref net[_], ref orders)
    mapping net[_] via DurableLink
    mapping orders via Requests(Orders);
}
*)
=============================================================================
