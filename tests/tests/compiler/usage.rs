//! Tests of how the command treats files, and of errors that are not caused by a model.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Output;

use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::tier::sample;
use mpcal_tests::{files, fixtures, mpcal_build, root, text};
use serde_json::Value;

fn mpcal(directory: &Path, arguments: &[&str]) -> Output {
    mpcal_build("").args(arguments).run_in(directory)
}

/// Parses each line of standard error as JSON.
#[track_caller]
fn json(output: &Output) -> Vec<Value> {
    let lines = String::from_utf8(output.stderr.clone()).expect("the output is UTF-8");
    lines
        .lines()
        .map(|l| serde_json::from_str(l).unwrap_or_else(|e| panic!("{e}: {l}")))
        .collect()
}

/// Copies the fixture `macros.tla` into `directory` and returns its text.
fn macros(directory: &Path) -> String {
    let text =
        fs::read_to_string(fixtures("models").join("macros.tla")).expect("the fixture can be read");
    fs::write(directory.join("macros.tla"), &text).expect("a file can be written");
    text
}

/// Returns `true` if `diagnostic` is the general error about a misplaced annotation, and `others` have a specific one.
fn is_replaced(diagnostic: &str, others: &BTreeSet<String>) -> bool {
    let general: Value = serde_json::from_str(diagnostic).unwrap();
    let replaces = |other: &String| {
        let other: Value = serde_json::from_str(other).unwrap();
        other["code"] == "type-annotation" && other["primary"]["line"] == general["primary"]["line"]
    };
    general["code"] == "ignored-annotation" && others.iter().any(replaces)
}

/// `check` reports exactly the diagnostics of `rust`, `types` and, if the file has translation markers, `pluscal`.
#[test]
fn check_reports_the_diagnostics_of_the_back_ends() {
    for (folder, count) in [("errors", 12), ("models", 3), ("compile", 1)] {
        let directory = fixtures(folder);
        for path in sample(files(&directory, "tla"), count) {
            let file = path
                .file_name()
                .and_then(|n| n.to_str())
                .expect("a file has a name");
            let run = |command: &[&str]| {
                let common = ["--message-format", "json", "--deny", "untyped", file];
                let output = mpcal(&directory, &[command, &common].concat());
                let diagnostics: BTreeSet<String> =
                    json(&output).iter().map(Value::to_string).collect();
                (output.status.code(), diagnostics)
            };
            let pluscal = run(&["pluscal", "--stdout"]);
            let rust = run(&["rust"]);
            let types = run(&["types"]);
            assert_eq!(run(&["check", "--only", "pluscal"]), pluscal, "{file}");
            assert_eq!(run(&["check", "--only", "rust"]), rust, "{file}");

            for missing in types.1.difference(&rust.1) {
                assert!(
                    is_replaced(missing, &rust.1),
                    "{file}: {missing} and {rust:?}"
                );
            }

            let marked =
                fs::read_to_string(&path).is_ok_and(|t| t.contains("PLUSCAL TRANSLATION\n"));
            if marked {
                let mut kept = pluscal.1;
                kept.retain(|diagnostic| !is_replaced(diagnostic, &rust.1));
                let all = (pluscal.0.max(rust.0), &kept | &rust.1);
                assert_eq!(run(&["check"]), all, "{file}");
            }
        }
    }
}

/// A model that is only compiled to Rust needs neither translation markers nor a process.
#[test]
fn check_accepts_a_rust_only_model() {
    let directory = tempfile::tempdir().unwrap();
    let block = "--mpcal M { archetype A(ref x) { start: x := 1; } }";
    fs::write(directory.path().join("m.tla"), block).unwrap();
    let output = mpcal(directory.path(), &["check", "m.tla"]);
    assert_eq!(output.code_and_text(), (Some(0), String::new()));
    assert_eq!(
        mpcal(directory.path(), &["check", "--only", "pluscal", "m.tla"])
            .status
            .code(),
        Some(1)
    );
}

#[test]
fn errors_without_a_span_are_json_too() {
    let directory = tempfile::tempdir().unwrap();
    macros(directory.path());
    fs::write(directory.path().join("wide.tla"), [0xff, 0xfe, b'-', 0]).unwrap();
    fs::create_dir(directory.path().join("folder.tla")).unwrap();
    let cases: &[(&[&str], Option<&str>, &str)] = &[
        (&["check", "gone.tla"], Some("gone.tla"), "No such file"),
        (&["pluscal", "gone.tla"], Some("gone.tla"), "No such file"),
        (&["fmt", "gone.tla"], Some("gone.tla"), "No such file"),
        (&["types", "folder.tla"], Some("folder.tla"), "directory"),
        (&["rust", "wide.tla"], Some("wide.tla"), "UTF-16"),
        (
            &["check", "--config", "gone.cfg", "macros.tla"],
            Some("gone.cfg"),
            "No such file",
        ),
        (
            &["rust", "macros.tla", "-o", "gone/x.rs"],
            Some("gone/x.rs"),
            "No such file",
        ),
        (
            &["explain", "untypd"],
            None,
            "there is no diagnostic code `untypd`",
        ),
        (
            &["check", "--deny", "untypd", "macros.tla"],
            None,
            "there is no diagnostic code `untypd`",
        ),
        (
            &["chekc", "macros.tla"],
            None,
            "unrecognized subcommand 'chekc'",
        ),
        (&["check"], None, "required arguments"),
        (
            &["tlc", "--tlc-jar", "gone.jar", "macros.tla"],
            Some("gone.jar"),
            "No such file",
        ),
        (&["init", "1st"], Some("1st"), "the name of a crate"),
        (
            &["init", "first", "--mpcal", "gone"],
            Some("gone"),
            "there is no crate `mpcal-runtime` in this directory",
        ),
    ];
    for (arguments, path, message) in cases {
        let output = mpcal(
            directory.path(),
            &[arguments, &["--message-format", "json"][..]].concat(),
        );
        let diagnostics = json(&output);
        assert_eq!(
            (output.status.code(), diagnostics.len()),
            (Some(2), 1),
            "{arguments:?}: {diagnostics:?}"
        );
        assert_eq!(
            (
                diagnostics[0]["path"].as_str(),
                diagnostics[0]["severity"].as_str()
            ),
            (*path, Some("error")),
            "{diagnostics:?}"
        );
        assert!(
            diagnostics[0]["message"]
                .as_str()
                .is_some_and(|m| m.contains(message)),
            "{diagnostics:?}"
        );
        let human = mpcal(directory.path(), arguments);
        let text = text(&human);
        assert!(
            human.status.code() == Some(2) && text.starts_with("error: ") && text.contains(message),
            "{text}"
        );
    }
    let near = mpcal(directory.path(), &["explain", "untypd"]);
    assert!(
        text(&near).contains("did you mean `untyped`?"),
        "{}",
        text(&near)
    );
}

#[cfg(unix)]
#[test]
fn a_link_stays_a_link() {
    use std::os::unix::fs::symlink;
    let directory = tempfile::tempdir().unwrap();
    let at = |name: &str| directory.path().join(name);
    fs::create_dir(at("real")).unwrap();
    macros(&at("real"));
    symlink("real/macros.tla", at("macros.tla")).unwrap();
    symlink("real/new.rs", at("new.rs")).unwrap();
    for arguments in [
        &["pluscal", "macros.tla"][..],
        &["fmt", "macros.tla"],
        &["rust", "macros.tla", "-o", "new.rs"],
    ] {
        let output = mpcal(directory.path(), arguments);
        output.assert_success();
    }
    assert!(fs::read_link(at("macros.tla")).is_ok() && fs::read_link(at("new.rs")).is_ok());
    assert!(
        fs::read_to_string(at("real/macros.tla"))
            .unwrap()
            .contains("--algorithm macros {")
    );
    assert!(
        fs::read_to_string(at("real/new.rs"))
            .unwrap()
            .contains("pub struct")
    );
    // A special file such as `/dev/null` is written to, not replaced.
    let output = mpcal(directory.path(), &["rust", "macros.tla", "-o", "/dev/null"]);
    output.assert_success();
    assert!(!fs::metadata("/dev/null").unwrap().is_file());
}

#[test]
fn a_read_only_file_is_left_alone() {
    let directory = tempfile::tempdir().unwrap();
    let before = macros(directory.path());
    let loose = before.replace("variables", "variables\n\n");
    let file = directory.path().join("macros.tla");
    let lock = |on: bool| {
        let mut permissions = fs::metadata(&file).unwrap().permissions();
        permissions.set_readonly(on);
        fs::set_permissions(&file, permissions).unwrap();
    };
    for (text_before, arguments) in [
        (&before, &["pluscal", "macros.tla"][..]),
        (&loose, &["fmt", "macros.tla"][..]),
    ] {
        fs::write(&file, text_before).unwrap();
        lock(true);
        let output = mpcal(directory.path(), arguments);
        output.assert_exit(2, "the file is read-only");
        assert_eq!(&fs::read_to_string(&file).unwrap(), text_before);
        lock(false);
    }
    // No temporary file is left behind, and a read-only file is no error if it needs no change.
    assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    assert!(
        mpcal(directory.path(), &["pluscal", "macros.tla"])
            .status
            .success()
    );
    lock(true);
    assert!(
        mpcal(directory.path(), &["pluscal", "macros.tla"])
            .status
            .success()
    );

    // The copy is read-only too.
    fs::copy(&file, directory.path().join("locked.rs")).unwrap();
    let output = mpcal(directory.path(), &["rust", "macros.tla", "-o", "locked.rs"]);
    output.assert_exit(2, "the file is read-only");
    lock(false);
}

/// `pcal.trans` on its own would replace a symlink with a file, change the line endings and leave a backup file behind.
#[cfg(unix)]
#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn tlc_changes_only_the_translations() {
    let directory = tempfile::tempdir().unwrap();
    let at = |name: &str| directory.path().join(name);
    fs::create_dir(at("real")).unwrap();
    let model = macros(&at("real"))
        .replace(
            "====\n",
            "Never == \\A one \\in 1..2 : pc[one] # \"Done\"\n====\nbehind the module",
        )
        .replace('\n', "\r\n");
    fs::write(at("real/macros.tla"), &model).unwrap();
    fs::write(
        at("real/macros.cfg"),
        "SPECIFICATION Spec\nINVARIANT Never\nCONSTANT defaultInitValue = 0\n",
    )
    .unwrap();
    for ending in ["tla", "cfg"] {
        std::os::unix::fs::symlink(
            format!("real/macros.{ending}"),
            at(&format!("macros.{ending}")),
        )
        .unwrap();
    }
    let output = mpcal(
        directory.path(),
        &["tlc", "--pluscal", "macros.tla", "--", "-deadlock"],
    );
    output.assert_exit(1, "Never is violated");
    let names = |folder: &str| -> BTreeSet<String> {
        let entries = fs::read_dir(at(folder)).unwrap();
        entries
            .map(|e| e.unwrap().file_name().to_string_lossy().into_owned())
            .collect()
    };
    assert_eq!(
        names("."),
        ["macros.cfg", "macros.tla", "real"]
            .map(str::to_owned)
            .into()
    );
    assert_eq!(
        names("real"),
        ["macros.cfg", "macros.tla"].map(str::to_owned).into()
    );
    assert!(fs::read_link(at("macros.tla")).is_ok());
    let after = fs::read_to_string(at("real/macros.tla")).unwrap();
    assert!(
        after.contains("--algorithm macros {\r\n") && after.contains("Next == "),
        "{after}"
    );
    assert_eq!(after.matches('\n').count(), after.matches("\r\n").count());
    assert!(after.ends_with("====\r\nbehind the module"), "{after}");
}

/// Without `--mpcal`, the new crate depends on the checkout that the command was built from. With an invalid `--mpcal`,
/// the error names that path.
#[test]
fn init_points_the_crate_at_a_checkout() {
    let directory = tempfile::tempdir().unwrap();
    let output = mpcal(directory.path(), &["init", "first"]);
    output.assert_success();
    let manifest = fs::read_to_string(directory.path().join("first/Cargo.toml")).unwrap();
    for name in ["mpcal-runtime", "mpcal-build"] {
        let path = root().canonicalize().unwrap().join(name);
        assert!(
            manifest.contains(&format!("{name} = {{ path = {path:?}")),
            "{manifest}"
        );
    }
    let output = mpcal(directory.path(), &["init", "second", "--mpcal", "first"]);
    assert!(
        text(&output)
            .starts_with("error: first: there is no crate `mpcal-runtime` in this directory"),
        "{}",
        text(&output)
    );
    assert!(!directory.path().join("second").exists());
}

/// A crate made from a template refers to this repository only through the paths of its dependencies.
#[test]
fn templates_are_self_contained() {
    let directory = tempfile::tempdir().unwrap();
    for (template, example) in [("lock", "locksvc"), ("queue", "dqueue"), ("raft", "raft")] {
        let output = mpcal(
            directory.path(),
            &["init", template, "--template", template],
        );
        output.assert_success();
        let made = directory.path().join(template);
        let manifest: toml::Table = fs::read_to_string(made.join("Cargo.toml"))
            .unwrap()
            .parse()
            .unwrap();
        assert_eq!(manifest["package"]["name"].as_str(), Some(template));
        assert!(
            manifest["workspace"]
                .as_table()
                .is_some_and(toml::Table::is_empty)
        );
        for kind in ["dependencies", "dev-dependencies", "build-dependencies"] {
            for (name, dependency) in manifest
                .get(kind)
                .and_then(toml::Value::as_table)
                .into_iter()
                .flatten()
            {
                assert!(dependency.get("workspace").is_none(), "{template}: {name}");
                let Some(path) = dependency.get("path").and_then(toml::Value::as_str) else {
                    continue;
                };
                assert!(
                    made.join(path).join("Cargo.toml").is_file(),
                    "{template}: {name} is not at {path}"
                );
            }
        }
        let output = mpcal(&made, &["check", &format!("{example}.tla")]);
        output.assert_success();
    }

    let output = mpcal(directory.path(), &["verify", "raft/raft_lemmas.tla"]);
    output.assert_success();
}

#[test]
fn completions_and_man_pages_cover_subcommands() {
    let directory = tempfile::tempdir().unwrap();
    assert!(text(&mpcal(directory.path(), &["completions", "bash"])).contains("explain-trace"));
    assert!(mpcal(directory.path(), &["man", "pages"]).status.success());
    assert!(
        directory
            .path()
            .join("pages/mpcal-build-trace-check.1")
            .is_file()
    );
}
