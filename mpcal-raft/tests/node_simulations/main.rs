//! Tests of replicated generated nodes in the simulator. `node_processes` has those with real processes.

mod fencing;
mod history;
mod operation;
mod registers;
mod schedules;
mod standby;

/// The tutorial's order.
#[derive(Debug, serde::Serialize, serde::Deserialize)]
pub struct Order {
    #[serde(deserialize_with = "standby::decode_and_count")]
    quantity: i64,
}

mod orders {
    mpcal_macros::mpcal!("../tests/benches/services/orders.tla");
}

mod register {
    mpcal_macros::mpcal!("tests/models/register.tla");
}
