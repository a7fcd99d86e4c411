//! A rate limit on log messages that clients can cause.

use std::collections::BTreeMap;
use std::time::Duration;

use mpcal_runtime::host;
use parking_lot::Mutex;
use tokio::time::Instant;

/// The time after which the limits are reset.
const PERIOD: Duration = Duration::from_secs(60);
/// The number of equal messages in a period, so that one misconfigured client does not hide the others.
const MAX_REPEATS: usize = 5;

/// A limit of `MAX` messages per period, for one kind of event.
#[derive(Default)]
pub(crate) struct Throttle<const MAX: usize = 60>(Mutex<Window>);

#[derive(Default)]
struct Window {
    start: Option<Instant>,
    counts: BTreeMap<String, usize>,
    logged_count: usize,
    omitted_count: u64,
}

impl<const MAX: usize> Throttle<MAX> {
    pub(crate) fn warn(&self, message: String) {
        if let Some(line) = self.admit(host::now(), message) {
            tracing::warn!(target: "raftkv::audit", "{line}");
        }
    }

    pub(crate) fn info(&self, message: String) {
        if let Some(line) = self.admit(host::now(), message) {
            tracing::info!(target: "raftkv::audit", "{line}");
        }
    }

    /// Returns the line to log, or `None` if a limit applies.
    fn admit(&self, now: Instant, mut message: String) -> Option<String> {
        let mut window = self.0.lock();
        if window.start.is_none_or(|start| now - start >= PERIOD) {
            *window = Window {
                start: Some(now),
                omitted_count: window.omitted_count,
                ..Window::default()
            };
        }

        let count = window.counts.get(&message).map_or(1, |earlier| earlier + 1);
        if count > MAX_REPEATS || window.logged_count == MAX {
            window.omitted_count += 1;
            return None;
        }
        window.counts.insert(message.clone(), count);
        window.logged_count += 1;

        let omitted_count = std::mem::take(&mut window.omitted_count);
        if omitted_count > 0 {
            message += &format!(" ({omitted_count} similar messages were omitted)");
        }
        if count == MAX_REPEATS || window.logged_count == MAX {
            message += " (omitting further ones for up to a minute)";
        }
        Some(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_limited_and_counted() {
        let throttle = Throttle::<8>::default();
        let start = Instant::now();

        assert_eq!(
            (0..100)
                .filter_map(|_| throttle.admit(start, "same".into()))
                .count(),
            5
        );
        assert_eq!(
            (0..100)
                .filter_map(|number| throttle.admit(start, number.to_string()))
                .count(),
            3
        );
        assert_eq!(
            throttle.admit(start + PERIOD, "same".into()).unwrap(),
            "same (97 similar messages were omitted)"
        );
    }
}
