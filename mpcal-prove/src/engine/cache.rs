//! The record of proved obligations.
//!
//! A file is named after the hash of a step and a goal, and lists the hashes of the hypotheses that the solver used. The
//! proof therefore survives any edit that keeps those hypotheses. The cache is only an optimization, so IO errors are
//! ignored, and a damaged file is a miss.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use foldhash::HashSet;

use crate::smt::{digest, Formula};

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
        let key = name(key);
        let text = self
            .directory
            .as_ref()
            .and_then(|directory| fs::read_to_string(directory.join(&key)).ok())
            .unwrap_or_default();
        let Some((checksum, core)) = text.split_once('\n') else {
            return false;
        };

        // A truncated file would list too few hypotheses, and so claim a stronger theorem. The checksum rejects it.
        let available: HashSet<_> = hypotheses().map(Formula::digest).collect();
        checksum == fingerprint(&(key + core))
            && core.lines().all(|line| {
                u128::from_str_radix(line, 16).is_ok_and(|hash| available.contains(&hash))
            })
    }

    pub(super) fn insert(&self, key: Formula, core: &[Formula]) {
        let Some(directory) = &self.directory else {
            return;
        };

        let key = name(key);
        let lines: BTreeSet<_> = core.iter().map(|clause| name(*clause) + "\n").collect();
        let core = String::from_iter(lines);
        let checksum = fingerprint(&format!("{key}{core}"));
        fs::write(directory.join(key), format!("{checksum}\n{core}")).ok();
    }
}
