//! The workload: clients download files that exist in two versions, and check that each download matches one version.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use fastrand::Rng;
use mpcal_runtime::value::Str;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::files::{Files, split};
use crate::model::ClientHandle;
use crate::nodes::fetch;

const FILES: u64 = 4;

/// Generates the old or the new content of file number `file`.
fn content(file: u64, is_new: bool) -> Vec<u8> {
    let mut random = Rng::with_seed(2 * file + u64::from(is_new));
    let mut content = vec![0; random.usize(..200_000)];
    random.fill(&mut content);
    content
}

/// Generates all files, in their old or their new version.
pub fn files(is_new: bool) -> Files {
    (0..FILES)
        .map(|file| {
            (
                Str::from(format!("file-{file}")),
                split(&content(file, is_new)),
            )
        })
        .collect()
}

/// A fixed number of downloads that the clients share, and their results.
pub struct Workload {
    fetches: u64,
    requested: watch::Sender<u64>,
    results: Mutex<Results>,
}

/// The results of the completed downloads.
#[derive(Default)]
struct Results {
    bytes: usize,
    /// The number of downloads that returned the old version.
    old: u64,
    /// The number of downloads that returned the new version.
    new: u64,
    errors: u64,
}

impl Workload {
    /// Creates a workload of `fetches` downloads.
    pub fn new(fetches: u64) -> Self {
        Self {
            fetches,
            requested: watch::Sender::new(0),
            results: Mutex::default(),
        }
    }

    /// Waits until the given number of thirds of all downloads have started. For example, `2` waits for two thirds.
    pub async fn wait_for_thirds(&self, thirds: u64) -> Result<()> {
        self.requested
            .subscribe()
            .wait_for(|requested| requested * 3 >= self.fetches * thirds)
            .await?;
        Ok(())
    }

    /// Runs the downloads on `clients` and prints the results. A random delay of up to `pause` precedes each
    /// download.
    pub async fn fetch(
        self: &Arc<Self>,
        clients: Vec<ClientHandle>,
        pause: Duration,
    ) -> Result<()> {
        let started = Instant::now();
        let mut tasks = JoinSet::new();
        for client in clients {
            tasks.spawn(self.clone().run_client(client, pause));
        }
        while let Some(done) = tasks.join_next().await {
            done??;
        }
        let (
            seconds,
            Results {
                bytes,
                old,
                new,
                errors,
            },
        ) = (started.elapsed().as_secs_f64(), &*self.results.lock());
        println!(
            "{} files in {seconds:.2} s, {:.0} MB a second",
            self.fetches,
            *bytes as f64 / 1e6 / seconds
        );
        println!("{old} had the old version, {new} the new version, none mixed; {errors} failed");
        Ok(())
    }

    async fn run_client(self: Arc<Self>, client: ClientHandle, pause: Duration) -> Result<()> {
        let mut random = Rng::with_seed(client.id() as u64);
        while self.requested.send_if_modified(|requested| {
            let is_open = *requested < self.fetches;
            *requested += u64::from(is_open);
            is_open
        }) {
            sleep(pause.mul_f64(random.f64())).await;
            let file = random.u64(..FILES);
            let got = fetch(&client, &format!("file-{file}")).await;
            let mut results = self.results.lock();
            match got {
                Err(_) => results.errors += 1,
                Ok(got) => {
                    results.bytes += got.len();
                    match [false, true].map(|is_new| got == content(file, is_new)) {
                        [true, _] => results.old += 1,
                        [_, true] => results.new += 1,
                        _ => bail!("the download of file-{file} matches neither version"),
                    }
                }
            }
        }
        Ok(())
    }
}
