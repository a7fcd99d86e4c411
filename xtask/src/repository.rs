//! Paths in this repository, and functions that run commands in it.

use std::env;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// The crates that the `dev` profile optimizes.
const OPTIMIZED: [&str; 5] = [
    "mpcal-check",
    "mpcal-eval",
    "mpcal-prove",
    "mpcal-sim",
    "mpcal-values",
];

/// Returns the root directory of the repository.
pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("this crate is in the repository")
}

/// Returns the sorted paths of a directory's entries. A relative `directory` is resolved against the repository root.
pub(crate) fn entries(directory: impl AsRef<Path>) -> Result<Vec<PathBuf>> {
    let directory = root().join(directory);
    let entries =
        fs::read_dir(&directory).with_context(|| format!("cannot read {}", directory.display()))?;
    let mut entries = entries
        .map(|entry| Ok(entry?.path()))
        .collect::<Result<Vec<_>>>()?;
    entries.sort();
    Ok(entries)
}

/// Returns the directories of the runnable example crates and of raftkv, sorted by name.
pub(crate) fn examples() -> Result<Vec<PathBuf>> {
    let mut examples = entries("examples")?;
    examples.retain(|example| example.join("src/main.rs").is_file());
    examples.push(root().join("raftkv"));
    examples.sort_by(|a, b| a.file_name().cmp(&b.file_name()));
    Ok(examples)
}

/// Lets a copied `model` import mpcal-raft's libraries outside its crate, by copying them beside it.
pub(crate) fn copy_libraries(model: &Path) -> Result<()> {
    for library in models(Path::new("mpcal-raft"))? {
        let module = library.file_stem().unwrap_or_default().to_string_lossy();
        let qualified = format!("mpcal_raft::{module}");
        let text = fs::read_to_string(model)?;
        if text.contains(&qualified) {
            fs::write(model, text.replace(&qualified, &module))?;
            fs::copy(&library, model.with_file_name(format!("{module}.tla")))?;
        }
    }
    Ok(())
}

/// Returns the names of the published crates, `mpcal-*`.
pub(crate) fn published() -> Result<Vec<String>> {
    let names = entries("")?
        .into_iter()
        .filter_map(|path| Some(path.file_name()?.to_str()?.to_owned()));
    Ok(names.filter(|name| name.starts_with("mpcal-")).collect())
}

/// Returns cargo's build directory.
pub(crate) fn target_directory() -> PathBuf {
    root().join(env::var_os("CARGO_TARGET_DIR").unwrap_or("target".into()))
}

/// Returns the path of the debug build of a workspace binary. This function does not build it.
pub(crate) fn built(name: &OsStr) -> PathBuf {
    target_directory()
        .join("debug")
        .join(name)
        .with_extension(env::consts::EXE_EXTENSION)
}

/// Returns the models of an example: its `.tla` files that contain an MPCal block.
pub(crate) fn models(example: &Path) -> Result<Vec<PathBuf>> {
    let mut models = entries(example)?;
    models.retain(|path| path.extension().is_some_and(|extension| extension == "tla"));
    models.retain(|path| fs::read_to_string(path).is_ok_and(|text| text.contains("--mpcal")));
    Ok(models)
}

/// Returns a command that runs in the repository root. `arguments` is split at whitespace.
pub(crate) fn command(program: impl AsRef<OsStr>, arguments: &str) -> Command {
    let mut command = Command::new(program);
    command
        .args(arguments.split_whitespace())
        .current_dir(root());
    command
}

/// Returns a command for the same cargo executable that started this process.
pub(crate) fn cargo(arguments: &str) -> Command {
    let mut cargo = command(env::var_os("CARGO").unwrap_or("cargo".into()), arguments);
    // Remove the variables that cargo set for xtask itself: inheriting them would make cargo rebuild some crates.
    let is_xtask_variable = |name: &OsStr| {
        ["CARGO_PKG_", "CARGO_MANIFEST_"]
            .iter()
            .any(|prefix| name.to_string_lossy().starts_with(prefix))
    };
    for (name, _) in env::vars_os().filter(|(name, _)| is_xtask_variable(name)) {
        cargo.env_remove(name);
    }
    cargo
}

/// Returns a cargo command that shares the build of the test suite.
///
/// The suite is built without incremental compilation and with one codegen unit per crate, which takes the least CPU
/// time and disk space. A plain `cargo test -p CRATE` keeps cargo's defaults, which suit small edits.
pub(crate) fn suite_cargo(arguments: &str) -> Command {
    let mut cargo = cargo(arguments);
    for (name, default) in [
        ("CARGO_INCREMENTAL", "0"),
        ("CARGO_PROFILE_DEV_CODEGEN_UNITS", "1"),
        ("CARGO_PROFILE_DEV_BUILD_OVERRIDE_CODEGEN_UNITS", "1"),
    ] {
        cargo.env(name, env::var_os(name).unwrap_or(default.into()));
    }

    // With the profile's `lto = "off"`, a crate's hash depends on whether only build scripts use it, so selecting other
    // targets can recompile it and all its dependents. With one codegen unit, `false` runs no ThinLTO either.
    if env::var_os("CARGO_PROFILE_DEV_CODEGEN_UNITS").is_none_or(|count| count == "1") {
        cargo.env("CARGO_PROFILE_DEV_LTO", "false");
    }
    cargo
}

/// Makes `cargo` build the MPCal crates without optimization.
pub(crate) fn disable_optimization(cargo: &mut Command) {
    for krate in OPTIMIZED {
        cargo
            .arg("--config")
            .arg(format!("profile.dev.package.{krate}.opt-level=0"));
    }
}

/// Sets and removes the same environment variables for `to` as for `from`.
pub(crate) fn copy_environment(from: &Command, to: &mut Command) {
    for (name, value) in from.get_envs() {
        match value {
            Some(value) => to.env(name, value),
            None => to.env_remove(name),
        };
    }
}

/// Prints a command and runs it to completion. Returns `Err` unless it exits successfully.
pub(crate) fn run(command: &mut Command) -> Result<()> {
    let line = command_line(command);
    println!("$ {line}");
    let status = command
        .status()
        .with_context(|| format!("cannot run `{line}`"))?;
    ensure!(status.success(), "`{line}` failed: {status}");
    Ok(())
}

/// Runs a command that must succeed, and returns its trimmed standard output.
pub(crate) fn stdout(command: &mut Command) -> Result<String> {
    let line = command_line(command);
    let output = command
        .output()
        .with_context(|| format!("cannot run `{line}`"))?;
    ensure!(
        output.status.success(),
        "`{line}` failed: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

/// Formats a command as a user would type it in a shell.
fn command_line(command: &Command) -> String {
    let program = Path::new(command.get_program())
        .file_stem()
        .unwrap_or_default();
    let words = [program].into_iter().chain(command.get_args());
    words
        .map(OsStr::to_string_lossy)
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the peak resident memory of a running process in bytes, on Linux.
pub(crate) fn peak_bytes(process: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let field = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))?;
    Some(field.split_whitespace().next()?.parse::<u64>().ok()? << 10)
}

/// Returns a cargo command for an unoptimized build of `workspace`. All such builds share their settings and a target
/// directory, so they reuse each other's dependencies and leave the build of the tests alone.
pub(crate) fn cargo_in(workspace: &Path) -> Command {
    let mut cargo = cargo("--quiet");
    disable_optimization(&mut cargo);
    cargo.envs([
        ("CARGO_PROFILE_DEV_DEBUG", "0"),
        ("CARGO_PROFILE_DEV_LTO", "off"),
    ]);
    cargo
        .current_dir(workspace)
        .env("CARGO_TARGET_DIR", target_directory().join("unoptimized"))
        .env("CARGO_INCREMENTAL", "0");
    cargo
}
