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

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use mpcal_runtime::resource::{Output, output};
    use mpcal_runtime::{MappingMacro, atomically};
    use tempfile::TempDir;

    use super::*;
    use crate::config::Config;
    use crate::model::{self, Entry};
    use crate::pool::BlockingPool;

    /// Opens a group that knows no leader and runs no task.
    async fn follower() -> (TempDir, Arc<Group>) {
        let data = tempfile::tempdir().unwrap();
        let settings = Arc::new(Config::single(data.path()).settings().unwrap());
        let wal = crate::storage::open_log(&settings).unwrap();
        let group = Group::open("group", &settings, &wal, &BlockingPool::new()).await;
        (data, group.unwrap())
    }

    /// Returns the update for the `length` entries up to `index`, each of `size` bytes.
    fn update(index: i64, length: i64, size: i64) -> Machine {
        let entry = |index| Entry {
            change: [].into(),
            end: index * size,
            origin: 1,
            request: model::constants(0).no_request(),
            term: 1,
        };
        Machine {
            index,
            end: index * size,
            batch: (index - length + 1..=index).map(entry).collect(),
        }
    }

    async fn send(queue: &mut Output<Machine>, update: Machine) {
        atomically(|section| queue.write(section, &(), update.clone()))
            .await
            .unwrap();
    }

    /// Checks the merging of the `queued` updates, each of which is given by its last index and its length.
    async fn check_merging(
        group: &Group,
        size: i64,
        queued: &[(i64, i64)],
        expected: &[(i64, i64)],
    ) {
        let (mut sender, receiver) = output(queued.len());
        for &(index, length) in queued {
            send(&mut sender, update(index, length, size)).await;
        }

        let mut updates = Updates::new(group, receiver);
        for &(index, length) in expected {
            assert_eq!(updates.next().await, update(index, length, size));
        }
        assert_eq!(updates.try_next(), None);
    }

    #[tokio::test]
    async fn batches_are_merged_up_to_a_limit_a_snapshot_or_a_waiting_call() {
        let (_data, group) = follower().await;
        let singles = [(1, 1), (2, 1), (3, 1), (4, 1)];
        check_merging(&group, 1, &singles, &[(4, 4)]).await;
        check_merging(
            &group,
            group.constants.batch_bytes / 2,
            &singles,
            &[(2, 2), (4, 2)],
        )
        .await;

        let full = group.constants.batch;
        let too_many = [(1, 1), (full, full - 1), (full + 1, 1)];
        check_merging(&group, 1, &too_many, &[(full, full), (full + 1, 1)]).await;

        let around_snapshot = [(1, 1), (9, 0), (10, 1)];
        check_merging(&group, 1, &around_snapshot, &around_snapshot).await;

        let _call = group.progress.subscribe();
        check_merging(&group, 1, &singles, &singles).await;
    }

    /// Returns the time that an idle applier takes to get an update, if a call begins to wait after `call_delay`.
    async fn delay(group: &Group, call_delay: Duration) -> Duration {
        let (mut sender, receiver) = output(1);
        let mut updates = Updates::new(group, receiver);
        let started_at = host::now();
        let call = async {
            send(&mut sender, update(1, 1, 1)).await;
            host::sleep(call_delay).await;
            group.progressed(|_| false).await
        };

        tokio::select! {
            biased;
            _ = updates.next() => host::now() - started_at,
            _ = call => unreachable!(),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_follower_without_a_waiting_call_delays_its_entries() {
        let (_data, group) = follower().await;
        let late = 10 * LINGER_TIME;
        assert_eq!(delay(&group, late).await, LINGER_TIME);
        assert_eq!(delay(&group, LINGER_TIME / 2).await, LINGER_TIME / 2);

        let call = group.progress.subscribe();
        assert_eq!(delay(&group, late).await, Duration::ZERO);
        drop(call);

        let id = group.settings.id;
        group.leader.update(move |_| Some(id));
        assert_eq!(delay(&group, late).await, Duration::ZERO);
    }
}
