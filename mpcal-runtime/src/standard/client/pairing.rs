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
use crate::value::pairing::{self, AMBIGUOUS, NO_KEY};

/// The pairing state of each process that uses a handle.
#[derive(Default)]
pub(crate) struct PairingTable(Mutex<BTreeMap<Value, Pairing>>);

impl PairingTable {
    pub(super) fn of(&self, process: &Value) -> Pairing {
        let mut table = self.0.lock();
        table
            .entry(process.clone())
            .or_insert_with(|| Pairing::new(None))
            .clone()
    }

    /// Declares that `process` still answers its calls after a crash. `open_count` stores their number.
    pub(crate) fn recover(&self, process: Value, open_count: Durable<i64>) {
        self.0
            .lock()
            .insert(process, Pairing::new(Some(open_count)));
    }
}

/// The pairing state of one process. Clones share it.
#[derive(Clone)]
pub(super) struct Pairing {
    /// The fields of [`pairing::Pairing`].
    state: Shared<(Value, i64)>,
    stored_count: Option<Durable<i64>>,
    warning: Arc<WarningCell>,
}

/// A cell without shared state, which logs an ambiguous reply once its step has committed.
struct WarningCell(Arc<CellHeader>);

impl Cell for WarningCell {
    /// The id of the process that has replied.
    type Staged = Option<Value>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.0
    }

    fn commit(&self, _: &mut Option<Value>) {}

    fn committed(&self, process: &mut Option<Value>) {
        if let Some(process) = process {
            log_warning(&format!(
                "dropping a reply of process {process}, which has overlapping requests and does not say which one it \
                 answers: copy the field `requestId` from each request to its reply"
            ));
        }
    }
}

impl Pairing {
    fn new(stored_count: Option<Durable<i64>>) -> Self {
        let open_count = stored_count.as_ref().map_or(0, Durable::load);
        Self {
            state: Shared::new((NO_KEY, open_count)),
            stored_count,
            warning: Arc::new(WarningCell(CellHeader::new())),
        }
    }

    /// Records that the process has read the request with `key`.
    pub(super) fn on_request(&mut self, section: &mut Section, key: Value) -> StepResult<()> {
        self.update(section, |state| state.on_request(key))
    }

    /// Records a reply, which may have an `id`. Returns the key with which the reply travels.
    pub(super) fn on_reply(
        &mut self,
        section: &mut Section,
        id: Option<Value>,
    ) -> StepResult<Value> {
        if let Some(id) = id {
            self.update(section, |state| state.on_reply_with_id(&id))?;
            return Ok(NO_KEY);
        }

        let key = self.update(section, pairing::Pairing::on_reply)?;
        if key == AMBIGUOUS {
            let process = section.process().clone();
            *section.stage(&self.warning) = Some(process);
        }
        Ok(key)
    }

    /// Runs `event` on the state. Its parts are cells, so an attempt that aborts leaves no trace.
    fn update<T>(
        &mut self,
        section: &mut Section,
        event: impl FnOnce(&mut pairing::Pairing) -> T,
    ) -> StepResult<T> {
        let (key, open_count) = self.state.read(section, &())?;
        let mut state = pairing::Pairing { key, open_count };
        let result = event(&mut state);

        // The key changes only with the count.
        if state.open_count != open_count {
            if let Some(stored_count) = &mut self.stored_count {
                stored_count.write(section, &(), state.open_count)?;
            }
            self.state
                .write(section, &(), (state.key, state.open_count))?;
        }
        Ok(result)
    }
}
