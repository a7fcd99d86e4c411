//! Checks that programs written against earlier releases still compile and run. See `tests/compat/README.md`.

mod api;
pub(crate) mod rustdoc;
mod signature;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use self::api::Scope;
use crate::repository::{self, cargo, command, root, run, suite_cargo, target_directory};

/// The releases whose public API is frozen, oldest first.
pub(crate) const RELEASES: [&str; 4] = ["b166118", "13e1d832", "c482939a", "fe91360a"];

/// The release whose examples are also run.
const FIRST: &str = "8b4ce3d";

/// Functions whose parameter became generic and still accepts every type that it accepted: the released line of the
/// API listing, and the current line. Each needs a test that passes the released argument types.
const GENERALIZED: [(&str, &str); 6] = [
    (
        "mpcal_check::simulation::Simulation::invariants_of function(self: &mut Self, &Interpreted) -> &mut Self",
        "mpcal_check::simulation::Simulation::invariants_of function(self: &mut Self, &impl Invariants + ?Sized) -> &mut Self",
    ),
    (
        "mpcal_raft::Replica (impl<S: StateMachine> Replica<S>)::propose function(self: &Self, S::Command) -> Result<S::Output> async",
        "mpcal_raft::Replica (impl<S: Replicated> Replica<S>)::propose function(self: &Self, S::Command) -> Result<S::Output> async",
    ),
    (
        "mpcal_raft::Replica (impl<S: StateMachine> Replica<S>)::propose_once function(self: &Self, u128, S::Command) -> Result<S::Output> async",
        "mpcal_raft::Replica (impl<S: Replicated> Replica<S>)::propose_once function(self: &Self, u128, S::Command) -> Result<S::Output> async",
    ),
    (
        "mpcal_raft::Replica (impl<S: StateMachine> Replica<S>)::read function<R>(self: &Self, impl FnOnce(&S) -> R) -> Result<R> async",
        "mpcal_raft::Replica (impl<S: Replicated> Replica<S>)::read function<R>(self: &Self, impl FnOnce(&S) -> R) -> Result<R> async",
    ),
    (
        "mpcal_raft::Replica (impl<S: StateMachine> Replica<S>)::read_stale function<R>(self: &Self, impl FnOnce(&S) -> R) -> Result<R>",
        "mpcal_raft::Replica (impl<S: Replicated> Replica<S>)::read_stale function<R>(self: &Self, impl FnOnce(&S) -> R) -> Result<R>",
    ),
    (
        "mpcal_raft::Replica (impl<S: StateMachine> Replica<S>)::wait_for function<R>(self: &Self, impl FnMut(&S) -> Option<R>) -> Result<R> async",
        "mpcal_raft::Replica (impl<S: Replicated> Replica<S>)::wait_for function<R>(self: &Self, impl FnMut(&S) -> Option<R>) -> Result<R> async",
    ),
];

/// The current lines of the functions that were released in edition 2021, and whose `impl Trait` result needs a bound
/// `use<…>` to capture the same lifetimes in edition 2024.
const PRECISE_CAPTURES: &str = include_str!("compat/captures.txt");

/// Compiles the frozen examples with their own manifests and tests, and runs those of the oldest release.
pub(crate) fn run_examples() -> Result<()> {
    for release in RELEASES {
        run(frozen_workspace(release)?.args(["check", "--workspace", "--all-targets"]))?;
    }

    run(frozen_workspace(FIRST)?.args(["check", "--workspace"]))?;
    for example in ["dqueue", "locksvc", "proxy"] {
        // Each example checks its own result, and fails if that is wrong.
        run(frozen_workspace(FIRST)?
            .args(["run", "--package", example])
            .stdout(Stdio::null()))?;
    }
    Ok(())
}

/// Returns `Err` if rustdoc has a warning, or if an item of a frozen API listing is missing or has another signature.
///
/// `cargo` is a cargo command without arguments. With the environment of the last test run, it builds nothing.
pub(crate) fn check_api(cargo: Command) -> Result<()> {
    let libraries = Libraries::read(root(), rustdoc::current(cargo)?)?;
    let listing = libraries.list(&BTreeSet::new(), Scope::All);
    RELEASES
        .iter()
        .try_for_each(|release| check_release(release, &libraries, &listing))
}

fn check_release(
    release: &str,
    libraries: &Libraries,
    current_listing: &BTreeSet<String>,
) -> Result<()> {
    let file = frozen(release).join("api.txt");
    let listing =
        fs::read_to_string(&file).with_context(|| format!("cannot read {}", file.display()))?;
    let frozen: BTreeSet<String> = listing.lines().map(str::to_owned).collect();

    // A type that a release exported under two names is listed under that of its definition.
    let mut current = libraries.list(&frozen, Scope::All);
    current.extend(current_listing.iter().cloned());
    for (released, generalized) in GENERALIZED {
        if current.contains(generalized) {
            current.insert(released.to_owned());
        }
    }

    // Without its bound, such a function would have the released line again, but capture more lifetimes.
    for precise in PRECISE_CAPTURES.lines() {
        let released = without_captures(precise).context("a line of captures.txt has no bound")?;
        if current.contains(precise) {
            current.insert(released);
        } else {
            current.remove(&released);
        }
    }

    let missing: Vec<_> = frozen.difference(&current).map(String::as_str).collect();
    ensure!(
        missing.is_empty(),
        "these public items of {release} were removed or changed:\n\n{}\n\nRestore them, and add new items instead. \
         `cargo xtask api --print` lists the current items.",
        missing.join("\n")
    );
    println!(
        "all {} public items of {release} are unchanged",
        frozen.len()
    );
    Ok(())
}

/// Returns a line of the listing without its bound `use<…>`, or `None` if it has none.
fn without_captures(line: &str) -> Option<String> {
    let (before, rest) = line.split_once(r#" + {"use":["#)?;
    let (_, after) = rest.split_once("]}")?;
    Some(format!("{before}{after}"))
}

/// Prints the public items of the working tree, or those that a release of a commit promises to keep.
pub(crate) fn print_api(commit: Option<&str>) -> Result<()> {
    let sources = commit.map_or_else(|| Ok(root().to_owned()), export)?;
    let files = if commit.is_some() {
        rustdoc::exported(&sources)
    } else {
        rustdoc::current(suite_cargo(""))
    }?;
    let scope = commit.map_or(Scope::All, |_| Scope::Promised);
    Libraries::read(&sources, files)?
        .list(&BTreeSet::new(), scope)
        .iter()
        .for_each(|line| println!("{line}"));
    Ok(())
}

/// Runs `cargo-semver-checks` on each library against each release.
pub(crate) fn semver() -> Result<()> {
    let installed = cargo("semver-checks --version")
        .output()
        .is_ok_and(|output| output.status.success());
    ensure!(
        installed,
        "cargo-semver-checks is missing: run `cargo install --locked cargo-semver-checks`"
    );
    RELEASES.into_iter().try_for_each(semver_against)
}

fn semver_against(release: &str) -> Result<()> {
    let copies = target().join("baseline").join(release);
    fs::create_dir_all(&copies)?;
    for (name, file) in rustdoc::exported(&export(release)?)? {
        fs::copy(file, copies.join(name).with_extension("json"))?;
    }
    let mut failed = Vec::new();
    for (name, file) in rustdoc::current(suite_cargo(""))? {
        let baseline = copies.join(&name).with_extension("json");
        if !baseline.exists() {
            continue;
        }
        let mut check = cargo("semver-checks --release-type minor");
        let output = check
            .arg("--baseline-rustdoc")
            .arg(baseline)
            .arg("--current-rustdoc")
            .arg(file)
            .output()?;
        let report = String::from_utf8_lossy(&output.stdout);
        if output.status.success() {
            println!("{name}: compatible");
        } else if concerns_only_moved_modules(&report) {
            println!(
                "{name}: compatible, apart from re-exported modules, which only `cargo xtask api` can check"
            );
        } else {
            println!(
                "{name}:\n{report}{}",
                String::from_utf8_lossy(&output.stderr)
            );
            failed.push(name);
        }
    }
    ensure!(
        failed.is_empty(),
        "cargo-semver-checks rejects {} against {release}",
        failed.join(", ")
    );
    Ok(())
}

/// Returns `true` if a report of `cargo-semver-checks` has findings, and each is about a module that moved to another
/// crate. The tool cannot follow the re-export, and reports every item of such a module as missing.
fn concerns_only_moved_modules(report: &str) -> bool {
    let sections = report.split("Failed in:\n").skip(1);
    let findings: Vec<_> = sections
        .flat_map(|text| text.lines().take_while(|line| line.starts_with("  ")))
        .collect();
    !findings.is_empty()
        && findings
            .iter()
            .all(|line| api::MOVED.iter().any(|(old, _)| line.contains(old)))
}

fn frozen(release: &str) -> PathBuf {
    root().join("tests/compat").join(release)
}

/// Returns the target directory that all builds of this module share.
fn target() -> PathBuf {
    target_directory().join("compat")
}

/// Returns a cargo command for a workspace. All builds have the same settings, so that they reuse each other's
/// dependencies.
pub(crate) fn cargo_in(workspace: &Path) -> Command {
    let mut cargo = cargo("--quiet");
    repository::disable_optimization(&mut cargo);
    cargo.envs([
        ("CARGO_PROFILE_DEV_DEBUG", "0"),
        ("CARGO_PROFILE_DEV_LTO", "off"),
    ]);
    cargo
        .current_dir(workspace)
        .env("CARGO_TARGET_DIR", target())
        .env("CARGO_INCREMENTAL", "0");
    cargo
}

/// Returns a cargo command for the frozen examples of a release, with the dependency versions of the current lock file.
fn frozen_workspace(release: &str) -> Result<Command> {
    let workspace = if frozen(release).join("examples").is_dir() {
        frozen(release)
    } else {
        export_examples(release)?
    };

    fs::copy(root().join("Cargo.lock"), workspace.join("Cargo.lock"))?;
    Ok(cargo_in(&workspace))
}

/// Takes the examples of a release from git, and returns their workspace, which has the release's frozen manifest.
fn export_examples(release: &str) -> Result<PathBuf> {
    let workspace = target().join(format!("{release}-examples"));
    extract(release, &["examples", "tests/support"], &workspace)?;

    // The manifest's paths start from its place in the repository.
    let manifest = fs::read_to_string(frozen(release).join("Cargo.toml"))?;
    let repository = root().display().to_string().replace('\\', "/");
    let manifest = manifest.replace("../../..", &repository);
    fs::write(workspace.join("Cargo.toml"), manifest)?;
    Ok(workspace)
}

/// Extracts a commit into the target directory, and returns the path.
pub(crate) fn export(commit: &str) -> Result<PathBuf> {
    let sources = target().join(commit);
    extract(commit, &[], &sources)?;
    Ok(sources)
}

/// Extracts `paths` of a commit into `directory`, or the whole commit if there are none.
fn extract(commit: &str, paths: &[&str], directory: &Path) -> Result<()> {
    let archive = target().join("export.tar");
    fs::create_dir_all(directory)?;
    let archived = command("git", "archive --output")
        .arg(&archive)
        .arg(commit)
        .args(paths)
        .status()?;
    ensure!(
        archived.success(),
        "cannot export commit {commit}: in a shallow clone, run `git fetch --unshallow`"
    );
    ensure!(
        command("tar", "-xmf")
            .arg(&archive)
            .arg("-C")
            .arg(directory)
            .status()?
            .success(),
        "cannot extract {commit}"
    );
    Ok(())
}

/// The descriptions of a workspace's libraries.
struct Libraries {
    /// Rustdoc's JSON for each library.
    crates: Vec<Value>,
    /// A line for each Cargo feature.
    features: Vec<String>,
}

impl Libraries {
    fn read(workspace: &Path, files: rustdoc::Files) -> Result<Self> {
        let mut libraries = Self {
            crates: Vec::new(),
            features: Vec::new(),
        };
        for (name, file) in files {
            let json = serde_json::from_slice(&fs::read(&file)?)
                .with_context(|| file.display().to_string())?;
            libraries.crates.push(json);

            let features = rustdoc::features(&workspace.join(&name))?;
            libraries.features.extend(
                features
                    .iter()
                    .map(|feature| format!("{name}/{feature} feature")),
            );
        }
        Ok(libraries)
    }

    /// Returns a line for each public item and each feature. Renamed types have their names in `frozen`.
    fn list(&self, frozen: &BTreeSet<String>, scope: Scope) -> BTreeSet<String> {
        let mut lines = api::list(&self.crates, frozen, scope);
        lines.extend(self.features.iter().cloned());
        lines
    }
}
