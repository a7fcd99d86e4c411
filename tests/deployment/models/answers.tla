---- MODULE answers ----
\* A process that answers every question in a set of messages, and can do so again and again.
EXTENDS Naturals
(*
--mpcal Answers {
  import MessageSet;

  archetype Asker(ref msgs)
  variables question = 1;
  {
    ask:
      while (question <= 3) {
        msgs := msgs \cup {question};
        wait:
          await 10 + question \in msgs;
          question := question + 1;
      };
  }

  archetype Responder(ref msgs) {
    answer:
      while (TRUE) {
        with (question \in 1..3) {
          await question \in msgs;
          msgs := msgs \cup {10 + question};
        };
      };
  }

  variables msgs = {}; msgsSeen = <<>>; staleReads = 1;

  fair process (asker = 1) == instance Asker(ref msgs)
    mapping msgs via MessageSet(ref msgsSeen, ref staleReads);
  fair process (responder = 2) == instance Responder(ref msgs)
    mapping msgs via MessageSet(ref msgsSeen, ref staleReads);
}
*)
\* BEGIN TRANSLATION
\* END TRANSLATION
====
