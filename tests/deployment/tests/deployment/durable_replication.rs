//! A `@durable` variable that generated nodes replicate, through crashes, upgrades and renamings.

use std::future::Future;
use std::time::Duration;

use anyhow::{ensure, Context, Result};
use mpcal_check::simulation::{self, Faults, Simulation};
use mpcal_runtime::conformance::commit;
use mpcal_runtime::deploy::{Cluster, RunningCluster};
use mpcal_runtime::host::{sleep, timeout};
use mpcal_runtime::resource::{Replicated, Shared};
use mpcal_runtime::value::Value;
use mpcal_runtime::MappingMacro;

use self::tills::{Constants, Deployment, TillHandle};
use crate::warnings::Warnings;

pub(crate) mod tills {
    mpcal_runtime::include_model!("tills");
}

const SECOND: Duration = Duration::from_secs(1);

pub(crate) fn deployment() -> Deployment {
    tills::deployment().bind_total(|till| till.replicated(0_i64))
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
        drop((orders, running));
        sleep(SECOND).await;

        assert!(timeout(15 * SECOND, deployment().start(&cluster, "till-1"))
            .await
            .is_err());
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
    fn limit(running: &RunningCluster<Constants>) -> Result<Replicated<Value, i64>> {
        Ok(running.process::<TillHandle>(1)?.handle("limit")?)
    }
    let new = deployment().bind_limit(|till| {
        let limit = till.replicated(9_i64)?;
        till.provide(limit.clone());
        Ok(limit)
    });
    let old = new.clone().bind_total(|_| Ok(Shared::new(0)));

    let warnings = warnings_of(async {
        let cluster = old.loopback(7000)?;
        let mut running = old.start_all(&cluster).await?;
        sleep(5 * SECOND).await;
        let mut variable = limit(&running)?;
        commit(move |section| variable.write(section, &(), 20))
            .await
            .unwrap();

        for id in 1..=3 {
            running.kill(id)?;
            sleep(SECOND).await;
            new.restart(&mut running, id).await?;
            sleep(5 * SECOND).await;
        }
        drop(running);
        sleep(SECOND).await;

        assert_eq!(limit(&new.start_all(&cluster).await?)?.load(), 20);
        Ok(())
    });
    assert_eq!(
        warnings.matches("restart only one node at a time").count(),
        3,
        "{warnings}"
    );
    assert!(
        warnings.contains("`limit` is replicated together with durable state"),
        "{warnings}"
    );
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
    let renamed = deployment().stored_as("replicated(till)[_]", "replicated(desk)[_]");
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
