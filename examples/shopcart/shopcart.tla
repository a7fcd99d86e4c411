------------------------------ MODULE shopcart ------------------------------
(***************************************************************************)
(* A shopping cart shared by several users, each at a separate node. A     *)
(* node changes its own replica without waiting, and sends updates to its  *)
(* peers when it can. Nodes may be partitioned, crash and restart.         *)
(*                                                                         *)
(* The cart is an add-wins set (an observed-remove CRDT). Removing an item *)
(* removes only the additions that the node has seen, so a concurrent      *)
(* addition survives.                                                      *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  NumNodes,
  Items,
  \* For model checking only: the total numbers of changes and of crashes.
  Changes, Crashes

ASSUME NumNodes > 0

Nodes == 1..NumNodes

Put == "put"
Drop == "drop"

(***************************************************************************)
(* A replica consists of the live additions (`holds`) and a version vector *)
(* (`heard`), which counts the changes of each node that it has seen. An   *)
(* addition that was seen but is not live has been removed, so no          *)
(* tombstones are needed.                                                  *)
(***************************************************************************)
Empty == [holds |-> {}, heard |-> [node \in Nodes |-> 0]]

Content(replica) == {addition.item : addition \in replica.holds}

\* The replica of `node` after a local change that sets its contents to `content`.
Changed(replica, node, content) ==
  LET number == replica.heard[node] + 1
      added == {[item |-> item, by |-> node, number |-> number] : item \in content \ Content(replica)}
      dropped == {addition \in replica.holds : addition.item \notin content}
  IN IF added = {} /\ dropped = {} THEN replica
     ELSE [holds |-> (replica.holds \ dropped) \cup added, heard |-> [replica.heard EXCEPT ![node] = number]]

\* The additions among `additions` that `replica` has never seen.
Unseen(replica, additions) == {addition \in additions : addition.number > replica.heard[addition.by]}

Max(a, b) == IF a > b THEN a ELSE b

\* Merges two replicas. An addition is dropped if one side has seen and removed it, and kept if one side has never seen
\* it.
Merged(ours, theirs) ==
  [holds |-> (ours.holds \cap theirs.holds) \cup Unseen(theirs, ours.holds) \cup Unseen(ours, theirs.holds),
   heard |-> [node \in Nodes |-> Max(ours.heard[node], theirs.heard[node])]]

\* A replica's history is a sequence of states. `Now` is its latest state; `Then` appends a state if it differs.
Now(states) == states[Len(states)]
Then(states, replica) == IF replica = Now(states) THEN states ELSE Append(states, replica)

(*
--mpcal ShopCart {
  import Requests, Crash, restart;

  \* The variable holds a replica's whole history, because a peer may receive any past state at any time.
  mapping macro AddWins {
    read {
      yield Content(Now($variable));
    }
    write {
      yield Then($variable, Changed(Now($variable), self, $value));
    }
  }

  \* Shows the cart to the user. Unlike a reply, a cart answers no request and replaces the last one.
  mapping macro Screen {
    read {
      assert FALSE;
    }
    write {
      yield $value;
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
            \* Read your writes: a user sees their own change immediately.
            assert (change.item \in seen) = (change.kind = Put);
          };
        } or {
          await cart[self] # seen;
          seen := cart[self];
          screen[self] := seen;
        } or {
          await crash;
          restart();
        };
      };
  }

  variables
    carts = [node \in Nodes |-> <<Empty>>];
    screens = [node \in Nodes |-> {}];
    wishes = Changes;
    down = FALSE;
    crashes = Crashes;

  fair process (shopper \in Nodes) == instance Shopper(
    ref carts[_],
    ref wishes,
    ref screens[_],
    ref down
  )
    mapping carts[_] via AddWins
    mapping wishes via Requests([kind: {Put, Drop}, item: Items])
    mapping screens[_] via Screen
    mapping down via Crash(ref crashes);

  \* Gossip: a node merges any past state of any peer. States may be delayed, duplicated, reordered, or superseded and
  \* lost. A partitioned node is one that merges nothing for a while.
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
    down = FALSE;
    crashes = Crashes;
    faultsEnded = FALSE;

  fair process (shopper \in Nodes)
  variables seen = {};
  {
    start:
      seen := Content(Now(carts[self]));
      \* Write screen[self] via Screen
      screens[self] := seen;
    shop:
      while (TRUE) {
        either {
          either {
            \* Read wish via Requests
            with (Choices = [kind : {Put, Drop}, item : Items]) {
              await wishes > 0;
              with (change \in Choices) {
                wishes := wishes - 1;
                if (change.kind = Put) {
                  \* Write cart[self] via AddWins
                  carts[self] :=
                    Then(carts[self], Changed(Now(carts[self]), self, Content(Now(carts[self])) \cup {change.item}));
                } else {
                  \* Write cart[self] via AddWins
                  carts[self] :=
                    Then(carts[self], Changed(Now(carts[self]), self, Content(Now(carts[self])) \ {change.item}));
                };
                seen := Content(Now(carts[self]));
                \* Write screen[self] via Screen
                screens[self] := seen;
                \* Read your writes: a user sees their own change immediately.
                assert (change.item \in seen) = (change.kind = Put);
              };
            };
          } or {
            await Content(Now(carts[self])) # seen;
            seen := Content(Now(carts[self]));
            \* Write screen[self] via Screen
            screens[self] := seen;
          } or {
            \* Read crash via Crash
            await crashes > 0;
            await ~faultsEnded;
            crashes := crashes - 1;
            down := TRUE;
            seen := {};
            goto start;
          };
        } or {
          await ~faultsEnded;
          await crashes > 0;
          faultsEnded := TRUE;
        };
      };
  }

  \* Gossip: a node merges any past state of any peer. States may be delayed, duplicated, reordered, or superseded and
  \* lost. A partitioned node is one that merges nothing for a while.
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
VARIABLES pc, carts, screens, wishes, down, crashes, seen

vars == << pc, carts, screens, wishes, down, crashes, seen >>

ProcSet == (Nodes) \cup ({-node : node \in Nodes})

Init == (* Global variables *)
        /\ carts = [node \in Nodes |-> <<Empty>>]
        /\ screens = [node \in Nodes |-> {}]
        /\ wishes = Changes
        /\ down = FALSE
        /\ crashes = Crashes
        (* Process shopper *)
        /\ seen = [self \in Nodes |-> {}]
        /\ pc = [self \in ProcSet |-> CASE self \in Nodes -> "start"
                                        [] self \in {-node : node \in Nodes} -> "hear"]

start(self) == /\ pc[self] = "start"
               /\ seen' = [seen EXCEPT ![self] = Content(Now(carts[self]))]
               /\ screens' = [screens EXCEPT ![self] = seen'[self]]
               /\ pc' = [pc EXCEPT ![self] = "shop"]
               /\ UNCHANGED << carts, wishes, down, crashes >>

shop(self) == /\ pc[self] = "shop"
              /\ \/ /\ LET Choices == [kind : {Put, Drop}, item : Items] IN
                         /\ wishes > 0
                         /\ \E request \in Choices:
                              /\ wishes' = wishes - 1
                              /\ LET change == request IN
                                   /\ IF change.kind = Put
                                         THEN /\ carts' = [carts EXCEPT ![self] =          Then(carts[self], Changed(Now(carts[self]), self, Content(Now(carts[self]))
                                                                                  \cup {change.item}))]
                                         ELSE /\ carts' = [carts EXCEPT ![self] =          Then(carts[self], Changed(Now(carts[self]), self,
                                                                                  Content(Now(carts[self])) \ {change.item}))]
                                   /\ seen' = [seen EXCEPT ![self] = Content(Now(carts'[self]))]
                                   /\ screens' = [screens EXCEPT ![self] = seen'[self]]
                                   /\ Assert((change.item \in seen'[self]) = (change.kind = Put), 
                                             "Failure of assertion at line 179, column 17.")
                    /\ pc' = [pc EXCEPT ![self] = "shop"]
                    /\ UNCHANGED <<down, crashes>>
                 \/ /\ Content(Now(carts[self])) # seen[self]
                    /\ seen' = [seen EXCEPT ![self] = Content(Now(carts[self]))]
                    /\ screens' = [screens EXCEPT ![self] = seen'[self]]
                    /\ pc' = [pc EXCEPT ![self] = "shop"]
                    /\ UNCHANGED <<carts, wishes, down, crashes>>
                 \/ /\ \E branch \in 1..2:
                         /\ branch = 2 => crashes > 0
                         /\ LET crashes2 == crashes - 1 IN
                              \E crashRead \in {IF branch = 1 THEN FALSE ELSE TRUE}:
                                /\ \E crashes3 \in {IF branch = 1 THEN crashes ELSE crashes2}:
                                     \E down2 \in {IF branch = 1 THEN down ELSE TRUE}:
                                       /\ crashes' = crashes3
                                       /\ down' = down2
                                /\ crashRead
                    /\ seen' = [seen EXCEPT ![self] = {}]
                    /\ pc' = [pc EXCEPT ![self] = "start"]
                    /\ UNCHANGED <<carts, screens, wishes>>

shopper(self) == start(self) \/ shop(self)

hear(self) == /\ pc[self] = "hear"
              /\ LET node == -self IN
                   \E other \in Nodes:
                     \E at \in 1..Len(carts[other]):
                       LET after == Merged(Now(carts[node]), carts[other][at]) IN
                         /\ after # Now(carts[node])
                         /\ carts' = [carts EXCEPT ![node] = Append(carts[node], after)]
              /\ pc' = [pc EXCEPT ![self] = "hear"]
              /\ UNCHANGED << screens, wishes, down, crashes, seen >>

hearing(self) == hear(self)

Next == (\E self \in Nodes: shopper(self))
           \/ (\E self \in {-node : node \in Nodes}: hearing(self))

Spec == /\ Init /\ [][Next]_vars
        /\ \A self \in Nodes : WF_vars(shopper(self))
        /\ \A self \in {-node : node \in Nodes} : WF_vars(hearing(self))

\* END TRANSLATION TLA-3ce4b371b774d0a30cc49d5f1f40c39b

\* The first `count` local changes of `node`, each with the live additions before and after it.
LocalChanges(node, count) ==
  LET states == carts[node]
      IsCounted(at) == states[at - 1].heard[node] < states[at].heard[node] /\ states[at].heard[node] <= count
  IN {[before |-> states[at - 1].holds, after |-> states[at].holds] : at \in {at \in 2..Len(states) : IsCounted(at)}}

\* A replica holds exactly the additions that the changes it has seen have made and not removed. So no addition is lost,
\* and no removed item reappears.
Exact ==
  \A node \in Nodes :
    LET replica == Now(carts[node])
        changes == UNION {LocalChanges(other, replica.heard[other]) : other \in Nodes}
        added == UNION {change.after \ change.before : change \in changes}
        removed == UNION {change.before \ change.after : change \in changes}
    IN replica.holds = added \ removed

\* Nodes that have seen the same changes have the same cart.
SameNewsSameCart ==
  \A m, n \in Nodes :
    LET a == Now(carts[m])
        b == Now(carts[n])
    IN a.heard = b.heard => Content(a) = Content(b)

\* Eventually all nodes have and show the same cart.
Converges == <>[](\A m, n \in Nodes : Now(carts[m]) = Now(carts[n]) /\ screens[m] = Content(Now(carts[n])))
=============================================================================
