---- MODULE progress ----
\* Workers report how many jobs they have finished, over a network that loses, repeats and reorders messages.
EXTENDS Naturals, Sequences, TLC

CONSTANT NumWorkers

Monitor == 0
Workers == 1..NumWorkers

(* --mpcal progress {
  import ReorderingLink, InTransit;

  archetype AWorker(ref net[_])
  variables finished = 0;
  {
    work:
      while (TRUE) {
        finished := finished + 1;
        net[Monitor] := [from |-> self, count |-> finished];
      };
  }

  archetype AMonitor(ref net[_])
  variables known = [w \in Workers |-> 0];
  {
    listen:
      while (TRUE) {
        with (report = net[self]) {
          known[report.from] := report.count;
        };
      };
  }

  variables
    net = [n \in {Monitor} |-> <<>>];
    faults = 1;

  process (worker \in Workers) == instance AWorker(ref net[_])
    mapping net[_] via ReorderingLink(ref faults);

  process (monitor = Monitor) == instance AMonitor(ref net[_])
    mapping net[_] via ReorderingLink(ref faults);
} *)

NeverAhead == \A w \in Workers : known[w] <= finished[w]

ReportsAreTrue == \A m \in InTransit(net[Monitor]) : m.from \in Workers /\ m.count <= finished[m.from]
====
