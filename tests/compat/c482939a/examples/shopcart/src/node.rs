//! A node: binds the model's `Shopper` archetype to a replica of the cart, and to standard input and output.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use anyhow::{bail, Result};
use loopback::read_commands;
use mpcal_runtime::deploy::{BindContext, BoxError, Cluster};
use mpcal_runtime::resource::{AddWinsSet, Output, OutputReceiver, Replica};
use mpcal_runtime::value::{Set, Str};

use crate::arguments::Arguments;
use crate::model::{
    self, AddWins, Change, ChangeKind, Constants, Deployment, Screen, ShopperHandle,
};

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

/// Runs node `id` until it is stopped or killed, recovering its cart from its write-ahead log in `data`.
///
/// If `through` is given, the node reaches its peers through proxies, the first of which listens on that port.
pub async fn run(arguments: &Arguments, data: &Path, id: i64, through: Option<u16>) -> Result<()> {
    let deployment = deployment(arguments.nodes)
        .serve_shopper(change)
        .serve_shopper(show);
    let mut cluster = cluster(&deployment, through.unwrap_or(arguments.base_port))?.data(data);
    cluster.nodes[id as usize - 1].address = address(arguments.base_port, id).into();
    match deployment.launch(&cluster, Some(id)).await {
        Err(error) if error.is_port_unavailable() => bail!("{error}, see --base-port"),
        launched => launched?.run().await?,
    };
    Ok(())
}

/// Submits the `put` and `drop` commands from standard input.
async fn change(shopper: ShopperHandle) -> Result<(), BoxError> {
    let mut commands = read_commands("`put ITEM` or `drop ITEM`", |words| {
        let (kind, item) = match *words {
            ["put", item] => (ChangeKind::Put, item),
            ["drop", item] => (ChangeKind::Drop, item),
            _ => return None,
        };
        Some(Change {
            item: item.into(),
            kind,
        })
    });
    while let Some(wish) = commands.recv().await {
        shopper.wish()?.send(wish).await;
    }
    Ok(())
}

/// Prints the cart whenever it changes.
async fn show(shopper: ShopperHandle) -> Result<(), BoxError> {
    let seen: Carts = shopper.handle("screen")?;
    loop {
        let cart = seen.receive().await;
        let items: Vec<_> = cart.iter().map(Str::as_str).collect();
        println!("cart: {}", items.join(" "));
    }
}
