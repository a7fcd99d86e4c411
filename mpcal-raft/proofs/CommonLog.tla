------------------------------ MODULE CommonLog ------------------------------
(***************************************************************************)
(* The theorem that a committed entry survives.                            *)
(***************************************************************************)
EXTENDS Quorums

\* Every batch given to `ApplyAll` is the next slice of the common log, also in a machine that comes from a snapshot.
BatchesAreNextSlices == \A s \in Servers : HasApplied(machine[s], applied[s])

\* TRUE if entry `i` of the common log is in the snapshot, on the disk or among the unstable entries of `s`.
HoldsCommon(s, i) ==
  /\ i <= snapshot[s].from => snapshot[s].machine.history[i] = common[i]
  /\ i \in (snapshot[s].from + 1)..DiskEnd(s) => log[s][i - snapshot[s].from] = common[i]
  /\ i > DiskEnd(s) => i <= LogEnd(s) /\ fresh[s][i - DiskEnd(s)] = common[i]

\* Each entry that a server takes for committed is in the common log, where it is recorded for that term or before.
CommittedEntriesAreCommon ==
  \A s \in Servers : IsCommitted(commit[s], term[s]) /\ \A i \in 1..commit[s] : HoldsCommon(s, i)

\* A leader has each entry that was committed in its term or an earlier one. It may lack one of a later term, because a
\* delayed vote can elect the leader of an old term.
LaterLeadersHaveCommitted ==
  \A s \in Servers : role[s] = Leader => \A i \in 1..Len(common) : decision[i].term <= term[s] => HoldsCommon(s, i)

ElectionSafety == \A a, b \in Servers : role[a] = Leader /\ role[b] = Leader /\ term[a] = term[b] => a = b

\* Two disks with entries of the same index and term have the same entries before them.
LogMatching ==
  \A a, b \in Servers :
    LET shared == (Max(snapshot[a].from, snapshot[b].from) + 1)..Min(DiskEnd(a), DiskEnd(b))
        At(s, i) == log[s][i - snapshot[s].from]
    IN \A i, j \in shared : j <= i /\ At(a, i).term = At(b, i).term => At(a, j) = At(b, j)

\* The sample for the constant `Batches`.
Submission(number, isRead, size) == [request |-> Request(number, isRead), forwards |-> TRUE, end |-> size]
SampleBatches ==
  {<<Submission(1, FALSE, 1)>>, <<Submission(2, FALSE, 1), Submission(3, FALSE, 5)>>, <<Submission(4, TRUE, 0)>>}
=============================================================================
