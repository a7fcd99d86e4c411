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
--algorithm Scheduler {
  variables
    log = EmptyLog(Coordinators);
    state = [c \in Coordinators |-> Initial];
    reports = [c \in Coordinators |-> <<>>];
    grants = [w \in Workers |-> <<>>];
    overdue = [w \in Workers |-> FALSE];
    poll = FALSE;
    execute = <<>>;
    requests = MaxJobs;
    replies = {};
    faults = MaxFaults;
    faultsEnded = FALSE;
    departable = Workers;
    crashesLeft \in {0, 1};
  define {
    EmptyLog(replicas) == [replica \in replicas |-> [pending |-> <<>>, unread |-> <<>>]]
    LogAppend(queues, writer, entry) == [queues EXCEPT ![writer].pending = Append(@, entry)]
    LogCommit(queues, writer) ==
      [replica \in DOMAIN queues |->
         [pending |-> IF replica = writer THEN Tail(queues[writer].pending) ELSE queues[replica].pending,
          unread |-> Append(queues[replica].unread, Head(queues[writer].pending))]]
    LogAdvance(queues, reader) == [queues EXCEPT ![reader].unread = Tail(@)]
    Settled == log = EmptyLog(Coordinators) /\ \A c \in Coordinators : reports[c] = <<>>
  }

  fair process (coordinator \in Coordinators)
  variables busy = FALSE;
  {
    serve:
      while (TRUE) {
        either {
          either {
            \* Read requests via Requests
            with (Choices = {[requestId |-> requests, payload |-> p] : p \in Payloads}) {
              await requests > 0;
              with (request \in Choices) {
                requests := requests - 1;
                \* Macro propose(...)
                await ~busy;
                busy := TRUE;
                \* Write log via ReplicatedLog
                log := LogAppend(log, self, [kind |-> "submit", origin |-> self, request |-> request]);
              };
            };
          } or {
            await ~busy;
            \* Read reports[self] via LossyLink
            with (sender \in DOMAIN reports[self]; queue = reports[self][sender]) {
              reports[self] :=
                [other \in {known \in DOMAIN reports[self] : known # sender \/ Len(queue) > 1} |->
                  IF other = sender THEN Tail(queue) ELSE reports[self][other]];
              with (m = Head(queue)) {
                if (m.kind = "done") {
                  \* Macro propose(...)
                  await ~busy;
                  busy := TRUE;
                  \* Write log via ReplicatedLog
                  log := LogAppend(log, self,
                                   [kind |-> "finish", origin |-> self, worker |-> m.from, token |-> m.token]);
                } else if (MayClaim(state[self], m.from)) {
                  \* Macro propose(...)
                  await ~busy;
                  busy := TRUE;
                  \* Write log via ReplicatedLog
                  log := LogAppend(log, self, [kind |-> "grant", origin |-> self, worker |-> m.from]);
                };
              };
            };
          } or {
            with (running = state[self].running; w2 \in DOMAIN running) {
              \* Read overdue[w] via Timeout
              with (IsDue = Settled /\ (\A w \in Workers : pc[w] = "Done" \/ (pc[w] = "idle" /\ grants[w] = <<>>))) {
                if (~IsDue) {
                  await faults > 0;
                  await ~faultsEnded;
                  faults := faults - 1;
                };
              };
              \* Macro propose(...)
              await ~busy;
              busy := TRUE;
              \* Write log via ReplicatedLog
              log := LogAppend(log, self,
                               [kind |-> "expire", origin |-> self, worker |-> w2, token |-> running[w2].token]);
            };
          } or {
            \* Every replica applies every entry, and the one that proposed it answers.
            \* Read log via ReplicatedLog
            with (writer \in IF log[self].unread = <<>> THEN {replica \in DOMAIN log : log[replica].pending # <<>>}
                             ELSE {0};
                  log2 \in {IF log[self].unread = <<>> THEN LogCommit(log, writer) ELSE log};
                  entry = Head(log2[self].unread)) {
              log := LogAdvance(log2, self);
              with (s = state[self]) {
                busy := busy /\ entry.origin # self;
                if (entry.kind = "submit") {
                  state[self] := Accept(s, entry.request.payload);
                  if (entry.origin = self) {
                    \* Write replies via Replies
                    replies := replies \cup {[requestId |-> entry.request.requestId, job |-> s.accepted + 1]};
                  };
                } else if (entry.kind = "grant") {
                  if (MayClaim(s, entry.worker)) {
                    state[self] := Grant(s, entry.worker);
                    \* Write overdue[entry.worker] via Timeout
                    assert TRUE;
                    overdue[entry.worker] := overdue[entry.worker];
                    if (entry.origin = self) {
                      \* Write grants[entry.worker] via LossyLink
                      with (value = state[self].running[entry.worker]) {
                        either {
                          grants[entry.worker] :=
                            [other \in DOMAIN grants[entry.worker] \cup {self} |->
                              IF other # self THEN grants[entry.worker][other]
                              ELSE IF self \in DOMAIN grants[entry.worker]
                              THEN Append(grants[entry.worker][other], value)
                              ELSE <<value>>];
                        } or {
                          await faults > 0;
                          await ~faultsEnded;
                          faults := faults - 1;
                          grants[entry.worker] := grants[entry.worker];
                        };
                      };
                    };
                  };
                } else if (Holds(s, entry.worker, entry.token)) {
                  state[self] := IF entry.kind = "finish" THEN Finish(s, entry.worker) ELSE Requeue(s, entry.worker);
                };
              };
            };
          };
        } or {
          await ~faultsEnded;
          await faults > 0;
          faultsEnded := TRUE;
        };
      };
  }

  fair process (worker \in Workers)
  variables contact = 1; fence = 0;
  {
    idle:
      either {
        either {
          \* Read grants[self] via LossyLink
          with (sender \in DOMAIN grants[self]; queue = grants[self][sender]) {
            grants[self] :=
              [other \in {known \in DOMAIN grants[self] : known # sender \/ Len(queue) > 1} |->
                IF other = sender THEN Tail(queue) ELSE grants[self][other]];
            with (grant = Head(queue)) {
              fence := grant.token;
              \* Write execute via Call
              execute := [caller \in DOMAIN execute \cup {self} |-> IF caller = self THEN grant ELSE execute[caller]];
            };
          };
        } or {
          \* Read poll via Timeout
          with (IsDue = Settled /\ MayClaim(state[1], self)) {
            await ~IsDue => faults > 0;
            await ~IsDue => ~faultsEnded;
            with (faults2 \in {IF ~IsDue THEN faults - 1 ELSE faults}) {
              contact := (contact % NumCoordinators) + 1;
              \* Write reports[contact] via LossyLink
              with (value = [kind |-> "claim", from |-> self]) {
                either {
                  reports[contact] :=
                    [other \in DOMAIN reports[contact] \cup {self} |->
                      IF other # self THEN reports[contact][other]
                      ELSE IF self \in DOMAIN reports[contact] THEN Append(reports[contact][other], value)
                      ELSE <<value>>];
                  faults := faults2;
                } or {
                  await faults2 > 0;
                  await ~faultsEnded;
                  faults := faults2 - 1;
                  reports[contact] := reports[contact];
                };
              };
            };
          };
          goto idle;
        };
      } or {
        await ~faultsEnded;
        await faults > 0;
        faultsEnded := TRUE;
        goto idle;
      } or {
        await self \in departable /\ departable \ {self} # {};
        departable := departable \ {self};
        goto Done;
      } or {
        await self \in departable /\ departable \ {self} # {};
        departable := {};
        goto idle;
      };
    work:
      either {
        \* Read execute via Call
        with (Results = {TRUE}) {
          await self \in DOMAIN execute;
          with (branch \in 1..2; result \in IF branch = 1 THEN Results ELSE {0}) {
            await branch = 2 => faults > 0;
            await branch = 2 => ~faultsEnded;
            with (branch2 \in IF branch = 2 THEN 1..2 ELSE {1};
                  execute2 \in {IF branch = 1 THEN [caller \in DOMAIN execute \ {self} |-> execute[caller]]
                                ELSE IF branch2 = 1 THEN [caller \in DOMAIN execute \ {self} |-> execute[caller]]
                                     ELSE [caller \in DOMAIN execute \ {self} |-> execute[caller]]};
                  executeRead \in
                    {IF branch = 1 THEN [status |-> "ok", value |-> result]
                     ELSE IF branch2 = 1 THEN [status |-> "failed"] ELSE [status |-> "timeout"]};
                  faults2 \in {IF branch = 1 THEN faults ELSE faults - 1}) {
              execute := execute2;
              with (result2 = executeRead) {
                \* The statements below merge these branches:
                \* if: Write reports[contact] via LossyLink
                with (value = [kind |-> "done", from |-> self, token |-> fence];
                      branch3 \in IF result2.status = "ok" THEN 1..2 ELSE {1}) {
                  await result2.status = "ok" /\ branch3 = 2 => faults2 > 0;
                  await result2.status = "ok" /\ branch3 = 2 => ~faultsEnded;
                  with (reports2 \in {IF result2.status = "ok"
                                      THEN IF branch3 = 1
                                           THEN [reports EXCEPT
                                                  ![contact] = [other \in DOMAIN reports[contact] \cup {self} |->
                                                                 IF other # self THEN reports[contact][other]
                                                                 ELSE IF self \in DOMAIN reports[contact]
                                                                 THEN Append(reports[contact][other], value)
                                                                 ELSE <<value>>]]
                                           ELSE [reports EXCEPT ![contact] = reports[contact]]
                                      ELSE reports};
                        faults3 \in {IF result2.status = "ok" THEN IF branch3 = 1 THEN faults2 ELSE faults2 - 1
                                     ELSE faults2}) {
                    \* Write reports[contact] via LossyLink
                    with (value2 = [kind |-> "claim", from |-> self]) {
                      either {
                        reports := [reports2 EXCEPT
                                     ![contact] = [other \in DOMAIN reports2[contact] \cup {self} |->
                                                    IF other # self THEN reports2[contact][other]
                                                    ELSE IF self \in DOMAIN reports2[contact]
                                                    THEN Append(reports2[contact][other], value2)
                                                    ELSE <<value2>>]];
                        faults := faults3;
                      } or {
                        await faults3 > 0;
                        await ~faultsEnded;
                        faults := faults3 - 1;
                        reports := [reports2 EXCEPT ![contact] = reports2[contact]];
                      };
                    };
                  };
                };
              };
            };
          };
        };
        fence := 0;
        \* Write poll via Timeout
        assert TRUE;
        poll := poll;
        goto idle;
      } or {
        await ~faultsEnded;
        await faults > 0;
        faultsEnded := TRUE;
        goto work;
      } or {
        await self \in departable /\ departable \ {self} # {};
        departable := departable \ {self};
      } or {
        await self \in departable /\ departable \ {self} # {};
        departable := {};
        goto work;
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN GENERATED CRASHES
---- MODULE PlusCalTranslation ----
\* BEGIN TRANSLATION
\* END TRANSLATION
====

VARIABLES log, state, reports, grants, overdue, poll, execute, requests, replies, faults, faultsEnded, departable,
          crashesLeft, pc

EmptyLog(replicas) == [replica \in replicas |-> [pending |-> <<>>, unread |-> <<>>]]

LogAppend(queues, writer, entry) == [queues EXCEPT ![writer].pending = Append(@, entry)]

LogCommit(queues, writer) ==
  [replica \in DOMAIN queues |->
     [pending |-> IF replica = writer THEN Tail(queues[writer].pending) ELSE queues[replica].pending,
      unread |-> Append(queues[replica].unread, Head(queues[writer].pending))]]

LogAdvance(queues, reader) == [queues EXCEPT ![reader].unread = Tail(@)]

Settled == log = EmptyLog(Coordinators) /\ \A c \in Coordinators : reports[c] = <<>>

VARIABLES busy, contact, fence

vars ==
  <<log, state, reports, grants, overdue, poll, execute, requests, replies, faults, faultsEnded, departable,
    crashesLeft, pc, busy, contact, fence>>

ProcSet == Coordinators \cup Workers

Init ==
  /\ log = EmptyLog(Coordinators)
  /\ state = [c \in Coordinators |-> Initial]
  /\ reports = [c \in Coordinators |-> <<>>]
  /\ grants = [w \in Workers |-> <<>>]
  /\ overdue = [w \in Workers |-> FALSE]
  /\ poll = FALSE
  /\ execute = <<>>
  /\ requests = MaxJobs
  /\ replies = {}
  /\ faults = MaxFaults
  /\ faultsEnded = FALSE
  /\ departable = Workers
  /\ crashesLeft \in {0, 1}
  /\ busy = [self \in Coordinators |-> FALSE]
  /\ contact = [self \in Workers |-> 1]
  /\ fence = [self \in Workers |-> 0]
  /\ pc = [self \in ProcSet |-> CASE self \in Coordinators -> "serve" [] self \in Workers -> "idle"]

\* The processes that run on nodes.
NodeProcesses == (Coordinators \cup Workers)

\* The variables, entries and inboxes that a node changes.
NodeStores(node) ==
  ((UNION {({<<"state", self>>} \cup {<<"reports", self>>} \cup {}) : self \in (node \cap Coordinators)})
   \cup (UNION {({} \cup {<<"grants", self>>}) : self \in (node \cap Workers)}))

\* The parts that a node changes or reads.
NodeUses(node) ==
  ((UNION {({<<"state", self>>} \cup {<<"reports", self>>} \cup {}) : self \in (node \cap Coordinators)})
   \cup (UNION {({} \cup {<<"grants", self>>}) : self \in (node \cap Workers)}))

\* One node changes a part that another uses.
NodeShares(node, peer) ==
  \E stored \in NodeStores(node), used \in NodeUses(peer) :
    stored = used \/ stored = <<used[1]>> \/ used = <<stored[1]>>

\* The smallest node that has the given processes.
RECURSIVE NodeOf(_)
NodeOf(node) ==
  LET tied == {self \in NodeProcesses \ node : NodeShares(node, {self}) \/ NodeShares({self}, node)}
  IN IF tied = {} THEN node ELSE NodeOf(node \cup tied)

\* The nodes, each as the set of its processes.
NodeLayout == {NodeOf({self}) : self \in NodeProcesses}

\* A node crashes, and restarts with only its durable state.
NodeCrash(node) ==
  /\ crashesLeft # 0
  /\ crashesLeft' = crashesLeft - 1
  /\ contact' = [self \in DOMAIN contact |-> IF self \in (node \cap Workers) THEN 1 ELSE contact[self]]
  /\ fence' = [self \in DOMAIN fence |-> IF self \in (node \cap Workers) THEN 0 ELSE fence[self]]
  /\ pc' = [self \in DOMAIN pc |->
              IF self \in (node \cap Coordinators) THEN "serve"
              ELSE IF self \in (node \cap Workers) THEN "idle"
              ELSE pc[self]]
  /\ LET queues2 == (UNION {{<<self, key2>> :
                             self \in {self \in DOMAIN reports[key2] : (self \in node) # (<<"reports", key2>> \in
                               NodeStores(node))}} :
                            key2 \in DOMAIN reports}) IN
       \E arrived \in {arrived \in [queues2 -> (UNION {0..Len(reports[self[2]][self[1]]) : self \in queues2})] :
                         \A self \in queues2 : arrived[self] <= Len(reports[self[2]][self[1]])} :
         reports' = [key2 \in DOMAIN reports |->
                       LET Kept(self) == IF self \in node /\ <<"reports", key2>> \in NodeStores(node) THEN <<>>
                                         ELSE IF self \in node
                                         THEN SubSeq(reports[key2][self], 1, arrived[<<self, key2>>])
                                         ELSE IF <<"reports", key2>> \in NodeStores(node)
                                         THEN SubSeq(reports[key2][self], arrived[<<self, key2>>] + 1,
                                           Len(reports[key2][self]))
                                         ELSE reports[key2][self]
                       IN [self \in {self \in DOMAIN reports[key2] : Kept(self) # <<>>} |-> Kept(self)]]
  /\ LET queues2 == (UNION {{<<self, key2>> :
                             self \in {self \in DOMAIN grants[key2] : (self \in node) # (<<"grants", key2>> \in
                               NodeStores(node))}} :
                            key2 \in DOMAIN grants}) IN
       \E arrived \in {arrived \in [queues2 -> (UNION {0..Len(grants[self[2]][self[1]]) : self \in queues2})] :
                         \A self \in queues2 : arrived[self] <= Len(grants[self[2]][self[1]])} :
         grants' = [key2 \in DOMAIN grants |->
                      LET Kept(self) == IF self \in node /\ <<"grants", key2>> \in NodeStores(node) THEN <<>>
                                        ELSE IF self \in node
                                        THEN SubSeq(grants[key2][self], 1, arrived[<<self, key2>>])
                                        ELSE IF <<"grants", key2>> \in NodeStores(node)
                                        THEN SubSeq(grants[key2][self], arrived[<<self, key2>>] + 1,
                                          Len(grants[key2][self]))
                                        ELSE grants[key2][self]
                      IN [self \in {self \in DOMAIN grants[key2] : Kept(self) # <<>>} |-> Kept(self)]]
  /\ execute' = [self \in (DOMAIN execute) \ (node \cap (Coordinators \cup Workers)) |-> execute[self]]
  /\ UNCHANGED <<log, state, overdue, poll, requests, replies, faults, faultsEnded, departable, busy>>

PlusCal == INSTANCE PlusCalTranslation
serve(self) == PlusCal!serve(self)
coordinator(self) == PlusCal!coordinator(self)
idle(self) == PlusCal!idle(self)
work(self) == PlusCal!work(self)
worker(self) == PlusCal!worker(self)

Next ==
  \/ \E self \in Coordinators : coordinator(self)
  \/ \E self \in Workers : worker(self)
  \/ \E node \in NodeLayout : NodeCrash(node)

Spec ==
  /\ Init
  /\ [][Next]_vars
  /\ \A self \in Coordinators : WF_vars(coordinator(self))
  /\ \A self \in Workers : WF_vars(worker(self))
\* END GENERATED CRASHES

NoJobLost == \A c \in Coordinators :
  LET s == state[c] IN Len(s.queue) + Cardinality(DOMAIN s.running) + s.finished = s.accepted

ReplicasAgree == Settled => \A c \in Coordinators : state[c] = state[1]
UniqueTokens == \A a, b \in Workers : fence[a] # 0 /\ fence[a] = fence[b] => a = b
AllFinish == <>[](\A c \in Coordinators : state[c].finished = state[c].accepted)
==============================================================================
