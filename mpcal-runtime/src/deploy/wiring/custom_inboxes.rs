//! The declarations of the indices at which a process reads a parameter that has the user's own mapping macro.

use super::{Parameter, Usage};
use crate::deploy::custom_inboxes::{Reader, Reads};
use crate::deploy::plan::Plan;
use crate::value::{Data, Eval, Value};

impl Usage {
    /// Records the inboxes that the process needs if the program binds mailboxes.
    pub(super) fn survey_reads(&self, plan: &mut Plan) {
        let observed = self.keys.as_ref().filter(|_| !self.is_written);
        let observed = observed.map(|keys| Reads {
            fixed: keys.clone(),
            ..Reads::default()
        });
        let Some(reads) = self.reads.clone().or(observed) else {
            // The generated code declares reads only for a global variable that the process changes.
            if !self.is_written || self.target.variable.is_none() {
                let inboxes = plan.custom_inboxes.entry(self.target.channel());
                inboxes.or_default().observers.insert(self.target.process);
            }
            return;
        };

        let inboxes = plan.custom_inboxes.entry(self.target.channel());
        inboxes.or_default().readers.push(Reader {
            process: self.target.process,
            parameter: self.target.parameter,
            reads,
            is_written: self.is_written,
        });
    }
}

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Declares a fixed index at which the process reads. An index without a value cannot be read.
    pub fn receives_at(mut self, index: impl FnOnce() -> Eval<Value>) -> Self {
        let reads = self.usage.reads.get_or_insert_default();
        reads.fixed.extend(index().ok());
        self
    }

    /// Declares a read at the tuples with the given `components`, of which `None` matches any value.
    pub fn receives_matching(
        mut self,
        components: impl FnOnce() -> Eval<Vec<Option<Value>>>,
    ) -> Self {
        let reads = self.usage.reads.get_or_insert_default();
        reads.patterns.extend(components().ok());
        self
    }

    /// Declares a read at an index about which nothing is known.
    pub fn receives_anywhere(mut self) -> Self {
        self.usage.reads.get_or_insert_default().is_arbitrary = true;
        self
    }
}
