------------------------------- MODULE indexes -------------------------------
\* A loop that edits large collections in every way, and searches them through
\* indexes, for tests/costs.rs. No label may visit a whole collection.
EXTENDS Integers, Sequences, FiniteSets, TLC, FiniteSetsExt

CONSTANT Size

Job(n) == [code |-> n, due |-> n, owner |-> n \div 2, state |-> IF n % 2 = 0 THEN "ready" ELSE "held"]
Latest(S) == CHOOSE a \in S : \A b \in S : a.due >= b.due
IsOlder(job, time, age) == time - job.due > age

(*
--mpcal Indexes {
  macro count(wanted) { n := Cardinality({j \in jobs : j.state = wanted}); }

  archetype Searches()
  variables
    now = 0; next = Size + 1; n = 0; b = FALSE;
    jobs = {Job(i) : i \in 1..Size};
    leases = [k \in {ToString(i) : i \in 1..Size} |-> Job(2 * Size)];
    tenants = [t \in {1, 2} |-> [queue |-> {Job(i) : i \in 1..Size}]];
  {
    add: now := now + 1; next := next + 2; jobs := jobs \cup {Job(next), Job(next + 1)};
    take: with (job = Latest(jobs)) { jobs := jobs \ {job}; assert job = Job(next + 1); };
    expire: jobs := {j \in jobs : j.due > now};
    overdue: b := \E j \in jobs : IsOlder(j, now, 0); assert ~b;
    owned: n := Max({j.due : j \in {x \in jobs : x.owner = Size \div 4 /\ x.due <= next}}); assert n = Size \div 2 + 1;
    ready: count("ready");
    held: count("held");
    disown: jobs := {j \in jobs : j.owner # next \div 2};

    grant: leases := (ToString(-now) :> Job(now + 1)) @@ leases;
    renew: leases[ToString(now)].due := 3 * Size;
    lapse: leases := [k \in {x \in DOMAIN leases : leases[x].due > now} |-> leases[k]];
    window: n := Cardinality({k \in DOMAIN leases : LET lease == leases[k] IN lease.due \in now..now + 5}); assert n = 1;
    reassign: leases := [k \in DOMAIN leases |-> IF leases[k].code = now + 1 THEN [leases[k] EXCEPT !.owner = 0] ELSE leases[k]];

    enqueue: tenants[1].queue := tenants[1].queue \cup {Job(next)};
    dequeue: with (job = Latest(tenants[1].queue)) { tenants[1].queue := tenants[1].queue \ {job}; assert job = Job(next); };
      goto add;
  }

  process (searches = 1) == instance Searches();
}
*)
==============================================================================
