//! Tests of how a build script reports an invalid model. The test binary runs itself as the build script.

use std::fs;
use std::path::Path;
use std::process::Command;

use mpcal_tests::fixtures;

/// The environment variable that names the directory in which the build script reads the model and writes the generated
/// module.
const DIRECTORY: &str = "BUILD_SCRIPT_OF";

/// The build script under test.
#[test]
#[ignore = "the tests below run it as a program of its own"]
fn script() {
    let directory = std::env::var_os(DIRECTORY).expect("`BUILD_SCRIPT_OF` is set");
    let directory = Path::new(&directory);
    mpcal_build::Config::new()
        .out_dir(directory)
        .build(directory.join("model.tla"));
}

/// Runs the build script and returns its `cargo::` directives and its standard error.
///
/// Asserts that the script fails exactly if it writes to standard error.
fn run(directory: &Path) -> (Vec<String>, String) {
    let program = std::env::current_exe().expect("the test binary has a path");
    let script = [
        "--ignored",
        "--exact",
        "build_script::script",
        "--nocapture",
    ];
    // With `OUT_DIR` set, the script also names files that do not exist. `mpcal-build/tests/crates.rs` tests that with
    // cargo itself.
    let output = Command::new(program)
        .args(script)
        .env(DIRECTORY, directory)
        .env_remove("OUT_DIR")
        .output()
        .expect("the script runs");
    let stdout = String::from_utf8_lossy(&output.stdout);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(
        output.status.code(),
        Some(i32::from(!stderr.is_empty())),
        "{stderr}"
    );
    (
        stdout
            .lines()
            .filter(|line| line.starts_with("cargo::"))
            .map(str::to_owned)
            .collect(),
        stderr.into_owned(),
    )
}

/// The diagnostic goes only to standard error, which cargo shows once. Cargo would repeat anything that is printed as a
/// directive.
#[test]
fn an_invalid_model_fails_the_build_with_only_its_diagnostic() {
    let directory = tempfile::tempdir().unwrap();
    let model = directory.path().join("model.tla");
    let valid = fs::read_to_string(fixtures("models").join("macros.tla")).unwrap();
    fs::write(&model, &valid).unwrap();
    let dependency = format!("cargo::rerun-if-changed={}", model.display());
    assert_eq!(run(directory.path()), (vec![dependency], String::new()));
    let module = directory.path().join("model.rs");
    assert!(module.exists());

    fs::write(&model, valid.replacen(":=", ":= nobody +", 1)).unwrap();
    let (directives, stderr) = run(directory.path());
    assert_eq!(directives, [""; 0]);
    assert!(
        stderr.starts_with("error[") && stderr.contains("model.tla:") && stderr.contains("nobody"),
        "{stderr}"
    );
    assert_eq!(stderr.matches("error[").count(), 1, "{stderr}");
    assert!(
        !stderr.contains("unwrap") && !stderr.contains("panicked"),
        "{stderr}"
    );
    assert!(
        !module.exists(),
        "the stale generated module was not removed"
    );

    fs::remove_file(&model).unwrap();
    let (directives, stderr) = run(directory.path());
    assert_eq!(directives, [""; 0]);
    assert!(
        stderr.starts_with("error: ") && stderr.contains("model.tla"),
        "{stderr}"
    );
}
