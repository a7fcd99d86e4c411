//! The tutorial's `Order`, before and after it gains a field. A process knows only the one of its [`Version`].

use serde::{Deserialize, Deserializer, Serialize};

use crate::program::{self, Version};

#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum Order {
    Old(OldOrder),
    New(NewOrder),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename = "Order")]
pub struct OldOrder {
    item: String,
    quantity: u32,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename = "Order")]
pub struct NewOrder {
    item: String,
    quantity: u32,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    express: bool,
}

impl<'de> Deserialize<'de> for Order {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match program::version().expect("only nodes read orders") {
            Version::Old => OldOrder::deserialize(deserializer).map(Self::Old),
            Version::New => NewOrder::deserialize(deserializer).map(Self::New),
        }
    }
}

/// Returns an order in JSON, exactly as a node prints it.
pub(crate) fn json(quantity: u64, is_express: bool) -> String {
    let express = if is_express { r#","express":true"# } else { "" };
    format!(r#"{{"item":"tea","quantity":{quantity}{express}}}"#)
}
