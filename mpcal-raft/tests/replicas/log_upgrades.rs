//! Tests of replicas of a `ReplicatedLog` that run different versions of a model, or whose states differ.

use std::time::Duration;

use mpcal_raft::LogSeed;
use mpcal_runtime::deploy::wiring::InputSender;
use mpcal_runtime::deploy::{BoxError, Variable};
use mpcal_runtime::host;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::machine::simulate;

mod tally {
    mpcal_macros::mpcal!("tests/models/tally.tla");
}

mod tally_fee {
    mpcal_macros::mpcal!("tests/models/tally_fee.tla");
}

mod tally_double {
    mpcal_macros::mpcal!("tests/models/tally_double.tla");
}

/// A time in which the replicas elect a leader, read all entries, and compare their digests.
const SETTLING_TIME: Duration = Duration::from_secs(10);

/// A running node of any version of the model.
struct Teller {
    requests: InputSender<i64>,
    total: Variable<i64>,
    stop: oneshot::Sender<()>,
    /// The error with which the node has ended, if any.
    failure: JoinHandle<Option<String>>,
}

/// Starts the node of the replica `$id` with a version of the model, in the directory `$data`.
macro_rules! start {
    ($model:ident, $id:expr) => {
        start!($model, $id, "data")
    };
    ($model:ident, $id:expr, $data:expr) => {{
        let deployment = $model::deployment();
        let mut cluster = deployment.loopback(7000)?.data($data);
        cluster.settings.accept_other_versions = true;
        cluster.settings.lost_data = Some(mpcal_runtime::deploy::LostData::Continue);
        cluster.settings.mailboxes.secret =
            Some(mpcal_raft::Secret::new("a secret of the tellers"));
        for (port, node) in (7000..).zip(&mut cluster.nodes) {
            node.address = format!("10.0.0.1:{port}").parse()?;
        }

        let name = format!("teller-{}", $id);
        let mut node = deployment.start(&cluster, &name).await?;
        let handle = node.process::<$model::TellerHandle>($id)?;
        let (stop, stopped) = oneshot::channel();
        let run = tokio::spawn(host::task(async move {
            let stopped = async { drop(stopped.await) };
            let ended = node.run_until(stopped).await;
            ended.err().map(|error| error.to_string())
        }));
        Teller {
            requests: handle.requests()?,
            total: handle.total()?,
            stop,
            failure: run,
        }
    }};
}

impl Teller {
    async fn deposit(&self, amount: i64) {
        self.requests.send(amount).await;
        host::sleep(SETTLING_TIME).await;
    }

    /// Stops the node, and returns its error if it has failed.
    async fn stop(self) -> Option<String> {
        drop(self.stop);
        let failure = self.failure.await.unwrap();
        host::sleep(Duration::from_secs(1)).await;
        failure
    }
}

fn totals(tellers: [&Teller; 3]) -> [i64; 3] {
    tellers.map(|teller| teller.total.load())
}

async fn add_a_field() -> Result<(), BoxError> {
    let [first, second, third] = [start!(tally, 1), start!(tally, 2), start!(tally, 3)];
    first.deposit(1).await;
    assert_eq!(third.stop().await, None);
    first.deposit(2).await;

    let third = start!(tally_fee, 3);
    third.deposit(4).await;
    assert_eq!(totals([&first, &second, &third]), [7; 3]);

    // The old replicas would lose the fee of this entry.
    third.deposit(10).await;
    assert_eq!(totals([&first, &second, &third]), [7, 7, 17]);

    assert_eq!(second.stop().await, None);
    let second = start!(tally_fee, 2);
    host::sleep(SETTLING_TIME).await;
    assert_eq!(totals([&first, &second, &third]), [7, 17, 17]);
    Ok(())
}

#[test]
fn an_entry_is_converted_or_waits_for_the_upgrade() {
    simulate(add_a_field);
}

async fn wipe_a_majority() -> Result<(), BoxError> {
    let tellers = [start!(tally, 1), start!(tally, 2), start!(tally, 3)];
    tellers[0].deposit(1).await;
    for teller in tellers {
        teller.stop().await;
    }

    let [first, second] = [start!(tally, 1, "empty"), start!(tally, 2, "empty")];
    first.deposit(2).await;
    host::sleep(Duration::from_secs(10)).await;
    assert_eq!([first.total.load(), second.total.load()], [0, 0]);
    Ok(())
}

#[test]
fn wiped_replicas_found_no_second_log_although_their_nodes_continue() {
    simulate(wipe_a_majority);
}

async fn change_the_reader() -> Result<(), BoxError> {
    let [first, second, third] = [start!(tally, 1), start!(tally, 2), start!(tally, 3)];
    first.deposit(1).await;
    assert_eq!(third.stop().await, None);

    let third = start!(tally_double, 3);
    first.deposit(2).await;
    assert_eq!(totals([&first, &second, &third]), [3, 3, 1]);

    // The third replica has missed an entry of the old version.
    assert_eq!([first.stop().await, second.stop().await], [None, None]);
    let [first, second] = [start!(tally_double, 1), start!(tally_double, 2)];
    first.deposit(4).await;
    assert_eq!(totals([&first, &second, &third]), [11, 11, 1]);
    let failure = third.stop().await.unwrap();
    assert!(failure.contains("the first 2 with another"), "{failure}");

    let third = start!(tally, 3);
    host::sleep(SETTLING_TIME).await;
    assert_eq!(third.total.load(), 3);
    assert_eq!(third.stop().await, None);

    let third = start!(tally_double, 3);
    third.deposit(8).await;
    assert_eq!(totals([&first, &second, &third]), [27; 3]);
    for teller in [first, second, third] {
        assert_eq!(teller.stop().await, None);
    }
    Ok(())
}

#[test]
fn all_replicas_apply_an_entry_with_the_same_code() {
    simulate(change_the_reader);
}

async fn seed_a_wrong_state() -> Result<(), BoxError> {
    let [first, second, third] = [start!(tally, 1), start!(tally, 2), start!(tally, 3)];
    first.deposit(1).await;
    for teller in [first, second, third] {
        assert_eq!(teller.stop().await, None);
    }

    let seed = LogSeed::from_donor("data/teller-1.wal", 1)
        .log("log")
        .reset("Teller(_).own");
    let wrong = seed.clone().reset("Teller(_).total");
    wrong.write("wrong/teller-3.wal", 3).await?;

    let [first, second] = [start!(tally, 1), start!(tally, 2)];
    let third = start!(tally, 3, "wrong");
    host::sleep(SETTLING_TIME).await;
    first.deposit(2).await;
    let failure = third.stop().await.unwrap();
    assert!(failure.contains("has diverged"), "{failure}");

    assert_eq!(first.stop().await, None);
    let right = seed.copy("Teller(_).total");
    right.write("right/teller-3.wal", 3).await?;

    let [first, third] = [start!(tally, 1), start!(tally, 3, "right")];
    host::sleep(SETTLING_TIME).await;
    third.deposit(4).await;
    assert_eq!(totals([&first, &second, &third]), [7; 3]);
    for teller in [first, second, third] {
        assert_eq!(teller.stop().await, None);
    }
    Ok(())
}

#[test]
fn a_replica_whose_derived_state_differs_stops_until_it_is_replaced() {
    simulate(seed_a_wrong_state);
}
