//! A fixed sample of `cargo xtask fuzz rewrites`, which compares generated Rust with the interpreter.

use mpcal_tests::fuzz::FuzzOutcome;
use mpcal_tests::fuzz::rewrites::{Case, compare};
use mpcal_tests::tier::scale;

/// Steps that a rewrite once got wrong.
const REGRESSIONS: [&str; 62] = [
    r"mixed := {x \in DOMAIN f : x /= j}; out := ToString(mixed)",
    r"out := ToString(\E x \in {y \in t : y = k \/ y = 6 \div j} : k \in DOMAIN f /\ x = f[k])",
    "mixed := LET Values(map) == Range(map) IN Values(f); out := ToString(mixed)",
    r"out := ToString(LET IsNone(v) == {<<v, x>> : x \in s} = {} IN IsNone(Head(q)))",
    "out := ToString(IsRestriction(g, AntiFunction(f)))",
    r"out := ToString(RestrictDomain([x \in DOMAIN f |-> g[x]], LAMBDA x : k \in DOMAIN f /\ x > f[k]))",
    r"out := ToString(LET Has(map) == LET keys == DOMAIN map IN s \subseteq keys IN Has(AntiFunction(f)))",
    r"out := ToString(LET Has(e) == LET Get(y) == e IN k \in {1} \cup {Get(x) : x \in s} IN Has(Head(q)))",
    r"out := ToString(LET Has(e) == LET Get(y) == e IN \E x \in s : x /= Get(0) /\ x = k IN Has(Head(q)))",
    r"out := ToString(LET Has(all) == j > 0 /\ k \in {0} \cup all IN Has(Nat))",
    r"out := ToString(LET Rank(x, e) == IF x[2] = 1 THEN e ELSE 0
                          Best(e) == CHOOSE x \in pairs : \A y \in pairs : x[1] > y[1] \/ (x[1] = y[1] /\ Rank(x, e) >= Rank(y, e))
                      IN pairs = {} \/ Best(Head(q))[2] = 1)",
    r"out := ToString(\E x \in s : x \in Count(j, 0)..1000000000)",
    r"out := ToString(Max({Count(j, 0) : x \in {y \in s : y > k}}))",
    r"out := ToString(s \subseteq {x \in t : x = Total(q, j)})",
    r"out := ToString(LET all == {x \in t : x = Total(q, j)} IN s \subseteq all)",
    r"out := ToString(LET All(n) == {x \in t : x = Total(q, n)} IN s \subseteq All(j))",
    r"out := ToString(s \subseteq (IF k > 0 THEN {x \in t : x = Total(q, j)} ELSE t))",
    r"out := ToString(k \in {x \in t : x = Total(q, j)} /\ Has({x \in t : x = Total(q, j)}, k))",
    r"out := ToString(LET part == IF k > 0 THEN Nil ELSE t IN [a : s, c : part] = {} \/ s \X part = {})",
    r"out := ToString(LET part == IF k > 0 THEN Nil ELSE t IN \E x \in s \cup part : x = j)",
    r"out := ToString(LET Find(key) == \E x \in {y \in pairs : y[1] = key /\ y[2] = k} : x[1] = option IN Find(6 \div 0))",
    r"out := ToString(LET Find(key) == \E x \in {y \in pairs : y[1] = key} : k \in DOMAIN f /\ x[2] = f[k] /\ x[1] > 0 IN Find(6 \div j))",
    r"out := ToString(option \in (CHOOSE x \in {s, t} : Cardinality(x) > 9))",
    r"out := ToString(LET Lacks(set) == k > 1 /\ option \notin set IN Lacks(IF 6 \div j > 0 THEN s ELSE t))",
    // An element that the search need not visit uses the failing argument.
    r"out := ToString(LET Fits(set) == t \cup {-9} \subseteq {x \in {-9} : x \notin set} IN Fits({6 \div j}))",
    r"out := ToString(LET Finds(low) == \E x \in {y \in s \cup {-9} : y = -9 \/ y > low} : x /= 7 IN Finds(6 \div j))",
    r"out := ToString(LET Next(low) == Least({x \in s : x < 3 \/ x > low}) IN Next(6 \div j))",
    // Each named filter fails at 0, which no test asks for.
    r"out := ToString(LET all == {x \in t \cup {0} : \E y \in 1..2 : 6 \div x = y} IN {3} \subseteq all /\ {6} \subseteq all)",
    r"out := ToString(LET all == {x \in t \cup {0} : \E y \in 1..2 : 6 \div x = y} IN \A x \in s : x = 0 \/ {x} \subseteq all)",
    r"out := ToString(LET all == {x \in t \cup {0} : 6 \div x > 0} IN IF 9 \in all THEN all ELSE {})",
    r"out := ToString(LET all == {x \in t \cup {0} : \E y \in 1..2 : 6 \div x = y}
                          odd == {x \in all : x % 2 = 1}
                          alias == odd
                          Both(set) == 3 \in set \/ 5 \notin set
                      IN Both(alias) /\ Both(all))",
    r"out := ToString(LET Same(set) == LET result == set IN result IN 3 \in Same({x \in t \cup {0} : 6 \div x > 0}))",
    r"out := ToString(LET all == {<<x, y>> \in {<<k, 0>>, <<1, 2>>} : 6 \div y > 0} IN IF <<3, 3>> \in all THEN all ELSE {})",
    r"out := ToString(k + 9 \in Larger \/ (IF 3 \in Large THEN 5 ELSE 9) \in Larger \/ \E x \in s : x > 0 /\ x \in Large)",
    r"out := ToString(LET all == Divisors IN IF k + 9 \in all THEN all ELSE {})",
    r"out := ToString(LET F1(set) == {x \in set : 6 \div x > 0}
                          F2(set) == F1(set)  F3(set) == F2(set)  F4(set) == F3(set)  F5(set) == F4(set)
                      IN 3 \in F5(t \cup {0}))",
    r"out := ToString(LET Valid(set) == {x \in set : 6 \div x > 0} IN 3 \in Valid(IF k > 1 THEN Nil ELSE t \cup {0}))",
    r"out := ToString(LET Valid(set) == {x \in set : 6 \div x > 0} IN 3 \in Valid(IF k > 1 THEN 7 ELSE t \cup {0}))",
    r"out := ToString(LET Same(v) == v IN 3 \in Same({x \in t \cup {0} : 6 \div x > 0}) /\ Same(Nil) = Nil)",
    r"mixed := t \cup {0}; out := ToString(LET all == {x \in mixed : 6 \div x > 0} IN IF 9 \in all THEN all ELSE {})",
    // `Spin(1)` never ends, and none of these steps reaches it.
    r"out := ToString(LET Has(e) == k \in {0} \cup {IF j % 2 = 0 THEN e ELSE x : x \in s} IN Has(Spin(j % 2)))",
    r"out := ToString(LET Has(e) == \E x \in s : j % 2 = 0 /\ x = e IN Has(Spin(j % 2)))",
    r"out := ToString({x \in s : x = Spin(IF s = {} THEN 1 ELSE 0)})",
    r"out := ToString(\A x \in s : x > 4 => x /= Spin(IF \E y \in s : y > 4 THEN 0 ELSE 1))",
    r"out := ToString(LET all == {x \in t \cup {1} : Spin(IF x = 1 THEN 1 ELSE 0) = 0} IN \A x \in s : x = 1 \/ x \in all)",
    r"out := ToString(LET all == {x \in {1, 2} : Spin(x % 2) = 0} IN 2 \in all /\ \E y \in s : y > 99 /\ y = Cardinality(all))",
    r"out := ToString(Skips({x \in s : x > 9}, Spin(1)))",
    r"out := ToString(CHOOSE x \in {j} : \A y \in {j} : x = y \/ Spin(2 * x + 1) < Spin(2 * y + 1))",
    // A test of the minima stops at a smaller element, before the one whose key fails or never ends.
    r"out := ToString(2 \in {x \in {1, 2, 3} : \A y \in {1, 2, 3} : 6 \div (x - 3) >= 6 \div (y - 3)})",
    r"out := ToString(LET all == t \cup {-9, -8, 9} IN {-8} \subseteq {x \in all : \A y \in all \ {x} : 60 \div (x - 9) > 60 \div (y - 9)})",
    r"out := ToString(LET Best(set) == {x \in set : \A y \in set : x < y \/ (x = y /\ 6 \div x <= 6 \div y)} IN 2 \in Best({0, 2}))",
    r"out := ToString(LET all == {x \in 1..3 : \A y \in 1..3 : 6 \div (x - 3) >= 6 \div (y - 3)} IN \A z \in s : z # 2 \/ z \notin all)",
    r"out := ToString(LET all == {x \in 0..3 : 6 \div x > 0} IN 7 \in {x \in all : \A y \in all \ {x} : x % 2 < y % 2})",
    r"out := ToString(LET Best(e) == {x \in 1..3 : (x < 3 \/ x > e) /\ \A y \in 1..3 : (y < 3 \/ y > e) => x <= y} IN 2 \in Best(6 \div j))",
    r"out := ToString(2 \in {x \in 1..3 : \A y \in 1..3 : x + Spin(x \div 3) <= y + Spin(y \div 3)})",
    r"out := ToString(2 \in {x \in 1..2000000000 : \A y \in 1..2000000000 : x % 7 <= y % 7})",
    r"out := ToString({1} \in {x \in SUBSET (1..40) : \A y \in SUBSET (1..40) : Cardinality(x) <= Cardinality(y)})",
    r"out := ToString(LET Best(all) == {x \in all : \A y \in all : Cardinality(x) <= Cardinality(y)} IN {41} \in Best(SUBSET (1..40)))",
    r"out := ToString((IF Assert(TRUE, 0) THEN 2 ELSE 0) \in {x \in 1..3 : \A y \in 1..3 : 6 \div (x - 3) >= 6 \div (y - 3)})",
    r"out := ToString({2} \subseteq {x \in 0..3 : Assert(x > 0, 0)})",
    r"out := ToString(s \subseteq {x \in t : Assert(x > 1, 0)})",
    r"out := ToString((IF Assert(TRUE, 0) THEN {2} ELSE s) \subseteq {x \in 0..3 : 6 \div x > 0})",
];

#[test]
fn rewritten_steps_have_the_interpreters_results() {
    // These seeds start with each production twice.
    let seeds = (0..2 * Case::round_length()).step_by(scale(9, 1));
    let mut cases: Vec<_> = seeds.map(Case::new).collect();

    // Few productions search an index, so they get further rounds.
    let later = 2 * Case::round_length()..scale(4, 24) * Case::round_length();
    cases.extend(later.map(Case::new).filter(Case::is_large));

    cases.extend(REGRESSIONS.map(|text| Case {
        text: text.to_owned(),
        may_stop: false,
        may_skip: false,
    }));

    let mut equal_count = 0;
    let mut differences = Vec::new();
    for (case, outcome) in cases.iter().zip(compare(&cases)) {
        match outcome {
            FuzzOutcome::Equal => equal_count += 1,
            FuzzOutcome::Errors | FuzzOutcome::Skipped => {}
            FuzzOutcome::Different(how) => differences.push(format!("{}\n{how}", case.text)),
        }
    }

    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
    assert!(
        10 * equal_count > 9 * cases.len(),
        "only {equal_count} cases have a value"
    );
}
