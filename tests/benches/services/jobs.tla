-------------------------------- MODULE jobs --------------------------------
\* A priority queue of jobs. A lower number is more urgent, and jobs of one
\* priority are taken in the order of their submission.
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS Tasks, MaxRequests

Commands(tasks, numbers) ==
  [type : {"submit"}, priority : numbers, task : tasks]
    \cup [type : {"take", "count"}]
    \cup [type : {"finish", "retry"}, id : numbers]

Before(a, b) == a.priority < b.priority \/ (a.priority = b.priority /\ a.id <= b.id)
MostUrgent(S) == CHOOSE a \in S : \A b \in S : Before(a, b)

(*
--mpcal Jobs {
  import Requests, Replies;

  \* @durable
  archetype Queue(ref requests, ref replies)
  variables waiting = {}, running = <<>>, nextId = 1;
  {
    serve:
      while (TRUE) {
        with (r = requests) {
          if (r.type = "submit") {
            waiting := waiting \cup {[priority |-> r.priority, id |-> nextId, task |-> r.task]};
            replies := [type |-> "ok", id |-> nextId];
            nextId := nextId + 1;
          } else if (r.type = "take") {
            if (waiting = {}) {
              replies := [type |-> "none"];
            } else {
              with (job = MostUrgent(waiting)) {
                waiting := waiting \ {job};
                running := (job.id :> job) @@ running;
                replies := [type |-> "job", id |-> job.id, task |-> job.task];
              };
            };
          } else if (r.type = "count") {
            replies := [type |-> "count", count |-> Cardinality(waiting) + Cardinality(DOMAIN running)];
          } else if (r.id \in DOMAIN running) {
            if (r.type = "retry") {
              waiting := waiting \cup {running[r.id]};
            };
            running := [i \in DOMAIN running \ {r.id} |-> running[i]];
            replies := [type |-> "ok", id |-> r.id];
          } else {
            replies := [type |-> "none"];
          };
        };
      };
  }

  variables requests = MaxRequests; replies = {};

  fair process (queue = 1) == instance Queue(ref requests, ref replies)
    mapping requests via Requests(Commands(Tasks, 1..2), Commands(STRING, Nat))
    mapping replies via Replies;
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

WaitsOrRuns == \A job \in waiting : job.id \notin DOMAIN running
=============================================================================
