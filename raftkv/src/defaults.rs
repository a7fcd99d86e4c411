//! The values of the model's constants in a deployment, shared by servers and clients.

use crate::raft::Constants;
use crate::store;

/// The maximum number of log entries that the leader sends to a follower without an acknowledgement.
///
/// This many entries of the maximum size must fit into one message (`MAX_MESSAGE` in `cluster.rs`).
const WINDOW: i64 = 256;
/// The maximum number of Raft log entries that a server applies to its store in one atomic step. The model applies them
/// with the operator `CarryOutAll`, which recurses once per entry, so this limit bounds the recursion depth.
const BATCH: i64 = 32;
/// The default for the minimum number of past revisions that stay available to reads and watches.
pub(crate) const HISTORY: i64 = 10_000;
/// The number of client sessions that the servers are guaranteed to remember. A server needs a client's session to
/// recognize a retried command and avoid applying it twice.
const SESSIONS: i64 = 10_000;

/// Returns the model's constants for a cluster of `servers` servers, each of which retains at least `keep` applied log
/// entries.
///
/// Some of the constants exist only to limit the state space during model checking. Their values do not affect a
/// running server.
#[must_use]
pub fn constants(servers: usize, keep: i64) -> Constants {
    let num_servers = i64::try_from(servers).unwrap_or(i64::MAX);
    // Clients connect dynamically, so the servers have no fixed set of them.
    let num_clients = 0;
    let (pre_vote, lease_reads, window, batch) = (true, false, WINDOW, BATCH);
    let (history, sessions) = (HISTORY, SESSIONS);
    let checked = Constants::checked(store::between, store::total_size);
    Constants { num_servers, num_clients, pre_vote, lease_reads, window, batch, keep, history, sessions, ..checked }
}
