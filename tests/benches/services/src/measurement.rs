//! The clock, statistics and keys of both benchmarks.

use std::sync::LazyLock;
use std::time::Duration;

use mpcal_runtime::value::Value;
use rustix::time::{ClockId, clock_gettime};

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Returns the CPU time of this process so far. Other load on the machine disturbs it less than elapsed time.
pub fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).expect("CPU time is positive")
}

/// Returns the median of `samples`, which must not be empty.
pub fn median(mut samples: Vec<f64>) -> f64 {
    samples.sort_by(f64::total_cmp);
    f64::midpoint(samples[(samples.len() - 1) / 2], samples[samples.len() / 2])
}

/// Returns a distinct string of 16 bytes for each number. Consecutive numbers give strings that sort far apart.
///
/// The environment variable `KEY_PREFIX` puts a common text before those bytes.
pub fn key(number: usize) -> String {
    static PREFIX: LazyLock<String> =
        LazyLock::new(|| std::env::var("KEY_PREFIX").unwrap_or_default());
    format!(
        "{}{:016x}",
        *PREFIX,
        (number as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15)
    )
}

pub fn text(text: &str) -> Value {
    Value::Str(text.into())
}
