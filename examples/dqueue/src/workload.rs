//! The built-in workload and its command line.
//!
//! By default, the program runs a producer and three consumers in one process, each with its own sockets on loopback.
//! `dqueue producer` and `dqueue consumer ID` run them as separate processes.

mod arguments;

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use self::arguments::{Arguments, Role};
use crate::model::{self, Constants, ConsumerHandle};

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let Arguments {
        role,
        consumers,
        items,
        bench: is_bench,
        base_port,
    } = Arguments::read();
    if is_bench {
        return bench(base_port).await;
    }
    let deployment = model::deployment().constants(Constants {
        num_consumers: consumers,
        num_items: items,
    });
    let started = Instant::now();
    let mut nodes = loopback::launch(
        &deployment,
        deployment.loopback(base_port)?,
        role.map(Role::id),
    )
    .await?;
    nodes.run().await?;
    if !matches!(role, Some(Role::Producer)) {
        report(&nodes.processes(), started.elapsed())?;
    }
    match role {
        _ if nodes.is_interrupted() => {}
        None => {
            ensure!(
                all_done(&nodes.processes())?.into_iter().eq(1..=items),
                "an item was lost or done twice"
            );
            println!("each item was done once");
        }
        Some(Role::Producer) => println!("every consumer knows that there is nothing left"),
        Some(Role::Consumer { .. }) => {}
    }
    Ok(())
}

/// Measures and prints the throughput with 1, 3 and 20 consumers.
async fn bench(base_port: u16) -> Result<()> {
    println!("consumers  connections  items a second");
    for (round, (consumers, sharing)) in (0..).zip([(1, 1), (3, 1), (20, 20)]) {
        let deployment = model::deployment().constants(Constants {
            num_consumers: consumers,
            num_items: 200_000,
        });
        // Use different ports in each round, because the previous round's ports may not be free yet.
        let cluster = deployment
            .loopback(base_port + 10 * round)?
            .colocate("consumers", 1..=sharing);
        let started = Instant::now();
        let connections = cluster.nodes.len() - 1;
        let mut nodes = loopback::launch(&deployment, cluster, None).await?;
        nodes.run().await?;
        let done = all_done(&nodes.processes())?.len() as f64;
        println!(
            "{consumers:>9}  {connections:>11}  {:>14.0}",
            done / started.elapsed().as_secs_f64()
        );
        if nodes.is_interrupted() {
            break;
        }
    }
    Ok(())
}

/// Returns the items that `consumers` have completed, in ascending order.
pub fn all_done(consumers: &[ConsumerHandle]) -> Result<Vec<i64>> {
    let mut all = Vec::new();
    for consumer in consumers {
        all.extend(consumer.done()?.load().iter().copied());
    }
    all.sort_unstable();
    Ok(all)
}

/// Prints the number of items that each of the `consumers` has completed, and the throughput.
fn report(consumers: &[ConsumerHandle], elapsed: Duration) -> Result<()> {
    let mut count = 0;
    for consumer in consumers {
        let done = consumer.done()?.load().len();
        if done > 0 {
            println!("consumer {} has done {done} items", consumer.id());
        }
        count += done;
    }
    println!(
        "{count} items in {elapsed:.0?}: {:.0} a second",
        count as f64 / elapsed.as_secs_f64()
    );
    Ok(())
}
