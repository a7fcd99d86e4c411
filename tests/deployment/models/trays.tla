---- MODULE trays ----
\* A clerk puts a request into the tray that it names, and takes it out again. No tray belongs to a clerk.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Trays {
  import ReliableLink, Requests, Replies;

  archetype Clerk(ref trays[_], ref requests, ref replies)
  variables tray = 0;
  {
    put:
      tray := requests;
      trays[tray] := tray;
    take:
      replies := trays[tray];
      goto put;
  }

  variables trays = [n \in 7..8 |-> <<>>];

  process (clerk \in 1..2) == instance Clerk(ref trays[_], 1, {})
    mapping trays[_] via ReliableLink
    mapping @2 via Requests(7..8, 7..8)
    mapping @3 via Replies;
}
*)
====
