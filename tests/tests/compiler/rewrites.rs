//! A fixed sample of `cargo xtask fuzz rewrites`, which compares generated Rust with the interpreter.

use mpcal_tests::fuzz::rewrites::{compare, Case};
use mpcal_tests::fuzz::FuzzOutcome;
use mpcal_tests::tier::scale;

/// Steps that a rewrite once got wrong.
const REGRESSIONS: [&str; 7] = [
    r"mixed := {x \in DOMAIN f : x /= j}; out := ToString(mixed)",
    r"out := ToString(\E x \in {y \in t : y = k \/ y = 6 \div j} : k \in DOMAIN f /\ x = f[k])",
    "mixed := LET Values(map) == Range(map) IN Values(f); out := ToString(mixed)",
    r"out := ToString(LET IsNone(v) == {<<v, x>> : x \in s} = {} IN IsNone(Head(q)))",
    "out := ToString(IsRestriction(g, AntiFunction(f)))",
    r"out := ToString(RestrictDomain([x \in DOMAIN f |-> g[x]], LAMBDA x : k \in DOMAIN f /\ x > f[k]))",
    r"out := ToString(LET Has(map) == LET keys == DOMAIN map IN s \subseteq keys IN Has(AntiFunction(f)))",
];

#[test]
fn rewritten_steps_have_the_interpreters_results() {
    // These seeds start with each production in each edition.
    let seeds = (0..2 * Case::round_length()).step_by(scale(9, 1));
    let mut cases: Vec<_> = seeds.map(Case::new).collect();

    // Few productions search an index, so they get further rounds.
    let later = 2 * Case::round_length()..scale(4, 24) * Case::round_length();
    cases.extend(later.map(Case::new).filter(Case::is_large));

    cases.extend(REGRESSIONS.map(|text| Case {
        text: text.to_owned(),
        edition: 2,
        may_stop: false,
        may_skip: false,
    }));

    let mut equal_count = 0;
    let mut differences = Vec::new();
    for (case, outcome) in cases.iter().zip(compare(&cases)) {
        match outcome {
            FuzzOutcome::Equal => equal_count += 1,
            FuzzOutcome::Errors | FuzzOutcome::Skipped => {}
            FuzzOutcome::Different(how) => {
                differences.push(format!("edition {}: {}\n{how}", case.edition, case.text))
            }
        }
    }

    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
    assert!(
        10 * equal_count > 9 * cases.len(),
        "only {equal_count} cases have a value"
    );
}
