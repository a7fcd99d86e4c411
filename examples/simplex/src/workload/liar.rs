//! The Byzantine node. It sends garbage, forges proposals, casts conflicting votes, and proposes conflicting blocks
//! when it leads.

use anyhow::Result;
use loopback::liar::Liar;
use mpcal_runtime::deploy::{Cluster, Keyring};
use mpcal_runtime::value::Str;

use crate::model::{Block, Constants, FINAL, PROPOSAL, SKIP, VOTE};
use crate::node::Topic;

/// Runs the Byzantine node `id` until the future is dropped.
pub async fn run(cluster: Cluster<Constants>, keys: Keyring<i64>, id: i64) -> Result<()> {
    let constants = &cluster.constants;
    let lie = Str::from("lies");
    let mut liar: Liar<Topic, Block> =
        Liar::open(id, &cluster.nodes, &keys, constants.production_identity()).await?;
    liar.send_garbage().await;
    loop {
        let statement = liar.receive().await?;
        let (kind, slot) = statement.topic.clone();
        let block = statement.value.clone();
        if kind != PROPOSAL {
            continue;
        }
        liar.forge(
            &statement,
            Block {
                value: "forged".into(),
                ..block.clone()
            },
        )
        .await?;
        cast_conflicting_votes(&mut liar, slot, &[Some(block.clone()), None]).await?;
        if slot < constants.num_slots
            && constants.leader(slot + 1)? == id
            && liar.random.u8(..4) > 0
        {
            // This node leads the next slot. Three times out of four it proposes two conflicting blocks: one extends
            // the current slot's block, and the other omits it.
            let blocks = [slot, block.parent].map(|parent| {
                Some(Block {
                    parent,
                    value: lie.clone(),
                })
            });
            liar.equivocate(&(PROPOSAL, slot + 1), &blocks).await?;
            cast_conflicting_votes(&mut liar, slot + 1, &blocks).await?;
        }
    }
}

/// Casts conflicting votes for the log slot `slot`: a vote for each of `blocks`, a vote to skip the slot, and a vote to
/// finalize each of `blocks`.
async fn cast_conflicting_votes(
    liar: &mut Liar<Topic, Block>,
    slot: i64,
    blocks: &[Option<Block>],
) -> Result<()> {
    liar.equivocate(&(VOTE, slot), blocks).await?;
    liar.equivocate(
        &(SKIP, slot),
        &[
            Some(Block {
                parent: 0,
                value: "".into(),
            }),
            None,
        ],
    )
    .await?;
    liar.equivocate(&(FINAL, slot), blocks).await
}
