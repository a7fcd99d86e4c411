//! The start of a replica: its front, with the program's services, and then its supervisor.

use std::sync::Arc;

use tokio::sync::Notify;
use tracing::Instrument;

use super::directory::{Directory, ReplicaIdentity, Stage};
use super::profile::Profile;
use super::run::Launcher;
use super::supervisor::Supervisor;
use super::{Replica, State, status};
use crate::deploy::cluster::{AnyCluster, Seat};
use crate::deploy::definition::Definition;
use crate::deploy::error::{Error, Result};
use crate::deploy::node::{NodeCore, NodeResources};
use crate::deploy::plan::Plan;
use crate::deploy::running::Tasks;
use crate::deploy::startup::Startup;
use crate::deploy::wiring::{Console, Launches, Mode, NodeWiring, Start};
use crate::deploy::{Replication, backup, inquiry};
use crate::exec::node::Node;
use crate::host::{self, Channels, Listener};
use crate::resource::MailboxConfig;
use crate::wal::replicated::LogStore;

impl Startup<'_> {
    /// Starts the replica at `seat` of `cluster`. It does not wait for the other replicas.
    pub(in crate::deploy) fn start_replica(
        &self,
        cluster: &AnyCluster,
        seat: Seat,
        listener: Listener,
        replication: &Replication,
    ) -> Result<Tasks> {
        let endpoint = cluster.nodes[seat.node].endpoint(seat.replica);
        if !cluster.settings.mailboxes.is_protected_or_waived() && !host::is_isolated() {
            return Err(Error::new(format!(
                "the replica `{}` cannot start without credentials, because any local user could read and change its \
                 data through its port: {}",
                endpoint.name,
                MailboxConfig::REMEDY_IN_FILE
            )));
        }

        let mut cluster = cluster.clone();
        cluster.nodes[seat.node] = cluster.nodes[seat.node].as_seen_by(seat.replica);
        let replica = Arc::new(Replica {
            name: endpoint.name,
            address: endpoint.address,
            version: Default::default(),
            decoders: Default::default(),
            reply_inlets: Default::default(),
            state: Default::default(),
            changed: Notify::new(),
        });

        let listening = listener.local_addr()?;
        let port = Channels::of_replica(listener);
        let node = Node::new();
        let front = Arc::new(NodeCore {
            replica: Some(replica.clone()),
            ..self.core(&cluster, seat.node, &node, NodeResources::new(port.clone()))?
        });
        let mut tasks = Tasks::new(front.clone(), node);

        backup::check_restore_finished(&front)?;
        let directory = Directory::new(&front, &replica.address);
        let identity = directory.open()?;
        if cluster.settings.is_new && identity.stage != Stage::Empty {
            return Err(Error::new(format!(
                "the replica `{}` is not new, because it has run on {}: start it without `--new`",
                replica.name,
                directory.path.display()
            )));
        }

        front.create_embedded();
        front.create_shards()?;
        let mut launches = Launches::default();
        wire(self.definition, &front, &mut launches, self.console)?;
        front.open_shards(&mut |shard| wire(self.definition, shard, &mut launches, None))?;
        replica
            .version
            .add_value(&(cluster.settings.shards, cluster.settings.log.schema));
        *replica.state.lock() = first_state(&replica, &front, &identity);

        status::add_inspector(&replica, &front);
        front.watch_health(listening);
        inquiry::serve(&front)?;
        (self.on_open)(&front);

        let supervisor = Supervisor {
            store: LogStore::new(directory.path.join("log")),
            launcher: Launcher {
                definition: Arc::new(self.definition.clone()),
                front: front.clone(),
                port,
                listening,
                has_console: self.console.is_some(),
                is_new_cluster: self.is_new_cluster,
            },
            replica,
            directory,
            start_group: replication.start,
        };
        tasks
            .replica
            .spawn(host::task(supervisor.run(identity).in_current_span()));
        tasks.spawn_services(launches.services);
        front.health.mark_started();
        Ok(tasks)
    }
}

/// Opens the resources that the services of `front` use, and adds those services to `launches`.
fn wire(
    definition: &Definition,
    front: &Arc<NodeCore>,
    launches: &mut Launches,
    console: Option<&Console>,
) -> Result<()> {
    for (core, model) in front.embedded().iter().zip(&front.plan.embedded) {
        wire(&model.definition, core, launches, None)?;
    }
    if let Some(replica) = front.replica.as_ref().filter(|_| front.shard == 0) {
        replica.version.add_value(&front.identity);
    }

    let mut plan = Plan {
        constants: front.plan.constants.clone(),
        ..Plan::default()
    };
    plan.choices.given = front.plan.choices.given.clone();
    let served = definition.served();
    let mut wiring = NodeWiring::new(Mode::Survey(&mut plan), &definition.bindings);
    wiring.front = Some(Start {
        core: front,
        spawns: &mut launches.spawns,
        console: console.zip(served.as_deref()),
    });
    (definition.model.wire)(&front.cluster.constants, &mut wiring)?;

    definition.add_services(front, launches);
    Ok(())
}

fn first_state(replica: &Replica, front: &NodeCore, identity: &ReplicaIdentity) -> State {
    let settings = &front.cluster.settings;
    let own = Profile {
        node: (front.model.to_owned(), front.spec().name.clone()),
        id: identity.id,
        stage: identity.stage,
        has_data: identity.stage != Stage::Empty,
        version: replica.version.hash(),
        listed: listed_replicas(front),
        set_aside: settings.set_aside.clone(),
        accept_loss: settings.accept_loss.clone(),
        accept_change: settings.accept_change.clone(),
        is_new: settings.is_new,
        ..Profile::default()
    };
    State {
        own,
        recovery_id: identity.recovery_id.clone(),
        ..State::default()
    }
}

/// Returns the addresses of the node's replicas, as of the last reload.
pub(super) fn listed_replicas(front: &NodeCore) -> Vec<String> {
    let nodes = front.health.nodes.lock();
    let own = nodes.iter().filter(|node| node.name == front.spec().name);
    own.flat_map(|node| node.address.replicas())
        .map(ToString::to_string)
        .collect()
}
