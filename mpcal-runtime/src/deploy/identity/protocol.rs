//! The exchange in which two fixed nodes compare their logs with their memories of each other.
//!
//! 1. The caller sends its [`Credentials`].
//! 2. The callee pings the address that it has for the caller. It refuses a caller that is not the process at that address,
//!    and otherwise answers with its own credentials and its [`Sighting`] of the caller.
//! 3. The caller sends its sighting of the callee, and a [`Statement`] on its own log.
//! 4. The callee sends its statement. Both nodes then [conclude](Gatekeeper::conclude) the same from the two statements.
//! 5. A node that is still starting *confirms* its run once none of its peers has accused it. Only then does the other
//!    node store the run. It would otherwise remember a refused volume, and later accuse the right one.
//!
//! Each node thus believes only a process at an address in its own cluster file. A stranger or a copy that merely knows
//! this node's address can neither accuse it nor change its memory.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use tracing::Instrument;

use super::gatekeeper::{Candidate, Gatekeeper};
use super::lineage::{Finding, Sighting};
use crate::deploy::cluster::NodeSpec;
use crate::host::{self, Address, HandshakeStage};
use crate::resource::Control;
use crate::value::Value;

/// The channel of the exchange. No variable has this name.
pub(super) const CHANNEL: &str = "mpcal.nodes";

/// The time after which a process that has not answered a ping counts as down.
const PING_LIMIT: Duration = Duration::from_secs(2);

/// The time for which a caller waits for an exchange. It exceeds the callee's ping, but not a mailbox handshake.
const WAIT_LIMIT: Duration = Duration::from_secs(3);

/// The time for which a starting node keeps a connection open in order to confirm its run.
const CONFIRM_LIMIT: Duration = WAIT_LIMIT.saturating_mul(2);

/// A running node's description of itself.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Credentials {
    pub(super) model: String,
    pub(super) name: String,
    /// The node's address in its own cluster file.
    pub(super) address: Address,
    /// The id of the node's first process.
    pub(super) process: Option<Value>,
    /// The random id of this run.
    pub(super) run: u64,
    pub(super) has_log: bool,
}

/// A node's comparison of its log with the peer's sighting of it.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Statement {
    pub(super) finding: Finding,
    /// `true` if the operator has accepted a loss since the sighting.
    pub(super) is_accepted: bool,
    /// The current state of the log, or `None` if the node has no log.
    pub(super) log: Option<Sighting>,
    pub(super) is_restored: bool,
    /// `true` with `lost_data = "stop"`. Release 0.1.5 sets neither this nor `continues` if its cluster file lacks the key.
    pub(super) stops: bool,
    /// `true` with `lost_data = "continue"`.
    pub(super) continues: bool,
    /// `true` if the node has yet to confirm its run.
    pub(super) is_starting: bool,
}

/// The last step of an exchange.
struct Confirmation {
    control: Control,
    /// `true` if the peer waits for this node to confirm its run.
    is_owed: bool,
    /// The peer's run, if the peer has yet to confirm it.
    candidate: Option<Candidate>,
}

/// The reason why two nodes do not communicate.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Refusal {
    /// The exchange did not end.
    Unreachable,
    /// One node is a copy, or belongs to another cluster.
    Foreign(String),
    /// One node has lost data, or has an address that the other does not know yet.
    Unfit(String),
}

#[derive(Serialize, Deserialize)]
enum Request {
    Ping,
    Exchange(Credentials),
}

type Greeting = Result<(Credentials, Option<Sighting>), Refusal>;

impl From<io::Error> for Refusal {
    fn from(_: io::Error) -> Self {
        // The links report the cause, such as a wrong secret.
        Self::Unreachable
    }
}

impl Gatekeeper {
    /// Returns the credentials of the process at `address`, or `None` if none answers.
    pub(super) async fn ping(&self, address: &Address) -> Option<Credentials> {
        let pinged = host::timeout(PING_LIMIT, async {
            let mut control = Control::connect(&address.channel(CHANNEL), &self.config).await?;
            control.send(&Request::Ping).await?;
            control.receive().await
        });
        pinged.await.ok()?.ok()
    }

    /// Performs the exchange with the process at the address of `peer`, and admits that process unless this fails or
    /// the process is still starting. The peer's host has `connect_limit` to accept the connection.
    ///
    /// The exchange continues after [`WAIT_LIMIT`], or if the future is dropped. On a slow link it could otherwise never end.
    pub(super) async fn call(
        self: &Arc<Self>,
        peer: &NodeSpec,
        connect_limit: Duration,
    ) -> Result<(), Refusal> {
        let lock = Arc::clone(self.calls.lock().entry(peer.name.clone()).or_default());
        let called = host::timeout(WAIT_LIMIT, async {
            let turn = lock.lock_owned().await;
            let (done, outcome) = oneshot::channel();
            let (this, peer) = (self.clone(), peer.clone());
            let exchange = async move {
                let exchanged = this.exchange(&peer, connect_limit).await;
                let _ = done.send(exchanged.as_ref().map(|_| ()).map_err(Refusal::clone));
                drop(turn);

                // Without a confirmation, the first connection of a mailbox repeats the exchange.
                if let Ok(confirmation) = exchanged {
                    let _ = this.confirm(confirmation).await;
                }
            };

            host::spawn(exchange.in_current_span());
            outcome.await.ok()
        });
        called
            .await
            .ok()
            .flatten()
            .unwrap_or(Err(Refusal::Unreachable))
    }

    async fn exchange(
        &self,
        peer: &NodeSpec,
        connect_limit: Duration,
    ) -> Result<Confirmation, Refusal> {
        let address = peer.address.channel(CHANNEL);
        let mut control = Control::connect_within(&address, connect_limit, &self.config).await?;

        // A run that has ended meanwhile would look like a copy of the next one.
        self.table()?;
        control.send(&Request::Exchange(self.describe())).await?;

        let greeting: Greeting = control.receive().await?;
        let (theirs, sighting) = greeting?;
        if self.find(&theirs).is_none_or(|node| node.name != peer.name) {
            return Err(Refusal::Unfit(format!(
                "`{}` answers at {}, the address of `{}`: correct the cluster file",
                theirs.name.escape_debug(),
                peer.address,
                peer.name
            )));
        }

        self.prepare_log(sighting.as_ref()).await?;
        let own = self.statement(sighting.as_ref())?;
        let memory = self.memory_of(peer, &theirs)?;
        control.send(&(memory, &own)).await?;
        let statement = control.receive().await?;
        Ok(Confirmation {
            candidate: self.conclude(
                peer,
                theirs.run,
                sighting.as_ref(),
                &own,
                &statement,
                true,
            )?,
            is_owed: own.is_starting,
            control,
        })
    }

    /// Confirms this node's run, and admits that of the peer once the peer has confirmed it.
    async fn confirm(&self, confirmation: Confirmation) -> io::Result<()> {
        let Confirmation {
            mut control,
            is_owed,
            candidate,
        } = confirmation;
        if is_owed {
            host::timeout(CONFIRM_LIMIT, self.wait_until(|state| state.is_confirmed)).await?;
            control.send(&true).await?;
        }

        if let Some(candidate) = candidate {
            control.receive::<bool>().await?;
            self.admit_run(candidate)?;
        }
        Ok(())
    }

    /// Serves one connection to the channel.
    pub(super) async fn answer(
        self: Arc<Self>,
        mut control: Control,
        stage: HandshakeStage,
    ) -> io::Result<()> {
        let request = control.receive().await?;
        stage.mark_complete();

        // A node that is still recovering holds its address too, so a ping does not wait for that.
        let Request::Exchange(theirs) = request else {
            return control.send(&self.describe()).await;
        };
        self.wait_until(|state| state.is_open).await;

        let (peer, is_addressed) = match self.locate(&theirs).await {
            Ok(located) => located,
            Err(refusal) => return control.send(&Greeting::Err(refusal)).await,
        };
        let greeting = (self.describe(), self.memory_of(&peer, &theirs)?);
        control.send(&Greeting::Ok(greeting)).await?;

        let (sighting, statement): (Option<Sighting>, Statement) = control.receive().await?;
        self.prepare_log(sighting.as_ref().filter(|_| is_addressed))
            .await?;
        let own = self.statement(sighting.as_ref())?;

        // The caller needs the statement first, because the conclusion may stop this node.
        let sent = control.send(&own).await;
        let memory = sighting.as_ref();
        let concluded = self.conclude(&peer, theirs.run, memory, &own, &statement, is_addressed);
        let Ok(candidate) = concluded else {
            return sent;
        };
        sent?;

        let confirmation = Confirmation {
            control,
            is_owed: own.is_starting,
            candidate,
        };
        self.confirm(confirmation).await
    }

    /// Finds the node that a caller claims to be. Also returns `true` if the caller has that node's address.
    async fn locate(&self, theirs: &Credentials) -> Result<(NodeSpec, bool), Refusal> {
        let Some(peer) = self.find(theirs) else {
            return Err(Refusal::Unreachable);
        };

        match self.ping(&peer.address).await {
            Some(holder) if holder.run == theirs.run => Ok((peer, true)),
            Some(holder)
                if self
                    .find(&holder)
                    .is_some_and(|node| node.name == peer.name) =>
            {
                let refusal = self.refuse_copy(&peer, theirs);
                self.warn_once(&peer.name, theirs.run, &refusal);
                Err(refusal)
            }
            _ => {
                self.check_address(&peer, theirs)?;
                let is_addressed = peer.address == theirs.address;
                Ok((peer, is_addressed))
            }
        }
    }

    /// Compares this node's log with a peer's `sighting` of it.
    fn statement(&self, sighting: Option<&Sighting>) -> io::Result<Statement> {
        let table = self.table()?;
        let has_log = self.state.lock().has_log;
        let lineage = table.own().filter(|_| has_log);
        let compared = lineage.as_ref().zip(sighting);

        Ok(Statement {
            finding: compared.map_or(Finding::Intact, |(own, sighting)| own.compare(sighting)),
            is_accepted: compared.is_some_and(|(own, sighting)| own.supersedes(sighting)),
            log: lineage.as_ref().map(|own| own.sighting(table.position())),
            is_restored: lineage.is_some_and(|own| own.is_restored),
            stops: !self.tolerates_loss,
            continues: self.tolerates_loss,
            is_starting: !self.state.lock().is_confirmed,
        })
    }
}
