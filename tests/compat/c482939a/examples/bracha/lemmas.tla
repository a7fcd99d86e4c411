------------------------------- MODULE lemmas -------------------------------
\* A proof of `Agreement` and `Validity` for any number of nodes, of which fewer than a third lie.
\* Check it with `mpcal-build prove lemmas.tla`.
\*
\* An honest node is ready only for a value that a quorum can have echoed. Two quorums share an honest node, which
\* echoes once. Like the properties, the lemmas are about the first broadcast, while any number of others run.
EXTENDS bracha

ASSUME Liars \subseteq Nodes /\ NumBroadcasts > 0

Signers(kind) == DOMAIN said[1][kind]
HasSigned(node, kind, value) == node \in Signers(kind) /\ said[1][kind][node] = value

\* TRUE if a quorum can have echoed `value`. The liars echo anything.
IsBacked(value) == Cardinality({node \in Nodes : node \in Liars \/ HasSigned(node, Echo, value)}) >= Quorum

\* The processes of the first broadcast are the honest nodes.
Processes ==
  /\ \A node \in Nodes : NodeOf(node) = node
  /\ Honest \subseteq Members
  /\ \A id \in Members : broadcast[id] \in Broadcasts /\ (broadcast[id] = 1 <=> id \in Nodes)

KnownSigners ==
  \A kind \in {Initial, Echo, Ready} : \A node \in Signers(kind) :
    node \in Nodes /\ (node \notin Liars => said[1][kind][node] \in Values)

KnownValues == \A node \in Honest : delivered[node] \subseteq Values

SignsOnce ==
  \A node \in Honest :
    /\ node \in Signers(Initial) => started[node]
    /\ node \in Signers(Echo) => echoed[node]

EchoesSender ==
  Sender(1) \in Honest => \A node \in Signers(Echo) \ Liars : HasSigned(Sender(1), Initial, said[1][Echo][node])

OnlyBackedValues ==
  \A node \in Honest, value \in Values : HasSigned(node, Ready, value) \/ value \in delivered[node] => IsBacked(value)
=============================================================================
