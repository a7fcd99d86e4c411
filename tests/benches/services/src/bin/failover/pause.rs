//! The pause after `kill -9` of the leader: the longest put, with its retries, of a client of a surviving server.

use std::time::{Duration, Instant};

use crate::Result;
use crate::arguments::Arguments;
use crate::client::HttpClient;
use crate::cluster::{Cluster, REPLICA_COUNT, System};
use crate::load::{self, Load};
use crate::samples::summarize;

const FILLING_CALLER_COUNT: usize = 256;

/// The time for which the client calls before a kill. The replica that was killed last catches up meanwhile.
const LEAD_TIME: Duration = Duration::from_secs(1);

/// The time for which the client calls after its first success, in case the service stalls again.
const TRAIL_TIME: Duration = Duration::from_millis(500);

/// The number of old entries that are read after each kill, and also the number of recent ones.
const CHECK_COUNT: u64 = 20;

/// Prints a table of the pauses for each layout and size.
pub async fn measure(arguments: &Arguments) -> Result<()> {
    println!("\npause after kill -9 of the leader, in ms");
    println!(
        "{:<22}{:>10}{:>10}{:>10}  each kill",
        "", "entries", "median", "worst"
    );

    for layout in &arguments.layouts {
        let mut trial = Trial {
            cluster: Cluster::start(System::Generated(*layout))?,
            stored_count: 0,
        };
        let outcome = trial.run(arguments).await;
        outcome.map_err(|error| trial.cluster.explain(error))?;
    }
    Ok(())
}

/// A cluster that grows from each size to the next.
struct Trial {
    cluster: Cluster,
    /// The entries with lower numbers have been acknowledged.
    stored_count: u64,
}

impl Trial {
    async fn run(&mut self, arguments: &Arguments) -> Result<()> {
        for entry_count in &arguments.entry_counts {
            self.fill(*entry_count).await?;

            let mut pauses = Vec::new();
            for _ in 0..arguments.kill_count {
                pauses.push(self.kill_leader().await?.as_secs_f64() * 1e3);
            }

            let system = &self.cluster.system;
            let [_, median, worst] = summarize(&pauses);
            println!("{system:<22}{entry_count:>10}{median:>10.0}{worst:>10.0}  {pauses:.0?}");
        }
        Ok(())
    }

    async fn fill(&mut self, entry_count: u64) -> Result<()> {
        let load = Load {
            caller_count: FILLING_CALLER_COUNT,
            numbers: self.stored_count..entry_count.max(self.stored_count),
            duration: Duration::MAX,
        };

        let leader = self.cluster.leader().await?;
        let mut client = HttpClient::connect(self.cluster.endpoint(leader)).await?;
        self.stored_count += client.run(&load).await?.put_count;
        Ok(())
    }

    /// Kills the leader, returns the pause, and starts the killed replica again.
    async fn kill_leader(&mut self) -> Result<Duration> {
        let (leader, mut client) = loop {
            let leader = self.cluster.leader().await?;
            let survivor = (leader + 1) % REPLICA_COUNT;
            let mut client = HttpClient::connect(self.cluster.endpoint(survivor)).await?;
            self.keep_calling(&mut client, LEAD_TIME).await?;

            if self.cluster.leader().await? == leader {
                break (leader, client);
            }
            eprintln!("warning: the leader has changed without a kill");
        };

        let stored_before = self.stored_count;
        let killed_at = Instant::now();
        self.cluster.kill(leader);
        self.put(&mut client).await?;
        let first_wait = killed_at.elapsed();
        let later_wait = self.keep_calling(&mut client, TRAIL_TIME).await?;

        // A short pause is worthless if the new leader lacks entries.
        let old = (0..CHECK_COUNT).map(|step| step * stored_before / CHECK_COUNT);
        let recent = stored_before.saturating_sub(CHECK_COUNT)..stored_before;
        for number in old.chain(recent) {
            load::check(number, client.get(number).await?.as_ref())?;
        }

        self.cluster.start_server(leader)?;
        Ok(first_wait.max(later_wait))
    }

    /// Makes one put after another for `duration`, and returns the time of the longest.
    async fn keep_calling(
        &mut self,
        client: &mut HttpClient,
        duration: Duration,
    ) -> Result<Duration> {
        let start = Instant::now();
        let mut longest = Duration::ZERO;
        while start.elapsed() < duration {
            let called_at = Instant::now();
            self.put(client).await?;
            longest = longest.max(called_at.elapsed());
        }
        Ok(longest)
    }

    async fn put(&mut self, client: &mut HttpClient) -> Result<()> {
        load::put(client, self.stored_count).await?;
        self.stored_count += 1;
        Ok(())
    }
}
