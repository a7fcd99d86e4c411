//! Proofs of modules that are given as text, or as a path in the repository.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use mpcal_prove::{Error, Options, Report, Verdict};

pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Returns options whose results do not depend on the machine's load. They skip the search, so that the checker cannot
/// cover up a false proof.
pub(crate) fn options() -> Options {
    let mut options = Options::default();
    options.timeout = Duration::from_secs(120);
    options.search_time = Duration::ZERO;
    options.threads = 2;
    options
}

/// Proves the module `M` with the units in `body`. It extends the standard modules.
pub(crate) fn try_prove(
    body: &str,
    configuration: &str,
    options: &Options,
) -> Result<Report, Error> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("M.tla");

    let header = "---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, TLC";
    fs::write(&path, format!("{header}\n{body}\n====\n")).unwrap();
    fs::write(path.with_extension("cfg"), configuration).unwrap();
    mpcal_prove::prove(path, options)
}

/// Asserts the verdict for the module with `body`, and returns the text of the report.
#[track_caller]
pub(crate) fn check(body: &str, configuration: &str, expected: Verdict) -> String {
    let report = try_prove(body, configuration, &options()).unwrap();
    assert_eq!(report.verdict, expected, "{report}");
    report.to_string()
}

#[track_caller]
pub(crate) fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is missing from:\n{text}");
}
