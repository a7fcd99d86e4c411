//! A shopper's user interface on standard input and output.

use loopback::read_commands;
use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::value::Str;

use crate::model::{Request, RequestKind, ShopperHandle};
use crate::node::Carts;

/// Submits the `put` and `drop` commands from standard input.
pub async fn change(shopper: ShopperHandle) -> Result<(), BoxError> {
    let mut commands = read_commands("`put ITEM` or `drop ITEM`", |words| {
        let (kind, item) = match *words {
            ["put", item] => (RequestKind::Put, item),
            ["drop", item] => (RequestKind::Drop, item),
            _ => return None,
        };
        Some(Request {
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
pub async fn show(shopper: ShopperHandle) -> Result<(), BoxError> {
    let seen: Carts = shopper.handle("screen")?;
    loop {
        let cart = seen.receive().await;
        let items: Vec<_> = cart.iter().map(Str::as_str).collect();
        println!("cart: {}", items.join(" "));
    }
}
