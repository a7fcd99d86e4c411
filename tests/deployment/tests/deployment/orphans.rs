//! Nodes that start beside stored state which nothing reads.

use std::time::Duration;
use std::{fs, thread};

use anyhow::Result;
use mpcal_runtime::host::sleep;
use mpcal_runtime::resource::Shared;
use mpcal_runtime::value::Value;

use crate::durable_replication::tills::{self, Constants};
use crate::durable_replication::{assert_refused, deployment, discarding, sell, warnings_of};
use crate::losses::depot;
use crate::warnings::LIMIT;
use crate::wiring::alone;

#[test]
fn a_node_refuses_until_the_state_is_discarded() {
    warnings_of(async {
        let mut cluster = deployment().loopback(7000)?;
        sell(&deployment().stored_as("sold[_]", "sales[_]"), &cluster, 1).await?;
        assert_refused(&deployment(), &cluster, "uses: `sales[1]`;").await;

        // A value that is in use survives its entry, and a deleted one needs none.
        let listing = discarding(&discarding(&cluster, "sales"), "replicated(till)");
        assert_eq!(sell(&deployment(), &listing, 1).await?, 2);
        assert_eq!(sell(&deployment(), &cluster, 1).await?, 3);

        cluster.nodes[2].name = "renamed".to_owned();
        assert_refused(&deployment(), &cluster, "name it `till-3` again").await;
        Ok(())
    });
}

#[test]
fn an_outbox_waits_for_a_receiver_without_a_node() {
    let deployment = tills::deployment().bind_total(|_| Ok(Shared::new(0)));
    warnings_of(async {
        let whole = deployment.loopback(7000)?;
        let mut partial = whole.clone();
        partial.nodes.remove(1);
        for cluster in [&whole, &partial] {
            let node = deployment
                .start(&alone(cluster, "till-1"), "till-1")
                .await?;
            node.process::<tills::TillHandle>(1)?
                .orders()?
                .call(2, LIMIT)
                .await?;
            node.shut_down().await?;
            sleep(Duration::from_secs(1)).await;
        }

        let running = deployment.start_all(&whole).await?;
        sleep(Duration::from_secs(5)).await;
        let orders = running.process::<tills::TillHandle>(2)?.orders()?;
        assert_eq!(orders.call(0, LIMIT).await?.reported, 4);
        Ok(())
    });
}

#[tokio::test]
async fn a_refused_upgrade_converts_nothing() -> Result<()> {
    let original = tills::deployment().constants(Constants { till_count: 1 });
    let upgraded = original
        .clone()
        .stored_as("sold[_]", "sales[_]")
        .prepare(|node| Ok(node.wal()?.migrate("net", 1, |price: Value| Ok(price))?))
        .serve(|_| {
            // The log's thread gets time to write what the link has converted.
            thread::sleep(Duration::from_millis(50));
            async { Ok(()) }
        });

    let directory = tempfile::tempdir()?;
    let cluster = original.loopback(0)?.data(directory.path());
    let log = directory
        .path()
        .join(format!("{}.wal", cluster.nodes[0].name));
    sell(&original, &cluster, 2).await?;
    let before = fs::read(&log)?;

    assert_refused(&upgraded, &cluster, "uses: `sold[1]`;").await;
    assert!(fs::read(&log)? == before, "the log has changed");
    assert_eq!(sell(&original, &cluster, 3).await?, 5);
    Ok(())
}

#[tokio::test]
async fn a_log_that_was_opened_late_is_free_for_the_next_start() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let mut cluster = depot::deployment().loopback(0)?.data(directory.path());
    cluster.nodes.truncate(1);

    let node = depot::deployment()
        .start_all(&cluster)
        .await?
        .take("receiver")?;
    let _log = node.wal()?;
    node.shut_down().await?;

    depot::deployment().start_all(&cluster).await?;
    Ok(())
}
