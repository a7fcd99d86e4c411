---- MODULE Election ----
\* Each node votes once, so at most one candidate gets a majority.
EXTENDS Naturals, FiniteSets
CONSTANTS Node, Nil
VARIABLES voted, ballots, tally, leaders

IsMajority(nodes) == 2 * Cardinality(nodes) > Cardinality(Node)

Init ==
  /\ voted = [i \in Node |-> Nil]
  /\ ballots = {}
  /\ tally = [i \in Node |-> {}]
  /\ leaders = {}

Vote(i, j) ==
  /\ voted[i] = Nil
  /\ voted' = [voted EXCEPT ![i] = j]
  /\ ballots' = ballots \cup {[from |-> i, to |-> j]}
  /\ UNCHANGED <<tally, leaders>>

Count(i, ballot) ==
  /\ ballot.to = i
  /\ tally' = [tally EXCEPT ![i] = @ \cup {ballot.from}]
  /\ ballots' = ballots \ {ballot}
  /\ UNCHANGED <<voted, leaders>>

Win(i) ==
  /\ IsMajority(tally[i])
  /\ leaders' = leaders \cup {i}
  /\ UNCHANGED <<voted, ballots, tally>>

Next == \E i \in Node : Win(i) \/ (\E j \in Node : Vote(i, j)) \/ (\E ballot \in ballots : Count(i, ballot))

Inv ==
  /\ \A ballot \in ballots : ballot.to \in Node /\ voted[ballot.from] = ballot.to
  /\ \A i \in Node : \A j \in tally[i] : voted[j] = i
  /\ \A i \in leaders : IsMajority(tally[i])
  /\ \A i, j \in leaders : i = j
====
