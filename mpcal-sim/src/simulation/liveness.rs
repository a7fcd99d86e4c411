//! Liveness mode: the seed chooses a core of healthy nodes, and permanent faults for the other nodes.
//!
//! A run in which every fault ends cannot find a system that stays stuck for as long as a fault lasts. This mode draws
//! from a random number generator of its own, so enabling it does not change the temporary faults of any seed.

#[cfg(test)]
mod tests;

use std::time::Duration;

use fastrand::Rng;

use super::permanent_faults::PermanentFault;

/// The shortest fault phase in liveness mode, which lets the system start before the permanent faults begin.
const MIN_FAULT_PHASE: Duration = Duration::from_secs(2);

/// The settings of [liveness mode](super::Simulation::liveness): the size of the core, and the kinds of permanent
/// faults. By default, these are crashes, pauses and partitions.
#[derive(Clone, Debug)]
pub struct Liveness {
    /// The number of candidates in the core, or `None` for a majority.
    core_size: Option<usize>,
    /// The nodes that may be left out of the core, or `None` for all nodes.
    candidates: Option<Vec<String>>,
    crashes: bool,
    pauses: bool,
    partitions: bool,
    disk_losses: bool,
}

/// The fate of a node outside the core.
#[derive(Clone, Copy)]
enum Fate {
    /// One fault of the node itself.
    Node(fn(String) -> PermanentFault),
    /// The same fault on all links of the node.
    AllLinks(fn(String, String) -> PermanentFault),
    /// A random fault, or none, on each link of the node.
    SomeLinks,
}

/// The core and the permanent faults that a seed has chosen.
pub(super) struct LivenessPlan {
    pub(super) core: Vec<String>,
    /// The faults with their start times, in chronological order.
    pub(super) faults: Vec<(Duration, PermanentFault)>,
    /// The end of the fault phase, measured from the start of the run.
    pub(super) end: Duration,
}

impl Liveness {
    /// Returns settings for a core of the smallest majority of the nodes.
    #[must_use]
    pub fn majority() -> Self {
        Self {
            core_size: None,
            candidates: None,
            crashes: true,
            pauses: true,
            partitions: true,
            disk_losses: false,
        }
    }

    /// Returns settings for a core of `size` nodes, for a system whose quorums are not majorities.
    #[must_use]
    pub fn core_of(size: usize) -> Self {
        Self {
            core_size: Some(size),
            ..Self::majority()
        }
    }

    /// Chooses the majority, or the given number of nodes, among `nodes` only. All other nodes, such as clients, are
    /// always in the core.
    #[must_use]
    pub fn among(self, nodes: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            candidates: Some(nodes.into_iter().map(Into::into).collect()),
            ..self
        }
    }

    /// Disables [`PermanentFault::Kill`] and [`PermanentFault::PowerLoss`].
    #[must_use]
    pub fn without_crashes(self) -> Self {
        Self {
            crashes: false,
            ..self
        }
    }

    /// Disables [`PermanentFault::Pause`].
    #[must_use]
    pub fn without_pauses(self) -> Self {
        Self {
            pauses: false,
            ..self
        }
    }

    /// Disables all permanent partitions.
    #[must_use]
    pub fn without_partitions(self) -> Self {
        Self {
            partitions: false,
            ..self
        }
    }

    /// Enables [`PermanentFault::DiskLoss`].
    #[must_use]
    pub fn with_disk_losses(self) -> Self {
        Self {
            disk_losses: true,
            ..self
        }
    }

    /// Chooses the core among `nodes`, and the faults of the other nodes. `end` is the end of the temporary faults.
    ///
    /// The faults begin in the second half of the fault phase, so they overlap the temporary faults of the core.
    pub(super) fn plan(&self, seed: u64, nodes: &[String], end: Duration) -> LivenessPlan {
        let mut rng = Rng::with_seed(seed.rotate_left(32) ^ 0x6c69_7665_6e65_7373);
        let outsiders = self.outsiders(&mut rng, nodes);
        let fates = self.fates();
        let end = end.max(MIN_FAULT_PHASE);
        let mut faults = Vec::new();
        for node in &outsiders {
            let at = end.mul_f64(0.5 + rng.f64() / 2.0);
            let peers = nodes.iter().filter(|peer| *peer != node).cloned();
            match rng.choice(&fates) {
                None => {}
                Some(Fate::Node(fault)) => faults.push((at, fault(node.clone()))),
                Some(Fate::AllLinks(fault)) => {
                    faults.extend(peers.map(|peer| (at, fault(node.clone(), peer))))
                }
                Some(Fate::SomeLinks) => faults.extend(peers.filter_map(|peer| {
                    Some((at, random_link_fault(&mut rng, node.clone(), peer)?))
                })),
            }
        }
        faults.sort_by_key(|(at, _)| *at);
        LivenessPlan {
            core: nodes
                .iter()
                .filter(|node| !outsiders.contains(node))
                .cloned()
                .collect(),
            faults,
            end,
        }
    }

    /// Draws the nodes that are left out of the core.
    fn outsiders(&self, rng: &mut Rng, nodes: &[String]) -> Vec<String> {
        let named = self.candidates.as_deref().unwrap_or(nodes);
        if let Some(name) = named.iter().find(|name| !nodes.contains(name)) {
            panic!(
                "the core is chosen among {named:?}, but there is no node `{name}`: the nodes are {nodes:?}"
            );
        }
        let mut candidates: Vec<_> = nodes
            .iter()
            .filter(|node| named.contains(node))
            .cloned()
            .collect();
        let size = self.core_size.unwrap_or(candidates.len() / 2 + 1);
        assert!(
            size <= candidates.len(),
            "cannot choose a core of {size} nodes among {candidates:?}"
        );
        rng.shuffle(&mut candidates);
        candidates.split_off(size)
    }

    /// Returns the enabled fates. Each occurs in proportion to its probability.
    fn fates(&self) -> Vec<Fate> {
        let weights = [
            (self.crashes, Fate::Node(PermanentFault::Kill), 1),
            (self.crashes, Fate::Node(PermanentFault::PowerLoss), 1),
            (self.pauses, Fate::Node(PermanentFault::Pause), 1),
            (self.disk_losses, Fate::Node(PermanentFault::DiskLoss), 4),
            (
                self.partitions,
                Fate::AllLinks(PermanentFault::Partition),
                1,
            ),
            (
                self.partitions,
                Fate::AllLinks(PermanentFault::InboundPartition),
                1,
            ),
            (
                self.partitions,
                Fate::AllLinks(PermanentFault::OutboundPartition),
                1,
            ),
            // Partial partitions have the most variants, and are the faults that protocols most often overlook.
            (self.partitions, Fate::SomeLinks, 6),
        ];
        let enabled = weights.into_iter().filter(|(is_enabled, ..)| *is_enabled);
        enabled
            .flat_map(|(_, fate, weight)| std::iter::repeat_n(fate, weight))
            .collect()
    }
}

/// Draws the fault of the link between `node` and `peer`, or `None` if the link stays intact.
fn random_link_fault(rng: &mut Rng, node: String, peer: String) -> Option<PermanentFault> {
    match rng.u8(..6) {
        0 | 1 => None,
        2 => Some(PermanentFault::InboundPartition(node, peer)),
        3 => Some(PermanentFault::OutboundPartition(node, peer)),
        _ => Some(PermanentFault::Partition(node, peer)),
    }
}
