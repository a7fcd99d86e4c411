---- MODULE vote_old ----
\* @edition: 1;
CONSTANT Nil
(* --mpcal Vote {
  archetype Voter(ref vote) { cast: if (vote = Nil) { vote := 1; }; }
  variables vote = Nil;
  process (voter = 1) == instance Voter(ref vote);
} *)
====
