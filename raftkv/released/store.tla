-------------------------------- MODULE store --------------------------------
(***************************************************************************)
(* What commands do to a key-value store: a state machine, without         *)
(* anything of how servers agree on the commands.                          *)
(*                                                                         *)
(* A command is a transaction, as in etcd: if all of its conditions are    *)
(* met, one list of actions is carried out, otherwise another one.  Each   *)
(* command that changes keys makes a new revision.  What it has changed is *)
(* kept for some time, for those who watch or ask for the past.            *)
(*                                                                         *)
(* A command takes effect once, even if its client sends it again.         *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  \* The part of a function whose arguments are at or after one string, and before another.
  \* @type: (Str -> $content, Str, Str) => (Str -> $content);
  Between(_, _, _),
  History,  \* how many revisions are kept at least
  Sessions  \* how many clients are remembered at least

ASSUME History >= 0 /\ Sessions > 0

Nobody == 0

\* What a key has: its value, how often it was written since it was absent, the revisions in which that began and in
\* which it was written last, and the lease that it depends on, or 0.
\* @typeAlias: content = { value: Str, version: Int, created: Int, modified: Int, lease: Int };
Absent == [value |-> "", version |-> 0, created |-> 0, modified |-> 0, lease |-> 0]
Nothing == [key \in {} |-> Absent]
NoChanges == [key \in {} |-> [before |-> Absent, after |-> Absent]]

Lookup(keys, key) == IF key \in DOMAIN keys THEN keys[key] ELSE Absent

\* Actions.
Put == "put"          \* gives a key a value
Delete == "delete"    \* makes keys absent
Get == "get"
Grant == "grant"      \* makes a lease; its keys are deleted with it
Renew == "renew"
Revoke == "revoke"
Expire == "expire"    \* revokes a lease that was not renewed in the meantime
Compact == "compact"  \* forgets how it was before a revision

\* The keys at or after one and before another; those from a key to itself are that key.
Selected(keys, from, to) ==
  IF from = to
  THEN LET content == Lookup(keys, from) IN IF content.version = 0 THEN Nothing ELSE from :> content
  ELSE Between(keys, from, to)

\* The state. `keys` has those that are not absent. Entry i of the history has what was changed by revision `compacted + i`.
\* @typeAlias: lease = { ttl: Int, renewals: Int, keys: Set(Str) };
\* @typeAlias: change = { before: $content, after: $content };
\* @typeAlias: store =
\*   { keys: Str -> $content, leases: Int -> $lease, compacted: Int, history: Seq(Str -> $change) };
\* @type: $store;
NewStore ==
  [keys |-> Nothing,
   leases |-> [lease \in {} |-> [ttl |-> 0, renewals |-> 0, keys |-> {}]],
   compacted |-> 1,
   history |-> <<>>]

Revision(store) == store.compacted + Len(store.history)

\* Conditions compare a part of what a key has with a value, or with a number.
IsBefore(a, b) == DOMAIN Between(a :> Absent, "", b) # {}

Compares(relation, isEqual, isLess) ==
  CASE relation = "equal" -> isEqual
    [] relation = "unequal" -> ~isEqual
    [] relation = "less" -> isLess
    [] relation = "greater" -> ~isLess /\ ~isEqual

IsMet(keys, condition) ==
  LET content == Lookup(keys, condition.key)
      number == CASE condition.part = "version" -> content.version
                  [] condition.part = "created" -> content.created
                  [] condition.part = "modified" -> content.modified
                  [] condition.part = "lease" -> content.lease
  IN IF condition.part = "value"
     THEN /\ content.version > 0
          /\ Compares(condition.relation, content.value = condition.value, IsBefore(content.value, condition.value))
     ELSE Compares(condition.relation, number = condition.number, number < condition.number)

\* Whether leases and history are as an action needs them.
IsPossible(store, action) ==
  CASE action.op = Put -> action.lease = 0 \/ action.lease \in DOMAIN store.leases
    [] action.op = Grant -> action.lease \notin DOMAIN store.leases
    [] action.op \in {Renew, Revoke} -> action.lease \in DOMAIN store.leases
    [] action.op = Expire ->
         action.lease \in DOMAIN store.leases /\ store.leases[action.lease].renewals = action.renewals
    [] action.op = Compact -> action.revision > store.compacted /\ action.revision <= Revision(store)
    [] OTHER -> TRUE

\* The same for all actions of a command, of which otherwise none is carried out. What changes leases or the history is alone,
\* so that no action can take from another one what it needs.
ArePossible(store, actions) ==
  \A i \in 1..Len(actions) :
    IsPossible(store, actions[i]) /\ (Len(actions) = 1 \/ actions[i].op \in {Put, Delete, Get})

\* What an action finds of the keys that it reads or changes.
Found(store, action) ==
  CASE action.op = Put -> Selected(store.keys, action.key, action.key)
    [] action.op \in {Delete, Get} -> Selected(store.keys, action.from, action.to)
    [] action.op \in {Revoke, Expire} -> [key \in store.leases[action.lease].keys |-> store.keys[key]]
    [] OTHER -> Nothing

\* What it writes.
Written(action, found, revision) ==
  LET before == Lookup(found, action.key)
  IN CASE action.op = Put ->
            action.key :> [value |-> action.value, version |-> before.version + 1,
                           created |-> IF before.version = 0 THEN revision ELSE before.created,
                           modified |-> revision, lease |-> action.lease]
       [] action.op \in {Delete, Revoke, Expire} -> [key \in DOMAIN found |-> Absent]
       [] OTHER -> Nothing

\* The keys after an action: it either gives keys values, or makes keys absent.
Updated(keys, action, written) ==
  IF action.op = Put THEN written @@ keys ELSE [key \in (DOMAIN keys) \ (DOMAIN written) |-> keys[key]]

\* Which keys depend on each lease.
Attached(leases, found, written) ==
  LET keys == DOMAIN written
      concerned == ({Lookup(found, key).lease : key \in keys} \cup {written[key].lease : key \in keys}) \ {0}
  IN IF DOMAIN leases = {} \/ concerned = {} THEN leases
     ELSE [lease \in concerned |->
             [leases[lease] EXCEPT !.keys = (@ \ keys) \cup {key \in keys : written[key].lease = lease}]]
          @@ leases

Leases(leases, action) ==
  CASE action.op = Grant -> (action.lease :> [ttl |-> action.ttl, renewals |-> 0, keys |-> {}]) @@ leases
    [] action.op = Renew -> [leases EXCEPT ![action.lease].renewals = @ + 1]
    [] action.op \in {Revoke, Expire} -> [lease \in (DOMAIN leases) \ {action.lease} |-> leases[lease]]
    [] OTHER -> leases

Forget(store, revision) ==
  [store EXCEPT !.compacted = revision,
                !.history = SubSeq(@, revision - store.compacted + 1, Len(@))]

\* One action after the other. Of each key the changes have what it had before the first, and what it has after the last.
RECURSIVE Perform(_, _, _, _, _)
Perform(store, actions, revision, changes, results) ==
  IF actions = <<>> THEN [store |-> store, changes |-> changes, results |-> results]
  ELSE LET action == Head(actions)
           found == Found(store, action)
           written == Written(action, found, revision)
           changed == [key \in DOMAIN written |->
                         [before |-> IF key \in DOMAIN changes THEN changes[key].before ELSE Lookup(found, key),
                          after |-> written[key]]]
           leases == Leases(Attached(store.leases, found, written), action)
           after == [store EXCEPT !.keys = Updated(@, action, written), !.leases = leases]
           \* Nobody asks what a lease takes with it. As `found` is always needed, the store can be changed in place.
           told == IF DOMAIN found = {} \/ action.op \in {Revoke, Expire} THEN Nothing ELSE found
       IN Perform(IF action.op = Compact THEN Forget(after, action.revision) ELSE after, Tail(actions), revision,
                  changed @@ changes, Append(results, told))

\* A command that only reads says so, and is not put into any log.
NoCommand == [reads |-> FALSE, conditions |-> <<>>, then |-> <<>>, otherwise |-> <<>>]
Do(action) == [NoCommand EXCEPT !.reads = action.op = Get, !.then = <<action>>]

\* The store after a command, and its outcome: whether the conditions were met, whether the actions were possible, the
\* revision, and what each action has found.
\* @typeAlias: outcome = { met: Bool, possible: Bool, revision: Int, results: Seq(Str -> $content) };
\* @type: $outcome;
NoOutcome == [met |-> FALSE, possible |-> FALSE, revision |-> 0, results |-> <<>>]

Run(store, command) ==
  LET met == \A i \in 1..Len(command.conditions) : IsMet(store.keys, command.conditions[i])
      actions == IF met THEN command.then ELSE command.otherwise
      possible == ArePossible(store, actions)
      next == Revision(store) + 1
      done == Perform(store, IF possible THEN actions ELSE <<>>, next, NoChanges, <<>>)
      after == IF DOMAIN done.changes = {} THEN done.store
               ELSE [done.store EXCEPT !.history = Append(@, done.changes)]
      revision == Revision(after)
      \* Some at a time: that takes less than one after the other, and is soon done.
      isLong == Len(after.history) > History + History \div 16
  IN [store |-> IF isLong THEN Forget(after, revision - History) ELSE after,
      outcome |-> [met |-> met, possible |-> possible, revision |-> revision, results |-> done.results]]

\* What commands have made: the store, and of each client the last command with its outcome. There are two generations of
\* clients; when the younger one is full, the older one is forgotten. What was carried out before `forgotten` may have been
\* by a client that nobody remembers.
NoSessions == [client \in {} |-> [number |-> 0, outcome |-> NoOutcome]]
NewMachine ==
  [store |-> NewStore, younger |-> NoSessions, older |-> NoSessions, since |-> 0, forgotten |-> 0]

Session(machine, client) ==
  CASE client \in DOMAIN machine.younger -> machine.younger[client]
    [] client \in DOMAIN machine.older -> machine.older[client]
    [] OTHER -> [number |-> 0, outcome |-> NoOutcome]

Remember(machine, index, client, session) ==
  IF client \in DOMAIN machine.younger \/ Cardinality(DOMAIN machine.younger) < Sessions
  THEN [machine EXCEPT !.younger = (client :> session) @@ @]
  ELSE [machine EXCEPT !.younger = client :> session, !.older = machine.younger, !.since = index,
                       !.forgotten = machine.since]

\* A request has its number among those of its client, and the last entry that the client has seen the effect of: it was not
\* carried out before that. If its client may have been forgotten since, nobody knows whether it was, and it is refused.
NoRequest == [client |-> Nobody, number |-> 0, seen |-> 0, command |-> NoCommand]

IsDone(machine, request) == Session(machine, request.client).number >= request.number

CarryOut(machine, index, request) ==
  IF request.client = Nobody \/ IsDone(machine, request) \/ request.seen < machine.forgotten THEN machine
  ELSE LET done == Run(machine.store, request.command)
           after == [machine EXCEPT !.store = done.store]
       IN Remember(after, index, request.client, [number |-> request.number, outcome |-> done.outcome])

RECURSIVE CarryOutAll(_, _, _)
CarryOutAll(machine, index, entries) ==
  IF entries = <<>> THEN machine
  ELSE CarryOutAll(CarryOut(machine, index, Head(entries).request), index + 1, Tail(entries))

\* One command concerns few leases. Each entry is applied once, however the entries are batched.
\* @small: concerned, entries;
==============================================================================
