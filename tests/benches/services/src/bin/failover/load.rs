//! The closed-loop load of all systems: each caller stores a new entry as soon as its previous one is acknowledged.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tokio::task::JoinSet;

use crate::Result;
use crate::order::{Order, item, key};

/// The time after which the benchmark gives up waiting for a cluster.
pub const PATIENCE: Duration = Duration::from_secs(60);

const RETRY_DELAY: Duration = Duration::from_millis(5);

/// A client of a store, with one request in flight.
pub trait Caller: Send + 'static {
    /// Stores the entry `number`. Returns `false` if the outcome is unknown, and `Err` if a retry would not help.
    fn try_put(&mut self, number: u64) -> impl Future<Output = Result<bool>> + Send;
}

/// The puts to make. The load ends with its numbers or its duration, whichever comes first.
#[derive(Serialize, Deserialize)]
pub struct Load {
    pub caller_count: usize,
    pub numbers: Range<u64>,
    pub duration: Duration,
}

#[derive(Serialize, Deserialize)]
pub struct Outcome {
    pub put_count: u64,
    pub retry_count: u64,
    pub elapsed: Duration,
}

/// Returns the key and the value of the entry `number`. The value is random, so that no system gains from compression.
pub fn entry(number: u64) -> (String, Order) {
    let order = Order {
        item: item(number, true),
        quantity: number as u32,
    };
    (key(number), order)
}

/// Fails unless `found` is the value of the entry `number`.
pub fn check(number: u64, found: Option<&Order>) -> Result<()> {
    if found.is_some_and(|order| order.quantity == number as u32) {
        return Ok(());
    }
    Err(format!("the store has {found:?} as its entry {number}").into())
}

/// Stores the entry `number`, and returns the number of retries. These are safe, because a second put changes nothing.
pub async fn put(caller: &mut impl Caller, number: u64) -> Result<u64> {
    let start = Instant::now();
    let mut retry_count = 0;
    while !caller.try_put(number).await? {
        if start.elapsed() > PATIENCE {
            return Err(format!("a put was not acknowledged within {PATIENCE:?}").into());
        }
        retry_count += 1;
        tokio::time::sleep(RETRY_DELAY).await;
    }
    Ok(retry_count)
}

impl Load {
    pub async fn run(&self, callers: Vec<impl Caller>) -> Result<Outcome> {
        let next = Arc::new(AtomicU64::new(self.numbers.start));
        let end = self.numbers.end;
        let duration = self.duration;
        let start = Instant::now();

        let mut tasks: JoinSet<Result<u64>> = JoinSet::new();
        for mut caller in callers {
            let next = next.clone();
            tasks.spawn(async move {
                let mut retry_count = 0;
                while start.elapsed() < duration
                    && let number = next.fetch_add(1, Relaxed)
                    && number < end
                {
                    retry_count += put(&mut caller, number).await?;
                }
                Ok(retry_count)
            });
        }

        let mut retry_count = 0;
        while let Some(retries) = tasks.join_next().await {
            retry_count += retries??;
        }
        Ok(Outcome {
            put_count: next.load(Relaxed).min(end) - self.numbers.start,
            retry_count,
            elapsed: start.elapsed(),
        })
    }
}
