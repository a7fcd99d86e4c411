//! Fault injection: executes a [`Plan`] by applying each [`Fault`] to the world when it begins and reverting it when it
//! ends.
//!
//! Faults of the same kind may overlap, so their effects are counted or summed.

use std::time::Duration;

use mpcal_view::FaultKind;
use tokio::time::sleep_until;

use super::permanent_faults::PermanentFault;
use super::plan::{Fault, Plan};
use super::upgrades::Upgrade;
use super::world::{NodeId, World};

/// The beginning or the end of a fault.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FaultEdge {
    Begins,
    Ends,
}

/// An entry of a run's schedule.
#[derive(Clone, Copy)]
enum Event<'p> {
    Fault(&'p Fault),
    Upgrade(&'p Upgrade),
    Permanent(&'p PermanentFault),
}

/// The combined effect of the faults that are currently active on a node.
#[derive(Clone, Copy, Default)]
pub(super) struct ActiveFaults {
    /// The number of active faults that keep the node down.
    pub(super) crashes: u32,
    /// The number of those `crashes` that never end.
    pub(super) permanent_crashes: u32,
    /// The number of active faults that pause the node.
    pub(super) pauses: u32,
    /// The number of active faults that fill the node's disk.
    pub(super) full_disks: u32,
    /// The number of active faults that drop and duplicate the node's datagrams.
    pub(super) flaky_links: u32,
    /// The extra latency of the node's disk.
    pub(super) disk_delay: Duration,
    /// The extra latency of the node's outbound traffic.
    pub(super) network_delay: Duration,
    /// The sum of all forward jumps of the node's clock.
    pub(super) clock_offset: Duration,
}

impl FaultEdge {
    /// Updates a total over all active faults, such as a node's extra latency. `by` is one fault's contribution. It is
    /// added to `sum` when that fault begins, and subtracted when it ends.
    fn apply<T: std::ops::AddAssign + std::ops::SubAssign>(self, sum: &mut T, by: T) {
        match self {
            Self::Begins => *sum += by,
            Self::Ends => *sum -= by,
        }
    }
}

impl World {
    /// Begins and ends each fault of `plan`, and each of `upgrades`, at its scheduled time. Also begins each of
    /// the `permanent` faults.
    ///
    /// Returns once all temporary faults have ended and the core is running again, but no earlier than `end` after the
    /// start of the run.
    pub(super) async fn inject_faults(
        &self,
        plan: &Plan,
        upgrades: &[Upgrade],
        permanent: &[(Duration, PermanentFault)],
        end: Duration,
    ) {
        let faults = plan
            .0
            .iter()
            .map(|(at, fault)| (*at, Event::Fault(fault), fault.duration()));
        let upgrades = upgrades
            .iter()
            .map(|upgrade| (upgrade.at, Event::Upgrade(upgrade), Some(upgrade.downtime)));
        let permanent = permanent
            .iter()
            .map(|(at, fault)| (*at, Event::Permanent(fault), None));
        let mut events = Vec::new();
        for (at, event, duration) in faults.chain(upgrades).chain(permanent) {
            events.push((at, event, FaultEdge::Begins));
            events.extend(duration.map(|time| (at + time, event, FaultEdge::Ends)));
        }
        events.sort_by_key(|(at, ..)| *at);
        for (at, event, edge) in events {
            sleep_until(self.start() + at).await;
            match event {
                Event::Fault(fault) => {
                    if edge == FaultEdge::Begins {
                        self.log(fault);
                    }
                    self.apply(fault, edge);
                }
                Event::Upgrade(upgrade) => self.upgrade(upgrade, edge),
                Event::Permanent(fault) => self.inject(fault.clone()),
            }
        }
        sleep_until(self.start() + end).await;
        self.end_fault_phase().await;
    }

    /// Kills a node and replaces its program when `upgrade` begins, or lets the node restart when it ends.
    fn upgrade(&self, upgrade: &Upgrade, edge: FaultEdge) {
        for node in self.nodes().filter(|node| self.name(*node) == upgrade.node) {
            if edge == FaultEdge::Begins {
                self.log(upgrade);
                self.install(node, upgrade.version);
            }
            self.update_faults(node, |active| edge.apply(&mut active.crashes, 1));
        }
    }

    /// Marks the beginning or the end of `fault` on the page. Crashes and pauses are marked when they take effect.
    fn record_fault(&self, fault: &Fault, edge: FaultEdge) {
        let kind = match fault {
            Fault::PowerLoss(..) | Fault::Kill(..) | Fault::Pause(..) | Fault::Ambush(..) => return,
            Fault::Partition(..) | Fault::Split(..) | Fault::Deaf(..) => FaultKind::Partition,
            Fault::Slow(..) | Fault::Flaky(..) | Fault::Cut(_) | Fault::ClockJump(..) => {
                FaultKind::Other
            }
            Fault::FullDisk(..) | Fault::FailedFlush(_) | Fault::SlowDisk(..) => FaultKind::Other,
        };
        self.record(|recorder, at| match edge {
            FaultEdge::Begins => {
                recorder.begin_fault(
                    kind,
                    fault.nodes(),
                    format!("{fault:?}"),
                    fault.duration().is_none(),
                );
            }
            FaultEdge::Ends => recorder.end_fault(at, &format!("{fault:?}")),
        });
    }

    /// Applies `fault` when it begins, or reverts it when it ends.
    pub(super) fn apply(&self, fault: &Fault, edge: FaultEdge) {
        self.record_fault(fault, edge);
        let is_named = |node: &NodeId| fault.nodes().iter().any(|name| name == self.name(*node));
        let (named, mut others): (Vec<_>, Vec<_>) = self.nodes().partition(is_named);
        if !matches!(fault, Fault::Split(..)) {
            others.push(self.workload_id());
        }
        let block = |from: &[NodeId], to: &[NodeId]| {
            self.network().block(from, to, |count| edge.apply(count, 1))
        };
        let change = |change: &dyn Fn(&mut ActiveFaults)| {
            named
                .iter()
                .for_each(|node| self.update_faults(*node, change))
        };
        match fault {
            Fault::PowerLoss(..) => {
                block(&named, &others);
                block(&others, &named);
                change(&|active| edge.apply(&mut active.crashes, 1));
                named
                    .iter()
                    .filter(|_| edge == FaultEdge::Begins)
                    .for_each(|node| self.lose_power(*node));
            }
            Fault::Partition(..) | Fault::Split(..) => {
                block(&named, &others);
                block(&others, &named);
            }
            Fault::Deaf(..) => block(&others, &named),
            Fault::Kill(..) => change(&|active| edge.apply(&mut active.crashes, 1)),
            Fault::Pause(..) => change(&|active| edge.apply(&mut active.pauses, 1)),
            Fault::FullDisk(..) => change(&|active| edge.apply(&mut active.full_disks, 1)),
            Fault::Flaky(..) => change(&|active| edge.apply(&mut active.flaky_links, 1)),
            Fault::Slow(_, by, _) => change(&|active| edge.apply(&mut active.network_delay, *by)),
            Fault::SlowDisk(_, by, _) => change(&|active| edge.apply(&mut active.disk_delay, *by)),
            Fault::ClockJump(_, by) => change(&|active| active.clock_offset += *by),
            Fault::Cut(_) => named
                .iter()
                .for_each(|node| self.network().reset_connections(*node)),
            Fault::FailedFlush(_) => named
                .iter()
                .for_each(|node| self.disk(*node).fail_next_flush(true)),
            Fault::Ambush(moment, one_in, time) if edge == FaultEdge::Begins => {
                self.targeted_faults().arm(*moment, *one_in, *time)
            }
            Fault::Ambush(..) => {}
        }
    }
}
