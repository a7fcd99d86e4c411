//! [`Origin`], the way in which a guided walk has reached a state.

use std::rc::Rc;
use std::sync::Arc;

use mpcal_eval::sampling::{Bias, ChoicePath};

use super::script;
use super::trail::Trail;

/// The extra [cost](Origin::cost) of a stimulus. It usually spends a budget of the model, which a bug may need later.
const STIMULUS_COST: u64 = 8;

/// The number of latest steps that [`Origin::recent_peers`] searches.
const RECENT_STEPS: usize = 64;

/// The way in which a state was reached.
#[derive(Clone)]
pub(super) struct Origin<'s> {
    /// The initial state, with shared ids.
    pub(super) initial: &'s [u32],
    pub(super) trail: Option<Rc<Trail>>,
    pub(super) depth: u64,
    /// The number of [stimuli](super::policy::is_stimulus) among the steps.
    pub(super) stimulus_count: u64,
    /// The bias of the latest phase.
    pub(super) bias: Arc<Bias>,
    /// The actors that the latest round has cut off, as a bit set.
    pub(super) isolated: u16,
}

impl<'s> Origin<'s> {
    pub(super) fn new(initial: &'s [u32], bias: Arc<Bias>) -> Self {
        Self {
            initial,
            trail: None,
            depth: 0,
            stimulus_count: 0,
            bias,
            isolated: 0,
        }
    }

    /// Returns the measure by which a cell chooses between two ways to reach it.
    pub(super) fn cost(&self) -> u64 {
        self.depth + STIMULUS_COST * self.stimulus_count
    }

    /// Returns the paths, latest first.
    fn paths(&self) -> impl Iterator<Item = &ChoicePath> {
        let trail = std::iter::successors(self.trail.as_deref(), |step| step.earlier.as_deref());
        trail.map(|step| &step.path)
    }

    /// Returns the actors of the latest `step_count` steps that have used a link, as a bit set.
    pub(super) fn recent_peers(&self, step_count: usize) -> u16 {
        self.paths()
            .take(RECENT_STEPS)
            .map(script::actors)
            .filter(|actors| actors.count_ones() == 2)
            .take(step_count)
            .fold(0, |peers, actors| peers | actors)
    }

    /// Returns the paths from the initial state on.
    pub(super) fn script(&self) -> Vec<ChoicePath> {
        let mut script: Vec<_> = self.paths().cloned().collect();
        script.reverse();
        script
    }
}
