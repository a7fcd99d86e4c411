//! The defence against copies and strangers: binds the inquiries and the screen of `mpcal-raft` to this server.

use std::future::Future;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use anyhow::{Result, ensure};
use mpcal_raft::parts::founding::Founding;
use mpcal_raft::parts::inquiry::Inquiries;
use mpcal_raft::parts::link::Link;
use mpcal_raft::parts::screen::{LocalServer, Screen};
use mpcal_raft::parts::traffic::Kind;
use mpcal_runtime::host::Address;
use mpcal_runtime::resource::{Durable, Shared};
use mpcal_runtime::value::{Function, Str};

use super::fate::Fate;
use super::members::Details;
use super::peers::PeerPort;
use crate::raft::{Configuration, Envelope, Message};

const CHANNEL: &str = "inquiries";
/// The name of the only group that a server has.
const GROUP: &str = "";

/// A server's end of the channel for inquiries, before the server runs.
pub(crate) struct IdentityCheck(Arc<Inquiries>);

impl IdentityCheck {
    /// Opens the channel of the server `id`, which gives `address` as its own.
    pub(crate) fn open(id: i64, address: &Address, port: &PeerPort) -> Result<Self> {
        let own = (id, address.to_string().into());
        let inquiries =
            Inquiries::open(own, &port.channels()?, CHANNEL, &port.peers, &port.config)?;
        Ok(Self(Arc::new(inquiries)))
    }

    /// Fails if another process runs `disk` at `address`, where the peers expect this server. Its port is bound to
    /// `listening`.
    pub(crate) async fn refuse_copy(
        &self,
        address: &Address,
        listening: SocketAddr,
        disk: i64,
        fate: &Fate,
    ) -> Result<()> {
        let group = GROUP.into();
        let is_copy = tokio::select! {
            biased;
            is_copy = self.0.finds_original(address, listening, &group, disk) => is_copy,
            () = self.0.serve(|_| None::<Arc<Screen>>) => false,
        };
        ensure!(!is_copy, fate.copied(&address.to_string()));
        Ok(())
    }

    /// Returns the screen of the server in `view`, and the task that makes and answers inquiries.
    pub(crate) fn screen(
        self,
        view: ServerView,
        port: &PeerPort,
        founding: Founding,
    ) -> (Arc<Screen>, impl Future<Output = ()> + use<>) {
        let Self(inquiries) = self;
        let peers = port.peers.clone();
        let screen = Screen::new(view, GROUP.into(), inquiries.clone(), peers, founding);

        let running = screen.clone();
        let task = async move {
            let answer = inquiries.serve(|_| Some(running.clone()));
            tokio::join!(answer, running.clone().run());
        };
        (screen, task)
    }
}

/// The model's variables that the screen reads, and the means by which it acts.
pub(crate) struct ServerView {
    pub fate: Fate,
    pub term: Durable<i64>,
    pub held: Durable<Function<i64, i64>>,
    pub leader: Shared<i64>,
    pub configuration: Shared<Configuration>,
    pub settled: Shared<Configuration>,
    pub link: Link<Envelope>,
    /// The reason why the server must stop.
    pub failure: Arc<OnceLock<String>>,
}

impl LocalServer for ServerView {
    fn disk(&self) -> i64 {
        self.fate.disk
    }

    fn cluster(&self) -> i64 {
        let settled = self.settled.inspect(|now| now.cluster);
        if settled == 0 && self.held.load().get(&self.disk()) > Some(&0) {
            return self.configuration.inspect(|now| now.cluster);
        }
        settled
    }

    fn leadership(&self) -> (i64, i64) {
        (self.term.load(), self.leader.load())
    }

    fn is_empty(&self) -> bool {
        self.fate.raft_log.load().last() == 0
    }

    fn disk_of(&self, id: i64) -> Option<i64> {
        self.configuration
            .inspect(|now| now.members.get(&id).map(|member| member.disk))
    }

    fn address_of(&self, id: i64) -> Option<Str> {
        let configuration = self.configuration.load();
        let address = Details::of(configuration.members.get(&id)?).peers()?;
        Some(address.to_string().into())
    }

    /// A cluster that was forced, or has had other members, is no accident.
    fn may_have_lost(&self, _: i64) -> bool {
        self.settled
            .inspect(|now| now.members.len() == 1 && now.retired.is_empty())
    }

    fn greet(&self, id: i64) {
        let from = self.fate.id;
        let envelope = Envelope {
            message: Message::Hello { from, term: 0 },
            disk: self.disk(),
            cluster: self.cluster(),
            your_disk: 0,
            your_index: 0,
        };
        let (peers, clients) = self.link.header.clone();
        self.link
            .mailboxes
            .try_send(&id, &(peers, clients, envelope));
        self.link.traffic.count_sent(Kind::Hello);
    }

    fn warn(&self, message: &str) {
        tracing::warn!("{message}");
    }

    fn stop_as_copy(&self, original: &Str) {
        let _ = self.failure.set(self.fate.copied(original.as_str()));
    }
}
