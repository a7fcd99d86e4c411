//! A front node that relays calls to stores, while a store is down, the front restarts, or a store returns to an old copy.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use mpcal_runtime::deploy::{Cluster, RunningNode, json};
use mpcal_runtime::host::{sleep, timeout};
use mpcal_runtime::resource::AnswerError;
use mpcal_runtime::standard::ClientHandle;
use mpcal_runtime::value::Data;

use self::model::{Constants, LossyRelayHandle, RelayHandle};
use crate::durable_replication::warnings_of;
use crate::operator::site::copy_volume;
use crate::wiring::alone;

mod model {
    mpcal_runtime::include_model!("relays");
}

const SECOND: Duration = Duration::from_secs(1);

/// The capacity of each link and of each queue of requests.
const CAPACITY: usize = 4;

/// The item that a store does not answer.
const UNANSWERED: i64 = 0;

type Node = RunningNode<Constants>;

/// Returns a cluster with all relays on the node `front`, and each store on a node such as `store-1`.
fn layout() -> Result<Cluster<Constants>> {
    let mut cluster = model::deployment().loopback(7000)?.name_nodes("store");
    cluster = cluster.colocate("front", 11_i64..=13);
    for name in ["inbox", "lossyInbox", "requests"] {
        cluster = cluster.resource(name, |settings| settings.capacity = Some(CAPACITY));
    }
    for node in &mut cluster.nodes {
        node.data = Some(node.name.clone().into());
    }
    Ok(cluster)
}

async fn start(cluster: &Cluster<Constants>, name: &str) -> Result<Node> {
    // The previous run releases its log in the background.
    sleep(SECOND).await;
    Ok(model::deployment()
        .start(&alone(cluster, name), name)
        .await?)
}

fn request<T: Data>(id: i64, store: i64, item: i64) -> T {
    let fields = serde_json::json!({ "requestId": id, "store": store, "item": item });
    json::from_value(&fields).unwrap()
}

/// Submits `request`, and returns the item of the reply.
async fn call<Request: Data, Reply: Data>(
    relay: &ClientHandle<Request, Reply>,
    request: Request,
) -> Result<i64, AnswerError> {
    let reply = relay.call(request, 10 * SECOND).await?;
    Ok(json::to_value(&reply)["item"].as_i64().unwrap())
}

/// Calls a `store` that is down, more often than the outbox and the queue of requests have room for.
async fn overfill<Request: Data, Reply: Data>(relay: &ClientHandle<Request, Reply>, store: i64) {
    for _ in 0..4 * CAPACITY {
        let outcome = call(relay, request(0, store, 1)).await;
        assert_eq!(outcome, Err(AnswerError::TimedOut));
    }
}

#[test]
fn a_full_outbox_holds_up_only_its_own_relay() {
    warnings_of(async {
        let cluster = layout()?;
        let front = start(&cluster, "front").await?;
        let _second_store = start(&cluster, "store-2").await?;
        let first = front.process::<RelayHandle>(11)?.requests()?;
        let second = front.process::<RelayHandle>(12)?.requests()?;
        assert_eq!(call(&first, request(0, 2, 2)).await, Ok(2));

        overfill(&first, 1).await;
        let held_up = call(&first, request(0, 2, 3)).await;
        assert_eq!(held_up, Err(AnswerError::TimedOut));
        assert_eq!(call(&second, request(0, 2, 4)).await, Ok(4));

        let _first_store = start(&cluster, "store-1").await?;
        assert_eq!(call(&first, request(0, 1, 5)).await, Ok(5));
        Ok(())
    });
}

#[test]
fn a_lossy_relay_serves_the_other_stores_while_one_is_down() {
    warnings_of(async {
        let cluster = layout()?;
        let front = start(&cluster, "front").await?;
        let _running_store = start(&cluster, "store-4").await?;
        let relay = front.process::<LossyRelayHandle>(13)?.requests()?;

        overfill(&relay, 3).await;
        assert_eq!(call(&relay, request(0, 4, 2)).await, Ok(2));

        let _late_store = start(&cluster, "store-3").await?;
        assert_eq!(call(&relay, request(0, 3, 1)).await, Ok(1));
        Ok(())
    });
}

/// Restarts the front while its request for item 1 is unanswered. Returns the reply to a call for item 2 with the same id.
async fn reply_after_restart(keeps_id: bool) -> Result<i64> {
    let ask = async |front: &Node, item| -> Result<i64> {
        let relay = front.process::<RelayHandle>(11)?.requests()?;
        let reply = match keeps_id {
            true => relay.call_with_id(request(7, 1, item), 10 * SECOND).await?,
            false => relay.call(request(7, 1, item), 10 * SECOND).await?,
        };
        let reply = json::to_value(&reply);
        assert_eq!(reply["requestId"], 7);
        Ok(reply["item"].as_i64().unwrap())
    };

    let cluster = layout()?;
    let front = start(&cluster, "front").await?;
    let unanswered = ask(&front, 1).await.unwrap_err();
    assert_eq!(unanswered.downcast_ref(), Some(&AnswerError::TimedOut));
    drop(front);

    let front = start(&cluster, "front").await?;
    let (reply, store) = tokio::join!(ask(&front, 2), start(&cluster, "store-1"));
    store?;
    reply
}

#[test]
fn a_reused_id_gets_no_reply_from_before_a_restart() {
    warnings_of(async {
        assert_eq!(reply_after_restart(false).await?, 2);
        Ok(())
    });
}

#[test]
fn a_kept_id_names_the_same_request_after_a_restart() {
    warnings_of(async {
        assert_eq!(reply_after_restart(true).await?, 1);
        Ok(())
    });
}

/// Returns a copy of the first store's volume that lacks an acknowledged message. The front has logged that
/// acknowledgement, but has crashed before it stored the position of the store's log.
async fn unrecorded_copy(cluster: &Cluster<Constants>) -> Result<PathBuf> {
    let front = start(cluster, "front").await?;
    let _store = start(cluster, "store-1").await?;
    let relay = front.process::<RelayHandle>(11)?.requests()?;
    call(&relay, request(0, 1, 1)).await?;
    sleep(SECOND).await;

    // The front stores the position that follows the first message, and then none for a quarter of a second. It logs
    // each acknowledgement with its next message. A reply would reveal the copy, whose outbox would lack it.
    let notify = || async {
        relay.send(request(0, 1, UNANSWERED)).await;
        sleep(Duration::from_millis(50)).await;
    };
    let copy = PathBuf::from("copy");
    notify().await;
    copy_volume(Path::new("store-1"), &copy)?;
    notify().await;
    notify().await;
    Ok(copy)
}

fn mount(cluster: &mut Cluster<Constants>, volume: &Path) {
    let store = cluster.nodes.iter_mut().find(|node| node.name == "store-1");
    store.unwrap().data = Some(volume.to_owned());
}

#[test]
fn a_receiver_stops_if_only_an_acknowledgement_reveals_its_old_copy() {
    for finds_latest_volume in [false, true] {
        warnings_of(async {
            let mut cluster = layout()?;
            let copy = unrecorded_copy(&cluster).await?;
            mount(&mut cluster, &copy);

            let front = start(&cluster, "front").await?;
            let mut store = start(&cluster, "store-1").await?;
            let ended = timeout(60 * SECOND, store.join()).await;
            let failure = ended.context("the store keeps running")?.unwrap_err();
            let failure = failure.to_string();
            assert!(failure.contains("has an old copy"), "{failure}");
            assert!(failure.contains("acknowledge message 3"), "{failure}");
            drop(store);

            // The evidence outlasts a restart. The latest volume lacks the run on the copy, so it is refused too.
            if finds_latest_volume {
                mount(&mut cluster, Path::new("store-1"));
            }
            let refusal = start(&cluster, "store-1").await.err();
            let refusal = refusal.context("the store starts")?.to_string();
            let (_, advice) = refusal.split_once("--accept-loss ").context("no advice")?;
            cluster.settings.accept_loss.push(advice[..16].to_owned());

            let _store = start(&cluster, "store-1").await?;
            let relay = front.process::<RelayHandle>(11)?.requests()?;
            assert_eq!(call(&relay, request(0, 1, 2)).await, Ok(2));
            Ok(())
        });
    }
}
