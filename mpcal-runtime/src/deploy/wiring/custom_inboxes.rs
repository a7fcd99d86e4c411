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
            computed: Vec::new(),
        });
        let Some(reads) = self.reads.clone().or(observed) else {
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
    pub fn receives_at(mut self, index: impl FnOnce() -> Eval<I>) -> Self {
        let reads = self.usage.reads.get_or_insert_default();
        reads.fixed.extend(index().ok().map(|it| it.to_value()));
        self
    }

    /// Declares a read at a computed index. `parts` returns its fixed components, each with its position in the tuple.
    pub fn receives_where<const N: usize>(
        mut self,
        parts: impl FnOnce() -> Eval<[(usize, Value); N]>,
    ) -> Self {
        let reads = self.usage.reads.get_or_insert_default();
        reads.computed.extend(parts().ok().map(Vec::from));
        self
    }
}
