//! A comparison of `verify --crashes` with TLC on both translations.

use std::fs;
use std::process::Command;

use mpcal_tests::{copy_of_models, distinct_states, root};

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn tlc_finds_the_same_states_with_crashes() {
    let directory = copy_of_models(&root().join("mpcal-build/tests/crashes"));
    let defaults =
        "SPECIFICATION Spec CONSTANT defaultInitValue = defaultInitValue CHECK_DEADLOCK FALSE";

    for (model, properties, tlc) in [
        (
            "memory",
            "INVARIANT Starts Stays Together SameIds",
            "tlc --pluscal",
        ),
        ("messages", "INVARIANT Ordered", "tlc"),
        ("resources", "PROPERTY Trusted Ends", "tlc --pluscal"),
    ] {
        fs::write(
            directory.path().join(format!("{model}.cfg")),
            format!("{defaults} {properties}"),
        )
        .unwrap();
        let run = |command: &str| {
            let arguments = format!("{command} --crashes 2 {model}.tla");
            let mut command = Command::new(env!("CARGO_BIN_EXE_mpcal"));
            let output = command
                .args(arguments.split(' '))
                .current_dir(directory.path())
                .output()
                .unwrap();

            let text =
                String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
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
