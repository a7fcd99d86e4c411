//! A generated lock service, and readers of cluster files. Together, their models use every standard macro.

use std::path::Path;
use std::time::Duration;

use mpcal_runtime::value::{Atom, Set};
use tokio::time::timeout;

use self::locks::RequestsKind::{Acquire, Release};
use self::locks::{ClientHandle, Phase};

pub mod locks {
    mpcal_runtime::include_model!("locks");
}

pub mod standard_macros {
    mpcal_runtime::include_model!("standard_macros");
}

pub mod survey {
    mpcal_runtime::include_model!("survey");
}

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const LIMIT: Duration = Duration::from_secs(60);

/// Stops a lock service while client 2 waits for the lock, and the release of client 1 is undelivered.
pub async fn interrupt_handover(data: &Path) -> Result<()> {
    let deployment = locks::deployment();
    let mut running = deployment.start_all(&deployment.loopback(0)?.data(data)).await?;
    let first: ClientHandle = running.process(1)?;
    let second: ClientHandle = running.process(2)?;

    assert_eq!(first.requests()?.call(Acquire, LIMIT).await?.to_string(), "granted");
    second.requests()?.send(Acquire).await;
    timeout(LIMIT, second.phase()?.wait_for(|phase| *phase == Phase::Waiting)).await?;

    running.take("server")?.shut_down().await?;
    assert_eq!(first.requests()?.call(Release, LIMIT).await?.to_string(), "released");
    running.shut_down().await?;
    Ok(())
}

/// Restarts the interrupted service. Client 2 gets the lock, and passes it back to client 1.
pub async fn finish_handover(data: &Path) -> Result<()> {
    let deployment = locks::deployment();
    let running = deployment.start_all(&deployment.loopback(0)?.data(data)).await?;
    let first: ClientHandle = running.process(1)?;
    let second: ClientHandle = running.process(2)?;

    assert_eq!(first.phase()?.load(), Phase::Idle);
    timeout(LIMIT, second.phase()?.wait_for(|phase| *phase == Phase::Holding)).await?;

    second.requests()?.send(Release).await;
    assert_eq!(first.requests()?.call(Acquire, LIMIT).await?.to_string(), "granted");
    running.shut_down().await?;
    Ok(())
}

/// Reads the cluster files in `directory`, without starting a node.
pub fn load_clusters(directory: &Path) -> Result<()> {
    let printed = locks::deployment().load(directory.join("locks.toml"))?;
    assert_eq!(printed.names().collect::<Vec<_>>(), ["server", "client-1", "client-2"]);
    assert_eq!(printed.node_of(2)?, "client-2");

    let cluster = survey::deployment().load(directory.join("survey.toml"))?;
    assert_eq!(cluster.constants.sensors, Set::from(["roof", "cellar"].map(Atom::new)));
    assert_eq!(cluster.nodes[0].settings["http"], "127.0.0.1:8080");
    assert_eq!(cluster.settings.resources["tick"].duration, Some(Duration::from_secs(30)));
    assert_eq!(cluster.settings.failure_detector.timeout, Duration::from_secs(2));

    let settings = survey::deployment().load(directory.join("settings.toml"))?.settings;
    assert_eq!(settings.data, directory.join("logs"));
    assert_eq!(settings.resources["net"].capacity, Some(7));
    Ok(())
}
