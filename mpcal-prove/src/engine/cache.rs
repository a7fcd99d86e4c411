//! The record of proved obligations.
//!
//! A file is named after the hash of a step and a goal, and lists the hashes of the hypotheses that the solver used. The
//! proof therefore survives any edit that keeps those hypotheses. The cache is only an optimization, so IO errors are
//! ignored, and a damaged file is a miss.
//!
//! A claim that would only shorten a proof also gets a file if it resists, with all hypotheses that it had.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use foldhash::HashSet;

use crate::smt::{Formula, digest};

/// The revision of the axioms. A fix to one must increase it, which discards the proofs that may have used it.
const REVISION: u32 = 1;

pub(super) struct Cache {
    directory: Option<PathBuf>,
}

fn fingerprint(text: &str) -> String {
    format!(
        "{:032x}",
        digest(format!("{} {REVISION} {text}", env!("CARGO_PKG_VERSION")))
    )
}

fn name(formula: Formula) -> String {
    format!("{:032x}", formula.canonical().digest())
}

/// Returns a name that no proof has. The checksum covers it, so a failure can never be read as a proof.
fn failure_name(key: Formula, attempt: &str) -> String {
    format!("{}-{:032x}.open", name(key), digest(attempt))
}

impl Cache {
    pub(super) fn new(directory: Option<PathBuf>) -> Self {
        Self {
            directory: directory.filter(|path| fs::create_dir_all(path).is_ok()),
        }
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.directory.is_some()
    }

    /// Returns `true` if `key` was proved from some of the closed `hypotheses`.
    pub(super) fn contains<I: Iterator<Item = Formula>>(
        &self,
        key: Formula,
        hypotheses: impl FnOnce() -> I,
    ) -> bool {
        self.read(&name(key))
            .is_some_and(|core| core.is_subset(&hypotheses().map(Formula::digest).collect()))
    }

    pub(super) fn insert(&self, key: Formula, core: &[Formula]) {
        if self.is_enabled() {
            self.write(&name(key), core);
        }
    }

    /// Returns the number of `hypotheses` that `key` lacked when it resisted `attempt`, or `None` if it never has.
    pub(super) fn added_since_failure(
        &self,
        key: Formula,
        attempt: &str,
        hypotheses: &[Formula],
    ) -> Option<usize> {
        let tried = self.read(&failure_name(key, attempt))?;
        let is_new = |clause: &&Formula| !tried.contains(&clause.digest());
        Some(hypotheses.iter().filter(is_new).count())
    }

    pub(super) fn insert_failure(&self, key: Formula, attempt: &str, hypotheses: &[Formula]) {
        self.write(&failure_name(key, attempt), hypotheses);
    }

    fn read(&self, key: &str) -> Option<HashSet<u128>> {
        let text = fs::read_to_string(self.directory.as_ref()?.join(key)).ok()?;
        let (checksum, core) = text.split_once('\n')?;

        // A truncated file would list too few hypotheses, and so claim a stronger theorem. The checksum rejects it.
        if checksum != fingerprint(&format!("{key}{core}")) {
            return None;
        }
        core.lines()
            .map(|line| u128::from_str_radix(line, 16).ok())
            .collect()
    }

    fn write(&self, key: &str, core: &[Formula]) {
        let Some(directory) = &self.directory else {
            return;
        };

        let lines: BTreeSet<_> = core.iter().map(|clause| name(*clause) + "\n").collect();
        let core = String::from_iter(lines);
        let checksum = fingerprint(&format!("{key}{core}"));
        fs::write(directory.join(key), format!("{checksum}\n{core}")).ok();
    }
}

#[cfg(test)]
mod tests {
    use super::{Cache, Formula};
    use crate::smt::Sort;

    #[test]
    fn a_failure_is_remembered_but_is_no_proof() {
        let directory = tempfile::tempdir().unwrap();
        let cache = Cache::new(Some(directory.path().into()));
        let [key, old, new] = ["key", "old", "new"].map(|text| Formula::text(text, Sort::Str));

        cache.insert_failure(key, "short", &[old]);
        assert_eq!(
            cache.added_since_failure(key, "short", &[old, new]),
            Some(1)
        );
        assert_eq!(cache.added_since_failure(key, "long", &[old]), None);
        assert!(!cache.contains(key, || [old].into_iter()));

        cache.insert(key, &[old]);
        assert!(cache.contains(key, || [old].into_iter()));
        assert!(!cache.contains(key, || [new].into_iter()));
    }
}
