//! The backup that `etcdctl snapshot save` downloads.

use tonic::codegen::BoxStream;
use tonic::Status;

use super::api::SnapshotResponse;
use super::error::unsupported;
use super::EtcdService;

impl EtcdService {
    /// Handles `Maintenance.Snapshot`.
    pub(super) async fn handle_snapshot(&self) -> Result<BoxStream<SnapshotResponse>, Status> {
        Err(unsupported("Snapshot"))
    }
}
