//! A desk at which visitors sign the petition. Each desk runs two archetypes: `Desk` from the outer model (the
//! petition), and `Replica` from the inner model (the replicated set that stores the signatures).

use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::deploy::{BindContext, Cluster};
use mpcal_runtime::resource::Delivery::Relaxed;
use mpcal_runtime::resource::{Each, Input, Mailboxes, Nested, Output, Protocol};
use mpcal_runtime::value::{Set, Str};

use crate::growset::{
    self, Answers, AnswersRecord, Broadcast, News, ReplicaHandle, Request, RequestKind, Requests,
};
use crate::petition::{self, DeskHandle, GrowOnlySet};

/// Implements the `GrowOnlySet` mapping macro, which specifies the petition's set of signatures. The implementation
/// runs a second model: the replicated set in `growset.tla`.
impl GrowOnlySet for Nested<AsSet> {}

/// The adapter between the petition and the nested model that stores its signatures. It turns each read or write of the
/// signature set into a request to the nested model.
pub struct AsSet;

impl Protocol for AsSet {
    type Index = i64;
    type Content = Set<Str>;
    type Request = Request;
    type Answer = AnswersRecord;

    fn read(&self, number: i64, _: &i64) -> Request {
        Request {
            kind: RequestKind::Read,
            number,
            elements: Set::new(),
        }
    }

    fn write(&self, number: i64, _: &i64, elements: Set<Str>) -> Request {
        Request {
            kind: RequestKind::Add,
            number,
            elements,
        }
    }

    fn answer(&self, AnswersRecord { number, elements }: AnswersRecord) -> Option<(i64, Set<Str>)> {
        Some((number, elements))
    }

    /// Returns the function that combines writes to the set. It is set union, because a write adds elements instead of
    /// replacing the set.
    fn merge(&self) -> Option<fn(Set<Str>, &Set<Str>) -> Set<Str>> {
        Some(|before, added| before.union(added))
    }
}

impl Requests for Input<Request> {}
impl Answers for Output<AnswersRecord> {}

/// Relaxed mailboxes may lose messages. That is harmless, because a replica periodically resends its whole set.
impl News for Mailboxes<i64, Set<Str>> {}
impl Broadcast for Each<Mailboxes<i64, Set<Str>>> {}

pub const DESKS: i64 = 3;

/// The interval at which a replica sends its set to its peers.
pub const PERIOD: Duration = Duration::from_millis(100);

/// The time limit for one signature. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Returns the nodes of a set with `count` replicas.
pub fn replicas(count: i64) -> growset::Deployment {
    growset::deployment()
        .constants(growset::Constants::for_production(count))
        .stored_as("Replica(_)", "signatures")
        .bind_news(|replica| Ok(replica.mailboxes(Relaxed)?))
        .bind_others(|replica| Ok(Each(replica.mailboxes(Relaxed)?)))
        .bind_requests(BindContext::input)
        .bind_answers(BindContext::output)
}

/// Returns the resource that accesses the set through `replica`.
pub fn signatures(replica: &ReplicaHandle) -> Result<Nested<AsSet>> {
    Ok(Nested::new(
        AsSet,
        replica.handle("requests")?,
        replica.handle("answers")?,
        8,
    ))
}

/// Returns the desks, each with its replica of the set.
pub fn deployment() -> petition::Deployment {
    petition::deployment()
        .constants(petition::Constants::for_production(DESKS))
        .embed(|petition| replicas(petition.num_desks))
        .bind_signatures(|desk| Ok(signatures(&desk.embedded()?)?))
}

/// Returns the desks and their layout on the ports from `base_port`.
pub fn describe(base_port: u16) -> Result<(petition::Deployment, Cluster<petition::Constants>)> {
    let deployment = deployment();
    let cluster = deployment.loopback(base_port)?.timer("tick", PERIOD);
    Ok((deployment, cluster))
}

/// Signs the petition as `name`, and returns the number of signatures that `desk` knows about.
pub async fn sign(desk: &DeskHandle, name: Str) -> Result<i64> {
    Ok(desk.visitor()?.call(name, TIMEOUT).await?)
}
