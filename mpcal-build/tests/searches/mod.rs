//! Tests of searches in which a violation is easy to lose: under reductions, with external data, and without memory.

mod data_files;
mod inputs;
#[cfg(target_os = "linux")]
mod memory;
mod reductions;
mod sections;

use crate::project::Project;

/// Creates a project whose module `M` has this `body`, and whose configuration has these further `entries`.
fn specification(body: &str, entries: &str) -> Project {
    let module = format!(
        "---- MODULE M ----\nEXTENDS Integers, Sequences, TLC, Json, CSV, IOUtils\n{body}\n====\n"
    );
    Project::new(&[
        ("M.tla", &module),
        (
            "M.cfg",
            &format!("INIT Init NEXT Next CHECK_DEADLOCK FALSE {entries}"),
        ),
    ])
}

/// Creates a project that counts to 20, and has the invariant `x # forbidden`.
fn counter(definitions: &str, forbidden: &str) -> Project {
    let body = format!(
        "{definitions}\nVARIABLE x\nInit == x = 0\nNext == x < 20 /\\ x' = x + 1\nInv == x # {forbidden}"
    );
    specification(&body, "INVARIANT Inv")
}

/// Runs a shell script in `project`, with `mpcal-build` as `$0`. Asserts its exit code, and a part of its output.
#[cfg(unix)]
#[track_caller]
fn expect_script(project: &Project, script: &str, code: i32, part: &str) {
    let mut shell = std::process::Command::new("sh");
    let output = shell
        .args(["-c", script, env!("CARGO_BIN_EXE_mpcal-build")])
        .current_dir(project.path(""))
        .output()
        .unwrap();

    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(
        output.status.code() == Some(code) && text.contains(part),
        "`{script}`: {}\n{text}",
        output.status
    );
}
