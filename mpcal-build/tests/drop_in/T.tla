---- MODULE T ----
EXTENDS Integers, Sequences, TLC, TLCExt, IOUtils
CONSTANT P, Q
VARIABLE x
Init == x = 0
Add(k) == x < 3 /\ x' = x + k
Reset == x >= 3 /\ x' = 0
Grow == \E j \in {1, 2} : Add(j)
Next == Grow \/ Reset
Spec == Init /\ [][Next]_x /\ WF_x(Next)
Ends == Init /\ [][Grow]_x /\ WF_x(Grow)
Small == x < 3
Positive == x > 0
Settles == <>[](x = 1)
Returns == []<>(x = 0)
Rises == [][x' > x]_x

\* A binary tree that is too wide for breadth-first search.
Branch == \E j \in {1, 2} : x' = 2 * x + j
Shallow == x < 2^25
Exits == TLCSet("exit", ~Shallow)
Diameter == PrintT(<<"diameter", TLCGet("stats").diameter>>)

Shown == Small \/ Print(Trace, FALSE)
Short == Len(Trace) < 3
Named == TLCGet("action").name = IF Len(Trace) = 1 THEN "Init" ELSE IF x = 0 THEN "Reset" ELSE "Add"
Added == x = 0 \/ TLCGet("action").context.k = x - Trace[Len(Trace) - 1].x
Arguments == PrintT({e[2].context : e \in CounterExample.action}) /\ TLCGet("distinct") > 0
Unnamed == x >= 0 /\ TLCGet("action").name = "UnnamedAction"
Red == x >= 0 /\ TLCGet("-Dcolour") = "red"
Edges == Print({<<e[1][1], e[2].name, e[3][1]>> : e \in CounterExample.action}, TLCGet("distinct") < 0)

BrokenInitially == <<TRUE>>[x]
BrokenStep == [][<<TRUE>>[x']]_x
BrokenForever == []<>BrokenInitially
Asserts == Assert(x # 1, "one")
Divides == x' = 1 \div x
Mistyped == x' = x + "one"
BrokenLater == x = 0 \/ <<TRUE>>[x + 1]
Zero == x = 0
AssertsInitially == Assert(x # 0, "zero")
Conjoined == []Asserts /\ [][TRUE]_x
Misplaced == Next /\ ToString(x) \in Nat
Unset == x' = TLCGet(7)

Mixed == <<P, Q, [u |-> "s", v |-> [u |-> {"v", "u"}]], 2..3, [i \in 0..1 |-> TRUE], Q :> -1, "a b" :> {}, <<>>>>
Long == [i \in 1..33000 |-> i]
Writes == x > 0 \/ (IOSerialize(Mixed, "plain.bin", FALSE) /\ IOSerialize(Long, "long.gz", TRUE))
Reads == x > 0 \/ (IODeserialize("plain.bin", FALSE) = Mixed /\ IODeserialize("long.gz", TRUE) = Long)
Wrapped == x = <<TRUE, Mixed>>
Unwrap == x' = <<FALSE, Mixed>>
Tagged == x[1]
====
