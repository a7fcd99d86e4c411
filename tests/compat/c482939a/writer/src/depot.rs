//! A generated node with a replicated log, and a durable member of an open set that joins it.

use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;

use mpcal_runtime::deploy::{BoxError, Member};
use mpcal_runtime::value::Data;

use self::model::{CourierHandle, KeeperHandle};

pub mod model {
    mpcal_runtime::include_model!("depot");
}

const LIMIT: Duration = Duration::from_secs(60);

/// Runs `rounds` on the nodes in `data`, and returns their stored values after each round, as a line of text.
pub async fn run(
    data: &Path,
    rounds: RangeInclusive<i64>,
    compact_at: u64,
) -> Result<String, BoxError> {
    let deployment = model::deployment();
    let mut cluster = deployment.loopback(0)?.data(data.join("fixed"));
    cluster.nodes.truncate(1);
    cluster.settings.log.compact_at = compact_at;
    let running = deployment.start_all(&cluster).await?;

    let mut member = Member::new(running.cluster().nodes[0].address.clone(), 7_i64);
    member.settings.data = data.join("member");
    member.settings.peer_wait = Duration::ZERO;
    let joined = deployment.discover(&member).await?;
    let member = deployment.start(&joined, &joined.nodes[0].name).await?;

    let orders = running.process::<KeeperHandle>(0)?.orders()?;
    let trips = member.process::<CourierHandle>(7)?.trips()?;
    let mut lines = String::new();
    for round in rounds {
        let report = orders.call(round, LIMIT).await?.to_value();
        let tour = trips.call(round, LIMIT).await?.to_value();
        lines += &format!("{report} {tour}\n");
    }

    member.shut_down().await?;
    running.shut_down().await?;
    Ok(lines)
}
