//! The honest nodes, each of which runs the model's `Node` and `Reader` archetypes.

use std::time::Duration;

use mpcal_runtime::deploy::{BindContext, BoxError, Cluster, Keyring};
use mpcal_runtime::resource::{Certificates, Signed, Timer};
use mpcal_runtime::value::{Set, Str};

use crate::model::{
    self, Block, Certified, Constants, Deployment, MemberHandle, Patience, SignedLink, FINAL, PROPOSAL, SKIP, VOTE,
};

/// The number of nodes.
pub const NODES: i64 = 4;

/// The topic of a signed message: its kind (proposal, vote, skip or final), and the log slot that it is about.
pub type Topic = (Str, i64);

/// Implements the model's `SignedLink` mapping macro. Signatures cannot be forged, so a Byzantine node cannot send a
/// message in an honest node's name.
impl SignedLink for Signed<i64, Topic, Block> {}

/// A certificate holds the signatures of a quorum, so every node can verify it.
impl Certified for Certificates<Str, i64, Block> {}

impl Patience for Timer {}

/// The time after which a node votes to skip a slot. It allows for three message delays on a busy machine.
const SLOT_TIMEOUT: Duration = Duration::from_millis(100);

/// Describes the nodes on 127.0.0.1, with a log of `slots` slots. Every node also runs a reader of the log.
pub fn cluster(slots: i64, base_port: u16) -> Cluster<Constants> {
    loopback::liar::cluster(Constants::for_production(NODES, slots, Set::new(), NODES), base_port, NODES, 2 * NODES)
}

/// Returns the definition of an honest node.
pub fn deployment(keys: Keyring<i64>) -> Deployment {
    let open = move |process: &BindContext<Constants, i64>| {
        let constants = process.constants();
        let topics = (1..=constants.num_slots).flat_map(|slot| [PROPOSAL, VOTE, SKIP, FINAL].map(|kind| (kind, slot)));
        process.certified::<_, _, _, Block>(&keys, topics, constants.quorum()? as usize)
    };
    let open_again = open.clone();
    model::deployment()
        .bind_said(move |member| Ok(open(member)?.0))
        .bind_certified(move |process| Ok(open_again(process)?.1))
        .bind_late(|_| Ok(Timer::new(SLOT_TIMEOUT).running()))
        .serve_member(submit)
}

/// Submits a value for every slot that `member` leads.
async fn submit(member: MemberHandle) -> Result<(), BoxError> {
    let values = member.wish()?;
    for turn in 1..=member.constants().num_slots / NODES + 1 {
        values.send(Str::from(format!("news {turn} of node {}", member.id()))).await;
    }
    Ok(())
}
