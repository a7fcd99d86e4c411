//! Compile-fail tests for the errors that a user sees when a model or a resource binding is wrong.

mod libraries;

use std::process::Command;

/// The cases whose errors point into the runtime's sources, each with the parts of its error. A snapshot would contain
/// the line numbers of those sources.
const WITHOUT_SNAPSHOT: [(&str, &[&str]); 2] = [
    (
        "tests/ui/nickname_is_a_number.rs",
        &[
            "Str: From<{integer}>` is not satisfied",
            "Str` implements trait `From<T>`",
            "`From<&str>`",
            "required by this bound in `Member::new`",
        ],
    ),
    (
        "tests/ui/total_is_a_reference.rs",
        &[
            "`&Shared<i64>` is not marked as a plain variable",
            "the model gives this parameter no mapping macro",
            "add `impl PlainVariable for …`",
            "`PlainVariable` is implemented for `Shared<T>`",
        ],
    ),
];

#[test]
fn compile_errors_match_the_snapshots() {
    // CI compiles the workspace with Clippy, which prints longer paths in errors than rustc does.
    std::env::remove_var("RUSTC_WORKSPACE_WRAPPER");

    // These flags replace those of trybuild, so they repeat the two that affect the errors.
    let mut flags = libraries::flags();
    flags.extend(["--verbose", "-Adead_code"].map(str::to_owned));
    std::env::set_var("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"));

    let cases = trybuild::TestCases::new();
    for file in std::fs::read_dir("tests/ui").expect("the test directory exists") {
        let path = file.expect("the directory entry is readable").path();
        let is_case = path.extension().is_some_and(|extension| extension == "rs");
        if is_case
            && !WITHOUT_SNAPSHOT
                .iter()
                .any(|(case, _)| path.ends_with(case))
        {
            cases.compile_fail(path);
        }
    }
}

#[test]
fn errors_name_the_implementations_in_the_runtime() {
    for (case, parts) in WITHOUT_SNAPSHOT {
        let output = Command::new("rustc")
            .args([case, "--edition=2021", "--emit=metadata"])
            .args(["--out-dir", env!("CARGO_TARGET_TMPDIR")])
            .args(libraries::flags())
            .output()
            .expect("rustc runs");

        let report = String::from_utf8_lossy(&output.stderr);
        assert_eq!(report.matches("error[").count(), 1, "{report}");
        assert!(!report.contains("generated::"), "{report}");
        for part in parts {
            assert!(report.contains(part), "`{part}` is not in {report}");
        }
    }
}

/// A wrong binding produces exactly one error, and no error mentions the runtime's internal `generated` module.
#[test]
fn wrong_binding_gives_one_error_without_internal_paths() {
    let wrong = [
        "wrong_type",
        "network_has_other_messages",
        "network_has_no_index",
        "alarm_is_a_number",
    ];
    for name in wrong {
        let text = std::fs::read_to_string(format!("tests/ui/{name}.stderr"))
            .expect("the snapshot exists");
        assert_eq!(text.matches("error[").count(), 1, "{name}: {text}");
    }
    for file in std::fs::read_dir("tests/ui").expect("the test directory exists") {
        let path = file.expect("the directory entry is readable").path();
        let text = std::fs::read_to_string(&path).expect("the file is readable");
        assert!(!text.contains("generated::"), "{}: {text}", path.display());
    }
}
