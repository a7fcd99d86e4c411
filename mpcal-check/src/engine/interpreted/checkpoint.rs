//! The data that archetypes add to the checkpoint of their specification: branches, warnings, and the values of
//! generated code.

use std::path::Path;
use std::sync::atomic::Ordering;

use serde::{Deserialize, Serialize};

use super::engine::Archetypes;
use super::{warnings, ModelContext};
use crate::model::fingerprint::{checksum, Fingerprint};

/// The part of a checkpoint that belongs to archetypes.
#[derive(Serialize, Deserialize)]
pub(crate) struct ArchetypeCheckpoint {
    model: u128,
    branches: Option<Vec<bool>>,
    /// A hash of the generated code's text, and the code's values for each component, if it computes the successors.
    generated: Option<(u64, Vec<Vec<u8>>)>,
}

impl Archetypes {
    /// Makes the next search keep its warnings beside the `checkpoint` file.
    pub(crate) fn save_warnings_beside(&self, checkpoint: Option<&Path>) {
        *self.warnings_file.lock() = checkpoint.map(warnings::path);
    }

    /// Returns the data for a checkpoint of a search of `program`, or `None` if serialization fails.
    pub(crate) fn save(&self, program: &mpcal_eval::Program) -> Option<ArchetypeCheckpoint> {
        if let Some(path) = &*self.warnings_file.lock() {
            warnings::collect(&self.model, program);
            warnings::save(&self.model, path);
        }

        let generated = match self.generated.as_ref().map(|generated| &generated.code) {
            Some(code) => Some((
                checksum(code.text.as_bytes()),
                (code.machine)().ok()?.save()?,
            )),
            None => None,
        };
        Some(ArchetypeCheckpoint {
            model: model(&self.model),
            branches: self.save_branches(),
            generated,
        })
    }

    /// Restores the result of [`save`](Self::save). `greatest` has the largest id of each component in the saved states.
    pub(crate) fn restore(
        &self,
        saved: Option<ArchetypeCheckpoint>,
        greatest: &[u32],
    ) -> Result<(), &'static str> {
        const MISMATCH: &str = "the checkpoint belongs to another model or another configuration";
        let saved = saved
            .filter(|saved| saved.model == model(&self.model))
            .ok_or(MISMATCH)?;

        match (self.generated.as_ref().map(|generated| &generated.code), saved.generated) {
            (None, None) => {}
            (None, Some(_)) => return Err("the checkpoint was written by a search of the compiled code: resume with `--compiled`"),
            (Some(_), None) => return Err("the checkpoint was written by the interpreter: resume without `--compiled`"),
            (Some(code), Some((text, _))) if text != checksum(code.text.as_bytes()) => {
                return Err("the checkpoint was written by different generated code: start a new search");
            }
            (Some(code), Some((_, values))) => {
                let machine = (code.machine)().map_err(|_| MISMATCH)?;
                let counts = machine.restore(&values).ok_or(MISMATCH)?;
                if counts.iter().zip(greatest).any(|(count, id)| *id as usize >= *count) {
                    return Err(MISMATCH);
                }
            }
        }

        self.restore_branches(saved.branches);
        if let Some(path) = &*self.warnings_file.lock() {
            warnings::restore(&self.model, path);
        }
        Ok(())
    }

    /// Returns the record of the branches that steps have taken, if it is complete.
    pub(crate) fn save_branches(&self) -> Option<Vec<bool>> {
        let is_complete = self.finds_vacuity.load(Ordering::Relaxed)
            && !self.has_lost_flags.load(Ordering::Relaxed);
        is_complete.then(|| self.model.program.save_branches())
    }

    /// Adds a result of [`save_branches`](Self::save_branches) to the record, or notes that it is missing.
    pub(crate) fn restore_branches(&self, saved: Option<Vec<bool>>) {
        let is_restored = saved.is_some_and(|saved| self.model.program.restore_branches(&saved));
        self.has_lost_flags.store(!is_restored, Ordering::Relaxed);
    }

    /// Returns the settings on which the processes of a distributed search must agree.
    #[cfg(feature = "distributed")]
    pub(crate) fn settings(&self, counts_branches: bool) -> [bool; 2] {
        [counts_branches, self.finds_vacuity.load(Ordering::Relaxed)]
    }
}

/// Returns a hash of the source text of the model, of the modules that it extends and of its configuration.
pub(super) fn model(shared: &ModelContext) -> u128 {
    let texts: Vec<_> = shared.sources.files().map(|file| &file.text[..]).collect();
    Fingerprint::of_value(&texts).bits()
}
