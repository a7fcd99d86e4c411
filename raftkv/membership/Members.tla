------------------------------- MODULE Members -------------------------------
(***************************************************************************)
(* The properties of membership changes.  They need a history variable,    *)
(* because a crash can make every server forget that a change is           *)
(* committed.                                                              *)
(***************************************************************************)
EXTENDS raftkv

\* The newest configuration that any server has ever committed.
VARIABLE agreed

MembersInit == Init /\ agreed = NoConfiguration

\* A step belongs to one server, so at most one commit index advances.
MembersNext ==
  /\ Next
  /\ agreed' = LET advancing == {s \in Servers : commit'[s] > commit[s]}
                   s == CHOOSE s \in advancing : TRUE
                   known == ConfigurationAt(snapshot'[s], log'[s] \o fresh'[s], commit'[s])
               IN IF advancing # {} /\ known.index >= agreed.index THEN known ELSE agreed

MembersSpec == MembersInit /\ [][MembersNext]_<<vars, agreed>>

\* A server is dismissed only if its removal is committed, and no leader binds its disk again afterwards. Such a binding
\* would lock out the server that replaces it.
HaltsAreJustified == HaltsAreJustifiedBy(agreed.retired)

\* A learner that won an election would neither take an operator's requests nor hand over.
LearnersDoNotLead ==
  \A s \in Servers : role[s] = Leader /\ s \in DOMAIN configuration[s].members => s \in configuration[s].voters

\* A learner is bound before it is promoted.
VotersAreBound ==
  Founded /\ losses = Losses => \A s \in Servers : \A v \in configuration[s].voters : DiskOf(configuration[s], v) # 0

-----------------------------------------------------------------------------
\* Forwarded changes.

\* A replacement for `NewOrder`: the operator reads the membership first, and names it as the base of the request. A
\* follower forwards only such requests.
OrderWithBase(operation, member) == [operation |-> operation, server |-> member, details |-> "", base |-> agreed.index]

\* A forwarded request changes only the configuration that its operator has read.
ChangesKeepTheirBase ==
  [][\A a, b \in Servers :
       LET link == network[a][b]
       IN Len(network'[a][b]) < Len(link) /\ Head(link).message.kind = Propose /\ configuration'[a] # configuration[a]
            => Head(link).message.order.base = configuration[a].index]_vars

-----------------------------------------------------------------------------
\* A member that returns with a new disk.

\* TRUE if `peer` knows server `s` by another disk.
Objects(peer, s) == DiskOf(configuration[peer], s) \notin {0, identity[s].disk}

\* `Server` halts at the first objection, because no single message tells a lagging peer from a lost disk. The filter in
\* readmission.rs therefore drops objections until all peers or a leader repeat them after a grace period. By then, old
\* messages have arrived, and a leader without a quorum has stepped down.
IsConfirmed(s) ==
  LET objectors == {peer \in Servers \ {s} : Objects(peer, s)}
  IN \/ objectors = Servers \ {s}
     \/ \E peer \in objectors :
          role[peer] = Leader /\ IsQuorum({v \in Servers : term[v] = term[peer]}, configuration[peer].voters)

\* Behind that filter, a member halts for its disk only if a peer that does not lag objects to it.
ReadmittedServersRun ==
  [][\A s \in (DOMAIN fates') \ (DOMAIN fates) :
       fates'[s] = OtherDisk /\ s \in DOMAIN agreed.members /\ IsConfirmed(s) =>
         \E peer \in Servers : configuration[peer].index >= agreed.index /\ Objects(peer, s)]_vars

-----------------------------------------------------------------------------
\* Action constraints that direct a search in which server 1 leads.

\* The operator's requests take effect, and result in the sets of members in `plan`.
Follows(plan) ==
  changes' < changes => configuration'[1] # configuration[1] /\ DOMAIN configuration'[1].members = plan[Changes - changes']

\* Server 3 keeps running, but hears from the leader only after it has been removed and added again. Heartbeats and
\* requests wait until the other two servers are idle.
OldServerReturns ==
  /\ Follows(<<{1, 2}, {1, 2, 3}>>)
  /\ changes > 0 => term'[3] = 0
  /\ heartbeats' < heartbeats => changes < Changes
  /\ heartbeats' < heartbeats \/ changes' < changes =>
       \A s \in {1, 2} : fresh[s] = <<>> /\ applied[s] = commit[s] /\ \A from \in Servers : network[s][from] = <<>>

\* Server 2 receives nothing, and misses its own removal. Server 3 is then removed, added again and given an empty disk.
NewServerReturns ==
  /\ Follows(<<{1, 3}, {1}, {1, 3}>>)
  /\ term'[2] = 0
  /\ losses' < losses => changes = 0 /\ identity'[3] = NoIdentity

\* Server 2 is added, removed, given an empty disk and added again. The leader must then bind no other disk.
DiskIsReplaced ==
  /\ Follows(<<{1, 2}, {1}, {1, 2}>>)
  /\ losses' < losses => changes = 1 /\ identity'[2] = NoIdentity
  /\ changes' = 0 => losses = 0
OnlyTheNewDiskIsBound == [][changes = 0 => ~Objects(1, 2)']_vars
=============================================================================
