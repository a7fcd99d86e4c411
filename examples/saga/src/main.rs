//! The workflow engine: one node, which serves an HTTP API and calls the payment service. The cluster file can replicate it.

mod api;
mod client;

use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::{Arc, OnceLock};

use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::deploy::json::Json;

use self::client::JsonClient;
use self::model::{CoordinatorHandle, Order};

mod model {
    mpcal_runtime::include_model!("saga");
}

/// The client of the payment service. Its address is a setting of the node, which is read before the first step.
type Payments = Arc<OnceLock<JsonClient>>;

fn main() -> ExitCode {
    let payments = Payments::default();
    let called = payments.clone();

    model::deployment()
        .replicate(mpcal_raft::replication())
        .call_service(move |order| send(called.clone(), order))
        .serve_coordinator(move |coordinator| {
            let connected = connect(&payments, &coordinator);
            async move {
                connected?;
                api::serve(coordinator).await
            }
        })
        .main()
}

fn connect(payments: &Payments, coordinator: &CoordinatorHandle) -> Result<(), BoxError> {
    let address: SocketAddr = coordinator.node().setting("payments")?;
    payments.get_or_init(|| JsonClient::new(address));
    Ok(())
}

/// Sends one order to the payment service, and returns `true` if the service accepts it.
async fn send(payments: Payments, order: Order) -> Result<bool, BoxError> {
    let client = payments.get().ok_or("the payment service has no address")?;
    client.post("/orders", &Json(order)).await
}
