------------------------- MODULE UndirectedGraphs --------------------------
\* An undirected graph is a record with a set `node` and a set `edge` of sets of one or two nodes.
\* The evaluator adds SimplePath, AreConnectedIn and ConnectedComponents.
LOCAL INSTANCE Naturals
LOCAL INSTANCE Sequences
LOCAL INSTANCE FiniteSets

LOCAL Links(S) == {{v, w} : v \in S, w \in S}

UndirectedGraphs(S) == [node : {S}, edge : SUBSET Links(S)]
IsUndirectedGraph(G) == DOMAIN G = {"node", "edge"} /\ G.edge \subseteq Links(G.node)
IsLoopFreeUndirectedGraph(G) == IsUndirectedGraph(G) /\ \A link \in G.edge : Cardinality(link) = 2
UndirectedSubgraph(G) == UNION {[node : {S}, edge : SUBSET (G.edge \cap Links(S))] : S \in SUBSET G.node}

\* The set of paths is infinite, so it can only be tested for membership.
Path(G) == {q \in Seq(G.node) : Len(q) > 0 /\ \A i \in 2..Len(q) : {q[i - 1], q[i]} \in G.edge}
IsStronglyConnected(G) == Cardinality(ConnectedComponents(G)) = 1
============================================================================
