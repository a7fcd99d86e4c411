---- MODULE rally ----
\* Each runner reports to the marshal once, and the marshal sends the total to the anchor. The link is indexed by pairs of
\* a sender and a receiver. The marshal's process has an id of its own, and uses the inboxes of the constant `Desk`.
EXTENDS Naturals, Sequences, TLC

CONSTANTS Size, Laps, Desk

Runners == 1..Size
Increasing == [r \in 1..Size |-> 10 * r]

ASSUME Len(Laps) = Size

(*
--mpcal Rally {
  import ReliableLink;

  procedure receive(ref net[_], ref into, receiver, senders) {
    take:
      with (sender \in senders) { into := into + net[<<sender, receiver>>]; };
    taken:
      return;
  }

  archetype Runner(ref net[_], ref result[_], ref anchor)
  variables
    \* @durable
    starts \in BOOLEAN,
    distance = IF starts THEN Laps[self] ELSE 0,
    total = 0;
  {
    report:
      net[<<self, Desk>>] := distance;
      if (self = anchor) {
        call receive(ref net[_], ref total, self, {Desk});
    finish:
        result[self] := total;
      };
  }

  archetype Marshal(ref net[_], ref anchor, ref bonus)
  variables sum = 0, count = 0;
  {
    collect:
      while (count < Size) {
        count := count + 1;
        call receive(ref net[_], ref sum, Desk, Runners);
      };
      net[<<Desk, anchor>>] := sum + bonus;
  }

  variables
    anchor \in Runners;
    bonus \in 1..anchor;
    result = [r \in Runners |-> 0];
    net = [pair \in (Runners \X {Desk}) \cup ({Desk} \X Runners) |-> <<>>];

  fair process (runner \in Runners) == instance Runner(ref net[_], ref result[_], ref anchor)
    mapping net[_] via ReliableLink;

  fair process (marshal = 100) == instance Marshal(ref net[_], ref anchor, ref bonus)
    mapping net[_] via ReliableLink;
}
*)
====
