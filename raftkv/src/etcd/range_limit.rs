//! The limit on the keys that a transaction reads inside the state machine.
//!
//! Every server copies each range that a writing transaction reads or compares, in one Raft step. A small request could
//! otherwise stall the whole cluster, and fill its memory with many copies of the store.

use tonic::Status;

use super::EtcdService;
use crate::raft::{Action, Command};
use crate::store::KeyRange;

impl EtcdService {
    /// Fails if the ranges that `command` compares or may read have too many keys in this server's store.
    pub(super) fn check_range_keys(&self, command: &Command) -> Result<(), Status> {
        let nested = command.nested.iter().map(|nested| (&nested.conditions, &nested.then, &nested.otherwise));
        let bounds = nested.chain([(&command.conditions, &command.then, &command.otherwise)]).flat_map(
            |(conditions, then, otherwise)| {
                let reads = then.iter().chain(otherwise.iter()).filter_map(|action| {
                    let Action::Get { from, to } = action else { return None };
                    Some((from, to))
                });
                conditions.iter().map(|condition| (&condition.from, &condition.to)).chain(reads)
            },
        );
        let ranges = bounds.filter(|(from, to)| from != to);
        let ranges = ranges.map(|(from, to)| KeyRange { from: from.clone(), to: to.clone() });
        let count: usize = ranges.map(|range| range.count(&self.state.now().keys)).sum();
        let limit = self.settings.api.max_txn_range_keys;
        if count > limit {
            return Err(Status::invalid_argument(format!(
                "raftkv: the ranges in this writing transaction have {count} keys, but --max-txn-range-keys is {limit}: \
                 read them with separate requests"
            )));
        }
        Ok(())
    }
}
