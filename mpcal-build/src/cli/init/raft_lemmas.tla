----------------------------- MODULE raft_lemmas ----------------------------
\* A proof of `Agreement` for any number of servers, terms, lost messages and crashes.
\* Check it with `mpcal-build prove --crashes raft_lemmas.tla`.
\*
\* A term has at most one entry. A later entry repeats its value, unless a quorum has left the term without storing it.
\* A decision needs a quorum that did store it, and any two quorums overlap.
EXTENDS raft

ASSUME NumServers > 0

\* Ghost variables record what the servers forget. They do not affect the model.
VARIABLES
  ballots,   \* the votes that each server has cast, as <<term, candidate>>
  entries,   \* all entries that have existed
  stored,    \* the terms of the entries that each server has stored
  chosen     \* the entry with which each value was first decided

Entry(t, value) == [term |-> t, value |-> value]
IsChosen(value) == value = None \/ \E e \in chosen : e.value = value
IsCandidate(s, t) == term[s] = t /\ s \in votes[s]

\* TRUE if `s` campaigns as `c`, or if its newest message to `c` is a vote in its current term.
VotesFor(s, c) ==
  \/ s = c /\ s \in votes[s]
  \/ /\ s \in DOMAIN network[c]
     /\ LET m == network[c][s][Len(network[c][s])] IN m.kind = "vote" /\ m.term = term[s]

GhostInit ==
  /\ Init
  /\ ballots = [s \in Servers |-> {}]
  /\ entries = {Entry(0, None)}
  /\ stored = [s \in Servers |-> {0}]
  /\ chosen = {}

GhostNext ==
  /\ Next
  /\ ballots' = [s \in Servers |-> ballots[s] \cup ({term'[s]} \X {c \in Servers : VotesFor(s, c)'})]
  /\ entries' = entries \cup {entry'[s] : s \in {r \in Servers : entry'[r] # entry[r]}}
  /\ stored' = [s \in Servers |-> IF entry'[s] = entry[s] THEN stored[s] ELSE stored[s] \cup {entry'[s].term}]
  /\ chosen' = chosen \cup {entry[s] : s \in {r \in Servers : decided'[r] # decided[r] /\ ~IsChosen(decided'[r])}}

-----------------------------------------------------------------------------
\* The messages and the servers' variables agree with the history.

ValidMessages ==
  \A to \in Servers : \A from \in DOMAIN network[to] :
    /\ from \in Servers
    /\ network[to][from] # <<>>
    /\ \A i \in DOMAIN network[to][from] :
         LET m == network[to][from][i]
         IN /\ m.from = from
            /\ m.kind = "campaign" => m.term <= term[from] /\ m.entryTerm <= entry[from].term
            /\ m.kind = "vote" => <<m.term, to>> \in ballots[from]
            /\ m.kind = "append" => Entry(m.term, m.value) \in entries
            /\ m.kind = "ack" => m.term \in stored[from]
            /\ m.kind = "decided" => IsChosen(m.value)

ValidEntries ==
  \A s \in Servers :
    /\ entry[s] \in entries
    /\ entry[s].term \in 0..term[s]
    /\ entry[s].term \in stored[s]
    /\ \A t \in stored[s] : t <= entry[s].term

ValidVotes ==
  \A c \in Servers : \A s \in votes[c] :
    s \in Servers /\ <<term[c], c>> \in ballots[s] /\ c \in votes[c] /\ entry[c].term < term[c]

ValidAcks == \A c \in Servers : \A s \in acks[c] : s \in Servers /\ term[c] \in stored[s] /\ entry[c].term = term[c]

ValidDecisions ==
  /\ \A s \in Servers : IsChosen(decided[s])
  /\ \A value \in replies : IsChosen(value)
  /\ \A e \in chosen : e \in entries /\ e.value # None /\ e.term > 0

ValidValues ==
  /\ \A s \in Servers : proposal[s] \in Values \cup {None}
  /\ \A e \in entries : e.value = None \/ (e.value \in Values /\ e.term > 0)

-----------------------------------------------------------------------------
\* A term has at most one entry.

VotesOnce ==
  \A s \in Servers : \A <<t, c>> \in ballots[s] :
    /\ c \in Servers /\ t <= term[c]
    /\ t < term[s] \/ (t = term[s] /\ hasVoted[s])
    /\ \A d \in Servers : <<t, d>> \in ballots[s] => d = c

\* The servers whose vote in term `t` went to a campaign that is over.
Spent(t) == {s \in Servers : \E c \in Servers : <<t, c>> \in ballots[s] /\ ~IsCandidate(c, t)}

EntriesSpendVotes == \A e \in entries : e.term > 0 => IsQuorum(Spent(e.term))

OneEntryPerTerm == \A e, f \in entries : e.term = f.term => e.value = f.value

-----------------------------------------------------------------------------
\* Later terms keep a decided value.

\* A candidate's entry is at least as new as those that its voters had.
CandidatesAreCurrent ==
  \A s \in Servers : \A <<t, c>> \in ballots[s] : \A earlier \in stored[s] : earlier < t => earlier <= entry[c].term

\* The servers that will never store the entry of term `t`.
Missed(t) == {s \in Servers : term[s] > t /\ t \notin stored[s]}

EntriesAreSafe ==
  \A e \in entries : \A t \in 1..(e.term - 1) :
    Entry(t, e.value) \in entries \/ Entry(t, None) \in entries \/ IsQuorum(Missed(t))

ChosenByQuorum == \A e \in chosen : IsQuorum({s \in Servers : e.term \in stored[s]})

OneChosenValue == \A e, f \in chosen : e.value = f.value
=============================================================================
