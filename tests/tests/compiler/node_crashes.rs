//! A comparison of `verify --crashes` with TLC on both translations.

use std::fs;

use mpcal_test_support::CommandExt;
use mpcal_tests::{copy_of_models, distinct_states, mpcal_build, root};

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn tlc_finds_the_same_states_with_crashes() {
    let directory = copy_of_models(&root().join("mpcal-build/tests/crashes"));
    let defaults =
        "SPECIFICATION Spec CONSTANT defaultInitValue = defaultInitValue CHECK_DEADLOCK FALSE";

    let lossy = fs::read_to_string(directory.path().join("messages.tla")).unwrap();
    let reliable = lossy
        .replace("MODULE messages", "MODULE reliable")
        .replace("LossyLink(ref losses)", "ReliableLink");
    fs::write(directory.path().join("reliable.tla"), reliable).unwrap();

    for (model, properties, tlc) in [
        (
            "memory",
            "INVARIANT Starts Stays Together SameIds",
            "tlc --pluscal",
        ),
        ("messages", "INVARIANT Ordered", "tlc"),
        ("reliable", "", "tlc --pluscal"),
        ("resources", "PROPERTY Trusted Ends", "tlc --pluscal"),
        ("suspicion", "", "tlc"),
    ] {
        fs::write(
            directory.path().join(format!("{model}.cfg")),
            format!("{defaults} {properties}"),
        )
        .unwrap();
        let run = |command: &str| {
            let arguments = format!("{command} --crashes 2 {model}.tla");
            let output = mpcal_build(&arguments).run_in(directory.path());

            let text = mpcal_tests::text(&output);
            assert!(output.status.success(), "{arguments}: {text}");
            text
        };

        let count = distinct_states(&run(tlc)).expect("TLC prints its count");
        let report = run("verify");
        assert!(
            report.contains(&format!(" {count} distinct")),
            "{model}: TLC has {count} states, but: {report}"
        );
    }
}
