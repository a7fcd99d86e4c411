------------------------------- MODULE Lemmas -------------------------------
(***************************************************************************)
(* The lemmas for `CommonLog`.  A corollary follows from the lemmas before *)
(* it in the same state.  It and an action property state an argument      *)
(* once, which the solver would otherwise repeat for many steps or lemmas. *)
(***************************************************************************)
EXTENDS History

\* The contract of the binary search in `Raft`.
WithinRequires(base, entries, low, high, limit) == low >= high \/ (base.from <= low /\ high <= Last(base, entries))
WithinEnsures(base, entries, low, high, limit, result) == low <= high => result \in low..high
WithinDecreases(base, entries, low, high, limit) == high - low

\* TRUE if `P(recipient, message)` holds for each message that was ever sent.
EachMessage(P(_, _)) == \A k \in 1..Len(sent) : \A to \in DOMAIN sent[k] : P(to, sent[k][to].message)

-----------------------------------------------------------------------------
\* Shapes and bounds.

MessagesHaveFields ==
  EachMessage(LAMBDA to, m :
    /\ m.kind = RequestVote => {"ballot", "inSpite", "last", "lastTerm"} \subseteq DOMAIN m
    /\ m.kind = Vote => {"ballot", "granted"} \subseteq DOMAIN m
    /\ m.kind = AppendEntries => {"previous", "previousTerm", "entries", "commit", "round", "held"} \subseteq DOMAIN m
    /\ m.kind = Appended => {"fits", "round", "index"} \subseteq DOMAIN m
    /\ m.kind = InstallSnapshot => {"round", "snapshot"} \subseteq DOMAIN m
    /\ m.kind = Forward => "batch" \in DOMAIN m
    /\ m.kind = Propose => "order" \in DOMAIN m
    /\ m.kind = Committed => {"index", "requests"} \subseteq DOMAIN m
    /\ m.kind = Standing => "configuration" \in DOMAIN m)

RolesHaveTheirState ==
  \A s \in Servers :
    LET peers == {p \in DOMAIN configuration[s].members : p # s /\ role[s] = Leader}
    IN /\ DOMAIN next[s] = peers /\ DOMAIN match[s] = peers /\ DOMAIN heard[s] = peers /\ DOMAIN resent[s] = peers
       /\ role[s] = Candidate => DOMAIN votes[s] \subseteq DOMAIN configuration[s].members
       /\ role[s] = Leader => configuration[s].voters # {}
       /\ round[s] >= 0 /\ \A p \in DOMAIN resent[s] : resent[s][p] >= 0
       /\ \A i \in 1..Len(reads[s]) : {"from", "requests"} \subseteq DOMAIN reads[s][i]
       /\ role[s] # Leader => fresh[s] = <<>> /\ \A i \in 1..Len(reads[s]) : reads[s][i].round = 0

\* A leader may commit and apply entries that only its followers have on disk, so `commit` can exceed `DiskEnd`.
IndicesAreOrdered ==
  \A s \in Servers :
    /\ 0 <= snapshot[s].from /\ snapshot[s].from <= snapshot[s].index /\ snapshot[s].index <= DiskEnd(s)
    /\ snapshot[s].index <= applied[s] /\ applied[s] <= commit[s] /\ commit[s] <= LogEnd(s)
    /\ \A p \in DOMAIN next[s] : next[s][p] <= LogEnd(s) + 1
    /\ \A p \in DOMAIN match[s] : match[s][p] <= LogEnd(s)

TermsAreOrdered ==
  /\ \A s \in Servers : term[s] >= 0 /\ (role[s] = Candidate => ballot[s] >= term[s] /\ ballot[s] > 0)
  /\ EachMessage(LAMBDA to, m : m.from \in Servers /\ m.term <= term[m.from])

-----------------------------------------------------------------------------
\* Elections. A server votes once in a term. `TermsAreWonOnce` in `Quorums` shows that a term has one leader.

\* TRUE for a candidate that is past its pre-vote.
Campaigns(s) == role[s] = Candidate /\ ballot[s] = term[s]
Won(s, t) == t \in DOMAIN winner /\ winner[t] = s

OneVotePerTerm ==
  /\ \A s \in Servers : vote[s] # Nobody => <<term[s], s, vote[s]>> \in cast
  /\ \A <<t, v, c>> \in cast :
       v \in Servers /\ c \in Servers /\ t <= term[v] /\ t <= term[c] /\ (t = term[v] => vote[v] = c)
  /\ \A x, y \in cast : x[1] = y[1] /\ x[2] = y[2] => x[3] = y[3]

VotesWereCast ==
  /\ EachMessage(LAMBDA to, m : m.kind = Vote /\ m.granted /\ m.ballot = m.term => <<m.term, m.from, to>> \in cast)
  /\ \A s \in Servers : Campaigns(s) => \A v \in DOMAIN votes[s] : <<term[s], v, s>> \in cast

OnlyWinnersLead ==
  /\ \A s \in Servers : role[s] = Leader => Won(s, term[s])
  /\ \A t \in DOMAIN winner :
       LET s == winner[t] IN s \in Servers /\ 0 < t /\ t <= term[s] /\ (t = term[s] => ~Campaigns(s))
  /\ EachMessage(LAMBDA to, m :
       /\ m.kind \in {AppendEntries, InstallSnapshot} => m.from # to /\ Won(m.from, m.term))

ElectorsHaveVoted == \A <<t, v>> \in electors : t \in DOMAIN winner /\ <<t, v, winner[t]>> \in cast

-----------------------------------------------------------------------------
\* Log matching. A disk is a prefix of the log of its last entry's term, and a message is a slice of the log of its own
\* term. Nothing relies on the order of messages, so pipelining needs no lemma.

End(t) == Reached(ends, t)

TermLogsAreBounded ==
  /\ DOMAIN ends = DOMAIN winner
  /\ \A <<t, i, u>> \in termLogs : Has(t, 0, 0)
  /\ \A <<t, i, u>> \in termLogs : i \in 0..End(t) /\ u \in 0..t /\ (t # 0 => t \in DOMAIN winner)

\* A log with an entry of the term `u` is the same as the log of `u`, up to that entry.
TermLogsMatch ==
  \A <<t, i, u>> \in termLogs : \A <<other, j, w>> \in termLogs :
    /\ other = t /\ j = i => w = u
    /\ other = t /\ j <= i => Has(u, j, w)
    /\ other = u /\ j <= i => Has(t, j, w)

\* TRUE if the log of term `t` has an entry of term `u` at `index`, followed by entries with the terms of `entries`.
Follows(t, index, u, entries) ==
  /\ Has(t, index, u)
  /\ \A i \in 1..Len(entries) : Has(t, index + i, entries[i].term)

LeadersHoldTermLogs ==
  \A s \in Servers : role[s] = Leader => End(term[s]) = LogEnd(s) /\ Follows(term[s], DiskEnd(s), DiskTerm(s), fresh[s])

LeadersHaveEntries ==
  \A s \in Servers :
    /\ role[s] = Leader => Has(term[s], first[s], term[s]) /\ Has(term[s], LogEnd(s), term[s]) /\ LogEnd(s) > 0
    /\ Campaigns(s) => DiskTerm(s) < term[s]

DisksFollowTermLogs ==
  \A s \in Servers : DiskTerm(s) <= term[s] /\ Follows(DiskTerm(s), snapshot[s].from, snapshot[s].term, log[s])

\* A corollary.
LeadersFollowTermLogs ==
  \A s \in Servers :
    /\ Has(DiskTerm(s), DiskEnd(s), DiskTerm(s))
    /\ \A <<t, i, u>> \in termLogs : t = DiskTerm(s) /\ i <= DiskEnd(s) => Has(LogTerm(s), i, u)
    /\ role[s] = Leader => LogTerm(s) = term[s]
    /\ role[s] = Leader => Follows(term[s], snapshot[s].from, snapshot[s].term, log[s])
    /\ role[s] = Leader => \A <<t, i, u>> \in termLogs : t = term[s] /\ i <= DiskEnd(s) => Has(DiskTerm(s), i, u)

MessagesFollowTermLogs ==
  EachMessage(LAMBDA to, m :
    /\ m.kind = AppendEntries => Follows(m.term, m.previous, m.previousTerm, m.entries)
    /\ m.kind = InstallSnapshot => m.snapshot.from = m.snapshot.index /\ Has(m.term, m.snapshot.from, m.snapshot.term))

\* Subscripts that change in each step that sends or appends.
Sends == Len(sent)
Appends == <<Sends, [s \in Servers |-> Len(fresh[s])]>>

\* Only a leader appends, and only at the end of its term's log.
TermLogsGrowAtTheEnd ==
  [][\A s \in Appending :
       /\ role'[s] = Leader /\ NewEnd(s) > LogEnd(s) /\ term'[s] > 0
       /\ s \notin Winning => role[s] = Leader /\ term'[s] = term[s]
       /\ End(term'[s]) <= LogEnd(s)]_Appends

-----------------------------------------------------------------------------
\* Leader completeness. Unless an entry is lost, it stays on each disk that has acknowledged it, and is on the disk of
\* each candidate that gets such a disk's vote. It is thus lost only if a quorum has left its term without storing it.

Acknowledges(s, t, n) == \A i \in 1..n : Has(t, i, t) => <<s, t, i>> \in stored

\* The hint in a rejection becomes `next`. It may lie beyond the leader's log only if its round is -1.
ResponsesAreTrue ==
  /\ \A <<s, t, i>> \in stored : s \in Servers /\ t <= term[s] /\ i > 0 /\ Has(t, i, t)
  /\ \A s \in Servers : \A p \in DOMAIN match[s] : Acknowledges(p, term[s], match[s][p])
  /\ EachMessage(LAMBDA to, m : m.kind = Appended =>
       /\ m.fits => Acknowledges(m.from, m.term, m.index)
       /\ m.fits \/ m.round >= 0 => m.index <= End(m.term))

\* TRUE if the log that ends with the entry `last` has the entry <<t, i>>.
Includes(last, t, i) == i <= last[2] /\ Has(last[1], i, t)

WinnersInherit ==
  /\ DOMAIN platform = DOMAIN winner
  /\ \A u \in DOMAIN platform : platform[u][1] < u /\ Has(u, platform[u][2], platform[u][1])
  /\ \A <<u, i, t>> \in termLogs : t < u => Includes(platform[u], t, i)

\* TRUE if the winner of `u`, a term after `t`, had no entry of a term after `t`.
Succeeds(u, t) == platform[u][1] <= t /\ t < u

NextTerm(t) == LET later == {u \in DOMAIN winner : u > t} IN CHOOSE u \in later : \A other \in later : u <= other

OldTermsHaveSuccessors ==
  [][\A s \in Appending : IsSuperseded(term'[s]) => Succeeds(NextTerm(term'[s]), term'[s])]_Appends

LaterLogsKeepEntries ==
  \A <<t, i, w>> \in termLogs : w = t /\ <<t, i>> \notin lost => \A u \in DOMAIN winner : t < u => Has(u, i, t)

\* A corollary.
NewerDisksKeepEntries ==
  \A s \in Servers : \A <<t, i, w>> \in termLogs : w = t /\ <<t, i>> \notin lost /\ t < DiskTerm(s) => IsOnDisk(s, t, i)

DisksKeepStored == \A <<s, t, i>> \in stored : <<t, i>> \notin lost => IsOnDisk(s, t, i)

VoteRequestsAreTrue ==
  EachMessage(LAMBDA to, m :
    m.kind = RequestVote /\ m.ballot = m.term /\ m.term = term[m.from] /\ Campaigns(m.from) =>
      m.last = DiskEnd(m.from) /\ m.lastTerm = DiskTerm(m.from))

CandidatesCoverVoters ==
  \A c \in Servers : Campaigns(c) =>
    \A <<v, t, i>> \in stored : <<term[c], v, c>> \in cast /\ t < term[c] /\ <<t, i>> \notin lost => IsOnDisk(c, t, i)

LostEntriesAreBarred ==
  \A <<t, i>> \in lost :
    \E u \in DOMAIN winner :
      Succeeds(u, t) /\ ~Has(u, i, t) /\ \A v \in Servers : <<u, v>> \in electors => <<v, t, i>> \notin stored

-----------------------------------------------------------------------------
\* Commits. Each commit index, in a server, a message, a mark or a snapshot, names a prefix of the common log that was
\* committed by its holder's term. No leader that the holder obeys can replace that prefix.

CommitsAreInTheTerm ==
  [][\A s \in Committing :
       /\ role[s] = Leader /\ term'[s] = term[s]
       /\ commit'[s] \in (commit[s] + 1)..LogEnd(s)
       /\ Has(term[s], commit'[s], term[s])]_commit

DecisionsCoverCommon ==
  /\ Len(decision) = Len(common)
  /\ \A i \in 1..Len(decision) :
       LET t == decision[i].term
       IN /\ i <= decision[i].index /\ Has(t, decision[i].index, t)
          /\ Has(t, i, common[i].term)
          /\ \A j \in 1..i : decision[j].term <= t

DecisionsAreNotLost == \A i \in 1..Len(decision) : <<decision[i].term, decision[i].index>> \notin lost

\* Three corollaries.
LaterLogsExtendCommon ==
  \A u \in DOMAIN winner : \A i \in 1..Len(common) : decision[i].term <= u => Has(u, i, common[i].term)

CommonIsOneLog == \A i \in 1..Len(common) : \A j \in 1..i : Has(common[i].term, j, common[j].term)

KeptEntriesFollowCommon ==
  \A <<t, n, w>> \in termLogs :
    w = t /\ <<t, n>> \notin lost => \A i \in 1..Len(common) : i <= n => Has(t, i, common[i].term)

CommitsExtendCommon ==
  [][\A s \in Committing : \A i \in 1..commit'[s] : Has(term[s], i, common'[i].term)]_commit

\* TRUE if the first `n` entries of the common log were committed in the term `t` or before.
IsCommitted(n, t) == n <= Len(common) /\ \A i \in 1..n : decision[i].term <= t

CommitsAreCommon == \A s \in Servers : IsCommitted(commit[s], term[s])

DisksHoldCommitted ==
  \A s \in Servers : \A i \in 1..commit[s] : i <= DiskEnd(s) => Has(DiskTerm(s), i, common[i].term)

SentCommitsAreCommon ==
  EachMessage(LAMBDA to, m :
    /\ m.kind = AppendEntries => IsCommitted(m.commit, m.term)
    /\ m.kind = Committed => IsCommitted(m.index, m.term)
    /\ m.kind = InstallSnapshot => IsCommitted(m.snapshot.index, m.term))

\* TRUE if those of `entries`, which follow `index`, that end by `last` have the terms of the common log.
MatchCommon(index, entries, last) ==
  \A i \in 1..Len(entries) : index + i <= last => entries[i].term = common[index + i].term

\* A corollary.
CommittedTermsMatch ==
  /\ \A s \in Servers :
       /\ \A u \in DOMAIN winner : u >= term[s] /\ commit[s] > 0 => Has(u, commit[s], common[commit[s]].term)
       /\ snapshot[s].from > 0 => snapshot[s].term = common[snapshot[s].from].term
       /\ MatchCommon(snapshot[s].from, log[s], commit[s])
       /\ MatchCommon(DiskEnd(s), fresh[s], commit[s])
  /\ EachMessage(LAMBDA to, m :
       /\ m.kind = AppendEntries /\ to \in Servers /\ m.term >= term[to] => MatchCommon(m.previous, m.entries, commit[to])
       /\ m.kind = InstallSnapshot /\ m.snapshot.index > 0 => m.snapshot.term = common[m.snapshot.index].term)

MarksAreCommon ==
  \A s \in Servers : \A written \in marks[s] :
    /\ IsCommitted(written.index, term[s])
    /\ written.index > 0 => written.term = common[written.index].term

-----------------------------------------------------------------------------
\* Contents. The lemmas above compare only the terms of entries, because a term and an index determine the rest.

\* TRUE if `entries`, which follow `index`, are as their leaders created them.
AreIntact(index, entries) ==
  \A i \in 1..Len(entries) :
    LET key == <<entries[i].term, index + i>> IN key \in DOMAIN authored /\ entries[i] = authored[key]

EntriesAreIntact ==
  /\ \A <<t, i>> \in DOMAIN authored : i <= End(t)
  /\ AreIntact(0, common)
  /\ \A s \in Servers : AreIntact(snapshot[s].from, log[s])
  /\ \A s \in Servers : AreIntact(DiskEnd(s), fresh[s])
  /\ EachMessage(LAMBDA to, m : m.kind = AppendEntries => AreIntact(m.previous, m.entries))

\* TRUE if the state machine `m` has been given exactly the first `n` entries of the common log, in order.
HasApplied(m, n) == m.inOrder /\ Len(m.history) = n /\ \A i \in 1..n : m.history[i] = common[i]

SnapshotsAreCommon ==
  /\ \A s \in Servers : HasApplied(snapshot[s].machine, snapshot[s].index)
  /\ EachMessage(LAMBDA to, m : m.kind = InstallSnapshot => HasApplied(m.snapshot.machine, m.snapshot.index))
=============================================================================
