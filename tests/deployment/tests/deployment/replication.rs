//! CRDT replicas, replicated variables and signed statements on generated nodes.
//!
//! Only the sensors of `survey` run, so no archetype takes a step, and the tests access the resources themselves.

use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::conformance::commit;
use mpcal_runtime::deploy::{BindContext, BoxError, Cluster, Keyring, RunningCluster};
use mpcal_runtime::resource::{GrowOnlyCounter, Replica, Replicated, Shared, Signed, SigningKey};
use mpcal_runtime::value::{Atom, Value};
use mpcal_runtime::{Abort, MappingMacro, Section, StepResult};
use tokio::time::{sleep, timeout};

use crate::wiring::LIMIT;
use crate::wiring::survey::{self, Constants, Deployment, SensorHandle};

type Sensor = BindContext<Constants, Atom>;

fn ids() -> [Atom; 2] {
    ["north", "south"].map(Atom::new)
}

/// Returns a deployment in which each sensor has the result of `open` as the handle `polls`.
fn with<T: Clone + Send + 'static>(
    open: impl Fn(&Sensor) -> Result<T, BoxError> + Send + Sync + 'static,
) -> Deployment {
    survey::deployment().in_memory().bind_polls(move |sensor| {
        sensor.provide(open(sensor)?);
        Ok(Shared::new(0))
    })
}

/// Describes the nodes `sensor-north` and `sensor-south`.
fn sensors(deployment: &Deployment) -> Result<Cluster<Constants>> {
    let mut cluster = deployment.loopback(0)?;
    cluster.nodes.retain(|node| node.name.starts_with("sensor"));
    Ok(cluster)
}

fn handles<T: Clone + 'static>(running: &RunningCluster<Constants>) -> Result<[T; 2]> {
    let [north, south] = ids().map(|id| running.process::<SensorHandle>(id)?.handle("polls"));
    Ok([north?, south?])
}

/// Repeats `step` until it commits with the result `true`.
async fn until(mut step: impl FnMut(&mut Section) -> StepResult<bool>) -> Result<()> {
    let repeat = async {
        loop {
            match commit(&mut step).await {
                Ok(true) => return,
                Ok(false) | Err(Abort::Retry) => sleep(Duration::from_millis(1)).await,
                Err(error) => panic!("{error:?}"),
            }
        }
    };
    Ok(timeout(LIMIT, repeat).await?)
}

async fn add(
    counter: &mut impl MappingMacro<Index = (), Read = i64, Write = i64>,
    amount: i64,
) -> Result<()> {
    until(|section| {
        let count = counter.read(section, &())?;
        counter.write(section, &(), count + amount).map(|()| true)
    })
    .await
}

async fn start_error(deployment: &Deployment, cluster: &Cluster<Constants>) -> String {
    deployment
        .start_all(cluster)
        .await
        .map(drop)
        .expect_err("the cluster is invalid")
        .to_string()
}

#[tokio::test]
async fn replicas_on_one_node_converge_and_survive_a_restart() -> Result<()> {
    let data = tempfile::tempdir()?;
    let deployment = with(|sensor| sensor.durable_replica::<GrowOnlyCounter>("polls[_]"));
    let cluster = sensors(&deployment)?
        .colocate("both", ids())
        .data(data.path());
    let running = deployment.start_all(&cluster).await?;
    let [mut north, mut south] = handles::<Replica<GrowOnlyCounter>>(&running)?;
    add(&mut north, 2).await?;
    add(&mut south, 3).await?;
    until(|section| Ok(north.read(section, &())? == 5 && south.read(section, &())? == 5)).await?;
    drop((north, south));
    running.shut_down().await?;

    let running = deployment.start_all(&cluster).await?;
    assert_eq!(
        handles::<Replica<GrowOnlyCounter>>(&running)?.map(|replica| replica.load()),
        [Ok(5), Ok(5)]
    );
    Ok(())
}

#[tokio::test]
async fn a_replica_reaches_a_peer_that_joins_later() -> Result<()> {
    let deployment = with(Sensor::replica::<GrowOnlyCounter>);
    let mut cluster = sensors(&deployment)?;
    let mut late = cluster.nodes.pop().expect("there are two nodes");
    let mut running = deployment.start_all(&cluster).await?;

    late.address = mpcal_test_support::free_address().into();
    let mut cluster = running.cluster().clone();
    cluster.nodes.push(late);
    let joined = deployment.start(&cluster, "sensor-south").await?;
    running.nodes()[0].update_peers(&cluster)?;
    running.insert(joined);
    let [mut north, mut south] = handles::<Replica<GrowOnlyCounter>>(&running)?;
    add(&mut north, 2).await?;
    until(|section| Ok(south.read(section, &())? == 2)).await
}

#[tokio::test]
async fn nodes_share_a_replicated_variable() -> Result<()> {
    let deployment = with(|sensor| sensor.replicated(0_i64));
    let mut cluster = sensors(&deployment)?;
    let running = deployment.start_all(&cluster).await?;
    let [mut north, mut south] = handles::<Replicated<Value, i64>>(&running)?;
    add(&mut north, 2).await?;
    add(&mut south, 3).await?;
    assert_eq!(south.load(), 5);

    cluster.nodes.pop();
    let error = start_error(&deployment, &cluster).await;
    assert!(
        error.ends_with("needs a node: add `sensor(south)` to the cluster"),
        "{error}"
    );
    Ok(())
}

fn key(seed: u8) -> SigningKey {
    SigningKey::from_bytes(&[seed; 32])
}

fn signing(keys: Keyring<Atom>) -> Deployment {
    with(move |sensor| sensor.signed::<Atom, i64, bool>(&keys, [7]))
}

#[tokio::test]
async fn a_signed_statement_reaches_the_other_node() -> Result<()> {
    let deployment = signing(Keyring::new(ids().into_iter().zip([key(1), key(2)]), []));
    let running = deployment.start_all(&sensors(&deployment)?).await?;
    let [mut north, mut south] = handles::<Signed<Atom, i64, bool>>(&running)?;
    until(|section| north.write(section, &7, true).map(|()| true)).await?;
    until(|section| Ok(south.read(section, &7)?.get(&ids()[0]) == Some(&true))).await
}

#[tokio::test]
async fn keys_that_do_not_fit_the_cluster_are_reported() -> Result<()> {
    let both = || ids().into_iter().zip([key(1), key(2)]);
    let [north, south] = ids();
    let public = |id: &Atom, seed| [(id.clone(), key(seed).verifying_key())];
    let keys = Keyring::new(both(), []);
    let cluster = sensors(&signing(keys.clone()))?;
    for (deployment, cluster, expected) in [
        (
            signing(keys.clone()),
            cluster.clone().colocate("both", ids()),
            "those that do are `north`, `south`",
        ),
        (
            signing(Keyring::new(both().take(1), [])),
            cluster.clone(),
            "those that do are none",
        ),
        (
            signing(Keyring::new(both().take(1), public(&south, 2))),
            cluster.clone(),
            "public key of process south",
        ),
        (
            signing(Keyring::new(both(), public(&north, 3))),
            cluster.clone(),
            "public key of process north",
        ),
        (
            signing(Keyring::new(both(), public(&Atom::new("hub"), 3))),
            cluster.clone(),
            "hub, which no node runs",
        ),
        (
            with(move |sensor| sensor.certified::<_, i64, i64, bool>(&keys, [], 3)),
            cluster.clone(),
            "the quorum is 3",
        ),
    ] {
        let error = start_error(&deployment, &cluster).await;
        assert!(error.contains(expected), "{error}");
    }
    Ok(())
}
