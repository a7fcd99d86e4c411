//! The task that logs a server's problems: those of its log, its peers, its quorum and its credentials.

use std::net::SocketAddr;
use std::sync::Arc;

use mpcal_raft::parts::inspection::{self, GroupState, Inspector};
use mpcal_raft::parts::link::Link;
use mpcal_raft::parts::screen::Screen;
use mpcal_runtime::health::ProblemKind;

use crate::consensus::{founding, members};
use crate::handle::Handle;
use crate::raft::Envelope;
use crate::settings::{ConsensusSettings, Settings};

/// Logs the problems of `server`, which accepts its peers on `listening`. Never returns.
pub(crate) async fn report(
    server: Handle,
    link: Link<Envelope>,
    screen: Arc<Screen>,
    listening: SocketAddr,
    settings: Settings,
) {
    let Settings { consensus, api, .. } = settings;
    let peers = link.peers.clone();
    let mut inspector = Inspector::new(server.id, peers, consensus.election_timeout, members::name);

    inspection::report(move || {
        let configuration = server.parts.configuration.load();
        let is_new = server.parts.raft_log.load().last() == 0;
        let advice = advice(
            is_new,
            &consensus,
            founding::explain(&server.parts.gate.awaited_founders),
        );
        let cluster = GroupState {
            subject: "the cluster".to_owned(),
            leader: server.leader.load(),
            members: configuration.members.keys().collect(),
            voters: configuration.voters,
            responders: link.responders.clone(),
            advice,
        };

        let mut problems = server.parts.wal.problems();
        problems.extend(inspector.inspect(link.mailboxes.status(), &[cluster]));
        for mut problem in server.port.config.problems(listening) {
            // Operators search the log for this word, which also marks an open client port.
            if problem.kind == ProblemKind::NoSecret {
                problem.message.insert_str(0, "INSECURE: ");
            }
            problems.push(problem);
        }
        problems.extend(screen.problem());
        problems.extend(api.certificate_problems());
        problems
    })
    .await;
}

/// Returns the likely remedy for a lost quorum. `is_new` is `true` if the server has never received an entry, and
/// `wait` explains its wait for founders.
fn advice(is_new: bool, settings: &ConsensusSettings, wait: Option<String>) -> String {
    let majority =
        "check that a majority of the voters runs, and that they and this server reach each other";
    let remedy = wait.as_deref().unwrap_or(majority);
    let has_flags = settings
        .initial_cluster
        .iter()
        .all(|member| member.id.is_none());
    match (is_new, has_flags) {
        (false, _) => majority.to_owned(),
        (true, false) => format!("{remedy}. A new server also waits for `raftkv members --add`"),
        (true, true) => format!(
            "{remedy}. After `etcdctl member add`, move {} aside and start with `--initial-cluster-state existing`",
            settings.data.display()
        ),
    }
}
