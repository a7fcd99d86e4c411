//! The start of a group's Raft server: binds the parameters of the model's archetype, and spawns its tasks.

use std::marker::PhantomData;
use std::sync::Arc;

use mpcal_runtime::health::DropCause;
use mpcal_runtime::resource::{Dummy, InputSender, OutputReceiver, input, output};
use mpcal_runtime::value::{Function, Set, Str};
use mpcal_runtime::{Driver, MappingMacro, atomically};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::{RunningNode, StartedGroup, leadership};
use crate::config::server_id;
use crate::error::{Error, Result};
use crate::group::{Group, Progress};
use crate::ledger::Membership;
use crate::model::{
    ADD_LEARNER, Beginning, Configuration, DESCRIBE, Envelope, Machine, Message, NOBODY, Order,
    Server, ServerParameters,
};
use crate::parts::applied_file::EntryId;
use crate::parts::compaction::GatedSnapshot;
use crate::parts::founding::{Founding, OBJECTION_TIME};
use crate::parts::heartbeat;
use crate::parts::link::Outbox;
use crate::parts::roll_call::RollCall;
use crate::parts::screen::{LocalServer, Screen};
use crate::parts::term_ids::TermIds;
use crate::parts::timer::{ElectionTimer, HEARTBEATS_PER_TIMEOUT};
use crate::requests::Requests;
use crate::resources::compaction::{FileGate, Marker};
use crate::resources::inbox::{self, InboxSender};
use crate::resources::{Answers, NoLease, ScreenedOutbox, Submissions};
use crate::transport::Route;
use crate::{key_expiry, storage, transfer};

/// The capacity of a group's queues, other than its inbox.
const MAX_QUEUED: usize = 64;

/// The queues to and from a running server.
pub(super) struct ServerQueues {
    pub requests: Requests,
    pub orders: InputSender<Order>,
    pub updates: OutputReceiver<Machine>,
}

impl RunningNode {
    pub(super) fn start_server(
        &mut self,
        group: &Arc<Group>,
        founders: &[u64],
        applied: EntryId,
    ) -> Result<ServerQueues> {
        let id = self.settings.id;
        let configuration = first_configuration(group, founders)?;
        if self.transport.is_none() && group.storage.is_empty() && !group.storage.may_found.load() {
            return Err(Error::Invalid(format!(
                "the group `{}` was deleted, or its restore has not finished: call `Node::restore`",
                group.name
            )));
        }
        if self.transport.is_none() && !configuration.members.keys().eq([id]) {
            return Err(Error::Invalid(format!(
                "the group `{}` has other members, so this node needs an address: use `Config::member`",
                group.name
            )));
        }

        let founding = group.founding(&configuration);
        if configuration.members.is_empty() {
            tracing::info!(
                group = group.name,
                "node {id} is no founder or has deleted the group, and waits to be added"
            );
        }

        // An empty directory may have been wiped, so former peers get time to connect and to object.
        let is_alone = configuration.voters.iter().eq([&id]);
        let may_be_wiped = group.storage.term.load() == 0 && !self.settings.assumes_new;
        let listening = self.transport.as_ref().filter(|_| is_alone && may_be_wiped);

        let timeout = self.settings.election_timeout;
        let is_due = is_alone && listening.is_none();
        let timer = ElectionTimer::new(timeout / HEARTBEATS_PER_TIMEOUT, timeout, is_due);
        if let Some(transport) = listening {
            timer.delay_until(transport.opened_at + OBJECTION_TIME);
        }

        let (beat, beats) = input(1);
        let (heartbeat, linger) = heartbeat::start(beat.clone(), beats);

        let (inbox, messages) = inbox::channel();
        let (submit, submissions) = input(MAX_QUEUED);
        let (orders, change) = input(MAX_QUEUED);
        let (answer, answers) = output(MAX_QUEUED);
        let (update, updates) = output(MAX_QUEUED);
        let (fate, fates) = output(1);
        let gate = FileGate(update.clone());
        let storage = group.storage.clone();
        let link = self
            .transport
            .as_ref()
            .map(|transport| transport.link(group));

        let outbox = ScreenedOutbox {
            group: group.clone(),
            timer: timer.clone(),
            outbox: Outbox(link.clone()),
        };
        let identity = storage.next_identity(&self.settings)?;
        let term_ids =
            TermIds::new(storage.term_ids, identity.disk, &storage.term).map_err(Error::failed)?;
        let (messages, send) = term_ids.around(messages, outbox, link);

        let parameters = ServerParameters {
            inbox: messages,
            send,
            requests: Submissions(submissions),
            answer: Answers(answer),
            election: timer.clone(),
            quorum: timer.clone(),
            promise: NoLease(true, PhantomData),
            promised: NoLease(Set::new(), PhantomData),
            heartbeat,
            change,
            transfer: Dummy::new(false),
            crash: Dummy::new(false),
            loss: Dummy::new(false),
            origin: Dummy::new(Beginning {
                identity,
                configuration,
            }),
            mark: Marker {
                recovered: applied,
                machine: group.machine.clone(),
                updates: update,
            },
            fate,
            identity: storage.identity,
            term: storage.term,
            vote: storage.vote,
            log: storage.log,
            snapshot: GatedSnapshot {
                variable: storage.snapshot,
                gate,
            },
            held: storage.held,
            leader: group.leader.clone(),
            configuration: group.configuration.clone(),
            settled: group.settled.clone(),
            machine: group.machine.clone(),
        };
        let server = Server::new(id, &group.constants, parameters).map_err(Error::bug)?;
        let mut driver = match self.settings.is_embedded {
            true => Driver::unobserved(server),
            false => Driver::new(server),
        };
        let (requests, batching) = Requests::start(group, submit, answers);

        let started = StartedGroup {
            group: group.clone(),
            orders: orders.clone(),
            roll_call: RollCall::by_heartbeat(id, timeout, group.followers.clone(), beat.clone()),
            tasks: JoinSet::new(),
        };
        self.groups.insert(group.name.clone(), started);
        self.watched
            .lock()
            .insert(group.name.clone(), Arc::downgrade(group));

        self.connect(group, inbox, timer.clone(), orders.clone(), founding);
        self.spawn_beside_steps(
            group,
            async move { driver.run().await.map_err(Error::failed) },
        );
        self.spawn(group, batching);
        self.spawn(group, key_expiry::run(group.clone()));
        self.spawn(group, explain_halt(group.clone(), fates));
        self.spawn(group, report_leaders(group.clone()));
        self.spawn_beside_steps(group, async move {
            tokio::join!(timer.tick(beat), linger);
            Ok(())
        });
        Ok(ServerQueues {
            requests,
            orders,
            updates,
        })
    }

    /// Routes the group's messages to `inbox`.
    fn connect(
        &mut self,
        group: &Arc<Group>,
        inbox: InboxSender,
        timer: ElectionTimer,
        orders: InputSender<Order>,
        founding: Founding,
    ) {
        let Some(transport) = self.transport.clone() else {
            return;
        };

        // The screen judges the first message by the members' addresses.
        transport.book.lock().follow(&group.configuration.load());
        let screen = Screen::new(
            group.clone(),
            group.name.as_str().into(),
            transport.inquiries.clone(),
            transport.peers.clone(),
            founding,
        );

        let (downloads, offers) = mpsc::channel(1);
        let route = Arc::new(Route {
            group: group.clone(),
            link: transport.link(group),
            inbox,
            downloads,
            timer,
            screen: screen.clone(),
        });
        transport
            .routes
            .lock()
            .insert(group.name.clone(), route.clone());
        transport.deleted_groups.lock().remove(&group.name);

        self.spawn(
            group,
            repair_membership(group.clone(), transport.address.clone(), orders),
        );
        self.spawn(group, async move {
            screen.run().await;
            Ok(())
        });
        let outbox = Outbox(Some(transport.link(group)));
        self.spawn(group, send_control_messages(group.clone(), outbox));
        self.spawn(group, leadership::forget_former_members(group.clone()));
        self.spawn(group, transport.clone().follow(group.clone()));
        self.spawn(group, announce_removals(route.clone()));
        self.spawn(group, transfer::receive(transport, route, offers));
    }
}

/// Returns the stored configuration, or else that of a new group. A node that is to join starts with no members.
fn first_configuration(group: &Group, founders: &[u64]) -> Result<Configuration> {
    let settings = &group.settings;
    let mut configuration = group.configuration.load();
    let is_new = group.storage.identity.load().server == NOBODY;
    if !is_new
        || !group.storage.may_found.load()
        || !founders.contains(&settings.id.cast_unsigned())
    {
        return Ok(configuration);
    }

    // The other founders have left or deleted this group, and would never vote.
    let alone = [settings.id.cast_unsigned()];
    let founders = if group.storage.was_erased.load() {
        &alone[..]
    } else {
        founders
    };

    for founder in founders {
        let id = server_id(*founder)?;
        if id != settings.id && !settings.addresses.contains_key(&id) {
            return Err(Error::Invalid(format!(
                "the founder {id} has no address: list it in `Config::member`"
            )));
        }
        configuration
            .members
            .insert(id, storage::founder(settings, id));
    }
    configuration.voters = configuration.members.keys().collect();
    Ok(configuration)
}

/// Waits until the model halts the server, and returns the reason as an error.
async fn explain_halt(group: Arc<Group>, fates: OutputReceiver<Str>) -> Result<()> {
    let reason = fates.receive().await;
    Err(group.halt(&reason))
}

/// Sends the messages that do not come from the server. Never returns.
async fn send_control_messages(group: Arc<Group>, mut outbox: Outbox<Envelope>) -> Result<()> {
    let mut outgoing = group.control.outgoing.lock().await;
    while let Some((to, message)) = outgoing.recv().await {
        outbox.count_drops(DropCause::FullOutbox, group.control.take_dropped_count());

        // The envelope claims nothing about its recipient, so it cannot halt that server.
        let envelope = Envelope {
            message,
            disk: group.storage.identity.load().disk,
            cluster: group.cluster(),
            your_disk: 0,
            your_index: 0,
        };
        let envelopes = Function::from_iter([(to, envelope)]);
        let _ = atomically(|section| outbox.write(section, &(), envelopes.clone())).await;
    }
    Ok(())
}

/// Tells each removed node of its removal, once the applier has reached that. Never returns.
///
/// The server's announcement comes too early, and is [withheld](Group::withholds). A `Hello` in the name of the removed
/// node makes the server repeat it, and changes nothing else. If that is lost, the node asks after an election timeout.
async fn announce_removals(route: Arc<Route>) -> Result<()> {
    let group = &route.group;
    let mut before = group.progress.borrow().membership.clone();
    loop {
        let progress = group
            .reconfigured(|now| now.membership.index != before.index)
            .await;
        let after = progress.membership;

        for id in before.members.keys() {
            let from = id.cast_signed();
            if from != group.settings.id && !after.members.contains_key(id) {
                route.offer(Envelope {
                    message: Message::Hello { from, term: 0 },
                    disk: 0,
                    cluster: 0,
                    your_disk: 0,
                    your_index: 0,
                });
            }
        }
        before = after;
    }
}

/// Logs each change of the leader, and keeps the gauges of the leader and the term up to date. Never returns.
async fn report_leaders(group: Arc<Group>) -> Result<()> {
    let metrics = &group.metrics;
    let _guard = ReportStop(&group);
    metrics.running.set(1);

    let mut version = 0;
    let mut reported = None;
    loop {
        let leader = group.leader.load();
        let term = group.storage.term.load();
        if reported.replace((leader, term)) != Some((leader, term)) {
            metrics.leader.set(leader as f64);
            metrics.term.set(term as f64);
            if leader != NOBODY {
                tracing::info!(group = group.name, "node {leader} leads term {term}");
            }
        }

        // Every step that changes the term also writes the leader.
        version = group.leader.changed(version).await;
    }
}

/// A guard that gives the gauges their final values, however the replica stops.
struct ReportStop<'g>(&'g Group);

impl Drop for ReportStop<'_> {
    fn drop(&mut self) {
        let metrics = &self.0.metrics;
        metrics.running.set(0);
        metrics.leader.set(NOBODY as f64);
        metrics.term.set(self.0.storage.term.load() as f64);
    }
}

/// Completes demotions, and enters this node's `address` in the membership whenever that has another. Never returns.
async fn repair_membership(
    group: Arc<Group>,
    address: Str,
    orders: InputSender<Order>,
) -> Result<()> {
    let next_order = |now: &Progress| next_repair(&now.membership, group.settings.id, &address);
    loop {
        let progress = group.reconfigured(|now| next_order(now).is_some()).await;
        if let Some(order) = next_order(&progress) {
            let leader = group.leader.load();
            let _ = orders.try_send(order.clone());
            group
                .pause_after(&order.operation, leader, order.base)
                .await;
        }
    }
}

/// Returns the change that the node `id` at `address` requests by itself, if any is due.
fn next_repair(membership: &Membership, id: i64, address: &Str) -> Option<Order> {
    // The base keeps a replica that lags or replays its log from undoing a later change.
    let base = membership.index;
    if let Some((demoted, address)) = membership.readmissions().next() {
        return Some(Order {
            operation: ADD_LEARNER,
            server: demoted.cast_signed(),
            details: address.as_str().into(),
            base,
        });
    }

    let member = membership.members.get(&id.cast_unsigned())?;
    (member.address != address.as_str()).then(|| Order {
        operation: DESCRIBE,
        server: id,
        details: address.clone(),
        base,
    })
}
