------------------------------ MODULE Graphs -------------------------------
\* A directed graph is a record with a set `node` and a set `edge` of pairs.
\* The evaluator adds SimplePath, AreConnectedIn and IsStronglyConnected.
EXTENDS Naturals, Sequences, FiniteSets, SequencesExt, Relation

EmptyGraph == [node |-> {}, edge |-> {}]
Graphs(S) == [node : {S}, edge : SUBSET (S \X S)]
IsDirectedGraph(G) == DOMAIN G = {"node", "edge"} /\ G.edge \subseteq G.node \X G.node
Transpose(G) == [node |-> G.node, edge |-> {<<arc[2], arc[1]>> : arc \in G.edge}]
GraphUnion(G, H) == [node |-> G.node \cup H.node, edge |-> G.edge \cup H.edge]
DirectedSubgraph(G) == UNION {[node : {S}, edge : SUBSET (G.edge \cap (S \X S))] : S \in SUBSET G.node}
IsUndirectedGraph(G) == IsDirectedGraph(G) /\ Transpose(G) = G
UndirectedSubgraph(G) == {H \in DirectedSubgraph(G) : Transpose(H) = H}

\* Neighbours.
Successors(G, v) == {w \in G.node : <<v, w>> \in G.edge}
Predecessors(G, v) == {w \in G.node : <<w, v>> \in G.edge}
AllSuccessors(G, S) == {w \in G.node : \E v \in S : <<v, w>> \in G.edge}
AllPredecessors(G, S) == {w \in G.node : \E v \in S : <<w, v>> \in G.edge}
OutDegree(G, v) == Cardinality(Successors(G, v))
InDegree(G, v) == Cardinality(Predecessors(G, v))
Roots(G) == G.node \ AllSuccessors(G, G.node)
Leaves(G) == G.node \ AllPredecessors(G, G.node)

\* Reachability. The set of paths is infinite, so it can only be tested for membership.
Path(G) == {q \in Seq(G.node) : Len(q) > 0 /\ \A i \in 2..Len(q) : <<q[i - 1], q[i]>> \in G.edge}
ConnectionsIn(G) == ReflexiveTransitiveClosure([v, w \in G.node |-> <<v, w>> \in G.edge], G.node)
Descendants(G, v) == {w \in G.node : \E next \in Successors(G, v) : AreConnectedIn(next, w, G)}
Ancestors(G, v) == Descendants(Transpose(G), v)
HasCycle(G) == \E v \in G.node : \E next \in Successors(G, v) : AreConnectedIn(next, v, G)
IsDag(G) == IsDirectedGraph(G) /\ ~HasCycle(G)

\* The edges of a tree point towards its root.
IsTreeWithRoot(G, root) ==
  /\ IsDirectedGraph(G)
  /\ root \in Leaves(G)
  /\ \A v \in G.node : OutDegree(G, v) <= 1 /\ AreConnectedIn(v, root, G)

IsBipartiteWithPartitions(G, S, T) ==
  /\ S \cap T = {}
  /\ G.node \subseteq S \cup T
  /\ \A arc \in G.edge : <<arc[1], arc[2]>> \in (S \X T) \cup (T \X S)
============================================================================
