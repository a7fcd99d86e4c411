---- MODULE lobby ----
\* Guests join, and tell the host their seat and the room that they believe to be in.
EXTENDS Naturals, Sequences

CONSTANT
  \* @open
  Guests

(*
--mpcal Lobby {
  import LossyLink;

  archetype Host(ref net[_], ref heard) {
    serve:
      while (TRUE) { heard := net[self]; };
  }

  archetype Guest(ref net[_], room)
  variables seat \in 1..3;
  {
    greet:
      net[0] := 10 * room + seat;
  }

  variables
    room \in 1..2;
    heard = 0;
    net = [n \in {0} \cup Guests |-> <<>>];
    faults = 0;

  process (host = 0) == instance Host(ref net[_], ref heard) mapping net[_] via LossyLink(ref faults);
  process (guest \in Guests) == instance Guest(ref net[_], room) mapping net[_] via LossyLink(ref faults);
}
*)
====
