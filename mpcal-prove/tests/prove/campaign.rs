//! The size, seed, time limit and counts of a randomized test.
//!
//! `MPCAL_NIGHTLY` selects the full size. `SEED` sets the first seed, `PROOF_CASES` the number of cases, and
//! `PROOF_SECONDS` the time after which no further case starts.

use std::collections::BTreeMap;
use std::env;
use std::time::{Duration, Instant};

/// The number of cases between two lines of progress.
const PROGRESS_INTERVAL: u64 = 20;

pub(crate) fn is_nightly() -> bool {
    env::var_os("MPCAL_NIGHTLY").is_some()
}

pub(crate) fn first_seed() -> u64 {
    number("SEED").unwrap_or(1)
}

fn number(variable: &str) -> Option<u64> {
    let text = env::var(variable).ok()?;
    Some(
        text.parse()
            .unwrap_or_else(|_| panic!("{variable} is not a number: {text}")),
    )
}

/// A run of a randomized test.
pub(crate) struct Campaign {
    name: &'static str,
    size: u64,
    start: Instant,
    limit: Duration,
    outcomes: BTreeMap<String, u64>,
}

impl Campaign {
    pub(crate) fn new(name: &'static str, small_size: u64, full_size: u64) -> Self {
        let size = if is_nightly() { full_size } else { small_size };
        Self {
            name,
            size: number("PROOF_CASES").unwrap_or(size),
            start: Instant::now(),
            limit: Duration::from_secs(number("PROOF_SECONDS").unwrap_or(3_600)),
            outcomes: BTreeMap::new(),
        }
    }

    pub(crate) fn is_over(&self) -> bool {
        self.total() >= self.size || self.start.elapsed() >= self.limit
    }

    pub(crate) fn total(&self) -> u64 {
        self.outcomes.values().sum()
    }

    pub(crate) fn count(&self, outcome: &str) -> u64 {
        self.outcomes.get(outcome).copied().unwrap_or(0)
    }

    pub(crate) fn record(&mut self, outcome: &str) {
        *self.outcomes.entry(outcome.into()).or_default() += 1;
        if self.total().is_multiple_of(PROGRESS_INTERVAL) && !self.is_over() {
            self.print();
        }
    }

    /// Prints the final counts, and asserts that a case has run.
    pub(crate) fn finish(&self) {
        self.print();
        assert!(self.total() > 0, "no case has run");
    }

    fn print(&self) {
        println!(
            "{} of {} {} from seed {} in {} s: {:?}",
            self.total(),
            self.size,
            self.name,
            first_seed(),
            self.start.elapsed().as_secs(),
            self.outcomes
        );
    }
}
