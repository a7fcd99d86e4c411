//! The periodic comparison of the members' keys, which raises the `CORRUPT` alarm.
//!
//! The leader asks every member, including itself, for the hash of its keys at one revision. A member that does not
//! answer, such as one of an earlier release, or that has compacted the revision, is left out.

use std::time::Duration;

use futures_util::future::{join, join_all};
use mpcal_runtime::host;
use mpcal_runtime::resource::Rpc;
use serde::{Deserialize, Serialize};

use super::{EtcdService, hash};
use crate::handle::Handle;
use crate::state::{self, WHOLE_CLUSTER};
use crate::store::CORRUPT_ALARM;

/// The time that a member gets to answer, if the store is small.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// The size of the keys for which a member gets another second, in bytes.
const BYTES_PER_SECOND: u64 = 16 << 20;
/// The delay between two attempts to raise an alarm.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// A member's keys at one revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Digest {
    Hash(u32),
    /// The member has applied the leader's entries, but they have not led to the revision.
    MissingRevision,
}

/// The service whose requests hold the id of the caller's cluster and a revision.
type HashRpc = Rpc<i64, (u64, i64), Option<Digest>>;

/// Answers the leader's requests, and compares the members whenever this server leads.
pub(super) async fn run(service: EtcdService) {
    let server = &service.handle;
    let port = &server.port;
    let opened = port.channels().and_then(|channels| {
        HashRpc::open(&channels, "hashes", server.id, &port.peers, &port.config)
    });
    let rpc = match opened {
        Ok(rpc) => rpc,
        Err(error) => {
            return tracing::error!(%error, "cannot open the channel for hashes: restart this server");
        }
    };

    let check = async {
        while let Some(interval) = service.settings.storage.corruption_check_interval {
            host::sleep(interval).await;
            if server.leader() == Some(server.id) {
                compare(&service, &rpc).await;
            }
        }
    };
    join(answer(server, &rpc), check).await;
}

async fn answer(server: &Handle, rpc: &HashRpc) {
    loop {
        let ((cluster_id, revision), responder) = rpc.accept().await;
        if cluster_id == server.cluster_id() {
            responder.respond(digest(server, revision).await);
        }
    }
}

async fn digest(server: &Handle, revision: i64) -> Option<Digest> {
    // A member that merely lags must not count as corrupt.
    server.read_barrier().await.ok()?;
    let store = server.machine.load().store;

    if revision > state::revision(&store) {
        Some(Digest::MissingRevision)
    } else if revision < store.compacted {
        None
    } else {
        Some(Digest::Hash(hash::of_keys(store, revision).await))
    }
}

async fn compare(service: &EtcdService, rpc: &HashRpc) {
    let server = &service.handle;
    let members = server.members();
    if members.len() < 2 {
        return;
    }

    let (revision, size) = service
        .state
        .inspect(|store| (state::revision(store), store.live));
    let limit = ANSWER_TIMEOUT + Duration::from_secs(size.unsigned_abs() / BYTES_PER_SECOND);
    let calls = members.iter().map(|member| async move {
        let answer = rpc.call(&member.id, (server.cluster_id(), revision), limit);
        Some((member.id.unsigned_abs(), answer.await.ok()??))
    });
    let digests: Vec<_> = join_all(calls).await.into_iter().flatten().collect();

    for member in suspects(&digests, members.len()) {
        tracing::error!(
            "the members' keys differ at revision {revision} ({digests:x?}), so the cluster refuses writes: replace \
             each member that differs from the majority, or restore a backup, then run `etcdctl alarm disarm`"
        );
        while service
            .set_alarm(CORRUPT_ALARM, member, true)
            .await
            .is_err()
        {
            host::sleep(RETRY_DELAY).await;
        }
    }
}

/// Returns the members that differ from a majority of all members, or the whole cluster if members differ and no
/// majority agrees.
fn suspects(digests: &[(u64, Digest)], member_count: usize) -> Vec<u64> {
    let dissenters = |from: Digest| -> Vec<u64> {
        let others = digests.iter().filter(|(_, digest)| *digest != from);
        others.map(|(member, _)| *member).collect()
    };
    let fewest = digests
        .iter()
        .map(|(_, digest)| dissenters(*digest))
        .min_by_key(Vec::len)
        .unwrap_or_default();

    let has_majority = 2 * (digests.len() - fewest.len()) > member_count;
    if has_majority || fewest.is_empty() {
        fewest
    } else {
        vec![WHOLE_CLUSTER]
    }
}
