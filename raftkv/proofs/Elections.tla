------------------------------ MODULE Elections ------------------------------
(***************************************************************************)
(* The lemmas from which `mpcal-build prove` derives `ElectionSafety`.     *)
(*                                                                         *)
(* A server votes once in a term, a leader has the votes of a quorum, and  *)
(* any two quorums overlap because the voters never change.                *)
(***************************************************************************)
EXTENDS raftkv

\* The membership is fixed, and no disk is lost.
ASSUME Founders = NumServers /\ Operations \subseteq {MoveLeader} /\ Losses = 0

VARIABLES
  cast,     \* <<term, voter, candidate>> for each vote so far
  winners,  \* <<term, server>> for each election that was won
  electors, \* <<term, voter>> for each vote that the winner counted
  \* TRUE while no term has been won twice. A lemma that presumes this needs no argument about quorums.
  wonOnce

WasWon(t) == \E w \in winners : w[1] = t

\* The servers that vote in this step, and those that become the leader.
Voting == {s \in Servers : vote'[s] # Nobody /\ (vote'[s] # vote[s] \/ term'[s] # term[s])}
Winning == {s \in Servers : role'[s] # role[s] /\ role'[s] = Leader}

ElectionsInit == Init /\ cast = {} /\ winners = {} /\ electors = {} /\ wonOnce = TRUE

ElectionsNext ==
  /\ Next
  /\ cast' = cast \cup {<<term'[s], s, vote'[s]>> : s \in Voting}
  /\ winners' = winners \cup {<<term'[s], s>> : s \in Winning}
  /\ electors' = electors \cup UNION {{<<term'[s], v>> : v \in DOMAIN votes'[s]} : s \in Winning}
  /\ wonOnce' = (wonOnce /\ \A s \in Winning : ~WasWon(term'[s]))

\* TRUE if `P(sender, recipient, message)` holds for each message in the network.
EachMessage(P(_, _, _)) ==
  \A a, b \in Servers : LET link == network[b][a] IN \A i \in 1..Len(link) : P(a, b, link[i].message)

-----------------------------------------------------------------------------
NoDiskIsLost == losses = 0

\* Leaders still append configurations, to bind the members to their disks.
IsFixed(c) ==
  /\ c.voters = Servers
  /\ DOMAIN c.members = Servers
  /\ \A s \in Servers : ~c.members[s].promotes

AreFixed(entries) == \A i \in 1..Len(entries) : LET c == entries[i].change IN c # <<>> => IsFixed(c[1])

MembersAreFixed ==
  /\ \A s \in Servers :
       /\ identity[s] = NoIdentity => pc[s] = "start" /\ snapshot[s].configuration = NoConfiguration
       /\ identity[s] # NoIdentity => IsFixed(snapshot[s].configuration)
       /\ pc[s] # "start" => IsFixed(configuration[s]) /\ IsFixed(settled[s])
       /\ AreFixed(log[s]) /\ AreFixed(fresh[s])
  /\ EachMessage(LAMBDA a, b, m :
       /\ m.kind = AppendEntries => AreFixed(m.entries)
       /\ m.kind = InstallSnapshot => IsFixed(m.snapshot.configuration)
       /\ m.kind = Standing => b \in DOMAIN m.configuration.members)

\* This follows from `MembersAreFixed`. It shows the solver that a sole voter is the only server.
FirstAndLastVote == \A s \in Servers : pc[s] # "start" => {1, NumServers} \subseteq configuration[s].voters

TermsAreOrdered ==
  /\ \A s \in Servers : term[s] >= 0 /\ (role[s] = Candidate => ballot[s] >= term[s] /\ ballot[s] > 0)
  /\ EachMessage(LAMBDA a, b, m : m.from = a /\ m.term <= term[a])

OneVotePerTerm ==
  /\ \A s \in Servers : vote[s] # Nobody => <<term[s], s, vote[s]>> \in cast
  /\ \A <<t, v, c>> \in cast : v \in Servers /\ c # Nobody /\ t <= term[v] /\ (t = term[v] => vote[v] = c)
  /\ \A x, y \in cast : x[1] = y[1] /\ x[2] = y[2] => x[3] = y[3]

\* A candidate that is past its pre-vote.
Campaigns(s) == role[s] = Candidate /\ ballot[s] = term[s]

VotesWereCast ==
  /\ EachMessage(LAMBDA a, b, m : m.kind = Vote /\ m.granted /\ m.ballot = m.term => <<m.term, a, b>> \in cast)
  /\ \A s \in Servers : Campaigns(s) => \A v \in DOMAIN votes[s] : <<term[s], v, s>> \in cast

LeadersHaveWon ==
  /\ \A s \in Servers : role[s] = Leader => <<term[s], s>> \in winners
  /\ \A <<t, s>> \in winners : s \in Servers /\ 0 < t /\ t <= term[s] /\ (t = term[s] => ~Campaigns(s))
  /\ wonOnce => \A x, y \in winners : x[1] = y[1] => x[2] = y[2]

ElectorsHaveVoted == \A <<t, v>> \in electors : \E w \in winners : w[1] = t /\ <<t, v, w[2]>> \in cast

WinnersHadQuorums == \A w \in winners : IsQuorum({v \in Servers : <<w[1], v>> \in electors}, Servers)

NoTermIsWonTwice == wonOnce
=============================================================================
