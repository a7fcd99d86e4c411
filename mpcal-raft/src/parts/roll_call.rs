//! The roll call, which finds out whether a majority of some voters is running.
//!
//! A change of the voters takes effect as soon as it is in the leader's log. If the new voters have no running majority,
//! they can neither commit it nor take it back. The model's own guard is too weak for that, because it takes a voter
//! for alive until it has missed a whole quorum check.

use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::InputSender;
use mpcal_runtime::value::{Set, Str};
use tokio::time::Instant;

use super::followers::Followers;
use crate::model::{PROMOTE, REMOVE};

/// The number of answers that a voter must give in turn. The first may have been under way when the voter failed.
const ROUND_COUNT: usize = 2;
/// The number of election timeouts for which an answer counts. A voter may fail while the caller waits for another.
const ANSWER_LIFETIME: u32 = 2;
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The means by which the server `id` calls the roll.
#[derive(Clone)]
pub struct RollCall {
    pub id: i64,
    pub election_timeout: Duration,
    pub(crate) answers: Followers,
    /// Asks the other members for an answer. The host also asks at regular intervals, since messages can be lost.
    pub(crate) ask: Arc<dyn Fn() + Send + Sync>,
}

impl RollCall {
    /// Returns the roll call of a leader, which asks its `followers` with an early heartbeat.
    pub fn by_heartbeat(
        id: i64,
        election_timeout: Duration,
        followers: Followers,
        beat: InputSender<bool>,
    ) -> Self {
        Self {
            id,
            election_timeout,
            answers: followers,
            ask: Arc::new(move || _ = beat.try_send(false)),
        }
    }

    /// Waits until a majority of `voters` has answered, and returns those that have. It has no time limit.
    pub async fn majority(&self, voters: &Set<i64>) -> Set<i64> {
        let mut present = Set::new();
        for _ in 0..ROUND_COUNT {
            let since = host::now();
            (self.ask)();
            loop {
                present = self.present(voters, since);
                if is_majority(&present, voters) {
                    break;
                }
                host::sleep(POLL_INTERVAL).await;
            }
        }
        present
    }

    /// Returns the `members` that have answered lately, and after `since`. This server is always present.
    pub(crate) fn present(&self, members: &Set<i64>, since: Instant) -> Set<i64> {
        let lifetime = ANSWER_LIFETIME * self.election_timeout;
        let is_fresh = |at: Instant| at > since && host::now() - at <= lifetime;
        let is_present =
            |id: &i64| *id == self.id || self.answers.heard_at(*id).is_some_and(is_fresh);
        members.iter().copied().filter(is_present).collect()
    }
}

pub(crate) fn is_majority(present: &Set<i64>, voters: &Set<i64>) -> bool {
    2 * present.len() > voters.len()
}

/// Returns the voters that result from the model's `operation` on `server`.
#[must_use]
pub fn voters_after(mut voters: Set<i64>, operation: &Str, server: i64) -> Set<i64> {
    if *operation == PROMOTE {
        voters.insert(server);
    } else if *operation == REMOVE {
        voters.remove(&server);
    }
    voters
}

#[cfg(test)]
pub(super) mod tests {
    use std::pin::pin;

    use super::*;

    pub(crate) const TIMEOUT: Duration = Duration::from_secs(1);
    pub(crate) const TICK: Duration = Duration::from_millis(50);

    /// Returns the roll call of server 1, whose answers the test supplies.
    pub(crate) fn roll_call() -> RollCall {
        RollCall {
            id: 1,
            election_timeout: TIMEOUT,
            answers: Followers::default(),
            ask: Arc::new(|| {}),
        }
    }

    /// Returns the majority of `1..=count`, if it follows from `answers`: each is a delay and the member that answers.
    async fn majority(count: i64, answers: &[(Duration, i64)]) -> Option<Set<i64>> {
        let roll_call = roll_call();
        let voters = (1..=count).collect();
        let mut majority = pin!(roll_call.majority(&voters));

        for (delay, member) in answers {
            assert!(host::timeout(*delay, &mut majority).await.is_err());
            roll_call.answers.observe_response(*member, 1, None);
        }
        host::timeout(TICK, majority).await.ok()
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_that_was_under_way_is_not_enough() {
        assert_eq!(majority(3, &[(TICK, 2)]).await, None);
        assert_eq!(majority(3, &[(TICK, 2); 2]).await, Some([1, 2].into()));
    }

    #[tokio::test(start_paused = true)]
    async fn half_of_the_voters_and_other_members_make_no_majority() {
        let answers = [(TICK, 2), (TICK, 5), (TICK, 2), (TICK, 5)];
        assert_eq!(majority(4, &answers).await, None);
        assert_eq!(majority(0, &[]).await, None);
        assert_eq!(majority(1, &[]).await, Some([1].into()));
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_expires_while_another_is_awaited() {
        for (delay, expected) in [(TIMEOUT, Some([1, 2, 3].into())), (3 * TIMEOUT, None)] {
            let answers = [(TICK, 2), (TICK, 3), (TICK, 2), (delay, 3)];
            assert_eq!(majority(5, &answers).await, expected);
        }
    }

    #[test]
    fn only_promotions_and_removals_change_the_voters() {
        let after = |operation, server| voters_after([1, 2].into(), &operation, server);
        assert_eq!(after(PROMOTE, 3), [1, 2, 3].into());
        assert_eq!(after(REMOVE, 2), [1].into());
        assert_eq!(after(crate::model::ADD_LEARNER, 2), [1, 2].into());
    }
}
