//! This program as cargo's `RUSTC_WRAPPER`: it records the CPU time of each compilation, and generates no code for the
//! tests that will not run.
//!
//! `cargo clippy` could lint those tests, but would first check every dependency again. Here cargo is asked to build all
//! test targets, and the wrapper gives the unwanted ones `--emit=metadata`, as `cargo check` does. Cargo accepts that
//! their executables are missing, and compiles them again in the next build that selects them.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{env, io};

use anyhow::{Context, Result};

use super::cpu::{self, Table};
use crate::repository::target_directory;
use crate::stand_in;

/// The environment variable that makes this program the wrapper. It names the file to which the times are appended.
pub(crate) const TIMES: &str = "XTASK_BUILD_TIMES";

/// The environment variable with the root source files of the tests that will run, one in each line.
const SELECTED: &str = "XTASK_SELECTED_TESTS";

/// The environment variable with the user's own wrapper, such as sccache.
const INNER: &str = "XTASK_INNER_WRAPPER";

/// The wrapper of one build.
pub(super) struct Wrapper {
    times: PathBuf,
}

impl Wrapper {
    /// Makes `cargo` link only the test executables whose root source files are `selected`.
    pub(super) fn install(cargo: &mut Command, selected: &[&str]) -> Result<Self> {
        let program = stand_in::copy("rustc-wrapper")?;
        let times = target_directory().join("stand-in/build-times.txt");
        File::create(&times)?;

        cargo
            .env("RUSTC_WRAPPER", program)
            .env(TIMES, &times)
            .env(SELECTED, selected.join("\n"))
            .env(INNER, env::var_os("RUSTC_WRAPPER").unwrap_or_default());
        Ok(Self { times })
    }

    /// Returns the CPU time of each compilation.
    pub(super) fn times(&self) -> Result<Table> {
        let mut table = Table::default();
        for line in fs::read_to_string(&self.times)?.lines() {
            let (millis, name) = line.split_once(' ').context("a time has a name")?;
            table.add(name, Duration::from_millis(millis.parse()?));
        }
        Ok(table)
    }
}

/// Runs the compiler that cargo has passed as the arguments, and returns its exit code.
pub(crate) fn run(times: OsString) -> Result<i32> {
    let inner = env::var(INNER).ok().filter(|inner| !inner.is_empty());
    let mut words: Vec<String> = inner.into_iter().chain(env::args().skip(1)).collect();
    let unit = Unit::of(&words);

    let selected = env::var(SELECTED).unwrap_or_default();
    let unwanted = unit
        .as_ref()
        .filter(|unit| unit.is_test && !selected.lines().any(|source| source == unit.source));
    if let Some(unit) = unwanted {
        // Cargo would take the executable of an earlier build for the result of this one.
        match fs::remove_file(&unit.executable) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
            _ => {}
        }

        // Without Clippy, nothing needs the check either.
        if env::var_os("RUSTC_WORKSPACE_WRAPPER").is_none() {
            return Ok(0);
        }
        for word in words.iter_mut().filter(|word| word.starts_with("--emit=")) {
            "--emit=dep-info,metadata".clone_into(word);
        }
    }

    let (program, arguments) = words.split_first().context("cargo names the compiler")?;
    let compiler = Command::new(program).args(arguments).spawn();
    let (status, time) = cpu::wait(compiler.with_context(|| format!("cannot run {program}"))?)?;

    if let Some(unit) = &unit {
        // Several wrappers append at once, so each writes its line in one piece.
        let line = format!("{} {}\n", time.as_millis(), unit.name(unwanted.is_some()));
        let mut file = File::options().append(true).open(times)?;
        file.write_all(line.as_bytes())?;
    }
    status
        .code()
        .with_context(|| format!("{program} failed: {status}"))
}

/// One compilation of a cargo target.
#[derive(Debug, PartialEq)]
struct Unit {
    /// The root source file. Its path is relative if the target belongs to the workspace.
    source: String,
    /// Whether the target is compiled as a test or a benchmark.
    is_test: bool,
    /// The output, if the target is a program.
    executable: PathBuf,
}

impl Unit {
    /// Parses a command line of rustc. Returns `None` for a query such as `rustc -vV`, or a build script's probe.
    fn of(words: &[String]) -> Option<Self> {
        let value_of = |flag: &str| {
            let pair = words.windows(2).find(|pair| pair[0] == flag)?;
            Some(&pair[1])
        };
        let option = |prefix: &str| words.iter().find_map(|word| word.strip_prefix(prefix));

        // Cargo passes `-C metadata` for every unit, but no suffix for a program or a build script.
        option("metadata=")?;
        let suffix = option("extra-filename=").unwrap_or_default();
        let file = [value_of("--crate-name")?, suffix, env::consts::EXE_SUFFIX].concat();

        // Cargo puts the source file after the edition. A benchmark without a harness has only `--cfg test`.
        let edition = words
            .iter()
            .position(|word| word.starts_with("--edition="))?;
        let has_cfg_test = words.windows(2).any(|pair| pair == ["--cfg", "test"]);
        Some(Self {
            source: words.get(edition + 1)?.replace('\\', "/"),
            is_test: has_cfg_test || words.iter().any(|word| word == "--test"),
            executable: Path::new(value_of("--out-dir")?).join(file),
        })
    }

    /// Returns the unit's name in the table of times.
    fn name(&self, is_only_checked: bool) -> String {
        if Path::new(&self.source).is_absolute() {
            env::var("CARGO_PKG_NAME").unwrap_or_default()
        } else if is_only_checked {
            format!("{} (tests, only linted)", self.source)
        } else if self.is_test {
            format!("{} (tests)", self.source)
        } else {
            self.source.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unit(line: &str) -> Option<Unit> {
        Unit::of(&line.split(' ').map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn tests_and_benchmarks_are_told_from_other_units() {
        let line = "rustc --crate-name a --edition=2021 a/b.rs -C metadata=2e -C extra-filename=-1f --out-dir deps";
        for (flags, is_test) in [("--test", true), ("--cfg test", true), ("--cfg tlc", false)] {
            let expected = Unit {
                source: "a/b.rs".to_owned(),
                is_test,
                executable: format!("deps/a-1f{}", env::consts::EXE_SUFFIX).into(),
            };
            assert_eq!(unit(&format!("{line} {flags}")), Some(expected));
        }
        assert_eq!(unit("rustc -vV"), None);
    }

    #[test]
    fn a_build_script_is_a_unit_but_its_probe_is_not() {
        let probe = "rustc --crate-name a --edition=2024 build.rs --out-dir out";
        assert_eq!(unit(probe), None);

        let script = unit(&format!("{probe} -C metadata=2e")).unwrap();
        assert_eq!(script.source, "build.rs");
    }
}
