---- MODULE memory ----
\* Two counters, of which the first shares its entry with a reader.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal M {
  procedure Add(ref total, amount)
  {
    add:
      total := total + amount;
      return;
  }

  archetype Counter(ref entries[_])
  variables
    \* @durable
    runs = 0;
    step = runs + 1;
    pick \in 1..2;
    double = 2 * pick;
  {
    count:
      runs := runs + 1;
      entries[self] := entries[self] + 1;
      call Add(ref step, 1);
  }

  archetype Reader(ref entries[_], source)
  variables seen = FALSE;
  {
    watch:
      await entries[source] = 1;
      seen := TRUE;
  }

  variables
    entries = [p \in 1..2 |-> 0];

  fair process (counter \in 1..2) == instance Counter(ref entries[_]);

  fair process (reader = 3) == instance Reader(ref entries[_], 1);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

Starts == \A p \in 1..2 : pc[p] = "count" => step[p] = 1 /\ entries[p] = 0 /\ stack[p] = <<>> /\ double[p] = 2 * pick[p]
Stays == \A p \in 1..2 : pc[p] = "Done" => entries[p] = 1
Together == seen => entries[1] = 1
RunsOnce == \A p \in 1..2 : runs[p] <= 1
RunsTwice == runs[1] + runs[2] <= 3
StaysDone == [][pc[2] = "Done" => pc'[2] = "Done"]_vars
SameIds == DOMAIN pc = 1..3 /\ ProcSet = 1..3
Lockstep == [][entries'[1] < entries[1] => entries'[2] = 0]_vars
View == <<pc, stack, amount, entries, runs, step, pick, double, seen>>
====
