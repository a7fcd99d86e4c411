//! The caches that random walks use. Each model fails if one of them returns a stale result.

use serde_json::Value;

use super::{module, verify};

/// Many ways to compute `f[i] + x`. `Same` puts its argument into a loop, which has a memo table.
const SUMS: &str = r"
VARIABLES f, g, x, nested
S == 1..3
Init == f = [i \in S |-> 0] /\ g = f /\ x = 0 /\ nested = [i \in S |-> <<0, 0>>]
Next == \E i \in S, v \in 0..2 :
  \/ f' = [f EXCEPT ![i] = v] /\ UNCHANGED <<g, x, nested>>
  \/ g' = [g EXCEPT ![i] = v] /\ UNCHANGED <<f, x, nested>>
  \/ x' = v /\ UNCHANGED <<f, g, nested>>
  \/ nested' = [nested EXCEPT ![i][1] = v] /\ UNCHANGED <<f, g, x>>
  \/ x = 2 /\ f' = (IF Len(f) = 3 THEN Append(f, v) ELSE Tail(f)) /\ UNCHANGED <<g, x, nested>>

Same(e) == CHOOSE k \in -30..30 : k = e
PlusX(a) == a + x
Overridden(a) == a
Apply(F(_), a) == F(a)
RECURSIVE Add(_, _), DeepX(_)
Add(a, k) == IF k = 0 THEN a ELSE Add(a + 1, k - 1)
DeepX(k) == IF k = 0 THEN x ELSE DeepX(k - 1)
Sums(i) == {
  Same(PlusX(f[i])),
  Same(Overridden(f[i])),
  Same(Apply(LAMBDA a : a + x, f[i])),
  Same(Add(f[i], x)),
  Same(f[i] + DeepX(2)),
  Same(LET h[k \in 0..2] == IF k = 0 THEN x ELSE h[k - 1] IN h[2] + f[i]),
  Same([<<x>> EXCEPT ![1] = Same(@ + f[i])][1]),
  Same(LET lazy == [k \in Nat |-> k + x] IN lazy[f[i]]),
  Same(f[i] + Len(SelectSeq(<<1, 2>>, LAMBDA a : a <= x)))}

Inv == \A i, j \in S :
  /\ Sums(i) = {f[i] + x}
  /\ Same(f[i] - 3 * f[j] + g[j]) = f[i] - 3 * f[j] + g[j]
  /\ Same(f[i] + i) = f[i] + i
  /\ Same(nested[i][1] + g[j]) = nested[i][1] + g[j]
  /\ Same(f[g[i] + 1] + f[j]) = f[g[i] + 1] + f[j]
Steps == [][\A i \in S : Sums(i)' = {f'[i] + x'} /\ Same(f'[i] + f[i]) = f'[i] + f[i]]_<<f, g, x, nested>>
";

#[test]
fn a_key_of_values_covers_every_input_of_its_term() {
    let project = module(
        SUMS,
        "INIT Init NEXT Next INVARIANT Inv PROPERTY Steps CONSTANT Overridden <- PlusX",
    );
    let report = verify(&project, "--simulate --threads 1 --walks 200");
    assert_eq!(report["error"], Value::Null);
    assert!(report["generated"].as_u64().unwrap() > 5000, "{report}");
}

/// Each state has exactly one step, so an arm that stayed blocked would cause a deadlock.
#[test]
fn a_blocked_arm_is_tried_again_when_a_slot_or_a_name_changes() {
    let body = r"(* --mpcal M {
        archetype Player(ref turn, ref count) {
          play: while (TRUE) {
            with (guess \in 0..2) {
              either {
                await turn = self /\ count = guess /\ guess < 2;
                count := count + 1;
              } or {
                await turn = self /\ count = guess /\ guess = 2;
                count := 0;
                turn := 3 - self;
              };
            };
          };
        }
        variables turn = 1, count = 0;
        process (player \in 1..2) == instance Player(ref turn, ref count);
      } *)";
    let project = module(body, "SPECIFICATION Spec");
    let report = verify(&project, "--simulate --threads 1 --walks 50");
    assert_eq!(report["error"], Value::Null);
    assert!(report["generated"].as_u64().unwrap() > 500, "{report}");
}
