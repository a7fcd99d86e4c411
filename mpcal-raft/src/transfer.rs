//! The transfer of a snapshot's file, which the follower pulls from the leader in chunks.
//!
//! The model's `InstallSnapshot` only names the file. The follower holds that message back until the file is on its
//! disk, which the model allows: later messages may overtake a snapshot.

use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use tokio::sync::mpsc;

use crate::codec::Encoded;
use crate::error::{Error, Result};
use crate::group::Group;
use crate::model::{Envelope, Message};
use crate::snapshots::CHUNK_BYTES;
use crate::transport::{Route, Transport};

/// The time limits of the attempts to fetch one chunk, in seconds.
const ATTEMPT_SECONDS: [u64; 4] = [1, 2, 4, 16];

/// An index that no snapshot has. Release 0.1.3 answers a request for it with an error, and later ones with no bytes.
pub(crate) const PROBE_INDEX: i64 = -1;

/// Answers the peers' requests for chunks. Never returns.
pub(crate) async fn serve(transport: Arc<Transport>) {
    loop {
        let ((name, index, offset), responder) = transport.chunks.accept().await;
        if index == PROBE_INDEX {
            responder.respond(Ok(Encoded::new()));
        } else if let Some(route) = transport.route(&name) {
            let chunk = route
                .group
                .with_files(move |files| files.read_chunk(index, offset).map_err(Error::failed));
            let chunk = chunk.await.map_err(|error| error.to_string());
            let is_last = chunk.as_ref().is_ok_and(|chunk| chunk.len() < CHUNK_BYTES);
            responder.respond(chunk.map(Encoded::from));

            // The follower would reject a damaged file forever, so another member has to lead.
            if is_last {
                if let Err(damage @ Error::DataLoss(_)) = route
                    .group
                    .with_files(move |files| files.verify(index))
                    .await
                {
                    route.group.stop(&damage);
                }
            }
        }
    }
}

/// Downloads the file of each snapshot in `offers`, and then delivers the message.
pub(crate) async fn receive(
    transport: Arc<Transport>,
    route: Arc<Route>,
    mut offers: mpsc::Receiver<Envelope>,
) -> Result<()> {
    let group = &route.group;
    let mut downloaded = None;
    while let Some(envelope) = offers.recv().await {
        let Message::InstallSnapshot { from, snapshot, .. } = &envelope.message else {
            continue;
        };

        // The model acknowledges a snapshot that it has passed, without installing it.
        let offer = Some((envelope.cluster, snapshot.index));
        if snapshot.index > group.machine.load().index && offer != downloaded {
            if let Err(error) = download(&transport, group, *from, snapshot.index).await {
                tracing::warn!(
                    group = group.name,
                    "cannot download the snapshot of node {from}: {error}"
                );
                host::sleep(group.settings.election_timeout).await;
                continue;
            }
            downloaded = offer;
        }
        route.inbox.send(envelope).await;
    }
    Ok(())
}

async fn download(transport: &Transport, group: &Group, leader: i64, index: i64) -> Result<()> {
    for offset in (0..).step_by(CHUNK_BYTES) {
        let chunk = fetch(transport, group, leader, index, offset).await?;
        let is_complete = group.with_files(move |files| {
            files
                .write_chunk(index, offset, &chunk)
                .map_err(Error::failed)
        });
        if is_complete.await? {
            break;
        }
    }
    Ok(())
}

async fn fetch(
    transport: &Transport,
    group: &Group,
    leader: i64,
    index: i64,
    offset: u64,
) -> Result<Encoded> {
    for limit in ATTEMPT_SECONDS.map(Duration::from_secs) {
        let request = (group.name.clone(), index, offset);
        if let Ok(chunk) = transport.chunks.call(&leader, request, limit).await {
            return chunk.map_err(Error::Failed);
        }
        if group.leader.load() != leader {
            break;
        }
    }
    Err(Error::failed("that node does not respond"))
}
