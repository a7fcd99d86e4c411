//! A distributed work queue over TCP.
//!
//! By default, the program runs a producer and three consumers in one process, each with its own sockets on loopback.
//! `dqueue producer` and `dqueue consumer ID` run them as separate processes.

mod arguments;
#[cfg(test)]
mod simulated;

use std::time::{Duration, Instant};

use anyhow::{ensure, Result};

use crate::arguments::{Arguments, Role};
use crate::model::{supplier, Constants, ConsumerHandle, ProducerHandle, PRODUCER};

/// The code generated from `dqueue.tla`. The model sends three kinds of record with different fields, so the generated
/// message type is an enum.
mod model {
    mpcal_runtime::include_model!("dqueue");
}

#[tokio::main]
async fn main() -> Result<()> {
    let Arguments { role, consumers, items, bench: is_bench, base_port } = Arguments::read();
    if is_bench {
        return bench(base_port).await;
    }
    let deployment = model::deployment().constants(Constants { num_consumers: consumers, num_items: items });
    let cluster = deployment.loopback(base_port)?;
    let started = Instant::now();
    match role {
        None => {
            let mut nodes = loopback::start_all(&deployment, &cluster).await?;
            nodes.run().await?;
            report(&nodes.processes(), started.elapsed())?;
            if has_finished(&nodes.process(PRODUCER)?) {
                ensure!(all_done(&nodes.processes())?.into_iter().eq(1..=items), "an item was lost or done twice");
                println!("each item was done once");
            }
        }
        Some(Role::Producer) => {
            let mut node = loopback::start(&deployment, &cluster, PRODUCER).await?;
            node.run().await?;
            if has_finished(&node.process(PRODUCER)?) {
                println!("every consumer knows that there is nothing left");
            }
        }
        Some(Role::Consumer { id }) => {
            let mut node = loopback::start(&deployment, &cluster, id).await?;
            node.run().await?;
            report(&node.processes(), started.elapsed())?;
        }
    }
    Ok(())
}

/// Measures and prints the throughput with 1, 3 and 20 consumers.
async fn bench(base_port: u16) -> Result<()> {
    println!("consumers  connections  items a second");
    for (round, (consumers, shares_node)) in (0..).zip([(1, false), (3, false), (20, true)]) {
        let deployment = model::deployment().constants(Constants { num_consumers: consumers, num_items: 200_000 });
        // Use different ports in each round, because the previous round's ports may not be free yet.
        let mut cluster = deployment.loopback(base_port + 10 * round)?;
        if shares_node {
            cluster = cluster.colocate("consumers", 1..=consumers);
        }
        let started = Instant::now();
        let mut nodes = loopback::start_all(&deployment, &cluster).await?;
        nodes.run().await?;
        let (done, connections) = (all_done(&nodes.processes())?.len() as f64, cluster.nodes.len() - 1);
        println!("{consumers:>9}  {connections:>11}  {:>14.0}", done / started.elapsed().as_secs_f64());
        if !has_finished(&nodes.process(PRODUCER)?) {
            break;
        }
    }
    Ok(())
}

/// Returns `true` if `producer` ended after it told every consumer that the queue is empty, and not because of Ctrl-C.
fn has_finished(producer: &ProducerHandle) -> bool {
    let state = producer.final_state::<supplier::State>();
    state.is_some_and(|state| state.told.len() as i64 == producer.constants().num_consumers)
}

/// Returns the items that `consumers` have completed, in ascending order.
fn all_done(consumers: &[ConsumerHandle]) -> Result<Vec<i64>> {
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
    println!("{count} items in {elapsed:.0?}: {:.0} a second", count as f64 / elapsed.as_secs_f64());
    Ok(())
}
