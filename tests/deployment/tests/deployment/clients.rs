//! The wiring of timers, leases, calls, requests, replies and failure detectors.

use std::future::pending;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use mpcal_build::Config;
use mpcal_check::{Interpreted, SearchOptions};
use mpcal_runtime::deploy::RunningNode;
use mpcal_runtime::resource::AnswerError;
use tempfile::tempdir;
use tokio::time::timeout;

use self::desk::{AliasesHandle, ChatterHandle, JobsHandle, PairsHandle, Request, WatcherHandle};
use crate::warnings::{LIMIT, Warnings};

pub(crate) mod desk {
    mpcal_runtime::include_model!("desk");
}

pub(crate) fn deployment() -> desk::Deployment {
    desk::deployment()
        .call_start(|_| async { Ok(1) })
        .call_result(|_| pending())
        .call_work(|_| pending())
}

async fn start(node: &str, data: &Path) -> Result<RunningNode<desk::Constants>> {
    let mut cluster = deployment().loopback(0)?.data(data);
    cluster.nodes.retain(|spec| spec.name == node);
    Ok(deployment().start_all(&cluster).await?.take(node)?)
}

#[tokio::test(start_paused = true)]
async fn parameters_over_one_variable_share_their_resource() -> Result<()> {
    let data = tempdir()?;
    let node = start("aliases", data.path()).await?;
    let out = node.process::<AliasesHandle>(1)?.out()?;

    assert!(
        !timeout(LIMIT, out.receive()).await?,
        "the timer was restarted"
    );
    assert!(
        !timeout(LIMIT, out.receive()).await?,
        "the lease ends before the grant"
    );
    assert!(
        timeout(LIMIT, out.receive()).await?,
        "the call has a result"
    );
    Ok(())
}

/// The calls never return, so the process must also get past their concurrency limit.
async fn run_jobs(count: i64) -> Result<()> {
    let data = tempdir()?;
    let node = start("jobs", data.path()).await?;
    let orders = node.process::<JobsHandle>(2)?.orders()?;

    assert!(
        orders
            .call(Request { count }, Duration::from_secs(2))
            .await?
    );
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn each_job_gets_a_timer_and_a_call() -> Result<()> {
    run_jobs(300).await
}

#[tokio::test(start_paused = true)]
#[ignore = "slow without optimization"]
async fn a_hundred_thousand_timers_can_be_pending() -> Result<()> {
    run_jobs(100_000).await
}

#[tokio::test(start_paused = true)]
async fn a_request_outside_the_declared_set_is_refused() -> Result<()> {
    let data = tempdir()?;
    let node = start("jobs", data.path()).await?;
    let orders = node.process::<JobsHandle>(2)?.orders()?;

    let error = orders.call(Request { count: 0 }, LIMIT).await.unwrap_err();
    assert!(
        error
            .to_string()
            .starts_with("the request [count |-> 0] is refused"),
        "{error}"
    );
    assert!(orders.send(Request { count: -1 }).await.is_err());
    Ok(())
}

#[test]
fn the_checker_rejects_a_choice_that_is_not_accepted() -> Result<()> {
    let directory = tempdir()?;
    let path = directory.path().join("desk.tla");
    std::fs::write(
        &path,
        include_str!("../../models/desk.tla").replace("Requests({4},", "Requests({4, 5},"),
    )?;

    let compilation = Config::new().compilation(&path)?;
    let report = Interpreted::with_warnings(&compilation, None)
        .unwrap()
        .check(&SearchOptions::default(), &|_| {})
        .unwrap();
    assert!(
        report.to_string().contains("desk.tla:61: assertion failed"),
        "{report}"
    );
    Ok(())
}

#[tokio::test]
async fn a_caller_never_gets_the_reply_to_a_request_from_before_a_restart() -> Result<()> {
    let warnings = Warnings::capture();
    let data = tempdir()?;

    for _ in 0..2 {
        let node = start("pairs", data.path()).await?;
        let client = node.process::<PairsHandle>(3)?.requests()?;
        assert_eq!(
            client.call(1, Duration::from_millis(200)).await,
            Err(AnswerError::TimedOut)
        );
        node.shut_down().await?;
    }
    warnings.expect(1, "copy the field `requestId`").await;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn unread_replies_do_not_block_a_process() -> Result<()> {
    let warnings = Warnings::capture();
    let data = tempdir()?;
    let mut node = start("chatter", data.path()).await?;

    timeout(LIMIT, node.join()).await??;
    warnings
        .expect(1, "nothing reads the replies of `chatter(4).news`")
        .await;

    let news = node.process::<ChatterHandle>(4)?.news()?;
    assert!(std::iter::from_fn(|| news.try_receive()).eq(1..=1100));
    Ok(())
}

#[tokio::test]
async fn a_process_that_has_finished_is_not_suspected() -> Result<()> {
    let data = tempdir()?;
    let deployment = deployment().serve_chatter(|chatter| async move {
        loop {
            chatter.news()?.receive().await;
        }
    });
    let mut running = deployment
        .start_all(&deployment.loopback(0)?.data(data.path()))
        .await?;
    let watcher = running.process::<WatcherHandle>(5)?.asked()?;

    running.take("chatter")?.run_until(pending()).await?;
    running.kill(3_i64)?;
    while !watcher.call(3, LIMIT).await? {}

    assert!(!watcher.call(4, LIMIT).await?);
    assert!(
        !watcher.call(9, LIMIT).await?,
        "an id without a process is never down"
    );
    Ok(())
}
