//! The warnings of a server that stays without a leader.

use std::time::Duration;

use mpcal_runtime::host;

use crate::handle::Handle;
use crate::settings::ConsensusSettings;

/// The number of election timeouts after which the first warning is logged.
const TIMEOUTS: u32 = 10;
/// The interval between further warnings.
const INTERVAL: Duration = Duration::from_secs(60);

/// Warns whenever the server has known no leader for longer than an election takes. Never returns.
pub(crate) async fn warn(server: Handle, settings: ConsensusSettings) {
    let mut leadership = server.leadership();
    while leadership
        .wait_for(|now| now.leader.is_none())
        .await
        .is_ok()
    {
        let since = host::now();
        let mut delay = TIMEOUTS * settings.election_timeout;
        while host::timeout(delay, leadership.wait_for(|now| now.leader.is_some()))
            .await
            .is_err()
        {
            let seconds = (host::now() - since).as_secs();
            tracing::warn!(
                "no leader for {seconds} s: {}",
                advice(server.status().last == 0, &settings)
            );
            delay = INTERVAL;
        }
    }
}

/// Returns the likely remedy. `is_new` is `true` if the server has never received an entry.
fn advice(is_new: bool, settings: &ConsensusSettings) -> String {
    let majority =
        "check that a majority of the voters runs, and that they and this server reach each other";
    let has_flags = settings
        .initial_cluster
        .iter()
        .all(|member| member.id.is_none());
    match (is_new, has_flags) {
        (false, _) => majority.to_owned(),
        (true, false) => format!("{majority}. A new server also waits for `raftkv members --add`"),
        (true, true) => format!(
            "{majority}. After `etcdctl member add`, move {} aside and start with `--initial-cluster-state existing`",
            settings.data.display()
        ),
    }
}
