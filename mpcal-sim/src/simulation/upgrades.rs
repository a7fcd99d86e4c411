//! Upgrades: a node is killed, and restarts with another program on the same disk.
//!
//! The seed determines the order and the times of a rolling upgrade. Upgrades draw from a random number generator of
//! their own, so adding one to a test does not change the faults of any seed.

use std::fmt;
use std::time::Duration;

use fastrand::Rng;

use super::plan::random_duration;
use super::world::NodeFactory;

/// The shortest period over which a rolling upgrade is spread. It applies if faults begin for a shorter time.
const MIN_ROLLOUT: Duration = Duration::from_secs(10);

/// The maximum time, in seconds, for which a rolling upgrade keeps a node down.
const MAX_DOWNTIME_SECONDS: f64 = 2.0;

/// The time for which an upgrade at a fixed time keeps its node down.
const FIXED_DOWNTIME: Duration = Duration::from_millis(100);

/// The replacement of one node's program during a run.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Upgrade {
    /// The time after the start of the run at which the old program is killed.
    pub at: Duration,
    /// The name of the node.
    pub node: String,
    /// The number of the new program among those of the node. The program that the node starts with has the number 1.
    pub version: usize,
    /// The time between the end of the old program and the start of the new one.
    pub downtime: Duration,
}

impl fmt::Display for Upgrade {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} is upgraded to version {} and restarts after {:.1?}",
            self.node, self.version, self.downtime
        )
    }
}

/// A later program of a node, as the test has registered it.
pub(super) struct NextProgram {
    pub(super) node: String,
    /// The fixed time of the upgrade, or `None` if the seed chooses it.
    pub(super) at: Option<Duration>,
    pub(super) start: NodeFactory,
}

/// The upgrades of a run.
pub(super) struct Rollout {
    /// The upgrades at seeded times, in chronological order. Shrinking may remove them.
    pub(super) seeded: Vec<Upgrade>,
    pub(super) fixed: Vec<Upgrade>,
}

impl Rollout {
    /// Schedules an upgrade for each of `programs`. The seeded ones never overlap, and end within `period`.
    pub(super) fn new(seed: u64, programs: &[NextProgram], period: Duration) -> Self {
        let mut rng = Rng::with_seed(seed.rotate_left(32) ^ 0x7570_6772_6164_6573);
        let mut seeded = Vec::new();
        let mut fixed = Vec::new();
        for (index, NextProgram { node, at, .. }) in programs.iter().enumerate() {
            let version = 2 + programs[..index]
                .iter()
                .filter(|earlier| earlier.node == *node)
                .count();
            let upgrade = Upgrade {
                at: at.unwrap_or_default(),
                node: node.clone(),
                version,
                downtime: FIXED_DOWNTIME,
            };
            if at.is_some() {
                &mut fixed
            } else {
                &mut seeded
            }
            .push(upgrade);
        }
        // All nodes reach one version, in random order, before any node gets the next.
        rng.shuffle(&mut seeded);
        seeded.sort_by_key(|upgrade| upgrade.version);
        // Each upgrade begins in the first half of a time slot of its own, and ends within that slot.
        let slot = period.max(MIN_ROLLOUT).div_f64(seeded.len().max(1) as f64);
        for (index, upgrade) in seeded.iter_mut().enumerate() {
            upgrade.at = slot.mul_f64(index as f64 + rng.f64() / 2.0);
            upgrade.downtime = random_duration(&mut rng, MAX_DOWNTIME_SECONDS).min(slot / 2);
        }
        Self { seeded, fixed }
    }

    /// Returns the time at which the last upgrade ends, measured from the start of the run.
    pub(super) fn end(&self) -> Duration {
        self.seeded
            .iter()
            .chain(&self.fixed)
            .map(|upgrade| upgrade.at + upgrade.downtime)
            .max()
            .unwrap_or_default()
    }
}
