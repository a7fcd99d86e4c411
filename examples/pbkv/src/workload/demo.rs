//! The default demo: runs the servers as child processes, and kills and restarts them while clients put and get.

use std::collections::BTreeMap;
use std::env;
use std::future::Future;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::arguments::Arguments;
use super::work::Workload;

/// The longest time that a killed server stays down while the clients make no progress. The limit is needed because
/// that server may be the only one with all the data, in which case the clients cannot continue until it restarts.
const MAX_DOWNTIME: Duration = Duration::from_secs(3);

/// Runs the servers as child processes, and kills them in turn while `commands` submits the commands of `work`.
pub async fn run(
    arguments: &Arguments,
    work: &Workload,
    commands: impl Future<Output = Result<()>>,
) -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let data = arguments.data.as_deref().unwrap_or(temporary.path());
    let mut servers = BTreeMap::new();
    for (id, port) in (0..=2).zip(arguments.base_port..) {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        TcpListener::bind(address)
            .with_context(|| format!("cannot listen on {address}, see --base-port"))?;
        servers.insert(id, start(arguments, data, id)?);
    }
    tokio::try_join!(commands, kill(arguments, data, &mut servers, work))?;
    // Wait for the children to exit, so that the next run finds their ports free.
    for server in servers.values_mut() {
        server.kill().await?;
    }
    Ok(())
}

fn start(arguments: &Arguments, data: &Path, id: i64) -> Result<Child> {
    let mut command = Command::new(env::current_exe()?);
    command.args([
        "server",
        &id.to_string(),
        "--clients",
        &arguments.clients.to_string(),
    ]);
    command
        .args(["--base-port", &arguments.base_port.to_string()])
        .arg("--data")
        .arg(data);
    Ok(command.kill_on_drop(true).spawn()?)
}

/// Kills and restarts the servers and the witness in turn, at evenly spaced points in the workload.
async fn kill(
    arguments: &Arguments,
    data: &Path,
    servers: &mut BTreeMap<i64, Child>,
    work: &Workload,
) -> Result<()> {
    let kills = if arguments.bench {
        0
    } else {
        arguments.kills.into()
    };
    for number in 1..=kills {
        work.answered(arguments.commands * number / (kills + 1))
            .await?;
        let id = number as i64 % 3;
        let server = servers
            .get_mut(&id)
            .with_context(|| format!("server {id} is not running"))?;
        // On Unix this sends `SIGKILL`, so the server cannot shut down cleanly.
        server.kill().await?;
        let killed = Instant::now();
        // Each client may have one answer in flight from before the kill, so only a further answer proves progress.
        let others =
            work.answered((work.count() + arguments.clients as u64 + 1).min(arguments.commands));
        let resumed = timeout(MAX_DOWNTIME, others).await.is_ok();
        let name = if id == 0 {
            "the witness".to_owned()
        } else {
            format!("server {id}")
        };
        let paused = killed.elapsed();
        let outcome = if resumed {
            "the store resumed"
        } else {
            "the store was still unavailable"
        };
        println!("{name} was killed, and {outcome} after {paused:.1?}");
        *server = start(arguments, data, id)?;
    }
    Ok(())
}
