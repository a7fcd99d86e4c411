//! The warnings and errors of nodes that lose state or messages, or that record only some of their steps.

use std::fs;
use std::future::pending;
use std::time::Duration;

use anyhow::Result;
use mpcal_runtime::conformance::commit;
use mpcal_runtime::deploy::{BindContext, Keyring};
use mpcal_runtime::host::sleep;
use mpcal_runtime::resource::{Durable, Shared, SigningKey};
use mpcal_runtime::standard::RequestError;
use mpcal_runtime::value::Str;
use mpcal_runtime::wal::WalConfig;
use mpcal_runtime::{MappingMacro, NodeConfig, StepLog};

use crate::durable_replication::tills::{self, Constants};
use crate::durable_replication::{assert_refused, deployment, sell, warnings_of};
use crate::links::post::{self, WriterHandle};
use crate::warnings::LIMIT;

pub(crate) mod depot {
    mpcal_runtime::include_model!("depot");
}

#[test]
fn an_undelivered_reliable_message_fails_the_exit() {
    warnings_of(async {
        let deployment = depot::deployment();
        let cluster = deployment.loopback(7000)?;
        let send = || async {
            let mut sender = deployment.start(&cluster, cluster.node_of(3)?).await?;
            sender.run_until(pending()).await
        };

        let error = send().await.unwrap_err().to_string();
        assert!(error.contains("to `net[0]` may be lost"), "{error}");

        let _receiver = deployment.start(&cluster, "receiver").await?;
        send().await?;
        Ok(())
    });
}

#[test]
fn every_sender_gets_a_connection() {
    let warnings = warnings_of(async {
        let deployment = depot::deployment().constants(depot::Constants { sender_count: 257 });
        let cluster = deployment.loopback(7000)?.colocate("senders", 3..260);
        let mut running = deployment.start_all(&cluster).await?;
        running.take("senders")?.run_until(pending()).await?;
        Ok(())
    });
    assert!(!warnings.contains("their own connections"), "{warnings}");
}

#[test]
fn a_caller_learns_that_a_reply_was_dropped() {
    let warnings = warnings_of(async {
        let deployment = depot::deployment();
        let node = deployment
            .start(&deployment.loopback(7000)?, "pairs")
            .await?;
        let client = node.process::<depot::PairsHandle>(2)?.requests()?;

        let (first, _) = tokio::join!(client.call(1, LIMIT), client.call(2, LIMIT));
        assert_eq!(first, Err(RequestError::AmbiguousReply));

        let alone = client.call(3, LIMIT).await;
        assert!(
            matches!(alone, Err(RequestError::Unanswered(_))),
            "{alone:?}"
        );
        Ok(())
    });
    assert!(
        warnings.contains("a reply that it could not pair"),
        "{warnings}"
    );
}

#[test]
fn a_finished_node_names_the_inboxes_that_it_has_not_reached() {
    // A reader that has connected and then closed its port may have finished normally.
    for (has_connected, has_reader) in [(false, false), (true, false), (true, true)] {
        warnings_of(async {
            let deployment = post::deployment();
            let mut running = deployment.start_all(&deployment.loopback(7000)?).await?;
            let requests = running
                .process::<WriterHandle>(Str::from("ann"))?
                .requests()?;
            if has_connected {
                requests.send(2).await;
                sleep(Duration::from_secs(1)).await;
            }
            if !has_reader {
                running.kill(0)?;
            }

            requests.send(1).await;
            requests.send(0).await;
            let exit = running.take("writer-ann")?.run_until(pending()).await;
            let error = exit.err().map(|error| error.to_string());
            let error = error.unwrap_or_default();
            assert_eq!(error.is_empty(), has_connected, "{error}");
            assert_eq!(
                error.contains("reliable messages to `bounded[0]` may be lost"),
                !has_connected,
                "{error}"
            );
            Ok(())
        });
    }
}

#[test]
fn certificates_without_statements_are_refused() {
    let certify = |till: &BindContext<Constants, i64>| {
        let keys = (1..=3).map(|id| (i64::from(id), SigningKey::from_bytes(&[id; 32])));
        till.certified::<_, i64, i64, bool>(&Keyring::new(keys, []), [], 2)?;
        Ok(Shared::new(0))
    };
    let first = tills::deployment().bind_total(certify);
    let unwritten = first.clone().bind_limit(certify);
    let written = first.bind_sold(certify);

    let warnings = warnings_of(async {
        let cluster = written.loopback(7000)?;
        assert_refused(&unwritten, &cluster, "no process signs on `limit`").await;
        written.start_all(&cluster.data("other")).await?;
        Ok(())
    });
    assert_eq!(warnings, "");
}

#[test]
fn a_step_log_of_several_shards_is_reported() -> Result<()> {
    let directory = tempfile::tempdir()?;
    for shards in [1, 2] {
        let log = StepLog::create(directory.path().join(format!("{shards}.steps")))?;
        let mut cluster = deployment()
            .loopback(7000)?
            .record_steps(move |_| Ok(log.clone()));
        cluster.settings.shards = shards;

        let warnings = warnings_of(async { sell(&deployment(), &cluster, 1).await.map(drop) });
        assert_eq!(
            warnings.contains("records only shard 0"),
            shards > 1,
            "{warnings}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_configured_log_refuses_lost_records() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let path = directory.path().join("node.wal");
    let config = NodeConfig::<i64>::parse(
        "log = 'node.wal'\nmailbox = []",
        directory.path().join("node.toml"),
    )?;
    let count_start = || async {
        let wal = config.open_log(&WalConfig::default())?;
        let mut starts = Durable::new(&wal, "starts", 0_i64)?;
        let count = starts.load() + 1;
        commit(|section| starts.write(section, &(), count))
            .await
            .unwrap();
        wal.close().await.map(|()| count)
    };

    assert_eq!(count_start().await?, 1);
    let backup = fs::read(&path)?;
    assert_eq!(count_start().await?, 2);

    // A refusal keeps its evidence, so the next start is refused too.
    let assert_refused = async |part: &str| {
        for _ in 0..2 {
            let error = count_start().await.unwrap_err().to_string();
            assert!(error.contains(part), "{error}");
            assert!(error.contains("node.wal.flushed away"), "{error}");
        }
    };
    fs::remove_file(&path)?;
    assert_refused("is missing, but its watermark").await;
    fs::write(&path, backup)?;
    assert_refused("is truncated, damaged or an old copy").await;

    fs::remove_file(path.with_extension("wal.flushed"))?;
    assert_eq!(count_start().await?, 2);
    Ok(())
}
