//! The built-in workload and its command line.
//!
//! By default, the program runs every role in one process, each with its own sockets on loopback, and kills one
//! back-end half-way through. `proxy relay`, `proxy backend ID` and `proxy client ID` run the roles as separate
//! processes.

mod arguments;
pub mod summary;

use anyhow::Result;
use mpcal_runtime::deploy::RunningCluster;
use mpcal_runtime::resource::{OutputReceiver, output};

use self::arguments::{Arguments, Role};
use self::summary::Summary;
use crate::model::{self, Constants, Deployment, Reply};

/// Runs the workload as the command line says.
#[tokio::main]
pub async fn main() -> Result<()> {
    let Arguments {
        role,
        backends,
        clients,
        rounds,
        base_port,
    } = Arguments::read();
    let (deployment, answers) = deployment(Constants {
        num_backends: backends,
        num_clients: clients,
        rounds,
    });
    let mut nodes = loopback::launch(
        &deployment,
        deployment.loopback(base_port)?,
        role.map(Role::id),
    )
    .await?;
    match role {
        None => run_all(&mut nodes, &answers, clients * rounds).await?,
        Some(Role::Client { .. }) => {
            let mut summary = Summary::new();
            nodes
                .run_during(receive(&answers, &mut summary, rounds))
                .await?;
            println!("{summary}");
        }
        Some(Role::Relay | Role::Backend { .. }) => drop(nodes.run().await?),
    }
    nodes.shut_down().await?;
    Ok(())
}

/// Returns the nodes of the service, and one queue for the responses that all clients receive.
pub fn deployment(constants: Constants) -> (Deployment, OutputReceiver<Reply>) {
    let (told, answers) = output(16);
    (
        model::deployment()
            .constants(constants)
            .bind_told(move |_| Ok(told.clone())),
        answers,
    )
}

/// Runs the whole service, and kills the busiest back-end once half of the requests have been answered.
async fn run_all(
    nodes: &mut RunningCluster<Constants>,
    answers: &OutputReceiver<Reply>,
    requests: i64,
) -> Result<()> {
    let mut summary = Summary::new();
    let first_half = nodes
        .run_during(receive(answers, &mut summary, requests / 2))
        .await?;
    if let Some(id) = first_half.and(summary.busiest()) {
        println!("killing back-end {id}, which has answered the most requests");
        nodes.kill(id)?;
    }
    nodes
        .run_during(receive(answers, &mut summary, requests))
        .await?;
    println!("{summary}");
    if summary.requests() == requests {
        println!("every request was answered");
    }
    Ok(())
}

/// Adds the clients' responses to `summary` until it has `count` of them.
pub async fn receive(
    answers: &OutputReceiver<Reply>,
    summary: &mut Summary,
    count: i64,
) -> Result<()> {
    while summary.requests() < count {
        summary.add(&answers.receive().await);
    }
    Ok(())
}
