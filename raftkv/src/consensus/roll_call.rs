//! The leader's check that a change of the voters leaves a live majority.
//!
//! The model takes a voter for alive until it misses a whole quorum check. A removal in that time could leave a
//! configuration that can never commit. The leader therefore holds each removal and promotion back, until a majority of
//! the new voters has answered since it arrived. The model lets any request be late or lost.
//!
//! A request that names its base configuration is repeated by its sender. The roll call only approves the next
//! repetition, so that nothing changes after the sender has reported a refusal.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{stream, StreamExt};
use mpcal_raft::parts::followers::Followers;
use mpcal_runtime::host;
use mpcal_runtime::resource::{input, Input, InputSender, Shared};
use mpcal_runtime::Section;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::raft::{Configuration, Order, PROMOTE, REMOVE};

/// The longest time for which a request is held back. It is then dropped.
const ROLL_CALL_TIMEOUT: Duration = Duration::from_secs(1);
/// The time for which an approval holds.
const APPROVAL_TIME: Duration = Duration::from_millis(500);
/// The number of requests that can be held back.
const CAPACITY: usize = 64;
/// The interval at which the leader looks for answers.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The number of answers that a voter must give in turn. The first may have been under way when the voter failed.
const ROUND_COUNT: usize = 2;

/// The entrance for requests that need a roll call. Clones refer to the same one.
#[derive(Clone)]
pub(crate) struct RollCall {
    id: i64,
    leader: Shared<i64>,
    configuration: Shared<Configuration>,
    held: mpsc::Sender<HeldOrder>,
    /// The request that was approved last, and the time of its approval.
    approved: Arc<Mutex<Option<(Order, Instant)>>>,
}

struct HeldOrder {
    order: Order,
    /// The voters after the change.
    voters: Vec<i64>,
    is_repeated: bool,
}

impl RollCall {
    /// Returns the entrance of server `id`, the requests that have passed, and the task between the two.
    pub(crate) fn new(
        id: i64,
        leader: Shared<i64>,
        configuration: Shared<Configuration>,
        followers: Followers,
        beat: InputSender<bool>,
    ) -> (Self, Input<Order>, impl Future<Output = ()>) {
        let (held, mut queue) = mpsc::channel::<HeldOrder>(CAPACITY);
        let (pass, passed) = input(1);
        let approved = Arc::new(Mutex::new(None));
        let entrance = Self {
            id,
            leader,
            configuration,
            held,
            approved: approved.clone(),
        };

        let task = async move {
            let (followers, beat, pass, approved) = (&followers, &beat, &pass, &approved);
            let requests = stream::poll_fn(|context| queue.poll_recv(context));
            requests
                .for_each_concurrent(CAPACITY, |held| async move {
                    let voters = held.voters;
                    let call = async {
                        majority_answers(id, &voters, followers, beat).await;
                        if held.is_repeated {
                            *approved.lock() = Some((held.order, host::now()));
                        } else {
                            pass.send(held.order).await;
                        }
                    };
                    if host::timeout(ROLL_CALL_TIMEOUT, call).await.is_err() {
                        tracing::debug!("dropping a change: no majority of {voters:x?} answers");
                    }
                })
                .await;
        };
        (entrance, passed, task)
    }

    /// Returns `true` if `order` is held back, in which case the model must not receive it now.
    pub(super) fn holds(&self, section: &mut Section, order: &Order) -> bool {
        let is_approved =
            self.approved.lock().as_ref().is_some_and(|(approved, at)| {
                approved == order && host::now() - *at < APPROVAL_TIME
            });
        if is_approved || *self.leader.get(section) != self.id {
            return false;
        }

        let configuration = self.configuration.get(section);
        let mut voters: Vec<i64> = configuration.voters.iter().copied().collect();
        match voters.contains(&order.server) {
            true if order.operation == REMOVE => voters.retain(|voter| *voter != order.server),
            false if order.operation == PROMOTE => voters.push(order.server),
            true | false => return false,
        }

        // The answers hold only for these voters. The base also keeps a repeated step from acting twice.
        if [0, configuration.index].contains(&order.base) {
            let is_repeated = order.base != 0;
            let order = Order {
                base: configuration.index,
                ..order.clone()
            };
            let _ = self.held.try_send(HeldOrder {
                order,
                voters,
                is_repeated,
            });
        }
        true
    }
}

/// Waits until a majority of `voters` has answered the leader `id`.
async fn majority_answers(
    id: i64,
    voters: &[i64],
    followers: &Followers,
    beat: &InputSender<bool>,
) {
    for _ in 0..ROUND_COUNT {
        let since = host::now();
        let has_answered = |voter: &&i64| **voter == id || followers.is_current(**voter, 0, since);

        let _ = beat.try_send(false);
        loop {
            host::sleep(POLL_INTERVAL).await;
            if 2 * voters.iter().filter(has_answered).count() > voters.len() {
                break;
            }
        }
    }
}
