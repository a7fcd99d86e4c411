//! Rust types that the models in `models` refer to.

use serde::{Deserialize, Serialize};

/// The Rust type of the set `Orders` in `vault.tla`.
#[derive(Debug, Serialize, Deserialize)]
pub struct Order {
    /// The name of the product.
    pub item: String,
    /// The price, of a type that has neither `Eq` nor `Hash`.
    pub price: f64,
}
