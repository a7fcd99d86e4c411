//! etcd's Lock service.

use super::api::lock::lock_server;
use super::EtcdService;

#[tonic::async_trait]
impl lock_server::Lock for EtcdService {}
