------------------------------ MODULE shopcart ------------------------------
(***************************************************************************)
(* A shopping cart that several people fill, each at a node of their own.  *)
(* A node never waits for another: it changes its own replica, and tells   *)
(* the others when it can.  Nodes may be cut off, stop and come back.      *)
(*                                                                         *)
(* The cart is an add-wins set: somebody who takes an item out removes the *)
(* additions that they have seen.  One that they could not have seen stays.*)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  NumNodes,
  Items,
  \* Of checking only: how often somebody changes the cart, and how often a node crashes.
  Changes, Crashes

ASSUME NumNodes > 0

Nodes == 1..NumNodes

Put == "put"
Drop == "drop"

(***************************************************************************)
(* A replica: the additions that hold, and all that it has heard of.  What *)
(* was heard of and does not hold has been removed, so no record of        *)
(* removals is needed.  `removed` is such a record, for `Exact` below.     *)
(***************************************************************************)
Empty == [holds |-> {}, heard |-> {}, removed |-> {}]

Content(replica) == {addition.item : addition \in replica.holds}

\* The replica of a node after a change that makes this its content.
Changed(replica, node, content) ==
  LET number == Cardinality({addition \in replica.heard : addition.by = node}) + 1
      added == {[item |-> item, by |-> node, number |-> number] : item \in content \ Content(replica)}
      dropped == {addition \in replica.holds : addition.item \notin content}
  IN [holds |-> (replica.holds \ dropped) \cup added,
      heard |-> replica.heard \cup added,
      removed |-> replica.removed \cup dropped]

\* Of two replicas: what one has heard of and holds no longer is gone, what it has not heard of stays.
Merged(ours, theirs) ==
  [holds |-> (ours.holds \cap theirs.holds) \cup (ours.holds \ theirs.heard) \cup (theirs.holds \ ours.heard),
   heard |-> ours.heard \cup theirs.heard,
   removed |-> ours.removed \cup theirs.removed]

\* The states that a replica has been in, and one more if that is another.
Now(states) == states[Len(states)]
Then(states, replica) == IF replica = Now(states) THEN states ELSE Append(states, replica)

(*
--mpcal ShopCart {
  \* A cart is all states that its replica has been in: others may hear of each of them, at any time.
  mapping macro AddWins {
    read {
      yield Content(Now($variable));
    }
    write {
      yield Then($variable, Changed(Now($variable), self, $value));
    }
  }

  \* Somebody wants to change the cart.
  mapping macro Wish {
    read {
      await $variable > 0;
      $variable := $variable - 1;
      with (kind \in {Put, Drop}; item \in Items) {
        yield [kind |-> kind, item |-> item];
      };
    }
    write {
      assert FALSE;
    }
  }

  \* What somebody sees.
  mapping macro Screen {
    read {
      assert FALSE;
    }
    write {
      yield $value;
    }
  }

  \* A crash is possible, for the checker a limited number of times.
  mapping macro Sometimes {
    read {
      await $variable > 0;
      $variable := $variable - 1;
      yield TRUE;
    }
    write {
      assert FALSE;
    }
  }

  archetype Shopper(ref cart[_], ref wish, ref screen[_], ref crash)
  variables seen = {};
  {
    start:
      seen := cart[self];
      screen[self] := seen;

    shop:
      while (TRUE) {
        either {
          with (change = wish) {
            if (change.kind = Put) {
              cart[self] := cart[self] \cup {change.item};
            } else {
              cart[self] := cart[self] \ {change.item};
            };
            seen := cart[self];
            screen[self] := seen;
            \* Everybody sees at once what they have done.
            assert (change.item \in seen) = (change.kind = Put);
          };
        } or {
          await cart[self] # seen;
          seen := cart[self];
          screen[self] := seen;
        } or {
          await crash;
          goto start;
        };
      };
  }

  variables
    carts = [node \in Nodes |-> <<Empty>>];
    screens = [node \in Nodes |-> {}];
    wishes = Changes;
    crashes = Crashes;

  fair process (shopper \in Nodes) == instance Shopper(
    ref carts[_],
    ref wishes,
    ref screens[_],
    ref crashes
  )
    mapping carts[_] via AddWins
    mapping wishes via Wish
    mapping screens[_] via Screen
    mapping crashes via Sometimes;

  \* What a node hears from others: any state of any of them, late, again, out of order, or never, if they say
  \* more later. To be cut off is to hear nothing for a while.
  fair process (hearing \in {-node : node \in Nodes})
  {
    hear:
      while (TRUE) {
        with (node = -self;
              other \in Nodes;
              at \in 1..Len(carts[other]);
              after = Merged(Now(carts[node]), carts[other][at])) {
          await after # Now(carts[node]);
          carts[node] := Append(carts[node], after);
        };
      };
  }
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm ShopCart {
  variables
    carts = [node \in Nodes |-> <<Empty>>];
    screens = [node \in Nodes |-> {}];
    wishes = Changes;
    crashes = Crashes;

  fair process (shopper \in Nodes)
  variables seen = {};
  {
    start:
      seen := Content(Now(carts[self]));
      screens[self] := seen;
    shop:
      while (TRUE) {
        either {
          await wishes > 0;
          wishes := wishes - 1;
          with (kind \in {Put, Drop}; item \in Items; change = [kind |-> kind, item |-> item]) {
            if (change.kind = Put) {
              carts[self] := Then(carts[self], Changed(Now(carts[self]), self, Content(Now(carts[self]))
                    \cup {change.item}));
            } else {
              carts[self] := Then(carts[self], Changed(Now(carts[self]), self,
                    Content(Now(carts[self])) \ {change.item}));
            };
            seen := Content(Now(carts[self]));
            screens[self] := seen;
            assert (change.item \in seen) = (change.kind = Put);
          };
        } or {
          await Content(Now(carts[self])) # seen;
          seen := Content(Now(carts[self]));
          screens[self] := seen;
        } or {
          await crashes > 0;
          crashes := crashes - 1;
          await TRUE;
          goto start;
        };
      };
  }

  \* What a node hears from others: any state of any of them, late, again, out of order, or never, if they say
  \* more later. To be cut off is to hear nothing for a while.
  fair process (hearing \in {-node : node \in Nodes})
  {
    hear:
      while (TRUE) {
        with (node = -self;
            other \in Nodes;
            at \in 1..Len(carts[other]);
            after = Merged(Now(carts[node]), carts[other][at])) {
          await after # Now(carts[node]);
          carts[node] := Append(carts[node], after);
        };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION PCal-36d448bb03b264c740c5381a17e4d2ac
VARIABLES carts, screens, wishes, crashes, pc, seen

vars == << carts, screens, wishes, crashes, pc, seen >>

ProcSet == (Nodes) \cup ({-node : node \in Nodes})

Init == (* Global variables *)
        /\ carts = [node \in Nodes |-> <<Empty>>]
        /\ screens = [node \in Nodes |-> {}]
        /\ wishes = Changes
        /\ crashes = Crashes
        (* Process shopper *)
        /\ seen = [self \in Nodes |-> {}]
        /\ pc = [self \in ProcSet |-> CASE self \in Nodes -> "start"
                                        [] self \in {-node : node \in Nodes} -> "hear"]

start(self) == /\ pc[self] = "start"
               /\ seen' = [seen EXCEPT ![self] = Content(Now(carts[self]))]
               /\ screens' = [screens EXCEPT ![self] = seen'[self]]
               /\ pc' = [pc EXCEPT ![self] = "shop"]
               /\ UNCHANGED << carts, wishes, crashes >>

shop(self) == /\ pc[self] = "shop"
              /\ \/ /\ wishes > 0
                    /\ wishes' = wishes - 1
                    /\ \E kind \in {Put, Drop}:
                         \E item \in Items:
                           LET change == [kind |-> kind, item |-> item] IN
                             /\ IF change.kind = Put
                                   THEN /\ carts' = [carts EXCEPT ![self] =          Then(carts[self], Changed(Now(carts[self]), self, Content(Now(carts[self]))
                                                                            \cup {change.item}))]
                                   ELSE /\ carts' = [carts EXCEPT ![self] =          Then(carts[self], Changed(Now(carts[self]), self,
                                                                            Content(Now(carts[self])) \ {change.item}))]
                             /\ seen' = [seen EXCEPT ![self] = Content(Now(carts'[self]))]
                             /\ screens' = [screens EXCEPT ![self] = seen'[self]]
                             /\ Assert((change.item \in seen'[self]) = (change.kind = Put), 
                                       "Failure of assertion at line 196, column 13.")
                    /\ pc' = [pc EXCEPT ![self] = "shop"]
                    /\ UNCHANGED crashes
                 \/ /\ Content(Now(carts[self])) # seen[self]
                    /\ seen' = [seen EXCEPT ![self] = Content(Now(carts[self]))]
                    /\ screens' = [screens EXCEPT ![self] = seen'[self]]
                    /\ pc' = [pc EXCEPT ![self] = "shop"]
                    /\ UNCHANGED <<carts, wishes, crashes>>
                 \/ /\ crashes > 0
                    /\ crashes' = crashes - 1
                    /\ TRUE
                    /\ pc' = [pc EXCEPT ![self] = "start"]
                    /\ UNCHANGED <<carts, screens, wishes, seen>>

shopper(self) == start(self) \/ shop(self)

hear(self) == /\ pc[self] = "hear"
              /\ LET node == -self IN
                   \E other \in Nodes:
                     \E at \in 1..Len(carts[other]):
                       LET after == Merged(Now(carts[node]), carts[other][at]) IN
                         /\ after # Now(carts[node])
                         /\ carts' = [carts EXCEPT ![node] = Append(carts[node], after)]
              /\ pc' = [pc EXCEPT ![self] = "hear"]
              /\ UNCHANGED << screens, wishes, crashes, seen >>

hearing(self) == hear(self)

Next == (\E self \in Nodes: shopper(self))
           \/ (\E self \in {-node : node \in Nodes}: hearing(self))

Spec == /\ Init /\ [][Next]_vars
        /\ \A self \in Nodes : WF_vars(shopper(self))
        /\ \A self \in {-node : node \in Nodes} : WF_vars(hearing(self))

\* END TRANSLATION TLA-3ce4b371b774d0a30cc49d5f1f40c39b

\* What holds is what was added and not removed, as far as the node has heard: no addition gets lost, and nothing that was
\* removed comes back.
Exact == \A node \in Nodes : LET replica == Now(carts[node]) IN replica.holds = replica.heard \ replica.removed

\* Nodes that have heard of the same have the same cart.
SameNewsSameCart ==
  \A m, n \in Nodes :
    LET a == Now(carts[m])
        b == Now(carts[n])
    IN a.heard = b.heard /\ a.removed = b.removed => Content(a) = Content(b)

\* All see the same in the end.
Converges == <>[](\A m, n \in Nodes : Now(carts[m]) = Now(carts[n]) /\ screens[m] = Content(Now(carts[n])))
=============================================================================
