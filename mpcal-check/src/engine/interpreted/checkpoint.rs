//! The data that archetypes add to the checkpoint of their specification: branches, warnings, and the values of
//! generated code.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use super::engine::Archetypes;
use super::warnings;
use crate::engine::context::ModelContext;
use crate::engine::specification::fast_path::{ArchetypeCheckpoint, FastPathRecords};
use crate::model::fingerprint::{Fingerprint, checksum};

impl FastPathRecords for Archetypes {
    fn save_warnings_beside(&self, checkpoint: Option<&Path>) {
        *self.warnings_file.lock() = checkpoint.map(warnings::path);
    }

    fn save(&self, program: &mpcal_eval::Program) -> Option<ArchetypeCheckpoint> {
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

    fn restore(
        &self,
        saved: Option<ArchetypeCheckpoint>,
        greatest: &[u32],
    ) -> Result<(), &'static str> {
        const MISMATCH: &str = "the checkpoint belongs to another model or another configuration";
        let saved = saved
            .filter(|saved| saved.model == model(&self.model))
            .ok_or(MISMATCH)?;

        match (
            self.generated.as_ref().map(|generated| &generated.code),
            saved.generated,
        ) {
            (None, None) => {}
            (None, Some(_)) => {
                return Err(
                    "the checkpoint was written by a search of the compiled code: resume with `--compiled`",
                );
            }
            (Some(_), None) => {
                return Err(
                    "the checkpoint was written by the interpreter: resume without `--compiled`",
                );
            }
            (Some(code), Some((text, _))) if text != checksum(code.text.as_bytes()) => {
                return Err(
                    "the checkpoint was written by different generated code: start a new search",
                );
            }
            (Some(code), Some((_, values))) => {
                let machine = (code.machine)().map_err(|_| MISMATCH)?;
                let counts = machine.restore(&values).ok_or(MISMATCH)?;
                if counts
                    .iter()
                    .zip(greatest)
                    .any(|(count, id)| *id as usize >= *count)
                {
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

    fn save_branches(&self) -> Option<Vec<bool>> {
        let is_complete = self.finds_vacuity.load(Ordering::Relaxed)
            && !self.has_lost_flags.load(Ordering::Relaxed);
        is_complete.then(|| self.model.program.save_branches())
    }

    fn restore_branches(&self, saved: Option<Vec<bool>>) {
        let is_restored = saved.is_some_and(|saved| self.model.program.restore_branches(&saved));
        self.has_lost_flags.store(!is_restored, Ordering::Relaxed);
    }

    fn finds_vacuity(&self) -> &AtomicBool {
        &self.finds_vacuity
    }
}

/// Returns a hash of the source text of the model, of the modules that it extends and of its configuration.
pub(super) fn model(shared: &ModelContext) -> u128 {
    let texts: Vec<_> = shared.sources.files().map(|file| &file.text[..]).collect();
    Fingerprint::of_value(&texts).bits()
}
