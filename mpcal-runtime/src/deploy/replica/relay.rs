//! The path from the handles of any front to the resources of the leader's run.
//!
//! Each resource that a handle can reach is a *port*, with the same name in all fronts and runs. The leader's front uses the
//! ports of its run directly. A follower has two connections to that run, called *lanes*, so that a large snapshot delays no
//! call. The relay adds no rule for fencing, because it passes on only output that the run has released.
//!
//! | module | job |
//! | --- | --- |
//! | `wire` | the messages |
//! | `connection`, `session` | the follower's and the leader's end of a lane |
//! | `calls` | requests that wait for their replies |
//! | `queues` | requests and replies that no handle pairs |
//! | `reads`, `mirror` | queries and subscriptions |

mod calls;
mod connection;
mod mirror;
mod queues;
mod reads;
mod session;
mod wire;

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tracing::Instrument;

pub(in crate::deploy) use self::calls::relay_calls;
pub(super) use self::connection::{Connection, connect};
pub(in crate::deploy) use self::mirror::{Update, VariableCodec};
pub(super) use self::queues::ReplyInlets;
pub(in crate::deploy) use self::queues::{relay_replies, relay_requests};
pub(in crate::deploy) use self::reads::{Endpoint, relay_events};
use self::session::Request;
pub(super) use self::session::Session;
use super::run::Run;
use super::{Replica, State};
use crate::deploy::error::{Error, Result};
use crate::deploy::node::NodeCore;
use crate::host::{self, Boxed};

/// No variable has this name.
const CHANNEL: &str = "mpcal.relay";

/// A resource of a run that followers can use.
pub(super) trait Port: Any + Send + Sync {
    fn serve(self: Arc<Self>, request: Request) -> Boxed<()>;
}

pub(super) type Ports = BTreeMap<String, Arc<dyn Port>>;

/// A function that returns a task of a run's relay.
type RelayTask = Box<dyn FnOnce(Arc<Replica>, Arc<Run>) -> Boxed<()> + Send>;

/// The ports and tasks that the wiring of a run has added so far.
#[derive(Clone, Default)]
struct Registry(Arc<Mutex<(Ports, Vec<RelayTask>)>>);

impl Registry {
    /// Returns the registry of the run of `core`, or `None` unless the core belongs to a run.
    fn of(core: &NodeCore) -> Option<Self> {
        core.fence()?;
        core.root()
            .shared("the ports of the relay", || Ok::<_, Error>(Self::default()))
            .ok()
    }

    fn add_port(&self, name: String, port: Arc<dyn Port>) {
        self.0.lock().0.insert(name, port);
    }

    fn add_task(&self, task: RelayTask) {
        self.0.lock().1.push(task);
    }
}

/// Returns the name of the port of a process's `parameter`, or of the process itself if that is empty. Positions in the plan
/// may differ between versions.
fn port_name(core: &NodeCore, process: usize, parameter: &str) -> String {
    let process = &core.plan.processes[process];
    core.qualified(&format!("{}({}).{parameter}", process.name, process.id))
}

/// Opens the ports of `run`, which has started, to all fronts.
pub(super) fn open(replica: &Arc<Replica>, run: &Arc<Run>) -> Result<()> {
    let core = &run.core;
    let registry = Registry::of(core).ok_or_else(|| core.ended())?;
    reads::add_processes(&registry, core);
    let (ports, tasks) = std::mem::take(&mut *registry.0.lock());
    run.ports.get_or_init(|| ports);

    let server = session::serve(replica, run)?;
    let tasks = tasks
        .into_iter()
        .map(|task| task(replica.clone(), run.clone()));
    for task in tasks.chain([server]) {
        core.resources
            .lock()
            .background
            .spawn(host::task(task.in_current_span()));
    }
    Ok(())
}

/// Returns `true` unless a call that this replica has forwarded still waits for its reply.
pub(super) fn is_idle(replica: &Replica) -> bool {
    let connection = replica.state.lock().connections[Lane::Calls as usize].clone();
    connection.is_none_or(|connection| connection.is_idle())
}

#[derive(Clone, Copy)]
enum Lane {
    Calls,
    Reads,
}

enum Route {
    Here(Arc<Run>),
    Remote(Arc<Connection>),
}

impl Replica {
    /// Waits until a run can be reached. Returns `None` once the replica has ended.
    async fn route(&self, lane: Lane) -> Option<Route> {
        let find = |state: &State| {
            if state.has_ended {
                return Some(None);
            }
            let here = state
                .run
                .clone()
                .filter(|run| run.is_serving())
                .map(Route::Here);
            here.or_else(|| state.connections[lane as usize].clone().map(Route::Remote))
                .map(Some)
        };
        self.wait_for(find).await
    }
}
