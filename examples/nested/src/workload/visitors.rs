//! The workload: visitors sign the petition, often at several desks, and check that each name is counted once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, ensure};
use fastrand::Rng;
use mpcal_runtime::value::Str;
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::desk::sign;
use crate::petition::DeskHandle;

/// The visitors of all desks, and a record of their visits.
pub struct Visitors {
    visits: usize,
    names: u64,
    desks: usize,
    history: Mutex<History>,
}

#[derive(Default)]
struct History {
    visits: usize,
    /// The visitors who have tried to sign.
    came: BTreeSet<u64>,
    /// The visitors whose signature was confirmed. If a desk crashes before it confirms, the visitor comes again.
    signed: BTreeSet<u64>,
    /// The latest count that each desk reported.
    reported: BTreeMap<i64, i64>,
}

impl Visitors {
    /// Creates a workload of `visits` visits to `desks` desks, by visitors with `names` distinct names.
    pub fn new(visits: usize, names: u64, desks: usize) -> Self {
        Self {
            visits,
            names,
            desks,
            history: Mutex::default(),
        }
    }

    /// Returns the final number of signatures once all visits have finished and every desk reports that number. Returns
    /// `None` until then.
    pub fn agreed_count(&self) -> Option<usize> {
        let history = self.history.lock();
        let count = history.came.len();
        let is_known = history.reported.len() == self.desks
            && history
                .reported
                .values()
                .all(|reported| *reported as usize == count);
        (is_known && history.visits >= self.visits && history.signed == history.came)
            .then_some(count)
    }

    /// Sends visitors to `desk` until all desks agree. A random delay of up to `pause` follows each visit.
    pub async fn visit(&self, desk: DeskHandle, pause: Duration) -> Result<()> {
        let id = desk.id();
        let mut random = Rng::with_seed(id as u64);
        while self.agreed_count().is_none() {
            let name = {
                let mut history = self.history.lock();
                history.visits += 1;
                let again = history
                    .came
                    .difference(&history.signed)
                    .next()
                    .or(history.came.first())
                    .copied();
                let name = again
                    .filter(|_| history.visits > self.visits)
                    .unwrap_or(random.u64(..self.names));
                history.came.insert(name);
                name
            };
            let reported = sign(&desk, Str::from(format!("visitor {name}"))).await?;
            {
                let mut history = self.history.lock();
                history.signed.insert(name);
                history.reported.insert(id, reported);
                ensure!(
                    reported as usize <= history.came.len(),
                    "desk {id} reports {reported} signatures, but only {} visitors came",
                    history.came.len()
                );
            }
            sleep(pause.mul_f64(random.f64())).await;
        }
        Ok(())
    }
}
