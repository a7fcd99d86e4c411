---- MODULE faults ----
EXTENDS Naturals, SequencesExt
(* --mpcal Faults {
  variables digits = <<>>, number = 0, seen = {}, table = [key \in {0, 2} |-> [on |-> TRUE]];
  fair process (writer \in 1..2)
  variables round = 0;
  {
    write:
      while (round < 3) {
        digits := Append(digits, self);
        number := FoldSeq(LAMBDA digit, sum : 10 * sum + digit, 0, digits);
        seen := seen \cup {self};
        round := round + 1;
      };
  }
} *)
Short == Len(digits) < 2
Cleared == <>[](digits = <<>>)
====
