---- MODULE votes ----
\* Each request changes two replicated variables and the clerk's own state. The clerk replies with all of them.
\* The strings of `signs` have no letters, so that release 0.1.4 numbers their variants.
\* @edition: 2;
\* @crashes: 0;
EXTENDS Integers, Sequences, TLC

CONSTANT Nil

(*
--mpcal Votes {
  import Requests, Replies;

  \* @durable
  archetype Clerk(ref ballots, ref counts, ref total, ref history)
  variables last = Nil, signs = <<"+">>;
  {
    count:
      while (TRUE) {
        with (n = ballots) {
          total := IF signs[Len(signs)] = "+" THEN total + n ELSE total - n;
          history := Append(history, [clerk |-> self, numbers |-> {n, -n}]);
          signs := Append(signs, IF n % 3 = 0 THEN "-" ELSE "+");
          counts := [total |-> total, history |-> history, last |-> last, signs |-> signs];
          last := n;
        };
      };
  }

  variables
    ballots = 1; counts = {};
    \* @durable
    total = 0;
    \* @durable
    history = <<>>;

  process (clerk \in 1..3) == instance Clerk(ref ballots, ref counts, ref total, ref history)
    mapping ballots via Requests({1}, Nat)
    mapping counts via Replies;
}
*)
====
