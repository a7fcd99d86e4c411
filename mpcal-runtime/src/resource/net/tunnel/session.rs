//! One end of a tunnel: the table of its streams, and the packets of its connection.

use std::collections::BTreeMap;
use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::coop::unconstrained;
use tokio::task::{JoinSet, yield_now};

use super::OpenRequest;
use super::stream::{Event, Packet, StreamState};
use crate::base::encoding::{decode_prefix, encode};
use crate::base::shard_name;
use crate::host::{self, Address, Channels, Stream, Warnings};
use crate::resource::net::mailbox::Control;

/// The most streams that a peer may have open in one tunnel.
const MAX_STREAMS: usize = 1 << 18;

/// The number of unwritten bytes at which the session stops taking packets from its streams.
const WRITE_BATCH: usize = 64 << 10;

/// The number of events that a session handles before it yields, in addition to [`EVENTS_PER_STREAM`].
const BASE_EVENTS: usize = 128;

const EVENTS_PER_STREAM: usize = 4;

/// The time for which the streams of a broken tunnel still deliver the bytes that had arrived.
const LINGER: Duration = Duration::from_secs(1);

pub(super) enum Role {
    /// The node that opens the streams.
    Connects(UnboundedReceiver<OpenRequest>),
    /// The node that passes the streams of the peer at `from` to the channels of its shards.
    Accepts {
        port: Channels,
        from: SocketAddr,
        shard_count: usize,
    },
}

struct Session {
    role: Role,
    streams: BTreeMap<u64, StreamState>,
    pumps: JoinSet<u64>,
    out: UnboundedSender<Packet>,
    last_id: u64,
    /// The replica at the other end, if this node has connected to a replicated one.
    replica: Option<Address>,
    warnings: Warnings,
}

/// Serves a tunnel until its connection breaks.
pub(super) async fn run(control: Control, role: Role) -> io::Result<()> {
    let (out, packets) = unbounded_channel();
    let mut session = Session {
        role,
        streams: BTreeMap::new(),
        pumps: JoinSet::new(),
        out,
        last_id: 0,
        replica: control.replica.clone(),
        warnings: Warnings::default(),
    };

    // With tokio's budget, all streams together would get one task's share of a busy node.
    let outcome = unconstrained(session.serve(control, packets)).await;

    let mut pumps = std::mem::take(&mut session.pumps);
    drop(session);
    let delivered = async { while pumps.join_next().await.is_some() {} };
    let _ = host::timeout(LINGER, delivered).await;
    outcome
}

impl Role {
    async fn next_request(&mut self) -> Option<OpenRequest> {
        match self {
            Self::Connects(requests) => requests.recv().await,
            Self::Accepts { .. } => pending().await,
        }
    }
}

impl Session {
    async fn serve(
        &mut self,
        mut control: Control,
        mut packets: UnboundedReceiver<Packet>,
    ) -> io::Result<()> {
        loop {
            for _ in 0..BASE_EVENTS + EVENTS_PER_STREAM * self.streams.len() {
                self.handle_event(&mut control, &mut packets).await?;
            }
            yield_now().await;
        }
    }

    async fn handle_event(
        &mut self,
        control: &mut Control,
        packets: &mut UnboundedReceiver<Packet>,
    ) -> io::Result<()> {
        let has_room = control.unwritten() < WRITE_BATCH;
        tokio::select! {
            biased;
            Some(Ok(id)) = self.pumps.join_next() => drop(self.streams.remove(&id)),
            Some(request) = self.role.next_request() => self.on_request(request),
            Some((id, event, bytes)) = packets.recv(), if has_room => {
                control.queue(&[&encode(&(id, event)), &bytes])?;
            }
            frame = control.exchange() => {
                if let Some(frame) = frame? {
                    self.on_frame(&frame)?;
                }
            }
        }
        Ok(())
    }

    fn open(&mut self, id: u64) -> Stream {
        let (state, stream, pump) = StreamState::open(id, self.out.clone());
        self.last_id = id;
        self.streams.insert(id, state);
        self.pumps.spawn(host::task(pump));
        stream
    }

    fn on_request(&mut self, OpenRequest { channel, reply }: OpenRequest) {
        let id = self.last_id + 1;
        let _ = self.out.send((id, Event::Open, channel.into_bytes()));
        let _ = reply.send(Ok(self.open(id).with_replica(self.replica.clone())));
    }

    fn on_frame(&mut self, frame: &[u8]) -> io::Result<()> {
        let ((id, event), bytes) = decode_prefix(frame).ok_or(io::ErrorKind::InvalidData)?;
        match (event, self.streams.get_mut(&id)) {
            (_, Some(stream)) => stream.handle(event, bytes),
            (Event::Open, None) => self.on_open(id, bytes),
            // The peer credits the last bytes of a stream after this end has finished with it.
            (Event::Credit, None) => Ok(()),
            (Event::Data | Event::End, None) => Err(io::ErrorKind::InvalidData.into()),
        }
    }

    fn on_open(&mut self, id: u64, channel: &[u8]) -> io::Result<()> {
        let is_allowed = id > self.last_id && self.streams.len() < MAX_STREAMS;
        let stream = self.open(id);
        let (
            Role::Accepts {
                port,
                from,
                shard_count,
            },
            true,
        ) = (&self.role, is_allowed)
        else {
            return Err(io::ErrorKind::InvalidData.into());
        };

        // A channel of an existing shard is closed while the node starts or stops, and the peer tries again.
        if !port.deliver(channel, stream, *from) && is_beyond(channel, *shard_count) {
            let peer = from.ip();
            self.warnings.local(&format!(
                "{peer} has more shards than the {shard_count} of this node: give all nodes the same `shards`"
            ));
        }
        Ok(())
    }
}

/// Returns `true` if `channel` belongs to a shard that a node with `shard_count` shards lacks.
fn is_beyond(channel: &[u8], shard_count: usize) -> bool {
    let parts = str::from_utf8(channel).ok().and_then(shard_name::split);
    parts.is_some_and(|(shard, _)| shard >= shard_count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_shard_is_worth_a_warning() {
        let is_missing = |shard| is_beyond(shard_name::qualify(shard, "net").as_bytes(), 2);
        assert_eq!([0, 1, 2].map(is_missing), [false, false, true]);
    }
}
