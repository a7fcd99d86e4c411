---- MODULE notice ----
\* One replica appends an entry and terminates. The others keep reading.
\* @edition: 2;
\* @crashes: 0;
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Notice {
  import Replies;
  import ReplicatedLog from mpcal_raft::ReplicatedLog;

  \* @durable
  archetype Writer(ref log) {
    publish: log := 7;
  }

  \* @durable
  archetype Reader(ref log, ref replies) {
    serve: while (TRUE) { replies := log; };
  }

  variables replies = {}; log = EmptyLog(1..3);

  process (writer = 1) == instance Writer(ref log) mapping log via ReplicatedLog;
  process (reader \in 2..3) == instance Reader(ref log, ref replies)
    mapping log via ReplicatedLog mapping replies via Replies;
}
*)
====
