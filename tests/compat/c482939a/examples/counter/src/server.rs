//! A server: binds the model's `Server` archetype to three CRDT replicas.

use std::time::Duration;

use mpcal_runtime::deploy::{BindContext, BoxError, Cluster, Result};
use mpcal_runtime::resource::{
    Crdt, GrowOnlyCounter, Input, InputSender, LastWriterWinsMap, Output, OutputReceiver,
    PnCounter, Replica,
};
use mpcal_runtime::value::{Function, Str};

use crate::model::{
    self, Change, Constants, Deployment, GrowOnly, LastWriterWins, Screen, Seen, ServerHandle,
    UpAndDown, Wish,
};

/// Implements the model's CRDT mapping macros with replicas. Each replica merges its peers' updates in the background.
/// The model represents that merging by a separate process, named `hearing`.
impl GrowOnly for Replica<GrowOnlyCounter> {}
impl UpAndDown for Replica<PnCounter> {}
impl LastWriterWins for Replica<LastWriterWinsMap<Str, Str>> {}

/// Users submit changes through an input channel and see the page through an output channel.
impl Wish for Input<Change> {}
impl Screen for Output<Seen> {}

/// The time after which an unacknowledged update is resent. New updates are sent immediately.
pub const RETRY: Duration = Duration::from_millis(50);

/// Returns the definition of `servers` servers. If `is_durable` is `true`, their replicas survive a crash.
pub fn deployment(servers: i64, is_durable: bool) -> Deployment {
    model::deployment()
        .constants(Constants::for_production(servers))
        .bind_looks(move |server| replica::<GrowOnlyCounter>(server, is_durable.then_some("looks")))
        .bind_votes(move |server| replica::<PnCounter>(server, is_durable.then_some("votes")))
        .bind_labels(move |server| {
            replica::<LastWriterWinsMap<Str, Str>>(server, is_durable.then_some("labels"))
        })
        .bind_wish(BindContext::input::<Change>)
        .bind_screen(BindContext::output::<Seen>)
}

/// Returns a replica that the log stores under `name`, or that is kept in memory if `name` is `None`.
fn replica<C: Crdt>(
    server: &BindContext<Constants, i64>,
    name: Option<&str>,
) -> Result<Replica<C>, BoxError> {
    name.map_or_else(|| server.replica(), |name| server.durable_replica(name))
}

/// Describes the servers of `deployment` on 127.0.0.1.
pub fn cluster(deployment: &Deployment, base_port: u16) -> Result<Cluster<Constants>> {
    let mut cluster = deployment.loopback(base_port)?;
    for crdt in ["looks", "votes", "labels"] {
        cluster = cluster.resource(crdt, |settings| settings.timeout = Some(RETRY));
    }
    for queue in ["wish", "screen"] {
        cluster = cluster.resource(queue, |settings| settings.capacity = Some(64));
    }
    Ok(cluster)
}

/// A user's handle to the page on one server.
pub struct Page {
    pub changes: InputSender<Change>,
    shown: OutputReceiver<Seen>,
    /// The most recently received state of the page.
    pub seen: Seen,
}

impl Page {
    /// Returns the page of `server`.
    pub fn new(server: &ServerHandle) -> Result<Self> {
        let seen = Seen {
            done: 0,
            looks: 0,
            votes: 0,
            labels: Function::new(),
        };
        Ok(Self {
            changes: server.handle("wish")?,
            shown: server.handle("screen")?,
            seen,
        })
    }

    /// Waits until the page changes and returns its new state.
    pub async fn next(&mut self) -> &Seen {
        self.seen = self.shown.receive().await;
        &self.seen
    }

    /// Waits until the page satisfies `condition`.
    pub async fn wait_for(&mut self, condition: impl Fn(&Seen) -> bool) {
        while !condition(&self.seen) {
            self.next().await;
        }
    }
}
