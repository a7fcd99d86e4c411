---- MODULE election ----
EXTENDS Naturals, FiniteSets

CONSTANTS Nodes, Quorum
VARIABLES voted, votes, leaders

Init == voted = {} /\ votes = [n \in Nodes |-> {}] /\ leaders = {}

Vote(voter, candidate) ==
  /\ voter \notin voted
  /\ voted' = voted \cup {voter}
  /\ votes' = [votes EXCEPT ![candidate] = @ \cup {voter}]
  /\ UNCHANGED leaders

Win(candidate) ==
  /\ Cardinality(votes[candidate]) >= Quorum
  /\ leaders' = leaders \cup {candidate}
  /\ UNCHANGED <<voted, votes>>

Next == \E n \in Nodes : Win(n) \/ \E voter \in Nodes : Vote(voter, n)

OneLeader == \A a, b \in leaders : a = b
====
