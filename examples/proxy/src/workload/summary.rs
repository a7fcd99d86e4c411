//! Statistics about the responses that the clients received.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Instant;

use crate::model::Reply;

/// The number of requests that each back-end answered.
pub struct Summary {
    started: Instant,
    by_backend: BTreeMap<i64, i64>,
    /// The number of requests that failed because no back-end answered.
    failed: i64,
}

impl Summary {
    /// Creates an empty summary and starts its clock.
    pub fn new() -> Self {
        Self {
            started: Instant::now(),
            by_backend: BTreeMap::new(),
            failed: 0,
        }
    }

    /// Counts one response.
    pub fn add(&mut self, response: &Reply) {
        if response.ok {
            *self.by_backend.entry(response.by).or_default() += 1;
        } else {
            self.failed += 1;
        }
    }

    /// Returns the number of completed requests, including failed ones.
    pub fn requests(&self) -> i64 {
        self.by_backend.values().sum::<i64>() + self.failed
    }

    /// Returns the back-end that has answered the most requests, or `None` if no back-end has answered yet.
    pub fn busiest(&self) -> Option<i64> {
        self.by_backend
            .iter()
            .max_by_key(|(_, count)| **count)
            .map(|(id, _)| *id)
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (id, count) in &self.by_backend {
            writeln!(f, "back-end {id} answered {count}")?;
        }
        writeln!(
            f,
            "{} requests failed because no back-end answered",
            self.failed
        )?;
        let requests = self.requests();
        let elapsed = self.started.elapsed();
        write!(
            f,
            "{requests} requests in {elapsed:.0?}: {:.0} a second",
            requests as f64 / elapsed.as_secs_f64()
        )
    }
}
