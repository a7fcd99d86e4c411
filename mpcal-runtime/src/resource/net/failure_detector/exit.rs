//! The protocol by which a generated node that has finished exits without being suspected.
//!
//! Its monitor sends the heartbeat `FINISHED` until each detector has consented to the exit. A detector consents once
//! it has received that heartbeat, or its own node has finished. A restarted detector withdraws its consent.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::base::identity::Identity;
use crate::value::Value;

/// The identity of one detector's watch on one process. It survives reconnections and restarts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct WatchId(u64);

impl WatchId {
    pub(crate) fn new(node: &str, variable: &str, watched: &Value) -> Self {
        Self(Identity::new(0, &(node, variable, watched.to_string())).constants)
    }
}

/// The detector of a generated node.
pub(crate) struct Watcher {
    pub(crate) node: String,
    pub(crate) variable: String,
    /// `true` once all processes of the detector's own node have finished.
    pub(crate) has_finished: Arc<AtomicBool>,
}

impl Watcher {
    pub(super) fn has_finished(&self) -> bool {
        self.has_finished.load(Ordering::Relaxed)
    }

    /// Tells the monitor of the process `watched` whether its node may exit.
    pub(super) async fn send_consent(
        &self,
        stream: &mut (impl AsyncWrite + Unpin),
        watched: &Value,
        consents: bool,
    ) -> io::Result<()> {
        let WatchId(id) = WatchId::new(&self.node, &self.variable, watched);
        let mut message = id.to_be_bytes().to_vec();
        message.push(u8::from(consents));
        stream.write_all(&message).await?;
        stream.flush().await
    }
}

/// The watches whose detectors have consented to a monitor's exit.
#[derive(Default)]
pub(super) struct Consents(Mutex<BTreeSet<WatchId>>);

impl Consents {
    pub(super) fn include(&self, watches: &BTreeSet<WatchId>) -> bool {
        self.0.lock().is_superset(watches)
    }

    /// Records the messages of one connection until it fails. Keeps at most `limit` watches.
    pub(super) async fn receive(
        &self,
        mut stream: impl AsyncRead + Unpin,
        limit: usize,
    ) -> io::Result<()> {
        loop {
            let id = WatchId(stream.read_u64().await?);
            let consents = stream.read_u8().await? != 0;

            let mut watches = self.0.lock();
            if !consents {
                watches.remove(&id);
            } else if watches.len() < limit {
                watches.insert(id);
            }
        }
    }
}
