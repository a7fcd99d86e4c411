------------------------------- MODULE survey -------------------------------
\* A model with every kind of binding. A collector polls the sensors, and keeps the readings that a service approves.
EXTENDS Naturals, Sequences, FiniteSets, TLC

CONSTANTS Sensors, Hub, Watch, MaxFaults

(*
--mpcal Survey {
  import LossyLink, LossyBroadcast, Timer, FailureDetector, Call, Crash, Lease, LeaseGrant;

  mapping macro Gauge {
    read { yield $variable; }
    write { assert FALSE; }
  }

  procedure Count(ref counter[_]) {
    count:
      counter[self] := counter[self] + 1;
      return;
  }

  archetype Sensor(ref net[_], ref gauge[_], ref polls[_], ref crash, ref lease)
  {
    answer:
      while (~crash) {
        with (m = net[self]) {
          net[m.from] := [from |-> self, level |-> gauge[self]];
        };
        lease := TRUE;
        call Count(ref polls[_]);
      };
  }

  \* @durable
  archetype Collector(ref net[_], ref all, ref tick, ref approval, ref levels[_], ref grant, rounds)
  variables reading;
  {
    collect:
      while (rounds > 0) {
        either {
          await tick;
          all := [s \in Sensors |-> [from |-> self, level |-> 0]];
          grant := TRUE;
        } or {
          reading := net[self];
          if (levels[reading.from] = 0) {
            approval := reading.level;
            approve:
              with (result = approval) {
                if (result.status = "ok" /\ result.value) {
                  levels[reading.from] := reading.level;
                  rounds := rounds - 1;
                };
              };
          };
        };
      };
  }

  archetype Watcher(ref down[_], ref levels[_], ref lost, ref alarms[_][_])
  {
    watch:
      while (TRUE) {
        with (s \in Sensors \ lost) {
          await levels[s] > 0;
          await down[s];
          lost := lost \cup {s};
          alarms[s][2] := alarms[s][1] + levels[s];
        };
      };
  }

  variables
    net = [n \in Sensors \cup {Hub} |-> <<>>];
    gauge = [s \in Sensors |-> 1];
    polls = [s \in Sensors |-> 0];
    down = [s \in Sensors |-> FALSE];
    \* @durable
    levels = [s \in Sensors |-> 0];
    \* @durable
    alarms = [s \in Sensors |-> [n \in 1..2 |-> 10]];
    tick = FALSE;
    crash = FALSE;
    approval = <<>>;
    lease = <<>>;
    faults \in 1..MaxFaults;

  process (sensor \in Sensors) == instance Sensor(ref net[_], ref gauge[_], ref polls[_], ref crash, ref lease)
    mapping net[_] via LossyLink(ref faults)
    mapping gauge[_] via Gauge
    mapping crash via Crash(ref faults)
    mapping lease via Lease(ref faults);

  process (collector = Hub) == instance Collector(
    ref net[_], ref net, ref tick, ref approval, ref levels[_], ref lease, Cardinality(Sensors))
    mapping @1[_] via LossyLink(ref faults)
    mapping @2 via LossyBroadcast(ref faults)
    mapping tick via Timer
    mapping approval via Call(ref faults, BOOLEAN)
    mapping lease via LeaseGrant(ref faults, FALSE);

  process (watcher = Watch) == instance Watcher(ref down[_], ref levels[_], {}, ref alarms[_][_])
    mapping down[_] via FailureDetector(ref faults);

  process (weather = "weather")
  {
    change:
      gauge := [s \in Sensors |-> 2];
  }
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION
=============================================================================
