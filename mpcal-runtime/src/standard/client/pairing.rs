//! The transactional storage of each process's [`pairing::Pairing`], which finds the call for a reply without a `requestId`.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::base::error::StepResult;
use crate::host::log_warning;
use crate::resource::{Durable, Shared};
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::value::Value;
use crate::value::pairing::{self, AMBIGUOUS, NO_KEY, Rule};

/// The pairing state of each process that uses a handle.
#[derive(Default)]
pub(crate) struct PairingTable(Mutex<BTreeMap<Value, Pairing>>);

impl PairingTable {
    pub(super) fn of(&self, process: &Value) -> Pairing {
        let mut table = self.0.lock();
        table
            .entry(process.clone())
            .or_insert_with(Pairing::sequential)
            .clone()
    }

    /// Declares that `process` may read a request before it has answered the previous one. `open_count` stores the
    /// number of its unanswered calls, if it still answers them after a crash.
    pub(crate) fn expect_overlap(&self, process: Value, open_count: Option<Durable<i64>>) {
        self.0
            .lock()
            .insert(process, Pairing::overlapping(open_count));
    }
}

/// The pairing state of one process. Clones share it.
#[derive(Clone)]
pub(super) struct Pairing {
    /// The key of the request that the next reply answers.
    key: Shared<Value>,
    /// `None` if the process works on one request at a time.
    overlap: Option<Overlap>,
}

/// The additional state of a process that may read a request before it has answered the previous one.
#[derive(Clone)]
struct Overlap {
    /// The number of calls that the process has read and not answered.
    open_count: Counter,
    step: Arc<StepCell>,
}

#[derive(Clone)]
enum Counter {
    Volatile(Shared<i64>),
    Durable(Durable<i64>),
}

impl Counter {
    fn variable(&mut self) -> &mut dyn MappingMacro<Index = (), Read = i64, Write = i64> {
        match self {
            Self::Volatile(variable) => variable,
            Self::Durable(variable) => variable,
        }
    }
}

/// A cell without shared state, which remembers the events of the current step.
struct StepCell(Arc<CellHeader>);

#[derive(Default)]
struct StepEvents {
    /// See [`pairing::Pairing::reads`].
    reads: Vec<(Value, Value)>,
    /// The id of the process, if it has written an ambiguous reply.
    ambiguous: Option<Value>,
}

impl Cell for StepCell {
    type Staged = StepEvents;

    fn core(&self) -> &Arc<CellHeader> {
        &self.0
    }

    fn commit(&self, _: &mut StepEvents) {}

    fn committed(&self, events: &mut StepEvents) {
        if let Some(process) = &events.ambiguous {
            log_warning(&format!(
                "dropping a reply of process {process}, which has overlapping requests and does not say which one it \
                 answers: copy the field `requestId` from each request to its reply"
            ));
        }
    }
}

impl Pairing {
    fn sequential() -> Self {
        Self {
            key: Shared::new(NO_KEY),
            overlap: None,
        }
    }

    fn overlapping(open_count: Option<Durable<i64>>) -> Self {
        let open_count =
            open_count.map_or_else(|| Counter::Volatile(Shared::new(0)), Counter::Durable);
        let step = Arc::new(StepCell(CellHeader::new()));
        Self {
            key: Shared::new(NO_KEY),
            overlap: Some(Overlap { open_count, step }),
        }
    }

    pub(super) fn is_overlapping(&self) -> bool {
        self.overlap.is_some()
    }

    /// Records that the process has read the request with `key`.
    pub(super) fn on_request(&mut self, section: &mut Section, key: Value) -> StepResult<()> {
        self.update(section, |state, rule| state.on_request(rule, key))
    }

    /// Records a reply, and returns the key of the request that it answers.
    pub(super) fn on_reply(&mut self, section: &mut Section) -> StepResult<Value> {
        let key = self.update(section, pairing::Pairing::on_reply)?;
        if let Some(overlap) = self.overlap.as_ref().filter(|_| key == AMBIGUOUS) {
            section.stage(&overlap.step).ambiguous = Some(section.process().clone());
        }
        Ok(key)
    }

    /// Runs `event` on the state. Its parts are cells, so an attempt that aborts leaves no trace.
    fn update<T>(
        &mut self,
        section: &mut Section,
        event: impl FnOnce(&mut pairing::Pairing, Rule) -> T,
    ) -> StepResult<T> {
        let mut state = pairing::Pairing {
            key: self.key.read(section, &())?,
            ..pairing::Pairing::default()
        };

        let result = if let Some(overlap) = &mut self.overlap {
            let open_count = overlap.open_count.variable();
            let previous_count = open_count.read(section, &())?;
            state.open_count = previous_count;
            state.reads = std::mem::take(&mut section.stage(&overlap.step).reads);

            let result = event(&mut state, Rule::Overlapping);
            section.stage(&overlap.step).reads = state.reads;

            // A durable write costs a record in the log.
            if state.open_count != previous_count {
                open_count.write(section, &(), state.open_count)?;
            }
            result
        } else {
            event(&mut state, Rule::Sequential)
        };

        if state.key != *self.key.get(section) {
            self.key.write(section, &(), state.key)?;
        }
        Ok(result)
    }
}
