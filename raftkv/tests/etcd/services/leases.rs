//! The lifetimes of leases.

use futures_util::future::try_join_all;
use futures_util::{TryStreamExt, stream};
use mpcal_runtime::value::{Seq, Str};
use raftkv::etcd::api::{LeaseKeepAliveRequest, LeaseTimeToLiveRequest};
use raftkv::raft::{Action, Command, Failure, Guard};

use super::*;

impl Client {
    /// Renews leases on one stream, and returns the TTL of each.
    async fn renew(&self, ids: &[i64]) -> Result<Vec<i64>> {
        let requests: Vec<_> = ids
            .iter()
            .map(|id| LeaseKeepAliveRequest { id: *id })
            .collect();
        let responses = self
            .leases()
            .lease_keep_alive(stream::iter(requests))
            .await?
            .into_inner();
        let responses: Vec<_> = responses.try_collect().await?;
        assert!(responses.iter().map(|response| &response.id).eq(ids));
        Ok(responses.iter().map(|response| response.ttl).collect())
    }

    pub(super) async fn ttl(&self, id: i64) -> Result<i64> {
        Ok(self
            .leases()
            .lease_time_to_live(LeaseTimeToLiveRequest { id, keys: false })
            .await?
            .into_inner()
            .ttl)
    }

    /// Checks that the only key disappears between `ttl` seconds and half a second more from now.
    async fn expect_expiry(&self, ttl: u32) -> Result<()> {
        host::sleep(ttl * SECOND - TICK).await;
        assert_eq!(self.keys().await?.len(), 1, "the lease has expired early");
        host::sleep(SECOND / 2).await;
        assert_eq!(self.keys().await?.len(), 0, "the lease has not expired");
        Ok(())
    }
}

#[test]
fn renewals_through_a_follower_cost_no_log_entry() {
    simulate(3, &[], |servers| async move {
        let client = Client::to(2);
        client.grant(7, 2).await?;
        client.put(b"key", b"", 7).await?;
        assert_eq!(client.renew(&[7]).await?, [2]);
        let index = servers.handle(1).applied_index();
        for _ in 0..2 {
            host::sleep(3 * SECOND / 2).await;
            assert_eq!(client.ttl(7).await?, 0);
            assert_eq!(client.renew(&[7, 8, 7]).await?, [2, 0, 2]);
        }
        let start = host::now();
        assert_eq!(client.renew(&[7; 2500]).await?, [2; 2500]);
        assert_eq!(client.ttl(8).await?, -1);
        assert!(
            host::now() - start < SECOND / 5,
            "a burst and an unknown lease are answered at once"
        );
        assert_eq!(servers.handle(1).applied_index(), index);
        client.renew(&[7]).await?;
        client.expect_expiry(2).await?;
        assert_eq!(
            (client.renew(&[7]).await?, client.ttl(7).await?),
            (vec![0], -1)
        );
        Ok(())
    });
}

#[test]
fn many_leases_expire_together() {
    simulate(1, &[], |_| async move {
        let client = Client::to(1);
        try_join_all((1..=300).map(|id| client.grant(id, 2))).await?;
        client.put(b"key", b"", 300).await?;
        client.renew(&[300]).await?;
        client.expect_expiry(2).await?;
        assert_eq!(client.renew(&Vec::from_iter(1..=300)).await?, [0; 300]);
        Ok(())
    });
}

#[test]
fn a_lease_that_is_granted_again_has_its_full_ttl() {
    simulate(1, &[], |_| async move {
        let client = Client::to(1);
        client.grant(7, 3).await?;
        host::sleep(2 * SECOND).await;
        client.revoke(7).await?;
        client.grant(7, 3).await?;
        client.put(b"key", b"", 7).await?;
        client.expect_expiry(3).await
    });
}

#[test]
fn an_isolated_leader_renews_nothing_and_its_successor_continues() {
    simulate(
        3,
        &[(4, Fault::Split(vec!["1".into()], 2 * SECOND))],
        |servers| async move {
            let isolated = Client::to(1);
            let other = Client::to(2);
            servers.until(2.0).await;
            isolated.grant(7, 5).await?;
            isolated.put(b"key", b"", 7).await?;
            servers.until(4.01).await;
            assert!(!matches!(
                host::timeout(3 * SECOND / 2, isolated.renew(&[7])).await,
                Ok(Ok(_))
            ));
            servers.until(6.9).await;
            assert_eq!(other.keys().await?, ["key"]);
            // With its full TTL from the election on, the lease would still exist.
            servers.until(9.1).await;
            assert_eq!(other.keys().await?.len(), 0);
            Ok(())
        },
    );
}

#[test]
fn a_deposed_leaders_decision_cannot_end_a_renewed_lease() {
    simulate(3, &[], |servers| async move {
        let client = Client::to(3);
        client.grant(7, 60).await?;
        client.renew(&[7]).await?;
        let store = servers.handle(1).state_machine().load().store;
        let name = Str::literal("leases/epoch");
        let guards = Seq::from([Guard {
            version: store.meta.at(&name)?.version,
            name,
        }]);
        let expire = Action::Expire {
            lease: 7,
            renewals: 0,
            grant: store.leases.at(&7)?.grant,
        };
        servers.make_leader(2).await;
        assert_eq!(client.renew(&[7]).await?, [60]);
        let outcome = servers
            .handle(1)
            .run(Command {
                guards,
                ..raftkv::store::single(expire)
            })
            .await?;
        assert_eq!(
            (outcome.failure, client.ttl(7).await?),
            (Failure::Stale, 59)
        );
        Ok(())
    });
}

#[test]
fn a_lagging_follower_does_not_report_a_revoked_lease() {
    simulate(
        3,
        &[(3, Fault::Split(vec!["3".into()], SECOND))],
        |servers| async move {
            let leader = Client::to(1);
            let lagging = Client::to(3);
            leader.grant(7, 60).await?;
            assert_eq!(lagging.ttl(7).await?, 59);
            servers.until(3.1).await;
            leader.revoke(7).await?;
            let mut leases = lagging.leases();
            let listed = leases.lease_leases(raftkv::etcd::api::LeaseLeasesRequest {});
            let (ttl, renewed, listed) = tokio::join!(lagging.ttl(7), lagging.renew(&[7]), listed);
            assert_eq!(
                (ttl?, renewed?, listed?.into_inner().leases),
                (-1, vec![0], vec![])
            );
            Ok(())
        },
    );
}

#[test]
fn frequent_elections_do_not_keep_an_abandoned_lease_alive() {
    simulate(3, &[], |servers| async move {
        let client = Client::to(1);
        client.grant(7, 4).await?;
        client.grant(8, 4).await?;
        client.renew(&[7]).await?;

        for leader in [2, 3, 1, 2, 3] {
            servers.make_leader(leader).await;
            host::sleep(6 * SECOND / 5).await;
            assert_eq!(client.renew(&[8]).await?, [4]);
        }
        assert_eq!(client.ttl(7).await?, -1);
        Ok(())
    });
}

#[test]
fn a_checkpoint_does_not_shorten_a_renewed_lease() {
    simulate(2, &[], |servers| async move {
        let client = Client::to(1);
        client.grant(7, 10).await?;
        client.grant(8, 10).await?;
        host::sleep(2 * SECOND).await;
        client.renew(&[7]).await?;
        servers.make_leader(2).await;
        assert_eq!((client.ttl(7).await?, client.ttl(8).await?), (9, 8));

        // A leader of 0.1.3 advances the epoch, and may then renew leases without a trace.
        let advance = Action::SetMeta {
            name: Str::literal("leases/epoch"),
            version: raftkv::store::UNCHECKED,
            value: raftkv::store::blob(b"0"),
        };
        servers
            .handle(2)
            .run(raftkv::store::single(advance))
            .await?;
        servers.make_leader(1).await;
        assert_eq!(client.ttl(8).await?, 9);
        Ok(())
    });
}
