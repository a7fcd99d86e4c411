//! The channel on which a node gives its status to the command `--status`.
//!
//! It is on the node's own port, and has the cluster's authentication. The request is `true` if it asks for variables.
//! The response is a [`NodeReport`] in JSON, which unlike the positional encoding survives the addition of fields.
//!
//! An idle node opens no connections, so it would not know that its peers refuse it. The node therefore performs
//! [`trials`] before it answers.

mod trials;

use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::join;
use tracing::Instrument;

use self::trials::Trials;
use super::cluster::NodeSpec;
use super::error::Result;
use super::node::NodeCore;
use super::report::{Disclosure, NodeReport};
use crate::host;
use crate::resource::{Control, MailboxConfig};

/// No variable has this name.
const CHANNEL: &str = "mpcal.status";

/// The time that a connection has to send its request.
const REQUEST_TIME: Duration = Duration::from_secs(5);

/// The time that a peer has for its trial handshakes. A report may take as long, so the command allows for it.
const TRIAL_TIME: Duration = Duration::from_secs(1);

pub(super) const VARIABLES_REFUSED: &str = "variables are users' data: to serve them, set `expose_variables = true` in the node's cluster file";

/// Starts to answer inquiries. A simulation gets no extra task, so that its seeds keep their meaning.
pub(super) fn serve(core: &Arc<NodeCore>) -> Result<()> {
    if !host::is_os() {
        return Ok(());
    }

    let node = Arc::downgrade(core);
    let server = Control::serve(
        core.listener(CHANNEL)?,
        core.known_nodes(),
        core.cluster.settings.mailboxes.clone(),
        move |control, _, _| Box::pin(answer(control, node.clone())),
    );
    let background = &mut core.resources.lock().background;
    background.spawn(host::boxed_task(server.in_current_span()));
    Ok(())
}

async fn answer(mut control: Control, node: Weak<NodeCore>) -> io::Result<()> {
    let wants_variables = host::timeout(REQUEST_TIME, control.receive()).await??;
    let core = node.upgrade().ok_or(io::ErrorKind::NotConnected)?;

    let disclosure = core.allowed_disclosure(wants_variables);
    let report = core.report(disclosure.unwrap_or(Disclosure::Nothing));
    let mut trials = Trials::new(core.running_core().as_ref().unwrap_or(&core));
    drop(core);

    let (mut report, _) = join(report, host::timeout(TRIAL_TIME, trials.finish())).await;
    trials.add_to(&mut report);
    let sent = control.send(&serde_json::to_string(&report)?).await;

    // A slow peer would warn of a handshake that was abandoned.
    trials.finish().await;
    sent
}

/// Asks `node` for its status. It leaves its variables out unless its own cluster file allows them.
pub(super) async fn ask(
    node: &NodeSpec,
    config: &MailboxConfig,
    wants_variables: bool,
) -> io::Result<NodeReport> {
    let mut control = Control::connect(&node.address.channel(CHANNEL), config).await?;
    control.send(&wants_variables).await?;
    Ok(serde_json::from_str(&control.receive::<String>().await?)?)
}

impl NodeCore {
    /// Returns the disclosure for a request from the network, or `None` if the variables that it wants are not exposed.
    pub(super) fn allowed_disclosure(&self, wants_variables: bool) -> Option<Disclosure> {
        match (wants_variables, self.cluster.settings.expose_variables) {
            (false, _) => Some(Disclosure::Nothing),
            (true, true) => Some(Disclosure::Variables),
            (true, false) => None,
        }
    }
}
