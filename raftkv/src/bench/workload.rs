//! Benchmark workloads: YCSB's A, B, C, D and F, uniformly distributed puts or gets, and range reads.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use clap::ValueEnum;

/// The exponent of the Zipfian key distribution, as in YCSB.
const SKEW: f64 = 0.99;

/// A mix of operations and a key distribution.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Mix {
    /// Writes only, to uniformly distributed keys
    Put,
    /// Reads only, of uniformly distributed keys
    Get,
    /// Range reads only, each of all keys
    Range,
    /// YCSB A: 50 % reads, 50 % writes
    A,
    /// YCSB B: 95 % reads, 5 % writes
    B,
    /// YCSB C: reads only
    C,
    /// YCSB D: 95 % reads, mostly of recent keys, 5 % inserts
    D,
    /// YCSB F: 50 % reads, 50 % read-modify-writes
    F,
}

/// One operation that a benchmark client performs. The benchmark's keys are numbered, and a variant's field is the number
/// of the key to access.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BenchOperation {
    Read(u32),
    Write(u32),
    ReadAndWrite(u32),
    ReadAll,
}

/// A generator of random operations for a [`Mix`].
#[derive(Clone)]
pub(super) struct Workload {
    mix: Mix,
    /// The current number of keys in the store. It grows during the YCSB D workload, which inserts new keys.
    keys: Arc<AtomicU32>,
    /// The cumulative probability distribution of the keys, ordered from the most to the least popular key. Empty if
    /// all keys are equally likely.
    popularity: Arc<[f64]>,
}

impl Workload {
    pub(super) fn new(mix: Mix, keys: u32) -> Self {
        let uniform = matches!(mix, Mix::Put | Mix::Get | Mix::Range);
        let popularity = if uniform {
            Arc::default()
        } else {
            zipfian(keys)
        };
        Self {
            mix,
            keys: Arc::new(keys.into()),
            popularity,
        }
    }

    pub(super) fn next(&self, random: &mut fastrand::Rng) -> BenchOperation {
        let percent = random.u8(..100);
        match self.mix {
            Mix::Put => BenchOperation::Write(self.key(random)),
            Mix::Get | Mix::C => BenchOperation::Read(self.key(random)),
            Mix::Range => BenchOperation::ReadAll,
            Mix::A if percent < 50 => BenchOperation::Read(self.key(random)),
            Mix::B if percent < 95 => BenchOperation::Read(self.key(random)),
            Mix::A | Mix::B => BenchOperation::Write(self.key(random)),
            Mix::D if percent < 95 => {
                let newest = self.keys.load(Ordering::Relaxed) - 1;
                BenchOperation::Read(newest - self.key(random))
            }
            Mix::D => BenchOperation::Write(self.keys.fetch_add(1, Ordering::Relaxed)),
            Mix::F if percent < 50 => BenchOperation::Read(self.key(random)),
            Mix::F => BenchOperation::ReadAndWrite(self.key(random)),
        }
    }

    /// Picks the number of a random key, according to the workload's distribution. The number is always less than the
    /// count of keys that the benchmark started with.
    fn key(&self, random: &mut fastrand::Rng) -> u32 {
        if self.popularity.is_empty() {
            return random.u32(..self.keys.load(Ordering::Relaxed));
        }
        let at = random.f64();
        let rank = self.popularity.partition_point(|up_to| *up_to <= at);
        rank.min(self.popularity.len() - 1) as u32
    }
}

/// Returns the cumulative probabilities for picking one of `keys` keys with a Zipfian distribution. The n-th most
/// popular key has a probability proportional to `1 / n^SKEW`.
fn zipfian(keys: u32) -> Arc<[f64]> {
    let weights = (1..=keys).map(|rank| f64::from(rank).powf(-SKEW));
    let sums = weights.scan(0.0, |sum, weight| {
        *sum += weight;
        Some(*sum)
    });
    let mut sums: Vec<f64> = sums.collect();
    let all = sums.last().copied().unwrap_or(1.0);
    sums.iter_mut().for_each(|sum| *sum /= all);
    sums.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Generates 100,000 operations of the workload `mix`, and returns the fraction of them that satisfy the predicate
    /// `counts`.
    fn count(mix: Mix, keys: u32, counts: impl Fn(BenchOperation) -> bool) -> f64 {
        let workload = Workload::new(mix, keys);
        let mut random = fastrand::Rng::with_seed(7);
        (0..100_000)
            .filter(|_| counts(workload.next(&mut random)))
            .count() as f64
            / 1e5
    }

    #[track_caller]
    fn assert_close(found: f64, expected: f64) {
        assert!(
            (found - expected).abs() < 0.01,
            "expected about {expected}, got {found}"
        );
    }

    #[test]
    fn mixes_have_the_shares_of_ycsb() {
        let reads = |action| matches!(action, BenchOperation::Read(_));
        for (mix, share) in [
            (Mix::Put, 0.0),
            (Mix::Get, 1.0),
            (Mix::A, 0.5),
            (Mix::B, 0.95),
            (Mix::C, 1.0),
            (Mix::D, 0.95),
            (Mix::F, 0.5),
        ] {
            assert_close(count(mix, 100, reads), share);
        }
        assert_close(
            count(Mix::F, 100, |action| {
                matches!(action, BenchOperation::ReadAndWrite(_))
            }),
            0.5,
        );
    }

    #[test]
    fn keys_follow_the_zipfian_or_uniform_distribution() {
        // With three keys, the most popular one has probability 1 / (1 + 2^-0.99 + 3^-0.99).
        assert_close(
            count(Mix::C, 3, |action| action == BenchOperation::Read(0)),
            0.5439,
        );
        assert_close(
            count(Mix::Get, 4, |action| action == BenchOperation::Read(0)),
            0.25,
        );
    }

    #[test]
    fn mix_d_reads_recently_inserted_keys() {
        let workload = Workload::new(Mix::D, 10);
        let mut random = fastrand::Rng::with_seed(7);
        let mut keys = 10;
        for _ in 0..10_000 {
            match workload.next(&mut random) {
                BenchOperation::Write(key) => {
                    assert_eq!(key, keys);
                    keys += 1;
                }
                BenchOperation::Read(key) => {
                    assert!((keys - 10..keys).contains(&key), "{key} of {keys}")
                }
                other @ (BenchOperation::ReadAndWrite(_) | BenchOperation::ReadAll) => {
                    panic!("{other:?}")
                }
            }
        }
        assert!(keys > 300);
    }
}
