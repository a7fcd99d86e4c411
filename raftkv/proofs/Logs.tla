-------------------------------- MODULE Logs --------------------------------
(***************************************************************************)
(* The lemmas from which `mpcal-build prove` derives `LogMatching`.        *)
(*                                                                         *)
(* The "log of a term" is the log of that term's only leader, without      *)
(* compaction.  It only grows.  Each server's log is a part of the log of  *)
(* its last entry's term, and each message a part of its own term's log.   *)
(***************************************************************************)
EXTENDS Elections

VARIABLES
  \* <<t, i, u>> if entry `i` in the log of term `t` has the term `u`. Each log begins with an entry 0 of term 0.
  termLogs,
  \* The entry that a leader has created, for each <<term, index>>.
  authored

DiskEnd(s) == Last(snapshot[s], log[s])
DiskTerm(s) == LastTerm(snapshot[s], log[s])
LogEnd(s) == DiskEnd(s) + Len(fresh[s])

\* The servers that create entries in this step, and the indices of those entries.
Appending == {s \in Servers : Len(fresh'[s]) # Len(fresh[s]) /\ Len(fresh'[s]) # 0}
NewIndices(s) == (LogEnd(s) + 1)..(DiskEnd(s) + Len(fresh'[s]))

Inherited(s) == {<<term'[s], x[2], x[3]>> : x \in {y \in termLogs : y[1] = DiskTerm(s) /\ y[2] <= DiskEnd(s)}}

LogsInit == ElectionsInit /\ termLogs = {<<0, 0, 0>>} /\ authored = <<>>

LogsNext ==
  /\ ElectionsNext
  /\ termLogs' = termLogs \cup UNION {Inherited(s) : s \in Winning}
                          \cup UNION {{<<term'[s], i, term'[s]>> : i \in NewIndices(s)} : s \in Appending}
  /\ authored' = IF Appending = {} THEN authored
                 ELSE LET s == CHOOSE s \in Appending : TRUE
                      IN authored @@ [key \in {term'[s]} \X NewIndices(s) |-> fresh'[s][key[2] - DiskEnd(s)]]

-----------------------------------------------------------------------------
OnlyLeadersReplicate ==
  /\ \A s \in Servers :
       /\ role[s] # Leader => fresh[s] = <<>> /\ DOMAIN next[s] = {}
       /\ s \notin DOMAIN next[s]
  /\ EachMessage(LAMBDA a, b, m : m.kind \in {AppendEntries, InstallSnapshot} => a # b /\ <<m.term, a>> \in winners)

TermLogsHaveLeaders == \A x \in termLogs : x[1] = 0 \/ WasWon(x[1])

\* A log with an entry of the term `u` is the same as the log of `u`, up to that entry.
TermLogsMatch ==
  wonOnce =>
    /\ \A <<t, i, u>> \in termLogs : \A <<other, j, w>> \in termLogs :
         /\ other = t /\ j = i => w = u
         /\ other = t /\ j <= i => <<u, j, w>> \in termLogs
         /\ other = u /\ j <= i => <<t, j, w>> \in termLogs

\* TRUE if the log of term `t` has an entry of term `u` at `index`, followed by entries with the terms of `entries`.
Follows(t, index, u, entries) ==
  /\ <<t, index, u>> \in termLogs
  /\ \A i \in 1..Len(entries) : <<t, index + i, entries[i].term>> \in termLogs

LeadersHoldTermLogs ==
  wonOnce => \A s \in Servers : role[s] = Leader =>
    /\ Follows(term[s], DiskEnd(s), DiskTerm(s), fresh[s])
    /\ \A x \in termLogs : x[1] = term[s] => x[2] <= LogEnd(s)

DisksFollowTermLogs == \A s \in Servers : Follows(DiskTerm(s), snapshot[s].from, snapshot[s].term, log[s])

MessagesFollowTermLogs ==
  EachMessage(LAMBDA a, b, m :
    /\ m.kind = AppendEntries => Follows(m.term, m.previous, m.previousTerm, m.entries)
    /\ m.kind = InstallSnapshot =>
         m.snapshot.from = m.snapshot.index /\ <<m.term, m.snapshot.from, m.snapshot.term>> \in termLogs)

AuthoredAreInTermLogs == \A <<t, i>> \in DOMAIN authored : <<t, i, t>> \in termLogs

\* TRUE if `entries`, which follow `index`, are as their leaders created them.
AreIntact(index, entries) ==
  \A i \in 1..Len(entries) :
    LET key == <<entries[i].term, index + i>> IN key \in DOMAIN authored /\ entries[i] = authored[key]

EntriesAreIntact ==
  wonOnce =>
    /\ \A s \in Servers : AreIntact(snapshot[s].from, log[s]) /\ AreIntact(DiskEnd(s), fresh[s])
    /\ EachMessage(LAMBDA a, b, m : m.kind = AppendEntries => AreIntact(m.previous, m.entries))
=============================================================================
