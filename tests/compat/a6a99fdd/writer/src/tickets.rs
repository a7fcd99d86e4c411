//! Two generated nodes with separate directories and a durable link. This file names no generated data type.

use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use mpcal_runtime::deploy::{BoxError, Cluster};
use mpcal_runtime::value::{Atom, Data, Value};
use tokio::time::timeout;

use self::model::{AgentHandle, Constants, OfficeHandle};

pub mod model {
    mpcal_runtime::include_model!("tickets");
}

const LIMIT: Duration = Duration::from_secs(60);

/// Returns a cluster in which each node has its own directory in `data`.
pub fn cluster(data: &Path) -> Result<Cluster<Constants>, BoxError> {
    let mut cluster = model::deployment().loopback(0)?.data(data);
    for node in &mut cluster.nodes {
        node.data = Some(data.join(&node.name));
    }
    Ok(cluster)
}

fn order(round: i64) -> Value {
    let text = |text: &str| Value::Str(text.into());
    if round % 4 == 3 {
        return Value::record([("type", text("clear")), ("row", Value::Int(round))]);
    }

    let seat = if round % 3 == 2 { Atom::new("Nil").to_value() } else { Value::Int(round) };
    let class = if round == 1 || round == 8 { "first" } else { "second" };
    let name = format!("guest {round}");
    Value::record([("type", text("take")), ("seat", seat), ("name", text(&name)), ("class", text(class))])
}

async fn place(agent: &AgentHandle, rounds: RangeInclusive<i64>) -> Result<(), BoxError> {
    for round in rounds {
        let order = Data::from_value(&order(round))?;
        agent.orders()?.call(order, LIMIT).await?;
    }
    Ok(())
}

/// Runs six rounds, and writes a backup. Then stops the office, so that rounds 7 and 8 stay in the agent's outbox.
pub async fn interrupt(data: &Path, backup: &Path) -> Result<(), BoxError> {
    let deployment = model::deployment();
    let mut running = deployment.start_all(&cluster(data)?).await?;
    let agent: AgentHandle = running.process(Atom::new("web"))?;
    let summary = running.process::<OfficeHandle>(0)?.summary()?;

    place(&agent, 1..=6).await?;
    timeout(LIMIT, summary.wait_for(|lines| lines.len() == 6)).await?;
    // Nodes record each other's positions in the background.
    tokio::time::sleep(Duration::from_secs(1)).await;
    deployment.backup(running.cluster(), backup).await?;

    running.take("office")?.shut_down().await?;
    place(&agent, 7..=8).await?;
    running.shut_down().await?;
    Ok(())
}

/// Runs `rounds` on the nodes in `data`, and returns the office's stored values after each round so far.
pub async fn run(data: &Path, rounds: RangeInclusive<i64>) -> Result<String, BoxError> {
    let running = model::deployment().start_all(&cluster(data)?).await?;
    let agent: AgentHandle = running.process(Atom::new("web"))?;
    let summary = running.process::<OfficeHandle>(0)?.summary()?;

    let last = usize::try_from(*rounds.end())?;
    place(&agent, rounds).await?;
    timeout(LIMIT, summary.wait_for(|lines| lines.len() >= last)).await?;

    let lines = summary.load().iter().map(|line| format!("{}\n", &**line)).collect();
    running.shut_down().await?;
    Ok(lines)
}
