-------------------------------- MODULE saga --------------------------------
\* A workflow engine. Each workflow takes the steps of `Plan` at a payment service, or else undoes them in reverse.
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  \* @rust: String;
  Keys,
  MaxAttempts, \* the attempts of a step; its compensation is retried forever
  Backoff,     \* milliseconds before the first retry
  Retention,   \* milliseconds for which a finished workflow is kept
  MaxRequests, MaxFaults

Plan == <<"reserve", "charge", "ship">>

Without(f, key) == [other \in (DOMAIN f) \ {key} |-> f[other]]
Pause(attempt) == Backoff * 2 ^ (IF attempt < 6 THEN attempt - 1 ELSE 5)
IsLive(w) == w.state = "running" \/ w.state = "compensating"
Abort(w, why) == IF w.state = "running" THEN [w EXCEPT !.state = "compensating", !.reason = why] ELSE w

\* All attempts of one step have the same key, by which the service recognizes a repetition.
IdempotencyKey(w) == <<w.id, w.step>>

\* The workflow after the service has answered its call.
Advance(w, isAccepted) ==
  IF w.isUndoing THEN (IF w.step = 1 THEN [w EXCEPT !.state = "failed"] ELSE [w EXCEPT !.step = @ - 1, !.attempt = 1])
  ELSE IF ~isAccepted \/ w.state = "compensating" THEN [Abort(w, "declined") EXCEPT !.attempt = 1]
  ELSE IF w.step = Len(Plan) THEN [w EXCEPT !.state = "completed"]
  ELSE [w EXCEPT !.step = @ + 1, !.attempt = 1]

\* The payment service. It ignores a repeated key, and refuses an action that arrives after its own compensation.
Serve(ledger, order) ==
  LET action == <<order.id, order.action>>
      Answer(next, isAccepted) == [world |-> next, result |-> isAccepted]
  IN IF order.isUndo THEN {Answer([ledger EXCEPT !.undone = @ \cup {action}], TRUE)}
     ELSE IF action \in ledger.undone THEN {Answer(ledger, FALSE)}
     ELSE IF order.idempotencyKey \in ledger.keys THEN {Answer(ledger, TRUE)}
     ELSE {Answer(ledger, FALSE),
           Answer([ledger EXCEPT !.keys = @ \cup {order.idempotencyKey}, !.done = @ \cup {action},
                                 !.charges = IF order.action = "charge" THEN Append(@, order.id) ELSE @], TRUE)}

(*
--mpcal Saga {
  import Requests, Replies, Effect, Alarm, Now, Events;

  macro store(k, next) {
    with (workflow = next) {
      if (k \in DOMAIN workflows) { byState := byState \ {<<workflows[k].state, workflow.id, k>>}; };
      byState := byState \cup {<<workflow.state, workflow.id, k>>};
      workflows := (k :> workflow) @@ workflows;
      progress[k] := workflow;
    };
  }

  \* Calls the service for the current step. A workflow always awaits one call or one backoff until it has finished.
  macro attempt(k, next) {
    with (w = next, isUndo = w.state = "compensating") {
      store(k, [w EXCEPT !.isUndoing = isUndo]);
      service[k] := [id |-> w.id, key |-> k, action |-> Plan[w.step], amount |-> w.amount, isUndo |-> isUndo,
                     idempotencyKey |-> IdempotencyKey(w)];
    };
  }

  archetype Coordinator(ref requests, ref replies, ref service[_], ref backoff[_], ref expiry[_], ref now, ref progress[_])
  variables
    \* @durable
    workflows = <<>>;
    \* @durable
    byState = {};
    \* @durable
    lastId = 0;
  {
    run: while (TRUE) {
      either {
        with (r = requests) {
          if (r.op = "start" /\ r.key \notin DOMAIN workflows) {
            lastId := lastId + 1;
            attempt(r.key, [id |-> lastId, amount |-> r.amount, state |-> "running", reason |-> "none", step |-> 1,
                            attempt |-> 1, isUndoing |-> FALSE, deadline |-> now + r.timeLimit]);
            expiry[r.key] := [at |-> workflows[r.key].deadline];
          } else if (r.op = "cancel" /\ r.key \in DOMAIN workflows) {
            store(r.key, Abort(workflows[r.key], "cancelled"));
          };
          replies := [requestId |-> r.requestId, id |-> IF r.key \in DOMAIN workflows THEN workflows[r.key].id ELSE 0];
        };
      } or {
        with (k \in DOMAIN workflows, answer = service[k], old = workflows[k]) {
          if (answer.status # "ok") {
            backoff[k] := [after |-> Pause(old.attempt)];
            store(k, [(IF old.attempt < MaxAttempts THEN old ELSE Abort(old, "exhausted")) EXCEPT !.attempt = @ + 1]);
          } else {
            with (advanced = Advance(old, answer.value)) {
              if (IsLive(advanced)) { attempt(k, advanced); }
              else { store(k, advanced); expiry[k] := [after |-> Retention]; };
            };
          };
        };
      } or {
        with (k \in DOMAIN workflows) { await backoff[k]; attempt(k, workflows[k]); };
      } or {
        \* The deadline of a live workflow, or the end of a finished one's retention.
        with (k \in DOMAIN workflows) {
          await expiry[k];
          if (IsLive(workflows[k])) { store(k, Abort(workflows[k], "deadline")); } else {
            progress[k] := [workflows[k] EXCEPT !.state = "purged"];
            byState := byState \ {<<workflows[k].state, workflows[k].id, k>>};
            workflows := Without(workflows, k);
          };
        };
      };
    };
  }

  variables
    requests = MaxRequests; replies = {}; now = 0; faults = MaxFaults;
    service = [k \in Keys |-> <<>>]; backoff = [k \in Keys |-> {}]; expiry = [k \in Keys |-> {}];
    progress = [k \in Keys |-> {}];
    bank = [keys |-> {}, done |-> {}, undone |-> {}, charges |-> <<>>];

  fair process (coordinator = 0) ==
      instance Coordinator(ref requests, ref replies, ref service[_], ref backoff[_], ref expiry[_], ref now, ref progress[_])
    mapping requests via Requests([op : {"start"}, requestId : {requests}, key : Keys, amount : {1}, timeLimit : {1}]
                                    \cup [op : {"cancel"}, requestId : {requests}, key : Keys])
    mapping replies via Replies
    mapping service[_] via Effect(ref faults, ref bank, Serve)
    mapping backoff[_] via Alarm(ref faults, TRUE)
    mapping expiry[_] via Alarm(ref faults, TRUE)
    mapping now via Now
    mapping progress[_] via Events;
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm Saga {
  variables
    requests = MaxRequests;
    replies = {};
    now = 0;
    faults = MaxFaults;
    service = [k \in Keys |-> <<>>];
    backoff = [k \in Keys |-> {}];
    expiry = [k \in Keys |-> {}];
    progress = [k \in Keys |-> {}];
    bank = [keys |-> {}, done |-> {}, undone |-> {}, charges |-> <<>>];
    servicePending = <<>>;
    serviceResults = <<>>;
    serviceOrphans = <<>>;
    faultsEnded = FALSE;
    crashesLeft \in {0, 1};
    endedCalls = {};

  fair process (coordinator = 0)
  variables workflows = <<>>; byState = {}; lastId = 0;
  {
    run:
      while (TRUE) {
        either {
          either {
            \* Read requests via Requests
            with (Choices = [op : {"start"}, requestId : {requests}, key : Keys, amount : {1}, timeLimit : {1}]
                            \cup [op : {"cancel"}, requestId : {requests}, key : Keys]) {
              await requests > 0;
              with (r \in Choices) {
                requests := requests - 1;
                if (r.op = "start" /\ r.key \notin DOMAIN workflows) {
                  lastId := lastId + 1;
                  \* Macro attempt(r.key, ...)
                  with (w = [id |-> lastId, amount |-> r.amount, state |-> "running", reason |-> "none", step |-> 1,
                             attempt |-> 1, isUndoing |-> FALSE, deadline |-> now + r.timeLimit];
                        isUndo = w.state = "compensating") {
                    \* Macro store(r.key, [w EXCEPT !.isUndoing = isUndo])
                    with (workflow = [w EXCEPT !.isUndoing = isUndo]) {
                      with (condition = r.key \in DOMAIN workflows;
                            byState2 \in {IF condition THEN byState \ {<<workflows[r.key].state, workflow.id, r.key>>}
                                          ELSE byState}) {
                        byState := byState2 \cup {<<workflow.state, workflow.id, r.key>>};
                      };
                      workflows := r.key :> workflow @@ workflows;
                    };
                    \* Write service[r.key] via Effect
                    with (value = [id |-> w.id, key |-> r.key, action |-> Plan[w.step], amount |-> w.amount,
                                   isUndo |-> isUndo, idempotencyKey |-> IdempotencyKey(w)]) {
                      endedCalls := endedCalls \ {<<"service", 0, r.key>>};
                      with (condition2 = <<0, r.key>> \in DOMAIN servicePending;
                            servicePending2 \in
                              {IF condition2
                               THEN [otherCall \in DOMAIN servicePending \ {<<0, r.key>>} |-> servicePending[otherCall]]
                               ELSE servicePending}) {
                        if (condition2) {
                          serviceOrphans :=
                            servicePending[0, r.key]
                            :> (IF servicePending[0, r.key] \in DOMAIN serviceOrphans THEN 2 ELSE 1)
                            @@ serviceOrphans;
                        } else {
                          serviceResults :=
                            [otherCall \in DOMAIN serviceResults \ {<<0, r.key>>} |-> serviceResults[otherCall]];
                        };
                        servicePending := <<0, r.key>> :> value @@ servicePending2;
                      };
                      service[r.key] :=
                        [caller \in DOMAIN service[r.key] \cup {0} |->
                          IF caller = 0 THEN value ELSE service[r.key][caller]];
                    };
                  };
                  \* Write expiry[r.key] via Alarm
                  with (value2 = [kind |-> "at", time |-> workflows[r.key].deadline]) {
                    assert value2.time <= value2.time;
                    expiry[r.key] := IF value2.kind = "cancel" THEN expiry[r.key] \ {0} ELSE expiry[r.key] \cup {0};
                  };
                } else if (r.op = "cancel" /\ r.key \in DOMAIN workflows) {
                  \* Macro store(r.key, Abort(workflows[r.key], "cancelled"))
                  with (workflow = Abort(workflows[r.key], "cancelled")) {
                    with (condition = r.key \in DOMAIN workflows;
                          byState2 \in {IF condition THEN byState \ {<<workflows[r.key].state, workflow.id, r.key>>}
                                        ELSE byState}) {
                      byState := byState2 \cup {<<workflow.state, workflow.id, r.key>>};
                    };
                    workflows := r.key :> workflow @@ workflows;
                  };
                };
                \* Write replies via Replies
                replies := replies
                           \cup {[requestId |-> r.requestId,
                                  id |-> IF r.key \in DOMAIN workflows THEN workflows[r.key].id ELSE 0]};
              };
            };
          } or {
            with (k \in DOMAIN workflows) {
              \* Read service[k] via Effect
              with (condition = <<"service", 0, k>> \in endedCalls) {
                await ~condition => 0 \in DOMAIN service[k];
                with (branch \in IF ~condition THEN 1..2 ELSE {1}) {
                  await ~condition /\ branch = 1 => <<0, k>> \in DOMAIN serviceResults;
                  with (result = serviceResults[0, k];
                        condition2 = <<0, k>> \in DOMAIN servicePending \/ <<0, k>> \in DOMAIN serviceResults) {
                    await ~condition /\ branch = 2 /\ condition2 => faults > 0;
                    await ~condition /\ branch = 2 /\ condition2 => ~faultsEnded;
                    with (condition3 = <<0, k>> \in DOMAIN servicePending;
                          branch2 \in IF ~condition /\ branch = 2 THEN 1..2 ELSE {1};
                          endedCalls2 \in {IF condition THEN endedCalls \ {<<"service", 0, k>>} ELSE endedCalls};
                          service2 \in {IF condition
                                        THEN [service EXCEPT
                                               ![k] = [caller \in DOMAIN service[k] \ {0} |-> service[k][caller]]]
                                        ELSE IF branch = 1
                                             THEN [service EXCEPT
                                                    ![k] = [caller \in DOMAIN service[k] \ {0} |-> service[k][caller]]]
                                             ELSE IF branch2 = 1
                                                  THEN [service EXCEPT
                                                         ![k] = [caller \in DOMAIN service[k] \ {0} |->
                                                                  service[k][caller]]]
                                                  ELSE [service EXCEPT
                                                         ![k] = [caller \in DOMAIN service[k] \ {0} |->
                                                                  service[k][caller]]]};
                          serviceRead \in
                            {IF condition THEN [status |-> "failed"]
                             ELSE IF branch = 1 THEN [status |-> "ok", value |-> result]
                                  ELSE IF branch2 = 1 THEN [status |-> "failed"] ELSE [status |-> "timeout"]};
                          serviceResults2 \in
                            {IF condition THEN serviceResults
                             ELSE IF branch = 1
                                  THEN [otherCall \in DOMAIN serviceResults \ {<<0, k>>} |-> serviceResults[otherCall]]
                                  ELSE IF condition2
                                       THEN IF condition3 THEN serviceResults
                                            ELSE [otherCall \in DOMAIN serviceResults \ {<<0, k>>} |->
                                                   serviceResults[otherCall]]
                                       ELSE serviceResults};
                          faults2 \in {IF condition THEN faults
                                       ELSE IF branch = 1 THEN faults ELSE IF condition2 THEN faults - 1 ELSE faults};
                          serviceOrphans2 \in
                            {IF condition THEN serviceOrphans
                             ELSE IF branch = 1 THEN serviceOrphans
                                  ELSE IF condition2
                                       THEN IF condition3
                                            THEN servicePending[0, k]
                                                 :> (IF servicePending[0, k] \in DOMAIN serviceOrphans THEN 2 ELSE 1)
                                                 @@ serviceOrphans
                                            ELSE serviceOrphans
                                       ELSE serviceOrphans};
                          servicePending2 \in
                            {IF condition THEN servicePending
                             ELSE IF branch = 1 THEN servicePending
                                  ELSE IF condition2
                                       THEN IF condition3
                                            THEN [otherCall \in DOMAIN servicePending \ {<<0, k>>} |->
                                                   servicePending[otherCall]]
                                            ELSE servicePending
                                       ELSE servicePending}) {
                      faults := faults2;
                      with (answer = serviceRead; old = workflows[k]) {
                        if (answer.status # "ok") {
                          \* Write backoff[k] via Alarm
                          with (value = [kind |-> "after", time |-> Pause(old.attempt)]) {
                            assert value.time <= value.time;
                            backoff[k] := IF value.kind = "cancel" THEN backoff[k] \ {0} ELSE backoff[k] \cup {0};
                          };
                          \* Macro store(k, ...)
                          with (workflow = [IF old.attempt < MaxAttempts THEN old ELSE Abort(old, "exhausted") EXCEPT
                                             !.attempt = @ + 1]) {
                            with (byState2 \in {IF k \in DOMAIN workflows
                                                THEN byState \ {<<workflows[k].state, workflow.id, k>>}
                                                ELSE byState}) {
                              byState := byState2 \cup {<<workflow.state, workflow.id, k>>};
                            };
                            workflows := k :> workflow @@ workflows;
                          };
                          service := service2 || servicePending := servicePending2 || serviceResults := serviceResults2
                          || serviceOrphans := serviceOrphans2 || endedCalls := endedCalls2;
                        } else {
                          with (advanced = Advance(old, answer.value)) {
                            if (IsLive(advanced)) {
                              \* Macro attempt(k, advanced)
                              with (w = advanced; isUndo = w.state = "compensating") {
                                \* Macro store(k, [w EXCEPT !.isUndoing = isUndo])
                                with (workflow = [w EXCEPT !.isUndoing = isUndo]) {
                                  with (byState2 \in {IF k \in DOMAIN workflows
                                                      THEN byState \ {<<workflows[k].state, workflow.id, k>>}
                                                      ELSE byState}) {
                                    byState := byState2 \cup {<<workflow.state, workflow.id, k>>};
                                  };
                                  workflows := k :> workflow @@ workflows;
                                };
                                \* Write service[k] via Effect
                                with (value = [id |-> w.id, key |-> k, action |-> Plan[w.step], amount |-> w.amount,
                                               isUndo |-> isUndo, idempotencyKey |-> IdempotencyKey(w)]) {
                                  endedCalls := endedCalls2 \ {<<"service", 0, k>>};
                                  with (condition4 = <<0, k>> \in DOMAIN servicePending2;
                                        servicePending3 \in
                                          {IF condition4
                                           THEN [otherCall \in DOMAIN servicePending2 \ {<<0, k>>} |->
                                                  servicePending2[otherCall]]
                                           ELSE servicePending2}) {
                                    if (condition4) {
                                      serviceOrphans :=
                                        servicePending2[0, k]
                                        :> (IF servicePending2[0, k] \in DOMAIN serviceOrphans2 THEN 2 ELSE 1)
                                        @@ serviceOrphans2;
                                      serviceResults := serviceResults2;
                                    } else {
                                      serviceResults :=
                                        [otherCall \in DOMAIN serviceResults2 \ {<<0, k>>} |->
                                          serviceResults2[otherCall]];
                                      serviceOrphans := serviceOrphans2;
                                    };
                                    servicePending := <<0, k>> :> value @@ servicePending3;
                                  };
                                  service := [service2 EXCEPT
                                               ![k] = [caller \in DOMAIN service2[k] \cup {0} |->
                                                        IF caller = 0 THEN value ELSE service2[k][caller]]];
                                };
                              };
                            } else {
                              \* Macro store(k, advanced)
                              with (workflow = advanced) {
                                with (byState2 \in {IF k \in DOMAIN workflows
                                                    THEN byState \ {<<workflows[k].state, workflow.id, k>>}
                                                    ELSE byState}) {
                                  byState := byState2 \cup {<<workflow.state, workflow.id, k>>};
                                };
                                workflows := k :> workflow @@ workflows;
                              };
                              \* Write expiry[k] via Alarm
                              with (value = [kind |-> "after", time |-> Retention]) {
                                assert value.time <= value.time;
                                expiry[k] := IF value.kind = "cancel" THEN expiry[k] \ {0} ELSE expiry[k] \cup {0};
                              };
                              service := service2 || servicePending := servicePending2
                              || serviceResults := serviceResults2 || serviceOrphans := serviceOrphans2
                              || endedCalls := endedCalls2;
                            };
                          };
                        };
                      };
                    };
                  };
                };
              };
            };
          } or {
            with (k \in DOMAIN workflows) {
              \* Read backoff[k] via Alarm
              await 0 \in backoff[k];
              if (~TRUE) {
                await faults > 0;
                await ~faultsEnded;
                faults := faults - 1;
              };
              backoff[k] := backoff[k] \ {0};
              \* Macro attempt(k, workflows[k])
              with (w = workflows[k]; isUndo = w.state = "compensating") {
                \* Macro store(k, [w EXCEPT !.isUndoing = isUndo])
                with (workflow = [w EXCEPT !.isUndoing = isUndo]) {
                  with (byState2 \in {IF k \in DOMAIN workflows THEN byState \ {<<workflows[k].state, workflow.id, k>>}
                                      ELSE byState}) {
                    byState := byState2 \cup {<<workflow.state, workflow.id, k>>};
                  };
                  workflows := k :> workflow @@ workflows;
                };
                \* Write service[k] via Effect
                with (value = [id |-> w.id, key |-> k, action |-> Plan[w.step], amount |-> w.amount, isUndo |-> isUndo,
                               idempotencyKey |-> IdempotencyKey(w)]) {
                  endedCalls := endedCalls \ {<<"service", 0, k>>};
                  with (condition = <<0, k>> \in DOMAIN servicePending;
                        servicePending2 \in
                          {IF condition
                           THEN [otherCall \in DOMAIN servicePending \ {<<0, k>>} |-> servicePending[otherCall]]
                           ELSE servicePending}) {
                    if (condition) {
                      serviceOrphans :=
                        servicePending[0, k] :> (IF servicePending[0, k] \in DOMAIN serviceOrphans THEN 2 ELSE 1)
                        @@ serviceOrphans;
                    } else {
                      serviceResults :=
                        [otherCall \in DOMAIN serviceResults \ {<<0, k>>} |-> serviceResults[otherCall]];
                    };
                    servicePending := <<0, k>> :> value @@ servicePending2;
                  };
                  service[k] :=
                    [caller \in DOMAIN service[k] \cup {0} |-> IF caller = 0 THEN value ELSE service[k][caller]];
                };
              };
            };
          } or {
            \* The deadline of a live workflow, or the end of a finished one's retention.
            with (k \in DOMAIN workflows) {
              \* Read expiry[k] via Alarm
              await 0 \in expiry[k];
              if (~TRUE) {
                await faults > 0;
                await ~faultsEnded;
                faults := faults - 1;
              };
              expiry[k] := expiry[k] \ {0};
              if (IsLive(workflows[k])) {
                \* Macro store(k, Abort(workflows[k], "deadline"))
                with (workflow = Abort(workflows[k], "deadline")) {
                  with (byState2 \in {IF k \in DOMAIN workflows THEN byState \ {<<workflows[k].state, workflow.id, k>>}
                                      ELSE byState}) {
                    byState := byState2 \cup {<<workflow.state, workflow.id, k>>};
                  };
                  workflows := k :> workflow @@ workflows;
                };
              } else {
                byState := byState \ {<<workflows[k].state, workflows[k].id, k>>};
                workflows := Without(workflows, k);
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
}
\* END PLUSCAL TRANSLATION
*)
\* BEGIN GENERATED CRASHES
---- MODULE PlusCalTranslation ----
\* BEGIN TRANSLATION
\* END TRANSLATION
====

VARIABLES requests, replies, now, faults, service, backoff, expiry, progress, bank, servicePending, serviceResults,
          serviceOrphans, faultsEnded, crashesLeft, endedCalls, workflows, byState, lastId, pc

vars ==
  <<requests, replies, now, faults, service, backoff, expiry, progress, bank, servicePending, serviceResults,
    serviceOrphans, faultsEnded, crashesLeft, endedCalls, workflows, byState, lastId, pc>>

ProcSet == {0}

Init ==
  /\ requests = MaxRequests
  /\ replies = {}
  /\ now = 0
  /\ faults = MaxFaults
  /\ service = [k \in Keys |-> <<>>]
  /\ backoff = [k \in Keys |-> {}]
  /\ expiry = [k \in Keys |-> {}]
  /\ progress = [k \in Keys |-> {}]
  /\ bank = [keys |-> {}, done |-> {}, undone |-> {}, charges |-> <<>>]
  /\ servicePending = <<>>
  /\ serviceResults = <<>>
  /\ serviceOrphans = <<>>
  /\ faultsEnded = FALSE
  /\ crashesLeft \in {0, 1}
  /\ endedCalls = {}
  /\ workflows = <<>>
  /\ byState = {}
  /\ lastId = 0
  /\ pc = [self \in ProcSet |-> "run"]

\* The processes that run on nodes.
NodeProcesses == {0}

\* The variables, entries and inboxes that a node changes.
NodeStores(node) == {}

\* The parts that a node changes or reads.
NodeUses(node) == {}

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
  /\ pc' = [self \in DOMAIN pc |-> IF self \in (node \cap {0}) THEN "run" ELSE pc[self]]
  /\ service' = [key2 \in DOMAIN service |->
                   [self \in (DOMAIN service[key2]) \ (node \cap {0}) |-> service[key2][self]]]
  /\ endedCalls' =
       (endedCalls
        \cup (UNION {(UNION {IF self \in DOMAIN service[key2] THEN {<<"service", self, key2>>} ELSE {} :
                             key2 \in DOMAIN service}) :
                     self \in (node \cap {0})}))
  /\ serviceOrphans' =
       [orphan \in {servicePending[key2] : key2 \in {key2 \in DOMAIN servicePending : key2[1] \in node}} |->
          IF orphan \in DOMAIN serviceOrphans \/
               \E key2, other2 \in {key2 \in DOMAIN servicePending : key2[1] \in node} :
                 key2 # other2 /\ {servicePending[key2], servicePending[other2]} = {orphan}
          THEN 2
          ELSE 1] @@ serviceOrphans
  /\ servicePending' = [key2 \in {key2 \in DOMAIN servicePending : key2[1] \notin node} |-> servicePending[key2]]
  /\ serviceResults' = [key2 \in {key2 \in DOMAIN serviceResults : key2[1] \notin node} |-> serviceResults[key2]]
  /\ UNCHANGED <<requests, replies, now, faults, backoff, expiry, progress, bank, faultsEnded, workflows, byState,
                 lastId>>

\* An awaited call takes effect, and gets its result.
serviceLandsAt(awaited) ==
  /\ awaited \in DOMAIN servicePending
  /\ Assert(Serve(bank, servicePending[awaited]) # {}, "The operator of this Effect returns no outcome.")
  /\ \E outcome2 \in Serve(bank, servicePending[awaited]) :
       /\ bank' = outcome2.world
       /\ servicePending' = [other2 \in (DOMAIN servicePending) \ {awaited} |-> servicePending[other2]]
       /\ serviceResults' = (awaited :> outcome2.result) @@ serviceResults
  /\ UNCHANGED <<requests, replies, now, faults, service, backoff, expiry, progress, serviceOrphans, faultsEnded,
                 crashesLeft, endedCalls, workflows, byState, lastId, pc>>

\* Any awaited call takes effect.
serviceLands ==
  \E awaited \in DOMAIN servicePending : serviceLandsAt(awaited)

\* An awaited call fails before it has taken effect.
serviceFails ==
  /\ faults > 0
  /\ ~faultsEnded
  /\ \E awaited \in DOMAIN servicePending :
       /\ faults' = faults - 1
       /\ servicePending' = [other2 \in (DOMAIN servicePending) \ {awaited} |-> servicePending[other2]]
       /\ serviceOrphans' =
            (servicePending[awaited] :> IF servicePending[awaited] \in DOMAIN serviceOrphans THEN 2 ELSE 1) @@
              serviceOrphans
  /\ UNCHANGED <<requests, replies, now, service, backoff, expiry, progress, bank, serviceResults, faultsEnded,
                 crashesLeft, endedCalls, workflows, byState, lastId, pc>>

\* An abandoned call takes effect.
serviceLandsLate ==
  \E orphan \in DOMAIN serviceOrphans :
    /\ Assert(Serve(bank, orphan) # {}, "The operator of this Effect returns no outcome.")
    /\ \E outcome2 \in Serve(bank, orphan) :
         /\ bank' = outcome2.world
         /\ serviceOrphans' =
              IF serviceOrphans[orphan] = 2 THEN [serviceOrphans EXCEPT ![orphan] = 1]
              ELSE [other2 \in (DOMAIN serviceOrphans) \ {orphan} |-> serviceOrphans[other2]]
    /\ UNCHANGED <<requests, replies, now, faults, service, backoff, expiry, progress, servicePending, serviceResults,
                   faultsEnded, crashesLeft, endedCalls, workflows, byState, lastId, pc>>

PlusCal == INSTANCE PlusCalTranslation
run == PlusCal!coordinator /\ UNCHANGED pc
coordinator == PlusCal!coordinator /\ UNCHANGED pc

Next ==
  \/ coordinator
  \/ \E node \in NodeLayout : NodeCrash(node)
  \/ serviceLands
  \/ serviceFails
  \/ serviceLandsLate

Spec ==
  /\ Init
  /\ [][Next]_vars
  /\ WF_vars(coordinator)
  /\ \A self \in {0}, callIndex \in DOMAIN [k \in Keys |-> <<>>] : WF_vars(serviceLandsAt(<<self, callIndex>>))
\* END GENERATED CRASHES

NeverChargedTwice == \A i, j \in DOMAIN bank.charges : bank.charges[i] = bank.charges[j] => i = j
AllOrNothing == \A k \in DOMAIN workflows, s \in DOMAIN Plan :
  IsLive(workflows[k]) \/ (<<workflows[k].id, Plan[s]>> \in bank.done \ bank.undone <=> workflows[k].state = "completed")
IndexIsRight == byState = {<<workflows[k].state, workflows[k].id, k>> : k \in DOMAIN workflows}
EachEnds == \A k \in Keys : (k \in DOMAIN workflows) ~> (k \notin DOMAIN workflows)
=============================================================================
