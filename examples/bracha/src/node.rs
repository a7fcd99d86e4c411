//! The honest nodes, each of which runs one instance of the model's `Node` archetype for each broadcast.

use std::time::Duration;

use mpcal_runtime::deploy::{BoxError, Cluster, Keyring, NodeHandle, Result};
use mpcal_runtime::resource::{OutputReceiver, Signed};
use mpcal_runtime::value::{Set, Str};
use tokio::time::sleep;

use crate::model::{self, Constants, Deployment, ECHO, INITIAL, MemberHandle, READY, SignedLink};

/// The number of nodes.
pub const NODES: i64 = 4;

/// The topic of a signed message: the number of its broadcast, and its kind (initial, echo or ready).
pub type Topic = (i64, Str);

/// Implements the model's `SignedLink` mapping macro. Signatures cannot be forged, so a Byzantine node cannot send a
/// message in an honest node's name.
impl SignedLink for Signed<i64, Topic, Str> {}

/// Returns the value that an honest sender submits for `broadcast`.
pub fn value(broadcast: i64) -> Str {
    Str::from(format!("news {broadcast}"))
}

/// Returns all topics: each combination of a broadcast and a message kind.
pub fn topics(constants: &Constants) -> impl Iterator<Item = Topic> + use<> {
    (1..=constants.num_broadcasts)
        .flat_map(|broadcast| [INITIAL, ECHO, READY].map(|kind| (broadcast, kind)))
}

/// Describes the nodes on 127.0.0.1.
pub fn cluster(broadcasts: i64, base_port: u16) -> Cluster<Constants> {
    let constants = Constants::for_production(NODES, broadcasts, Set::new());
    loopback::liar::cluster(constants, base_port, NODES, NODES * broadcasts)
}

/// Returns the definition of an honest node.
pub fn deployment(keys: Keyring<i64>) -> Deployment {
    model::deployment()
        .bind_said(move |member| member.signed(&keys, topics(member.constants())))
        .unpair_wish()
}

/// Submits the value of each broadcast to `node`, which uses it if it is the sender. Waits for `pause` after each.
pub async fn submit(node: NodeHandle<Constants>, pause: Duration) -> Result<(), BoxError> {
    for (broadcast, member) in (1..).zip(node.processes::<MemberHandle>()) {
        member.wish_sender()?.send(value(broadcast)).await;
        if !pause.is_zero() {
            sleep(pause).await;
        }
    }
    Ok(())
}

/// Returns, for each broadcast, the receiver of the value that `node` delivers.
pub fn deliveries(node: &NodeHandle<Constants>) -> Result<Vec<OutputReceiver<Str>>> {
    node.processes()
        .iter()
        .map(MemberHandle::delivered)
        .collect()
}
