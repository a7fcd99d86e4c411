//! The backup that `etcdctl snapshot save` downloads.
//!
//! The store is a persistent value, so a backup reads one revision of it while writes continue. The file is encoded as
//! fast as the client takes it, and is never in memory as a whole.

use std::future::ready;

use bytes::Bytes;
use futures_util::{StreamExt, stream};
use tokio::sync::mpsc;
use tokio::task::yield_now;
use tonic::Status;
use tonic::codegen::BoxStream;

use super::EtcdService;
use super::api::{ResponseHeader, SnapshotResponse};
use crate::backup::{self, Caveats, Encoder};
use crate::raft::Store;
use crate::state;

/// The number of bytes in one response.
const CHUNK: usize = 32 << 10;
/// The number of records that are measured before other tasks get a turn.
const RECORDS_PER_TURN: usize = 1024;

impl EtcdService {
    /// Handles `Maintenance.Snapshot`.
    ///
    /// The backup has every acknowledged write if there is a quorum. Otherwise it has this server's state, as in etcd,
    /// because a cluster that has lost its quorum is rebuilt from such a backup. The file then says so.
    pub(super) async fn handle_snapshot(&self) -> Result<BoxStream<SnapshotResponse>, Status> {
        let current = if self.handle.leader().is_some() {
            self.linearizable_store().await.ok()
        } else {
            None
        };
        let may_be_stale = current.is_none();
        let store = match current {
            Some(store) => store,
            None => {
                tracing::warn!(
                    "there is no quorum, so the backup may lack writes that other servers have acknowledged"
                );
                self.serializable_store().await?
            }
        };

        // The cluster's secret is no part of a backup.
        let caveats = Caveats {
            lacks_login: self.settings.requires_bootstrap_login() && !self.auth.is_enabled(&store),
            may_be_stale,
        };
        let header = self.header(state::revision(&store));
        let (sender, mut receiver) = mpsc::channel(1);
        let encoding =
            stream::once(encode(store, header, caveats, sender)).filter_map(|_| ready(None));
        Ok(Box::pin(
            stream::select(stream::poll_fn(move |cx| receiver.poll_recv(cx)), encoding).map(Ok),
        ))
    }
}

/// Sends the backup of `store`. The last response holds only the checksum, as in etcd.
async fn encode(
    store: Store,
    header: ResponseHeader,
    caveats: Caveats,
    to: mpsc::Sender<SnapshotResponse>,
) -> Option<()> {
    let mut size = 0;
    for (count, record) in backup::records(&store).enumerate() {
        size += Encoder::size_of(&record);
        if count % RECORDS_PER_TURN == 0 {
            yield_now().await;
        }
    }
    let mut encoder = Encoder::new(&backup::header(&store, header.cluster_id, caveats));
    let mut remaining_bytes = encoder.final_size(size);
    let mut response = |blob: Bytes| {
        remaining_bytes = remaining_bytes.saturating_sub(blob.len() as u64);
        SnapshotResponse {
            header: Some(header),
            remaining_bytes,
            blob,
        }
    };
    for record in backup::records(&store) {
        encoder.push(&record);
        while let Some(chunk) = encoder.take(CHUNK) {
            to.send(response(chunk)).await.ok()?;
            yield_now().await;
        }
    }
    for piece in encoder.finish() {
        to.send(response(piece)).await.ok()?;
    }
    Some(())
}
