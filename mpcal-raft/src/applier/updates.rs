//! The applier's input, in which consecutive small batches are merged.
//!
//! Each batch costs two thread switches, and a transaction in a store. A follower on which no call waits therefore lets
//! entries accumulate briefly.

use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::OutputReceiver;

use crate::group::Group;
use crate::model::Machine;

/// The longest time for which a follower leaves committed entries unapplied.
const LINGER_TIME: Duration = Duration::from_millis(10);

pub(super) struct Updates<'g> {
    group: &'g Group,
    queue: OutputReceiver<Machine>,
    /// An update that has left the queue, but did not fit into the previous batch.
    held: Option<Machine>,
    /// The offset in the log at which the previous update ended.
    end: i64,
}

impl<'g> Updates<'g> {
    pub(super) fn new(group: &'g Group, queue: OutputReceiver<Machine>) -> Self {
        Self {
            group,
            queue,
            held: None,
            end: 0,
        }
    }

    /// Returns the next batch, within the model's limits, or an update without a batch for a downloaded snapshot.
    pub(super) async fn next(&mut self) -> Machine {
        let mut update = if let Some(update) = self.try_next() {
            // A simulation applies each batch at once, so a backlog would starve the other tasks.
            tokio::task::yield_now().await;
            update
        } else {
            self.linger().await;
            self.queue.receive().await
        };

        while let Some(later) = self.try_next() {
            if !self.can_merge(&update, &later) {
                self.held = Some(later);
                break;
            }
            update.batch.append(&later.batch);
            (update.index, update.end) = (later.index, later.end);
        }

        self.end = update.end;
        update
    }

    fn try_next(&mut self) -> Option<Machine> {
        self.held.take().or_else(|| self.queue.try_receive())
    }

    fn can_merge(&self, first: &Machine, second: &Machine) -> bool {
        let limits = &self.group.constants;
        let lengths = [first.batch.len(), second.batch.len()];

        // A merged batch delays the calls that wait for its first part.
        !self.group.progress.has_receivers()
            && !lengths.contains(&0)
            && lengths.iter().sum::<usize>() as i64 <= limits.batch
            && second.end - self.end <= limits.batch_bytes
    }

    async fn linger(&self) {
        let group = self.group;
        let awaited = group.progress_awaited.notified();
        if group.leader.load() != group.settings.id && !group.progress.has_receivers() {
            let _ = host::timeout(LINGER_TIME, awaited).await;
        }
    }
}
