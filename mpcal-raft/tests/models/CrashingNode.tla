---------------------------- MODULE CrashingNode ----------------------------
\* One node with one disk, as the checker's crashes describe it. Its state is a counter, which each step reads or increments.
\*
\* A checked crash cuts the node's queue at once. Here the cut may come later, which no receiver can tell apart.
EXTENDS Naturals, Sequences

VARIABLES
  disk,    \* the flushed counter
  memory,  \* the counter after the last step
  held,    \* the outputs that wait for a flush
  runs,    \* for each run of the node, its outputs in transit
  received \* the outputs that the peer has read

vars == <<disk, memory, held, runs, received>>

IsPrefix(short, long) == Len(short) <= Len(long) /\ short = SubSeq(long, 1, Len(short))
Cuts(ended) == \A run \in ended : IsPrefix(runs'[run], runs[run])

Init == disk = 0 /\ memory = 0 /\ held = <<>> /\ runs = <<(<<>>)>> /\ received = <<>>

Step ==
  /\ memory' \in {memory, memory + 1}
  /\ held' = Append(held, memory')
  /\ UNCHANGED <<disk, runs, received>>

Flush ==
  \E count \in DOMAIN held :
    /\ disk' = held[count]
    /\ held' = SubSeq(held, count + 1, Len(held))
    /\ runs' = [runs EXCEPT ![Len(runs)] = @ \o SubSeq(held, 1, count)]
    /\ UNCHANGED <<memory, received>>

Crash ==
  /\ memory' = disk /\ held' = <<>>
  /\ Len(runs') = Len(runs) + 1 /\ runs'[Len(runs')] = <<>> /\ Cuts(DOMAIN runs)
  /\ UNCHANGED <<disk, received>>

Lose ==
  /\ Len(runs') = Len(runs) /\ runs'[Len(runs)] = runs[Len(runs)] /\ Cuts(DOMAIN runs)
  /\ UNCHANGED <<disk, memory, held, received>>

Receive ==
  \E run \in DOMAIN runs :
    /\ runs[run] # <<>> /\ \A earlier \in 1..(run - 1) : runs[earlier] = <<>>
    /\ received' = Append(received, Head(runs[run]))
    /\ runs' = [runs EXCEPT ![run] = Tail(@)]
    /\ UNCHANGED <<disk, memory, held>>

Spec == Init /\ [][Step \/ Flush \/ Crash \/ Lose \/ Receive]_vars
=============================================================================
