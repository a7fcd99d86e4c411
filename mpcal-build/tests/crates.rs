//! End-to-end tests that build real crates with cargo: the templates of `init`, and build scripts whose inputs are
//! edited between builds.
//!
//! All crates share one target directory that outlives the run, so their dependencies are compiled once. That
//! takes minutes for the templates, so only `cargo xtask nightly` builds them. The other crates have no dependencies.
#![cfg(feature = "cli")]

#[cfg(unix)]
mod cluster;
#[path = "libraries/dependencies.rs"]
mod dependencies;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::{Duration, SystemTime};

use mpcal_test_support::{CommandExt, mpcal_build};
use serde_json::Value;

const CHECKOUT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
const TEMPLATES: [&str; 4] = ["counter", "lock", "queue", "raft"];

/// A program that prints the generated code as text.
const PRINT_MODEL: &str =
    r#"fn main() { print!("{}", include_str!(concat!(env!("OUT_DIR"), "/M.rs"))); }"#;

/// A program that includes the generated code as a module.
const INCLUDE_MODEL: &str =
    r#"mod m { include!(concat!(env!("OUT_DIR"), "/M.rs")); } fn main() {}"#;

/// Returns an empty directory whose path is the same in every run, so that the target directory does not grow.
fn scratch(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join("crates")
        .join(name);
    if directory.exists() {
        fs::remove_dir_all(&directory).unwrap();
    }
    fs::create_dir_all(&directory).unwrap();
    directory
}

fn init(parent: &Path, arguments: &[&str]) -> Output {
    mpcal_build("init").args(arguments).run_in(parent)
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

struct Crate(PathBuf);

impl Crate {
    fn from_template(template: &str, name: &str) -> Self {
        let parent = scratch(&format!("{template}-{name}"));
        let output = init(&parent, &[name, "--template", template]);
        assert!(output.status.success(), "{}", stderr(&output));
        let krate = Self(parent.join(name));
        // Use the checkout's lock file, whose versions are already downloaded.
        krate.write(
            "Cargo.lock",
            fs::read(Path::new(CHECKOUT).join("Cargo.lock")).unwrap(),
        );
        krate
    }

    /// Creates a crate whose build script runs the test `scripts::NAME` of this executable, and whose program prints
    /// the code generated for the model `M`.
    ///
    /// The test inherits the script's environment and output, so cargo sees the same directives as from a script that
    /// calls `mpcal_build` itself, but has no dependency to compile.
    fn with_script(name: &str) -> Self {
        let krate = Self(scratch(name));
        fs::create_dir(krate.0.join("src")).unwrap();
        krate.write(
            "Cargo.toml",
            format!("[package]\nname = {name:?}\nedition = \"2021\"\n\n[workspace]\n"),
        );
        let executable = std::env::current_exe().unwrap();
        let command = format!("std::process::Command::new({executable:?})");
        let arguments = [
            "--ignored",
            "--nocapture",
            "--exact",
            &format!("scripts::{name}"),
        ]
        .map(str::to_owned);
        krate.write(
            "build.rs",
            format!("fn main() {{ assert!({command}.args({arguments:?}).status().unwrap().success()); }}"),
        );
        krate.write("src/main.rs", PRINT_MODEL);
        krate
    }

    fn write(&self, file: &str, contents: impl AsRef<[u8]>) {
        fs::write(self.0.join(file), contents).unwrap();
    }

    fn cargo(&self, arguments: &[&str]) -> Output {
        let mut cargo = Command::new(env!("CARGO"));
        cargo
            .args(arguments)
            .args(["--offline", "--color=never"])
            .current_dir(&self.0);
        cargo.env(
            "CARGO_TARGET_DIR",
            Path::new(env!("CARGO_TARGET_TMPDIR")).join("crates-target"),
        );
        cargo
            .env("CARGO_PROFILE_DEV_DEBUG", "0")
            .env("CARGO_INCREMENTAL", "0")
            .output()
            .unwrap()
    }

    #[track_caller]
    fn succeed(&self, arguments: &[&str]) -> Output {
        let output = self.cargo(arguments);
        assert!(
            output.status.success(),
            "{}: {}",
            self.0.display(),
            stderr(&output)
        );
        output
    }

    /// Builds the crate and returns the code generated for its model.
    #[track_caller]
    fn generated(&self) -> String {
        String::from_utf8(self.succeed(&["run"]).stdout).unwrap()
    }

    /// Builds the crate and returns the line of the generated code that defines the model's hash.
    #[track_caller]
    fn model_hash(&self) -> String {
        let generated = self.generated();
        let line = generated
            .lines()
            .find(|line| line.contains("const MODEL_HASH"));
        line.unwrap_or_else(|| panic!("there is no hash in {generated}"))
            .to_owned()
    }

    #[track_caller]
    fn assert_fresh(&self) {
        let log = stderr(&self.succeed(&["build", "--verbose"]));
        assert!(!log.contains("Dirty") && !log.contains("Running"), "{log}");
    }

    /// Asserts that a program that includes the generated code fails to build with `message`.
    #[track_caller]
    fn assert_fails(&self, message: &str) {
        self.write("src/main.rs", INCLUDE_MODEL);
        let output = self.cargo(&["build"]);
        self.write("src/main.rs", PRINT_MODEL);
        assert!(
            !output.status.success() && stderr(&output).contains(message),
            "{}",
            stderr(&output)
        );
    }
}

fn model(head: &str, body: &str) -> String {
    format!(
        "---- MODULE M ----\n{head}\n(* --mpcal M {{\n  archetype A(ref x) {{ {body} }}\n  variables v = 0;\n  \
         process (p = 1) == instance A(ref v);\n}} *)\n====\n"
    )
}

fn module(name: &str, definition: &str) -> String {
    format!("---- MODULE {name} ----\n{definition}\n====\n")
}

/// The build scripts of the crates that [`Crate::with_script`] creates.
mod scripts {
    use mpcal_build::Config;

    /// Returns the default configuration, after ending the line that the test harness may have started. Cargo reads a
    /// directive only at the start of a line.
    fn config() -> Config {
        assert!(
            std::env::var_os("TARGET").is_some(),
            "this test must be started by a build script"
        );
        println!();
        Config::new()
    }

    #[test]
    #[ignore = "a build script that another test runs"]
    fn stale() {
        let _ = config().separate_tla("System").compile("M.tla");
    }

    #[test]
    #[ignore = "a build script that another test runs"]
    fn later() {
        config().include("library").build("M.tla");
    }

    #[test]
    #[ignore = "a build script that another test runs"]
    fn importer() {
        config().build("M.tla");
    }

    #[test]
    #[ignore = "a build script that another test runs"]
    fn git_importer() {
        importer();
    }
}

/// The tests that compile the dependencies of the templates. `cargo xtask nightly` runs this module.
mod slow {
    use super::{Crate, TEMPLATES};

    #[test]
    #[ignore = "slow: cargo xtask nightly"]
    fn every_template_builds_under_the_name_of_one_of_its_dependencies() {
        for (template, name) in
            TEMPLATES
                .into_iter()
                .zip(["tokio", "serde_json", "clap", "hyper-util"])
        {
            Crate::from_template(template, name).succeed(&["build"]);
        }
    }

    #[test]
    #[ignore = "slow: cargo xtask nightly"]
    fn the_default_template_builds_under_awkward_names() {
        for name in ["counter", "self", "std", "Mixed-Case_1", "mpcal_runtime"] {
            Crate::from_template("counter", name).succeed(&["build"]);
        }
    }
}

/// Cargo reports a name clash when it loads the manifest or writes the lock file, so this test need not compile
/// anything.
#[test]
fn every_template_resolves_under_every_name_that_init_accepts() {
    for template in TEMPLATES {
        for name in ["kv", "simulated", "test"] {
            let krate = Crate::from_template(template, name);
            krate.succeed(&["tree", "--depth=1"]);
            let metadata = krate.succeed(&["metadata", "--no-deps", "--format-version=1"]);
            let metadata: Value = serde_json::from_slice(&metadata.stdout).unwrap();
            let package = metadata["packages"]
                .as_array()
                .unwrap()
                .iter()
                .find(|p| p["name"] == name)
                .unwrap();
            let targets = package["targets"].as_array().unwrap();
            assert!(
                targets
                    .iter()
                    .any(|t| t["kind"][0] == "bin" && t["name"] == name),
                "{template}: {name}"
            );
        }
    }
}

/// `raft` gets only random walks here. `cargo xtask install` explores all its states.
#[test]
fn the_model_of_every_template_has_no_warning_and_no_violation() {
    for (template, model) in [
        ("lock", "locksvc.tla"),
        ("queue", "dqueue.tla"),
        ("raft", "raft.tla"),
    ] {
        let krate = Crate::from_template(template, "checked");
        let tool = |arguments: &[&str]| mpcal_build("").args(arguments).run_in(&krate.0);
        let generated = tool(&["rust", model]);
        assert!(
            generated.status.success() && generated.stderr.is_empty(),
            "{}",
            stderr(&generated)
        );
        let limit: &[&str] = if template == "raft" {
            &["--simulate", "--walks", "50"]
        } else {
            &[]
        };
        let verified = tool(&[&["verify", model], limit].concat());
        assert!(verified.status.success(), "{verified:?}");
    }
}

#[test]
fn reserved_names_are_rejected_before_any_file_is_written() {
    let parent = scratch("refused");
    for (template, name) in [
        ("lock", "build"),
        ("raft", "mpcal-values"),
        ("counter", "deps"),
    ] {
        let output = init(&parent, &[name, "--template", template]);
        assert_eq!(output.status.code(), Some(2));
        assert!(
            stderr(&output).contains(&format!("cannot be called `{name}`")),
            "{}",
            stderr(&output)
        );
        assert!(!parent.join(name).exists());
    }
}

#[cfg(unix)]
#[test]
fn the_path_of_the_checkout_is_escaped_for_toml() {
    let parent = scratch("escaped").canonicalize().unwrap();
    // A decomposed umlaut, as macOS stores it, is among the characters that `{:?}` writes as `\u{…}`.
    let checkout = parent.join("u\u{308}ber \"a\\b\"\u{a0}\t'");
    fs::create_dir(&checkout).unwrap();
    for entry in ["mpcal-runtime", "mpcal-build", "mpcal-check"] {
        std::os::unix::fs::symlink(Path::new(CHECKOUT).join(entry), checkout.join(entry)).unwrap();
    }
    for template in TEMPLATES {
        assert!(
            init(
                &parent,
                &[
                    template,
                    "--template",
                    template,
                    "--mpcal",
                    checkout.to_str().unwrap()
                ]
            )
            .status
            .success()
        );
        let manifest = fs::read_to_string(parent.join(template).join("Cargo.toml")).unwrap();
        let escaped = "/u\u{308}ber \\\"a\\\\b\\\"\u{a0}\\t'/mpcal-runtime\"";
        assert!(manifest.contains(escaped), "{manifest}");
    }
}

#[test]
fn an_ignored_failure_never_leaves_the_previous_model() {
    let krate = Crate::with_script("stale");
    let separate = krate.0.join("System.tla");
    krate.write("Values.tla", module("Values", "Value == 1"));
    krate.write("M.tla", model("EXTENDS Values", "a: x := Value;"));
    let first = krate.model_hash();
    assert!(separate.exists());

    krate.write("M.tla", model("EXTENDS Values", "x := Value;"));
    krate.assert_fails("error[label-required]");
    assert!(!separate.exists());

    // The script ignores the error and succeeds, so cargo runs it again only for files listed in `rerun-if-changed`.
    krate.write("M.tla", model("EXTENDS Values", "a: x := Value;"));
    krate.write("Values.tla", module("Values", "Other == 1"));
    krate.assert_fails("error[unknown-name]");
    krate.write("Values.tla", module("Values", "Value == 1"));
    assert_eq!(krate.model_hash(), first);
    assert!(separate.exists());
    krate.assert_fresh();
}

#[cfg(unix)]
#[test]
fn only_new_input_files_trigger_a_rebuild() {
    let krate = Crate::with_script("later");
    krate.write(
        "M.tla",
        model(
            "EXTENDS Naturals, TLC, FiniteSetsExt\nCONSTANT N",
            "a: x := Max({1, 2}); print N;",
        ),
    );
    let built_in = krate.model_hash();
    krate.assert_fresh();
    krate.write("notes.txt", "unrelated");
    krate.assert_fresh();

    fs::create_dir(krate.0.join("library")).unwrap();
    krate.write(
        "library/FiniteSetsExt.tla",
        module("FiniteSetsExt", "Max(S) == 7"),
    );
    let included = krate.model_hash();
    assert_ne!(included, built_in);
    krate.assert_fresh();

    // A file that is moved or unpacked keeps its old modification time.
    krate.write("FiniteSetsExt.tla", module("FiniteSetsExt", "Max(S) == 8"));
    let file = File::open(krate.0.join("FiniteSetsExt.tla")).unwrap();
    file.set_modified(SystemTime::now() - Duration::from_secs(86_400))
        .unwrap();
    let beside = krate.model_hash();
    assert!(beside != included && beside != built_in);

    krate.write("M.cfg", "CONSTANT N = 937");
    let configured = krate.generated();
    assert!(
        configured.contains("pub fn checked()") && configured.contains("937"),
        "{configured}"
    );
    krate.assert_fresh();

    fs::remove_file(krate.0.join("M.cfg")).unwrap();
    assert!(!krate.generated().contains("pub fn checked()"));
}
