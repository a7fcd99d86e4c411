------------------------------ MODULE Quorum -------------------------------
\* The non-empty families of subsets of S that intersect pairwise and are closed under supersets.
QuorumSystem(S) ==
  {family \in SUBSET SUBSET S :
     /\ family # {}
     /\ \A Q \in family : (\A x \in S : Q \cup {x} \in family) /\ S \ Q \notin family}
============================================================================
