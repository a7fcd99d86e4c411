------------------------------ MODULE workflows ------------------------------
\* A table of workflows with an index for paging, which the program reads through queries.
EXTENDS Integers, TLC

(*
--mpcal Workflows {
  import Events, Requests;

  archetype Table(ref requests, ref progress[_])
  variables
    \* @durable
    byKey = <<>>;
    \* @durable
    keys = {};
    \* @durable
    writes = 0;
  {
    store:
      while (TRUE) {
        with (key = requests) {
          writes := writes + 1;
          byKey := (key :> [version |-> writes, owner |-> key]) @@ byKey;
          keys := keys \cup {key};
          progress[key] := writes;
        };
      };
  }

  variables requests = 2; progress = [key \in {"a", "b"} |-> {}];

  process (table = 1) == instance Table(ref requests, ref progress[_])
    mapping requests via Requests({"a", "b"}, STRING)
    mapping progress[_] via Events;
}
*)
=============================================================================
