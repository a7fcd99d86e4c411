---- MODULE payments ----
\* A durable coordinator charges each order, and retries after a failure, a timeout or a crash.
EXTENDS Naturals, TLC
CONSTANTS Orders, MaxFaults, Deduplicates

Charge(ledger, request) ==
  IF Deduplicates /\ request.key \in ledger.keys
  THEN {[world |-> ledger, result |-> ledger.charges[request.order]]}
  ELSE {[world |-> [keys |-> ledger.keys \cup {request.key},
                    charges |-> [ledger.charges EXCEPT ![request.order] = @ + 1]],
         result |-> ledger.charges[request.order] + 1]}

(* --mpcal Payments {
  import Effect;

  archetype Coordinator(ref payments[_])
  variables
    \* @durable
    state = [order \in Orders |-> "new"];
  {
    run: while (\E order \in Orders : state[order] # "paid") {
      with (order \in Orders) {
        either {
          await state[order] = "new";
          payments[order] := [order |-> order, key |-> order];
          state[order] := "charging";
        } or {
          await state[order] = "charging";
          with (answer = payments[order]) {
            state[order] := IF answer.status = "ok" THEN "paid" ELSE "new";
          };
        };
      };
    };
  }

  variables
    payments = [order \in Orders |-> <<>>];
    bank = [keys |-> {}, charges |-> [order \in Orders |-> 0]];
    faults = MaxFaults;

  fair process (coordinator = 0) == instance Coordinator(ref payments[_])
    mapping payments[_] via Effect(ref faults, ref bank, Charge);
}
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
\* END TRANSLATION

NeverChargedTwice == \A order \in Orders : bank.charges[order] <= 1
AtMostThreeCharges == \A order \in Orders : bank.charges[order] <= 3
AtMostTwoCharges == \A order \in Orders : bank.charges[order] <= 2
PaidIsCharged == \A order \in Orders : state[order] = "paid" => bank.charges[order] >= 1
KnownStates == \A order \in Orders : state[order] \in {"new", "charging", "paid"}
NothingIsPaid == \A order \in Orders : state[order] # "paid"

NoChargeAfterTheEnd == [][pc[0] = "Done" => bank' = bank]_bank
AllAreCharged == <>(\A order \in Orders : bank.charges[order] >= 1)
====
