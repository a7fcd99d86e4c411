//! A `@durable` variable that generated nodes replicate, through crashes, upgrades and renamings.

use std::fs;
use std::future::Future;
use std::time::Duration;

use anyhow::{ensure, Context, Result};
use mpcal_check::simulation::{self, Faults, Simulation};
use mpcal_runtime::conformance::commit;
use mpcal_runtime::deploy::{Cluster, RunningCluster};
use mpcal_runtime::host::sleep;
use mpcal_runtime::resource::Replicated;
use mpcal_runtime::value::Value;
use mpcal_runtime::MappingMacro;

use self::tills::{Constants, Deployment, TillHandle};
use crate::warnings::Warnings;

pub(crate) mod tills {
    mpcal_runtime::include_model!("tills");
}

const SECOND: Duration = Duration::from_secs(1);

/// The pattern of the tills' replicated set.
const GROUP: &str = "replicated(till)[_]";

pub(crate) fn deployment() -> Deployment {
    tills::deployment().bind_total(|till| till.replicated(0_i64))
}

/// Returns a deployment that also replicates the volatile `limit`, so that it keeps `total` in memory as 0.1.3 does.
fn mixed() -> Deployment {
    exposed().bind_limit(|till| till.replicated(9_i64))
}

/// Returns a deployment in which the test can reach the [`total`].
fn exposed() -> Deployment {
    tills::deployment().bind_total(|till| {
        let total = till.replicated(0_i64)?;
        till.provide(total.clone());
        Ok(total)
    })
}

fn total(running: &RunningCluster<Constants>) -> Result<Replicated<Value, i64>> {
    Ok(running.process::<TillHandle>(1)?.handle("total")?)
}

fn reset(deployment: Deployment) -> Deployment {
    deployment.stored_as(GROUP, "replicated(till)[_]#2")
}

/// Starts all nodes, and sets the total to 20 without writing other state.
async fn start_at_twenty(
    deployment: &Deployment,
    cluster: &Cluster<Constants>,
) -> Result<RunningCluster<Constants>> {
    let running = deployment.start_all(cluster).await?;
    sleep(5 * SECOND).await;
    let mut variable = total(&running)?;
    commit(move |section| variable.write(section, &(), 20))
        .await
        .unwrap();
    Ok(running)
}

/// Restarts the nodes `ids` with `deployment`, one at a time.
async fn roll(
    deployment: &Deployment,
    running: &mut RunningCluster<Constants>,
    ids: &[i64],
) -> Result<()> {
    for id in ids {
        running.kill(*id)?;
        sleep(SECOND).await;
        deployment.restart(running, *id).await?;
        sleep(5 * SECOND).await;
    }
    Ok(())
}

async fn assert_refused(deployment: &Deployment, cluster: &Cluster<Constants>, part: &str) {
    let error = deployment
        .start_all(cluster)
        .await
        .err()
        .unwrap()
        .to_string();
    assert!(error.contains(part), "{error}");
    sleep(SECOND).await;
}

/// Runs `test` on the simulator's clock, network and disk, without faults. Returns the warnings.
pub(crate) fn warnings_of(test: impl Future<Output = Result<()>>) -> String {
    let warnings = Warnings::capture();
    let mut simulation = Simulation::new(1);
    simulation
        .faults(Faults::none())
        .recovery_timeout(3600 * SECOND);
    simulation.run(|_| test).outcome.unwrap();
    warnings.text()
}

/// Starts all nodes, sells one item for `price`, and stops them. Returns the total.
pub(crate) async fn sell(
    deployment: &Deployment,
    cluster: &Cluster<Constants>,
    price: i64,
) -> Result<i64> {
    let running = deployment.start_all(cluster).await?;
    let orders = running.process::<TillHandle>(1)?.orders()?;
    let total = orders.call(price, 60 * SECOND).await?.total;

    running.shut_down().await?;
    sleep(SECOND).await;
    Ok(total)
}

/// Returns the total, after checking that the tills' own records and messages add up to it.
async fn audit(tills: &[TillHandle]) -> Result<i64> {
    let [mut total, mut sold, mut reported] = [0; 3];
    for till in tills {
        let receipt = till.orders()?.call(0, 60 * SECOND).await?;
        total = receipt.total;
        sold += receipt.sold;
        reported += receipt.reported;
    }

    ensure!(
        [sold, reported] == [total; 2],
        "the total is {total}, but {sold} were sold and {reported} reported"
    );
    Ok(total)
}

#[test]
fn the_value_survives_a_restart_of_all_nodes() {
    let warnings = warnings_of(async {
        let separate = deployment().loopback(7000)?;
        let together = separate.clone().colocate("both", [1, 2]).data("together");
        for cluster in [separate, together] {
            assert_eq!(sell(&deployment(), &cluster, 2).await?, 2);
            assert_eq!(sell(&deployment(), &cluster, 3).await?, 5);
        }
        Ok(())
    });
    assert_eq!(warnings, "");
}

#[test]
fn steps_stay_atomic_through_crashes_in_every_shard() {
    simulation::check(1, |mut simulation| {
        let mut layout = deployment().loopback(7000).unwrap();
        layout.settings.shards = 2;
        layout.settings.log.compact_at = 4096;
        let cluster = simulation.deploy_cluster(&deployment(), &layout);

        simulation.faults(Faults {
            during: 10 * SECOND,
            power_losses: 20.0,
            kills: 10.0,
            partitions: 10.0,
            ambushes: 20.0,
            ..Faults::default()
        });
        simulation.run(|world| async move {
            let mut confirmed = [0; 2];
            while world.elapsed() < 10 * SECOND {
                let id = 1 + world.random_below(3) as i64;
                let shard = world.random_below(2) as usize;
                let sale = async {
                    let node = cluster
                        .try_process::<TillHandle>(id)
                        .context("the node is down")?
                        .node()
                        .shard(shard)?;
                    let orders = node.process::<TillHandle>(id)?.orders()?;
                    anyhow::Ok(orders.call(1, SECOND / 4).await?.total)
                };
                if let Ok(total) = sale.await {
                    ensure!(total > confirmed[shard], "a confirmed sale is lost");
                    confirmed[shard] = total;
                }
                world.wait(SECOND / 10).await;
            }
            world.healed().await;
            sleep(30 * SECOND).await;

            for (shard, confirmed) in confirmed.into_iter().enumerate() {
                let mut tills = Vec::new();
                for id in 1..=3 {
                    let till = cluster.process::<TillHandle>(id).await;
                    tills.push(till.node().shard(shard)?.process(id)?);
                }
                ensure!(
                    audit(&tills).await? >= confirmed,
                    "a confirmed sale is lost"
                );
            }
            Ok(())
        })
    });
}

#[test]
fn a_node_whose_step_is_in_doubt_starts_with_a_majority() {
    let warnings = warnings_of(async {
        let cluster = deployment().loopback(7000)?;
        let mut running = deployment().start_all(&cluster).await?;
        let orders = running.process::<TillHandle>(1)?.orders()?;
        orders.call(2, 60 * SECOND).await?;
        running.kill(2)?;
        running.kill(3)?;
        assert!(orders.call(3, SECOND / 2).await.is_err());
        drop(orders);
        running.kill(1)?;
        sleep(SECOND).await;

        let error = deployment().restart(&mut running, 1).await.unwrap_err();
        assert!(error.to_string().contains("`start_all`"), "{error}");
        sleep(SECOND).await;

        let running = deployment().start_all(&cluster).await?;
        sleep(5 * SECOND).await;
        assert!([2, 5].contains(&audit(&running.processes()).await?));
        Ok(())
    });
    assert!(
        warnings.contains("`till-1` cannot start until a majority of `replicated(till)[1]`"),
        "{warnings}"
    );
}

#[test]
fn a_set_in_memory_becomes_stored_in_a_rolling_upgrade() {
    let warnings = warnings_of(async {
        let cluster = mixed().loopback(7000)?;
        let mut running = start_at_twenty(&mixed(), &cluster).await?;
        roll(&deployment(), &mut running, &[1, 2, 3]).await?;
        drop(running);
        sleep(SECOND).await;

        assert_eq!(sell(&deployment(), &cluster, 0).await?, 20);
        Ok(())
    });
    assert_eq!(
        warnings.matches("restart only one node at a time").count(),
        3,
        "{warnings}"
    );
}

#[test]
fn a_copy_from_before_a_rollback_is_reported_and_can_be_abandoned() {
    let warnings = warnings_of(async {
        // The stored version has the higher number, so no peer sends its own unasked.
        let cluster = deployment().loopback(7000)?;
        for price in 1..=3 {
            sell(&deployment(), &cluster, price).await?;
        }

        let mut running = start_at_twenty(&reset(mixed()), &cluster).await?;
        roll(&deployment(), &mut running, &[1]).await?;
        roll(&reset(deployment()), &mut running, &[1, 2, 3]).await?;
        drop(running);
        sleep(SECOND).await;

        assert_eq!(sell(&reset(deployment()), &cluster, 0).await?, 20);
        Ok(())
    });
    assert_eq!(
        warnings.matches("stored copy is outdated").count(),
        1,
        "{warnings}"
    );
}

#[test]
fn a_group_with_a_volatile_variable_is_never_stored() {
    let warnings = warnings_of(async {
        let cluster = mixed().loopback(7000)?;
        start_at_twenty(&mixed(), &cluster)
            .await?
            .shut_down()
            .await?;
        sleep(SECOND).await;
        assert_eq!(sell(&mixed(), &cluster, 0).await?, 0);

        assert_eq!(sell(&deployment(), &cluster, 2).await?, 2);
        assert_refused(&mixed(), &cluster, "`limit` cannot join the stored").await;
        Ok(())
    });
    assert!(
        warnings.contains("`total` is `@durable` but NOT STORED"),
        "{warnings}"
    );
}

#[test]
fn a_variable_that_another_group_stores_is_refused() {
    let original = deployment().stored_as(GROUP, "replicated(auditor,till)[_]");
    warnings_of(async {
        let cluster = original.loopback(7000)?;
        sell(&original, &cluster, 2).await?;
        assert_refused(
            &deployment(),
            &cluster,
            "`total` is stored in `replicated(auditor,till)[1]`",
        )
        .await;

        assert_eq!(sell(&original, &cluster, 0).await?, 2);
        let renamed = deployment().stored_as("total", "sum");
        assert_eq!(sell(&renamed, &cluster, 1).await?, 1);
        Ok(())
    });
}

#[test]
fn a_group_that_has_shrunk_can_be_reset() {
    let alone = deployment().constants(Constants { till_count: 1 });
    let warnings = warnings_of(async {
        let three = deployment().loopback(7000)?;
        start_at_twenty(&exposed(), &three)
            .await?
            .shut_down()
            .await?;
        sleep(SECOND).await;

        let mut one = alone.loopback(7000)?;
        one.nodes[0].name = "till-1".to_owned();
        assert!(sell(&alone, &one, 0).await.is_err());
        sleep(SECOND).await;

        for expected in [1, 2] {
            assert_eq!(sell(&reset(alone.clone()), &one, 1).await?, expected);
        }
        assert_refused(&alone, &one, "stored in `replicated(till)[1]#2`").await;
        Ok(())
    });
    let call = r#"`.stored_as("replicated(till)[_]", "replicated(till)[_]#2")`"#;
    assert!(warnings.contains(call), "{warnings}");
}

#[tokio::test]
async fn hooks_run_before_the_log_is_opened() -> Result<()> {
    let alone = deployment().constants(Constants { till_count: 1 });
    let repairing = alone.clone().prepare(|node| {
        let log = node.data().join(format!("{}.wal", node.name()));
        Ok(fs::remove_file(log)?)
    });
    let inner = repairing.clone();
    let embedding = alone
        .stored_as("sold[_]", "outer[_]")
        .stored_as("Till(_)", "Outer(_)")
        .stored_as("net", "outer_net")
        .embed(move |_| inner.clone());

    for deployment in [repairing, embedding] {
        let directory = tempfile::tempdir()?;
        let cluster = deployment.loopback(0)?.data(directory.path());
        let log = format!("{}.wal", cluster.nodes[0].name);
        fs::write(directory.path().join(format!("{log}.replicated")), [])?;
        fs::write(directory.path().join(log), [7; 100])?;
        deployment.start_all(&cluster).await?.shut_down().await?;
    }
    Ok(())
}

#[test]
fn the_loss_of_most_copies_is_reported() {
    let warnings = warnings_of(async {
        let mut cluster = deployment().loopback(7000)?;
        sell(&deployment(), &cluster, 2).await?;
        for node in &mut cluster.nodes[1..] {
            node.data = Some("empty".into());
        }
        assert_eq!(sell(&deployment(), &cluster, 0).await?, 2);
        Ok(())
    });
    assert!(
        warnings.contains("a majority has lost its copies of `replicated(till)[1]`"),
        "{warnings}"
    );
}

#[test]
fn the_variable_can_be_renamed_and_migrated() {
    let renamed = deployment().stored_as(GROUP, "replicated(desk)[_]");
    let original = renamed.clone().stored_as("total", "sum");
    let migrated = original
        .clone()
        .prepare(|node| Ok(node.wal()?.migrate("sum", 1, |sum: i64| Ok(100 * sum))?));

    let warnings = warnings_of(async {
        let cluster = original.loopback(7000)?;
        assert_eq!(sell(&original, &cluster, 2).await?, 2);
        assert_eq!(sell(&renamed, &cluster, 0).await?, 0);
        assert_eq!(sell(&migrated, &cluster, 1).await?, 201);
        assert_eq!(sell(&migrated, &cluster, 1).await?, 202);
        Ok(())
    });
    assert!(
        warnings.contains("replicated variables that no process uses: `sum`"),
        "{warnings}"
    );
}

#[test]
fn a_variable_with_an_index_is_reported() {
    let deployment = tills::deployment().bind_sold(|till| till.replicated(0_i64));
    let warnings = warnings_of(async {
        deployment.start_all(&deployment.loopback(7000)?).await?;
        Ok(())
    });
    assert!(
        warnings.contains("`sold` is `@durable`, but its replicas are only in memory"),
        "{warnings}"
    );
}

#[test]
fn a_missing_marker_loses_no_value() {
    warnings_of(async {
        let alone = deployment().constants(Constants { till_count: 1 });
        let unmarked = alone.clone().prepare(|node| {
            let marker = node.data().join(format!("{}.wal.replicated", node.name()));
            Ok(mpcal_runtime::host::disk().remove(&marker)?)
        });

        let cluster = alone.loopback(7000)?;
        sell(&alone, &cluster, 2).await?;
        assert_refused(&unmarked, &cluster, "start the node again").await;
        assert_eq!(sell(&alone, &cluster, 3).await?, 5);
        Ok(())
    });
}
