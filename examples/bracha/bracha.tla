------------------------------- MODULE bracha -------------------------------
(***************************************************************************)
(* Byzantine reliable broadcast, from G. Bracha, "Asynchronous Byzantine   *)
(* agreement protocols" (1987). Whatever the Byzantine nodes (the liars)   *)
(* do, either all honest nodes deliver the same value or none delivers. If *)
(* the sender is honest, they deliver the sender's value.                  *)
(***************************************************************************)
EXTENDS Integers, FiniteSets, TLC

CONSTANTS
  NumNodes,
  NumBroadcasts,
  \* For model checking: the Byzantine nodes, and the values that can be broadcast. A running node does not know the
  \* liars, so its `Liars` is empty.
  Liars, Values

\* The maximum number of Byzantine nodes that the protocol tolerates.
Faults == (NumNodes - 1) \div 3

ASSUME NumNodes > 0 /\ Cardinality(Liars) <= Faults

Nodes == 1..NumNodes
Honest == Nodes \ Liars
Broadcasts == 1..NumBroadcasts
Sender(broadcast) == 1 + ((broadcast - 1) % NumNodes)

\* Each node runs one process for each broadcast. The processes of the first broadcast have the IDs of their nodes.
NodeOf(id) == 1 + ((id - 1) % NumNodes)
BroadcastOf(id) == 1 + ((id - 1) \div NumNodes)
Members == {id \in 1..(NumNodes * NumBroadcasts) : NodeOf(id) \notin Liars}

\* The quorum size. Any two quorums have an honest node in common.
Quorum == (NumNodes + Faults) \div 2 + 1

\* The kinds of messages in a broadcast.
Initial == "initial"
Echo == "echo"
Ready == "ready"

\* The values that at least `count` nodes have signed. `heard` maps each node to its value.
Named(heard, count) ==
  {value \in {heard[node] : node \in DOMAIN heard} : Cardinality({node \in DOMAIN heard : heard[node] = value}) >= count}

(*
--mpcal Bracha {
  import Requests, Replies;

  \* Authenticated links. A read yields the signed values that have arrived so far, by signer. Signatures cannot be
  \* forged. An honest node signs one value. A liar, until it falls silent, can show any value to any node, and change
  \* it later.
  mapping macro SignedLink {
    read {
      with (heard \in SUBSET DOMAIN $variable; lies \in [Liars -> Values]) {
        yield [node \in heard |-> IF node \in Liars THEN lies[node] ELSE $variable[node]];
      };
    }
    write {
      yield (NodeOf(self) :> $value) @@ $variable;
    }
  }

  archetype Node(ref said[_][_], ref wish[_], ref delivered[_], broadcast)
  variables started = FALSE, echoed = FALSE, ready = FALSE, done = FALSE;
  {
    listen:
      while (~done) {
        either {
          await NodeOf(self) = Sender(broadcast) /\ ~started;
          started := TRUE;
          said[broadcast][Initial] := wish[self];
        } or {
          await ~echoed;
          with (heard = said[broadcast][Initial]) {
            await Sender(broadcast) \in DOMAIN heard;
            echoed := TRUE;
            said[broadcast][Echo] := heard[Sender(broadcast)];
          };
        } or {
          await ~ready;
          with (value \in Named(said[broadcast][Echo], Quorum)) {
            ready := TRUE;
            said[broadcast][Ready] := value;
          };
        } or {
          await ~ready;
          \* At least one of these nodes is honest.
          with (value \in Named(said[broadcast][Ready], Faults + 1)) {
            ready := TRUE;
            said[broadcast][Ready] := value;
          };
        } or {
          await ready;
          \* Enough of these nodes are honest that every other honest node will become ready too.
          with (value \in Named(said[broadcast][Ready], 2 * Faults + 1)) {
            done := TRUE;
            delivered[self] := value;
          };
        };
      };
  }

  variables
    said = [broadcast \in Broadcasts |-> [kind \in {Initial, Echo, Ready} |-> [liar \in Liars |-> ""]]];
    wish = [id \in Members |-> 1];
    delivered = [id \in Members |-> {}];

  fair process (member \in Members) == instance Node(
    ref said[_][_],
    ref wish[_],
    ref delivered[_],
    BroadcastOf(self)
  )
    mapping said[_][_] via SignedLink
    mapping wish[_] via Requests(Values)
    mapping delivered[_] via Replies;

  \* The liars may fall silent permanently.
  process (silence = 0)
  {
    fall:
      said := [broadcast \in Broadcasts |-> [kind \in {Initial, Echo, Ready} |->
                 [node \in (DOMAIN said[broadcast][kind]) \ Liars |-> said[broadcast][kind][node]]]];
  }
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm Bracha {
  variables
    said = [broadcast2 \in Broadcasts |-> [kind \in {Initial, Echo, Ready} |-> [liar \in Liars |-> ""]]];
    wish = [id \in Members |-> 1];
    delivered = [id \in Members |-> {}];

  fair process (member \in Members)
  variables broadcast = BroadcastOf(self); started = FALSE; echoed = FALSE; ready = FALSE; done = FALSE;
  {
    listen:
      while (~done) {
        either {
          await NodeOf(self) = Sender(broadcast) /\ ~started;
          started := TRUE;
          \* Read wish[self] via Requests
          await wish[self] > 0;
          with (request \in Values) {
            wish[self] := wish[self] - 1;
            \* Write said[broadcast][Initial] via SignedLink
            said[broadcast][Initial] := NodeOf(self) :> request @@ said[broadcast][Initial];
          };
        } or {
          await ~echoed;
          \* Read said[broadcast][Initial] via SignedLink
          with (heard \in SUBSET (DOMAIN said[broadcast][Initial]);
                lies \in [Liars -> Values];
                heard2 = [node \in heard |-> IF node \in Liars THEN lies[node] ELSE said[broadcast][Initial][node]]) {
            await Sender(broadcast) \in DOMAIN heard2;
            echoed := TRUE;
            \* Write said[broadcast][Echo] via SignedLink
            said[broadcast][Echo] := NodeOf(self) :> heard2[Sender(broadcast)] @@ said[broadcast][Echo];
          };
        } or {
          await ~ready;
          \* Read said[broadcast][Echo] via SignedLink
          with (heard \in SUBSET (DOMAIN said[broadcast][Echo]);
                lies \in [Liars -> Values];
                value \in Named([node \in heard |-> IF node \in Liars THEN lies[node] ELSE said[broadcast][Echo][node]],
                                Quorum)) {
            ready := TRUE;
            \* Write said[broadcast][Ready] via SignedLink
            said[broadcast][Ready] := NodeOf(self) :> value @@ said[broadcast][Ready];
          };
        } or {
          await ~ready;
          \* At least one of these nodes is honest.
          \* Read said[broadcast][Ready] via SignedLink
          with (heard \in SUBSET (DOMAIN said[broadcast][Ready]);
                lies \in [Liars -> Values];
                value \in Named([node \in heard |->
                                  IF node \in Liars THEN lies[node] ELSE said[broadcast][Ready][node]],
                                Faults + 1)) {
            ready := TRUE;
            \* Write said[broadcast][Ready] via SignedLink
            said[broadcast][Ready] := NodeOf(self) :> value @@ said[broadcast][Ready];
          };
        } or {
          await ready;
          \* Enough of these nodes are honest that every other honest node will become ready too.
          \* Read said[broadcast][Ready] via SignedLink
          with (heard \in SUBSET (DOMAIN said[broadcast][Ready]);
                lies \in [Liars -> Values];
                value \in Named([node \in heard |->
                                  IF node \in Liars THEN lies[node] ELSE said[broadcast][Ready][node]],
                                2 * Faults + 1)) {
            done := TRUE;
            \* Write delivered[self] via Replies
            delivered[self] := delivered[self] \cup {value};
          };
        };
      };
  }

  \* The liars may fall silent permanently.
  process (silence = 0)
  {
    fall:
      said := [broadcast2 \in Broadcasts |->
                [kind \in {Initial, Echo, Ready} |->
                  [node \in DOMAIN said[broadcast2][kind] \ Liars |-> said[broadcast2][kind][node]]]];
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* The values that were delivered in the first broadcast. The other broadcasts are independent of it.
Delivered == UNION {delivered[node] : node \in Honest}

\* No two honest nodes deliver different values.
Agreement == Cardinality(Delivered) <= 1

\* If the sender is honest, only the sender's value is delivered.
Validity ==
  Sender(1) \in Honest =>
    \A value \in Delivered : Sender(1) \in DOMAIN said[1][Initial] /\ said[1][Initial][Sender(1)] = value

\* If one honest node delivers, all honest nodes eventually deliver.
Totality == (Delivered # {}) ~> (\A node \in Honest : delivered[node] # {})

\* If the sender is honest, its value is eventually delivered.
Arrival == <>(Sender(1) \in Liars \/ Delivered # {})
=============================================================================
