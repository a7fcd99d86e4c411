---- MODULE stored ----
\* Two processes that each count in an entry, a local variable and a label, all of which are durable.
EXTENDS Naturals

(*
--mpcal M {
  \* @durable
  archetype Counter(ref entries[_])
  variables count = 0;
  {
    first:
      entries[self] := entries[self] + 1;
    second:
      count := count + 1;
  }

  variables
    \* @durable
    entries = [p \in 1..2 |-> 0];

  fair process (counter \in 1..2) == instance Counter(ref entries[_]);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

Consistent == \A p \in 1..2 : <<pc[p], entries[p], count[p]>> \in {<<"first", 0, 0>>, <<"second", 1, 0>>, <<"Done", 1, 1>>}
Remembers == [][entries'[2] >= entries[2]]_vars
OneAtATime == [][entries'[1] >= entries[1] \/ entries'[2] >= entries[2]]_vars
Ends == <>[](\A p \in 1..2 : pc[p] = "Done")
====
