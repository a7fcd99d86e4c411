//! Read-only commands with large ranges, which the server evaluates outside its consensus loop.
//!
//! Any member can answer them from its own store after a read barrier. A read that fails is dropped, because clients
//! retry.

use std::collections::BTreeMap;

use tokio::sync::mpsc;

use crate::compat::to_released;
use crate::handle::Handle;
use crate::raft::{Command, Request};
use crate::wire::ServerResponse;
use crate::{blocking, defaults, range_limit};

/// The number of keys from which a read counts as large.
const MIN_KEY_COUNT: usize = 256;
/// The number of large reads that can wait.
pub(super) const QUEUE_CAPACITY: usize = 1024;

/// A request, and the response queue of its connection.
pub(super) type LargeRead = (Request, mpsc::Sender<ServerResponse>);

pub(super) fn is_large_read(command: &Command, server: &Handle) -> bool {
    command.reads
        && range_limit::key_count(command, || server.machine.load().store) >= MIN_KEY_COUNT
}

/// Answers the reads in `queue`, one at a time.
pub(super) async fn serve(server: Handle, mut queue: mpsc::Receiver<LargeRead>) {
    let mut batch = Vec::new();
    while queue.recv_many(&mut batch, QUEUE_CAPACITY).await > 0 {
        // A session resends a slow read, and waits only for its last request.
        let by_session: BTreeMap<_, _> =
            batch.drain(..).map(|read| (read.0.client, read)).collect();
        if server.read_barrier().await.is_err() {
            continue;
        }

        for (request, responses) in by_session.into_values() {
            let Ok(slot) = responses.try_reserve() else {
                continue;
            };
            let index = server.applied_index();
            let machine = server.machine.load();
            let read = blocking::run(move || {
                let reply = defaults::client_constants(1).read_for(machine, index, &request);
                reply.map(|reply| to_released::reply(&reply))
            });

            match read.await {
                Ok(reply) => slot.send(ServerResponse::Reply(reply)),
                Err(error) => {
                    tracing::error!(%error, "cannot read a range; please report this as a bug")
                }
            }
        }
    }
}
