//! A proxy that fails over between back-ends, over TCP.
//!
//! By default, the program runs every role in one process, each with its own sockets on loopback, and kills one
//! back-end half-way through. `proxy relay`, `proxy backend ID` and `proxy client ID` run the roles as separate
//! processes.

mod arguments;
#[cfg(test)]
mod simulated;
mod summary;

use std::collections::BTreeMap;
use std::future::Future;

use anyhow::Result;
use mpcal_runtime::deploy::{self, Cluster, RunningCluster};
use mpcal_runtime::resource::{output, OutputReceiver};
use mpcal_runtime::Counters;

use crate::arguments::{Arguments, Role};
use crate::model::{Constants, Deployment, Told, FRONT};
use crate::summary::Summary;

/// The code generated from `proxy.tla`.
mod model {
    mpcal_runtime::include_model!("proxy");
}

#[tokio::main]
async fn main() -> Result<()> {
    let Arguments { role, backends, clients, rounds, base_port } = Arguments::read();
    let (deployment, answers) = deployment(Constants { num_backends: backends, num_clients: clients, rounds });
    let cluster = deployment.loopback(base_port)?;
    let id = match role {
        None => return run_all(loopback::start_all(&deployment, &cluster).await?, &cluster, &answers).await,
        Some(Role::Relay) => FRONT,
        Some(Role::Backend { id } | Role::Client { id }) => id,
    };
    let mut node = loopback::start(&deployment, &cluster, id).await?;
    let mut summary = Summary::new();
    receive_during(node.run(), &answers, |response| summary.add(&response)).await?;
    if let Some(Role::Client { .. }) = role {
        println!("{summary}");
    }
    Ok(())
}

/// Returns the nodes of the service, and one queue for the responses that all clients receive.
fn deployment(constants: Constants) -> (Deployment, OutputReceiver<Told>) {
    let (told, answers) = output(16);
    (model::deployment().constants(constants).bind_told(move |_| Ok(told.clone())), answers)
}

/// Runs the whole service, and kills the busiest back-end once half of the requests have been answered.
async fn run_all(
    mut nodes: RunningCluster<Constants>,
    cluster: &Cluster<Constants>,
    answers: &OutputReceiver<Told>,
) -> Result<()> {
    // The relay and the back-ends never terminate, so only the clients stay in `nodes`.
    let (mut relay, mut backends) = (nodes.take(cluster.node_of(FRONT)?)?, BTreeMap::new());
    for id in cluster.constants.backends()?.iter() {
        backends.insert(*id, nodes.take(cluster.node_of(*id)?)?);
    }
    let requests = cluster.constants.num_clients * cluster.constants.rounds;
    let mut summary = Summary::new();
    let running = receive_during(nodes.run(), answers, |response| {
        summary.add(&response);
        if let (true, Some(id)) = (summary.requests() == requests / 2, summary.busiest()) {
            println!("killing back-end {id}, which has answered the most requests");
            // Dropping a node closes its sockets, as a crash would.
            backends.remove(&id);
        }
    });
    tokio::select! {
        ended = running => ended?,
        failed = relay.join() => drop(failed?),
    }
    println!("{summary}");
    if summary.requests() == requests {
        println!("every request was answered");
    }
    Ok(())
}

/// Waits until `running` completes, and calls `on_response` for each response that a client receives.
async fn receive_during(
    running: impl Future<Output = deploy::Result<Counters>>,
    answers: &OutputReceiver<Told>,
    mut on_response: impl FnMut(Told),
) -> Result<()> {
    let forever = async {
        loop {
            on_response(answers.receive().await);
        }
    };
    tokio::select! {
        ended = running => drop(ended?),
        () = forever => {}
    }
    while let Some(response) = answers.try_receive() {
        on_response(response);
    }
    Ok(())
}
