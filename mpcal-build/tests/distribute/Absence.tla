\* has: `claims` is a MessageSet
\* assumes: EveryMessageIsSeenAtOnce
---- MODULE Absence ----
EXTENDS Naturals
(* --algorithm Absence {
  variable claims = {};
  process (node \in 1..2) variable leads = FALSE; {
    claim: if (claims = {}) { leads := TRUE; claims := claims \cup {self}; };
  }
} *)
====
