//! The size, seed and time limit of a randomized test.
//!
//! `MPCAL_NIGHTLY` selects the full size. `SEED` sets the first seed, `PROOF_CASES` the number of cases, and
//! `PROOF_SECONDS` the time after which no further case starts.

use std::env;

use mpcal_test_support::{Campaign, env_number};

pub(crate) fn is_nightly() -> bool {
    env::var_os("MPCAL_NIGHTLY").is_some()
}

pub(crate) fn first_seed() -> u64 {
    env_number("SEED").unwrap_or(1)
}

pub(crate) fn campaign(small_size: u64, full_size: u64) -> Campaign {
    let size = if is_nightly() { full_size } else { small_size };
    let count = env_number("PROOF_CASES").unwrap_or(size);
    let seconds = env_number("PROOF_SECONDS").unwrap_or(3_600);
    Campaign::new(first_seed(), count, seconds)
}
