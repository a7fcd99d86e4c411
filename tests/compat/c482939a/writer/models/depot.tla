---- MODULE depot ----
\* Each request changes nested collections in a durable archetype, which replies with all that it stores.
\* @crashes: 0;
EXTENDS Integers, Sequences, TLC

CONSTANTS
  \* @open
  Couriers,
  Nil

ASSUME Couriers \subseteq Nat \ {0}

(*
--mpcal Depot {
  import LossyLink, Requests, Replies;
  import ReplicatedLog from mpcal_raft::ReplicatedLog;

  \* @durable
  archetype Keeper(ref orders, ref reports, ref log, ref archive, ref net[_])
  variables
    shelves = [k \in {0, 1} |-> [items |-> <<>>, tags |-> {}, owner |-> Nil]],
    grid = << <<0, 0>> >>,
    names = ("first" :> {<<0, 0>>});
  {
    start:
      log := 0;
    take:
      while (TRUE) {
        either {
          with (n = orders) {
            shelves[n % 2] := [items |-> Append(@.items, [number |-> n, parts |-> {n, -n}]),
                               tags |-> (@.tags \cup {n}) \ {n - 4},
                               owner |-> IF n % 3 = 0 THEN Nil ELSE n];
            grid := Append([grid EXCEPT ![1 + (n \div 2)] = Append(@, n)], <<n>>);
            names := (ToString(n) :> {}) @@ [names EXCEPT !["first"] = @ \cup {<<n, n * n>>}];
            log := n;
          };
        } or {
          await net[self] > 0;
          goto take;
        };
    \* The reads lag by one entry, which a stopped node leaves in the replicated log.
    report:
        with (n = log) { archive := [archive EXCEPT ![n % 2] = Append(@, {n})]; };
        reports := [shelves |-> shelves, grid |-> grid, names |-> names, archive |-> archive];
      };
  }

  \* @durable
  archetype Courier(ref trips, ref tours, ref net[_])
  variables tour = <<>>;
  {
    drive:
      while (TRUE) {
        tour := Append(tour, {trips, 0});
        net[0] := self;
        tours := tour;
      };
  }

  variables
    orders = 1; reports = {}; trips = 1; tours = {}; faults = 0;
    log = EmptyLog({0});
    net = [n \in {0} \cup Couriers |-> <<>>];
    \* @durable
    archive = [k \in {0, 1} |-> <<>>];

  process (keeper = 0) == instance Keeper(ref orders, ref reports, ref log, ref archive, ref net[_])
    mapping orders via Requests({1}, Nat)
    mapping reports via Replies
    mapping log via ReplicatedLog
    mapping net[_] via LossyLink(ref faults);

  process (courier \in Couriers) == instance Courier(ref trips, ref tours, ref net[_])
    mapping trips via Requests({1})
    mapping tours via Replies
    mapping net[_] via LossyLink(ref faults);
}
*)
====
