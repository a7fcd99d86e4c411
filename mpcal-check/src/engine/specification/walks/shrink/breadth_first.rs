//! A bounded breadth-first search for the shortest walk with the fault.
//!
//! Random walks can miss a shallow scenario that few paths lead to. The search gives up as soon as its levels are too
//! wide to reach a useful depth, so it costs little in a large model.

use std::hash::BuildHasher;

use foldhash::HashSet;
use foldhash::quality::FixedState;
use mpcal_eval::sampling::ChoicePath;

use super::Shrinker;
use crate::engine::specification::walks::walker::{Fault, Step, Walk};

/// The limit on the size of the tree's states, and on that of their new values.
const MAX_BYTES: usize = 64 << 20;

/// The visited states, in breadth-first order.
#[derive(Default)]
struct Tree {
    /// The index of each state's parent, and the step from there.
    nodes: Vec<(Option<usize>, Step)>,
    fingerprints: HashSet<u64>,
    /// The number of components that identify a state, which excludes its level.
    width: usize,
}

impl Tree {
    fn insert(&mut self, parent: Option<usize>, step: Step) {
        let fingerprint = FixedState::default().hash_one(&step.state[..self.width]);
        if self.fingerprints.insert(fingerprint) {
            self.nodes.push((parent, step));
        }
    }

    fn state(&self, node: usize) -> Vec<u32> {
        let (_, step) = &self.nodes[node];
        step.state.clone()
    }

    fn walk_to(&self, mut node: usize) -> Walk {
        let mut steps = Vec::new();
        while let (Some(parent), step) = &self.nodes[node] {
            steps.push(step.clone());
            node = *parent;
        }

        steps.reverse();
        Walk {
            first: self.state(node),
            steps,
        }
    }
}

/// Estimates the number of successors in the next `level_count` levels. The growth from level to level usually slows.
fn estimate_cost(latest_cost: u64, mut growth: f64, level_count: usize) -> u64 {
    let mut level_cost = latest_cost as f64;
    let mut total = 0.0;
    for _ in 0..level_count {
        level_cost *= growth;
        total += level_cost;
        growth = growth.sqrt();
    }
    total as u64
}

impl Shrinker<'_, '_> {
    /// Replaces the walk with a shortest one. Returns `false` if the search gives up.
    pub(super) fn search_breadth_first(&mut self) -> bool {
        let system = self.session.system;
        let initial = self.session.initial.states();
        let max_states = MAX_BYTES / size_of_val(&self.walk.first[..]);
        self.budget = self.budget.min(max_states as u64);
        if matches!(self.fault, Fault::Liveness(..))
            || !system.can_replay_walks()
            || initial.len() as u64 > self.budget
        {
            return false;
        }

        let max_value_bytes = self.walker.evaluator().value_bytes() + MAX_BYTES as u64;
        let must_stop = |this: &mut Self| {
            !this.may_continue() || this.walker.evaluator().value_bytes() > max_value_bytes
        };

        let mut tree = Tree {
            width: system.program().width(),
            ..Tree::default()
        };
        for state in initial {
            if must_stop(self) {
                return false;
            }
            let root = Step {
                path: ChoicePath::default(),
                label: 0,
                state: self.walker.import(state),
            };
            tree.insert(None, root);
        }

        // A failing check takes one more step from the expanded state.
        let needs_step = matches!(self.fault, Fault::Check(_)) && !self.fault.is_error();
        let depth_limit = self.len().saturating_sub(needs_step.into());

        let mut level = 0..tree.nodes.len();
        for depth in 0..depth_limit {
            let budget_before = self.budget;
            for node in level.clone() {
                if must_stop(self) {
                    return false;
                }
                let Some(expansion) =
                    self.walker
                        .expand(tree.state(node), self.budget as usize, || {
                            self.session.poll(self.reporter)
                        })
                else {
                    return false;
                };
                self.budget -= expansion.generated as u64;

                let mut faults = expansion.faults.into_iter();
                if let Some((last, fault)) = faults.find(|(_, fault)| fault.is_like(&self.fault)) {
                    let mut walk = tree.walk_to(node);
                    walk.steps.extend(last);
                    self.accept(walk, fault, self.len());
                    return true;
                }
                for step in expansion.steps {
                    tree.insert(Some(node), step);
                }
            }

            // Go on only if the search is likely to reach two thirds of the walk's length.
            let next = level.end..tree.nodes.len();
            let growth = next.len() as f64 / level.len() as f64;
            let level_count = (2 * self.len() / 3).saturating_sub(depth).max(1);
            let cost = estimate_cost(budget_before - self.budget, growth, level_count);
            if next.is_empty() || cost > self.budget {
                return false;
            }
            level = next;
        }
        true
    }
}
