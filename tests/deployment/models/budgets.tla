---- MODULE budgets ----
\* A sender reports its progress over a link that loses messages. The collector may crash, and keeps only its total.
EXTENDS Naturals, Sequences, TLC

CONSTANT MaxFaults

Nodes == {1, 2}

(*
--mpcal Budgets {
  import LossyLink, Crash, restart;

  mapping macro Sensor(ref errors, Limit) {
    read {
      either {
        yield $variable;
      } or {
        await errors < Limit;
        errors := errors + 1;
        yield 0;
      };
    }
    write {
      assert FALSE;
    }
  }

  archetype Sender(ref net[_], ref sensor)
  {
    report:
      net[2] := sensor;
      net[2] := sensor;
  }

  archetype Collector(ref net[_], ref crash)
  variables
    \* @durable
    total = 0;
    latest;
  {
    collect:
      while (TRUE) {
        either {
          latest := net[self];
          total := total + latest;
        } or {
          await crash;
          restart();
        };
      };
  }

  variables
    net = [n \in Nodes |-> <<>>];
    crash = FALSE;
    faults = MaxFaults;
    level = 7;
    misreadings = 0;

  fair process (sender = 1) == instance Sender(ref net[_], ref level)
    mapping net[_] via LossyLink(ref faults)
    mapping level via Sensor(ref misreadings, 1);

  fair process (collector = 2) == instance Collector(ref net[_], ref crash)
    mapping net[_] via LossyLink(ref faults)
    mapping crash via Crash(ref faults);
}
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
\* END TRANSLATION
====
