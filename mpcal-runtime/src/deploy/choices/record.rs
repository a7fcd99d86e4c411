//! The record of a node's choices in its log.
//!
//! A durable variable is logged only once a step writes it. Until then it has its initial value, so a restart with another
//! choice would change state that survives a crash in the model. The record lets the node refuse that.

use std::sync::Arc;

use super::Choice;
use crate::base::error::Abort;
use crate::deploy::error::{Error, Result};
use crate::deploy::node::NodeCore;
use crate::resource::Durable;
use crate::txn::atomically::atomically;
use crate::txn::mapping::MappingMacro;
use crate::value::{Function, Str};
use crate::wal::Wal;

/// The name of the record in the log.
const NAME: &str = "mpcal.initial";

/// The text of each value by the key of its variable, with `true` if it is the least element of its set.
type Table = Function<Str, (Str, bool)>;

/// The open record, and the content that it is to have.
pub(in crate::deploy) struct Record {
    stored: Durable<Table>,
    current: Table,
}

impl NodeCore {
    /// Compares the node's lasting choices with those in its log. Returns `None` if there is nothing to record.
    pub(in crate::deploy) fn check_choices(self: &Arc<Self>) -> Result<Option<Record>> {
        let mut current = Table::new();
        for core in self.with_descendants().iter().filter(|it| it.shard == 0) {
            for choice in core.lasting_choices() {
                let key = core.unsharded(&choice.path.join("."));
                let text = choice.value.to_string();
                current.insert(key.as_str().into(), (text.as_str().into(), choice.is_least));
            }
        }

        let has_record = |wal: &Wal| !current.is_empty() || wal.holds(NAME);
        let Some(wal) = self.opened_wal().filter(has_record) else {
            return Ok(None);
        };

        // The node keeps the record open, or else it would count as unused state.
        let open = || Durable::new(&wal, NAME, Table::new()).map_err(Error::from);
        let stored = self.shared(NAME, open)?;

        let earlier = stored.load();
        let is_discarded = self.cluster.settings.discards(NAME);
        for (key, (new, is_least)) in current.iter().filter(|_| !is_discarded) {
            // A default may follow a change of the constants, as any other initial value does.
            let differs =
                |(old, was_least): &&(Str, bool)| old != new && !(*was_least && *is_least);
            if let Some((old, _)) = earlier.get(&key).filter(differs) {
                return Err(Error::new(format!(
                    "the log of `{}` belongs to a run in which `{}` started as {}, not {}: choose that value again, or \
                     start all nodes with empty logs; to keep the log regardless, list `{NAME}` in `discard` for one start",
                    self.spec().name,
                    key.as_str(),
                    old.as_str(),
                    new.as_str()
                )));
            }
        }
        Ok((earlier != current).then_some(Record { stored, current }))
    }

    /// Returns the choices that durable state may depend on: the global ones, and those of durable local processes.
    fn lasting_choices(&self) -> impl Iterator<Item = &Choice> {
        let choices = &self.plan.choices;
        let is_durable =
            move |process| self.is_local(process) && choices.durable_processes.contains(&process);
        choices
            .made
            .iter()
            .filter(move |choice| choice.process.is_none_or(is_durable))
    }
}

impl Record {
    /// Appends the record, which thus reaches the disk before any step that depends on it.
    pub(in crate::deploy) async fn store(mut self) -> Result<()> {
        let written = atomically(|section| self.stored.write(section, &(), self.current.clone()));
        written.await.map_err(|abort| match abort {
            Abort::Fatal(error) => Error::from(*error),
            Abort::Retry | Abort::Conflict => {
                Error::new("the log does not accept the initial values")
            }
        })
    }
}
