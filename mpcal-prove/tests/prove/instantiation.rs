//! The facts that one obligation passes on to others must hold there too.

use mpcal_prove::Verdict;

use crate::harness::{assert_contains, check, options, try_prove};

const SPECIFICATION: &str = "INIT Init NEXT Next INVARIANT Inv";

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_core_does_not_apply_without_its_guard() {
    let body = r"VARIABLE x
        Init == x = 0
        Guarded == x < 5 /\ x' = x + 1
        Other == GUARD /\ x' = x + 1
        Next == Guarded \/ Other
        Inv == x <= 5";
    check(
        &body.replace("GUARD", "x < 4"),
        SPECIFICATION,
        Verdict::Proved,
    );
    check(
        &body.replace("GUARD", "x < 6"),
        SPECIFICATION,
        Verdict::NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_denial_of_one_conjunct_does_not_prove_the_next() {
    let body = r"VARIABLES x, y
        Init == x = 0 /\ y = 0
        Next == x' = x - 1 /\ y' = y + 1
        Inv == x <= 5 /\ y <= 5";
    check(body, SPECIFICATION, Verdict::NotInductive);
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_property_and_an_invariant_do_not_prove_each_other() {
    let body = r"VARIABLE x
        Init == x = 0
        Next == x' = x + 1
        Inv == x <= 5
        Stays == [][x' <= 5]_x";
    check(
        body,
        &format!("{SPECIFICATION} PROPERTY Stays"),
        Verdict::NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_choice_does_not_assume_its_own_candidate() {
    let body = r"VARIABLES x, s
        Init == x = 0 /\ s = {1}
        Next == GUARD /\ x' = (CHOOSE n \in s : TRUE) /\ s' = s \ {x'}
        Inv == \A n \in s : n > 0";
    check(
        &body.replace("GUARD", "s # {}"),
        SPECIFICATION,
        Verdict::Proved,
    );
    check(
        &body.replace("GUARD", "TRUE"),
        SPECIFICATION,
        Verdict::NotInductive,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_path_that_has_resisted_pruning_stays_in_a_retry() {
    let steps: Vec<_> = (0..64)
        .map(|n| format!(r"(x = {n} /\ x' = x + 1)"))
        .collect();
    let next = steps.join(r" \/ ");

    let cache = tempfile::tempdir().unwrap();
    let mut options = options();
    options.cache = Some(cache.path().into());
    options.only_lemmas = vec!["Inv".into()];

    // `Inv` must not hold merely as a corollary of an equivalent lemma.
    let configuration = format!("{SPECIFICATION} Same");
    for (limit, result) in [(64, "obligations hold"), (63, "does not preserve Inv")] {
        let body = format!(
            "VARIABLE x\nInit == x = 0\nNext == {next}\nInv == x <= {limit}\nSame == x + x <= 2 * {limit} + 1"
        );
        for _ in 0..2 {
            let report = try_prove(&body, &configuration, &options).unwrap();
            assert_contains(&report.summary, result);
        }
    }
}
