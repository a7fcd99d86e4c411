------------------------------ MODULE postmark ------------------------------
\* A clerk stamps each letter with the current time, shows the stamp to the sender, and mails the letter to an archive.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Postmark {
  import Now, Requests, Replies, DurableLink, InTransit;

  archetype Clerk(ref now, ref letters, ref receipts, ref net[_]) {
    stamp: while (TRUE) {
      with (letter = letters, stamped = [letter |-> letter, at |-> now, expires |-> now + 1000]) {
        receipts := stamped;
        net[2] := stamped;
      };
    };
  }

  archetype Archive(ref net[_])
  variables
    \* @durable
    filed = <<>>;
  {
    file: while (TRUE) { filed := Append(filed, net[self]); };
  }

  variables now = 0, letters = 1000, receipts = {}, net = [n \in 1..2 |-> <<>>];

  process (clerk = 1) == instance Clerk(ref now, ref letters, ref receipts, ref net[_])
    mapping now via Now
    mapping letters via Requests(1..3)
    mapping receipts via Replies
    mapping net[_] via DurableLink;
  process (archive = 2) == instance Archive(ref net[_]) mapping net[_] via DurableLink;
}
*)

Nil == CHOOSE x : x \notin Nat

\* The simulator must follow the variable behind the clock to evaluate this.
Ticks == now # Nil
Mailed == \A m \in InTransit(net[2]) : m.letter \in 1..3
=============================================================================
