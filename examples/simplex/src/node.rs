//! The honest nodes, each of which runs the model's `Node` and `Reader` archetypes.

use std::time::Duration;

use mpcal_runtime::deploy::{BindContext, BoxError, Cluster, Keyring};
use mpcal_runtime::resource::{Certificates, Signed, Timer};
use mpcal_runtime::value::{Function, Set, Str};
use mpcal_runtime::{MappingMacro, Section, StepResult};

use crate::model::{
    self, Block, Certified, Constants, Deployment, FINAL, MemberHandle, PROPOSAL, Patience, SKIP,
    SignedLink, VOTE,
};

/// The number of nodes.
pub const NODES: i64 = 4;

/// The topic of a signed message: its kind (proposal, vote, skip or final), and the log slot that it is about.
pub type Topic = (Str, i64);

/// Implements the model's `SignedLink` mapping macro. Signatures cannot be forged, so a Byzantine node cannot send a
/// message in an honest node's name.
impl SignedLink for Signed<i64, Topic, Block> {}

/// The name under which the binding of `said` passes its certificates to the bindings of `certified`.
const CERTIFICATES: &str = "certificates";

/// A view of a node's certificates. The index is a kind of message and the first slot of interest.
#[derive(Clone)]
struct CertificatesFrom(Certificates<Str, i64, Block>);

impl MappingMacro for CertificatesFrom {
    type Index = Topic;
    type Read = Function<i64, Block>;
    type Write = Function<i64, Block>;

    fn read(&mut self, section: &mut Section, (kind, first): &Topic) -> StepResult<Self::Read> {
        Ok(self.0.read(section, kind)?.between(first, &i64::MAX))
    }

    fn write(
        &mut self,
        section: &mut Section,
        (kind, _): &Topic,
        value: Self::Write,
    ) -> StepResult<()> {
        self.0.write(section, kind, value)
    }
}

/// A certificate holds the signatures of a quorum, so every node can verify it.
impl Certified for CertificatesFrom {}

impl Patience for Timer {}

/// Describes the nodes on 127.0.0.1, with a log of `slots` slots. Every node also runs a reader of the log.
pub fn cluster(slots: i64, base_port: u16) -> Cluster<Constants> {
    loopback::liar::cluster(
        Constants::for_production(NODES, slots, Set::new(), NODES),
        base_port,
        NODES,
        2 * NODES,
    )
}

/// Returns the definition of an honest node, which votes to skip a slot after `slot_timeout`.
pub fn deployment(keys: Keyring<i64>, slot_timeout: Duration) -> Deployment {
    let open = move |member: &BindContext<Constants, i64>| {
        let constants = member.constants();
        let topics = (1..=constants.num_slots)
            .flat_map(|slot| [PROPOSAL, VOTE, SKIP, FINAL].map(|kind| (kind, slot)));
        let (signed, certificates) =
            member.certified(&keys, topics, constants.quorum()? as usize)?;
        member
            .node()
            .shared(CERTIFICATES, || Ok(CertificatesFrom(certificates)))?;
        Ok::<Signed<i64, Topic, Block>, BoxError>(signed)
    };
    model::deployment()
        .bind_said(open)
        .bind_certified(|process| {
            process.node().shared::<CertificatesFrom>(CERTIFICATES, || {
                Err("`said` must be bound first".into())
            })
        })
        .bind_late(move |_| Ok(Timer::new(slot_timeout).running()))
        .serve_member(submit)
}

/// Submits a value for every slot that `member` leads.
async fn submit(member: MemberHandle) -> Result<(), BoxError> {
    let values = member.wish()?;
    for turn in 1..=member.constants().num_slots / NODES + 1 {
        values
            .send(Str::from(format!("news {turn} of node {}", member.id())))
            .await;
    }
    Ok(())
}
