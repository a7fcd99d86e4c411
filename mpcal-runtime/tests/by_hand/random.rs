//! Seeded random number generators and environment settings for randomized tests.

#![allow(dead_code, reason = "not every test uses both functions")]

/// Returns the number in the environment variable `name`, or `default` if it is unset or invalid.
pub(crate) fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name)
        .ok()
        .and_then(|value| value.parse().ok())
        .unwrap_or(default)
}

/// Returns the random number generator numbered `stream`, so that tasks that share a seed draw different numbers.
pub(crate) fn stream_rng(seed: u64, stream: u64) -> fastrand::Rng {
    fastrand::Rng::with_seed(seed ^ (stream << 32))
}
