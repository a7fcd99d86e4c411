---- MODULE notice ----
\* One replica appends an entry and terminates. The others keep reading.
\* @crashes: 0;
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Notice {
  import Replies;

  \* The resource of `ReplicatedLog`, without the clause of its contract that forbids a replica to terminate.
  \* @contract
  \*   write: deferred;
  \*   placement: fixed, separate;
  \*   crash: keeps;
  \*   exit: drain;
  \* @resource: mpcal_raft::ReplicatedLog<_, _>;
  mapping macro Log {
    read {
      await $variable[self] # <<>>;
      with (entry = Head($variable[self])) { $variable[self] := Tail(@); yield entry; };
    }
    write { yield [replica \in DOMAIN $variable |-> Append($variable[replica], $value)]; }
  }

  \* @durable
  archetype Writer(ref log) {
    publish: log := 7;
  }

  \* @durable
  archetype Reader(ref log, ref replies) {
    serve: while (TRUE) { replies := log; };
  }

  variables replies = {}; log = [replica \in 1..3 |-> <<>>];

  process (writer = 1) == instance Writer(ref log) mapping log via Log;
  process (reader \in 2..3) == instance Reader(ref log, ref replies)
    mapping log via Log mapping replies via Replies;
}
*)
====
