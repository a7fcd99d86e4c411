---- MODULE messages ----
\* Two messages between durable processes, over a link without faults of its own.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal M {
  import LossyLink, ReliableLink, DurableLink;

  \* @durable
  archetype Sender(ref net[_])
  {
    send:
      net[2] := 1;
      net[2] := 2;
  }

  \* @durable
  archetype Receiver(ref net[_])
  variables received = <<>>;
  {
    receive:
      while (TRUE) {
        received := Append(received, net[self]);
      };
  }

  variables
    net = [p \in 1..2 |-> <<>>];
    losses = 0;

  fair process (sender = 1) == instance Sender(ref net[_])
    mapping net[_] via LossyLink(ref losses);

  fair process (receiver = 2) == instance Receiver(ref net[_])
    mapping net[_] via LossyLink(ref losses);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

IsQuiet == pc[1] = "Done" /\ net[2] = <<>>
KeepsFirst == IsQuiet => received # <<2>>
KeepsLast == IsQuiet => received # <<1>>
Ordered == received \in {<<>>, <<1>>, <<2>>, <<1, 2>>}
====
