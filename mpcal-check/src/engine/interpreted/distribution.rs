//! The search of an [`Interpreted`] model on several processes.
//!
//! Without `SYMMETRY` and `VIEW`, the memo tables keep their fingerprints of ids, and the search translates only those
//! of successors that may be new. Otherwise the canonicalizer computes portable fingerprints itself.

use std::sync::atomic::Ordering;

use mpcal_values::Value;

use super::{checkpoint, Interpreted, ModelContext};
use crate::distributed::system::{Distributable, ValueCodec};
use crate::distributed::{self, Cluster, Error, Usage};
use crate::model::fingerprint::Fingerprint;
use crate::model::report::Report;
use crate::search::limits::Progress;
use crate::search::SearchOptions;

impl Interpreted {
    /// Runs this process's part of a breadth-first search on all processes of `cluster`, each of which must call this
    /// method for the same model. Process 0 gets the report of [`check`](Self::check), and the others `None`.
    ///
    /// The threads, the memory budget and the time limit in `search` apply to this process. An interrupt of any process
    /// stops all, and sets the interrupt flag of process 0.
    ///
    /// # Errors
    ///
    /// Fails in the same cases as [`check`](Self::check), if generated code computes the successors, if the processes
    /// cannot connect or differ, and if one of them is lost.
    pub fn check_distributed(
        &self,
        cluster: &Cluster,
        search: &SearchOptions,
        on_progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<Option<(Report, Usage)>, Error> {
        let found = distributed::check(self, &self.properties, cluster, search, on_progress)?;
        Ok(found.map(|(report, details, usage)| {
            *self.details.lock() = details;
            (report, usage)
        }))
    }
}

impl Distributable for Interpreted {
    fn prepare(&self) -> Result<u128, String> {
        if self.shared.code.is_some() {
            return Err("the values of generated code cannot be sent, so the interpreter must run the model".to_owned());
        }
        self.shared
            .canonicalizer
            .is_portable
            .store(true, Ordering::Relaxed);
        let settings = [
            self.display.branches,
            self.shared.program.records_branches(),
        ];
        Ok(Fingerprint::of_value(&(checkpoint::model(&self.shared), settings)).bits())
    }

    fn has_local_keys(&self) -> bool {
        self.shared.canonicalizer.is_plain()
    }

    fn component_hash(&self, component: usize, id: u32) -> Fingerprint {
        self.shared.component_hash(component, id)
    }

    #[inline]
    fn value_key(&self, component: usize, id: u32) -> Option<u64> {
        (Some(component) != self.shared.exclusion_component())
            .then_some((component as u64) << 32 | u64::from(id))
    }

    fn codec(&self) -> Box<dyn ValueCodec + '_> {
        Box::new(&*self.shared)
    }

    fn findings(&self) -> Vec<u8> {
        let findings = postcard::to_allocvec(&self.shared.program.saved_warnings()).ok();
        findings
            .and_then(|findings| self.save_flags(findings))
            .expect("serializing to memory cannot fail")
    }

    fn merge_findings(&self, findings: &[u8]) -> Option<()> {
        let (warnings, flags) = postcard::take_from_bytes::<Option<&str>>(findings).ok()?;
        self.shared
            .program
            .restore_warnings(warnings, &self.shared.sources);
        if self.shared.program.records_branches() {
            self.restore_flags(flags);
        }
        Some(())
    }
}

impl ValueCodec for &ModelContext {
    fn encode(&mut self, component: usize, id: u32, _: &mut Vec<u32>, bytes: &mut Vec<u8>) {
        let value = self.component_value(component, id);
        *bytes = postcard::to_extend(&value, std::mem::take(bytes))
            .expect("serializing to memory cannot fail");
    }

    fn decode(&mut self, component: usize, _: &[u32], bytes: &[u8]) -> Option<u32> {
        let value: Value = postcard::from_bytes(bytes).ok()?;
        Some(match component.checked_sub(self.globals.len()) {
            None => self.globals[component].number(&value),
            Some(n) => self
                .processes
                .get(n)?
                .number(&self.first[n].decode_state(&value)?),
        })
    }
}
