//! A node: binds the model's `Shopper` archetype to a replica of the cart.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::deploy::{BindContext, Cluster};
use mpcal_runtime::resource::{AddWinsSet, Output, OutputReceiver, Replica};
use mpcal_runtime::value::{Set, Str};

use crate::model::{self, AddWins, Constants, Deployment, Screen};

/// Implements the model's `AddWins` mapping macro with a CRDT replica. The replica merges its peers' updates in the
/// background. The model represents that merging by a separate process, named `hearing`.
impl AddWins for Replica<AddWinsSet<Str>> {}

/// The user sees the cart through an output channel. With a write-ahead log, a cart is shown only after it is durable.
impl Screen for Output<Set<Str>> {}

/// The receiver of the carts that a node shows.
pub type Carts = OutputReceiver<Set<Str>>;

/// The time after which an unacknowledged update is resent. New updates are sent immediately.
const RETRY: Duration = Duration::from_millis(50);

/// Returns the address of node `id`, given that node 1 uses port `first`.
pub fn address(first: u16, id: i64) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, first + (id - 1) as u16))
}

/// Returns the definition of `nodes` nodes, whose carts survive a crash.
pub fn deployment(nodes: i64) -> Deployment {
    model::deployment()
        .constants(Constants::for_production(nodes))
        .bind_cart(|shopper| shopper.durable_replica::<AddWinsSet<Str>>("cart"))
        .bind_screen(BindContext::output::<Set<Str>>)
}

/// Describes the nodes of `deployment` on 127.0.0.1.
pub fn cluster(deployment: &Deployment, base_port: u16) -> Result<Cluster<Constants>> {
    let cluster = deployment.loopback(base_port)?.name_nodes("node");
    Ok(cluster
        .resource("cart", |cart| cart.timeout = Some(RETRY))
        .resource("wish", |queue| queue.capacity = Some(64))
        .resource("screen", |queue| queue.capacity = Some(64)))
}
