//! `cargo xtask bless`: regenerates the snapshots and other expected outputs of the compiler.

use std::fs;

use anyhow::Result;

use crate::repository::{cargo, command, entries, examples, models, run, suite_cargo};

/// Source fragments that identify a test file as containing snapshot tests.
const SNAPSHOT_MARKERS: [&str; 2] = ["check_blessed(", "trybuild::"];

/// Regenerates all expected outputs and prints `git status`. The translations come first, because the tests read them.
pub(crate) fn regenerate() -> Result<()> {
    translate_examples()?;
    let mut test =
        suite_cargo("test --workspace --test checker --test compiler --test repository --");
    run(test.args(snapshot_tests()?).env("BLESS", "1"))?;
    // The compile errors quote the snapshots of generated Rust, so they come last.
    run(suite_cargo("test --workspace --test ui").env("TRYBUILD", "overwrite"))?;
    run(&mut command("git", "status --short"))
}

/// Regenerates the PlusCal translation in each example's models.
fn translate_examples() -> Result<()> {
    for example in examples()? {
        for model in models(&example)? {
            run(cargo("run --quiet --package mpcal-build -- pluscal").arg(model))?;
        }
    }
    Ok(())
}

/// Returns a `cargo test` filter, such as `errors::`, for each test module that contains snapshot tests.
fn snapshot_tests() -> Result<Vec<String>> {
    let mut filters = Vec::new();
    for folder in entries("tests/tests")?.iter().filter(|path| path.is_dir()) {
        for path in entries(folder)? {
            let text = fs::read_to_string(&path)?;
            if SNAPSHOT_MARKERS.iter().any(|marker| text.contains(marker)) {
                filters.extend(
                    path.file_stem()
                        .map(|name| format!("{}::", name.to_string_lossy())),
                );
            }
        }
    }
    Ok(filters)
}
