//! The pace at which an operator's order is repeated until its effect shows.
//!
//! The model drops an order that it cannot apply, and the network may lose one. Each attempt names the
//! configuration that it was checked against, and applies to no other, so a change takes effect at most once.

use std::future::Future;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::Shared;
use mpcal_runtime::value::Str;

use crate::model::MOVE_LEADER;

const MIN_INTERVAL: Duration = Duration::from_millis(100);

/// Returns the time between two attempts at `operation`. However long the election timeout is, several fit into the
/// call's time `limit`.
#[must_use]
pub fn interval(operation: &Str, election_timeout: Duration, limit: Duration) -> Duration {
    // A leader takes no requests for up to two timeouts while it attempts a transfer, so leave it time for them.
    let interval = if *operation == MOVE_LEADER {
        (4 * election_timeout).min(limit / 3)
    } else {
        (election_timeout / 5).min(limit / 20)
    };
    interval.max(MIN_INTERVAL)
}

/// Waits for `interval` after an attempt under the leader `known`. A new leader or configuration ends the wait, because
/// the attempt has then either succeeded or been dropped.
pub async fn pause(
    interval: Duration,
    leader: &Shared<i64>,
    known: i64,
    reconfigured: impl Future,
) {
    tokio::select! {
        biased;
        _ = reconfigured => {}
        _ = host::timeout(interval, wait_for_leader(leader, |now| now != known)) => {}
    }
}

/// Waits until the model's variable `leader` satisfies `condition`, and returns its value.
pub(crate) async fn wait_for_leader(leader: &Shared<i64>, condition: impl Fn(i64) -> bool) -> i64 {
    let mut version = 0;
    loop {
        let now = leader.load();
        if condition(now) {
            return now;
        }
        version = leader.changed(version).await;
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;
    use crate::model::REMOVE;

    #[test]
    fn the_interval_follows_the_election_timeout_within_the_limit() {
        let time = Duration::from_millis;
        for (timeout, change, transfer) in [(10, 100, 100), (1000, 200, 4000), (60_000, 750, 5000)]
        {
            let interval = |operation| interval(&operation, time(timeout), time(15_000));
            assert_eq!(
                [REMOVE, MOVE_LEADER].map(interval),
                [change, transfer].map(time)
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_leader_or_configuration_ends_the_pause() {
        let leader = Shared::new(1);
        let start = host::now();
        pause(MIN_INTERVAL, &leader, 2, pending::<()>()).await;
        pause(MIN_INTERVAL, &leader, 1, ready(())).await;
        assert_eq!(host::now(), start);

        pause(MIN_INTERVAL, &leader, 1, pending::<()>()).await;
        assert!(host::now() >= start + MIN_INTERVAL);
    }
}
