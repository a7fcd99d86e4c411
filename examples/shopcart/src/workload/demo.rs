//! The default demo: changes the cart while the nodes, which run as child processes, are partitioned, killed and
//! restarted.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::arguments::Arguments;
use super::network::FaultyNetwork;
use super::process::{Cart, NodeProcess};

/// Runs a scripted scenario, followed by random changes and faults.
pub async fn run(arguments: &Arguments, data: &Path) -> Result<()> {
    let network = FaultyNetwork::start(arguments.base_port, arguments.nodes).await?;
    let processes = BTreeMap::new();
    let expected = Cart::new();
    let slowest = Duration::ZERO;
    let mut shop = Shop {
        arguments,
        data,
        network,
        processes,
        expected,
        slowest,
    };
    shop.run_scenarios().await?;
    shop.run_random_faults().await?;
    // Wait for the children to exit, so that the next run finds their ports free.
    for process in shop.processes.into_values() {
        process.kill().await?;
    }
    Ok(())
}

/// The running nodes and the expected contents of the cart.
struct Shop<'a> {
    arguments: &'a Arguments,
    data: &'a Path,
    network: FaultyNetwork,
    processes: BTreeMap<i64, NodeProcess>,
    /// The items that have been added and not removed.
    expected: Cart,
    /// The longest delay between submitting a change to a node and seeing the change in that node's cart.
    slowest: Duration,
}

impl Shop<'_> {
    /// Runs three scenarios: a node joins late, an addition races with a removal, and a node is killed and restarted.
    async fn run_scenarios(&mut self) -> Result<()> {
        let last = self.arguments.nodes;
        for id in 1..last {
            self.join(id).await?;
        }
        self.put(1, "milk").await?;
        let started = Instant::now();
        self.join(last).await?;
        self.converge().await?;
        println!(
            "node {last} joined and caught up in {:.1?}",
            started.elapsed()
        );

        self.network.partition([1]);
        self.drop(1, "milk").await?;
        self.drop(2, "milk").await?;
        self.put(2, "milk").await?;
        self.put(1, "bread").await?;
        ensure!(
            !self.process(1)?.cart().contains("milk"),
            "node 1 received an update across the partition"
        );
        let took = self.heal().await?;
        println!(
            "node 1 removed milk while node 2 added it: all nodes have milk {took:.1?} after the partition healed"
        );

        self.leave(2).await?;
        self.put(1, "tea").await?;
        self.network.partition([2]);
        self.join(2).await?;
        let cart = self.process(2)?.cart();
        ensure!(
            cart.contains("milk") && !cart.contains("tea"),
            "node 2 recovered {cart:?}, expected milk and no tea"
        );
        let took = self.heal().await?;
        println!(
            "node 2 was killed, recovered its cart, and caught up {took:.1?} after the partition healed"
        );
        Ok(())
    }

    /// Makes random changes while nodes are partitioned and killed at random, then checks that all carts converge.
    async fn run_random_faults(&mut self) -> Result<()> {
        let nodes = self.arguments.nodes;
        let changes = self.arguments.changes;
        let mut random = fastrand::Rng::with_seed(7);
        let mut partitions = 0;
        let mut kills = 0;
        let started = Instant::now();
        for number in 0..changes {
            let id = random.i64(1..=nodes);
            match random.u8(..20) {
                0 => {
                    self.network
                        .partition((1..=nodes).filter(|_| random.bool()));
                    partitions += 1;
                }
                1 => {
                    self.leave(id).await?;
                    self.join(id).await?;
                    kills += 1;
                }
                _ => {}
            }
            let cart = self.process(id)?.cart();
            let old = random.usize(..2 + cart.len());
            match cart.iter().nth(old) {
                Some(item) if cart.len() > 5 => self.drop(id, item).await?,
                _ => self.put(id, &format!("thing-{number}")).await?,
            }
        }
        let seconds = started.elapsed().as_secs_f64();
        let rate = f64::from(changes) / seconds;
        println!(
            "{changes} changes with {partitions} partitions and {kills} kills in {seconds:.2} s, {rate:.0} a second"
        );
        println!(
            "every node showed its own changes within {:.1?}",
            self.slowest
        );
        let took = self.heal().await?;
        let count = self.expected.len();
        println!(
            "every cart is the same {took:.1?} after the last partition healed: {count} items, as expected"
        );
        Ok(())
    }

    async fn join(&mut self, id: i64) -> Result<()> {
        self.processes
            .insert(id, NodeProcess::start(self.arguments, self.data, id).await?);
        Ok(())
    }

    async fn leave(&mut self, id: i64) -> Result<()> {
        self.processes
            .remove(&id)
            .with_context(|| format!("node {id} is not running"))?
            .kill()
            .await
    }

    fn process(&mut self, id: i64) -> Result<&mut NodeProcess> {
        self.processes
            .get_mut(&id)
            .with_context(|| format!("node {id} is not running"))
    }

    async fn put(&mut self, id: i64, item: &str) -> Result<()> {
        let took = self.process(id)?.put(item).await?;
        self.slowest = self.slowest.max(took);
        self.expected.insert(item.to_owned());
        Ok(())
    }

    async fn drop(&mut self, id: i64, item: &str) -> Result<()> {
        let took = self.process(id)?.drop(item).await?;
        self.slowest = self.slowest.max(took);
        self.expected.remove(item);
        Ok(())
    }

    /// Heals the partition, and returns the time that all nodes took to show the expected cart.
    async fn heal(&mut self) -> Result<Duration> {
        let started = Instant::now();
        self.network.partition([]);
        self.converge().await?;
        Ok(started.elapsed())
    }

    /// Waits until all nodes show the expected cart.
    async fn converge(&mut self) -> Result<()> {
        for process in self.processes.values_mut() {
            process.wait_for(|cart| *cart == self.expected).await?;
        }
        Ok(())
    }
}
