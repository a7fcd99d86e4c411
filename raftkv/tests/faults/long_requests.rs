//! Requests that keep each server in one Raft step for several election timeouts.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use raftkv::etcd::api::compare::CompareTarget;
use raftkv::etcd::api::kv_client::KvClient;
use raftkv::etcd::api::request_op::Request;
use raftkv::etcd::api::{Compare, PutRequest, RangeRequest, RequestOp, TxnRequest};

use crate::process::in_directory;
use crate::servers::{Profile, Servers, System};

/// The duration from which a request counts as long. An election timeout takes 200 to 400 ms.
const LONG: Duration = Duration::from_millis(600);
/// The number of long requests of which one must cause no election. An overloaded machine can cause one by itself.
const ATTEMPTS: usize = 5;
/// The number of puts or ranges in a transaction.
const OPERATIONS: usize = 100;

fn transaction(requests: impl Iterator<Item = Request>) -> TxnRequest {
    TxnRequest {
        success: requests
            .map(|request| RequestOp {
                request: Some(request),
            })
            .collect(),
        ..Default::default()
    }
}

fn put(key: usize) -> Request {
    Request::RequestPut(PutRequest {
        key: key.to_string().into(),
        ..PutRequest::default()
    })
}

/// Returns the term of a leader that has confirmed its leadership.
async fn term(servers: &mut Servers) -> Result<u64> {
    let mut client = KvClient::new(servers.endpoints.channels[0].clone());
    let range = RangeRequest {
        key: "term".into(),
        ..RangeRequest::default()
    };
    let read = async || {
        client
            .range(range.clone())
            .await?
            .into_inner()
            .header
            .context("there is no header")
    };
    Ok(servers.until("the term is read", read).await?.raft_term)
}

/// The state machine compares the ranges of a transaction that writes. The store grows until that takes long.
#[test]
fn a_long_request_causes_no_election() {
    in_directory(async |directory| {
        let mut servers = Servers::start(System::Raftkv, Profile::Quick, directory).await?;
        let all = Compare {
            key: "\0".into(),
            range_end: "\0".into(),
            target: CompareTarget::Lease.into(),
            ..Compare::default()
        };
        let long = TxnRequest {
            compare: vec![all; OPERATIONS],
            ..transaction([put(0)].into_iter())
        };
        let mut keys = 0;
        let mut wanted = OPERATIONS;
        let mut elections = 0;
        loop {
            servers.wait_until_healthy().await?;
            let leader = servers.leader().await.unwrap_or(0);
            let mut client = KvClient::new(servers.endpoints.channels[leader].clone());
            while keys < wanted {
                let puts = transaction((keys..keys + OPERATIONS).map(put));
                servers
                    .until("keys are written", async || {
                        Ok(client.txn(puts.clone()).await?)
                    })
                    .await?;
                keys += OPERATIONS;
            }
            let before = term(&mut servers).await?;
            let start = Instant::now();
            let is_answered = client.txn(long.clone()).await.is_ok();
            let time = start.elapsed();
            servers.wait_until_healthy().await?;
            let has_elected = term(&mut servers).await? != before;
            println!(
                "{OPERATIONS} ranges over {keys} keys took {time:.1?}; election: {has_elected}"
            );
            if time < LONG {
                wanted = (keys as f64 * (1.3 * LONG.div_duration_f64(time)).min(4.0)) as usize;
            } else if is_answered && !has_elected {
                return Ok(());
            } else {
                elections += 1;
                ensure!(
                    elections < ATTEMPTS,
                    "each of {ATTEMPTS} long requests has failed or caused an election"
                );
            }
        }
    });
}
