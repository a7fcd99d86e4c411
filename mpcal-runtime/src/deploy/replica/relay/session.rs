//! The leader's end of a lane, which passes each of a follower's requests to its port.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};

use super::CHANNEL;
use super::mirror::Bases;
use super::wire::{self, Action, Encoding, Hello, RequestHeader, Status};
use crate::deploy::error::Result;
use crate::deploy::replica::Replica;
use crate::deploy::replica::run::Run;
use crate::host::{self, Boxed};
use crate::resource::Control;

/// The number of responses that wait for one follower. A subscription lags once it cannot add more.
const MAX_QUEUED: usize = 1024;

pub(in crate::deploy::replica) struct Session {
    pub(super) encoding: Encoding,
    pub(super) outgoing: mpsc::Sender<Vec<u8>>,
    pub(super) bases: Bases,
}

/// A follower's request.
pub(in crate::deploy::replica) struct Request {
    pub(super) id: u64,
    pub(super) action: Action,
    pub(super) payload: Bytes,
    pub(super) session: Arc<Session>,
    pub(super) run: Arc<Run>,
}

impl Request {
    /// Sends a response whose payload `write` appends.
    pub(super) async fn respond_with(&self, status: Status, write: impl FnOnce(&mut Vec<u8>)) {
        let message = wire::message(&(self.id, status), write);
        let _ = self.session.outgoing.send(message).await;
    }

    pub(super) async fn respond(&self, status: Status) {
        self.respond_with(status, |_| ()).await;
    }
}

/// Returns the status for a request that the leader's version has no port for.
pub(super) fn unknown_port() -> Status {
    Status::Refused(
        "the leader runs a version without this process or parameter: finish the upgrade"
            .to_owned(),
    )
}

/// Returns the task that serves the followers of `run`.
pub(super) fn serve(replica: &Arc<Replica>, run: &Arc<Run>) -> Result<Boxed<()>> {
    let core = &run.core;
    let config = core.cluster.settings.mailboxes.clone();
    let replica = replica.clone();
    let run = run.clone();
    Ok(Box::pin(Control::serve(
        core.listener(CHANNEL)?,
        core.known_nodes(),
        config,
        move |control, _, stage| {
            stage.mark_complete();
            Box::pin(answer(control, replica.hello(run.epoch), run.clone()))
        },
    )))
}

async fn answer(mut control: Control, own: Hello, run: Arc<Run>) -> io::Result<()> {
    let theirs = control.receive().await?;
    control.send(&own).await?;
    let (outgoing, queued) = mpsc::channel(MAX_QUEUED);
    let session = Arc::new(Session {
        encoding: Encoding::between(&own, &theirs)?,
        outgoing,
        bases: Bases::default(),
    });

    let mut tasks = JoinSet::new();
    let mut open: BTreeMap<u64, AbortHandle> = BTreeMap::new();
    let deliver = |(id, port, action): RequestHeader, payload| {
        while let Some(ended) = tasks.try_join_next() {
            ended.ok().and_then(|id| open.remove(&id));
        }
        if matches!(action, Action::Cancel) {
            open.remove(&id).inspect(AbortHandle::abort);
            return Ok(());
        }

        let request = Request {
            id,
            action,
            payload,
            session: session.clone(),
            run: run.clone(),
        };
        let task: Boxed<()> = match run.ports.get().and_then(|ports| ports.get(&port)) {
            Some(port) => port.clone().serve(request),
            None => Box::pin(async move { request.respond(unknown_port()).await }),
        };
        open.insert(
            id,
            tasks.spawn(host::task(async move {
                task.await;
                id
            })),
        );
        Ok(())
    };

    match run
        .unless_ended(wire::exchange(&mut control, queued, deliver))
        .await
    {
        Some(Err(error)) => Err(error),
        None => Ok(()),
    }
}
