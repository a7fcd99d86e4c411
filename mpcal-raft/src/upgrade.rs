//! The check that keeps a command out of the log until every member can read it.

use mpcal_runtime::host;

use crate::codec::Encoding;
use crate::error::{Error, Result};
use crate::group::{Group, Progress};
use crate::requests::Requests;

/// Fails unless all members read a command of `version` in `encoding`. It waits only if the local view says otherwise.
pub(crate) async fn admit(
    group: &Group,
    requests: &Requests,
    version: u32,
    encoding: Encoding,
) -> Result<()> {
    if version == 0 && encoding == Encoding::Plain {
        return Ok(());
    }

    let id = group.settings.id;
    let check = |now: &Progress| now.membership.check_readable(version, encoding);
    let has_announced = |now: &Progress| now.membership.has_announced(id, &now.report);
    let is_admitted = |now: &Progress| has_announced(now) && check(now).is_ok();
    if is_admitted(&group.progress.borrow()) {
        return Ok(());
    }

    // This replica may lag, and members that have just started need a moment to announce their versions.
    let catch_up = group.while_running(async {
        requests.read_barrier().await?;
        group.progressed(has_announced).await;
        let patience = group
            .settings
            .election_timeout
            .min(group.settings.request_timeout / 4);
        let _ = host::timeout(patience, group.progressed(is_admitted)).await;
        Ok(())
    });

    // Boxing this rare path keeps the future of every proposal small.
    Box::pin(catch_up).await?;

    check(&group.progress.borrow())
        .map_err(|reason| Error::UpgradePending(format!("the command {reason}")))
}
