//! The Lock and Election services.

use std::pin::pin;

use raftkv::etcd::api::election::election_client::ElectionClient;
use raftkv::etcd::api::election::{
    CampaignRequest, LeaderKey, LeaderRequest, ProclaimRequest, ResignRequest,
};
use raftkv::etcd::api::lock::lock_client::LockClient;
use raftkv::etcd::api::lock::{LockRequest, UnlockRequest};
use tonic::Status;

use super::*;

impl Client {
    async fn lock(&self, lease: i64) -> Result<String, Status> {
        let response = LockClient::new(self.0.clone())
            .lock(LockRequest {
                name: "door".into(),
                lease,
            })
            .await?;
        Ok(response.into_inner().key.escape_ascii().to_string())
    }

    async fn campaign(&self, lease: i64, value: &'static str) -> Result<Option<LeaderKey>, Status> {
        let request = CampaignRequest {
            name: "chair".into(),
            lease,
            value: value.into(),
        };
        Ok(ElectionClient::new(self.0.clone())
            .campaign(request)
            .await?
            .into_inner()
            .leader)
    }
}

async fn waits(call: impl Future) -> bool {
    host::timeout(4 * TICK, call).await.is_err()
}

#[test]
fn a_lock_passes_in_the_order_of_the_requests() {
    simulate(3, &[], |_| async move {
        let [one, two, three] = [1, 2, 3].map(Client::to);
        for lease in [0xc, 0xb, 0xa, -1, 5] {
            one.grant(lease, 60).await?;
        }
        assert_eq!(
            [one.lock(0xc).await?, two.lock(0xc).await?],
            ["door/c"; 2],
            "the holder may lock again"
        );
        let mut second = pin!(two.lock(0xb));
        let mut expiring = pin!(one.lock(-1));
        let mut third = pin!(three.lock(0xa));
        assert!(waits(&mut second).await && waits(&mut expiring).await && waits(&mut third).await);
        assert!(waits(two.lock(5)).await);
        host::sleep(TICK).await;
        assert_eq!(
            one.keys().await?,
            ["door/-1", "door/a", "door/b", "door/c"],
            "a cancelled call leaves no key"
        );

        one.revoke(-1).await?;
        assert_eq!(
            expiring.await.unwrap_err().message(),
            "mutex: session is expired"
        );
        LockClient::new(one.0.clone())
            .unlock(UnlockRequest {
                key: "door/c".into(),
            })
            .await?;
        assert_eq!(second.await?, "door/b");
        assert!(waits(&mut third).await);
        one.revoke(0xb).await?;
        assert_eq!(third.await?, "door/a");

        assert_eq!(
            one.lock(99).await.unwrap_err().message(),
            "etcdserver: requested lease not found"
        );
        one.revoke(0xa).await?;
        one.lock(0).await?;
        assert_eq!(
            one.ttl(one.all().await?.0[0].lease).await?,
            59,
            "a request without a lease gets one"
        );
        Ok(())
    });
}

#[test]
fn a_cancelled_call_does_not_release_the_lock_of_its_retry() {
    simulate(3, &[], |_| async move {
        let [one, two] = [1, 2].map(Client::to);
        for lease in [0xa, 0xb] {
            one.grant(lease, 60).await?;
        }
        one.lock(0xa).await?;
        let mut first = Box::pin(one.lock(0xb));
        assert!(waits(&mut first).await);
        let mut retry = pin!(two.lock(0xb));
        assert!(waits(&mut retry).await);
        drop(first);
        host::sleep(TICK).await;
        one.revoke(0xa).await?;
        assert_eq!(retry.await?, "door/b");
        Ok(())
    });
}

#[test]
fn an_observer_sees_each_leader_and_proclamation() {
    simulate(1, &[], |_| async move {
        let client = Client::to(1);
        let name = LeaderRequest {
            name: "chair".into(),
        };
        let mut election = ElectionClient::new(client.0.clone());
        assert_eq!(
            election.leader(name.clone()).await.unwrap_err().message(),
            "election: no leader"
        );
        let mut observed = election.observe(name.clone()).await?.into_inner();
        client.grant(1, 60).await?;
        client.grant(2, 60).await?;

        let first = client.campaign(2, "a").await?;
        let mut second = pin!(client.campaign(1, "d"));
        assert!(waits(&mut second).await);
        election
            .proclaim(ProclaimRequest {
                leader: first.clone(),
                value: "b".into(),
            })
            .await?;
        assert_eq!(client.campaign(2, "c").await?, first);
        assert_eq!(
            election
                .leader(name.clone())
                .await?
                .into_inner()
                .kv
                .unwrap_or_default()
                .value,
            "c"
        );
        election
            .resign(ResignRequest {
                leader: first.clone(),
            })
            .await?;
        assert_eq!(second.await?.unwrap_or_default().key, "chair/1");

        let late = election
            .proclaim(ProclaimRequest {
                leader: first,
                value: "x".into(),
            })
            .await;
        assert_eq!(late.unwrap_err().message(), "election: not leader");
        assert!(
            election
                .resign(ResignRequest { leader: None })
                .await
                .is_err()
        );
        for value in ["a", "b", "c", "d"] {
            assert_eq!(
                observed
                    .message()
                    .await?
                    .and_then(|response| response.kv)
                    .unwrap_or_default()
                    .value,
                value
            );
        }
        assert!(waits(observed.message()).await);
        let joined = election.observe(name).await?.into_inner().message().await?;
        assert_eq!(
            joined
                .and_then(|response| response.kv)
                .unwrap_or_default()
                .value,
            "d"
        );
        Ok(())
    });
}
