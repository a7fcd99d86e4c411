//! The termination of the processes that use synchronous mailboxes.
//!
//! A model queues a message whether or not its receiver has terminated, so the sender must not block on a node either:
//!
//! * A node discards the messages of an inbox once all processes that may read it have terminated.
//! * Before a finished node exits, it sends a notice to the other processes that use the variable. It waits up to
//!   `peer_wait` for those that are unreachable, because a later sender could not tell the exit from a crash.
//!
//! The notices travel on a link of their own. A node that only sends may have no inbox of the variable's index type,
//! and the mailbox protocol needs no new frame.

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;

use super::cluster::ResourceSettings;
use super::error::Result;
use super::node::NodeCore;
use super::status::PROBE;
use crate::exec::probe::Probe;
use crate::host::{self, Boxed};
use crate::resource::{AnyMailboxes, Delivery, Listing, MailboxConfig, Mailboxes};
use crate::value::Value;

/// The interval at which a finished node checks whether its notices have arrived.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The session of a finished node's synchronous mailboxes, and the ids of its processes that use them.
type Notice = (u64, Vec<Value>);

/// The further attempts that a finished node waits for, once it has failed to reach a peer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Retries {
    None,
    Unlimited,
}

/// A node's view of the processes that use one variable.
struct Exits {
    core: Arc<NodeCore>,
    variable: &'static str,
    mailboxes: Arc<AnyMailboxes>,
    /// The process that receives at each index of `mailboxes`.
    receivers: BTreeMap<Value, usize>,
    /// The positions in the plan of this node's processes that use the variable.
    local: Vec<usize>,
    /// The link for the notices, which has an inbox at the id of each process.
    notices: Mailboxes<Value, Notice>,
    /// The ids of the processes whose nodes have sent a notice.
    finished: Mutex<BTreeSet<Value>>,
    has_announced: AtomicBool,
}

/// Makes the node handle terminated receivers of `mailboxes`. Only the first call for a `variable` has an effect.
pub(super) fn watch(
    core: &Arc<NodeCore>,
    variable: &'static str,
    mailboxes: &Arc<AnyMailboxes>,
) -> Result<()> {
    core.shared(&format!("the exits on {variable}"), || {
        Exits::open(core, variable, mailboxes).map(|exits| Arc::new(exits).register())
    })
}

impl Exits {
    fn open(
        core: &Arc<NodeCore>,
        variable: &'static str,
        mailboxes: &Arc<AnyMailboxes>,
    ) -> Result<Self> {
        let id_of = |process: &usize| core.plan.processes[*process].id.clone();
        let members = core.plan.members[variable].iter().copied();
        let addressed = members.clone().map(|process| (id_of(&process), process));
        let local: Vec<_> = members.filter(|process| core.is_local(*process)).collect();

        let channel = format!("mpcal.exits.{variable}");
        let config = MailboxConfig {
            delivery: Delivery::Reliable,
            ..core.mailbox_config(&ResourceSettings::default())
        };
        let notices = Mailboxes::builder(&config)
            .listener(core.listener(&channel)?)
            .local(local.iter().map(id_of))
            .peers(&core.peers(&channel, addressed.collect()))
            .model_name(core.model)
            .accept_other_versions(core.cluster.settings.accept_other_versions)
            .open()?;

        Ok(Self {
            core: core.clone(),
            variable,
            mailboxes: mailboxes.clone(),
            receivers: core.plan.receivers(variable),
            local,
            notices,
            finished: Mutex::default(),
            has_announced: AtomicBool::new(false),
        })
    }

    /// Adds the tasks to the node, and the waits to its shutdown.
    fn register(self: Arc<Self>) {
        let mut resources = self.core.resources.lock();

        let receiving = host::boxed_task(self.clone().receive_notices());
        resources.background.spawn(receiving);

        // A service starts after the archetypes, whose probes it needs.
        let exits = self.clone();
        resources.tasks.push(Box::pin(async move {
            tokio::select! {
                biased;
                () = exits.core.stop.stopped() => {}
                () = exits.discard_unread() => {}
            }
            Ok(())
        }));

        let exits = self.clone();
        let announce = move || Box::pin(exits.clone().announce(Retries::Unlimited)) as Boxed<()>;
        resources.connection_waits.push(Box::new(announce));

        // A node that is stopped skips that wait, even if its processes have terminated.
        let exits = self.clone();
        resources.drains.push(Box::new(move || {
            let exits = exits.clone();
            Box::pin(async move {
                exits.clone().announce(Retries::None).await;

                // A peer that is finishing too waits for the acknowledgement of its notice.
                exits.notices.erased().acknowledged().await;
            })
        }));
    }

    fn id_of(&self, process: usize) -> &Value {
        &self.core.plan.processes[process].id
    }

    /// Waits until the steps so far are on disk, so that no crash can undo the termination of a durable process.
    /// Returns `false` if the log has failed.
    async fn flush_log(&self) -> bool {
        match self.core.opened_wal() {
            Some(wal) => wal.sync().await.is_ok(),
            None => true,
        }
    }

    /// Empties each local inbox, from the time that its last reader has terminated.
    async fn discard_unread(&self) {
        let is_local = |(_, receiver): &(&Value, &usize)| self.core.is_local(**receiver);
        let inboxes = self.receivers.iter().filter(is_local);
        join_all(inboxes.map(|(index, receiver)| async move {
            let mut readers = self.core.plan.custom_readers(self.variable, index);
            readers.retain(|reader| self.core.is_local(*reader));
            readers.insert(*receiver);

            for reader in readers {
                match probe(&self.core, reader) {
                    Some(probe) => probe.done().await,
                    None => pending().await,
                }
            }
            if self.flush_log().await {
                self.mailboxes.discard_messages(index).await;
            }
        }))
        .await;
    }

    /// Passes the notices of other nodes on to the outboxes, forever.
    async fn receive_notices(self: Arc<Self>) {
        let exits = &*self;
        join_all(exits.local.iter().map(|process| async move {
            loop {
                let notice = exits.notices.receive(exits.id_of(*process)).await;
                exits.on_notice(notice);
            }
        }))
        .await;
    }

    fn on_notice(&self, (session, ids): Notice) {
        let ids = BTreeSet::from_iter(ids);
        let has_finished = |(_, receiver): &(&Value, &usize)| ids.contains(self.id_of(**receiver));
        let inboxes = self.receivers.iter().filter(has_finished);
        let indices = inboxes.map(|(index, _)| index.clone()).collect();

        self.mailboxes.expect_exit(&indices, session);
        self.finished.lock().extend(ids);
    }

    /// Sends this node's notice if it has finished, and waits for the peers' acknowledgements.
    async fn announce(self: Arc<Self>, retries: Retries) {
        if !self.has_finished() || !self.flush_log().await {
            return;
        }

        if !self.has_announced.swap(true, Ordering::Relaxed) {
            self.send_notice();
        }
        while self.has_uninformed_peer(retries) {
            host::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns `true` if all processes of the node have terminated, in every model and shard. Any other node is expected
    /// to restart, which runs its volatile processes again.
    fn has_finished(&self) -> bool {
        let mut root = &self.core;
        while let Some(outer) = &root.outer {
            root = outer;
        }

        root.with_descendants().iter().all(|core| {
            let mut local = (0..core.placement.len()).filter(|process| core.is_local(*process));
            local.all(|process| probe(core, process).is_some_and(|probe| probe.is_done()))
        })
    }

    fn send_notice(&self) {
        let ids = self.local.iter().map(|process| self.id_of(*process));
        let notice = (self.mailboxes.session(), ids.cloned().collect());
        for &process in &self.core.plan.members[self.variable] {
            if self.core.placement[process].is_some() && !self.core.is_local(process) {
                self.notices.try_send(self.id_of(process), &notice);
            }
        }
    }

    /// Returns `true` if a notice is unacknowledged and still worth waiting for.
    fn has_uninformed_peer(&self, retries: Retries) -> bool {
        let notices = self.notices.erased();
        let finished = self.finished.lock().clone();

        let mut has_uninformed = false;
        for outbox in notices.status(Listing::Busy).outboxes {
            if outbox.failure.is_none() {
                has_uninformed |= outbox.queued > 0;
                continue;
            }

            // A finished peer has had its one attempt, which was for the case that it runs again.
            match finished.iter().find(|id| id.to_string() == outbox.mailbox) {
                Some(id) => notices.abandon(id),
                None => has_uninformed |= outbox.queued > 0 && retries == Retries::Unlimited,
            }
        }
        has_uninformed
    }
}

/// Returns the probe of a local `process`, or `None` if it has not been spawned.
fn probe(core: &NodeCore, process: usize) -> Option<Arc<Probe>> {
    core.provided(process, PROBE)
}
