//! The client side of watches, implemented by long polling.
//!
//! The client asks for the changes from a given revision on, and the server responds once there are any. The server
//! keeps no state between polls, so a slow client costs it nothing and the watch can resume on any other server.

use std::io;
use std::time::Duration;

use mpcal_runtime::host;
use mpcal_runtime::value::Str;
use serde::Serialize;

use super::{Client, Entry, Error, entry};
use crate::model::{Change, Content};
use crate::text;
use crate::wire::{ClientRequest, Reader, ServerResponse, WATCH_POLL_TIMEOUT, Watch, Writer};

/// The time that a watcher waits, after a request to one server has failed, before it tries the next server.
const FAILOVER_DELAY: Duration = Duration::from_millis(200);

impl Client {
    /// Watches `key` for changes, starting at `revision`. A `revision` of 0 means the next revision.
    #[must_use]
    pub fn watch(&self, key: &str, revision: i64) -> Watcher<'_> {
        let key = text::encode(key);
        self.watcher(Watch {
            from: key.clone(),
            to: key,
            next: revision,
        })
    }

    /// Watches all keys that start with `prefix`, starting at `revision`. A `revision` of 0 means the next revision.
    #[must_use]
    pub fn watch_prefix(&self, prefix: &str, revision: i64) -> Watcher<'_> {
        let from = text::encode(prefix);
        self.watcher(Watch {
            to: text::after_prefix(&from),
            from,
            next: revision,
        })
    }

    fn watcher(&self, request: Watch) -> Watcher<'_> {
        Watcher {
            client: self,
            request,
            connection: None,
            server: 0,
        }
    }
}

/// A change to one key, as reported by a [`Watcher`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Event {
    /// The store's revision at which the key changed.
    pub revision: i64,
    /// The key that changed.
    pub key: String,
    /// The key's value and version before the change, or `None` if the change created the key.
    pub before: Option<Entry>,
    /// The key's value and version after the change, or `None` if the change deleted the key.
    pub after: Option<Entry>,
}

/// A stream of changes to a key or key prefix, which fails over to another server when its server is lost.
pub struct Watcher<'c> {
    client: &'c Client,
    request: Watch,
    connection: Option<(Reader, Writer)>,
    /// A counter that selects the server to poll. It is incremented at each failover, and is used modulo the number of
    /// servers.
    server: usize,
}

impl Watcher<'_> {
    /// Waits for the next changes and returns them in revision order.
    ///
    /// Returns an empty vector if nothing has changed for a while.
    ///
    /// # Cancel safety
    /// This method is cancel safe: changes that a cancelled call did not return are returned by the next call.
    ///
    /// # Errors
    /// Returns [`Error::Compacted`] if the next revision has been compacted, and [`Error::TimedOut`] if no server
    /// responds in time.
    pub async fn next(&mut self) -> Result<Vec<Event>, Error> {
        let limit = WATCH_POLL_TIMEOUT + self.client.timeout;
        let polled = async {
            loop {
                match self.poll_server().await {
                    Ok(response) => return response,
                    Err(error) => {
                        tracing::debug!(%error, "watch failed; resuming on the next server");
                        self.server += 1;
                        host::sleep(FAILOVER_DELAY).await;
                    }
                }
            }
        };
        match host::timeout(limit, polled)
            .await
            .map_err(|_| Error::TimedOut)?
        {
            ServerResponse::News(changes, next) => {
                self.request.next = next;
                Ok(changes.into_iter().map(event).collect())
            }
            ServerResponse::Compacted(revision) => Err(Error::Compacted(revision)),
            ServerResponse::Reply(_) | ServerResponse::Status(_) => Err(Error::Internal(
                "the server sent an unexpected response to a watch request".to_owned(),
            )),
        }
    }

    async fn poll_server(&mut self) -> io::Result<ServerResponse> {
        // Taking the connection out of `self` closes it on cancellation, so a stale response cannot be mistaken for the
        // next one.
        let (mut reader, mut writer) = match self.connection.take() {
            Some(connection) => connection,
            None => {
                let servers = &self.client.addresses;
                let server = servers
                    .keys()
                    .cycle()
                    .nth(self.server % servers.len().max(1));
                self.client
                    .directory
                    .connect(*server.ok_or(io::ErrorKind::NotFound)?)
                    .await?
            }
        };
        writer
            .add(&ClientRequest::Watch(self.request.clone()))
            .await?;
        writer.flush().await?;
        let response = reader.next().await?;
        self.connection = Some((reader, writer));
        Ok(response)
    }
}

fn event((revision, key, change): (i64, Str, Change)) -> Event {
    let entry_of = |content: &Content| (content.version > 0).then(|| entry(content));
    Event {
        revision,
        key: text::decode_lossy(&key),
        before: entry_of(&change.before),
        after: entry_of(&change.after),
    }
}
