//! The generated order store. Its arguments are those of any generated node.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::deploy::NodeHandle;
use mpcal_runtime::standard::ClientHandle;

use self::model::{Constants, FrontHandle, Orders, Reply, Request};
use crate::server::{self, Role, Store};
use crate::{Order, Result};

mod model {
    mpcal_runtime::include_model!("orders");
}

/// The limit of a call, as in the tutorial.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

pub fn main() -> ExitCode {
    model::deployment()
        .replicate(mpcal_raft::replication())
        .serve(serve)
        .main()
}

async fn serve(node: NodeHandle<Constants>) -> Result<()> {
    let address = node.setting("http")?;
    let front = node.processes::<FrontHandle>().pop();
    let client = front
        .map(|front| front.requests())
        .transpose()?
        .map(Arc::new);
    server::serve(address, Generated { node, client }).await
}

#[derive(Clone)]
struct Generated {
    node: NodeHandle<Constants>,
    /// `None` if the node has only the process `store`.
    client: Option<Arc<ClientHandle<Request, Reply>>>,
}

impl Generated {
    async fn call(&self, request: Request) -> Result<Option<Order>> {
        let client = self.client.as_ref().ok_or("this node has no front")?;
        let reply = client.call(request, CALL_TIMEOUT).await?;
        Ok(reply.order.as_deref().cloned())
    }
}

impl Store for Generated {
    async fn put(&self, key: &str, order: Order) -> Result<Option<Order>> {
        let request = Request::Put {
            id: key.into(),
            order: Orders::new(order),
            request_id: 0,
        };
        self.call(request).await
    }

    async fn get(&self, key: &str) -> Result<Option<Order>> {
        let request = Request::Get {
            id: key.into(),
            request_id: 0,
        };
        self.call(request).await
    }

    fn role(&self) -> Role {
        match (self.node.is_ready(), self.node.is_leader()) {
            (false, _) => Role::NotReady,
            (true, true) => Role::Leader,
            (true, false) => Role::Follower,
        }
    }
}
