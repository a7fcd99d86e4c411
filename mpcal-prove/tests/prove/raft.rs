//! The proof of the model that raftkv runs. It takes minutes, so it runs only with `MPCAL_NIGHTLY=1`.

use crate::campaign::is_nightly;
use crate::harness::{assert_contains, options, root};

#[test]
#[ignore = "needs z3: cargo xtask test"]
fn raftkv_has_election_safety_and_log_matching() {
    if !is_nightly() {
        return;
    }

    let directory = root().join("raftkv");
    let mut options = options();
    options.include = vec![directory.clone()];
    options.assumes_no_failures = true;

    let report = mpcal_prove::prove(directory.join("proofs/Logs.tla"), &options).unwrap();
    report.expect_proved();

    for property in ["ElectionSafety", "LogMatching"] {
        assert!(report.invariants.iter().any(|name| name == property));
    }
    assert_contains(&report.to_string(), "NumServers is an integer");
}
