---- MODULE bulletin ----
\* Each board stores the notes that it is given, and passes them on to the other two. The request 0 adds nothing. Every
\* reply lists the board's notes.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Bulletin {
  import DurableLink, Requests, Replies;

  archetype Board(ref net[_], ref requests, ref replies)
  variables
    \* @durable
    notes = {};
  {
    serve:
      while (TRUE) {
        either {
          with (note = requests) {
            if (note > 0) {
              notes := notes \cup {note};
              net[(self % 3) + 1] := note;
              net[((self + 1) % 3) + 1] := note;
            };
            replies := notes;
          };
        } or {
          with (note = net[self]) { notes := notes \cup {note}; };
        };
      };
  }

  variables
    net = [b \in 1..3 |-> <<>>];
    requests = 2;
    replies = {};

  fair process (board \in 1..3) == instance Board(ref net[_], ref requests, ref replies)
    mapping net[_] via DurableLink
    mapping requests via Requests(0..2, Nat)
    mapping replies via Replies;
}
*)
====
