---- MODULE resources ----
\* A call, a lease and a failure detector without faults of their own.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal M {
  import Call, Lease, LeaseGrant, FailureDetector;

  \* @durable
  archetype Holder(ref service[_], ref lease)
  variables status = "none";
  {
    start:
      service[1] := 0;
      lease := TRUE;
    finish:
      status := service[1].status;
  }

  archetype Watcher(ref service[_], ref expired, ref suspected[_])
  {
    ask:
      service[1] := 0;
    wait:
      await service[1].status = "ok";
    watch:
      await suspected[1];
      await expired;
  }

  variables
    service = [key \in {1} |-> <<>>];
    leases = <<>>;
    down = [p \in 1..2 |-> FALSE];
    faults = 0;

  fair process (holder = 1) == instance Holder(ref service[_], ref leases)
    mapping service[_] via Call(ref faults, {0})
    mapping leases via Lease(ref faults);

  fair process (watcher = 2) == instance Watcher(ref service[_], ref leases, ref down[_])
    mapping service[_] via Call(ref faults, {0})
    mapping leases via LeaseGrant(ref faults, FALSE)
    mapping down[_] via FailureDetector(ref faults);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

Succeeds == status # "failed"
NoTimeout == status # "timeout"
Forgets == pc[2] = "ask" => 2 \notin DOMAIN service[1]
KeepsLease == pc[1] = "finish" => 1 \in DOMAIN leases
NoNewPromise == \A holder \in DOMAIN leases : leases[holder] = {}
NeverDown == ~down[1]
Trusted == <>[]~down[2]
StaysTrusted == <>[]~down[1]
Ends == <>(pc[1] = "Done")
====
