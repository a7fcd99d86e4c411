//! The migration of a data directory that the released model wrote.

use std::io;

use mpcal_runtime::value::Seq;
use mpcal_runtime::wal::Wal;

use super::{model, to_current};
use crate::raft::{Entry, Snapshot};

/// Registers the migrations of the log and the snapshot. `history` is the history limit that the release used.
pub(crate) fn register(wal: &Wal, history: i64) -> io::Result<()> {
    wal.migrate("log", 1, |log: Seq<model::Entry>| {
        let entry = |old: &model::Entry| Entry {
            members: old.members.clone(),
            request: to_current::logged_request(&old.request),
            term: old.term,
        };
        Ok(log.iter().map(entry).collect::<Seq<_>>())
    })?;
    wal.migrate("snapshot", 1, move |old: model::Snapshot| {
        let machine = to_current::machine(&old.machine, history);
        Ok(Snapshot { from: old.from, index: old.index, machine, members: old.members, term: old.term })
    })
}
