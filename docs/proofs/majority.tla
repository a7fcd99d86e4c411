---- MODULE majority ----
EXTENDS election

ASSUME 2 * Quorum > Cardinality(Nodes)

TypeOK == voted \subseteq Nodes /\ leaders \subseteq Nodes /\ votes \in [Nodes -> SUBSET voted]

LeadersHaveQuorums == \A n \in leaders : Cardinality(votes[n]) >= Quorum

OneVoteEach == \A a, b \in Nodes : a # b => votes[a] \cap votes[b] = {}
====
