------------------------------ MODULE simplex ------------------------------
(***************************************************************************)
(* A replicated log that tolerates Byzantine nodes (the liars). The        *)
(* protocol is from B. Chan and R. Pass, "Simplex consensus: a simple and  *)
(* fast consensus protocol" (2023).                                        *)
(*                                                                         *)
(* Each slot of the log has a leader, which proposes a block that extends  *)
(* an earlier block. A slot that times out is skipped. A node that leaves  *)
(* a slot without having voted to skip it votes to finalize the slot's     *)
(* block.                                                                  *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  NumNodes,
  NumSlots,
  \* For model checking: the Byzantine nodes, the values that can be proposed, the slots that may time out, the slots
  \* in which the liars may stay silent, and the number of processes that read the log. A running node does not know
  \* the liars, so its `Liars` is empty.
  Liars, Values, Hasty, Silent, NumReaders

\* The maximum number of Byzantine nodes that the protocol tolerates.
Faults == (NumNodes - 1) \div 3

ASSUME NumNodes > 0 /\ NumSlots > 0 /\ Cardinality(Liars) <= Faults

Nodes == 1..NumNodes
Honest == Nodes \ Liars
Readers == (NumNodes + 1)..(NumNodes + NumReaders)
Slots == 1..NumSlots
Leader(slot) == 1 + ((slot - 1) % NumNodes)

\* The quorum size. Any two quorums have an honest node in common.
Quorum == (NumNodes + Faults) \div 2 + 1

\* The kinds of messages about a slot. Only the slot's leader sends a proposal.
Proposal == "proposal"
Vote == "vote"
Skip == "skip"
Final == "final"

\* A block extends the block of an earlier slot, or the empty log (parent 0).
Blocks == [parent: 0..(NumSlots - 1), value: Values]
\* @typeAlias: entry = { slot: Int, value: Str };
NoBlock == [parent |-> 0, value |-> ""]

\* TRUE if `node` is honest and a quorum can have signed the same value as `node`. Liars are assumed to sign anything.
HasQuorum(signed, node) ==
  /\ node \notin Liars
  /\ Cardinality({other \in DOMAIN signed : other \in Liars \/ signed[other] = signed[node]}) >= Quorum

\* TRUE if a quorum can have signed one value. `signed` has the signed values of one slot, by signer.
IsCertified(signed) == \E node \in DOMAIN signed : HasQuorum(signed, node)

\* The value that a quorum can have signed. There is at most one.
Certificate(signed) == signed[CHOOSE node \in DOMAIN signed : HasQuorum(signed, node)]

\* TRUE if `block` is valid in `slot`: its parent is certified, and every slot in between has a skip certificate.
IsValid(block, slot, blocks, skips) ==
  /\ block.parent < slot
  /\ block.parent = 0 \/ block.parent \in DOMAIN blocks
  /\ \A between \in (block.parent + 1)..(slot - 1) : between \in DOMAIN skips

\* The slots of the chain of blocks that ends at `slot`, oldest first. The chain is followed back until it reaches a
\* slot that is at most `start` or whose block is unknown.
RECURSIVE Path(_, _, _)
Path(blocks, start, slot) ==
  IF slot <= start \/ slot \notin DOMAIN blocks THEN <<slot>>
  ELSE Append(Path(blocks, start, blocks[slot].parent), slot)

(*
--mpcal Simplex {
  import Requests, Replies;

  \* Authenticated links. A read yields the signed values that have arrived so far, by signer. Signatures cannot be
  \* forged. An honest node signs one value. A liar can show any value, and a different one to each node.
  mapping macro SignedLink {
    read {
      with (heard \in SUBSET DOMAIN $variable; lies \in [Liars -> Blocks]) {
        yield [node \in heard |-> IF node \in Liars THEN lies[node] ELSE $variable[node]];
      };
    }
    write {
      yield (self :> $value) @@ $variable;
    }
  }

  \* The quorum certificates of one kind that have arrived so far, for the slots from `first` on. A node that has a
  \* certificate forwards it to all others. `certified[kind][first]` holds only its indices, not the values.
  mapping macro Certified(ref said) {
    read {
      with (signed = said[$variable.kind];
            arrived \in SUBSET {slot \in Slots : slot >= $variable.first /\ IsCertified(signed[slot])}) {
        yield [slot \in arrived |-> Certificate(signed[slot])];
      };
    }
    write {
      assert FALSE;
    }
  }

  \* The slot timer, restarted for each slot. It can fire only in the slots in `Hasty`; the other slots finish in time.
  mapping macro Patience {
    read {
      with (fires \in {FALSE, $variable \in Hasty}) {
        yield fires;
      };
    }
    write {
      yield $variable + 1;
    }
  }

  archetype Node(ref said[_][_], ref certified[_][_], ref late[_], ref wish)
  variables slot = 1, tip = 0, voted = 0, skipped = 0;
  {
    listen:
      while (TRUE) {
        await slot <= NumSlots;
        either {
          await self = Leader(slot) /\ voted < slot;
          voted := slot;
          with (block = [parent |-> tip, value |-> wish]) {
            said[Proposal][slot] := block;
            said[Vote][slot] := block;
          };
        } or {
          \* A node votes for a valid proposal even if it has already voted to skip the slot.
          await voted < slot;
          with (heard = said[Proposal][slot]) {
            await Leader(slot) \in DOMAIN heard;
            with (block = heard[Leader(slot)]) {
              await IsValid(block, slot, certified[Vote][block.parent], certified[Skip][block.parent]);
              voted := slot;
              said[Vote][slot] := block;
            };
          };
        } or {
          await skipped < slot /\ late[self];
          skipped := slot;
          said[Skip][slot] := NoBlock;
        } or {
          with (blocks = certified[Vote][slot]) {
            await slot \in DOMAIN blocks;
            \* A node that has voted to skip the slot must not vote to finalize it.
            if (skipped < slot) {
              said[Final][slot] := blocks[slot];
            };
            tip := slot;
            slot := slot + 1;
            late[self] := TRUE;
          };
        } or {
          await slot \in DOMAIN certified[Skip][slot];
          slot := slot + 1;
          late[self] := TRUE;
        };
      };
  }

  \* Reconstructs the log from the certificates alone, and delivers it in batches.
  archetype Reader(ref certified[_][_], ref log[_])
  variables last = 0;
  {
    read:
      while (TRUE) {
        with (blocks = certified[Vote][last + 1]; slot \in DOMAIN certified[Final][last + 1]) {
          with (path = Path(blocks, last, slot)) {
            await Head(path) <= last;
            assert Head(path) = last;
            last := slot;
            log[self] := [i \in 1..(Len(path) - 1) |-> [slot |-> path[i + 1], value |-> blocks[path[i + 1]].value]];
          };
        };
      };
  }

  variables
    said \in {[kind \in {Proposal, Vote, Skip, Final} |-> [slot \in Slots |->
                 [liar \in IF slot \in silent THEN {} ELSE Liars |-> NoBlock]]] : silent \in SUBSET Silent};
    certified = [kind \in {Vote, Skip, Final} |-> [first \in 0..(NumSlots + 1) |-> [kind |-> kind, first |-> first]]];
    late = [node \in Honest |-> 1];
    wish = NumSlots;
    \* @type: Int -> Set(Seq($entry));
    log = [reader \in Readers |-> {}];

  fair process (member \in Honest) == instance Node(
    ref said[_][_],
    ref certified[_][_],
    ref late[_],
    ref wish
  )
    mapping said[_][_] via SignedLink
    mapping certified[_][_] via Certified(ref said)
    mapping late[_] via Patience
    mapping wish via Requests(Values);

  fair process (user \in Readers) == instance Reader(ref certified[_][_], ref log[_])
    mapping certified[_][_] via Certified(ref said)
    mapping log[_] via Replies;
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm Simplex {
  variables
    said \in {[kind \in {Proposal, Vote, Skip, Final} |->
                [slot \in Slots |-> [liar \in (IF slot \in silent THEN {} ELSE Liars) |-> NoBlock]]]
             : silent \in SUBSET Silent};
    certified = [kind \in {Vote, Skip, Final} |-> [first \in 0..NumSlots + 1 |-> [kind |-> kind, first |-> first]]];
    late = [node \in Honest |-> 1];
    wish = NumSlots;
    log = [reader \in Readers |-> {}];

  fair process (member \in Honest)
  variables slot2 = 1; tip = 0; voted = 0; skipped = 0;
  {
    listen:
      while (TRUE) {
        await slot2 <= NumSlots;
        either {
          await self = Leader(slot2) /\ voted < slot2;
          voted := slot2;
          \* Read wish via Requests
          await wish > 0;
          with (request \in Values) {
            wish := wish - 1;
            with (block = [parent |-> tip, value |-> request]) {
              \* Write said[Proposal][slot] via SignedLink
              with (said2 = [said EXCEPT ![Proposal][slot2] = self :> block @@ said[Proposal][slot2]]) {
                \* Write said[Vote][slot] via SignedLink
                said := [said2 EXCEPT ![Vote][slot2] = self :> block @@ said2[Vote][slot2]];
              };
            };
          };
        } or {
          \* A node votes for a valid proposal even if it has already voted to skip the slot.
          await voted < slot2;
          \* Read said[Proposal][slot] via SignedLink
          with (heard \in SUBSET (DOMAIN said[Proposal][slot2]);
                lies \in [Liars -> Blocks];
                heard2 = [node \in heard |-> IF node \in Liars THEN lies[node] ELSE said[Proposal][slot2][node]]) {
            await Leader(slot2) \in DOMAIN heard2;
            with (block = heard2[Leader(slot2)]) {
              \* Read certified[Vote][block.parent] via Certified
              with (signed = said[certified[Vote][block.parent].kind];
                    arrived \in SUBSET {slot \in Slots :
                                         slot >= certified[Vote][block.parent].first /\ IsCertified(signed[slot])}) {
                \* Read certified[Skip][block.parent] via Certified
                with (signed2 = said[certified[Skip][block.parent].kind];
                      arrived2 \in SUBSET {slot \in Slots :
                                            /\ slot >= certified[Skip][block.parent].first
                                            /\ IsCertified(signed2[slot])}) {
                  await IsValid(block, slot2, [slot \in arrived |-> Certificate(signed[slot])],
                                [slot \in arrived2 |-> Certificate(signed2[slot])]);
                };
              };
              voted := slot2;
              \* Write said[Vote][slot] via SignedLink
              said[Vote][slot2] := self :> block @@ said[Vote][slot2];
            };
          };
        } or {
          \* Read late[self] via Patience
          with (fires \in {FALSE, late[self] \in Hasty}) {
            await skipped < slot2 /\ fires;
          };
          skipped := slot2;
          \* Write said[Skip][slot] via SignedLink
          said[Skip][slot2] := self :> NoBlock @@ said[Skip][slot2];
        } or {
          \* Read certified[Vote][slot] via Certified
          with (signed = said[certified[Vote][slot2].kind];
                arrived \in SUBSET {slot \in Slots : slot >= certified[Vote][slot2].first /\ IsCertified(signed[slot])};
                blocks = [slot \in arrived |-> Certificate(signed[slot])]) {
            await slot2 \in DOMAIN blocks;
            \* A node that has voted to skip the slot must not vote to finalize it.
            if (skipped < slot2) {
              \* Write said[Final][slot] via SignedLink
              said[Final][slot2] := self :> blocks[slot2] @@ said[Final][slot2];
            };
          };
          tip := slot2;
          slot2 := slot2 + 1;
          \* Write late[self] via Patience
          late[self] := late[self] + 1;
        } or {
          \* Read certified[Skip][slot] via Certified
          with (signed = said[certified[Skip][slot2].kind];
                arrived \in SUBSET {slot \in Slots :
                                     slot >= certified[Skip][slot2].first /\ IsCertified(signed[slot])}) {
            await slot2 \in DOMAIN [slot \in arrived |-> Certificate(signed[slot])];
          };
          slot2 := slot2 + 1;
          \* Write late[self] via Patience
          late[self] := late[self] + 1;
        };
      };
  }

  fair process (user \in Readers)
  variables last = 0;
  {
    read:
      while (TRUE) {
        \* Read certified[Vote][last + 1] via Certified
        with (index = last + 1;
              signed = said[certified[Vote][index].kind];
              arrived \in SUBSET {slot \in Slots : slot >= certified[Vote][index].first /\ IsCertified(signed[slot])};
              blocks = [slot \in arrived |-> Certificate(signed[slot])]) {
          \* Read certified[Final][last + 1] via Certified
          with (index2 = last + 1;
                signed2 = said[certified[Final][index2].kind];
                arrived2 \in SUBSET {slot \in Slots :
                                      slot >= certified[Final][index2].first /\ IsCertified(signed2[slot])};
                slot3 \in DOMAIN [slot \in arrived2 |-> Certificate(signed2[slot])];
                path = Path(blocks, last, slot3)) {
            await Head(path) <= last;
            assert Head(path) = last;
            last := slot3;
            \* Write log[self] via Replies
            log[self] := log[self]
                         \cup {[i \in 1..Len(path) - 1 |->
                                 [slot |-> path[i + 1], value |-> blocks[path[i + 1]].value]]};
          };
        };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* Of any two final blocks, the later one extends the earlier one.
NoFork ==
  LET blocks == [slot \in {slot \in Slots : IsCertified(said[Vote][slot])} |-> Certificate(said[Vote][slot])]
      finals == {slot \in Slots : IsCertified(said[Final][slot])}
  IN \A earlier, later \in finals : earlier < later => Head(Path(blocks, earlier, later)) = earlier

\* The last slot's block eventually enters every reader's log. This needs an honest leader and no timeout in that slot.
Progress == <>(\A reader \in Readers : \E batch \in log[reader] : \E i \in 1..Len(batch) : batch[i].slot = NumSlots)
=============================================================================
