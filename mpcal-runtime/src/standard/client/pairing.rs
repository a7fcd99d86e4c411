//! The choice of the call that a reply without a `requestId` answers.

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

/// The correlation key of a request or a reply for which no call waits.
pub(super) const NO_KEY: Value = Value::Bool(false);

/// The correlation key of a reply that could answer several calls.
const AMBIGUOUS: Value = Value::Bool(true);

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
    /// Adds `amount` without going below 0, and returns the previous count.
    fn add(&mut self, section: &mut Section, amount: i64) -> StepResult<i64> {
        let variable: &mut dyn MappingMacro<Index = (), Read = i64, Write = i64> = match self {
            Self::Volatile(variable) => variable,
            Self::Durable(variable) => variable,
        };

        let previous = variable.read(section, &())?;
        variable.write(section, &(), (previous + amount).max(0))?;
        Ok(previous)
    }
}

/// A cell without shared state, which remembers the events of the current step.
struct StepCell(Arc<CellHeader>);

#[derive(Default)]
struct StepEvents {
    /// For each request since the step's last reply, its key and the value that [`Pairing::key`] had before.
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
    /// Returns a pairing in which a reply answers the request that was read last.
    fn sequential() -> Self {
        Self {
            key: Shared::new(NO_KEY),
            overlap: None,
        }
    }

    /// Returns a pairing in which a reply answers the request of its own step, or else the only open call.
    fn overlapping(open_count: Option<Durable<i64>>) -> Self {
        let open_count =
            open_count.map_or_else(|| Counter::Volatile(Shared::new(0)), Counter::Durable);
        let step = Arc::new(StepCell(CellHeader::new()));
        Self {
            key: Shared::new(NO_KEY),
            overlap: Some(Overlap { open_count, step }),
        }
    }

    /// Records that the process has read the request with `key`.
    pub(super) fn on_request(&mut self, section: &mut Section, key: Value) -> StepResult<()> {
        let Some(overlap) = &mut self.overlap else {
            return self.key.write(section, &(), key);
        };

        let previous = self.key.read(section, &())?;
        section
            .stage(&overlap.step)
            .reads
            .push((key.clone(), previous));
        if key == NO_KEY {
            return Ok(());
        }

        let is_alone = overlap.open_count.add(section, 1)? == 0;
        self.key
            .write(section, &(), if is_alone { key } else { NO_KEY })
    }

    /// Records a reply, and returns the key of the request that it answers.
    pub(super) fn on_reply(&mut self, section: &mut Section) -> StepResult<Value> {
        let Some(overlap) = &mut self.overlap else {
            return self.key.read(section, &());
        };

        let reads = std::mem::take(&mut section.stage(&overlap.step).reads);
        if let [(key, previous)] = &reads[..] {
            overlap
                .open_count
                .add(section, -i64::from(*key != NO_KEY))?;
            self.key.write(section, &(), previous.clone())?;
            return Ok(key.clone());
        }

        let key = std::mem::replace(self.key.get_mut(section), NO_KEY);
        let has_open_call = overlap.open_count.add(section, -1)? > 0;
        if has_open_call && key == NO_KEY {
            section.stage(&overlap.step).ambiguous = Some(section.process().clone());
            return Ok(AMBIGUOUS);
        }
        Ok(key)
    }
}
