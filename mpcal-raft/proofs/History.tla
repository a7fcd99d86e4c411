------------------------------- MODULE History -------------------------------
(***************************************************************************)
(* The ghost variables of the proof.  The "log of a term" is the log of    *)
(* that term's leader, with its unstable entries and without compaction.   *)
(* An entry is identified by its term and its index.                       *)
(***************************************************************************)
EXTENDS AnyMachine

VARIABLES
  \* The common log: the entries that leaders have committed. It only grows.
  common,
  \* For each entry of `common`, the least `term` in which it was committed, with that leader's commit `index` and
  \* `last` index at the time.
  decision,
  cast,      \* <<term, voter, candidate>> for each vote
  winner,    \* the leader of each term that has had one
  platform,  \* the last entry <<t, i>> with which each winner was elected
  setting,   \* the configuration in effect at each entry <<t, i>>; see `FirstSetting`
  electors,  \* <<term, voter>> for each vote that the winner counted
  termLogs,  \* <<t, i, u>> if entry `i` in the log of term `t` has the term `u`; entry 0 has the term 0
  ends,      \* the last index in the log of each term
  authored,  \* the contents of each entry <<t, i>>
  stored,    \* <<s, t, i>> if `s` has acknowledged the entry <<t, i>> in the term `t`
  lost       \* the entries <<t, i>> that the log of a later term lacks

DiskEnd(s) == Last(snapshot[s], log[s])
DiskTerm(s) == LastTerm(snapshot[s], log[s])
LogEnd(s) == DiskEnd(s) + Len(fresh[s])
LogTerm(s) == IF fresh[s] = <<>> THEN DiskTerm(s) ELSE term[s]

Has(t, i, u) == <<t, i, u>> \in termLogs
IsOnDisk(s, t, i) == i <= DiskEnd(s) /\ Has(DiskTerm(s), i, t)
IsInLog(s, t, i) == i <= LogEnd(s) /\ Has(LogTerm(s), i, t)

\* Each of these sets holds the server that takes the step, or is empty. A leader that is the only voter can step down
\* and win again in one step.
Voting == {s \in Servers : vote'[s] # vote[s] /\ vote'[s] # Nobody}
            \cup {s \in Servers : term'[s] # term[s] /\ vote'[s] # Nobody}
Winning == {s \in Servers : role'[s] # role[s] /\ role'[s] = Leader}
             \cup {s \in Servers : term'[s] # term[s] /\ role'[s] = Leader}
Appending == Winning \cup {s \in Servers : Len(fresh'[s]) # Len(fresh[s]) /\ Len(fresh'[s]) # 0}
Committing == {s \in Servers : commit'[s] # commit[s] /\ role'[s] = Leader}

\* Returns `New(s)` for the only server in `acting`, or else `old`.
Updated(old, acting, New(_)) == IF acting = {} THEN old ELSE New(CHOOSE s \in acting : TRUE)

NewDiskEnd(s) == Last(snapshot[s], log'[s])
NewEnd(s) == NewDiskEnd(s) + Len(fresh'[s])
NewIndices(s) == (LogEnd(s) + 1)..NewEnd(s)
Inherited(s) == {<<term'[s], x[2], x[3]>> : x \in {y \in termLogs : y[1] = LogTerm(s) /\ y[2] <= LogEnd(s)}}
Omitted(s) ==
  {<<x[1], x[2]>> : x \in {y \in termLogs : y[1] = y[3] /\ y[1] < term'[s] /\ ~IsInLog(s, y[1], y[2])}}
IsSuperseded(t) == \E u \in DOMAIN winner : u > t

\* A setting describes the configuration in the entry <<term, index>>. Each configuration begins an "era", except one in
\* a leader's first entry, which keeps the voters. The current era began at <<eraTerm, era>>. Its "anchor", the entry
\* <<eraTerm, anchor>>, is the last that its leader had committed by then.
FirstSetting == [term |-> 0, index |-> 0, voters |-> Founding, eraTerm |-> 0, era |-> 0, anchor |-> 0]

Reconfigures(s) == configuration'[s].index # configuration[s].index

NewSetting(s) ==
  LET old == setting[<<LogTerm(s), LogEnd(s)>>]
  IN IF ~Reconfigures(s) THEN old
     ELSE IF s \in Winning THEN [old EXCEPT !.term = term'[s], !.index = LogEnd(s) + 1]
     ELSE [term |-> term[s], index |-> LogEnd(s) + 1, voters |-> configuration'[s].voters,
           eraTerm |-> term[s], era |-> LogEnd(s) + 1, anchor |-> commit'[s]]

Acknowledged(s, t, n) == {<<s, t, i>> : i \in {j \in 1..n : Has(t, j, t)}}

\* A step that sends an acknowledgement sends nothing after it.
NewlyAcknowledged ==
  IF Len(sent') = Len(sent) THEN {}
  ELSE LET envelopes == sent'[Len(sent')]
           Message(to) == envelopes[to].message
       IN UNION {Acknowledged(Message(to).from, Message(to).term, Message(to).index) :
                   to \in {peer \in DOMAIN envelopes : Message(peer).kind = Appended /\ Message(peer).fits}}

HistoryInit ==
  /\ Init
  /\ common = <<>> /\ decision = <<>> /\ cast = {} /\ winner = NoneReached /\ electors = {}
  /\ termLogs = {<<0, 0, 0>>} /\ ends = NoneReached /\ authored = <<>> /\ stored = {} /\ lost = {}
  /\ platform = <<>> /\ setting = (<<0, 0>> :> FirstSetting)

HistoryNext ==
  /\ AnyStep
  /\ common' = Updated(common, Committing, LAMBDA s :
                 common \o Entries(snapshot[s], log[s] \o fresh[s], Len(common) + 1, commit'[s]))
  /\ decision' = Updated(decision, Committing, LAMBDA s :
                   [i \in 1..Max(Len(decision), commit'[s]) |->
                      IF i <= Len(decision) /\ (i > commit'[s] \/ decision[i].term <= term[s]) THEN decision[i]
                      ELSE [term |-> term[s], index |-> commit'[s], last |-> LogEnd(s)]])
  /\ cast' = cast \cup {<<term'[s], s, vote'[s]>> : s \in Voting}
  /\ winner' = Updated(winner, Winning, LAMBDA s : winner @@ (term'[s] :> s))
  /\ platform' = Updated(platform, Winning, LAMBDA s : platform @@ (term'[s] :> <<LogTerm(s), LogEnd(s)>>))
  /\ setting' = Updated(setting, Appending, LAMBDA s : [key \in {term'[s]} \X NewIndices(s) |-> NewSetting(s)] @@ setting)
  /\ electors' = electors \cup UNION {{<<term'[s], v>> : v \in DOMAIN votes'[s]} : s \in Winning}
  /\ termLogs' = termLogs \cup UNION {Inherited(s) : s \in Winning}
                          \cup UNION {{<<term'[s], i, term'[s]>> : i \in NewIndices(s)} : s \in Appending}
  /\ ends' = Updated(ends, Appending, LAMBDA s : (term'[s] :> NewEnd(s)) @@ ends)
  /\ authored' = Updated(authored, Appending, LAMBDA s :
                   authored @@ [key \in {term'[s]} \X NewIndices(s) |-> fresh'[s][key[2] - NewDiskEnd(s)]])
  /\ stored' = stored \cup NewlyAcknowledged
                      \cup UNION {Acknowledged(s, term[s], NewDiskEnd(s)) : s \in Committing}
  /\ lost' = lost \cup UNION {Omitted(s) : s \in Winning}
                  \cup UNION {{term'[s]} \X NewIndices(s) : s \in {v \in Appending : IsSuperseded(term'[v])}}
=============================================================================
