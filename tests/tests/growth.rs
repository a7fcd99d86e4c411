//! A scalability test: compile time grows linearly with the length of a model, and long models do not overflow the
//! stack.

use std::fs;
use std::time::{Duration, Instant};

use mpcal_test_support::CommandExt;
use mpcal_tests::mpcal_build;
use mpcal_tests::tier::scale;

fn module(body: &str) -> String {
    format!(
        "---- MODULE long ----\nEXTENDS Naturals\n(*\n--mpcal long {{\n  variables x = 0;\n  process (P = 1) {{\n{body}  }}\n\
         }}\n\\* BEGIN PLUSCAL TRANSLATION\n\\* END PLUSCAL TRANSLATION\n*)\n====\n"
    )
}

/// Returns the fastest of three runs of the command, to reduce noise from other load on the machine.
fn time(arguments: &[&str], body: &str) -> Duration {
    let directory = tempfile::tempdir().expect("a directory can be made");
    fs::write(directory.path().join("long.tla"), module(body)).expect("a file can be written");
    let run = |_| {
        let start = Instant::now();
        let output = mpcal_build("")
            .args(arguments)
            .arg("long.tla")
            .run_in(directory.path());
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(
            output.status.success(),
            "{:?}: {}",
            output.status,
            stderr.lines().next().unwrap_or_default()
        );
        start.elapsed()
    };
    (0..3).map(run).min().expect("there are three runs")
}

#[test]
fn compile_time_is_linear_in_model_size() {
    let writes = |n: usize| {
        format!(
            "l:\n{}",
            (0..n)
                .map(|i| format!("x := x + {i};\n"))
                .collect::<String>()
        )
    };
    let labels = |n: usize| {
        (0..n)
            .map(|i| format!("l{i}: x := x + {i};\n"))
            .collect::<String>()
    };
    let compare = |what: &str, command: &[&str], count: usize, body: &dyn Fn(usize) -> String| {
        let short = time(command, &body(count));
        let long = time(command, &body(count * 4));
        println!(
            "{command:?}: {count} {what} {short:.2?}, {} {what} {long:.2?}",
            count * 4
        );
        assert!(
            long < short * 9,
            "{command:?} of {what}: {short:?}, {long:?}"
        );
    };
    compare(
        "writes",
        &["pluscal", "--stdout"],
        scale(500, 1500),
        &writes,
    );
    compare(
        "labels",
        &["pluscal", "--stdout"],
        scale(600, 2500),
        &labels,
    );
    compare("labels", &["check"], scale(400, 1500), &labels);
}
