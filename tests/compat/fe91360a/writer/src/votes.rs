//! Three generated nodes of edition 2 that store two replicated variables.

use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::value::{Data, Seq};

use self::model::ClerkHandle;

pub mod model {
    mpcal_runtime::include_model!("votes");
}

const LIMIT: Duration = Duration::from_secs(60);

/// Runs `rounds` on the nodes in `data`, and returns the stored values after each round, as a line of text.
pub async fn run(data: &Path, rounds: RangeInclusive<i64>) -> Result<String, BoxError> {
    let deployment = model::deployment()
        .bind_total(|clerk| clerk.replicated(0_i64))
        .bind_history(|clerk| clerk.replicated(Seq::new()));
    let cluster = deployment.loopback(0)?.data(data);
    let running = deployment.start_all(&cluster).await?;

    let mut lines = String::new();
    for round in rounds {
        let ballots = running.process::<ClerkHandle>(1 + round % 3)?.ballots()?;
        let count = ballots.call(round, LIMIT).await?.to_value();
        lines += &format!("{count}\n");
    }

    running.shut_down().await?;
    Ok(lines)
}
