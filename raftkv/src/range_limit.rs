//! The limit on the keys that a transaction reads inside the state machine.
//!
//! Every server copies each range that a writing transaction reads or compares, in one Raft step. A small request could
//! otherwise stall the whole cluster, and fill its memory with many copies of the store.

use crate::raft::{Action, Command, Store};
use crate::store::KeyRange;

/// Returns the number of keys in the ranges that `command` compares or may read. Calls `store` only if there are ranges.
pub(crate) fn key_count(command: &Command, store: impl Fn() -> Store) -> usize {
    let nested = command
        .nested
        .iter()
        .map(|nested| (&nested.conditions, &nested.then, &nested.otherwise));
    let bounds = nested
        .chain([(&command.conditions, &command.then, &command.otherwise)])
        .flat_map(|(conditions, then, otherwise)| {
            let reads = then.iter().chain(otherwise.iter()).filter_map(|action| {
                let Action::Get { from, to } = action else {
                    return None;
                };
                Some((from, to))
            });
            conditions
                .iter()
                .map(|condition| (&condition.from, &condition.to))
                .chain(reads)
        });

    let ranges = bounds.filter(|(from, to)| from != to);
    let ranges = ranges.map(|(from, to)| KeyRange {
        from: from.clone(),
        to: to.clone(),
    });
    ranges.map(|range| range.count(&store().keys)).sum()
}
