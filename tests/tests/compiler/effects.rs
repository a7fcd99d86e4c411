//! A comparison of `verify` with TLC on both translations of a model with `Effect`.

use std::fs;

use mpcal_test_support::CommandExt;
use mpcal_tests::{copy_of_models, distinct_states, mpcal_build, root};

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn tlc_has_the_same_verdicts_and_states_with_effects() {
    let directory = copy_of_models(&root().join("mpcal-build/tests/effects"));
    let all = "INVARIANT NeverChargedTwice PROPERTY AllAreCharged Termination";

    for (deduplicates, properties, tlc, flags, holds) in [
        ("TRUE", all, "tlc", "", true),
        ("TRUE", all, "tlc --pluscal", "--crashes 0", true),
        (
            "FALSE",
            "INVARIANT PaidIsCharged",
            "tlc --pluscal",
            "--crashes 2 --lost-disks 1",
            true,
        ),
        ("FALSE", "PROPERTY NoChargeAfterTheEnd", "tlc", "", false),
    ] {
        let configuration = format!(
            "SPECIFICATION Spec CONSTANTS Orders = {{1, 2}} MaxFaults = 1 Deduplicates = {deduplicates} {properties}"
        );
        fs::write(directory.path().join("payments.cfg"), configuration).unwrap();
        let run = |command: &str| {
            let arguments = format!("{command} {flags} payments.tla");
            let output = mpcal_build(&arguments).run_in(directory.path());

            let text = mpcal_tests::text(&output);
            assert_eq!(output.status.success(), holds, "{arguments}: {text}");
            assert!(
                holds || text.contains("paymentsLandsLate"),
                "{arguments}: {text}"
            );
            text
        };

        let (of_tlc, report) = (run(tlc), run("verify"));
        if holds {
            let count = distinct_states(&of_tlc).expect("TLC prints its count");
            assert!(
                report.contains(&format!(" {count} distinct")),
                "TLC has {count} states, but: {report}"
            );
        }
    }
}
