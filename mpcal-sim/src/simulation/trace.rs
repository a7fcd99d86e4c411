//! The event trace of a simulated run, which is used for failure reports and for detecting nondeterminism.

use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use xxhash_rust::xxh3::Xxh3;

/// The number of most recent events that a trace keeps as text, unless it keeps all events.
const MAX_RECENT_EVENTS: usize = 200;

/// The event trace of a simulated run: a hash of all events, and the text of the most recent ones.
///
/// Two traces are equal if they have the same event count and hash, so identical runs have equal traces.
#[derive(Clone, Default)]
pub struct Trace {
    hash: Xxh3,
    count: u64,
    /// The number of steps that the processes have taken. Steps are not events.
    step_count: u64,
    keeps_all: bool,
    events: VecDeque<(Duration, String)>,
}

impl Trace {
    /// Creates a trace that keeps the text of every simulation event. A default trace keeps only the most recent
    /// events.
    pub(super) fn unbounded() -> Self {
        Self {
            keeps_all: true,
            ..Self::default()
        }
    }

    /// Describes the first event at which two traces differ, or returns `None` if they are equal. Both traces must be
    /// [`unbounded`](Self::unbounded).
    pub(super) fn first_difference(&self, other: &Self) -> Option<String> {
        let count = self.events.len().max(other.events.len());
        let at = (0..count).find(|n| self.events.get(*n) != other.events.get(*n))?;
        let line = |trace: &Self| match trace.events.get(at) {
            Some((at, event)) => format!("at {at:?}: {event}"),
            None => "no event".to_owned(),
        };
        Some(format!(
            "event {at}; first run: {}; second run: {}",
            line(self),
            line(other)
        ))
    }

    pub(super) fn add(&mut self, at: Duration, event: String) {
        self.hash.update(&at.as_nanos().to_le_bytes());
        self.hash.update(event.as_bytes());
        self.count += 1;
        if self.events.len() == MAX_RECENT_EVENTS && !self.keeps_all {
            self.events.pop_front();
        }
        self.events.push_back((at, event));
    }

    pub(super) fn count_step(&mut self) {
        self.step_count += 1;
    }

    pub(super) fn step_count(&self) -> u64 {
        self.step_count
    }

    /// Returns the total number of events in the run.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Returns a hash of all events and their times.
    #[must_use]
    pub fn hash(&self) -> u128 {
        self.hash.digest128()
    }
}

impl PartialEq for Trace {
    fn eq(&self, other: &Self) -> bool {
        self.count == other.count && self.hash() == other.hash()
    }
}

impl Eq for Trace {}

impl fmt::Debug for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Trace")
            .field("count", &self.count)
            .field("hash", &self.hash())
            .finish_non_exhaustive()
    }
}

/// Formats the most recent events, one per line.
impl fmt::Display for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.events
            .iter()
            .try_for_each(|(at, event)| writeln!(f, "  {:>11.6}s  {event}", at.as_secs_f64()))
    }
}

/// Returns a hash of `bytes`, which the trace records instead of the bytes themselves.
pub(super) fn checksum(bytes: &[u8]) -> u64 {
    xxhash_rust::xxh3::xxh3_64(bytes)
}
