//! The time for which a group remembers its idempotency keys.
//!
//! A busy group uses [`MIN_KEYS`] keys within one request timeout, so a limit on their number alone would let a prompt
//! retry take effect again. The log has no clock. Each replica therefore notes how many keys it has applied, and enters
//! that number in the log a minute later. A restart or a lag only makes it wait longer.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;

use crate::error::Result;
use crate::group::Group;
use crate::ledger::{MIN_KEYS, Notice};

/// The time between two samples of the number of keys.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// The number of intervals after which a key is old.
const RETAINED_INTERVALS: usize = 12;
/// The number of remembered keys at which a replica refuses further ones, which bounds their memory.
const MAX_KEYS: u64 = 1_000_000;

/// Returns `true` if the group must forget keys before it takes more.
pub(crate) fn is_full(group: &Group) -> bool {
    let keys = group.progress.borrow().key_numbers.clone();
    keys.end - keys.start >= MAX_KEYS
}

/// Lets the group forget its old keys. Never returns.
pub(crate) async fn run(group: Arc<Group>) -> Result<()> {
    let mut samples = VecDeque::new();
    loop {
        host::sleep(SAMPLE_INTERVAL).await;
        let keys = group.progress.borrow().key_numbers.clone();
        samples.push_back(keys.end);
        if samples.len() <= RETAINED_INTERVALS {
            continue;
        }

        let has_excess = keys.end - keys.start > MIN_KEYS as u64;
        if let Some(before) = samples
            .pop_front()
            .filter(|before| has_excess && *before > keys.start)
        {
            group.control.post(Notice::ExpireKeys { before });
        }
    }
}
