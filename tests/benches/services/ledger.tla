------------------------------- MODULE ledger -------------------------------
\* A ledger of named accounts, none of which is ever overdrawn.
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS Names, MaxRequests

Commands(names, amounts) ==
  [type : {"open", "close", "balance"}, account : names]
    \cup [type : {"deposit", "withdraw"}, account : names, amount : amounts]
    \cup [type : {"transfer"}, from : names, to : names, amount : amounts]

Ok(balance) == [ok |-> TRUE, balance |-> balance]
Refused == [ok |-> FALSE, balance |-> 0]

(*
--mpcal Ledger {
  import Requests, Replies;

  \* @durable
  archetype Bank(ref requests, ref replies)
  variables balances = <<>>;
  {
    serve:
      while (TRUE) {
        with (r = requests) {
          if (r.type = "open") {
            if (r.account \in DOMAIN balances) {
              replies := Refused;
            } else {
              balances := (r.account :> 0) @@ balances;
              replies := Ok(0);
            };
          } else if (r.type = "transfer") {
            if ({r.from, r.to} \subseteq DOMAIN balances /\ balances[r.from] >= r.amount) {
              balances := [balances EXCEPT ![r.from] = @ - r.amount, ![r.to] = @ + r.amount];
              replies := Ok(balances[r.from]);
            } else {
              replies := Refused;
            };
          } else if (r.account \notin DOMAIN balances) {
            replies := Refused;
          } else if (r.type = "deposit") {
            balances[r.account] := balances[r.account] + r.amount;
            replies := Ok(balances[r.account]);
          } else if (r.type = "withdraw") {
            if (balances[r.account] >= r.amount) {
              balances[r.account] := balances[r.account] - r.amount;
              replies := Ok(balances[r.account]);
            } else {
              replies := Refused;
            };
          } else if (r.type = "close") {
            replies := Ok(balances[r.account]);
            balances := [a \in DOMAIN balances \ {r.account} |-> balances[a]];
          } else {
            replies := Ok(balances[r.account]);
          };
        };
      };
  }

  variables requests = MaxRequests; replies = {};

  fair process (bank = 1) == instance Bank(ref requests, ref replies)
    mapping requests via Requests(Commands(Names, 1..2), Commands(STRING, Nat))
    mapping replies via Replies;
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

NeverOverdrawn == \A a \in DOMAIN balances : balances[a] >= 0
=============================================================================
