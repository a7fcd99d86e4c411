//! Ranges with a limit in transactions that write.

use futures_util::future::try_join_all;
use raftkv::etcd::api::request_op::Request;
use raftkv::etcd::api::response_op::Response;
use raftkv::etcd::api::{DeleteRangeRequest, RequestOp, TxnRequest};

use super::*;

fn range(limit: i64) -> Request {
    Request::RequestRange(RangeRequest {
        key: "0".into(),
        range_end: "9".into(),
        limit,
        ..Default::default()
    })
}

fn put(key: u8) -> Request {
    Request::RequestPut(PutRequest {
        key: key.to_string().into(),
        ..Default::default()
    })
}

fn delete(key: u8) -> Request {
    Request::RequestDeleteRange(DeleteRangeRequest {
        key: key.to_string().into(),
        ..Default::default()
    })
}

/// Runs a transaction, and returns the count and the first two keys of each range.
async fn run(client: &Client, requests: Vec<Request>) -> Result<Vec<(i64, Vec<KeyValue>)>> {
    let operations = requests.into_iter().map(|request| RequestOp {
        request: Some(request),
    });
    let request = TxnRequest {
        success: operations.collect(),
        ..Default::default()
    };
    let response = KvClient::new(client.0.clone()).txn(request).await?;

    let mut ranges = Vec::new();
    for operation in response.into_inner().responses {
        if let Some(Response::ResponseRange(mut range)) = operation.response {
            range.kvs.truncate(2);
            ranges.push((range.count, range.kvs));
        }
    }
    Ok(ranges)
}

#[test]
fn a_limited_range_copies_no_keys_and_sees_exactly_the_earlier_writes() {
    simulate(1, &[], |servers| async move {
        let client = Client::to(1);
        assert_eq!(run(&client, vec![put(1), range(2)]).await?[0].0, 1);
        let sessions = servers.handle(1).state_machine().load().younger;
        assert!(sessions.values().all(|session| session.outcome.size == 0));

        // The transactions are applied in batches, so each is answered from a store with later writes.
        let transactions = (0..20).map(|round| {
            let middle = if round % 3 == 0 {
                delete(7)
            } else {
                put(round % 4)
            };
            let writes = [delete(8), delete((round + 1) % 4), middle];
            let requests = writes
                .into_iter()
                .flat_map(|write| [write, range(2), range(0)]);
            run(&client, requests.collect())
        });
        let ranges = try_join_all(transactions).await?.concat();
        assert_eq!(ranges.len(), 120);
        for pair in ranges.chunks(2) {
            assert_eq!(pair[0], pair[1]);
        }
        Ok(())
    });
}
