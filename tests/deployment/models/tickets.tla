------------------------------ MODULE tickets ------------------------------
\* A model whose stored and sent types differ between the editions. The build script also compiles it in edition 2.
\* @edition: 1;
EXTENDS Naturals, Sequences, TLC

CONSTANT Nil

Orders == [type : {"take"}, seat : {1, Nil}, name : {"a", "b"}] \cup [type : {"clear"}]

(*
--mpcal Tickets {
  import ReliableLink, Requests;

  \* @crashes: 0;
  \* @durable
  archetype Office(ref net[_])
  variables seats = <<>>, last = Nil;
  {
    serve: while (TRUE) {
      with (order = net[self]) {
        if (order.type = "take" /\ order.name \notin DOMAIN seats) {
          seats := (order.name :> order.seat) @@ seats;
          last := order.seat;
        };
      };
    };
  }

  archetype Agent(ref net[_], ref orders) {
    forward: while (TRUE) { net[0] := orders; };
  }

  variables net = [n \in {0} |-> <<>>], orders = 2;

  process (office = 0) == instance Office(ref net[_]) mapping net[_] via ReliableLink;
  process (agent = 1) == instance Agent(ref net[_], ref orders)
    mapping net[_] via ReliableLink
    mapping orders via Requests(Orders);
}
*)
=============================================================================
