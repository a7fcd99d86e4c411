------------------------------- MODULE stamps -------------------------------
(* An issuer numbers requests, and a keeper files the numbers. Only some of their invariants survive a lost disk. *)
EXTENDS Naturals, Sequences

CONSTANT MaxRequests

(* --mpcal Stamps {
  import DurableLink, InTransit, Requests, Replies;

  archetype Issuer(ref net[_], ref requests, ref issued)
  variables
    \* @durable
    last = 0;
  {
    issue:
      while (TRUE) {
        last := last + requests;
        net[2] := last;
        issued := last;
      };
  }

  archetype Keeper(ref net[_], ref filed[_]) {
    file:
      while (TRUE) {
        filed[self] := Append(filed[self], net[self]);
      };
  }

  variables
    net = [p \in {2} |-> <<>>];
    requests = MaxRequests;
    issued = {};
    \* @durable
    filed = [p \in {2} |-> <<>>];

  process (issuer = 1) == instance Issuer(ref net[_], ref requests, ref issued)
    mapping net[_] via DurableLink
    mapping requests via Requests({1})
    mapping issued via Replies;

  process (keeper = 2) == instance Keeper(ref net[_], ref filed[_])
    mapping net[_] via DurableLink;
} *)

Filed == {filed[2][n] : n \in DOMAIN filed[2]}

\* The issuer's loss breaks these two, the first at once and the second with its next number.
Ahead == \A number \in Filed : number <= last
Unique == \A m, n \in DOMAIN filed[2] : m # n => filed[2][m] # filed[2][n]

\* The keeper's loss breaks these two, the second only if the second number is delivered after it.
Forgets == filed[2] # <<2>>
Complete == issued \subseteq Filed \cup InTransit(net[2])

\* No loss breaks this one.
Genuine == Filed \cup InTransit(net[2]) \subseteq issued
=============================================================================
