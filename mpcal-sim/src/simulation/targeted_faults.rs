//! Targeted faults, which crash or partition a node at a critical point around an `fsync`.
//!
//! A randomly timed fault almost never falls between an `fsync` and the message that acknowledges it. A targeted fault
//! ([`Fault::Ambush`]) hits any node that reaches such a point. It can hit repeatedly, so it also interrupts the
//! recovery from its previous hit.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use fastrand::Rng;
use tokio::time::{Instant, sleep};

use super::faults::FaultEdge;
use super::plan::{Fault, random_duration};
use super::world::{NodeId, World};

/// The maximum time, in seconds, for which a node stays down or partitioned after a targeted fault hits it.
const MAX_OUTAGE_SECONDS: f64 = 2.0;

/// The event in a node's execution that can set off a targeted fault ([`Fault::Ambush`]). Such a fault crashes or
/// partitions the node at a critical moment, such as just after an `fsync`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// The node is about to write to its disk or call `fsync`.
    BeforeFlush,
    /// The node has just completed an `fsync`. The data is durable, but the node has not yet told any peer so.
    AfterFlush,
    /// The node has completed an `fsync`, and a peer has just received bytes from it for the first time since then.
    AfterSend,
}

impl Trigger {
    pub(super) const ALL: [Self; 3] = [Self::BeforeFlush, Self::AfterFlush, Self::AfterSend];
}

impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::BeforeFlush => "just before an fsync",
            Self::AfterFlush => "just after an fsync",
            Self::AfterSend => "at the first message after an fsync",
        })
    }
}

/// The simulator's bookkeeping for targeted faults. A targeted fault crashes or partitions a node at a critical moment,
/// such as just after an `fsync`.
pub(super) struct TargetedFaults {
    rng: Rng,
    armed: Vec<ArmedTrigger>,
    /// The nodes that have completed an `fsync` and have had no bytes delivered to a peer since. The next delivery from
    /// such a node fires `Trigger::AfterSend`.
    silent_since_flush: BTreeSet<NodeId>,
}

/// A targeted fault that is waiting for a node to reach a critical point, such as the end of an `fsync`.
///
/// Each time a node reaches the point `trigger`, the fault hits that node with probability `1 / one_in`. The fault
/// expires at the time `until`.
struct ArmedTrigger {
    trigger: Trigger,
    one_in: u32,
    until: Instant,
}

impl TargetedFaults {
    pub(super) fn new(rng: Rng) -> Self {
        Self {
            rng,
            armed: Vec::new(),
            silent_since_flush: BTreeSet::new(),
        }
    }

    pub(super) fn arm(&mut self, trigger: Trigger, one_in: u32, time: Duration) {
        if one_in > 0 {
            self.armed.push(ArmedTrigger {
                trigger,
                one_in,
                until: Instant::now() + time,
            });
        }
    }

    /// Decides at random whether to crash or partition the node `name`, which has just reached the critical point
    /// `trigger`. Returns the fault to inject, or `None` to leave the node alone.
    ///
    /// A node is only hit while a `Fault::Ambush` for `trigger` is active. The outage ends no later than that ambush
    /// does.
    fn draw_fault(&mut self, name: &str, trigger: Trigger) -> Option<Fault> {
        let Self { rng, armed, .. } = self;
        let now = Instant::now();
        armed.retain(|entry| now < entry.until);
        let entry = armed
            .iter()
            .find(|entry| entry.trigger == trigger && rng.u32(..entry.one_in) == 0)?;
        // Mix short outages, which peers may not notice, with long ones, in which the peers continue without the node.
        let time = if rng.bool() {
            random_duration(rng, MAX_OUTAGE_SECONDS)
        } else {
            Duration::from_secs_f64(MAX_OUTAGE_SECONDS * rng.f64())
        };
        let name = name.to_owned();
        let time = time.min(entry.until - now);
        Some(match rng.u8(..4) {
            0 => Fault::Partition(vec![name], time),
            1 => Fault::Kill(name, time),
            _ => Fault::PowerLoss(name, time),
        })
    }
}

impl World {
    /// Handles the completion of an `fsync` on `node`. This is a point at which a targeted fault may crash or partition
    /// the node.
    pub(super) fn on_flush(&self, node: NodeId) {
        self.targeted_faults().silent_since_flush.insert(node);
        self.on_trigger(node, Trigger::AfterFlush);
    }

    /// Handles the delivery of bytes from `node` to a peer. If this is the first delivery since the node's last
    /// `fsync`, a targeted fault may crash or partition the node.
    pub(super) fn on_delivery(&self, node: NodeId) {
        if self.targeted_faults().silent_since_flush.remove(&node) {
            self.on_trigger(node, Trigger::AfterSend);
        }
    }

    /// Gives the active targeted faults a chance to hit `node`, which has just reached the critical point `trigger`. If
    /// one hits, crashes or partitions the node and schedules its recovery.
    pub(super) fn on_trigger(&self, node: NodeId, trigger: Trigger) {
        let Some(fault) = self.targeted_faults().draw_fault(self.name(node), trigger) else {
            return;
        };
        self.log(format_args!("{trigger}: {fault}"));
        self.apply(&fault, FaultEdge::Begins);
        let world = self.clone();
        tokio::spawn(async move {
            sleep(fault.duration().unwrap_or_default()).await;
            world.apply(&fault, FaultEdge::Ends);
        });
    }
}
