//! The workload: clients put and get as fast as they can, and check that no answer is stale and no put is applied
//! twice.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use mpcal_runtime::value::Str;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::client::Client;
use crate::model::{ClientHandle, RequestKind, ToldRecord};

/// The time limit for one command. It is generous to allow for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(120);

const KEYS: u64 = 100;

/// A fixed number of commands that the clients share, and their results.
#[derive(Clone)]
pub struct Workload {
    commands: u64,
    /// The maximum random delay before each command.
    pause: Duration,
    /// The starting sequence number. Each client gives its commands sequence numbers above this value.
    number: i64,
    answered: watch::Sender<u64>,
    history: Arc<Mutex<History>>,
}

/// A summary of the answers that the clients have received.
#[derive(Default)]
struct History {
    submitted: u64,
    /// The newest version of each key.
    newest: HashMap<Str, i64>,
    /// The value of each version of each key. Every put writes a unique value, so a version has exactly one value.
    values: HashMap<(Str, i64), Str>,
    /// For each key, the set of version numbers that successful puts have returned.
    made: HashMap<Str, BTreeSet<i64>>,
}

impl History {
    /// Records an answer and checks it as the model's invariant `ToldRight` does.
    ///
    /// `known` is the newest version of the key that any client had seen when the command was submitted.
    fn add(&mut self, told: ToldRecord, known: i64) -> Result<()> {
        let ToldRecord {
            kind,
            key,
            value,
            version,
        } = told;
        let oldest = if kind == RequestKind::Put {
            known + 1
        } else {
            known
        };
        ensure!(
            version >= oldest,
            "stale answer for {key:?}: got version {version} after version {known}"
        );
        let newest = self.newest.entry(key.clone()).or_default();
        *newest = version.max(*newest);
        let recorded = self
            .values
            .entry((key.clone(), version))
            .or_insert_with(|| value.clone());
        ensure!(
            *recorded == value,
            "version {version} of {key:?} has two values: {recorded:?} and {value:?}"
        );
        if kind == RequestKind::Put {
            self.made.entry(key).or_default().insert(version);
        }
        Ok(())
    }

    /// Checks that each put was applied exactly once. Call this after all commands have been answered.
    ///
    /// A put that was applied twice leaves a gap in the versions that puts returned.
    fn check(&self) -> Result<()> {
        for (key, made) in &self.made {
            let all = made
                .first()
                .zip(made.last())
                .map_or(0, |(first, last)| last - first + 1);
            ensure!(
                all == made.len() as i64,
                "a put was applied twice: {} puts created {all} versions of {key:?}",
                made.len()
            );
        }
        Ok(())
    }
}

impl Workload {
    pub fn new(commands: u64, pause: Duration, number: i64) -> Self {
        Self {
            commands,
            pause,
            number,
            answered: watch::Sender::new(0),
            history: Arc::default(),
        }
    }

    /// Returns the number of commands that have been answered.
    pub fn count(&self) -> u64 {
        *self.answered.borrow()
    }

    /// Waits until `count` commands have been answered.
    pub async fn answered(&self, count: u64) -> Result<()> {
        self.answered
            .subscribe()
            .wait_for(|answered| *answered >= count)
            .await?;
        Ok(())
    }

    /// Runs all commands through `clients`, checks the results and prints the throughput.
    pub async fn run(&self, clients: Vec<ClientHandle>) -> Result<()> {
        let started = Instant::now();
        let mut tasks = JoinSet::new();
        for (number, client) in (0..).zip(clients) {
            tasks.spawn(self.clone().run_client(
                Client::new(&client, self.number)?,
                fastrand::Rng::with_seed(number),
            ));
        }
        while let Some(done) = tasks.join_next().await {
            done??;
        }
        self.history.lock().check()?;
        let seconds = started.elapsed().as_secs_f64();
        let commands = self.commands;
        println!(
            "{commands} commands in {seconds:.2} s, {:.0} a second",
            commands as f64 / seconds
        );
        println!("no answer was stale, and each put was applied once");
        Ok(())
    }

    /// Submits random puts and gets through `client` until the workload has no commands left.
    async fn run_client(self, mut client: Client, mut random: fastrand::Rng) -> Result<()> {
        loop {
            if !self.pause.is_zero() {
                sleep(self.pause.mul_f64(random.f64())).await;
            }
            let key = Str::from(format!("key-{}", random.u64(..KEYS)));
            let (number, known) = {
                let mut history = self.history.lock();
                history.submitted += 1;
                (
                    history.submitted,
                    history.newest.get(&key).copied().unwrap_or_default(),
                )
            };
            if number > self.commands {
                return Ok(());
            }
            let kind = if random.bool() {
                RequestKind::Put
            } else {
                RequestKind::Get
            };
            let answer = client.call(kind, &key, Str::from(number.to_string()));
            let told = timeout(TIMEOUT, answer)
                .await
                .with_context(|| format!("command {number} timed out"))?;
            self.history.lock().add(told, known)?;
            self.answered.send_modify(|answered| *answered += 1);
        }
    }
}
