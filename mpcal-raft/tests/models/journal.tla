------------------------------- MODULE journal -------------------------------
\* Each replica appends numbered notes, and records the notes of all replicas in the order in which it reads them.
EXTENDS Naturals, Sequences, TLC
CONSTANTS NumReplicas, NumNotes

Replicas == 1..NumReplicas

(*
--mpcal Journal {
  import Timer;

  import ReplicatedLog from mpcal_raft::ReplicatedLog;

  \* @durable
  archetype Replica(ref log, ref notes[_], ref tick)
  variables count = 0;
  {
    serve:
      while (TRUE) {
        either {
          await count < NumNotes;
          await tick;
          tick := TRUE;
          count := count + 1;
          log := [author |-> self, number |-> count];
        } or {
          with (note = log) { notes[self] := Append(notes[self], note); };
        };
      };
  }

  variables
    log = EmptyLog(Replicas);
    \* @durable
    notes = [replica \in Replicas |-> <<>>];

  fair process (replica \in Replicas) == instance Replica(ref log, ref notes[_], FALSE)
    mapping log via ReplicatedLog
    mapping @3 via Timer;
}
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

SameOrder == \A a, b \in Replicas : \A i \in (DOMAIN notes[a]) \cap (DOMAIN notes[b]) : notes[a][i] = notes[b][i]

AllIsRead == <>(\A r \in Replicas : Len(notes[r]) = NumReplicas * NumNotes)
==============================================================================
