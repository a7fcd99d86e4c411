//! Groups whose members run different versions of a state machine.

use std::time::Duration;

use mpcal_raft::simulation::check_upgrade;
use mpcal_raft::{Replica, StateMachine};
use serde::{Deserialize, Serialize};

use crate::cluster::{Cluster, LIMIT, assert_fails, stop};
use crate::simulated::{Order, Stock};
use crate::size;

/// The successor of [`Stock`], in which a command has a new name and claims to need the version `SELL`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct NewStock<const VERSION: u32, const SELL: u32 = VERSION>(Stock);

#[derive(Clone, Debug, Serialize, Deserialize)]
enum NewOrder {
    Deliver(u64),
    #[serde(alias = "Take")]
    Sell(u64),
}

impl<const VERSION: u32, const SELL: u32> StateMachine for NewStock<VERSION, SELL> {
    type Command = NewOrder;
    type Output = Option<u64>;

    const VERSION: u32 = VERSION;

    fn command_version(order: &NewOrder) -> u32 {
        match order {
            NewOrder::Deliver(_) => 0,
            NewOrder::Sell(_) => SELL,
        }
    }

    fn apply(&mut self, order: NewOrder) -> Option<u64> {
        self.0.apply(match order {
            NewOrder::Deliver(amount) => Order::Deliver(amount),
            NewOrder::Sell(amount) => Order::Take(amount),
        })
    }
}

fn simulate<const VERSION: u32, const SELL: u32>(seeds: impl IntoIterator<Item = u64>) {
    check_upgrade::<Stock, NewStock<VERSION, SELL>>(
        seeds,
        |random| [Order::Deliver, Order::Take][random as usize % 2](random % 1001),
        |random| [NewOrder::Deliver, NewOrder::Sell][random as usize % 2](random % 1001),
    );
}

#[test]
fn a_rename_is_rolled_out_under_faults() {
    let first = size("MPCAL_SEED", 1, 1);
    simulate::<1, 1>(first..first + size("MPCAL_SIMULATIONS", 2, 100));
}

#[test]
#[should_panic(expected = "unknown variant `Sell`")]
fn a_forgotten_version_is_reported() {
    simulate::<0, 0>(1..=20);
}

#[test]
#[should_panic(expected = "unknown variant `Sell`")]
fn a_wrong_command_version_is_reported() {
    simulate::<1, 0>(1..=20);
}

async fn start_new(cluster: &Cluster, id: u64) -> Replica<NewStock<1>> {
    Replica::start(cluster.config(id)).await.unwrap()
}

#[tokio::test]
async fn new_commands_and_snapshots_wait_for_the_last_member() {
    let cluster = Cluster::new(2);
    let one = start_new(&cluster, 1).await;
    let old = Replica::<Stock>::start(cluster.config(2)).await.unwrap();
    assert_eq!(old.propose(Order::Deliver(5)).await, Ok(Some(5)));
    assert_eq!(one.propose(NewOrder::Deliver(5)).await, Ok(Some(10)));

    let refusal = "needs `VERSION` 1, which the members [2] have not announced";
    assert_fails(one.propose(NewOrder::Sell(1)).await, refusal);
    assert_fails(one.snapshot().await, refusal);
    assert_eq!(one.status().version, Some(0));

    // The upgraded member announces its version without a call.
    stop([old]).await;
    let _two = start_new(&cluster, 2).await;
    let agreed = one.wait_for(|_| (one.status().version == Some(1)).then_some(()));
    tokio::time::timeout(LIMIT, agreed).await.unwrap().unwrap();
    assert_eq!(one.propose(NewOrder::Sell(1)).await, Ok(Some(9)));
    one.snapshot().await.unwrap();
}

#[tokio::test]
async fn a_founder_that_never_started_does_not_hold_back_the_first_version() {
    let cluster = Cluster::new(3);
    let found = |id| Replica::<NewStock<1>>::start(cluster.config(id).assume_new());
    let one = found(1).await.unwrap();
    let _two = found(2).await.unwrap();
    assert_eq!(one.propose(NewOrder::Sell(0)).await, Ok(Some(0)));
}

#[tokio::test]
async fn an_old_node_that_joins_declines_a_newer_snapshot() {
    let cluster = Cluster::new(1);
    let one = start_new(&cluster, 1).await;
    for _ in 0..40 {
        one.propose(NewOrder::Deliver(1)).await.unwrap();
    }
    one.snapshot().await.unwrap();

    let old = Replica::<Stock>::start(cluster.config(2)).await.unwrap();
    one.add_learner(2, cluster.address(2)).await.unwrap();
    let declined = async {
        while !old
            .status()
            .snapshot_error
            .is_some_and(|reason| reason.contains("`VERSION` 1"))
        {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(LIMIT, declined).await.unwrap();
    assert_eq!(old.read_stale(Stock::clone), Ok(Stock(0)));

    stop([old]).await;
    let two = start_new(&cluster, 2).await;
    assert_eq!(two.propose(NewOrder::Sell(1)).await, Ok(Some(39)));
}
