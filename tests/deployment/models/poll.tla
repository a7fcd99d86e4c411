---- MODULE poll ----
\* A vote over a set of messages. The chair decides by a majority, so the processes finish at different times.
EXTENDS Naturals, FiniteSets, TLC
CONSTANTS Voters, HeckleCount, Stale
Votes(msgs) == {m \in msgs : m.type = "vote"}
(*
--mpcal Poll {
  import MessageSet;

  archetype Voter(ref msgs) {
    vote:
      await \E m \in msgs : m.type = "open";
      msgs := msgs \cup {[type |-> "vote", from |-> self]};
    learn:
      await \E m \in msgs : m.type = "result";
  }

  archetype Chair(ref msgs) {
    count:
      await 2 * Cardinality(Votes(msgs)) > Cardinality(Voters);
      msgs := msgs \cup {[type |-> "result", from |-> self]};
  }

  \* A process that only sends.
  archetype Heckler(ref msgs)
  variables count = 0;
  {
    heckle:
      while (count < HeckleCount) {
        count := count + 1;
        msgs := msgs \cup {[type |-> "heckle", from |-> count]};
      };
  }

  variables msgs = {[type |-> "open", from |-> 0]}; msgsSeen = <<>>; staleReads = Stale;

  fair process (chair = 0) == instance Chair(ref msgs)
    mapping msgs via MessageSet(ref msgsSeen, ref staleReads);
  fair process (voter \in Voters) == instance Voter(ref msgs)
    mapping msgs via MessageSet(ref msgsSeen, ref staleReads);
  fair process (heckler = 9) == instance Heckler(ref msgs)
    mapping msgs via MessageSet(ref msgsSeen, ref staleReads);
}
*)
\* BEGIN TRANSLATION
\* END TRANSLATION
HasMajority == (\E m \in msgs : m.type = "result") => 2 * Cardinality(Votes(msgs)) > Cardinality(Voters)
NoResult == \A m \in msgs : m.type # "result"
====
