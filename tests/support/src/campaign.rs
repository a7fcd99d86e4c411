//! The loop of every fuzzer: consecutive seeds up to a count or a time limit, and a tally of the outcomes.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};
use std::{env, fmt, iter};

/// Returns the number in an environment variable, or `None` if the variable is not set.
pub fn env_number(variable: &str) -> Option<u64> {
    let text = env::var(variable).ok()?;
    let number = text.parse();
    Some(number.unwrap_or_else(|_| panic!("{variable} is not a number: {text}")))
}

/// One run of a fuzzer. It displays as its first seed, its duration so far and its tally.
pub struct Campaign {
    seeds: Range<u64>,
    start: Instant,
    time_limit: Duration,
    tally: BTreeMap<String, u64>,
}

impl Campaign {
    /// Starts a campaign of at most `count` seeds, in which no further case starts after `seconds`.
    pub fn new(first_seed: u64, count: u64, seconds: u64) -> Self {
        Self {
            seeds: first_seed..first_seed.saturating_add(count),
            start: Instant::now(),
            time_limit: Duration::from_secs(seconds),
            tally: BTreeMap::new(),
        }
    }

    /// Takes `SEED COUNT SECONDS` from a command line. Returns `None` unless they are numbers.
    pub fn from_arguments(arguments: &mut env::Args) -> Option<Self> {
        let mut number = || arguments.next()?.parse().ok();
        Some(Self::new(number()?, number()?, number()?))
    }

    /// Yields the seeds one by one, until the time is up.
    pub fn seeds(&self) -> impl Iterator<Item = u64> + use<> {
        self.batches(1, |_| true).flatten()
    }

    /// Yields the selected seeds in batches of at most `size`, until the time is up.
    pub fn batches<F: Fn(&u64) -> bool>(
        &self,
        size: usize,
        selects: F,
    ) -> impl Iterator<Item = Vec<u64>> + use<F> {
        let Self {
            start, time_limit, ..
        } = *self;
        let mut seeds = self.seeds.clone().filter(selects);

        // The first batch ignores the limit, so that a campaign without time cannot pass vacuously.
        let turns = iter::repeat(()).take_while(move |()| start.elapsed() < time_limit);
        iter::once(()).chain(turns).map_while(move |()| {
            let batch: Vec<_> = seeds.by_ref().take(size).collect();
            (!batch.is_empty()).then_some(batch)
        })
    }

    /// Adds one to the count of `outcome`.
    pub fn record(&mut self, outcome: impl Into<String>) {
        *self.tally.entry(outcome.into()).or_default() += 1;
    }

    /// Returns how often `outcome` was recorded.
    pub fn count(&self, outcome: &str) -> u64 {
        self.tally.get(outcome).copied().unwrap_or(0)
    }

    /// Returns the sum of all counts.
    pub fn total(&self) -> u64 {
        self.tally.values().sum()
    }
}

impl fmt::Display for Campaign {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let elapsed = self.start.elapsed();
        write!(f, "from seed {}, in {elapsed:.0?}:", self.seeds.start)?;
        for (outcome, count) in &self.tally {
            write!(f, "\n{count:>8} {outcome}")?;
        }
        Ok(())
    }
}

#[test]
fn a_campaign_ends_at_its_count_or_its_time_limit() {
    let odd = Campaign::new(5, 6, u64::MAX).batches(2, |seed| seed % 2 == 1);
    assert!(odd.eq([vec![5, 7], vec![9]]));
    assert!(Campaign::new(5, u64::MAX, 0).seeds().eq([5]));
}
