//! The transfer of the leadership before a leader stops, which spares its cluster an election timeout.

use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::resource::Shared;
use mpcal_runtime::value::Set;

use super::retry::wait_for_leader;
use super::roll_call::RollCall;
use crate::model::NOBODY;

/// The interval at which the leader looks for a successor.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// Passes the leadership to a running voter that has the entry `commit`, and waits without a time limit until another
/// server leads. Returns `false` at once if this server does not lead, or is the only voter.
///
/// `move_leader` gives the model the order, with a `base` of 0 so that a deposed leader does not forward it.
pub async fn run(
    roll_call: &RollCall,
    leader: &Shared<i64>,
    commit: i64,
    voters: impl Fn() -> Set<i64>,
    move_leader: impl Fn(i64),
) -> bool {
    let id = roll_call.id;
    if leader.load() != id || voters() == [id].into() {
        return false;
    }

    // A transfer to a voter that has just stopped, or lags, blocks every other until the next quorum check. The leader
    // ignores the order during a transfer, so repeating it does no harm.
    let attempts = async {
        let mut candidates = roll_call.majority(&voters()).await;
        loop {
            candidates.remove(&id);
            if let Some(successor) = roll_call.answers.most_advanced(&candidates, commit) {
                move_leader(successor);
            }

            // The fastest majority may lag, so every answer since this attempt counts for the next.
            let since = host::now();
            host::sleep(RETRY_INTERVAL).await;
            roll_call.majority(&voters()).await;
            candidates = roll_call.present(&voters(), since);
        }
    };

    // The successor may need this server's vote, so stepping down is not enough.
    tokio::select! {
        biased;
        _ = wait_for_leader(leader, |now| now != id && now != NOBODY) => true,
        never = attempts => never,
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::pin::pin;

    use super::*;
    use crate::parts::roll_call::tests::{TICK, roll_call};

    #[tokio::test(start_paused = true)]
    async fn a_follower_and_the_only_voter_have_nothing_to_hand_over() {
        for (leader, count) in [(2, 3), (NOBODY, 3), (1, 1)] {
            let voters = || (1..=count).collect();
            assert!(!run(&roll_call(), &Shared::new(leader), 0, voters, |_| panic!()).await);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_order_names_a_running_and_current_voter_until_another_server_leads() {
        let roll_call = roll_call();
        let leader = Shared::new(1);
        let ordered = Cell::new(None);
        let voters = || [1, 2, 3].into();
        let move_leader = |successor| ordered.set(Some(successor));
        let mut handover = pin!(run(&roll_call, &leader, 5, voters, move_leader));

        // Voter 2 has the longest log, but has just stopped. Member 4 is a learner.
        roll_call.answers.observe_response(2, 1, Some(9));
        for (matched, expected) in [(4, None), (5, Some(3)), (5, Some(3))] {
            for _ in 0..3 {
                roll_call.answers.observe_response(3, 1, Some(matched));
                roll_call.answers.observe_response(4, 1, Some(9));
                assert!(host::timeout(TICK, &mut handover).await.is_err());
            }
            assert_eq!(ordered.take(), expected);
        }

        leader.store(NOBODY);
        assert!(host::timeout(TICK, &mut handover).await.is_err());
        leader.store(3);
        assert!(handover.await);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_voter_takes_over_if_the_fast_one_lags() {
        let roll_call = roll_call();
        let leader = Shared::new(1);
        let voters = || [1, 2, 3].into();
        let move_leader = |successor| leader.store(successor);
        let mut handover = pin!(run(&roll_call, &leader, 5, voters, move_leader));

        // Voter 3 never answers in the last round of a roll call.
        for (member, matched) in [(2, 4), (2, 4), (3, 5), (2, 4)] {
            assert!(host::timeout(TICK, &mut handover).await.is_err());
            roll_call.answers.observe_response(member, 1, Some(matched));
        }
        assert_eq!(host::timeout(TICK, handover).await.ok(), Some(true));
    }
}
