----------------------------- MODULE edits_old -----------------------------
(* Each field of `Table` has a type that `edits_new` edits in one way, and a value with all variants of that type. *)
CONSTANT Nil

\* @default: spare = 0;

Table == [
  unchanged |-> {[a |-> 1]},
  defaulted |-> {[b |-> 1]},
  counted |-> {[n |-> 1]},
  required |-> {[c |-> 1]},
  initialized |-> [d |-> 1],
  removed |-> {[e |-> 1, gone |-> 1]},
  retired |-> {[f |-> 1, spare |-> 1]},
  retyped |-> {[g |-> 1]},
  newKind |-> {[kind |-> "put", h |-> 1], [kind |-> "get"]},
  oldKind |-> {[sort |-> "put", i |-> 1], [sort |-> "get"], [sort |-> "scan", from |-> 1]},
  secondKind |-> {[op |-> "put", j |-> 1]},
  sameFields |-> {[verb |-> "put"]},
  split |-> {[tag |-> "left", k |-> 1], [tag |-> "right", k |-> 1]},
  untagged |-> {[l |-> 1]},
  widened |-> {1},
  narrowed |-> {1, Nil},
  nested |-> [n \in {5} |-> <<{[m |-> 1]}, TRUE>>],
  longer |-> {<<1, TRUE>>}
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
  variables count = 0;
  {
    first: count := 1;
    second: count := 2;
  }

  archetype Shrinks() {
    first: skip;
    second: skip;
  }

  variables table = Table, net = Table;
  process (keeper = 1) == instance Keeper(ref table, ref net) mapping net via Link;
  process (grows = 2) == instance Grows();
  process (shrinks = 3) == instance Shrinks();
} *)
=============================================================================
