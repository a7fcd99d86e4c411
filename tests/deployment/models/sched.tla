------------------------------- MODULE sched -------------------------------
\* A durable job scheduler. Workers lease jobs, and run them under a fencing token.
EXTENDS Naturals, Sequences, FiniteSets, TLC

CONSTANTS
  \* @rust: String;
  Payloads,
  NumWorkers, MaxJobs, MaxFaults

\* @default: priority = 0;
Workers == 1..NumWorkers
Nodes == {0} \cup Workers
Without(f, k) == [x \in (DOMAIN f) \ {k} |-> f[x]]

(*
--mpcal Sched {
  import LossyLink, Timeout, Lease, LeaseGrant, Requests, Replies, Call;

  archetype Coordinator(
    ref net[_],
    ref expired[_],
    ref requests,
    ref replies,
    ref queue,
    ref running
  )
  variables
    \* @durable
    jobs = <<>>;
    \* @durable
    finished = <<>>;
    \* @durable
    lastJob = 0;
    \* @durable
    token = 0;
  {
    serve:
      while (TRUE) {
        either {
          \* Accept a job.
          with (request = requests) {
            lastJob := lastJob + 1;
            jobs := (lastJob :> [payload |-> request.payload, priority |-> 5]) @@ jobs;
            queue := Append(queue, lastJob);
            replies := [requestId |-> request.requestId, job |-> lastJob];
          };
        } or {
          \* Handle a message.
          with (m = net[self]) {
            if (m.kind = "claim") {
              if (queue # <<>> /\ m.from \notin DOMAIN running) {
                token := token + 1;
                running := (m.from :> [job |-> Head(queue), token |-> token]) @@ running;
                expired[m.from] := TRUE;
                net[m.from] := [kind |-> "grant", round |-> m.round, job |-> Head(queue), token |-> token,
                                payload |-> jobs[Head(queue)].payload, priority |-> jobs[Head(queue)].priority];
                queue := Tail(queue);
              };
            } else if (m.from \in DOMAIN running /\ running[m.from].token = m.token) {
              assert running[m.from].job \notin DOMAIN finished;
              finished := (running[m.from].job :> m.token) @@ finished;
              jobs := Without(jobs, running[m.from].job);
              running := Without(running, m.from);
              net[m.from] := [kind |-> "ack"];
            };
          };
        } or {
          \* Take back a job.
          with (w \in DOMAIN running) {
            await expired[w];
            queue := Append(queue, running[w].job);
            running := Without(running, w);
          };
        };
      };
  }

  archetype Worker(ref net[_], ref lease[_], ref poll, ref exec)
  variables
    \* @durable
    round = 0;
    job = 0;
    fence = 0;
  {
    claim:
      round := round + 1;
      job := 0;
      fence := 0;
      lease[self] := TRUE;
      poll := TRUE;
      net[0] := [kind |-> "claim", from |-> self, round |-> round];
    wait:
      either {
        with (m = net[self]; held = lease[self]) {
          if (m.kind = "ack") {
            goto claim;
          } else if (m.round = round /\ held) {
            job := m.job;
            fence := m.token;
            exec := [job |-> m.job, token |-> m.token, payload |-> m.payload];
          } else {
            goto wait;
          };
        };
      } or {
        await poll;
        goto claim;
      };
    work:
      with (result = exec) {
        if (result.status = "ok") {
          net[0] := [kind |-> "done", from |-> self, token |-> fence];
        };
      };
      poll := TRUE;
      goto wait;
  }

  variables
    net = [n \in Nodes |-> <<>>];
    leases = [w \in Workers |-> <<>>];
    poll = FALSE;
    exec = <<>>;
    requests = MaxJobs;
    replies = {};
    faults = MaxFaults;
    \* @durable
    queue = <<>>;
    \* @durable
    running = <<>>;

  fair process (coordinator = 0) == instance Coordinator(
    ref net[_],
    ref leases[_],
    ref requests,
    ref replies,
    ref queue,
    ref running
  )
    mapping net[_] via LossyLink(ref faults)
    mapping leases[_] via LeaseGrant(ref faults, (\A n \in Nodes : net[n] = <<>>) /\ exec = <<>>)
    mapping requests via Requests({[requestId |-> requests, payload |-> p] : p \in Payloads})
    mapping replies via Replies;

  fair process (worker \in Workers) == instance Worker(
    ref net[_],
    ref leases[_],
    ref poll,
    ref exec
  )
    mapping net[_] via LossyLink(ref faults)
    mapping leases[_] via Lease(ref faults)
    mapping poll via Timeout(
      ref faults,
      (\A n \in Nodes : net[n] = <<>>) /\ queue # <<>> /\ self \notin DOMAIN running
    )
    mapping exec via Call(ref faults, {TRUE});
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

Relies(w) == pc[w] = "work" /\ w \in DOMAIN leases[w]
Exclusive == \A a, b \in Workers : Relies(a) /\ Relies(b) /\ job[a] = job[b] => a = b
UniqueTokens == \A a, b \in Workers : fence[a] # 0 /\ fence[a] = fence[b] => a = b
NoJobLost == Len(queue) + Cardinality(DOMAIN running) + Cardinality(DOMAIN finished) = lastJob
AllFinished == <>[](Cardinality(DOMAIN finished) = MaxJobs)
=============================================================================
