//! Replicas that compute different results from the same commands.

use mpcal_raft::{Error, Node, Replica, StateMachine};
use serde::{Deserialize, Serialize};

use crate::cluster::{Cluster, assert_fails, stop, stopped};

/// A counter whose step depends on the program. A command says whether the output reveals the count.
#[derive(Default, Serialize, Deserialize)]
struct Counter<const STEP: u64>(u64);

impl<const STEP: u64> StateMachine for Counter<STEP> {
    type Command = bool;
    type Output = Option<u64>;

    fn apply(&mut self, reveals: bool) -> Option<u64> {
        self.0 += STEP;
        reveals.then_some(self.0)
    }
}

async fn start<const STEP: u64>(cluster: &Cluster, id: u64) -> Replica<Counter<STEP>> {
    // A replica that lags must apply the commands itself, instead of installing a snapshot.
    Replica::start(cluster.config(id).snapshot_after(1 << 20))
        .await
        .unwrap()
}

async fn count<const STEP: u64>(
    replica: &Replica<Counter<STEP>>,
    reveals: bool,
) -> Result<(), Error> {
    for _ in 0..10 {
        replica.propose(reveals).await?;
    }
    Ok(())
}

#[tokio::test]
async fn a_diverged_minority_stops_and_stays_stopped() {
    for (reveals, expected) in [(true, "different outputs"), (false, "different states")] {
        let cluster = Cluster::new(3);
        let one = start::<1>(&cluster, 1).await;
        let two = start::<1>(&cluster, 2).await;
        let odd = start::<7>(&cluster, 3).await;

        let _ = count(&odd, reveals).await;
        assert_fails(stopped(&odd).await, "than the voters [1, 2]");
        count(&one, reveals).await.unwrap();
        two.read(|_| ()).await.unwrap();
        assert!(two.status().divergence.unwrap().contains(expected));

        stop([odd]).await;
        let restarted = start::<7>(&cluster, 3).await;
        assert_fails(restarted.read(|_| ()).await, "than the voters [1, 2]");

        one.remove(3).await.unwrap();
        assert_fails(one.add_voter(3, cluster.address(3)).await, "had diverged");
    }
}

#[tokio::test]
async fn a_diverged_replica_without_callers_stops() {
    let cluster = Cluster::new(3);
    let one = start::<1>(&cluster, 1).await;
    let two = start::<1>(&cluster, 2).await;
    let odd = start::<7>(&cluster, 3).await;

    count(&one, true).await.unwrap();
    assert_fails(stopped(&odd).await, "than the voters [1, 2]");
    count(&two, true).await.unwrap();
}

#[tokio::test]
async fn a_replay_with_other_results_stops_until_it_is_undone_or_accepted() {
    let cluster = Cluster::new(1);
    for _ in 0..2 {
        let original = start::<1>(&cluster, 1).await;
        count(&original, true).await.unwrap();
        stop([original]).await;

        let changed = start::<7>(&cluster, 1).await;
        assert_fails(changed.read(|_| ()).await, "than before its restart");
        stop([changed]).await;
    }

    Node::recover::<Counter<7>>(cluster.config(1), "default")
        .await
        .unwrap();
    let accepted = start::<7>(&cluster, 1).await;
    assert_eq!(accepted.read(|counter| counter.0).await, Ok(140));
}
