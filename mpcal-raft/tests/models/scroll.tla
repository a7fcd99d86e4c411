---- MODULE scroll ----
\* A replica appends each request, and replies with each entry that it reads.
\* @crashes: 0;
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Scroll {
  import Requests, Replies;
  import ReplicatedLog from mpcal_raft::ReplicatedLog;

  \* @durable
  archetype Scribe(ref requests, ref replies, ref log) {
    serve:
      either { log := requests; } or { replies := log; };
      goto serve;
  }

  variables requests = 1; replies = {}; log = EmptyLog({1});

  process (scribe = 1) == instance Scribe(ref requests, ref replies, ref log)
    mapping requests via Requests({ToString(1)}) mapping replies via Replies mapping log via ReplicatedLog;
}
*)
====
