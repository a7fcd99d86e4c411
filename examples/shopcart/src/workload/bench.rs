//! A benchmark of convergence latency and throughput. All nodes run in one process, over TCP, without a write-ahead
//! log.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use mpcal_runtime::resource::{AddWinsSet, InputSender};
use mpcal_runtime::value::{Set, Str};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::arguments::Arguments;
use super::broadcast;
use crate::model::{Request, RequestKind, ShopperHandle};
use crate::node::{self, Carts};

/// The longest wait for a node to show a change. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Measures each cluster size from three nodes up to `--nodes`, and prints a table.
pub async fn run(arguments: &Arguments) -> Result<()> {
    println!(
        "nodes  seen by all, µs: median     99 %  bare broadcast: median     99 %  all at once, changes a second"
    );
    for nodes in 3.min(arguments.nodes)..=arguments.nodes {
        let deployment =
            node::deployment(nodes).bind_cart(|shopper| shopper.replica::<AddWinsSet<Str>>());
        // Use different ports for each cluster size, because the previous cluster's ports may not be free yet.
        let cluster = node::cluster(&deployment, arguments.base_port + 10 * (nodes - 2) as u16)?;
        let mut running = loopback::launch(&deployment, cluster, None).await?;
        let mut handles: Vec<_> = running
            .processes()
            .iter()
            .map(LocalNode::new)
            .collect::<Result<_>>()?;
        let ours = running
            .watch(measure_latency(&mut handles, arguments.changes))
            .await?;
        let rate = running
            .watch(measure_throughput(&mut handles, arguments.changes))
            .await?;
        let bare = broadcast::measure(nodes, arguments.changes).await?;
        let (median, p99) = quantiles(ours);
        let (bare_median, bare_p99) = quantiles(bare);
        println!("{nodes:5}  {median:24} {p99:8} {bare_median:23} {bare_p99:8} {rate:30.0}");
    }
    Ok(())
}

/// Returns the median and the 99th percentile of `times`, in microseconds.
fn quantiles(mut times: Vec<Duration>) -> (u128, u128) {
    times.sort_unstable();
    let at = |share: usize| times[(times.len() - 1) * share / 100].as_micros();
    (at(50), at(99))
}

/// A handle to a node that runs in this process.
struct LocalNode {
    id: i64,
    changes: InputSender<Request>,
    shown: watch::Receiver<Set<Str>>,
    /// The task that copies each cart to `shown`.
    watcher: JoinHandle<()>,
}

impl LocalNode {
    fn new(shopper: &ShopperHandle) -> Result<Self> {
        let seen = shopper.handle::<Carts>("screen")?;
        let (sender, shown) = watch::channel(Set::new());
        let watcher = tokio::spawn(async move {
            loop {
                sender.send_replace(seen.receive().await);
            }
        });
        Ok(Self {
            id: shopper.id(),
            changes: shopper.wish()?,
            shown,
            watcher,
        })
    }

    async fn submit(&self, kind: RequestKind, item: &Str) {
        self.changes
            .send(Request {
                item: item.clone(),
                kind,
            })
            .await;
    }

    async fn wait_for(&mut self, condition: impl FnMut(&Set<Str>) -> bool) -> Result<()> {
        let seen = timeout(TIMEOUT, self.shown.wait_for(condition)).await;
        seen.context("timed out waiting for a node to show the expected cart")?
            .context("a node exited unexpectedly")?;
        Ok(())
    }
}

impl Drop for LocalNode {
    fn drop(&mut self) {
        self.watcher.abort();
    }
}

/// Makes one change at a time, rotating through the nodes, and returns the time that each change took to reach all
/// nodes.
async fn measure_latency(handles: &mut [LocalNode], changes: u32) -> Result<Vec<Duration>> {
    let item = Str::from("milk");
    let mut times = Vec::new();
    for number in 0..changes as usize {
        let is_there = number % 2 == 0;
        let started = Instant::now();
        let kind = if is_there {
            RequestKind::Put
        } else {
            RequestKind::Drop
        };
        handles[number % handles.len()].submit(kind, &item).await;
        for handle in &mut *handles {
            handle
                .wait_for(|cart| cart.contains(&item) == is_there)
                .await?;
        }
        times.push(started.elapsed());
    }
    Ok(times)
}

/// Makes `changes` changes on every node concurrently. Returns the changes per second, measured until all nodes have
/// converged.
async fn measure_throughput(handles: &mut [LocalNode], changes: u32) -> Result<f64> {
    let started = Instant::now();
    let writers = handles.iter().map(|handle| {
        let id = handle.id;
        let sender = handle.changes.clone();
        tokio::spawn(async move {
            let some = Str::from(format!("some-{id}"));
            let last = Str::from(format!("last-{id}"));
            for number in 1..changes {
                let kind = if number % 2 == 0 {
                    RequestKind::Drop
                } else {
                    RequestKind::Put
                };
                sender
                    .send(Request {
                        item: some.clone(),
                        kind,
                    })
                    .await;
            }
            sender
                .send(Request {
                    item: last,
                    kind: RequestKind::Put,
                })
                .await;
        })
    });
    for writer in writers.collect::<Vec<_>>() {
        writer.await?;
    }
    let all = handles.len();
    for handle in &mut *handles {
        handle
            .wait_for(|cart| {
                cart.iter()
                    .filter(|item| item.as_str().starts_with("last-"))
                    .count()
                    == all
            })
            .await?;
    }
    Ok(f64::from(changes) * all as f64 / started.elapsed().as_secs_f64())
}
