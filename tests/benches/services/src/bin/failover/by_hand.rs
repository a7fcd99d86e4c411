//! The order store as a hand-written state machine. Its arguments are `ID HTTP_ADDRESS FOUNDER_ADDRESS...`, with ids from 1.

use std::collections::HashMap;

use mpcal_raft::{Config, Replica, StateMachine};
use serde::{Deserialize, Serialize};

use crate::server::{self, Role, Store};
use crate::{Order, Result};

#[derive(Default, Serialize, Deserialize)]
struct Orders(HashMap<String, Order>);

impl StateMachine for Orders {
    type Command = (String, Order);
    type Output = Order;

    fn apply(&mut self, (key, order): (String, Order)) -> Order {
        self.0.entry(key).or_insert(order).clone()
    }
}

#[tokio::main]
pub async fn main() -> Result<()> {
    let arguments = Vec::from_iter(std::env::args());
    let [_, id, http, founders @ ..] = &arguments[..] else {
        return Err("expected an id and addresses".into());
    };

    let config = Config::member(id.parse()?, format!("data/{id}"), (1..).zip(founders));
    let replica = Replica::<Orders>::start(config).await?;
    server::serve(http.parse()?, replica).await
}

impl Store for Replica<Orders> {
    async fn put(&self, key: &str, order: Order) -> Result<Option<Order>> {
        Ok(Some(self.propose((key.to_owned(), order)).await?))
    }

    async fn get(&self, key: &str) -> Result<Option<Order>> {
        Ok(self.read(|orders| orders.0.get(key).cloned()).await?)
    }

    fn role(&self) -> Role {
        let status = self.status();
        match status.leader {
            None => Role::NotReady,
            Some(leader) if leader == status.id => Role::Leader,
            Some(_) => Role::Follower,
        }
    }
}
