------------------------------ MODULE watchers ------------------------------
\* Processes that wait for any of many timers, calls or entries. A positive
\* order starts a job, and a negative one cancels or changes it.
EXTENDS Integers, Sequences, TLC

(* --mpcal Watchers {
  import Requests, Timer, Call;

  mapping macro Reports { read { assert FALSE; yield 0; } write { yield $variable \cup {$value}; } }

  archetype Sleeper(ref orders, ref ended, ref due[_])
  variables pending = <<{}, {}>>, groups = {1};
  {
    sleep: while (TRUE) {
      either with (job = orders) {
        if (job < 0) {
          pending[1] := pending[1] \ {-job};
        } else with (group = 1 + job \div 1000) {
          groups := groups \cup {group};
          pending[group] := pending[group] \cup {job};
          due[job] := TRUE;
        };
      } or with (group \in groups, job \in pending[group]) {
        await due[job];
        pending[group] := pending[group] \ {job};
        ended := job;
      };
    };
  }

  archetype Dispatcher(ref orders, ref ended, ref due[_], ref work[_])
  variables
    \* @type: Int -> Bool;
    paused = [job \in {} |-> FALSE];
  {
    dispatch: while (TRUE) {
      either with (job = orders) {
        if (job < 0) {
          paused[-job] := ~paused[-job];
        } else {
          paused := (job :> FALSE) @@ paused;
          due[job] := TRUE;
          work[job] := job;
        };
      } or with (job \in DOMAIN paused, isPaused = paused[job]) {
        await ~isPaused;
        either { ended := work[job].value; } or { await due[job]; ended := -job; };
        paused := [other \in DOMAIN paused \ {job} |-> paused[other]];
      };
    };
  }

  archetype Poller(ref orders, ref ended) {
    poll: while (TRUE) {
      with (last = orders, number \in 1..last) {
        await number = 2 \/ number % 100 = 0;
        ended := number;
      };
    };
  }

  variables
    orders = 2; ended = {}; failures = 0;
    due = [job \in 1..2 |-> FALSE];
    work = [job \in 1..2 |-> <<>>];

  process (sleeper = 1) == instance Sleeper(ref orders, ref ended, ref due[_])
    mapping orders via Requests(1..2)
    mapping ended via Reports
    mapping due[_] via Timer;

  process (dispatcher = 2) == instance Dispatcher(ref orders, ref ended, ref due[_], ref work[_])
    mapping orders via Requests(1..2)
    mapping ended via Reports
    mapping due[_] via Timer
    mapping work[_] via Call(ref failures, 1..2);

  process (poller = 3) == instance Poller(ref orders, ref ended)
    mapping orders via Requests({2})
    mapping ended via Reports;
} *)
=============================================================================
