---- MODULE courier ----
\* A sender without durable state passes requests to a receiver, which keeps them in order.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Courier {
  import ReliableLink, Requests;

  archetype Sender(ref net[_], ref requests) {
    send: while (TRUE) { net[0] := requests; };
  }

  archetype Receiver(ref net[_], ref received) {
    receive: while (TRUE) { received := Append(received, net[self]); };
  }

  variables net = [n \in {0} |-> <<>>]; requests = 3; received = <<>>;

  process (receiver = 0) == instance Receiver(ref net[_], ref received) mapping net[_] via ReliableLink;
  process (sender = 1) == instance Sender(ref net[_], ref requests)
    mapping net[_] via ReliableLink mapping requests via Requests(1..3);
}
*)
====
