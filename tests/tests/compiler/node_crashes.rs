//! A comparison of `verify --crashes` and `--lost-disks` with TLC on both translations.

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
    let durable = lossy
        .replace("MODULE messages", "MODULE durable")
        .replace("LossyLink(ref losses)", "DurableLink");
    fs::write(directory.path().join("durable.tla"), durable).unwrap();

    for (model, properties, tlc, lost_disks) in [
        (
            "memory",
            "INVARIANT Starts Stays Together SameIds",
            "tlc --pluscal",
            0,
        ),
        ("messages", "INVARIANT Ordered", "tlc", 0),
        ("reliable", "", "tlc --pluscal", 0),
        ("resources", "PROPERTY Trusted Ends", "tlc --pluscal", 0),
        ("suspicion", "", "tlc", 0),
        ("stored", "INVARIANT Consistent PROPERTY Ends", "tlc", 1),
        ("durable", "", "tlc --pluscal", 2),
    ] {
        fs::write(
            directory.path().join(format!("{model}.cfg")),
            format!("{defaults} {properties}"),
        )
        .unwrap();
        let run = |command: &str| {
            let arguments = format!("{command} --crashes 2 --lost-disks {lost_disks} {model}.tla");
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
