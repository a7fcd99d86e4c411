------------------------------ MODULE transfers ------------------------------
(***************************************************************************)
(* Branches of a bank transfer money to each other. A branch may crash     *)
(* between any two of its steps. It restarts with its account, and loses   *)
(* its local variables.                                                    *)
(*                                                                         *)
(* Money is conserved because one step both debits the account and sends   *)
(* the money, and one step both receives the money and credits the         *)
(* account. The effects of a step survive a crash completely or not at     *)
(* all.                                                                    *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  NumBranches,
  Opening,   \* the opening balance of each account
  \* For model checking only: the possible amounts, and the total numbers of payments and of crashes.
  Amounts, Payments, Crashes

ASSUME NumBranches > 1 /\ Opening >= 0

Branches == 1..NumBranches

\* The value of `payment` when no payment is pending.
Nothing == [to |-> 0, amount |-> 0]

\* The payments that a user may order at branch `b`.
Orders(b) == [to : Branches \ {b}, amount : Amounts]

(*
--mpcal Transfers {
  import DurableLink, Requests, Crash, restart;

  \* Shows an account statement to the user. Unlike a reply, a statement answers no request and replaces the last one.
  mapping macro Told {
    read {
      assert FALSE;
    }
    write {
      yield $value;
    }
  }

  archetype Branch(
    ref network[_],
    ref wish,
    ref crash,
    \* @typeAlias: account = { balance: Int, paid: Int, received: Int };
    \* @type: Int -> $account;
    ref account[_],
    ref statement[_]
  )
  variables payment = Nothing;
  {
    serve:
      while (TRUE) {
        either {
          await payment = Nothing;
          payment := wish;
        } or {
          await payment # Nothing /\ payment.amount <= account[self].balance;
          with (after = [account[self] EXCEPT !.balance = @ - payment.amount, !.paid = @ + 1]) {
            account[self] := after;
            statement[self] := after;
          };
          network[payment.to] := [from |-> self, amount |-> payment.amount];
          payment := Nothing;
        } or {
          with (message = network[self];
                after = [account[self] EXCEPT !.balance = @ + message.amount, !.received = @ + 1]) {
            account[self] := after;
            statement[self] := after;
          };
        } or {
          await crash;
          restart();
        };
      };
  }

  variables
    network = [b \in Branches |-> <<>>];
    \* @durable
    accounts = [b \in Branches |-> [balance |-> Opening, paid |-> 0, received |-> 0]];
    statements = accounts;
    wishes = Payments;
    down = FALSE;
    crashes = Crashes;

  fair process (branch \in Branches) == instance Branch(
    ref network[_],
    ref wishes,
    ref down,
    ref accounts[_],
    ref statements[_]
  )
    mapping network[_] via DurableLink
    mapping wishes via Requests(Orders(self))
    mapping down via Crash(ref crashes)
    mapping statements[_] via Told;
}

\* BEGIN PLUSCAL TRANSLATION
--algorithm Transfers {
  variables
    network = [b \in Branches |-> <<>>];
    accounts = [b \in Branches |-> [balance |-> Opening, paid |-> 0, received |-> 0]];
    statements = accounts;
    wishes = Payments;
    down = FALSE;
    crashes = Crashes;
    faultsEnded = FALSE;

  fair process (branch2 \in Branches)
  variables payment = Nothing;
  {
    serve:
      while (TRUE) {
        either {
          either {
            await payment = Nothing;
            \* Read wish via Requests
            with (Choices = Orders(self)) {
              await wishes > 0;
              with (request \in Choices) {
                wishes := wishes - 1;
                payment := request;
              };
            };
          } or {
            await payment # Nothing /\ payment.amount <= accounts[self].balance;
            with (after = [accounts[self] EXCEPT !.balance = @ - payment.amount, !.paid = @ + 1]) {
              accounts[self] := after;
              \* Write statement[self] via Told
              statements[self] := after;
            };
            \* Write network[payment.to] via DurableLink
            with (value = [from |-> self, amount |-> payment.amount]) {
              network[payment.to] :=
                [other \in DOMAIN network[payment.to] \cup {self} |->
                  IF other # self THEN network[payment.to][other]
                  ELSE IF self \in DOMAIN network[payment.to] THEN Append(network[payment.to][other], value)
                  ELSE <<value>>];
            };
            payment := Nothing;
          } or {
            \* Read network[self] via DurableLink
            with (sender \in DOMAIN network[self]; queue = network[self][sender]) {
              network[self] :=
                [other \in {known \in DOMAIN network[self] : known # sender \/ Len(queue) > 1} |->
                  IF other = sender THEN Tail(queue) ELSE network[self][other]];
              with (message = Head(queue);
                    after = [accounts[self] EXCEPT !.balance = @ + message.amount, !.received = @ + 1]) {
                accounts[self] := after;
                \* Write statement[self] via Told
                statements[self] := after;
              };
            };
          } or {
            \* Read crash via Crash
            await crashes > 0;
            await ~faultsEnded;
            crashes := crashes - 1;
            down := TRUE;
            payment := Nothing;
          };
        } or {
          await ~faultsEnded;
          await crashes > 0;
          faultsEnded := TRUE;
        };
      };
  }
}
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

RECURSIVE Sum(_, _)
Sum(f, keys) == IF keys = {} THEN 0 ELSE LET k == CHOOSE k \in keys : TRUE IN f[k] + Sum(f, keys \ {k})

RECURSIVE SumOf(_)
SumOf(messages) == IF messages = <<>> THEN 0 ELSE Head(messages).amount + SumOf(Tail(messages))

OnTheWayTo(to) == Sum([from \in DOMAIN network[to] |-> SumOf(network[to][from])], DOMAIN network[to])
OnTheWay == Sum([to \in Branches |-> OnTheWayTo(to)], Branches)
InAccounts == Sum([branch \in Branches |-> accounts[branch].balance], Branches)

\* Money is conserved: the accounts and the transfers in flight add up to the opening total.
MoneyIsKept == InAccounts + OnTheWay = NumBranches * Opening

NobodyOwes == \A branch \in Branches : accounts[branch].balance >= 0

\* The latest statement matches the account, even after a crash.
WhatWasToldIsSo == statements = accounts

\* Eventually every transfer arrives.
MoneyArrives == <>[](OnTheWay = 0)
=============================================================================
