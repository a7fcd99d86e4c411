//! The test for a model that is meant to survive crashes, but whose own steps leave some of them out.
//!
//! It compares the crash branches of each instance with what a real crash of its node loses. Such a model is checked
//! with one node crash by default.

use std::collections::{BTreeSet, HashSet};

use super::link_across_crash::first_restart;
use crate::base::symbol::Symbol;
use crate::ir::contract::CrashRule;
use crate::ir::normal::{Block, End, Jump, Normal, Section, Step};
use crate::ir::resolved::{Expr, ExprKind, Model, VariableId};
use crate::ir::standard::Kind;
use crate::ir::storage::{Backing, Delivery, ParameterStorage, ProcessStorage, uses};

/// Returns `true` if some process recovers from crashes or has a durable resource, and the model has no crash branch, or
/// a crash has an effect that its branches leave out.
pub(crate) fn leaves_out_crashes(model: &Model, normal: &Normal) -> bool {
    let all = ProcessStorage::of_instances(model, normal);
    let mut parameters = all.iter().flat_map(|storage| &storage.parameters);
    let is_durable_resource = |parameter: &ParameterStorage<'_>| {
        let mapping = parameter.mapping;
        mapping.is_some_and(|id| model.contract_of(id).crash == Some(CrashRule::Keeps))
            && parameter.backing == Backing::Custom
    };
    if !all.iter().any(ProcessStorage::recovers) && !parameters.clone().any(is_durable_resource) {
        return false;
    }

    if parameters.all(|parameter| parameter.backing.kind() != Some(Kind::Crash)) {
        return true;
    }

    all.iter().any(|storage| {
        let instance = Instance {
            model,
            normal,
            storage,
            sections: &normal.archetypes[storage.process.archetype.index()].sections,
        };
        let starts_over = !storage.is_durable
            && (instance.loses_local_state() || instance.final_section().is_some());

        // A crash ends the calls of a process, and no crash branch does.
        starts_over
            || storage.logged_calls().next().is_some()
            || storage.parameters.iter().any(|parameter| {
                instance.loses_variable(parameter, &all) || instance.loses_messages(parameter)
            })
    })
}

/// The code and the storage of one instance.
struct Instance<'a> {
    model: &'a Model,
    normal: &'a Normal,
    storage: &'a ProcessStorage<'a>,
    sections: &'a [Section],
}

impl Instance<'_> {
    /// Returns `true` if a crash loses the label or a local variable at a label without a crash branch.
    fn loses_local_state(&self) -> bool {
        let archetype = self.storage.process.archetype.index();
        let mut lost = uses::changed_variables(self.model, &self.normal.archetypes[archetype]);
        lost.retain(|variable| {
            self.storage.parameter(*variable).is_none() && self.storage.loses(*variable)
        });

        self.without_branch(&lost, !lost.is_empty())
            .chain(self.called_sections())
            .next()
            .is_some()
    }

    /// Returns `true` for a volatile plain variable that a crash resets and a crash branch does not.
    fn loses_variable(&self, parameter: &ParameterStorage<'_>, all: &[ProcessStorage<'_>]) -> bool {
        let is_read = match parameter.global {
            Some(global) => {
                ProcessStorage::parameters_over(all, global).any(ParameterStorage::is_read)
            }
            None => parameter.is_read(),
        };
        if parameter.backing != Backing::Memory || !parameter.is_written() || !is_read {
            return false;
        }

        // `restart()` resets only the entry at `self`.
        let mut writes = parameter.accesses.iter().filter(|access| access.is_write);
        let is_own = writes.all(|access| {
            access
                .indices
                .iter()
                .all(|index| matches!(index.kind, ExprKind::SelfId))
        });

        // The warning `restart` covers a variable without an index.
        let is_reported = parameter.index_count == 0 && self.calls_restart();
        let lost = HashSet::from_iter((!is_reported).then_some(parameter.parameter));
        let has_no_branch = self.storage.is_durable
            && (self.final_section().is_some() || self.called_sections().next().is_some());
        !is_own || has_no_branch || self.without_branch(&lost, true).next().is_some()
    }

    /// Returns `true` for a reliable link or a set of messages of a process that recovers without `restart()`.
    fn loses_messages(&self, parameter: &ParameterStorage<'_>) -> bool {
        let is_volatile = parameter.delivery() == Some(Delivery::Reliable)
            || parameter.backing.kind() == Some(Kind::MessageSet);
        is_volatile && self.storage.recovers() && !self.calls_restart()
    }

    fn calls_restart(&self) -> bool {
        first_restart(self.model, self.storage.process).is_some()
    }

    /// Returns the sections that need a crash branch that resets `lost`, and have none. `has_state` is `false` if the
    /// process can lose only its label.
    fn without_branch<'s>(
        &'s self,
        lost: &'s HashSet<VariableId>,
        has_state: bool,
    ) -> impl Iterator<Item = &'s Section> {
        // At the first label, a process has nothing to lose unless it comes back with changed variables.
        let is_start_affected = has_state
            && self
                .sections
                .iter()
                .any(|section| self.loops_back(&section.block, lost));

        self.sections
            .iter()
            .skip(usize::from(!is_start_affected))
            .filter(move |section| {
                let target = if self.storage.is_durable {
                    section.label
                } else {
                    self.sections[0].label
                };
                !self.offers_crash(&section.block, target, lost)
            })
    }

    /// Returns `true` if `block` can jump to the first label other than in a crash branch.
    fn loops_back(&self, block: &Block, lost: &HashSet<VariableId>) -> bool {
        let first = self.sections[0].label;
        (ends_at(block, &Jump::Label(first)) && !self.offers_crash(block, first, lost))
            || live_blocks(&block.end)
                .into_iter()
                .any(|inner| self.loops_back(inner, lost))
    }

    /// Returns `true` if `block` has, in every state, a crash branch that resets `lost` and jumps to `target`.
    fn offers_crash(&self, block: &Block, target: Symbol, lost: &HashSet<VariableId>) -> bool {
        let backing = |id| {
            self.storage
                .parameter(id)
                .map(|parameter| parameter.backing)
        };
        let is_pure = |step: &Step| {
            matches!(step, Step::Let { .. })
                || matches!(step, Step::Read { parameter, .. } if matches!(backing(*parameter), Some(Backing::Memory | Backing::Log)))
        };
        let offers = |inner: &Block| self.offers_crash(inner, target, lost);
        let steps = &block.steps[block.steps.iter().take_while(|step| is_pure(step)).count()..];

        match (steps, &block.end) {
            ([], End::Either(arms)) => arms.iter().any(offers),
            ([], End::If(..)) => live_blocks(&block.end).into_iter().all(offers),
            (
                [
                    Step::Read {
                        bound, parameter, ..
                    },
                    rest @ ..,
                ],
                end,
            ) if backing(*parameter).and_then(Backing::kind) == Some(Kind::Crash) => {
                let is_answer =
                    |e: &Expr| matches!(e.kind, ExprKind::Bound(read) if read == *bound);
                match (rest, end) {
                    ([Step::Await(guard), rest @ ..], end) => {
                        is_answer(guard) && restarts(rest, end, target, lost)
                    }
                    ([], End::If(guard, then, _)) => {
                        is_answer(guard) && restarts(&then.steps, &then.end, target, lost)
                    }
                    _ => false,
                }
            }
            _ => false,
        }
    }

    /// Returns the last section in which the process can terminate.
    fn final_section(&self) -> Option<&Section> {
        fn terminates(block: &Block) -> bool {
            ends_at(block, &Jump::Done) || live_blocks(&block.end).into_iter().any(terminates)
        }
        self.sections
            .iter()
            .rfind(|section| terminates(&section.block))
    }

    /// Returns the first section of each procedure that the archetype calls. A procedure cannot restart its process.
    fn called_sections(&self) -> impl Iterator<Item = &Section> {
        let mut called = BTreeSet::new();
        for section in self.sections {
            section.block.each(&mut |block| {
                if let End::Call(procedure, ..) = block.end {
                    called.insert(procedure.index());
                }
            });
        }
        called
            .into_iter()
            .filter_map(|procedure| self.normal.procedures[procedure].sections.first())
    }
}

fn ends_at(block: &Block, target: &Jump) -> bool {
    matches!(&block.end, End::Goto(jump) | End::Call(_, _, Some(jump)) if jump == target)
}

/// Returns the branches of `end`, without the exit of a `while (TRUE)`.
fn live_blocks(end: &End) -> Vec<&Block> {
    if let End::If(
        Expr {
            kind: ExprKind::Bool(true),
            ..
        },
        body,
        _,
    ) = end
    {
        return vec![body];
    }
    end.blocks()
}

/// Returns `true` if `steps` have no guard and assign all of `lost`, and `end` jumps to `target`.
fn restarts(steps: &[Step], end: &End, target: Symbol, lost: &HashSet<VariableId>) -> bool {
    let is_assigned = |id: &VariableId| {
        steps.iter().any(|step| {
            matches!(step, Step::Assign { variable, .. } | Step::Write { parameter: variable, .. } if variable == id)
        })
    };

    matches!(end, End::Goto(Jump::Label(label)) if *label == target)
        && !steps.iter().any(|step| matches!(step, Step::Await(_)))
        && lost.iter().all(is_assigned)
}
