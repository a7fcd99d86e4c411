---- MODULE m ----
\* A clerk sets two reminders, cancels the second, and counts those that ring.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal M {
  import Alarm;

  \* @durable
  archetype Clerk(ref alarm[_])
  variables rings = [k \in 1..2 |-> 0];
  {
    set:
      alarm[1] := [after |-> 50];
      alarm[2] := [at |-> 70];
    cancel:
      alarm[2] := FALSE;
    wait:
      while (TRUE) {
        with (k \in 1..2) {
          await alarm[k];
          rings[k] := rings[k] + 1;
        };
      };
  }

  variables alarm = [k \in 1..2 |-> {}], early = 0;

  fair process (clerk = 7) == instance Clerk(ref alarm[_])
    mapping alarm[_] via Alarm(ref early, TRUE);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

RingsOnce == rings[1] + (IF 7 \in alarm[1] THEN 1 ELSE 0) = (IF pc[7] = "set" THEN 0 ELSE 1) /\ rings[2] = 0
Silent == rings[1] = 0
Rings == <>(rings[1] = 1)
====
