//! The resource for the mapping macro `Now`.

use std::time::{Duration, SystemTime};

use crate::base::error::{Error, StepResult};
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;

/// The node's wall clock. A read returns the milliseconds since the Unix epoch, and a write is an error.
///
/// All reads of one step return the same instant, even through different `WallClock`s. The time comes from
/// [`Host::time_of_day`](crate::host::Host::time_of_day), so a later step may read an earlier instant.
///
/// # Examples
///
/// ```
/// use mpcal_runtime::MappingMacro;
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::standard::WallClock;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let mut now = WallClock::new();
/// let step = commit(|section| Ok((now.read(section, &())?, now.read(section, &())?)));
/// let (first, second) = step.await.unwrap();
/// assert_eq!(first, second);
/// # }
/// ```
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct WallClock;

impl WallClock {
    /// Creates the resource.
    #[must_use]
    pub fn new() -> Self {
        Self
    }
}

impl MappingMacro for WallClock {
    type Index = ();
    type Read = i64;
    type Write = i64;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<i64> {
        Ok(unix_millis(section.time_of_day()))
    }

    fn write(&mut self, _: &mut Section, (): &(), _: i64) -> StepResult<()> {
        let message = "a step writes to a parameter that is mapped via `Now`, which is read-only";
        Err(Error::Resource(message.to_owned()).into())
    }
}

/// Returns the milliseconds from the Unix epoch to `time`, which are negative before 1970.
pub(super) fn unix_millis(time: SystemTime) -> i64 {
    let millis = |duration: Duration| i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
    match time.duration_since(SystemTime::UNIX_EPOCH) {
        Ok(since) => millis(since),
        Err(before) => -millis(before.duration()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instant_counts_milliseconds_in_both_directions() {
        let offset = Duration::from_micros(1_500_900);
        assert_eq!(unix_millis(SystemTime::UNIX_EPOCH + offset), 1500);
        assert_eq!(unix_millis(SystemTime::UNIX_EPOCH - offset), -1500);
    }
}
