-------------------------------- MODULE store --------------------------------
(***************************************************************************)
(* The state machine of a key-value store, independent of how servers      *)
(* agree on its commands.                                                  *)
(*                                                                         *)
(* A command is a transaction, as in etcd: if all its conditions hold, one *)
(* list of actions is applied, and otherwise another.  Each command that   *)
(* changes keys creates a new revision.  The changes of each revision are  *)
(* retained for watches and for reads of past revisions, until they are    *)
(* compacted.                                                              *)
(*                                                                         *)
(* Client sessions deduplicate retries, so a command is applied at most    *)
(* once.                                                                   *)
(*                                                                         *)
(* Operators that recurse over a sequence split it in halves, so that no   *)
(* command is long enough to exhaust the stack.                            *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  \* The byte strings, which serve as keys and values.
  \* @rust: Bytes;
  Blob,
  \* A placeholder that no client can write, and that precedes all other byte strings. It is the value of an absent key,
  \* and the end of a range without an upper bound.
  \* @type: BLOB;
  NoBlob,
  \* The restriction of a function to the keys in a half-open range. It is a constant because TLA+ has no order on
  \* model values.
  \* @type: (BLOB -> $content, BLOB, BLOB) => (BLOB -> $content);
  Between(_, _, _),
  \* The sum of the sizes of some contents. It is a constant because TLA+ can only add them up by deep recursion.
  \* @type: (BLOB -> $content) => Int;
  TotalSize(_),
  History,  \* the history limit of a new store
  Sessions  \* the minimum number of client sessions that are retained

ASSUME History >= 0 /\ Sessions > 0

Nobody == 0

\* The value of a limit that is not enforced, and of an expected version or grant that is not checked.
Unchecked == -1

\* The content of a key: its value, its version (the number of writes since its creation), the revisions of its creation
\* and last modification, its lease, or 0 for none, and the bytes that it counts towards the quota. An absent key has
\* version 0.
\* @typeAlias: content = { value: BLOB, version: Int, created: Int, modified: Int, lease: Int, size: Int };
\* @type: $content;
Absent == [value |-> NoBlob, version |-> 0, created |-> 0, modified |-> 0, lease |-> 0, size |-> 0]
\* @type: BLOB -> $content;
Nothing == [key \in {} |-> Absent]

Lookup(keys, key) == IF key \in DOMAIN keys THEN keys[key] ELSE Absent

\* The keys in the half-open range from `from` to `to`, or the single key `from` if the two are equal.
Selected(keys, from, to) ==
  IF from = to
  THEN LET content == Lookup(keys, from) IN IF content.version = 0 THEN Nothing ELSE from :> content
  ELSE Between(keys, from, to)

\* Actions.
Put == "put"                 \* writes a key
Delete == "delete"           \* deletes a range of keys
Get == "get"
Nest == "nest"               \* runs one of the command's nested transactions
Require == "require"         \* fails unless a past revision can be read, which the client then does by itself
Grant == "grant"             \* creates a lease; its keys are deleted when it ends
Renew == "renew"
Revoke == "revoke"
Expire == "expire"           \* revokes a lease, unless it was renewed or granted again in the meantime
Compact == "compact"         \* discards the history before a revision
SetMeta == "set-meta"        \* writes an entry of `meta`, if it has the expected version
DeleteMeta == "delete-meta"  \* deletes an entry of `meta`, if it has the expected version
Configure == "configure"     \* sets the history limit and the quota

\* The reasons for which a command is not applied. `Evicted` marks a command that was applied, but whose results the
\* session table has discarded.
None == "none"
LeaseNotFound == "lease-not-found"
LeaseExists == "lease-exists"
KeyNotFound == "key-not-found"
Compacted == "compacted"
FutureRevision == "future-revision"
NoSpace == "no-space"
Conflict == "conflict"
Stale == "stale"
Refused == "refused"
Evicted == "evicted"

\* The entry of `meta` whose presence stops all commands that need space.
NoSpaceAlarm == "alarm/nospace"

\* A revision: the changes of each of its actions, in order, and the size of the contents that they replaced.
\* @typeAlias: change = { before: $content, after: $content };
\* @typeAlias: delta = { steps: Seq(BLOB -> $change), size: Int };
\* @type: $delta;
NoDelta == [steps |-> <<>>, size |-> 0]

\* The store. `keys` holds the existing keys, and `meta` the replicated data that is not a key. Entry i of `history`
\* holds revision `compacted + i`, and `boundary` holds revision `compacted` without the contents that it replaced.
\* `discarded` holds a few revisions up to `compacted`, for the watches that are running: a server may apply a revision
\* and its compaction before it notifies them.
\* `serial` numbers the grants of leases and the versions in `meta`. `live` is the size of the existing keys, and `past`
\* that of the history. At least `historyLimit` revisions are retained, unless a client compacts them.
\* @typeAlias: lease = { ttl: Int, renewals: Int, grant: Int, keys: Set(BLOB) };
\* @typeAlias: meta = { version: Int, value: BLOB };
\* @typeAlias: store =
\*   { keys: BLOB -> $content, leases: Int -> $lease, meta: Str -> $meta, serial: Int, compacted: Int,
\*     history: Seq($delta), boundary: $delta, discarded: Seq($delta), live: Int, past: Int, historyLimit: Int,
\*     quota: Int };
\* @type: $store;
NewStore ==
  [keys |-> Nothing,
   leases |-> [lease \in {} |-> [ttl |-> 0, renewals |-> 0, grant |-> 0, keys |-> {}]],
   meta |-> [name \in {} |-> [version |-> 0, value |-> NoBlob]],
   serial |-> 0,
   compacted |-> 1,
   history |-> <<>>,
   boundary |-> NoDelta,
   discarded |-> <<>>,
   live |-> 0,
   past |-> 0,
   historyLimit |-> History,
   quota |-> Unchecked]

Revision(store) == store.compacted + Len(store.history)
Size(store) == store.live + store.past

Middle(from, to) == (from + to) \div 2

-----------------------------------------------------------------------------
\* A condition compares one field of each key in a range with a byte string or a number.
IsBefore(a, b) == DOMAIN Between(a :> Absent, NoBlob, b) # {}

Compares(relation, isEqual, isLess) ==
  CASE relation = "equal" -> isEqual
    [] relation = "unequal" -> ~isEqual
    [] relation = "less" -> isLess
    [] relation = "greater" -> ~isLess /\ ~isEqual

Satisfies(content, condition) ==
  LET number == CASE condition.part = "version" -> content.version
                  [] condition.part = "created" -> content.created
                  [] condition.part = "modified" -> content.modified
                  [] condition.part = "lease" -> content.lease
  IN IF condition.part = "value"
     THEN /\ content.version > 0
          /\ Compares(condition.relation, content.value = condition.value, IsBefore(content.value, condition.value))
     ELSE Compares(condition.relation, number = condition.number, number < condition.number)

\* An empty range is compared like one absent key.
IsMet(keys, condition) ==
  LET found == Selected(keys, condition.from, condition.to)
  IN IF DOMAIN found = {} THEN Satisfies(Absent, condition)
     ELSE \A key \in DOMAIN found : Satisfies(found[key], condition)

\* @typeAlias: condition = { from: BLOB, to: BLOB, part: p, relation: r, value: BLOB, number: Int };
\* @type: (k, Seq($condition)) => Bool;
AreMet(keys, conditions) == \A i \in 1..Len(conditions) : IsMet(keys, conditions[i])

\* The keys on which the conditions of `command` depend. A command that revokes a lease unless that has keys in some
\* ranges depends only on the keys of the lease, however large the ranges are.
Compared(store, command) ==
  LET lease == command.then[1].lease
      Excludes(condition) == condition.part = "lease" /\ condition.relation = "unequal" /\ condition.number = lease
  IN IF /\ command.conditions # <<>> /\ Len(command.then) = 1 /\ command.then[1].op = Revoke /\ lease # 0
        /\ \A i \in 1..Len(command.conditions) : Excludes(command.conditions[i])
     THEN IF lease \in DOMAIN store.leases THEN [key \in store.leases[lease].keys |-> store.keys[key]] ELSE Nothing
     ELSE store.keys

\* The actions `from` to `to` of a list, with each nested transaction replaced by the branch that `met` selects.
RECURSIVE Flattened(_, _, _, _, _)
Flattened(nested, met, actions, from, to) ==
  IF from > to THEN <<>>
  ELSE IF from < to
  THEN Flattened(nested, met, actions, from, Middle(from, to))
       \o Flattened(nested, met, actions, Middle(from, to) + 1, to)
  ELSE LET action == actions[from]
       IN IF action.op = Nest
          THEN LET transaction == nested[action.index]
                   branch == IF met[action.index] THEN transaction.then ELSE transaction.otherwise
               IN Flattened(nested, met, branch, 1, Len(branch))
          ELSE <<action>>

-----------------------------------------------------------------------------
MetaVersion(store, name) == IF name \in DOMAIN store.meta THEN store.meta[name].version ELSE 0

\* The reason for which `action` cannot be applied to the store, or `None`.
Obstacle(store, action) ==
  CASE action.op = Put ->
         IF action.lease # 0 /\ action.lease \notin DOMAIN store.leases THEN LeaseNotFound
         ELSE IF (action.keepsValue \/ action.keepsLease) /\ action.key \notin DOMAIN store.keys THEN KeyNotFound
         ELSE None
    [] action.op = Require ->
         IF action.revision > Revision(store) THEN FutureRevision
         ELSE IF action.revision < store.compacted THEN Compacted ELSE None
    [] action.op = Compact ->
         IF action.revision > Revision(store) THEN FutureRevision
         ELSE IF action.revision <= store.compacted THEN Compacted ELSE None
    [] action.op = Grant -> IF action.lease \in DOMAIN store.leases THEN LeaseExists ELSE None
    [] action.op \in {Renew, Revoke} -> IF action.lease \in DOMAIN store.leases THEN None ELSE LeaseNotFound
    [] action.op = Expire ->
         IF action.lease \notin DOMAIN store.leases THEN LeaseNotFound
         ELSE IF /\ action.renewals = store.leases[action.lease].renewals
                 /\ action.grant = Unchecked \/ action.grant = store.leases[action.lease].grant
         THEN None ELSE Conflict
    [] action.op \in {SetMeta, DeleteMeta} ->
         IF action.version = Unchecked \/ action.version = MetaVersion(store, action.name) THEN None ELSE Conflict
    [] OTHER -> None

IsFull(store, size) ==
  NoSpaceAlarm \in DOMAIN store.meta \/ (store.quota # Unchecked /\ Size(store) + size > store.quota)

\* The reason for which none of `actions` is applied, or `None`. An action on leases or the history must be the only
\* action, so that no action can invalidate the precondition of another.
Failure(store, actions, guards, size) ==
  LET all == 1..Len(actions)
      IsFine(i) == Obstacle(store, actions[i]) = None
  IN IF \E i \in 1..Len(guards) : LET guard == guards[i] IN MetaVersion(store, guard.name) # guard.version
     THEN Stale
     ELSE IF Len(actions) > 1 /\ \E i \in all : actions[i].op \in {Grant, Renew, Revoke, Expire, Compact} THEN Refused
     ELSE IF IsFull(store, size) /\ \E i \in all : actions[i].op \in {Put, Grant} THEN NoSpace
     ELSE IF \A i \in all : IsFine(i) THEN None
     ELSE Obstacle(store, actions[CHOOSE i \in all : ~IsFine(i) /\ \A earlier \in 1..(i - 1) : IsFine(earlier)])

-----------------------------------------------------------------------------
\* The current contents of the keys that `action` reads or deletes.
Found(store, action) ==
  CASE action.op \in {Delete, Get} -> Selected(store.keys, action.from, action.to)
    [] action.op \in {Revoke, Expire} -> [key \in store.leases[action.lease].keys |-> store.keys[key]]
    [] OTHER -> Nothing

Written(action, before, revision) ==
  LET keepsValue == action.keepsValue /\ before.version > 0
  IN [value |-> IF keepsValue THEN before.value ELSE action.value,
      size |-> IF keepsValue THEN before.size ELSE action.size,
      lease |-> IF action.keepsLease THEN before.lease ELSE action.lease,
      version |-> before.version + 1,
      created |-> IF before.version = 0 THEN revision ELSE before.created,
      modified |-> revision]

\* The contents that `action` finds, their number and size, and its changes. For a put, `found` is empty unless it
\* reports the previous content. As one record they are evaluated before the store is updated, so the generated code can
\* update it in place.
Effect(store, action) ==
  IF action.op = Put
  THEN LET before == Lookup(store.keys, action.key)
       IN [found |-> IF action.reports /\ before.version > 0 THEN action.key :> before ELSE Nothing,
           count |-> IF before.version > 0 THEN 1 ELSE 0, size |-> before.size,
           changed |-> action.key :> [before |-> before, after |-> Written(action, before, Revision(store) + 1)]]
  ELSE LET found == Found(store, action)
       IN [found |-> found, count |-> Cardinality(DOMAIN found), size |-> TotalSize(found),
           changed |-> [key \in IF action.op = Get THEN {} ELSE DOMAIN found |-> [before |-> found[key], after |-> Absent]]]

Without(f, keys) == [key \in (DOMAIN f) \ keys |-> f[key]]

Detached(leases, effect) ==
  IF DOMAIN leases = {} THEN leases
  ELSE LET keys == DOMAIN effect.found
           concerned == {effect.found[key].lease : key \in keys} \ {0}
       IN [lease \in concerned |-> [leases[lease] EXCEPT !.keys = @ \ keys]] @@ leases

Moved(leases, key, from, to) ==
  LET detached == IF from = 0 THEN leases ELSE [leases EXCEPT ![from].keys = @ \ {key}]
  IN IF to = 0 THEN detached ELSE [detached EXCEPT ![to].keys = @ \cup {key}]

Stored(store, key, change) ==
  [store EXCEPT !.keys = (key :> change.after) @@ @,
                !.leases = IF change.before.lease = change.after.lease THEN @
                           ELSE Moved(@, key, change.before.lease, change.after.lease),
                !.live = @ + change.after.size - change.before.size]

\* A function in the generated code can keep a removed value in memory for a while, so large values are overwritten
\* first.
SmallContent == 1024

Removed(store, effect) ==
  LET keys == DOMAIN effect.found
      large == {key \in keys : effect.found[key].size > SmallContent}
  IN [store EXCEPT !.keys = Without([key \in large |-> Absent] @@ @, keys), !.live = @ - effect.size]

RECURSIVE HistorySize(_, _, _)
HistorySize(deltas, from, to) ==
  IF from = to THEN deltas[from].size
  ELSE HistorySize(deltas, from, Middle(from, to)) + HistorySize(deltas, Middle(from, to) + 1, to)

WithoutPast(step) == [key \in DOMAIN step |-> [before |-> Absent, after |-> step[key].after]]

\* The limits on the number and the size of the revisions in `discarded`.
MaxDiscarded == 4096
MaxDiscardedSize == 8388608

RECURSIVE Recent(_)
Recent(deltas) ==
  IF deltas = <<>> THEN deltas
  ELSE IF Len(deltas) > MaxDiscarded THEN Recent(SubSeq(deltas, Len(deltas) - MaxDiscarded + 1, Len(deltas)))
  ELSE IF HistorySize(deltas, 1, Len(deltas)) <= MaxDiscardedSize THEN deltas
  ELSE Recent(SubSeq(deltas, Middle(1, Len(deltas)) + 1, Len(deltas)))

\* Compacts the `count` oldest revisions of the history, at least one.
Forget(store, count, released) ==
  LET steps == IF released THEN <<>> ELSE store.history[count].steps
  IN [store EXCEPT !.compacted = @ + count,
                   !.boundary = [steps |-> [i \in 1..Len(steps) |-> WithoutPast(steps[i])], size |-> 0],
                   !.discarded = IF released \/ Len(store.history) - count > MaxDiscarded THEN <<>>
                                 ELSE Recent(@ \o SubSeq(store.history, 1, count)),
                   !.past = @ - HistorySize(store.history, 1, count),
                   !.history = SubSeq(@, count + 1, Len(@))]

\* The store after `action`.
Applied(store, action, effect, released) ==
  CASE action.op = Put -> Stored(store, action.key, effect.changed[action.key])
    [] action.op = Delete -> Removed([store EXCEPT !.leases = Detached(@, effect)], effect)
    [] action.op \in {Revoke, Expire} -> Removed([store EXCEPT !.leases = Without(@, {action.lease})], effect)
    [] action.op = Grant ->
         LET grant == IF released THEN 0 ELSE store.serial + 1
             lease == [ttl |-> action.ttl, renewals |-> 0, grant |-> grant, keys |-> {}]
         IN [store EXCEPT !.leases = (action.lease :> lease) @@ @, !.serial = IF released THEN @ ELSE grant]
    [] action.op = Renew -> [store EXCEPT !.leases[action.lease].renewals = @ + 1]
    [] action.op = Compact -> Forget(store, action.revision - store.compacted, released)
    [] action.op = SetMeta ->
         [store EXCEPT !.meta = (action.name :> [version |-> store.serial + 1, value |-> action.value]) @@ @,
                       !.serial = @ + 1]
    [] action.op = DeleteMeta -> [store EXCEPT !.meta = Without(@, {action.name})]
    [] action.op = Configure -> [store EXCEPT !.historyLimit = action.history, !.quota = action.quota]
    [] OTHER -> store

\* The revision `delta` with the changes of one more action. A `released` command has a single step, with each key's
\* content before the first action and after the last.
Extended(delta, effect, released) ==
  IF DOMAIN effect.changed = {} THEN delta
  ELSE IF released /\ delta.steps # <<>>
  THEN LET earlier == delta.steps[1]
           changed == effect.changed
           all == [key \in DOMAIN changed |->
                     IF key \in DOMAIN earlier THEN [earlier[key] EXCEPT !.after = changed[key].after]
                     ELSE changed[key]]
                  @@ earlier
       IN [steps |-> <<all>>, size |-> TotalSize([key \in DOMAIN all |-> all[key].before])]
  ELSE [steps |-> Append(delta.steps, effect.changed), size |-> delta.size + effect.size]

\* The result of an action: the number of keys that it found, and their previous contents if it reports them.
\* @typeAlias: actionResult = { count: Int, found: BLOB -> $content };
\* @type: $actionResult;
NoResult == [count |-> 0, found |-> Nothing]

\* Applies one action. `progress` holds the revision in the making, the results so far and their size.
Perform(store, progress, action, released) ==
  LET effect == Effect(store, action)
      reports == action.op = Get \/ (action.op \in {Put, Delete} /\ action.reports)
      result == IF action.op \in {Revoke, Expire} THEN NoResult
                ELSE [count |-> effect.count, found |-> IF reports THEN effect.found ELSE Nothing]
  IN [store |-> Applied(store, action, effect, released),
      progress |-> [delta |-> Extended(progress.delta, effect, released),
                    results |-> Append(progress.results, result),
                    size |-> IF reports THEN progress.size + effect.size ELSE progress.size]]

RECURSIVE PerformAll(_, _, _, _, _, _)
PerformAll(store, progress, actions, from, to, released) ==
  IF from > to THEN [store |-> store, progress |-> progress]
  ELSE IF from = to THEN Perform(store, progress, actions[from], released)
  ELSE LET half == PerformAll(store, progress, actions, from, Middle(from, to), released)
       IN PerformAll(half.store, half.progress, actions, Middle(from, to) + 1, to, released)

\* Trims the history in small batches, which costs less than one revision at a time and keeps each pause short.
Trimmed(store, released) ==
  LET excess == Len(store.history) - store.historyLimit
  IN IF excess > store.historyLimit \div 16 /\ store.historyLimit # Unchecked THEN Forget(store, excess, released)
     ELSE store

\* The empty command.
\*
\* - A command with `reads` set is read-only, and is served without a log entry.
\* - `nested` holds the transactions to which `Nest` actions refer. Each may refer only to earlier ones.
\* - `guards` lists entries of `meta` with the versions that they must have, whatever the conditions say.
\* - `size` is the number of bytes that the command takes, approximately.
\* - `released` marks a log entry that an earlier release wrote. Its effect must equal the conversion of the effect that
\*   it had in that release, because servers migrate snapshots of different positions in the log.
NoCommand ==
  [reads |-> FALSE, conditions |-> <<>>, then |-> <<>>, otherwise |-> <<>>, nested |-> <<>>, guards |-> <<>>,
   size |-> 0, released |-> FALSE]

\* The outcome of a command: `met` if its conditions held, and `nested` the same for each nested transaction, the reason
\* why it was not applied, the resulting revision, the result of each action, and the size of the results.
\* @typeAlias: outcome =
\*   { met: Bool, nested: Seq(Bool), failure: f, revision: Int, results: Seq($actionResult), size: Int };
\* @type: $outcome;
NoOutcome == [met |-> FALSE, nested |-> <<>>, failure |-> Refused, revision |-> 0, results |-> <<>>, size |-> 0]

\* Runs a command, and returns the new store and the command's outcome. All conditions and preconditions refer to the
\* store before the command.
Run(store, command) ==
  LET met == AreMet(Compared(store, command), command.conditions)
      nested == [i \in 1..Len(command.nested) |-> AreMet(store.keys, command.nested[i].conditions)]
      branch == IF met THEN command.then ELSE command.otherwise
      actions == IF command.nested = <<>> THEN branch ELSE Flattened(command.nested, nested, branch, 1, Len(branch))
      failure == Failure(store, actions, command.guards, command.size)
      done == PerformAll(store, [delta |-> NoDelta, results |-> <<>>, size |-> 0],
                         actions, 1, IF failure = None THEN Len(actions) ELSE 0, command.released)
      delta == done.progress.delta
      after == IF delta.steps = <<>> THEN done.store
               ELSE [done.store EXCEPT !.history = Append(@, delta), !.past = @ + delta.size]
      outcome == [met |-> met, nested |-> nested, revision |-> Revision(after), results |-> done.progress.results,
                  size |-> done.progress.size,
                  failure |-> IF command.released /\ failure # None THEN Refused ELSE failure]
  IN [store |-> Trimmed(after, command.released), outcome |-> outcome]

-----------------------------------------------------------------------------
\* The state machine: the store, and a session table with each client's last request number and outcome. The table has
\* two generations. When the younger one is full, the older one is evicted. `since` is the log index at which the
\* younger one began. A command applied before index `forgotten` may belong to an evicted session. `bulky` lists the
\* large outcomes from the oldest on, and `bulk` is the sum of their sizes.
NoSessions == [client \in {} |-> [number |-> 0, outcome |-> NoOutcome]]
\* @typeAlias: machine =
\*   { store: $store, younger: Int -> s, older: Int -> s, since: Int, forgotten: Int, bulky: Seq(b), bulk: Int };
\* @type: $machine;
NewMachine ==
  [store |-> NewStore, younger |-> NoSessions, older |-> NoSessions, since |-> 0, forgotten |-> 0, bulky |-> <<>>,
   bulk |-> 0]

Session(machine, client) ==
  CASE client \in DOMAIN machine.younger -> machine.younger[client]
    [] client \in DOMAIN machine.older -> machine.older[client]
    [] OTHER -> [number |-> 0, outcome |-> NoOutcome]

Remember(machine, index, client, session) ==
  IF client \in DOMAIN machine.younger \/ Cardinality(DOMAIN machine.younger) < Sessions
  THEN [machine EXCEPT !.younger = (client :> session) @@ @]
  ELSE [machine EXCEPT !.younger = client :> session, !.older = machine.younger, !.since = index,
                       !.forgotten = machine.since]

\* An outcome is large above `SmallOutcome` bytes. Large outcomes lose their results once they exceed `MaxBulk` bytes
\* together, but not during the next `Grace` log entries, within which the server sends its first reply.
SmallOutcome == 1024
MaxBulk == 16777216
Grace == 256

Stripped(sessions, client, number) ==
  IF client \in DOMAIN sessions /\ sessions[client].number = number
  THEN [sessions EXCEPT ![client].outcome = [NoOutcome EXCEPT !.failure = Evicted]]
  ELSE sessions

\* Discards the results of the oldest large outcome, if that is due.
Lightened(machine, index) ==
  IF machine.bulk > MaxBulk /\ Head(machine.bulky).index + Grace < index
  THEN LET largeOutcome == Head(machine.bulky)
       IN [machine EXCEPT !.bulky = Tail(@), !.bulk = @ - largeOutcome.size,
                          !.younger = Stripped(@, largeOutcome.client, largeOutcome.number),
                          !.older = Stripped(@, largeOutcome.client, largeOutcome.number)]
  ELSE machine

\* Accounts for an outcome of `size` bytes. Two outcomes can leave for each that arrives, so an excess shrinks.
Weighed(machine, index, request, size) ==
  LET lighter == Lightened(Lightened(machine, index), index)
  IN IF size <= SmallOutcome THEN lighter
     ELSE [lighter EXCEPT !.bulk = @ + size,
                          !.bulky = Append(@, [client |-> request.client, number |-> request.number, index |-> index,
                                               size |-> size])]

\* A request carries its client's sequence number and `seen`, a log index before which it cannot have been applied. If
\* `seen` is less than `forgotten`, the request may be a duplicate from an evicted session, so it is rejected.
NoRequest == [client |-> Nobody, number |-> 0, seen |-> 0, command |-> NoCommand]

IsDone(machine, request) == Session(machine, request.client).number >= request.number

\* Applies the request of log entry `index`, unless it is a no-op, a duplicate or possibly from an evicted session.
CarryOut(machine, index, request) ==
  IF request.client = Nobody \/ IsDone(machine, request) \/ request.seen < machine.forgotten THEN machine
  ELSE LET done == Run(machine.store, request.command)
           after == [machine EXCEPT !.store = done.store]
           weighed == Weighed(after, index, request, done.outcome.size)
       IN Remember(weighed, index, request.client, [number |-> request.number, outcome |-> done.outcome])

RECURSIVE CarryOutFrom(_, _, _, _)
CarryOutFrom(machine, index, entries, i) ==
  IF i > Len(entries) THEN machine
  ELSE CarryOutFrom(CarryOut(machine, index, entries[i].request), index + 1, entries, i + 1)

\* Applies `entries`, the first of which is log entry `index`.
CarryOutAll(machine, index, entries) == CarryOutFrom(machine, index, entries, 1)

-----------------------------------------------------------------------------
\* The rest of this module serves model checking.

\* The substitutes for the constants `Between` and `TotalSize`.
Listed == <<"none", "k", "l", "v">>
Place(key) == CHOOSE i \in 1..Len(Listed) : Listed[i] = ToString(key)
BetweenListed(f, from, to) ==
  [key \in {key \in DOMAIN f : Place(from) <= Place(key) /\ (to = NoBlob \/ Place(key) < Place(to))} |-> f[key]]

RECURSIVE TotalSizeRecursive(_)
TotalSizeRecursive(f) ==
  IF DOMAIN f = {} THEN 0
  ELSE LET size == CHOOSE size \in {f[key].size : key \in DOMAIN f} : \A key \in DOMAIN f : size <= f[key].size
           keys == {key \in DOMAIN f : f[key].size = size}
       IN size * Cardinality(keys) + TotalSizeRecursive(Without(f, keys))

DoAll(actions) == [NoCommand EXCEPT !.then = actions, !.size = 1]
Do(action) == [DoAll(<<action>>) EXCEPT !.reads = action.op = Get]
PutOf(key, value, lease) ==
  [op |-> Put, key |-> key, value |-> value, lease |-> lease, size |-> 1, keepsValue |-> FALSE, keepsLease |-> FALSE,
   reports |-> TRUE]

SwapOf(key, value) ==
  [DoAll(<<PutOf(key, key, 0)>>) EXCEPT
     !.conditions = <<[from |-> key, to |-> key, part |-> "value", relation |-> "equal", value |-> value,
                       number |-> 0]>>,
     !.otherwise = <<PutOf(key, value, 0)>>]

\* A command that changes `key` twice, the first time in a nested transaction.
NestOf(key, released) ==
  [DoAll(<<[op |-> Nest, index |-> 1], [op |-> Require, revision |-> 2], PutOf(key, key, 0)>>) EXCEPT
     !.released = released,
     !.nested = <<[conditions |-> <<[from |-> key, to |-> NoBlob, part |-> "lease", relation |-> "equal",
                                     value |-> NoBlob, number |-> 0]>>,
                   then |-> <<[op |-> Delete, from |-> key, to |-> NoBlob, reports |-> FALSE]>>,
                   otherwise |-> <<[PutOf(key, key, 0) EXCEPT !.keepsValue = TRUE, !.keepsLease = TRUE]>>]>>]

LeaseCommands(keys) ==
  {Do([op |-> Grant, lease |-> 1, ttl |-> 1]), Do([op |-> Renew, lease |-> 1]), Do([op |-> Revoke, lease |-> 1]),
   Do([op |-> Expire, lease |-> 1, renewals |-> 0, grant |-> 1]),
   DoAll(<<[op |-> Revoke, lease |-> 1], [op |-> Revoke, lease |-> 1]>>)}
    \cup {Do(PutOf(key, key, 1)) : key \in keys}

QuotaCommands(values) ==
  {Do([op |-> Configure, history |-> Unchecked, quota |-> 2]),
   [DoAll(<<>>) EXCEPT !.guards = <<[name |-> NoSpaceAlarm, version |-> 1]>>],
   Do([op |-> DeleteMeta, name |-> NoSpaceAlarm, version |-> Unchecked])}
    \cup {Do([op |-> SetMeta, name |-> NoSpaceAlarm, version |-> 0, value |-> value]) : value \in values}

\* The commands of one kind. `Swap` is a compare-and-swap, and the other kinds are named after their main action.
Swap == "swap"

Workload(kind, keys, values) ==
  CASE kind = Put -> {Do(PutOf(key, value, 0)) : key \in keys, value \in values}
    [] kind = Get -> {Do([op |-> Get, from |-> key, to |-> key]) : key \in keys}
    [] kind = Delete -> {Do([op |-> Delete, from |-> key, to |-> key, reports |-> TRUE]) : key \in keys}
    [] kind = Swap -> {SwapOf(key, value) : key \in keys, value \in values}
    [] kind = Nest -> {NestOf(key, released) : key \in keys, released \in BOOLEAN}
    [] kind = Grant -> LeaseCommands(keys)
    [] kind = Compact -> {Do([op |-> Compact, revision |-> revision]) : revision \in 1..3}
    [] kind = Configure -> QuotaCommands(values)

RECURSIVE AllSteps(_)
AllSteps(deltas) == IF deltas = <<>> THEN <<>> ELSE Head(deltas).steps \o AllSteps(Tail(deltas))

RECURSIVE ReplacedSize(_)
ReplacedSize(steps) ==
  IF steps = <<>> THEN 0
  ELSE TotalSize([key \in DOMAIN Head(steps) |-> Head(steps)[key].before]) + ReplacedSize(Tail(steps))

\* The store's internal consistency: keys and leases refer to each other, each change in the history leads to a later
\* change or to the key's current content, and the sizes add up.
IsSound(store) ==
  LET past == AllSteps(store.history)
      steps == AllSteps(store.discarded) \o past
  IN /\ \A key \in DOMAIN store.keys :
          LET lease == store.keys[key].lease
          IN lease # 0 => lease \in DOMAIN store.leases /\ key \in store.leases[lease].keys
     /\ \A lease \in DOMAIN store.leases :
          /\ \A key \in store.leases[lease].keys : store.keys[key].lease = lease
          /\ store.leases[lease].grant <= store.serial
     /\ \A i \in 1..Len(steps) : \A key \in DOMAIN steps[i] :
          LET later == {j \in (i + 1)..Len(steps) : key \in DOMAIN steps[j]}
          IN steps[i][key].after = IF later = {} THEN Lookup(store.keys, key)
                                   ELSE steps[CHOOSE j \in later : \A other \in later : j <= other][key].before
     /\ store.live = TotalSize(store.keys)
     /\ store.past = ReplacedSize(past)

\* The effect of one command is small beside the store, and one revision has few steps. Each entry is applied once,
\* however the entries are batched.
\* @small: effect, steps, entries;
==============================================================================
