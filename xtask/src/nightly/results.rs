//! The results of the nightly parts, stored in one JSON file for each commit.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use crate::repository::{command, stdout, target_directory};

/// The last complete run of a part.
#[derive(Clone, Copy, Deserialize, Serialize)]
pub(super) struct Outcome {
    pub(super) passed: bool,
    pub(super) seed: u64,
    pub(super) seconds: u64,
}

/// The outcomes for one state of the sources, by the name of the part.
pub(super) struct Results {
    /// The results file, or `None` if the working tree is dirty or is not a git checkout.
    pub(super) file: Option<PathBuf>,
    outcomes: BTreeMap<String, Outcome>,
}

/// Returns the file for the current commit, or `None` if the working tree differs from it or is no git checkout.
pub(super) fn current_file() -> Option<PathBuf> {
    let changes = stdout(&mut command("git", "status --porcelain")).ok()?;
    let commit = stdout(&mut command("git", "rev-parse HEAD")).ok()?;
    changes
        .is_empty()
        .then(|| target_directory().join(format!("nightly/{commit}.json")))
}

impl Results {
    pub(super) fn load(file: Option<PathBuf>) -> Result<Self> {
        let outcomes = match &file {
            Some(file) if file.exists() => serde_json::from_slice(&fs::read(file)?)
                .with_context(|| format!("{} is damaged: delete it", file.display()))?,
            Some(_) | None => BTreeMap::new(),
        };
        Ok(Self { file, outcomes })
    }

    pub(super) fn is_due(&self, part: &str) -> bool {
        self.outcomes
            .get(part)
            .is_none_or(|outcome| !outcome.passed)
    }

    /// Returns the seed with which `part` last ran, if it failed.
    pub(super) fn failed_seed(&self, part: &str) -> Option<u64> {
        let outcome = self.outcomes.get(part)?;
        (!outcome.passed).then_some(outcome.seed)
    }

    pub(super) fn describe(&self, part: &str) -> String {
        let Some(Outcome {
            passed,
            seed,
            seconds,
        }) = self.outcomes.get(part)
        else {
            return "due".to_owned();
        };
        let verdict = if *passed { "passed" } else { "due: failed" };
        format!("{verdict} in {seconds} s with seed {seed}")
    }

    pub(super) fn record(&mut self, part: &str, outcome: Outcome) -> Result<()> {
        // Another run may have recorded other parts since this one began.
        self.outcomes
            .extend(Self::load(self.file.clone())?.outcomes);
        self.outcomes.insert(part.to_owned(), outcome);
        let Some(file) = &self.file else {
            return Ok(());
        };

        // Renaming keeps the earlier results if the run is interrupted here.
        let temporary = file.with_extension(format!("{part}.new"));
        fs::create_dir_all(file.with_file_name(""))?;
        fs::write(&temporary, serde_json::to_vec_pretty(&self.outcomes)?)?;
        Ok(fs::rename(temporary, file)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_run_resumes_with_the_parts_that_have_not_passed() {
        let file = target_directory().join(format!("tmp/nightly-{}.json", fastrand::u64(..)));
        let outcome = |passed| Outcome {
            passed,
            seed: 7,
            seconds: 1,
        };
        let mut results = Results::load(Some(file.clone())).unwrap();
        let mut concurrent = Results::load(Some(file.clone())).unwrap();
        results.record("suite", outcome(true)).unwrap();
        concurrent.record("proofs", outcome(false)).unwrap();

        let results = Results::load(Some(file.clone())).unwrap();
        fs::remove_file(file).unwrap();

        let parts = ["suite", "proofs", "rounds"];
        assert_eq!(parts.map(|part| results.is_due(part)), [false, true, true]);
        assert_eq!(
            parts.map(|part| results.failed_seed(part)),
            [None, Some(7), None]
        );
    }
}
