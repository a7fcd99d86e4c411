//! etcd's Lock service.

use bytes::Bytes;
use tonic::{Code, Request, Response, Status};

use super::api::DeleteRangeRequest;
use super::api::kv_server::Kv;
use super::api::lock::{LockRequest, LockResponse, UnlockRequest, UnlockResponse, lock_server};
use super::{EtcdError, EtcdService};

const SESSION_EXPIRED: EtcdError = EtcdError(Code::Unknown, "mutex: session is expired");

#[tonic::async_trait]
impl lock_server::Lock for EtcdService {
    async fn lock(&self, request: Request<LockRequest>) -> Result<Response<LockResponse>, Status> {
        let LockRequest { name, lease } = request.into_inner();
        let contender = self.join_queue(&name, lease, Bytes::new()).await?;
        let revision = self
            .wait_for_turn(&name, &contender)
            .await?
            .ok_or(SESSION_EXPIRED)?;
        Ok(Response::new(LockResponse {
            header: Some(self.header(revision)),
            key: contender.key,
        }))
    }

    async fn unlock(
        &self,
        request: Request<UnlockRequest>,
    ) -> Result<Response<UnlockResponse>, Status> {
        let delete = DeleteRangeRequest {
            key: request.into_inner().key,
            ..DeleteRangeRequest::default()
        };
        Ok(Response::new(UnlockResponse {
            header: self
                .delete_range(Request::new(delete))
                .await?
                .into_inner()
                .header,
        }))
    }
}
