//! etcd's Election service.

use super::api::election::election_server;
use super::EtcdService;

#[tonic::async_trait]
impl election_server::Election for EtcdService {}
