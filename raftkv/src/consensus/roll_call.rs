//! The gate at which the leader holds back each change of the voters, until the new voters have passed a [`RollCall`].
//! The model lets any request be late or lost.
//!
//! A request that names its base configuration is repeated by its sender. The roll call only approves the next
//! repetition, so that nothing changes after the sender has reported a refusal.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use mpcal_raft::parts::roll_call::{RollCall, voters_after};
use mpcal_runtime::Section;
use mpcal_runtime::host;
use mpcal_runtime::resource::{Input, Shared, input};
use mpcal_runtime::value::Set;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::raft::{Configuration, Order};

/// The longest time for which a request is held back. It is then dropped.
const ROLL_CALL_TIMEOUT: Duration = Duration::from_secs(1);
/// The time for which an approval holds.
const APPROVAL_TIME: Duration = Duration::from_millis(500);
/// The number of requests that can be held back.
const CAPACITY: usize = 64;

/// The entrance for requests that need a roll call. Clones refer to the same one.
#[derive(Clone)]
pub(crate) struct RollCallGate {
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
    voters: Set<i64>,
    is_repeated: bool,
}

impl RollCallGate {
    /// Returns the entrance, the requests that have passed, and the task between the two.
    pub(crate) fn new(
        roll_call: RollCall,
        leader: Shared<i64>,
        configuration: Shared<Configuration>,
    ) -> (Self, Input<Order>, impl Future<Output = ()>) {
        let (held, mut queue) = mpsc::channel::<HeldOrder>(CAPACITY);
        let (pass, passed) = input(1);
        let approved = Arc::new(Mutex::new(None));
        let entrance = Self {
            id: roll_call.id,
            leader,
            configuration,
            held,
            approved: approved.clone(),
        };

        let task = async move {
            let (roll_call, pass, approved) = (&roll_call, &pass, &approved);
            let requests = stream::poll_fn(|context| queue.poll_recv(context));
            requests
                .for_each_concurrent(CAPACITY, |held| async move {
                    let voters = held.voters;
                    let call = async {
                        roll_call.majority(&voters).await;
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
        let voters = voters_after(configuration.voters.clone(), &order.operation, order.server);
        if voters == configuration.voters {
            return false;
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
