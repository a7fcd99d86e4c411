//! The methods that raftkv adds to etcd's API: transactions that are safe to retry, servers of a cluster file, and the
//! cluster's id.

use tonic::{Request, Response, Status};

use super::EtcdService;
use super::api::extension::{
    AddServerRequest, AddServerResponse, IdentifyRequest, IdentifyResponse, SubmitRequest,
    SubmitResponse, raftkv_server,
};
use crate::consensus::sessions::RequestId;

#[tonic::async_trait]
impl raftkv_server::Raftkv for EtcdService {
    async fn submit(
        &self,
        request: Request<SubmitRequest>,
    ) -> Result<Response<SubmitResponse>, Status> {
        let SubmitRequest {
            txn,
            session,
            number,
            seen,
        } = request.into_inner();

        // The servers' own sessions have negative ids.
        if session <= 0 || number <= 0 {
            return Err(Status::invalid_argument(
                "raftkv: the session and the number of a request must be positive",
            ));
        }
        let id = RequestId {
            session,
            number,
            seen,
        };

        let response = self
            .run_transaction(&txn.unwrap_or_default(), Some(id))
            .await?;
        Ok(Response::new(SubmitResponse {
            txn: Some(response),
            applied_index: self.handle.applied_index(),
        }))
    }

    async fn add_server(
        &self,
        request: Request<AddServerRequest>,
    ) -> Result<Response<AddServerResponse>, Status> {
        self.handle.add_server(request.into_inner().id).await?;
        Ok(Response::new(AddServerResponse {}))
    }

    async fn identify(
        &self,
        _: Request<IdentifyRequest>,
    ) -> Result<Response<IdentifyResponse>, Status> {
        let cluster_id = self.handle.cluster_id();
        Ok(Response::new(IdentifyResponse { cluster_id }))
    }
}
