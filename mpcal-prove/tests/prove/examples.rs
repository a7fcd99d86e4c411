//! The proofs that come with the examples. The slow ones are in `slow.rs`.

use mpcal_prove::Options;

use crate::harness::{options, root};

pub(crate) fn with_crashes() -> Options {
    let mut options = options();
    options.has_crashes = true;
    options
}

/// Asserts that the invariants of `module` are proved, and that `property` is one of them.
#[track_caller]
pub(crate) fn check(module: &str, property: &str, options: &Options) {
    let report = mpcal_prove::prove(root().join(module), options).unwrap();

    report.expect_proved();
    assert!(
        report.invariants.iter().any(|name| name == property),
        "{report}"
    );
    assert!(report.diagnostics.is_empty(), "{report}");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn echo_answers_the_caller() {
    check("examples/echo/lemmas.tla", "OwnEcho", &options());
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn nested_counts_each_signature_once() {
    check("examples/nested/lemmas.tla", "CountedOnce", &options());
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn locksvc_has_one_holder() {
    check("examples/locksvc/lemmas.tla", "MutualExclusion", &options());
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn loadbalancer_serves_whole_files_despite_crashes() {
    check(
        "examples/loadbalancer/lemmas.tla",
        "WholeOrNothing",
        &with_crashes(),
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn proxy_answers_the_current_request() {
    check("examples/proxy/lemmas.tla", "AnswersMatch", &options());
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn dqueue_hands_out_each_item_once() {
    check("examples/dqueue/lemmas.tla", "EachItemOnce", &options());
}
