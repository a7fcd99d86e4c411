//! Tests that `verify` reads the copy of a library that Cargo links. All sources are local, and nothing is compiled.

use std::fs;
use std::process::Command;

use mpcal_test_support::{CommandExt, OutputExt, mpcal_build};

use super::module;
use crate::project::Project;

const REGISTRY: &str =
    "source.crates-io.replace-with = 'local'\nsource.local.directory = 'vendor'\n";

/// A copy among Cargo's downloads, where a locked version is sought if the resolved graph lacks it.
const DOWNLOAD: &str = "home/registry/src/index/quota-1.0.0";

fn write(project: &Project, name: &str, text: &str) {
    let path = project.path(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}

/// Writes a crate with the module `L`.
fn write_crate(project: &Project, directory: &str, package: &str, block: &str) {
    for (name, text) in [
        (
            "Cargo.toml",
            &*format!("[package]\nedition = '2021'\n{package}\n"),
        ),
        ("src/lib.rs", ""),
        (".cargo-checksum.json", r#"{"files":{}}"#),
        (
            "L.tla",
            &module("L", &format!("(* --mpcal L {{ {block} }} *)")),
        ),
    ] {
        write(project, &format!("{directory}/{name}"), text);
    }
}

fn depend(project: &Project, tables: &str) {
    let package = format!(
        "name = 'app'\n[workspace]\nexclude = ['original', 'fork']\n[dependencies]\n{tables}"
    );
    write_crate(project, ".", &package, "");
}

fn fetch(project: &Project) {
    let output = Command::new(env!("CARGO"))
        .args(["fetch", "--offline"])
        .current_dir(project.path(""))
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// Returns a locked crate with the dependencies in `tables`. Its counterexample names the copy of `quota` in use.
fn project(tables: &str) -> Project {
    let model = "(* --mpcal M { import grant from quota::L; variables x = \"\"; { a: grant(x) } } *)\nInv == x = \"\"";
    let project = Project::new(&[
        ("M.tla", &module("M", model)),
        ("M.cfg", "INVARIANT Inv"),
        (".cargo/config.toml", REGISTRY),
    ]);

    for (directory, major) in [
        (DOWNLOAD, 1),
        ("vendor/old", 1),
        ("vendor/new", 2),
        ("original", 1),
        ("fork", 1),
    ] {
        let package = format!("name = 'quota'\nversion = '{major}.0.0'");
        write_crate(
            &project,
            directory,
            &package,
            &format!("macro grant(to) {{ to := \"{directory}\"; }}"),
        );
    }
    write_crate(
        &project,
        "vendor/billing",
        "name = 'billing'\nversion = '1.0.0'\n[dependencies]\nquota = '2'",
        "import grant as inner from quota::L; macro grant(to) { inner(to); }",
    );

    depend(&project, tables);
    fetch(&project);
    project
}

#[track_caller]
fn assert_fails(project: &Project, part: &str) {
    mpcal_build("verify M.tla")
        .env("CARGO_HOME", project.path("home"))
        .run_in(project.path(""))
        .assert_exit(1, part);
}

#[track_caller]
fn assert_reads(project: &Project, directory: &str) {
    assert_fails(project, &format!("x = \"{directory}\""));
}

#[test]
fn a_library_for_another_platform_is_found_among_the_downloads() {
    assert_reads(
        &project("[target.'cfg(any())'.dependencies]\nquota = '1'"),
        DOWNLOAD,
    );
}

#[test]
fn another_version_of_the_package_is_not_taken_for_the_library() {
    for tables in [
        "quota = '2'\n[build-dependencies]\nquota = '1'",
        "quota = '2'\n[dev-dependencies]\nquota = '1'",
        "quota = { version = '2', optional = true }\nlegacy = { package = 'quota', version = '1' }",
    ] {
        assert_reads(&project(tables), "vendor/new");
    }
}

#[test]
fn a_vendored_library_imports_from_its_own_dependency() {
    assert_reads(
        &project("quota = { package = 'billing', version = '1' }"),
        "vendor/new",
    );
}

#[test]
fn an_outdated_lock_file_is_an_error() {
    for (tables, directory) in [
        ("quota = '2'", "vendor/new"),
        (
            "quota = '1'\n[patch.crates-io]\nquota.path = 'fork'",
            "fork",
        ),
    ] {
        let project = project("quota = '1'");
        depend(&project, tables);
        assert_fails(&project, "run `cargo fetch` to update the lock file");

        fetch(&project);
        assert_reads(&project, directory);
    }
}

#[test]
fn a_path_override_replaces_a_path_dependency() {
    let project = project("quota.path = 'original'");
    assert_reads(&project, "original");

    write(
        &project,
        ".cargo/config.toml",
        "paths = [ # the team's [fork]\n  'fork',\n]",
    );
    assert_reads(&project, "fork");
}
