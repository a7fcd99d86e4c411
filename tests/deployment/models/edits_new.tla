----------------------------- MODULE edits_new -----------------------------
(* The next version of `edits_old`. *)
CONSTANT Nil

\* @default: hops = 0;

Table == [
  unchanged |-> {[a |-> 1]},
  defaulted |-> {[b |-> 1, hops |-> 0]},
  counted |-> {[n |-> 1, hops |-> 1]},
  required |-> {[c |-> 1, retries |-> 1]},
  initialized |-> [d |-> 1, total |-> 1],
  removed |-> {[e |-> 1]},
  retired |-> {[f |-> 1]},
  retyped |-> {[g |-> TRUE]},
  newKind |-> {[kind |-> "put", h |-> 1], [kind |-> "get"], [kind |-> "scan", from |-> 1]},
  oldKind |-> {[sort |-> "put", i |-> 1], [sort |-> "get"]},
  secondKind |-> {[op |-> "put", j |-> 1], [op |-> "get"]},
  sameFields |-> {[verb |-> "put"], [verb |-> "get"]},
  split |-> {[tag |-> "left", k |-> 1, hops |-> 0], [tag |-> "right", k |-> 1]},
  untagged |-> {[l |-> 1], [l |-> 1, hops |-> 1]},
  widened |-> {1, Nil},
  narrowed |-> {1},
  nested |-> [n \in {5} |-> <<{[m |-> 1, hops |-> 0]}, TRUE>>],
  longer |-> {<<1, TRUE, 1>>}
]

(* --mpcal Edits {
  mapping macro Link {
    read { yield $variable; }
    write { yield $value; }
  }

  archetype Keeper(ref table, ref net) {
    send:
      net := table;
      \* A string that the model compares becomes a tag. In `oldKind`, the fields alone tell the variants apart.
      assert \A m \in table.split : m.tag = "left" => m.k > 0;
      assert \A m \in table.newKind : m.kind = "put" => m.h > 0;
  }

  archetype Grows()
  variables count = 0, limit = 2;
  {
    first: count := 1;
    between: count := 2;
    second: count := limit;
  }

  archetype Shrinks() {
    first: skip;
  }

  variables table = Table, net = Table;
  process (keeper = 1) == instance Keeper(ref table, ref net) mapping net via Link;
  process (grows = 2) == instance Grows();
  process (shrinks = 3) == instance Shrinks();
} *)
=============================================================================
