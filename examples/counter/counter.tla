------------------------------ MODULE counter ------------------------------
(***************************************************************************)
(* A web page's view count, vote total and labels, replicated across       *)
(* servers. Each server changes its own replica and never waits for        *)
(* another server.                                                         *)
(*                                                                         *)
(* The three values are state-based conflict-free replicated data types    *)
(* (CRDTs), from M. Shapiro et al., "A comprehensive study of convergent   *)
(* and commutative replicated data types" (2011). The replicas converge    *)
(* even if updates are delayed, duplicated or reordered.                   *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  NumNodes,
  \* For model checking only: the total number of changes that users make.
  Changes

ASSUME NumNodes > 0

Nodes == 1..NumNodes

Look == "look"
Vote == "vote"
Label == "label"

Max(a, b) == IF a > b THEN a ELSE b

(***************************************************************************)
(* A grow-only counter (G-Counter): each node increments its own entry.    *)
(***************************************************************************)
Zero == [node \in Nodes |-> 0]

RECURSIVE SumUpTo(_, _)
SumUpTo(counts, node) == IF node = 0 THEN 0 ELSE counts[node] + SumUpTo(counts, node - 1)
Sum(counts) == SumUpTo(counts, NumNodes)

MergedCounts(ours, theirs) == [node \in Nodes |-> Max(ours[node], theirs[node])]

(***************************************************************************)
(* A counter that can also decrease (PN-Counter): two grow-only counters.  *)
(***************************************************************************)
\* @typeAlias: counts = { up: Int -> Int, down: Int -> Int };
Balance(counts) == Sum(counts.up) - Sum(counts.down)

Voted(counts, node, balance) ==
  LET by == balance - Balance(counts)
  IN IF by > 0 THEN [counts EXCEPT !.up[node] = @ + by] ELSE [counts EXCEPT !.down[node] = @ - by]

MergedVotes(ours, theirs) == [up |-> MergedCounts(ours.up, theirs.up), down |-> MergedCounts(ours.down, theirs.down)]

(***************************************************************************)
(* A last-writer-wins map. Each entry has a logical timestamp that is      *)
(* greater than every timestamp its writer knew. On a tie, the entry from  *)
(* the node with the larger ID wins.                                       *)
(***************************************************************************)
NoEntries == [key \in {} |-> [time |-> 0, by |-> 0, text |-> ""]]

Texts(entries) == [key \in DOMAIN entries |-> entries[key].text]

Written(entries, node, texts) ==
  LET times == {0} \cup {entries[key].time : key \in DOMAIN entries}
      now == 1 + CHOOSE last \in times : \A time \in times : time <= last
  IN [key \in DOMAIN texts |->
        IF key \in DOMAIN entries /\ entries[key].text = texts[key] THEN entries[key]
        ELSE [time |-> now, by |-> node, text |-> texts[key]]]

IsLater(one, other) == one.time > other.time \/ (one.time = other.time /\ one.by > other.by)

MergedEntries(ours, theirs) ==
  [key \in DOMAIN ours \cup DOMAIN theirs |->
     IF key \notin DOMAIN ours THEN theirs[key]
     ELSE IF key \in DOMAIN theirs /\ IsLater(theirs[key], ours[key]) THEN theirs[key]
     ELSE ours[key]]

\* A replica's history is a sequence of states. `Now` is its latest state; `Then` appends a state if it differs.
Now(states) == states[Len(states)]
Then(states, state) == IF state = Now(states) THEN states ELSE Append(states, state)

(*
--mpcal Counter {
  \* Each variable holds a replica's whole history, because a peer may receive any past state at any time.
  mapping macro GrowOnly {
    read {
      yield Sum(Now($variable));
    }
    write {
      assert $value >= Sum(Now($variable));
      yield Then($variable, [Now($variable) EXCEPT ![self] = @ + $value - Sum(Now($variable))]);
    }
  }

  mapping macro UpAndDown {
    read {
      yield Balance(Now($variable));
    }
    write {
      yield Then($variable, Voted(Now($variable), self, $value));
    }
  }

  mapping macro LastWriterWins {
    read {
      yield Texts(Now($variable));
    }
    write {
      yield Then($variable, Written(Now($variable), self, $value));
    }
  }

  \* A user views the page, votes on it, or sets a label.
  mapping macro Wish {
    read {
      await $variable.left > 0;
      with (kind \in {Look, Vote, Label}; by \in IF kind = Vote THEN {-1, 1} ELSE {0}) {
        $variable := [left |-> $variable.left - 1,
                      looks |-> $variable.looks + (IF kind = Look THEN 1 ELSE 0),
                      votes |-> $variable.votes + by];
        yield [kind |-> kind, by |-> by, key |-> "about", text |-> IF self = 1 THEN "one" ELSE "other"];
      };
    }
    write {
      assert FALSE;
    }
  }

  \* Shows the page to a user.
  mapping macro Screen {
    read {
      assert FALSE;
    }
    write {
      yield $value;
    }
  }

  archetype Server(ref looks[_], ref votes[_], ref labels[_], ref wish, ref screen[_])
  variables
    \* The number of changes made at this server.
    done = 0;
    seen = [done |-> 0, looks |-> 0, votes |-> 0, labels |-> [key \in {} |-> ""]];
  {
    serve:
      while (TRUE) {
        either {
          with (change = wish) {
            if (change.kind = Look) {
              looks[self] := looks[self] + 1;
            } else if (change.kind = Vote) {
              votes[self] := votes[self] + change.by;
            } else {
              labels[self] := (change.key :> change.text) @@ labels[self];
            };
            done := done + 1;
          };
        } or {
          with (now = [done |-> done, looks |-> looks[self], votes |-> votes[self], labels |-> labels[self]]) {
            await now # seen;
            seen := now;
            screen[self] := now;
          };
        };
      };
  }

  variables
    looks = [node \in Nodes |-> <<Zero>>];
    \* @type: Int -> Seq($counts);
    votes = [node \in Nodes |-> <<[up |-> Zero, down |-> Zero]>>];
    labels = [node \in Nodes |-> <<NoEntries>>];
    wishes = [left |-> Changes, looks |-> 0, votes |-> 0];
    screens = [node \in Nodes |-> [done |-> 0, looks |-> 0, votes |-> 0, labels |-> [key \in {} |-> ""]]];

  fair process (server \in Nodes) == instance Server(
    ref looks[_],
    ref votes[_],
    ref labels[_],
    ref wishes,
    ref screens[_]
  )
    mapping looks[_] via GrowOnly
    mapping votes[_] via UpAndDown
    mapping labels[_] via LastWriterWins
    mapping wishes via Wish
    mapping screens[_] via Screen;

  \* Gossip: a node merges any past state of any peer. States may be delayed, duplicated, reordered, or superseded and
  \* lost.
  fair process (hearing \in {-node : node \in Nodes})
  {
    hear:
      while (TRUE) {
        with (me = -self; other \in Nodes \ {me}) {
          either {
            with (at \in 1..Len(looks[other]);
                  after = MergedCounts(Now(looks[me]), looks[other][at])) {
              await after # Now(looks[me]);
              looks[me] := Append(looks[me], after);
            };
          } or {
            with (at \in 1..Len(votes[other]);
                  after = MergedVotes(Now(votes[me]), votes[other][at])) {
              await after # Now(votes[me]);
              votes[me] := Append(votes[me], after);
            };
          } or {
            with (at \in 1..Len(labels[other]);
                  after = MergedEntries(Now(labels[me]), labels[other][at])) {
              await after # Now(labels[me]);
              labels[me] := Append(labels[me], after);
            };
          };
        };
      };
  }
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm Counter {
  variables
    looks = [node \in Nodes |-> <<Zero>>];
    votes = [node \in Nodes |-> <<[up |-> Zero, down |-> Zero]>>];
    labels = [node \in Nodes |-> <<NoEntries>>];
    wishes = [left |-> Changes, looks |-> 0, votes |-> 0];
    screens = [node \in Nodes |-> [done |-> 0, looks |-> 0, votes |-> 0, labels |-> [key \in {} |-> ""]]];

  fair process (server \in Nodes)
  variables done = 0; seen = [done |-> 0, looks |-> 0, votes |-> 0, labels |-> [key \in {} |-> ""]];
  {
    serve:
      while (TRUE) {
        either {
          \* Read wish via Wish
          await wishes.left > 0;
          with (kind \in {Look, Vote, Label}; by \in IF kind = Vote THEN {-1, 1} ELSE {0}) {
            wishes := [left |-> wishes.left - 1, looks |-> wishes.looks + (IF kind = Look THEN 1 ELSE 0),
                       votes |-> wishes.votes + by];
            with (change = [kind |-> kind, by |-> by, key |-> "about", text |-> IF self = 1 THEN "one" ELSE "other"]) {
              if (change.kind = Look) {
                \* Write looks[self] via GrowOnly
                with (value = Sum(Now(looks[self])) + 1) {
                  assert value >= Sum(Now(looks[self]));
                  looks[self] :=
                    Then(looks[self], [Now(looks[self]) EXCEPT ![self] = @ + value - Sum(Now(looks[self]))]);
                };
              } else if (change.kind = Vote) {
                \* Write votes[self] via UpAndDown
                votes[self] := Then(votes[self], Voted(Now(votes[self]), self, Balance(Now(votes[self])) + change.by));
              } else {
                \* Write labels[self] via LastWriterWins
                labels[self] :=
                  Then(labels[self],
                       Written(Now(labels[self]), self, change.key :> change.text @@ Texts(Now(labels[self]))));
              };
            };
          };
          done := done + 1;
        } or {
          with (now = [done |-> done, looks |-> Sum(Now(looks[self])), votes |-> Balance(Now(votes[self])),
                       labels |-> Texts(Now(labels[self]))]) {
            await now # seen;
            seen := now;
            \* Write screen[self] via Screen
            screens[self] := now;
          };
        };
      };
  }

  \* Gossip: a node merges any past state of any peer. States may be delayed, duplicated, reordered, or superseded and
  \* lost.
  fair process (hearing \in {-node : node \in Nodes})
  {
    hear:
      while (TRUE) {
        with (me = -self; other \in Nodes \ {me}) {
          either {
            with (at \in 1..Len(looks[other]); after = MergedCounts(Now(looks[me]), looks[other][at])) {
              await after # Now(looks[me]);
              looks[me] := Append(looks[me], after);
            };
          } or {
            with (at \in 1..Len(votes[other]); after = MergedVotes(Now(votes[me]), votes[other][at])) {
              await after # Now(votes[me]);
              votes[me] := Append(votes[me], after);
            };
          } or {
            with (at \in 1..Len(labels[other]); after = MergedEntries(Now(labels[me]), labels[other][at])) {
              await after # Now(labels[me]);
              labels[me] := Append(labels[me], after);
            };
          };
        };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

\* All states that the replicas of one CRDT have been in.
States(replicas) == UNION {{replicas[node][at] : at \in 1..Len(replicas[node])} : node \in Nodes}

\* The merge laws. They make the result independent of the order in which states arrive, and of duplicates.
IsCommutative(Merge(_, _), states) == \A a, b \in states : Merge(a, b) = Merge(b, a)
IsAssociative(Merge(_, _), states) == \A a, b, c \in states : Merge(a, Merge(b, c)) = Merge(Merge(a, b), c)
IsIdempotent(Merge(_, _), states) == \A a \in states : Merge(a, a) = a

IsLawful(Merge(_, _), states) ==
  IsCommutative(Merge, states) /\ IsAssociative(Merge, states) /\ IsIdempotent(Merge, states)

Lawful ==
  /\ IsLawful(MergedCounts, States(looks))
  /\ IsLawful(MergedVotes, States(votes))
  /\ IsLawful(MergedEntries, States(labels))

\* No replica counts more views than happened. When the replicas agree, they have counted every view and every vote.
Exact ==
  /\ \A node \in Nodes : Sum(Now(looks[node])) <= wishes.looks
  /\ (\A one, other \in Nodes : Now(looks[one]) = Now(looks[other])) => Sum(Now(looks[1])) = wishes.looks
  /\ (\A one, other \in Nodes : Now(votes[one]) = Now(votes[other])) => Balance(Now(votes[1])) = wishes.votes

\* Eventually all servers show the same page.
Shown(node) == [screens[node] EXCEPT !.done = 0]
Converges == <>[](\A one, other \in Nodes : Shown(one) = Shown(other))
=============================================================================
