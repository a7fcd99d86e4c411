//! The answers of a server that is cut off from its peers.

use futures_util::{StreamExt, stream};
use raftkv::etcd::api::auth_client::AuthClient;
use raftkv::etcd::api::watch_client::WatchClient;
use raftkv::etcd::api::{
    AuthEnableRequest, AuthUserAddRequest, AuthUserGrantRoleRequest, LeaseKeepAliveRequest,
    UserAddOptions, WatchRequest,
};

use super::*;

fn split(at: u32, server: u8, seconds: u32) -> [(u32, Fault); 1] {
    [(at, Fault::Split(vec![server.to_string()], seconds * SECOND))]
}

#[test]
fn an_isolated_leader_ends_the_streams_that_require_a_leader() {
    simulate(3, &split(3, 1, 10), |_| async move {
        let mut request = tonic::Request::new(stream::pending::<WatchRequest>());
        request.metadata_mut().insert("hasleader", "true".parse()?);
        let mut responses = WatchClient::new(Client::to(1).0)
            .watch(request)
            .await?
            .into_inner();
        let error = host::timeout(7 * SECOND, responses.message())
            .await?
            .expect_err("the stream ends with an error");
        assert_eq!(error.message(), "etcdserver: no leader");
        Ok(())
    });
}

#[test]
fn an_isolated_server_answers_serializable_reads() {
    simulate(3, &split(3, 1, 10), |servers| async move {
        let client = Client::to(1);
        client.put(b"key", b"", 0).await?;
        servers.until(4.0).await;
        let request = RangeRequest {
            key: "key".into(),
            serializable: true,
            ..RangeRequest::default()
        };
        assert_eq!(
            KvClient::new(client.0)
                .range(request)
                .await?
                .into_inner()
                .count,
            1
        );
        Ok(())
    });
}

/// The third server's own store is empty, so authentication is disabled in it.
#[test]
fn a_server_that_has_yet_to_join_relays_no_anonymous_renewal() {
    simulate(3, &split(0, 3, 4), |servers| async move {
        let leader = Client::to(1);
        let root = || "root".to_owned();
        leader.grant(7, 60).await?;
        let mut auth = AuthClient::new(leader.0);
        let options = Some(UserAddOptions { no_password: true });
        auth.user_add(AuthUserAddRequest {
            name: root(),
            options,
            ..Default::default()
        })
        .await?;
        auth.user_grant_role(AuthUserGrantRoleRequest {
            user: root(),
            role: root(),
        })
        .await?;
        auth.auth_enable(AuthEnableRequest {}).await?;
        servers.until(3.9).await;
        assert_eq!(servers.handle(3).applied_index(), 0);
        let requests = stream::iter([LeaseKeepAliveRequest { id: 7 }]).chain(stream::pending());
        let mut responses = Client::to(3)
            .leases()
            .lease_keep_alive(requests)
            .await?
            .into_inner();
        let error = responses
            .message()
            .await
            .expect_err("the client is anonymous");
        assert_eq!(error.message(), "etcdserver: user name is empty");
        Ok(())
    });
}
