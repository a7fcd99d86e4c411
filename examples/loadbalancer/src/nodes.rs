//! The nodes of the file service, and a user's download through a client.

use std::time::Duration;

use anyhow::{Result, ensure};
use mpcal_runtime::deploy::Cluster;

use crate::files::{Files, join};
use crate::model::{self, ANY_VERSION, ClientHandle, Constants, Deployment, Disk, NO_VERSION};

/// Implements the model's `Disk` mapping macro, which allows a server to have either one version of a file or no copy
/// of it.
impl Disk for Files {}

pub const SERVERS: i64 = 3;
pub const CLIENTS: i64 = 4;

/// The number of failed requests for one part after which a client gives up.
const TRIES: i64 = 100;

/// The time that a client waits for the next part of a file before it retries the request.
const RETRY_TIMEOUT: Duration = Duration::from_millis(50);

/// The time limit for one download. It is generous, because the model's client gives up by itself.
const TIMEOUT: Duration = Duration::from_secs(3600);

/// Returns the balancer, the servers and the clients, and their layout on the ports from `base_port`. Whenever a server
/// starts, `load` receives its ID and returns its files.
pub fn describe(
    base_port: u16,
    load: impl Fn(i64) -> Result<Files> + Send + Sync + 'static,
) -> Result<(Deployment, Cluster<Constants>)> {
    let deployment =
        model::deployment().constants(Constants::for_production(SERVERS, CLIENTS, TRIES));
    let mut cluster = deployment.loopback(base_port)?.timer("late", RETRY_TIMEOUT);
    cluster.settings.failure_detector.interval = Duration::from_millis(50);
    cluster.settings.failure_detector.timeout = Duration::from_millis(200);
    Ok((
        deployment.bind_files(move |server| Ok(load(server.id())?)),
        cluster,
    ))
}

/// Downloads the file `name` through `client`. Returns the complete file or an error, never a part of it.
pub async fn fetch(client: &ClientHandle, name: &str) -> Result<Vec<u8>> {
    let told = client.wish()?.call(name.into(), TIMEOUT).await?;
    ensure!(
        told.version != ANY_VERSION,
        "cannot fetch {name}: no server returned all parts of one version"
    );
    ensure!(told.version != NO_VERSION, "there is no file {name}");
    Ok(join(&told.parts))
}
