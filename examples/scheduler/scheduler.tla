------------------------------ MODULE scheduler ------------------------------
\* A job scheduler whose coordinator is replicated, and whose workers come and go. Each job runs at least once.
EXTENDS Naturals, Sequences, FiniteSets, TLC

CONSTANTS
  \* @rust: String;
  Payloads,
  \* @open
  Workers,
  NumCoordinators, MaxJobs, MaxFaults

\* @typeAlias: job = { id: Int, payload: PAYLOADS };

Coordinators == 1..NumCoordinators
Without(f, key) == [other \in (DOMAIN f) \ {key} |-> f[other]]

\* The replicated state. `running` maps each busy worker to its grant, and `token` counts the grants.
Initial == [queue |-> <<>>, running |-> <<>>, token |-> 0, accepted |-> 0, finished |-> 0]

MayClaim(s, w) == s.queue # <<>> /\ w \notin DOMAIN s.running
Holds(s, w, token) == w \in DOMAIN s.running /\ s.running[w].token = token

Accept(s, payload) ==
  [s EXCEPT !.queue = Append(@, [id |-> s.accepted + 1, payload |-> payload]), !.accepted = @ + 1]

Grant(s, w) ==
  [s EXCEPT !.running = (w :> [job |-> Head(s.queue), token |-> s.token + 1]) @@ @,
            !.queue = Tail(@),
            !.token = @ + 1]

Finish(s, w) == [s EXCEPT !.running = Without(@, w), !.finished = @ + 1]
Requeue(s, w) == [s EXCEPT !.running = Without(@, w), !.queue = Append(@, s.running[w].job)]

(*
--mpcal Scheduler {
  import LossyLink, Timeout, Requests, Replies, Call;
  import ReplicatedLog from mpcal_raft::ReplicatedLog;

  \* A coordinator has at most one entry in flight, so nothing piles up while the log has no quorum.
  macro propose(entry) {
    await ~busy;
    busy := TRUE;
    log := entry;
  }

  archetype Coordinator(ref log, ref state[_], ref reports[_], ref grants[_], ref overdue[_], ref requests, ref replies)
  variables
    \* @durable
    busy = FALSE;
  {
    serve:
      while (TRUE) {
        either {
          with (request = requests) {
            propose([kind |-> "submit", origin |-> self, request |-> request]);
          };
        } or {
          await ~busy;
          with (m = reports[self]) {
            if (m.kind = "done") {
              propose([kind |-> "finish", origin |-> self, worker |-> m.from, token |-> m.token]);
            } else if (MayClaim(state[self], m.from)) {
              propose([kind |-> "grant", origin |-> self, worker |-> m.from]);
            };
          };
        } or {
          with (running = state[self].running; w \in DOMAIN running) {
            await overdue[w];
            propose([kind |-> "expire", origin |-> self, worker |-> w, token |-> running[w].token]);
          };
        } or {
          \* Every replica applies every entry, and the one that proposed it answers.
          with (entry = log; s = state[self]) {
            busy := busy /\ entry.origin # self;
            if (entry.kind = "submit") {
              state[self] := Accept(s, entry.request.payload);
              if (entry.origin = self) {
                replies := [requestId |-> entry.request.requestId, job |-> s.accepted + 1];
              };
            } else if (entry.kind = "grant") {
              if (MayClaim(s, entry.worker)) {
                state[self] := Grant(s, entry.worker);
                overdue[entry.worker] := TRUE;
                if (entry.origin = self) {
                  grants[entry.worker] := state[self].running[entry.worker];
                };
              };
            } else if (Holds(s, entry.worker, entry.token)) {
              state[self] := IF entry.kind = "finish" THEN Finish(s, entry.worker) ELSE Requeue(s, entry.worker);
            };
          };
        };
      };
  }

  archetype Worker(ref reports[_], ref grants[_], ref poll, ref execute)
  variables contact = 1; fence = 0;
  {
    idle:
      either {
        with (grant = grants[self]) {
          fence := grant.token;
          execute := grant;
        };
      } or {
        await poll;
        contact := (contact % NumCoordinators) + 1;
        reports[contact] := [kind |-> "claim", from |-> self];
        goto idle;
      };
    work:
      with (result = execute) {
        if (result.status = "ok") {
          reports[contact] := [kind |-> "done", from |-> self, token |-> fence];
        };
      };
      reports[contact] := [kind |-> "claim", from |-> self];
      fence := 0;
      poll := TRUE;
      goto idle;
  }

  variables
    log = EmptyLog(Coordinators);
    \* @durable
    state = [c \in Coordinators |-> Initial];
    reports = [c \in Coordinators |-> <<>>];
    grants = [w \in Workers |-> <<>>];
    overdue = [w \in Workers |-> FALSE];
    poll = FALSE;
    execute = <<>>;
    requests = MaxJobs;
    replies = {};
    faults = MaxFaults;

  define {
    Settled == log = EmptyLog(Coordinators) /\ \A c \in Coordinators : reports[c] = <<>>
  }

  fair process (coordinator \in Coordinators) ==
      instance Coordinator(ref log, ref state[_], ref reports[_], ref grants[_], ref overdue[_], ref requests, ref replies)
    mapping log via ReplicatedLog
    mapping reports[_] via LossyLink(ref faults)
    mapping grants[_] via LossyLink(ref faults)
    mapping overdue[_] via Timeout(ref faults,
      Settled /\ \A w \in Workers : pc[w] = "Done" \/ (pc[w] = "idle" /\ grants[w] = <<>>))
    mapping requests via Requests({[requestId |-> requests, payload |-> p] : p \in Payloads})
    mapping replies via Replies;

  fair process (worker \in Workers) == instance Worker(ref reports[_], ref grants[_], ref poll, ref execute)
    mapping reports[_] via LossyLink(ref faults)
    mapping grants[_] via LossyLink(ref faults)
    mapping poll via Timeout(ref faults, Settled /\ MayClaim(state[1], self))
    mapping execute via Call(ref faults, {TRUE});
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

NoJobLost == \A c \in Coordinators :
  LET s == state[c] IN Len(s.queue) + Cardinality(DOMAIN s.running) + s.finished = s.accepted

ReplicasAgree == Settled => \A c \in Coordinators : state[c] = state[1]
UniqueTokens == \A a, b \in Workers : fence[a] # 0 /\ fence[a] = fence[b] => a = b
AllFinish == <>[](\A c \in Coordinators : state[c].finished = state[c].accepted)
==============================================================================
