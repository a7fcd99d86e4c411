------------------------------- MODULE Quorums -------------------------------
(***************************************************************************)
(* The lemmas about configurations.  If each of two logs has the anchor of *)
(* the other, their voters differ by at most one server, and their quorums *)
(* overlap.  An anchor is committed, so later leaders have it.             *)
(***************************************************************************)
EXTENDS Lemmas

Setting(t, i) == setting[<<t, i>>]
Tip(s) == <<LogTerm(s), LogEnd(s)>>
AreAdjacent(one, other) == \A a, b \in (one \ other) \cup (other \ one) : a = b

-----------------------------------------------------------------------------
\* The settings along a log.

EntriesHaveSettings ==
  /\ \A <<t, i, u>> \in termLogs : <<u, i>> \in DOMAIN setting
  /\ \A <<t, i>> \in DOMAIN setting :
       LET c == Setting(t, i)
       IN /\ Has(t, i, t)
          /\ 0 <= c.anchor /\ c.anchor <= c.era /\ c.era <= c.index /\ c.index <= i
          /\ Has(t, c.index, c.term)
          /\ Has(t, c.era, c.eraTerm)
          /\ Has(t, c.anchor, c.eraTerm)
          /\ c.era > 0 => c.anchor < c.era
          /\ c.era = 0 => c.voters = Founding

SettingsFollowLogs ==
  \A <<t, i>> \in DOMAIN setting : \A <<other, j, u>> \in termLogs : other = t /\ j <= i =>
    LET new == Setting(t, i)
        old == Setting(u, j)
    IN /\ old.index <= new.index
       /\ new.index <= j => old.index = new.index
       /\ new.era <= j => old.era = new.era /\ old.voters = new.voters
       /\ j < new.era => old.era <= new.anchor

AnchorsAreCommitted ==
  \A key \in DOMAIN setting :
    LET c == setting[key]
    IN /\ IsCommitted(c.anchor, c.eraTerm)
       /\ c.anchor > 0 => common[c.anchor].term = c.eraTerm

ErasChangeOneVoter ==
  \A key \in DOMAIN setting : LET c == setting[key] IN AreAdjacent(c.voters, Setting(c.eraTerm, c.anchor).voters)

-----------------------------------------------------------------------------
\* The servers' configurations. A server that joins, or learns that it is not a member, may have no voters. It then
\* cannot win an election.

Describes(c, t, i) ==
  /\ c.index = Setting(t, i).index
  /\ c.voters \subseteq Setting(t, i).voters
  /\ c.voters # {} => Setting(t, i).voters \subseteq c.voters
  /\ c.voters \subseteq DOMAIN c.members

AreDescribed(index, entries) ==
  \A k \in 1..Len(entries) :
    /\ Setting(entries[k].term, index + k).index = index + k => IsChange(entries[k])
    /\ IsChange(entries[k]) =>
         entries[k].change[1].index = index + k /\ Describes(entries[k].change[1], entries[k].term, index + k)

ChangesAreSettings ==
  /\ \A s \in Servers : AreDescribed(snapshot[s].from, log[s]) /\ AreDescribed(DiskEnd(s), fresh[s])
  /\ EachMessage(LAMBDA to, m : m.kind = AppendEntries => AreDescribed(m.previous, m.entries))

IsDescribed(base) == Describes(base.configuration, base.term, base.from)

SnapshotsHaveSettings ==
  /\ \A s \in Servers : IsDescribed(snapshot[s])
  /\ EachMessage(LAMBDA to, m : m.kind = InstallSnapshot => IsDescribed(m.snapshot))

ServersHaveSettings == \A s \in Servers : Describes(configuration[s], LogTerm(s), LogEnd(s))

\* TRUE if the setting at each of `entries` is that of the last change, or else that of the entry <<t, index>> before them.
HoldTheirSettings(t, index, entries) ==
  \A k \in 1..Len(entries) :
    LET c == Setting(entries[k].term, index + k)
    IN /\ c.index <= index + k /\ Setting(t, index).index <= c.index
       /\ c.index <= index => Setting(t, index).index = c.index /\ Setting(t, index).voters = c.voters
       /\ c.index > index => IsChange(entries[c.index - index])
       /\ \A j \in 1..k : IsChange(entries[j]) =>
            /\ index + j <= c.index
            /\ index + j >= c.index => Describes(entries[j].change[1], entries[k].term, index + k)

\* Four corollaries.
LogsHoldTheirSettings ==
  /\ \A s \in Servers : HoldTheirSettings(snapshot[s].term, snapshot[s].from, log[s])
  /\ \A s \in Servers : HoldTheirSettings(DiskTerm(s), DiskEnd(s), fresh[s])
  /\ EachMessage(LAMBDA to, m : m.kind = AppendEntries => HoldTheirSettings(m.previousTerm, m.previous, m.entries))

ConfigurationsAreInLogs ==
  \A s \in Servers :
    /\ Tip(s) \in DOMAIN setting /\ configuration[s].index <= LogEnd(s)
    /\ role[s] = Leader => configuration[s].voters = Setting(term[s], LogEnd(s)).voters

\* Two logs, each named by its last entry, are close if each has the other's anchor.
HasAnchor(last, key) == Includes(last, setting[key].eraTerm, setting[key].anchor)
AreClose(one, other) == HasAnchor(one, other) /\ HasAnchor(other, one)

CloseLogsShareAnEra ==
  \A p, q \in DOMAIN setting :
    AreClose(p, q) /\ setting[p].anchor <= setting[q].anchor /\ setting[q].anchor < setting[p].era =>
      /\ setting[p].eraTerm = setting[q].eraTerm
      /\ setting[p].era = setting[q].era

CloseLogsHaveAdjacentVoters ==
  \A p, q \in DOMAIN setting :
    AreClose(p, q) /\ setting[p].anchor <= setting[q].anchor => AreAdjacent(setting[p].voters, setting[q].voters)

ChangesWait ==
  [][\A s \in Appending :
       /\ Reconfigures(s) => NewEnd(s) = LogEnd(s) + 1 /\ configuration'[s].index = NewEnd(s)
       /\ Reconfigures(s) /\ s \notin Winning =>
            /\ commit'[s] \in configuration[s].index..LogEnd(s) /\ commit'[s] >= first[s]
            /\ Has(term[s], commit'[s], term[s])
            /\ AreAdjacent(configuration'[s].voters, configuration[s].voters)]_Appends

-----------------------------------------------------------------------------
\* Quorums.

Electors(u) == {v \in Servers : <<u, v>> \in electors}
Holders(acknowledgements, t, i) == {v \in Servers : <<v, t, i>> \in acknowledgements}
DecisionTip(i) == <<decision[i].term, decision[i].last>>

WinnersHadQuorums == \A u \in DOMAIN winner : IsQuorum(Electors(u), setting[platform[u]].voters)

DecisionsFollowAnchors ==
  \A i \in 1..Len(decision) :
    /\ DecisionTip(i) \in DOMAIN setting /\ decision[i].index <= decision[i].last
    /\ setting[DecisionTip(i)].anchor < i
    /\ IsCommitted(decision[i].index, decision[i].term)

DecisionsAreChosen ==
  \A i \in 1..Len(decision) :
    IsQuorum(Holders(stored, decision[i].term, decision[i].index), setting[DecisionTip(i)].voters)

\* Corollaries: the pairs of logs whose quorums must overlap are close.
LaterLogsHaveAnchors ==
  \A key \in DOMAIN setting :
    /\ setting[key].eraTerm <= key[1]
    /\ \A u \in DOMAIN winner : setting[key].eraTerm <= u => Has(u, setting[key].anchor, setting[key].eraTerm)

SuccessorsAreClose ==
  \A key \in DOMAIN setting : \A <<t, n, w>> \in termLogs :
    t = key[1] /\ w = t /\ t > 0 /\ n <= key[2] =>
      \A rival \in DOMAIN setting : rival[1] <= t /\ ~Includes(rival, t, n) => HasAnchor(key, rival)

Missing(s) == {i \in 1..Len(common) : ~IsInLog(s, common[i].term, i)}
FirstMissing(s) == CHOOSE i \in Missing(s) : \A j \in Missing(s) : i <= j

\* TRUE if quorums of the voters at the entries `p` and `q` share a server, provided that those voters are adjacent.
Overlap(one, p, other, q) ==
  IsQuorum(one, setting[p].voters) /\ IsQuorum(other, setting[q].voters)
    /\ AreAdjacent(setting[p].voters, setting[q].voters) => one \cap other # {}

FirstMissingIsClose ==
  \A s \in Servers : \A i \in Missing(s) :
    (\A j \in 1..(i - 1) : IsInLog(s, common[j].term, j)) =>
      /\ ~IsInLog(s, decision[i].term, decision[i].index)
      /\ AreClose(Tip(s), DecisionTip(i))

WinnersHaveQuorums ==
  [][\A s \in Winning :
       /\ LogTerm(s) < term'[s]
       /\ \A <<v, t, i>> \in stored : v \in DOMAIN votes'[s] /\ t < term'[s] /\ <<t, i>> \notin lost => IsInLog(s, t, i)
       /\ IsQuorum(DOMAIN votes'[s], setting[Tip(s)].voters)
       /\ \A i \in 1..Len(decision) :
            Overlap(DOMAIN votes'[s], Tip(s), Holders(stored, decision[i].term, decision[i].index), DecisionTip(i))
       /\ term'[s] \in DOMAIN winner => Overlap(DOMAIN votes'[s], Tip(s), Electors(term'[s]), platform[term'[s]])]_Sends

WinnersHaveCloseDecisions ==
  [][\A s \in Winning : \A i \in 1..Len(decision) :
       decision[i].term < term'[s] /\ AreClose(Tip(s), DecisionTip(i)) =>
         IsInLog(s, decision[i].term, decision[i].index)]_Sends

\* The leader that committed the first missing entry had an earlier anchor, which the winner therefore has.
WinnersMissOnlyLaterEntries ==
  [][\A s \in Winning : Missing(s) # {} => decision[FirstMissing(s)].term >= term'[s]]_Sends

WinnersHaveCommitted ==
  [][\A s \in Winning : \A i \in 1..Len(common) : decision[i].term < term'[s] => IsInLog(s, common[i].term, i)]_Sends

RivalsAreClose == [][\A s \in Winning : term'[s] \in DOMAIN winner => AreClose(Tip(s), platform[term'[s]])]_Sends

TermsAreWonOnce == [][\A s \in Winning : term'[s] \notin DOMAIN winner]_Sends

NewHolders(s) == Holders(stored', term[s], commit'[s])
LeaderTip(s) == <<term[s], LogEnd(s)>>

MatchesAreHolders ==
  [][\A s \in Committing :
       \A p \in DOMAIN match[s] : match[s][p] >= commit'[s] => p \in Servers /\ <<p, term[s], commit'[s]>> \in stored]_commit

CommitsHaveQuorums == [][\A s \in Committing : IsQuorum(NewHolders(s), configuration[s].voters)]_commit

CommitsAreChosen ==
  [][\A s \in Committing :
       /\ IsQuorum(NewHolders(s), setting[LeaderTip(s)].voters)
       /\ \A u \in DOMAIN winner :
            /\ Overlap(NewHolders(s), LeaderTip(s), Electors(u), platform[u])
            /\ Succeeds(u, term[s]) /\ ~Has(u, commit'[s], term[s]) => AreClose(LeaderTip(s), platform[u])]_commit

CommitsAreNotLost == [][\A s \in Committing : <<term[s], commit'[s]>> \notin lost]_commit
=============================================================================
