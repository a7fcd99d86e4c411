//! Compile-fail tests for the errors that a user sees when a model or a resource binding is wrong.

mod libraries;

#[test]
fn compile_errors_match_the_snapshots() {
    // CI compiles the workspace with Clippy, which prints longer paths in errors than rustc does.
    std::env::remove_var("RUSTC_WORKSPACE_WRAPPER");

    // These flags replace those of trybuild, so they repeat the two that affect the errors.
    let flags = [&libraries::macro_flag(), "--verbose", "-Adead_code"];
    std::env::set_var("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"));

    trybuild::TestCases::new().compile_fail("tests/ui/*.rs");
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
