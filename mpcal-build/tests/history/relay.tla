---- MODULE relay ----
EXTENDS Naturals, Sequences, TLC
CONSTANT Tag
(* --mpcal Relay {
  import ReliableLink;
  define {
    \* @type: Int => Int;
    Twice(n) == 2 * n
    Entry(id) == [from |-> id, total |-> Twice(sent[1] + sent[2]), tag |-> Tag]
    IsLogged(id) == \E i \in DOMAIN log : log[i].from = id
  }
  macro Record(log) { log := Append(log, Entry(self)); }

  archetype Sender(ref net[_], ref sent[_], ref log) {
    send:
      net[3] := self;
      Record(log);
      sent[self] := sent[self] + 1;
  }

  archetype Receiver(ref net[_], ref sent, ref seen)
  variables count = 0;
  {
    receive:
      while (count < 2) {
        with (from = net[self]) {
          await from > 0;
          assert IsLogged(from);
          count := count + 1 || seen := seen \cup {<<count, sent[from]>>};
        };
      };
  }

  variables
    \* @history: unstored;
    log = <<>>,
    \* @type: Set(<<Int, Int>>);
    \* @history: unstored;
    seen = {},
    net = [id \in 1..3 |-> <<>>],
    sent = [id \in 1..2 |-> 0];

  process (sender \in 1..2) == instance Sender(ref net[_], ref sent[_], ref log)
    mapping net[_] via ReliableLink;
  process (receiver = 3) == instance Receiver(ref net[_], ref sent, ref seen)
    mapping net[_] via ReliableLink;
}
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)
Counted == Len(log) = sent[1] + sent[2]
Short == Len(log) < 2
Grows == [][Len(log') >= Len(log) /\ seen \subseteq seen']_<<log, seen>>
====
