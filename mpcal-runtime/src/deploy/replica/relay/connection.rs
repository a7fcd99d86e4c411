//! A follower's end of a lane: its search for the leader's run, and its table of open requests.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, mpsc, oneshot};

use super::mirror::Mirrors;
use super::wire::{self, Action, Encoding, Hello, ResponseHeader, Status};
use super::{CHANNEL, Lane};
use crate::deploy::error::Result;
use crate::deploy::node::NodeCore;
use crate::deploy::replica::{Replica, State};
use crate::host::{self, Address, Boxed};
use crate::resource::{Control, MailboxConfig};
use crate::txn::snapshot::SharedSnapshot;

const RETRY_DELAY: Duration = Duration::from_millis(100);

pub(super) struct Response {
    pub(super) status: Status,
    pub(super) payload: Bytes,
    /// The state of the mirror after a response with [`Status::Snapshot`].
    pub(super) snapshot: Option<Result<SharedSnapshot>>,
}

/// A function that takes the responses to one request. It returns `false` after the last one that it wants.
pub(super) type Recipient = Box<dyn FnMut(Response) -> bool + Send>;

pub(in crate::deploy::replica) struct Connection {
    pub(super) encoding: Encoding,
    pub(super) mirrors: Mirrors,
    outgoing: mpsc::Sender<Vec<u8>>,
    /// The open requests, or `None` once the connection has failed.
    table: Mutex<Option<Table>>,
}

#[derive(Default)]
struct Table {
    last_id: u64,
    recipients: BTreeMap<u64, Recipient>,
}

/// An open request. Dropping it cancels the request.
pub(super) struct OpenRequest {
    connection: Weak<Connection>,
    id: u64,
}

impl Drop for OpenRequest {
    fn drop(&mut self) {
        let Some(connection) = self.connection.upgrade() else {
            return;
        };
        let recipient = connection
            .table
            .lock()
            .as_mut()
            .and_then(|table| table.recipients.remove(&self.id));
        if recipient.is_some() {
            connection.cancel(self.id);
        }
    }
}

impl Connection {
    pub(super) fn is_idle(&self) -> bool {
        self.table
            .lock()
            .as_ref()
            .is_none_or(|table| table.recipients.is_empty())
    }

    fn cancel(&self, id: u64) {
        let _ = self
            .outgoing
            .try_send(wire::message(&(id, "", Action::Cancel), |_| ()));
    }

    /// Sends a request whose payload `write` appends. Returns `None`, and sends nothing, if the connection has failed.
    pub(super) fn open(
        self: &Arc<Self>,
        port: &str,
        action: &Action,
        write: impl FnOnce(&mut Vec<u8>),
        recipient: Recipient,
    ) -> Option<OpenRequest> {
        let id = {
            let mut table = self.table.lock();
            let table = table.as_mut()?;
            table.last_id += 1;
            table.recipients.insert(table.last_id, recipient);
            table.last_id
        };

        let _ = self
            .outgoing
            .try_send(wire::message(&(id, port, action), write));
        Some(OpenRequest {
            connection: Arc::downgrade(self),
            id,
        })
    }

    /// Sends a request, and returns its only response. Returns `None` if its outcome is unknown.
    pub(super) async fn ask(
        self: &Arc<Self>,
        port: &str,
        action: &Action,
        write: impl FnOnce(&mut Vec<u8>),
    ) -> Option<Response> {
        let (sender, response) = oneshot::channel();
        let mut sender = Some(sender);
        let recipient = Box::new(move |response| {
            let _ = sender.take().map(|sender| sender.send(response));
            false
        });

        let Some(_request) = self.open(port, action, write, recipient) else {
            return Some(Response {
                status: Status::Closing,
                payload: Bytes::new(),
                snapshot: None,
            });
        };
        response.await.ok()
    }

    fn deliver(&self, id: u64, status: Status, payload: Bytes) -> io::Result<()> {
        // The next update builds on this one, so the mirror needs it even if the request was cancelled.
        let snapshot = match &status {
            Status::Snapshot(process) => Some(self.mirrors.update(
                process,
                payload.clone(),
                self.encoding,
            )?),
            _ => None,
        };
        let may_continue = matches!(status, Status::Snapshot(_) | Status::Event);

        let mut table = self.table.lock();
        let Some(Table { recipients, .. }) = &mut *table else {
            return Ok(());
        };
        let response = Response {
            status,
            payload,
            snapshot,
        };
        if recipients
            .get_mut(&id)
            .is_some_and(|recipient| !recipient(response))
        {
            recipients.remove(&id);
            if may_continue {
                self.cancel(id);
            }
        }
        Ok(())
    }
}

/// Returns the tasks that keep both lanes of `replica` connected to the leader's run.
pub(in crate::deploy::replica) fn connect(
    replica: &Arc<Replica>,
    front: &NodeCore,
) -> [Boxed<()>; 2] {
    let task = |lane| {
        keep_connected(
            replica.clone(),
            lane,
            front.cluster.settings.mailboxes.clone(),
        )
    };
    // The first update of a mirror takes as long to decode as the variables are large.
    [
        Box::pin(task(Lane::Calls)),
        host::beside_steps(task(Lane::Reads)),
    ]
}

async fn keep_connected(replica: Arc<Replica>, lane: Lane, config: MailboxConfig) {
    loop {
        let listed = replica
            .wait_for(|state| state.run.is_none().then(|| state.own.listed.join(",")))
            .await;
        let address: Address = listed.parse().expect("the list consists of addresses");
        let has_changed = replica.wait_for(|state| {
            (state.run.is_some() || state.own.listed.join(",") != listed).then_some(())
        });

        let greeted = tokio::select! {
            biased;
            () = has_changed => continue,
            greeted = greet(&replica, &address, &config) => greeted,
        };
        match greeted {
            Ok((control, encoding, epoch)) => serve(&replica, lane, control, encoding, epoch).await,
            Err(error) => {
                tracing::debug!(%error, "cannot reach the leader");
                host::sleep(RETRY_DELAY).await;
            }
        }
    }
}

async fn greet(
    replica: &Replica,
    address: &Address,
    config: &MailboxConfig,
) -> io::Result<(Control, Encoding, u64)> {
    let mut control = Control::connect(&address.channel(CHANNEL), config).await?;
    let own = replica.hello(0);
    control.send(&own).await?;

    let theirs: Hello = host::timeout(config.handshake_timeout, control.receive()).await??;
    if theirs.epoch < replica.state.lock().announced_epoch() {
        return Err(io::Error::other("the leader has been deposed"));
    }
    Ok((control, Encoding::between(&own, &theirs)?, theirs.epoch))
}

/// A guard that withdraws a connection from its lane, and then fails its open requests.
struct Closer<'a>(&'a Replica, Lane, &'a Connection);

impl Closer<'_> {
    fn withdraw(&self) {
        self.0
            .update(|state| state.connections[self.1 as usize] = None);
    }
}

impl Drop for Closer<'_> {
    fn drop(&mut self) {
        self.withdraw();
        let table = self.2.table.lock().take();
        drop(table);
    }
}

/// Passes requests to the run of `epoch`, until the connection fails or another run has begun.
async fn serve(
    replica: &Replica,
    lane: Lane,
    mut control: Control,
    encoding: Encoding,
    epoch: u64,
) {
    // Each message belongs to a request whose caller waits, so the callers bound this queue.
    let (outgoing, queued) = mpsc::channel(Semaphore::MAX_PERMITS);
    let connection = Arc::new(Connection {
        encoding,
        mirrors: Mirrors::default(),
        outgoing,
        table: Mutex::new(Some(Table::default())),
    });
    replica.update(|state| state.connections[lane as usize] = Some(connection.clone()));
    let closer = Closer(replica, lane, &connection);

    let deliver = |(id, status): ResponseHeader, payload: Bytes| {
        match &status {
            Status::Reply(port) => replica.reply_inlets.deliver(port, &payload, encoding),
            Status::Closing => closer.withdraw(),
            _ => {}
        }
        connection.deliver(id, status, payload)
    };
    // A frozen leader keeps its connections open.
    let is_superseded = |state: &State| (state.announced_epoch() > epoch).then_some(());
    tokio::select! {
        biased;
        Err(error) = wire::exchange(&mut control, queued, deliver) => tracing::debug!(%error, "lost the leader"),
        () = replica.wait_for(is_superseded) => {}
    }
}

impl Replica {
    pub(super) fn hello(&self, epoch: u64) -> Hello {
        let own = &self.state.lock().own;
        Hello {
            node: own.node.clone(),
            version: own.version,
            epoch,
        }
    }
}
