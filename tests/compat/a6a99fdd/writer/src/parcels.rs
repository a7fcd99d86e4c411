//! A generated node that stores opaque values.

use std::collections::HashMap;
use std::path::Path;
use std::time::Duration;

use mpcal_runtime::deploy::BoxError;
use serde::{Deserialize, Serialize};

use self::model::{ClerkHandle, Parcels};

pub mod model {
    mpcal_runtime::include_model!("parcels");
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Parcel {
    label: Label,
    contents: Contents,
    insured: Option<u128>,
    weights: HashMap<String, f64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Label {
    Number(u8),
    Text(String),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Contents {
    Empty,
    Letter { pages: Vec<u8> },
    Pair(i64, char),
}

/// Returns the parcel with this number. Its map has `number * number` entries, so their order varies from 2 onwards.
pub fn parcel(number: u8) -> Parcel {
    let contents = [Contents::Empty, Contents::Letter { pages: vec![number, 255] }, Contents::Pair(-1, 'é')];
    Parcel {
        label: if number == 1 { Label::Text("fragile".to_owned()) } else { Label::Number(number) },
        contents: contents[usize::from(number % 3)].clone(),
        insured: (number > 0).then_some(u128::from(number) << 70),
        weights: (0..number * number).map(|item| (format!("item {item}"), f64::from(item) / 4.0)).collect(),
    }
}

/// Delivers a parcel to the node in `data`. Returns how often it has arrived, and all distinct parcels in order.
pub async fn deliver(data: &Path, number: u8) -> Result<(i64, Vec<Parcel>), BoxError> {
    let deployment = model::deployment();
    let running = deployment.start_all(&deployment.loopback(0)?.data(data)).await?;
    let arrivals = running.process::<ClerkHandle>(0)?.arrivals()?;

    let receipt = arrivals.call(Parcels::try_new(parcel(number))?, Duration::from_secs(60)).await?;
    running.shut_down().await?;
    Ok((receipt.visits, receipt.shelf.iter().map(|stored| Parcel::clone(stored)).collect()))
}
