//! Synchronous mailboxes on generated nodes: the placement of inboxes, and sends to processes that have terminated.
//!
//! The wiring is written by hand, as the compiler would generate it for a queue with the user's own mapping macro.

use std::future::{Future, pending};
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::deploy::wiring::{ConstantSource, NodeWiring, Wiring};
use mpcal_runtime::deploy::{BindContext, Cluster, Deployment, Result, RunningNode};
use mpcal_runtime::health::ProblemKind;
use mpcal_runtime::resource::{Mailboxes, Shared};
use mpcal_runtime::value::{Eval, Seq, Value};
use mpcal_runtime::{Identity, MappingMacro, Model, Section, Spawn, StepResult, VisitVariables};
use mpcal_test_support::free_ports;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::by_hand::archetype;

/// The index of the only inbox that the processes use, which is also the id of its receiver.
const INBOX: i64 = 1;
const CAPACITY: usize = 4;
/// A number of messages that no inbox or outbox can hold.
const MANY: i64 = 20;

/// The time for which a test watches a process that must stay blocked.
const GLANCE: Duration = Duration::from_millis(200);

type Network = Mailboxes<i64, i64>;

/// The behaviour of a process.
#[derive(Clone, Copy)]
enum Role {
    /// Sends the numbers from 1 to this one, as far as [`Scenario::permitted`] allows.
    Sends(i64),
    /// Receives this many messages.
    Receives(usize),
    /// Receives this many messages, at an index that the compiler cannot evaluate.
    ReceivesAnywhere(usize),
    /// Has a read of the inbox that it never reaches, and terminates.
    SkipsRead,
    /// Waits until the inbox holds this many messages.
    Counts(i64),
}

/// The model's constants: the roles of the processes 1, 2 and so on, and the variables that they share with the test.
#[derive(Clone)]
struct Scenario {
    roles: Vec<Role>,
    permitted: Shared<i64>,
    sent: Shared<i64>,
    received: Shared<Seq<i64>>,
}

impl Scenario {
    /// Takes one step of a process. Returns `true` if the process has terminated.
    fn step(
        &self,
        role: Role,
        net: &mut impl MappingMacro<Index = i64, Read = i64, Write = i64>,
        section: &mut Section,
    ) -> StepResult<bool> {
        match role {
            Role::Sends(last) => {
                let number = self.sent.get(section) + 1;
                let is_permitted = number <= *self.permitted.get(section);
                section.wait_for(is_permitted)?;
                net.write(section, &INBOX, number)?;
                *self.sent.get_mut(section) = number;
                Ok(number == last)
            }
            Role::Receives(0) | Role::SkipsRead => Ok(true),
            Role::Receives(count) | Role::ReceivesAnywhere(count) => {
                let number = net.read(section, &INBOX)?;
                let received = self.received.get_mut(section);
                *received = received.iter().copied().chain([number]).collect();
                Ok(received.iter().count() >= count)
            }
            Role::Counts(count) => {
                let length = net.read(section, &INBOX)?;
                section.wait_for(length == count).map(|()| true)
            }
        }
    }
}

struct Queues;

impl Model for Queues {
    type Constants = Scenario;
    type Snapshot = ();

    fn new(_: &Scenario) -> Eval<Self> {
        Ok(Self)
    }
    fn spawn(&self, _: &mut impl Spawn, _: &Arc<Scenario>) -> Eval<()> {
        Ok(())
    }
    fn variables(&self, _: &mut impl VisitVariables) {}
    fn values(&self) -> Vec<Value> {
        Vec::new()
    }
    fn snapshot(&self) {}
    fn restore(&self, (): &()) {}
}

impl Wiring for Queues {
    const NAME: &'static str = "queues";

    fn checked() -> Option<Scenario> {
        None
    }

    fn constants(_: &mut impl ConstantSource, base: Option<&Scenario>) -> Result<Scenario> {
        Ok(base.expect("the test sets the constants").clone())
    }

    fn identify(_: &Scenario) -> Eval<Identity> {
        Ok(Identity::new(1, &()))
    }

    fn wire(scenario: &Arc<Scenario>, node: &mut NodeWiring<'_>) -> Result<()> {
        for (id, &role) in (1_i64..).zip(&scenario.roles) {
            let Some(mut process) = node.process("node", &id) else {
                continue;
            };

            let net = process.parameter::<i64, i64, i64>("net").over("net");
            let net = match role {
                Role::Sends(_) => net.written(),
                Role::Receives(_) | Role::SkipsRead => {
                    net.written().receives_at(|| Ok(Value::Int(INBOX)))
                }
                Role::ReceivesAnywhere(_) => net.written().receives_anywhere(),
                Role::Counts(_) => net.bound_as("lengths"),
            };
            let mut net = net.custom("Queue", None::<Network>)?;

            let scenario = scenario.clone();
            process.spawn(archetype(move |section| {
                scenario.step(role, &mut net, section)
            }));
        }
        Ok(())
    }
}

/// A cluster in which the process `n` runs on the node `node-n`.
struct System {
    deployment: Deployment<Queues>,
    cluster: Cluster<Scenario>,
    _directory: tempfile::TempDir,
}

impl System {
    fn new(roles: &[Role]) -> Self {
        type Context = BindContext<Scenario, i64>;
        let open = |process: &Context| process.synchronous_mailboxes::<i64, i64>();
        let deployment = Deployment::<Queues>::default()
            .constants(Scenario {
                roles: roles.to_vec(),
                permitted: Shared::new(i64::MAX),
                sent: Shared::new(0),
                received: Shared::new(Seq::default()),
            })
            .bind("net", move |process| Ok(open(process)?))
            .bind("lengths", move |process| Ok(open(process)?.lengths()));

        let directory = tempfile::tempdir().unwrap();
        let cluster = deployment.loopback(free_ports(3)).unwrap();
        let cluster = cluster
            .name_nodes("node")
            .data(directory.path())
            .resource("net", |net| net.capacity = Some(CAPACITY));
        Self {
            deployment,
            cluster,
            _directory: directory,
        }
    }

    fn colocate(mut self, ids: &[i64]) -> Self {
        self.cluster = self.cluster.colocate("node-1", ids.iter().copied());
        self
    }

    async fn start(&self, id: i64) -> RunningNode<Scenario> {
        let name = format!("node-{id}");
        self.deployment.start(&self.cluster, &name).await.unwrap()
    }

    /// Starts a node that exits when its processes have terminated, as a program's does.
    async fn run(&self, id: i64) -> JoinHandle<()> {
        let mut node = self.start(id).await;
        tokio::spawn(async move {
            node.run_until(pending()).await.unwrap();
        })
    }

    fn permit(&self, last: i64) {
        self.cluster.constants.permitted.store(last);
    }

    fn sent(&self) -> i64 {
        self.cluster.constants.sent.load()
    }

    fn received(&self) -> Vec<i64> {
        let received = self.cluster.constants.received.load();
        received.iter().copied().collect()
    }
}

/// Awaits `future`, for much less than the default `peer_wait`.
async fn in_time<T>(future: impl Future<Output = T>) -> T {
    let limited = timeout(Duration::from_secs(20), future);
    limited.await.expect("the wait ends")
}

async fn until(condition: impl Fn() -> bool) {
    in_time(async {
        while !condition() {
            sleep(Duration::from_millis(2)).await;
        }
    })
    .await;
}

async fn exit(node: JoinHandle<()>) {
    in_time(node).await.unwrap();
}

#[tokio::test]
async fn a_guarded_read_does_not_take_the_inbox_of_a_process_that_computes_its_index() {
    let system = System::new(&[Role::ReceivesAnywhere(2), Role::SkipsRead, Role::Sends(2)]);
    let _others = [system.start(2).await, system.start(3).await];

    in_time(system.start(1).await.join()).await.unwrap();
    assert_eq!(system.received(), [1, 2]);
}

#[tokio::test]
async fn sends_to_a_terminated_process_on_a_running_node_commit() {
    let system = System::new(&[Role::Receives(1), Role::Sends(MANY)]);
    let _receiver = system.start(1).await;

    in_time(system.start(2).await.join()).await.unwrap();
    assert_eq!(system.received(), [1]);
}

#[tokio::test]
async fn sends_to_a_terminated_process_on_the_same_node_commit() {
    let system = System::new(&[Role::Receives(1), Role::Sends(MANY)]).colocate(&[1, 2]);
    exit(system.run(1).await).await;
}

#[tokio::test]
async fn an_inbox_keeps_its_messages_for_another_reader() {
    let roles = [Role::Receives(0), Role::Receives(20), Role::Sends(20)];
    let system = System::new(&roles).colocate(&[1, 2]);
    let _sender = system.start(3).await;

    in_time(system.start(1).await.join()).await.unwrap();
    assert_eq!(system.received(), Vec::from_iter(1..=20));
}

#[tokio::test]
async fn an_inbox_keeps_its_messages_for_a_process_that_reads_its_length() {
    let roles = [Role::Receives(0), Role::Counts(3), Role::Sends(3)];
    let system = System::new(&roles).colocate(&[1, 2]);
    let _sender = system.start(3).await;

    in_time(system.start(1).await.join()).await.unwrap();
}

#[tokio::test]
async fn sends_to_a_finished_node_commit_after_its_exit() {
    let system = System::new(&[Role::Receives(1), Role::Sends(MANY)]);
    system.permit(1);
    let sender = system.run(2).await;
    exit(system.run(1).await).await;

    system.permit(MANY);
    exit(sender).await;
    assert_eq!(system.sent(), MANY);
}

#[tokio::test]
async fn a_finished_node_that_is_shut_down_tells_the_peers_that_run() {
    let system = System::new(&[Role::Receives(1), Role::Sends(MANY), Role::SkipsRead]);
    system.permit(1);
    let mut sender = system.start(2).await;
    let mut receiver = system.start(1).await;
    in_time(receiver.join()).await.unwrap();
    in_time(receiver.shut_down()).await.unwrap();

    system.permit(MANY);
    in_time(sender.join()).await.unwrap();
}

#[tokio::test]
async fn a_finished_node_waits_for_a_sender_that_starts_late() {
    let system = System::new(&[Role::Receives(0), Role::Sends(MANY)]);
    let receiver = system.run(1).await;
    sleep(GLANCE).await;
    assert!(!receiver.is_finished());

    // The sender's first message is due only after the exit.
    system.permit(0);
    let sender = system.run(2).await;
    exit(receiver).await;
    system.permit(MANY);
    exit(sender).await;
}

#[tokio::test]
async fn a_finished_node_that_runs_again_gets_the_later_messages() {
    let system = System::new(&[Role::Receives(1), Role::Sends(MANY)]);
    system.permit(1);
    let _sender = system.start(2).await;
    exit(system.run(1).await).await;
    system.permit(2);
    until(|| system.sent() == 2).await;

    let mut receiver = system.start(1).await;
    system.permit(3);
    in_time(receiver.join()).await.unwrap();
    assert_eq!(system.received(), [1, 3]);

    // This run crashes, so the earlier notice must not count.
    until(|| system.sent() == 3).await;
    drop(receiver);
    sleep(GLANCE).await;
    system.permit(MANY);
    sleep(GLANCE).await;
    assert_eq!(system.sent(), 3);
}

#[tokio::test]
async fn a_send_waits_for_a_receiver_that_starts_late_or_was_stopped() {
    let system = System::new(&[Role::Receives(3), Role::Sends(3)]);
    system.permit(1);
    let _sender = system.start(2).await;
    sleep(GLANCE).await;
    assert_eq!(system.sent(), 0);

    let receiver = system.start(1).await;
    until(|| system.received() == [1]).await;
    receiver.shut_down().await.unwrap();
    sleep(GLANCE).await;
    system.permit(3);
    sleep(GLANCE).await;
    assert_eq!(system.sent(), 1);

    in_time(system.start(1).await.join()).await.unwrap();
    assert_eq!(system.received(), [1, 2, 3]);
}

#[tokio::test]
async fn sends_commit_if_the_port_of_an_exited_node_stops_answering() {
    let mut system = System::new(&[Role::Receives(1), Role::Sends(3)]);
    system.cluster.settings.mailboxes.handshake_timeout = Duration::from_secs(1);
    system.permit(1);
    let mut sender = system.start(2).await;
    exit(system.run(1).await).await;

    let address = system.cluster.nodes[0].address.socket_addr().unwrap();
    until(|| std::net::TcpListener::bind(address).is_ok()).await;
    let silent = std::net::TcpListener::bind(address).unwrap();
    system.permit(3);
    in_time(sender.join()).await.unwrap();

    // Nothing has shown that the receiver is down, so the messages are still queued.
    drop(silent);
    let mut receiver = system.start(1).await;
    in_time(receiver.join()).await.unwrap();
    assert_eq!(system.received(), [1, 2]);
}

#[tokio::test]
async fn a_sender_that_has_missed_the_exit_names_the_peer() {
    let mut system = System::new(&[Role::Receives(0), Role::Sends(1)]);
    system.cluster.settings.peer_wait = Duration::from_millis(10);
    exit(system.run(1).await).await;

    let sender = system.start(2).await;
    until(|| !sender.problems().is_empty()).await;
    let problem = sender.problems().remove(0);
    assert_eq!(problem.kind, ProblemKind::UnreachablePeer);
    assert!(problem.subject.contains("`node-1`"), "{problem}");
    assert_eq!(system.sent(), 0);
}
