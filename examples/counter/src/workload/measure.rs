//! A benchmark of convergence latency and throughput. All servers run in one process, over TCP, without a write-ahead
//! log.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::time::timeout;

use crate::model::{Change, ChangeKind, Seen};
use crate::server::{Page, RETRY};

/// The longest wait for a server to converge. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs both measurements on the `pages` of all servers, and prints the results.
pub async fn run(mut pages: Vec<Page>, changes: i64) -> Result<()> {
    let servers = pages.len();
    let mut times = measure_latency(&mut pages, changes).await?;
    times.sort_unstable();
    let median = times[times.len() / 2];
    let p99 = times[times.len() * 99 / 100];
    println!(
        "a vote reaches all {servers} servers in {median:.1?} (median), {p99:.1?} (99th percentile)"
    );
    let (took, rate) = measure_throughput(&mut pages, changes).await?;
    println!(
        "{changes} concurrent views per server reached all servers in {took:.1?}, {rate:.0} a second"
    );
    println!("all servers converged; unacknowledged updates are resent after {RETRY:?}");
    Ok(())
}

/// Casts one vote at a time, rotating through the servers, and returns the time that each vote took to reach all
/// servers.
async fn measure_latency(pages: &mut [Page], changes: i64) -> Result<Vec<Duration>> {
    let mut times = Vec::new();
    for number in 0..changes {
        // Alternate between upvotes and downvotes.
        let by = if number % 2 == 0 { 1 } else { -1 };
        let started = Instant::now();
        pages[number as usize % pages.len()]
            .submit(ChangeKind::Vote, by)
            .await;
        wait_for(pages, |seen| seen.votes == (by + 1) / 2).await?;
        times.push(started.elapsed());
    }
    Ok(times)
}

/// Submits `changes` page views to every server as fast as possible. Returns the time until all servers have converged,
/// and the throughput in views per second.
async fn measure_throughput(pages: &mut [Page], changes: i64) -> Result<(Duration, f64)> {
    let started = Instant::now();
    let all = changes * pages.len() as i64;
    for _ in 0..changes {
        for page in &*pages {
            page.submit(ChangeKind::Look, 0).await;
        }
    }
    wait_for(pages, |seen| seen.looks == all).await?;
    let took = started.elapsed();
    Ok((took, all as f64 / took.as_secs_f64()))
}

async fn wait_for(pages: &mut [Page], condition: impl Fn(&Seen) -> bool) -> Result<()> {
    for page in pages {
        timeout(TIMEOUT, page.wait_for(&condition))
            .await
            .context("timed out waiting for a server to converge")?;
    }
    Ok(())
}

impl Page {
    async fn submit(&self, kind: ChangeKind, by: i64) {
        self.changes
            .send(Change {
                kind,
                by,
                key: "".into(),
                text: "".into(),
            })
            .await;
    }
}
