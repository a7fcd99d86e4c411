//! The Byzantine node. Depending on the broadcast, it stays silent, sends garbage, or sends conflicting values to
//! different peers. It also forges and replays the signed messages that it receives.

use anyhow::Result;
use loopback::liar::Liar;
use mpcal_runtime::deploy::{Cluster, Keyring};
use mpcal_runtime::value::Str;

use crate::model::Constants;
use crate::node::{Topic, topics, value};

/// Runs the Byzantine node `id` until the future is dropped.
pub async fn run(cluster: Cluster<Constants>, keys: Keyring<i64>, id: i64) -> Result<()> {
    let mut liar: Liar<Topic, Str> = Liar::open(
        id,
        &cluster.nodes,
        &keys,
        cluster.constants.production_identity(),
    )
    .await?;
    for topic in topics(&cluster.constants) {
        match topic.0 / 4 % 4 {
            0 => {} // Stay silent.
            1 => liar.send_garbage().await,
            _ => {
                liar.equivocate(&topic, &[Some(value(topic.0)), Some("lies".into())])
                    .await?
            }
        }
    }
    loop {
        let statement = liar.receive().await?;
        liar.forge(&statement, "forged".into()).await?;
    }
}
