//! `cargo xtask nightly upgrades`: the executables of the last release, from which three tests upgrade a running cluster.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;

use crate::compat;
use crate::repository::{root, run};

/// The cargo arguments that select the tests of raftkv, `mpcal-raft` and the scheduler.
pub(crate) const TESTS: &str =
    "--test faults --test replicas --test kills -- --ignored --nocapture from_the_last_release";

/// Builds the programs of the last release, and returns their directory.
pub(crate) fn build_old_programs() -> Result<PathBuf> {
    let [.., release] = compat::RELEASES;
    let sources = compat::export(release)?;

    // `mpcal-raft` is a library, so the test's service becomes a program of the released crate.
    let programs = sources.join("mpcal-raft/src/bin");
    fs::create_dir_all(&programs)?;
    fs::copy(
        root().join("mpcal-raft/tests/replicas/service.rs"),
        programs.join("service.rs"),
    )?;

    // Cargo cannot tell the crates of an exported commit from the current ones, so they must not share a directory.
    let target = sources.join("target");
    run(compat::cargo_in(&sources)
        .args("build --locked --bins -p raftkv -p mpcal-raft -p scheduler".split(' '))
        .env("CARGO_TARGET_DIR", &target))?;
    Ok(target.join("debug"))
}
