//! `cargo xtask nightly upgrades`: the executables of the last release, from which three tests upgrade a running cluster.

use std::fs;
use std::path::PathBuf;

use anyhow::{Result, ensure};

use crate::repository::{cargo_in, command, root, run, target_directory};

/// The commit of the last release.
const RELEASE: &str = "a6a99fdd";

/// The cargo arguments that select the tests of raftkv, `mpcal-raft` and the scheduler.
pub(crate) const TESTS: &str =
    "--test faults --test replicas --test kills -- --ignored --nocapture from_the_last_release";

/// Builds the programs of the last release, and returns their directory.
pub(crate) fn build_old_programs() -> Result<PathBuf> {
    let sources = export(RELEASE)?;

    // `mpcal-raft` is a library, so the test's service becomes a program of the released crate.
    let programs = sources.join("mpcal-raft/src/bin");
    fs::create_dir_all(&programs)?;
    fs::copy(
        root().join("mpcal-raft/tests/replicas/service.rs"),
        programs.join("service.rs"),
    )?;

    // Cargo cannot tell the crates of an exported commit from the current ones, so they must not share a directory.
    let target = sources.join("target");
    run(cargo_in(&sources)
        .args("build --locked --bins -p raftkv -p mpcal-raft -p scheduler".split(' '))
        .env("CARGO_TARGET_DIR", &target))?;
    Ok(target.join("debug"))
}

/// Extracts a commit into the target directory, and returns the path.
fn export(commit: &str) -> Result<PathBuf> {
    let sources = target_directory().join("releases").join(commit);
    let archive = sources.with_extension("tar");
    fs::create_dir_all(&sources)?;

    let archived = command("git", "archive --output")
        .arg(&archive)
        .arg(commit)
        .status()?;
    ensure!(
        archived.success(),
        "cannot export commit {commit}: in a shallow clone, run `git fetch --unshallow`"
    );

    run(command("tar", "-xmf").arg(&archive).arg("-C").arg(&sources))?;
    Ok(sources)
}
