//! Writes the data of the programs into the directory given as the argument, with the values that later runs must give.

#[path = "../../../c482939a/writer/src/depot.rs"]
mod depot;
mod parcels;
mod tickets;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use mpcal_runtime::deploy::{BoxError, Member};

/// Writes a backup of a depot that has run seven rounds, with its replicated log and its member.
async fn back_up_depot(data: &Path, backup: &Path) -> Result<(), BoxError> {
    depot::run(data, 1..=7, 64 << 20).await?;

    let deployment = depot::model::deployment();
    let mut cluster = deployment.loopback(0)?.data(data.join("fixed"));
    cluster.nodes.truncate(1);
    let running = deployment.start_all(&cluster).await?;

    let mut member = Member::new(running.cluster().nodes[0].address.clone(), 7_i64);
    member.settings.data = data.join("member");
    member.settings.peer_wait = Duration::ZERO;
    let joined = deployment.discover(&member).await?;
    let member = deployment.start(&joined, &joined.nodes[0].name).await?;
    tokio::time::sleep(Duration::from_secs(1)).await;

    deployment.backup(running.cluster(), backup).await?;
    member.shut_down().await?;
    running.shut_down().await?;
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), BoxError> {
    let files = PathBuf::from(std::env::args().nth(1).ok_or("usage: writer DIRECTORY")?);
    let scratch = files.join("scratch");

    tickets::interrupt(&files.join("tickets/data"), &files.join("tickets/backup")).await?;
    let values = tickets::run(&scratch.join("tickets"), 1..=10).await?;
    fs::write(files.join("tickets/values.txt"), values)?;

    for number in 0..4 {
        parcels::deliver(&files.join("parcels"), number).await?;
    }

    back_up_depot(&scratch.join("depot"), &files.join("depot/backup")).await?;
    Ok(fs::remove_dir_all(scratch)?)
}
