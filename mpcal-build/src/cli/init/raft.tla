-------------------------------- MODULE raft --------------------------------
\* Consensus on one value, with Raft's terms and votes: a replicated log of a single entry. A client proposes a string
\* to any server, and the reply is the value that the servers have decided on. To try it, run `mpcal-build run raft.tla`
\* and type `help`.
EXTENDS Naturals, Sequences, FiniteSets, TLC
CONSTANTS NumServers, Values, MaxRequests, MaxTerm, MaxLosses, MaxCrashes

Servers == 1..NumServers
IsQuorum(servers) == 2 * Cardinality(servers) > NumServers
None == ""

(*
--mpcal Raft {
  import LossyLink, LossyBroadcast, Timeout, Requests, Replies, Crash, restart;

  macro Broadcast(message) {
    everyone := [peer \in Servers \ {self} |-> message];
  }

  macro Campaign() {
    term := term + 1;
    votes := {self};
    acks := {};
    hasVoted := TRUE;
    timeout := TRUE;
    Broadcast([kind |-> "campaign", from |-> self, term |-> term, entryTerm |-> entry.term]);
  }

  archetype Server(ref network[_], ref everyone, ref timeout, ref requests, ref replies, ref crash)
  variables
    \* @durable
    term = 0,
    \* @durable
    hasVoted = FALSE,
    \* The latest value that a leader has sent, and that leader's term.
    \* @durable
    entry = [term |-> 0, value |-> None],
    \* @durable
    decided = None,
    \* The proposal of the client that waits for a reply.
    proposal = None,
    \* A candidate's votes, and the servers that have stored a leader's entry. Both are empty in a follower.
    votes = {},
    acks = {};
  {
    serve:
      while (TRUE) {
        either {
          await proposal = None;
          proposal := requests;
          if (proposal # None /\ decided = None) {
            Campaign();
          };
        } or {
          await proposal # None /\ decided # None;
          replies := decided;
          proposal := None;
        } or {
          await decided = None /\ (proposal # None \/ entry.value # None);
          await timeout;
          Campaign();
        } or {
          with (message = network[self]) {
            if (message.term > term) {
              term := message.term;
              hasVoted := FALSE;
              votes := {};
              acks := {};
            };
            if (message.kind = "decided") {
              decided := message.value;
            } else if (message.kind = "campaign" /\ decided # None) {
              network[message.from] := [kind |-> "decided", from |-> self, term |-> term, value |-> decided];
            } else if (message.term < term) {
              skip;
            } else if (message.kind = "campaign") {
              \* A candidate with an older entry gets no vote, so a leader has every value that may have been decided.
              if (~hasVoted /\ message.entryTerm >= entry.term) {
                hasVoted := TRUE;
                network[message.from] := [kind |-> "vote", from |-> self, term |-> term];
              };
            } else if (message.kind = "vote" /\ votes # {}) {
              votes := votes \cup {message.from};
              if (IsQuorum(votes)) {
                entry := [term |-> term, value |-> IF entry.value = None THEN proposal ELSE entry.value];
                votes := {};
                acks := {self};
                Broadcast([kind |-> "append", from |-> self, term |-> term, value |-> entry.value]);
              };
            } else if (message.kind = "append") {
              entry := [term |-> term, value |-> message.value];
              votes := {};
              timeout := TRUE;
              network[message.from] := [kind |-> "ack", from |-> self, term |-> term];
            } else if (message.kind = "ack" /\ acks # {}) {
              acks := acks \cup {message.from};
              if (IsQuorum(acks)) {
                decided := entry.value;
              };
            };
          };
        } or {
          await crash;
          restart();
        };
      };
  }

  variables
    network = [s \in Servers |-> <<>>];
    timeout = FALSE;
    requests = MaxRequests;
    replies = {};
    crash = FALSE;
    losses = MaxLosses;
    earlyTimeouts = 0;
    crashes = MaxCrashes;

  fair process (server \in Servers) ==
    instance Server(ref network[_], ref network, ref timeout, ref requests, ref replies, ref crash)
    mapping @1[_] via LossyLink(ref losses)
    mapping @2 via LossyBroadcast(ref losses)
    mapping timeout via Timeout(ref earlyTimeouts, \A s \in Servers : network[s] = <<>>)
    mapping requests via Requests(Values)
    mapping replies via Replies
    mapping crash via Crash(ref crashes);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

Decisions == ({decided[s] : s \in Servers} \cup replies) \ {None}

\* All servers and clients learn the same value, which a client has proposed.
Agreement == Cardinality(Decisions) <= 1 /\ Decisions \subseteq Values

\* Elections can go on forever, so the model checker stops at a term.
FewTerms == \A s \in Servers : term[s] <= MaxTerm
=============================================================================
