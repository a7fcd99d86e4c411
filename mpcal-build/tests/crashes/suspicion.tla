---- MODULE suspicion ----
\* A sender that finishes only while its receiver is down.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal M {
  import FailureDetector, ReliableLink;

  archetype Sender(ref net[_], ref suspected[_])
  {
    send:
      net[2] := 1;
    watch:
      await suspected[2];
  }

  \* @durable
  archetype Receiver(ref net[_])
  {
    receive:
      await net[self] = 1;
  }

  variables
    net = [p \in 1..2 |-> <<>>];
    down = [p \in 1..2 |-> FALSE];
    mistakes = 0;

  fair process (sender = 1) == instance Sender(ref net[_], ref down[_])
    mapping net[_] via ReliableLink
    mapping down[_] via FailureDetector(ref mistakes);

  fair process (receiver = 2) == instance Receiver(ref net[_])
    mapping net[_] via ReliableLink;
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

Arrives == <>(pc[2] = "Done")
====
