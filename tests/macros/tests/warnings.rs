//! Warnings and options. trybuild does not see the compiler's standard error, so these tests run rustc themselves.

mod libraries;

use std::io::Write;
use std::process::{Command, Stdio};

const MISSPELT_FIELD: &str =
    "--mpcal M { process (p = 1) variables r = [count |-> 0]; { a: r.count := r.cuont; } }";

/// Checks a crate that denies Rust's warnings and passes `options` to the macro.
#[track_caller]
fn check(options: &str, builds: bool, expected: &str) {
    let mut rustc = Command::new("rustc")
        .args([
            "-",
            "--edition=2021",
            "--crate-type=lib",
            "--emit=metadata",
            "-Dwarnings",
        ])
        .args(["--out-dir", env!("CARGO_TARGET_TMPDIR")])
        .args(libraries::flags())
        .stdin(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();

    let source = format!("pub mod model {{ mpcal_macros::mpcal!({MISSPELT_FIELD:?}{options}); }}");
    rustc
        .stdin
        .take()
        .unwrap()
        .write_all(source.as_bytes())
        .unwrap();

    let output = rustc.wait_with_output().unwrap();
    let report = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.success() == builds && report.contains(expected),
        "{report}"
    );
}

#[test]
fn a_warning_is_shown_and_does_not_fail_the_build() {
    check("", true, "warning[always-fails]");
}

#[test]
fn a_denied_warning_fails_the_build() {
    check(r#", deny = "always-fails""#, false, "error[always-fails]");
    check(
        r#", specialize_operators = true, deny = ["eager-read", "strict"],"#,
        false,
        "error[always-fails]",
    );
}

#[test]
fn an_unknown_option_is_an_error() {
    check(r#", forbid = "strict""#, false, "expected `deny");
}
