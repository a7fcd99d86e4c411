---- MODULE tally ----
\* A counter adds up the keys that clients send, and publishes each new count. An echo uses the names of handles' methods.
EXTENDS Naturals, TLC

(*
--mpcal Tally {
  import Events, Requests, Replies;

  archetype Counter(ref requests, ref replies, ref progress[_], ref totals, ref seen)
  variables
    \* @durable
    counts = <<>>;
    \* @durable
    total = 0;
  {
    count:
      while (TRUE) {
        with (key = requests; next = IF key \in DOMAIN counts THEN counts[key] + 1 ELSE 1) {
          counts := (key :> next) @@ counts;
          total := total + 1;
          seen := total;
          progress[key] := [count |-> next, total |-> total];
          totals := total;
          replies := total;
        };
      };
  }

  archetype Echo(ref query, ref requests, ref totals)
  variables
    \* @durable
    subscribe = 0;
  {
    echo:
      with (number = requests) {
        query := number;
        subscribe := number;
        totals := number;
      };
  }

  variables progress = [key \in 1..2 |-> {}]; totals = {};

  process (counter = 1) == instance Counter(3, {}, ref progress[_], ref totals, 0)
    mapping @1 via Requests(1..2, Nat)
    mapping @2 via Replies
    mapping progress[_] via Events
    mapping totals via Events;
  process (echoer = 2) == instance Echo(0, 1, ref totals)
    mapping @2 via Requests({7}, Nat)
    mapping totals via Events;
}
*)
NoEvents == totals = {} /\ \A key \in 1..2 : progress[key] = {}
====
