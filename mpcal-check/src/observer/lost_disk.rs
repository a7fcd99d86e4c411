//! The observer's form of the checker's action `NodeLosesDisk`.
//!
//! The action takes effect when the node starts a process again. A node that refuses to run on an empty disk thus keeps
//! its last values, like any other node that stays down. The parts that the node holds come from the compiler's
//! description of its storage, as in the checker.

use std::collections::BTreeSet;

use mpcal_compiler::eval::{Crashes, State};
use mpcal_compiler::trees::Standard;
use mpcal_sim::simulation::Failure;
use mpcal_values::operators::value_index_mut;
use mpcal_values::Value;

use super::ghost::{Action, Operation};
use super::link::Delivery;
use super::{describe_fault, function, Cause, ObservedVariable, Observer};

/// The position of a global variable, and the indices that select a part of it.
type Place = (usize, Vec<Value>);

impl Observer {
    /// Applies the loss of the disk of `node`, which is starting, and checks the invariants. The node may never take a step
    /// that would do so.
    pub(super) fn check_disk_loss(&mut self, node: &str) -> Result<(), Failure> {
        let Some(last) = self.apply_disk_loss(node)? else {
            return Ok(());
        };

        let cause = Cause::LostDisk(node);
        let shared = self.shared.clone();
        let mut invariants = shared.invariants.iter();
        invariants.try_for_each(|index| self.check_predicate(*index, cause, [&last, &last]))
    }

    /// Gives `node`, which is starting, its initial values if it has lost its disk. Returns the state before, or `None` if
    /// the node has its disk.
    pub(super) fn apply_disk_loss(&mut self, node: &str) -> Result<Option<State>, Failure> {
        if !self.wiped.remove(node) {
            return Ok(None);
        }

        let shared = self.shared.clone();
        let hosted = self.nodes.iter().filter(|(_, host)| *host == node);
        let processes: Vec<_> = hosted.map(|(n, _)| *n).collect();
        let crashes = Crashes::new(&shared.program)
            .map_err(|fault| Failure::Unchecked(describe_fault(&shared.sources, &fault)))?;
        let places = crashes.stored_places(&processes);

        let last = self.state.clone();
        self.starting.retain(|_, (host, _)| host != node);
        for &n in &processes {
            self.state.processes[n].clone_from(&shared.first[n]);
        }
        for place in &places {
            self.reset(place);
        }

        // This also restores the inboxes among `places`, of which a lost disk empties only a part.
        let mut operations = self.ended_calls_and_leases(&processes);
        operations.extend(self.link_losses(&processes, &places));
        self.ghosts.keep_steps(node);
        self.ghosts.apply(node, operations, Vec::new());
        self.update_ghosts();
        Ok(Some(last))
    }

    /// Gives a part of a global variable its initial value. A part that the variable had not at first stays as it is.
    fn reset(&mut self, (at, indices): &Place) {
        let mut whole = self.initial_globals[*at].clone();
        let initial = indices.iter().try_fold(&mut whole, value_index_mut);
        let current = indices
            .iter()
            .try_fold(&mut self.state.globals[*at], value_index_mut);

        if let (Ok(initial), Ok(current)) = (initial, current) {
            current.clone_from(initial);
        }
    }

    /// Returns the operations by which `processes` forget their calls, end their leases and restart their grants.
    fn ended_calls_and_leases(&self, processes: &[usize]) -> Vec<Operation> {
        let mut operations = Vec::new();
        for &n in processes {
            for (parameter, standard) in self.standard_parameters(n) {
                let action = match standard {
                    Standard::Call => || Action::Read(Value::DEFAULT_INIT),
                    Standard::Lease => || Action::Write(Value::Bool(false)),
                    Standard::LeaseGrant => || Action::Write(Value::Bool(true)),
                    _ => continue,
                };

                let variable = ObservedVariable::behind(&parameter, n);
                for indices in self.entries(variable, parameter.index_count) {
                    operations.push(Operation {
                        variable,
                        standard,
                        process: self.process_id(n),
                        indices,
                        action: action(),
                    });
                }
            }
        }
        operations
    }

    /// Returns an operation for each inbox of each link, given the `processes` of the node and the `places` that it holds.
    fn link_losses(&self, processes: &[usize], places: &[Place]) -> Vec<Operation> {
        let node: Vec<_> = processes.iter().map(|n| self.process_id(*n)).collect();
        let mut links = BTreeSet::new();
        let mut operations = Vec::new();

        // The node may use a link only through a broadcast, so the link's macro can be that of any process.
        for n in 0..self.state.processes.len() {
            for (parameter, standard) in self.standard_parameters(n) {
                let variable = ObservedVariable::behind(&parameter, n);
                if Delivery::of(standard).is_none() || !links.insert(variable) {
                    continue;
                }

                for indices in self.entries(variable, parameter.index_count) {
                    let is_receiver = match variable {
                        ObservedVariable::Global(link) => places
                            .iter()
                            .any(|(at, part)| *at == link && indices.starts_with(part)),
                        ObservedVariable::Of(owner, _) => processes.contains(&owner),
                    };
                    operations.push(Operation {
                        variable,
                        standard,
                        process: self.process_id(n),
                        indices,
                        action: Action::LoseDisk {
                            node: node.clone(),
                            is_receiver,
                        },
                    });
                }
            }
        }
        operations
    }

    /// Returns each list of `depth` indices that `variable` accepts.
    fn entries(&self, variable: ObservedVariable, depth: usize) -> Vec<Vec<Value>> {
        let mut parts =
            Vec::from_iter(variable.value(&self.state).map(|whole| (Vec::new(), whole)));
        for _ in 0..depth {
            for (prefix, part) in std::mem::take(&mut parts) {
                for (key, entry) in function(&part).unwrap_or_default().iter() {
                    parts.push(([&prefix[..], &[key]].concat(), entry.clone()));
                }
            }
        }
        parts.into_iter().map(|(indices, _)| indices).collect()
    }
}
