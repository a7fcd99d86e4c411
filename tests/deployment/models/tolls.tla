------------------------------- MODULE tolls -------------------------------
(* Each booth charges numbered trips until the bank accepts them. History variables record what the booths did. *)
EXTENDS Integers, Sequences, TLC

Charge(charged, trip) == {[world |-> charged \cup {trip}, result |-> trip \in charged]}

(* --mpcal Tolls {
  import Effect, Timer;

  archetype Booth(ref payments[_], ref tick, ref paid[_], ref log, ref attempts)
  variables
    \* @durable
    isCharging = FALSE;
  {
    serve:
      while (TRUE) {
        either {
          await ~isCharging;
          await tick;
          payments[paid[self] + 1] := <<self, paid[self] + 1>>;
          isCharging := TRUE;
          attempts := attempts + 1;
        } or {
          await isCharging;
          with (answer = payments[paid[self] + 1]) {
            isCharging := FALSE;
            if (answer.status = "ok") {
              paid[self] := paid[self] + 1;
              log := Append(log, [booth |-> self, trip |-> paid[self], other |-> paid[3 - self]]);
            };
          };
        };
      };
  }

  variables
    payments = [trip \in 1..500 |-> <<>>];
    tick = FALSE;
    \* @durable
    paid = [booth \in 1..2 |-> 0];
    bank = {};
    faults = 1;
    \* @history: unstored;
    log = <<>>;
    \* @history: unstored;
    attempts = 0;

  process (booth \in 1..2) == instance Booth(ref payments[_], ref tick, ref paid[_], ref log, ref attempts)
    mapping payments[_] via Effect(ref faults, ref bank, Charge)
    mapping tick via Timer;
} *)

\* These hold.
LogIsComplete == Len(log) = paid[1] + paid[2]
LogIsOrdered == \A i \in DOMAIN log : log[i].trip + log[i].other = i
CallsWhileCharging == \A b \in 1..2 : b \in DOMAIN payments[paid[b] + 1] => isCharging[b]
PaidIsCharged == \A b \in 1..2 : paid[b] > 0 => <<b, paid[b]>> \in bank

\* This does not hold.
NeverRetries == attempts <= Len(log) + 2
=============================================================================
