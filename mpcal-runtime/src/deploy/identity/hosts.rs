//! A new node's question to its peers: on which other node have its processes run?
//!
//! In an [exchange](super::protocol), a peer knows this node's processes only from its own cluster file, which may be
//! older. Here the node names them itself. This has a channel of its own, which a node of release 0.1.5 closes.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use super::gatekeeper::Gatekeeper;
use super::lineage::NO_LOG;
use crate::deploy::cluster::NodeSpec;
use crate::host::{self, HandshakeStage};
use crate::resource::Control;
use crate::value::Value;

/// The channel of the question. No variable has this name.
pub(super) const CHANNEL: &str = "mpcal.hosts";

/// The ids of processes, each with the name of a node that has run it.
pub(super) type Hosts = Vec<(Value, String)>;

impl Gatekeeper {
    /// Returns the nodes on which `peer` has last seen the processes `ids`. Its host has `connect_limit` to accept the
    /// connection.
    pub(super) async fn ask_for_hosts(
        &self,
        peer: &NodeSpec,
        ids: &[Value],
        connect_limit: Duration,
    ) -> io::Result<Hosts> {
        let address = peer.address.channel(CHANNEL);
        let mut control = Control::connect_within(&address, connect_limit, &self.config).await?;
        control.send(&(&self.own.model, ids)).await?;
        host::timeout(self.config.handshake_timeout, control.receive::<Hosts>()).await?
    }

    /// Serves one connection to the channel.
    pub(super) async fn name_hosts(
        self: Arc<Self>,
        mut control: Control,
        stage: HandshakeStage,
    ) -> io::Result<()> {
        let (model, ids): (String, Vec<Value>) = control.receive().await?;
        stage.mark_complete();
        self.wait_until(|state| state.is_open).await;

        let mut hosts = Hosts::new();
        if model == self.own.model {
            hosts = self.known_hosts(ids)?;
        }
        control.send(&hosts).await
    }

    /// Returns the processes among `ids` that this node runs, or has seen on a node with a log.
    fn known_hosts(&self, ids: Vec<Value>) -> io::Result<Hosts> {
        let core = self.core.upgrade().ok_or(io::ErrorKind::NotConnected)?;
        let own = super::changes::own_processes(&core);
        let record = core.record();
        let table = self.table()?;
        let has_log = |host: &String| {
            let sighting = table.peer(host);
            *host == self.own.name || sighting.is_some_and(|sighting| sighting.log != NO_LOG)
        };

        let mut hosts = Hosts::new();
        for id in ids {
            if own.contains(&id) {
                hosts.push((id, self.own.name.clone()));
            } else if let Some(host) = record.host(&id).filter(has_log) {
                hosts.push((id, host));
            }
        }
        Ok(hosts)
    }
}
