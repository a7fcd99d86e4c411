//! Clients that write transactions through one server each, and read their own writes there.

use std::time::Duration;

use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::request_op::Request;
use raftkv::etcd::api::{PutRequest, RangeRequest, RequestOp, TxnRequest};

use crate::context::{Context, respond};
use crate::servers::name;
use crate::violation::{Guarantee, Violation};
use crate::watches::check::Event;

/// The delay between two transactions of one client.
const THINK_TIME: Duration = Duration::from_millis(40);

/// Returns the common prefix of the keys that are written through `server`.
pub fn prefix(server: usize) -> String {
    format!("{}/", name(server))
}

/// Writes through `server` until the client is stopped. Returns the events of each acknowledged transaction, and the
/// reads that missed one.
pub async fn run(mut context: Context, server: usize) -> (Vec<Vec<Event>>, Vec<Violation>) {
    let mut client = KvClient::new(context.endpoints.channels[server].clone());
    let mut writes = Vec::new();
    let mut violations = Vec::new();
    for number in 0.. {
        tokio::time::sleep(THINK_TIME).await;
        if context.is_stopped() {
            break;
        }
        let mut keys = ["a", "b", "c"].map(|key| prefix(server) + key);
        context.rng.shuffle(&mut keys);
        let keys = &keys[context.rng.usize(..keys.len())..];
        let value = format!("{}/{number}", context.id);
        let put = |key: &String| PutRequest {
            key: key.clone().into(),
            value: value.clone().into(),
            ..Default::default()
        };
        let success = keys
            .iter()
            .map(|key| RequestOp {
                request: Some(Request::RequestPut(put(key))),
            })
            .collect();
        let incarnation = context.endpoints.incarnation(server);
        let Ok(written) = respond(client.txn(TxnRequest {
            success,
            ..TxnRequest::default()
        }))
        .await
        else {
            continue;
        };
        let revision = written.header.unwrap_or_default().revision;
        writes.push(
            keys.iter()
                .map(|key| Event {
                    revision,
                    key: key.clone(),
                    value: Some(value.clone()),
                })
                .collect(),
        );

        let range = RangeRequest {
            key: keys[0].clone().into(),
            serializable: true,
            ..RangeRequest::default()
        };
        let Ok(read) = respond(client.range(range)).await else {
            continue;
        };
        let found = read.kvs.first().map_or(0, |kv| kv.mod_revision);
        // A restarted server may lag behind its earlier self.
        if found < revision && context.endpoints.incarnation(server) == incarnation {
            let detail = format!(
                "{} wrote {} at revision {revision}, then read revision {found}",
                name(server),
                keys[0]
            );
            violations.push(Violation(Guarantee::ReadYourWrites, detail));
        }
    }
    (writes, violations)
}
