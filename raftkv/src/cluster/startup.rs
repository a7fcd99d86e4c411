//! Server startup: binds the parameters of the model's `Server` archetype to sockets, durable storage and timers.

use std::future::Future;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use mpcal_raft::parts::applied_file::AppliedFile;
use mpcal_raft::parts::founding::{AwaitedFounders, OBJECTION_TIME};
use mpcal_raft::parts::heartbeat;
use mpcal_raft::parts::link::{Link, Outbox};
use mpcal_raft::parts::roll_call::RollCall;
use mpcal_raft::parts::screen::Screen;
use mpcal_raft::parts::term_ids::TermIds;
use mpcal_runtime::host::{self, Address, Channels, Listener};
use mpcal_runtime::resource::{Input, InputSender, Output, Shared, input, output};
use mpcal_runtime::value::Seq;
use mpcal_runtime::{Node, StepLog};
use tokio::task::JoinSet;

use super::Server;
use super::member::LocalMember;
use crate::consensus::compaction::CatchUpGate;
use crate::consensus::data_directory::{self, DataDirectory, Origin};
use crate::consensus::heartbeat::AdmittedHeartbeats;
use crate::consensus::identity::{IdentityCheck, ServerView};
use crate::consensus::members::Details;
use crate::consensus::orders::Orders;
use crate::consensus::peers::{self, Inbox, InboxContext, PeerPort};
use crate::consensus::progress::{self, Marker};
use crate::consensus::readmission::Readmission;
use crate::consensus::recovery::RecoveryGate;
use crate::consensus::requests::Requests;
use crate::consensus::roll_call::RollCallGate;
use crate::consensus::sessions::Sessions;
use crate::consensus::timer::ElectionTimer;
use crate::consensus::unexpected_id::IdCheck;
use crate::consensus::{founding, keepalive, pacemaker, probes};
use crate::etcd::EtcdGateway;
use crate::handle::{Handle, HandleParts};
use crate::raft::{
    self, Configuration, Constants, Envelope, Machine, NOBODY, Order, ReplyRecord, Request,
    ServerParameters,
};
use crate::read_lease::{Promise, Promised};
use crate::settings::{ConsensusSettings, Settings};
use crate::{defaults, problems, signal};

/// The delay before the leader sends an early heartbeat after it has applied entries.
const EARLY_HEARTBEAT_DELAY: Duration = Duration::from_millis(1);
/// The longest election timeout that a server accepts.
const MAX_ELECTION_TIMEOUT: Duration = Duration::from_secs(50);
/// The capacity of the server's queue of client requests.
const MAX_REQUESTS: usize = 4096;
/// The capacity of the server's queue of operators' requests.
const MAX_ORDERS: usize = 16;
/// The capacity of the queue in which replies to clients wait until the write-ahead log has been fsynced.
///
/// The capacity counts batches of replies. Each step of the server produces at most one batch.
const MAX_REPLY_BATCHES: usize = 1024;

/// The background tasks of a server, which stop when this value is dropped.
#[derive(Default)]
pub(super) struct Tasks(JoinSet<()>);

impl Tasks {
    fn spawn(&mut self, task: impl Future<Output = ()> + Send + 'static) {
        self.0.spawn(host::task(task));
    }
}

/// Starts a server with the given `constants` of the model.
pub(super) async fn start(all: &Settings, constants: Constants) -> Result<Server> {
    let settings = &all.consensus;
    let constants = Arc::new(constants);
    constants.check_production()?;
    check_timeouts(settings)?;
    all.check_ports().await?;

    let mut data = DataDirectory::open(settings, &constants)?;
    let listener = listen(&settings.listen_peers, settings).await?;
    let listening = listener.local_addr()?;
    let channels = Arc::new(Channels::new(listener));
    let port = PeerPort::new(settings, &channels, defaults::identity(&constants));
    let (member, origin, identity_check) =
        LocalMember::establish(settings, &constants, &mut data, &port, listening).await?;

    let mut startup = Startup {
        all,
        timer: election_timer(settings, &member),
        leader: Shared::new(NOBODY),
        machine: Shared::new(constants.new_machine()?),
        configuration: Shared::new(constants.no_configuration()),
        settled: Shared::new(constants.no_configuration()),
        awaited_founders: AwaitedFounders::default(),
        tasks: Tasks::default(),
        constants,
        data,
        port,
        member,
    };
    let peers = startup.connect_peers(identity_check)?;
    let (handle, clients) = startup.open_handle(&origin, &peers.roll_call)?;
    startup.spawn_maintenance(&handle, &peers, listening)?;
    let etcd = EtcdGateway::start(all, handle.clone()).await?;

    let (node, tasks) = startup.run(origin, peers, clients).await?;
    Ok(Server {
        node,
        handle,
        _tasks: tasks,
        _channels: channels,
        _etcd: etcd,
    })
}

/// The state that the phases of a start share.
struct Startup<'s> {
    all: &'s Settings,
    constants: Arc<Constants>,
    data: DataDirectory,
    port: PeerPort,
    member: LocalMember,
    timer: ElectionTimer,
    leader: Shared<i64>,
    machine: Shared<Machine>,
    configuration: Shared<Configuration>,
    settled: Shared<Configuration>,
    awaited_founders: AwaitedFounders,
    tasks: Tasks,
}

/// The resources through which the archetype reaches its peers.
struct PeerSide {
    link: Link<Envelope>,
    inbox: Inbox,
    screen: Arc<Screen>,
    /// The reason why the server must stop, once there is one.
    failure: Arc<OnceLock<String>>,
    beat: InputSender<bool>,
    heartbeat: AdmittedHeartbeats,
    roll_call: RollCall,
    roll_call_gate: RollCallGate,
    confirmed: Input<Order>,
}

/// The archetype's ends of the queues of a [`Handle`].
struct ClientSide {
    queue: Input<Request>,
    replies: Output<Seq<ReplyRecord>>,
    orders: Input<Order>,
    mark: Marker,
}

impl Startup<'_> {
    fn connect_peers(&mut self, identity_check: IdentityCheck) -> Result<PeerSide> {
        let Self {
            all,
            port,
            member,
            leader,
            configuration,
            settled,
            ..
        } = &*self;
        let (settings, id) = (&all.consensus, member.id);

        let (beat, beats) = input(1);
        let followers = port.followers.clone();
        let roll_call =
            RollCall::by_heartbeat(id, settings.election_timeout, followers, beat.clone());
        let (roll_call_gate, confirmed, confirm_changes) =
            RollCallGate::new(roll_call.clone(), leader.clone(), configuration.clone());

        let clients = member.listed.clients.as_ref().map(Address::to_string);
        let header = (
            member.address.to_string().into(),
            clients.unwrap_or_default().into(),
        );
        let link = peers::link(port, id, header, &all.storage)?;
        let failure = Arc::default();
        let view = ServerView {
            fate: member.fate.clone(),
            term: self.data.term.clone(),
            held: self.data.held.clone(),
            leader: leader.clone(),
            configuration: configuration.clone(),
            settled: settled.clone(),
            link: link.clone(),
            failure: Arc::clone(&failure),
        };
        let founding = founding::check(
            id,
            settings,
            &member.configuration,
            self.awaited_founders.clone(),
        );
        let (screen, screening) = identity_check.screen(view, port, founding);
        let context = InboxContext {
            screen: screen.clone(),
            failure: Arc::clone(&failure),
            timer: self.timer.clone(),
            roll_call: roll_call_gate.clone(),
            leader: leader.clone(),
            configuration: configuration.clone(),
            settled: settled.clone(),
            readmission: Readmission::new(settings, id, member.disk),
        };
        let inbox = Inbox::new(&link, port, context);

        let (beats, linger) = heartbeat::start(beat.clone(), beats);
        let ticks = self.timer.clone().tick(beat.clone());
        self.tasks.spawn(host::beside_steps(ticks));
        self.tasks.spawn(host::beside_steps(linger));
        self.tasks.spawn(confirm_changes);
        self.tasks.spawn(screening);
        Ok(PeerSide {
            heartbeat: AdmittedHeartbeats {
                beats,
                admission: inbox.admission(id),
            },
            link,
            inbox,
            screen,
            failure,
            beat,
            roll_call,
            roll_call_gate,
            confirmed,
        })
    }

    fn open_handle(
        &mut self,
        origin: &Origin,
        roll_call: &RollCall,
    ) -> Result<(Handle, ClientSide)> {
        let Self {
            all, data, member, ..
        } = &*self;
        let applied_path = data_directory::applied_path(&all.consensus.data);
        let applied = AppliedFile::open(&applied_path, member.disk)
            .with_context(|| format!("cannot open {}", applied_path.display()))?;
        let gate = RecoveryGate::new(
            &all.consensus,
            &data.raft_log.load(),
            applied.stored,
            member.is_only_voter(),
            &self.leader,
            self.awaited_founders.clone(),
        )?;
        let (mark, publisher) = progress::open(applied, &self.machine, &self.settled);

        let (requests, queue) = input(MAX_REQUESTS);
        let (replies, local_replies) = output(MAX_REPLY_BATCHES);
        let (order, orders) = input(MAX_ORDERS);
        let sessions = Arc::new(Sessions::new(self.constants.clone(), requests));
        let parts = HandleParts {
            vote: data.vote.clone(),
            raft_log: data.raft_log.clone(),
            wal: data.wal.clone(),
            gate: gate.clone(),
            configuration: self.configuration.clone(),
            published: publisher.published.clone(),
            sessions: sessions.clone(),
            orders: order,
            roll_call: roll_call.clone(),
            leadership: signal::Sender::default(),
            is_removed: member.is_removed.clone(),
            has_stopped: false.into(),
        };
        let handle = Handle {
            id: member.id,
            leader: self.leader.clone(),
            term: data.term.clone(),
            machine: parts.published.machine.clone(),
            port: Arc::new(self.port.clone()),
            parts: Arc::new(parts),
        };

        let tasks = &mut self.tasks;
        tasks.spawn(gate.open_when_current(publisher.published.clone(), origin.0.identity.clone()));
        let publishing = publisher.run(local_replies, sessions.clone());
        tasks.spawn(host::beside_steps(publishing));
        tasks.spawn(sessions.serve_barriers());
        let clients = ClientSide {
            queue,
            replies,
            orders,
            mark,
        };
        Ok((handle, clients))
    }

    /// Starts the tasks that keep the links alive, follow the membership and report problems.
    fn spawn_maintenance(
        &mut self,
        handle: &Handle,
        peers: &PeerSide,
        listening: SocketAddr,
    ) -> Result<()> {
        let Self {
            all,
            port,
            member,
            configuration,
            tasks,
            ..
        } = self;
        let (settings, id) = (&all.consensus, member.id);

        let term = self.data.term.clone();
        tasks.spawn(pacemaker::start(id, port, &self.leader, &self.timer)?);
        tasks.spawn(keepalive::start(
            id,
            port,
            &peers.inbox,
            term,
            settings.election_timeout,
        )?);
        tasks.spawn(probes::start(id, port, configuration.clone())?);
        tasks.spawn(trigger_early_heartbeats(handle.clone(), peers.beat.clone()));
        tasks.spawn(port.clone().follow(configuration.clone()));
        tasks.spawn(handle.clone().follow_leadership());
        tasks.spawn(problems::report(
            handle.clone(),
            peers.link.clone(),
            peers.screen.clone(),
            listening,
            all.clone(),
        ));
        tasks.spawn(handle.clone().publish(Details {
            client_urls: all.api.advertised_urls.clone(),
            ..Details::initial(&member.listed, settings)
        }));

        let id_check = IdCheck {
            id,
            address: member.listed.peers.clone(),
            port: port.clone(),
            configuration: configuration.clone(),
            backlog: peers.inbox.backlog.clone(),
            settings: settings.clone(),
        };
        let failure = peers.failure.clone();
        tasks.spawn(async move {
            let outcome = id_check.run().await;
            let _ = failure.set(outcome.unwrap_or_else(|error| format!("{error:#}")));
        });
        Ok(())
    }

    /// Starts the archetype.
    async fn run(
        mut self,
        origin: Origin,
        peers: PeerSide,
        clients: ClientSide,
    ) -> Result<(Node, Tasks)> {
        let LocalMember { id, disk, fate, .. } = self.member;
        let mut node = Node::new();
        if let Some(directory) = &self.all.consensus.step_log {
            node.record(&step_log(directory, id)?);
        }
        self.data.finish_migration().await?;

        let (data, port, constants) = (self.data, self.port, self.constants);
        let admission = peers.inbox.admission(id);
        let term_ids = TermIds::new(data.term_ids, disk, &data.term)?;
        let outbox = Outbox(Some(peers.link.clone()));
        let (inbox, send) = term_ids.around(peers.inbox, outbox, Some(peers.link));
        let parameters = ServerParameters {
            inbox,
            send,
            requests: Requests {
                queue: clients.queue,
                admission,
            },
            answer: clients.replies,
            election: self.timer.clone(),
            quorum: self.timer,
            promise: Promise::new(constants.lease_reads),
            promised: Promised::new(id),
            heartbeat: peers.heartbeat,
            snapshot: CatchUpGate::around(&data.raft_log, port.followers.clone(), &constants),
            change: Orders {
                id,
                orders: clients.orders,
                roll_call: peers.roll_call_gate,
                confirmed: peers.confirmed,
            },
            transfer: input(1).1,
            crash: input(1).1,
            loss: input(1).1,
            origin,
            mark: clients.mark,
            fate,
            identity: data.identity,
            term: data.term,
            vote: data.vote,
            log: data.raft_log.log(),
            held: data.held,
            leader: self.leader,
            configuration: self.configuration,
            settled: self.settled,
            machine: self.machine,
        };
        node.stop_with(&data.wal);
        node.spawn(raft::Server::new(id, &constants, parameters)?);
        Ok((node, self.tasks))
    }
}

fn election_timer(settings: &ConsensusSettings, member: &LocalMember) -> ElectionTimer {
    let is_alone = member.is_only_voter();
    let timer = ElectionTimer::new(
        settings.heartbeat_interval,
        settings.election_timeout,
        is_alone,
    );
    if is_alone && !member.has_entries && !settings.assumes_new {
        timer.delay_until(host::now() + OBJECTION_TIME);
    }
    timer
}

async fn listen(address: &Address, settings: &ConsensusSettings) -> Result<Listener> {
    address
        .listen()
        .await
        .map_err(|error| anyhow!("{error}, see {}", settings.source))
}

fn check_timeouts(settings: &ConsensusSettings) -> Result<()> {
    let heartbeat = settings.heartbeat_interval;
    let election = settings.election_timeout;
    let source = &settings.source;
    ensure!(
        heartbeat >= Duration::from_millis(1),
        "the heartbeat interval must be at least 1 ms, see {source}"
    );
    ensure!(
        election <= MAX_ELECTION_TIMEOUT && election / 4 >= heartbeat,
        "the election timeout ({election:?}) must be at least 4 times the heartbeat interval ({heartbeat:?}) and at \
         most {MAX_ELECTION_TIMEOUT:?}, see {source}"
    );
    Ok(())
}

/// Creates the step log `server-{id}-{n}.steps` in `directory`. `n` is the first unused number, so a restarted server
/// does not overwrite its earlier logs.
fn step_log(directory: &Path, id: i64) -> Result<StepLog> {
    let mut paths =
        (1..).map(|incarnation| directory.join(format!("server-{id}-{incarnation}.steps")));
    let path = paths
        .find(|path| !path.exists())
        .context("no unused file name for the step log")?;
    StepLog::create(&path).with_context(|| format!("cannot create {}", path.display()))
}

/// Triggers a heartbeat shortly after the leader has applied entries, so that the followers' watches see them promptly.
/// The heartbeat is skipped while the log grows or has unapplied entries, because replication also carries the commit
/// index, and applying those entries triggers the next check.
async fn trigger_early_heartbeats(server: Handle, beat: InputSender<bool>) {
    let last_index = || server.parts.raft_log.load().last();
    let mut leader_version = 0;
    let mut machine_version = 0;
    loop {
        while server.leader() != Some(server.id) {
            leader_version = server.leader.changed(leader_version).await;
        }
        machine_version = server.machine.changed(machine_version).await;
        let last = last_index();
        host::sleep(EARLY_HEARTBEAT_DELAY).await;
        if server.applied_index() >= last && last_index() <= last {
            let _ = beat.try_send(false);
        }
    }
}
