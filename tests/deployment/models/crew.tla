-------------------------------- MODULE crew --------------------------------
\* Workers introduce themselves to a hub, and then greet the worker that the hub met first.
EXTENDS Naturals, Sequences, TLC

CONSTANTS
  \* @open
  Workers,
  Hub, MaxFaults

ASSUME Workers \subseteq Nat \ {Hub}

Nodes == {Hub} \cup Workers

(*
--mpcal Crew {
  import LossyLink, Timeout;

  archetype Host(ref net[_])
  variables first = Hub;
  {
    serve:
      while (TRUE) {
        with (m = net[self]) {
          first := IF first = Hub THEN m.from ELSE first;
          net[m.from] := [from |-> self, peer |-> first];
        };
      };
  }

  archetype Worker(ref net[_], ref retry, ref heard[_]) {
    hello:
      net[Hub] := [from |-> self, peer |-> self];
      retry := TRUE;
    listen:
      either {
        with (m = net[self]) {
          heard[self] := heard[self] \cup {m.from};
          if (m.from = Hub) {
            net[m.peer] := [from |-> self, peer |-> self];
          };
        };
        goto listen;
      } or {
        await Hub \notin heard[self];
        await retry;
        goto hello;
      };
  }

  variables
    net = [n \in Nodes |-> <<>>];
    heard = [w \in Workers |-> {}];
    retry = FALSE;
    faults = MaxFaults;

  fair process (hub = Hub) == instance Host(ref net[_])
    mapping net[_] via LossyLink(ref faults);

  fair process (worker \in Workers) == instance Worker(ref net[_], ref retry, ref heard[_])
    mapping net[_] via LossyLink(ref faults)
    mapping retry via Timeout(ref faults, net[Hub] = <<>> /\ net[self] = <<>>);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

HeardNodes == \A w \in Workers : heard[w] \subseteq Nodes
Welcomed == \A w \in Workers : <>(pc[w] = "Done" \/ Hub \in heard[w])
AllWelcomed == \A w \in Workers : <>(Hub \in heard[w])
OneLeaves == <>(\E w \in Workers : pc[w] = "Done")
OneStays == \E w \in Workers : pc[w] # "Done"
=============================================================================
