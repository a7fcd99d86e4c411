//! The lint `unchecked-crash`: a model is meant to survive crashes, but its check leaves some of them out.
//!
//! It compares the crash branches of each instance with what a real crash of its node loses. It does not run on a model
//! whose translation has the crash action.

use std::collections::{BTreeSet, HashSet};

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, End, Jump, Normal, Section, Step};
use crate::ir::resolved::{Expr, ExprKind, Model, VariableId};
use crate::ir::standard::Kind;
use crate::ir::storage::{Backing, Delivery, ParameterStorage, ProcessStorage, uses};

/// Warns of each crash that changes a process's state and that no crash branch models.
pub(crate) fn warn_unchecked_crashes(model: &Model, normal: &Normal, out: &mut Diagnostics) {
    let all = ProcessStorage::of_instances(model, normal);
    if !all.iter().any(ProcessStorage::recovers) {
        return;
    }

    for storage in &all {
        let sections = &normal.archetypes[storage.process.archetype.index()].sections;
        let lint = Lint {
            model,
            normal,
            storage,
            sections,
        };
        if !storage.is_durable {
            lint.check_labels(out);
            lint.check_termination(out);
        }
        for parameter in &storage.parameters {
            lint.check_variable(parameter, &all, out);
            lint.check_link(parameter, out);
        }
    }
}

fn warning(span: Span, message: String, alternative: &str) -> Diagnostic {
    Diagnostic::warning("unchecked-crash", span, message).help(format!(
        "add the comment `\\* @crashes: 1;` to the configuration, so that `verify` runs with `--crashes 1`,\nor {alternative}"
    ))
}

/// The check of one instance.
struct Lint<'a> {
    model: &'a Model,
    normal: &'a Normal,
    storage: &'a ProcessStorage<'a>,
    sections: &'a [Section],
}

impl Lint<'_> {
    /// Reports the labels at which a crash loses the label or a local variable.
    fn check_labels(&self, out: &mut Diagnostics) {
        let archetype = self.storage.process.archetype.index();
        let mut lost = uses::changed_variables(self.model, &self.normal.archetypes[archetype]);
        lost.retain(|variable| {
            self.storage.parameter(*variable).is_none() && self.storage.loses(*variable)
        });

        let Some(first) = self.sections.first() else {
            return;
        };
        let mut missing = self
            .without_branch(&lost, !lost.is_empty())
            .chain(self.called_sections());

        let Some(section) = missing.next() else {
            return;
        };
        let name = self.model.archetypes[archetype].name;
        let message = format!(
            "a restart of `{name}` at `{}` is not checked",
            section.label
        );
        let diagnostic = warning(
            section.span,
            message,
            "give each label the branch `or { await crash; restart(); }`",
        )
        .because(format!(
            "a node that crashes here starts again at `{}`, with only its durable state",
            first.label
        ));
        out.push(missing.fold(diagnostic, |diagnostic, other| {
            diagnostic.and(other.span, "also here")
        }));
    }

    fn check_termination(&self, out: &mut Diagnostics) {
        let Some(last) = self.final_section() else {
            return;
        };
        let archetype = &self.model.archetypes[self.storage.process.archetype.index()];

        let message = format!(
            "a restart of `{}` after `Done` is not checked",
            archetype.name
        );
        out.push(
            warning(last.span, message, "mark the archetype `@durable`").because(
                "the process can terminate in this step, and runs again if its node restarts",
            ),
        );
    }

    /// Reports a volatile plain variable that a crash resets and a crash branch does not.
    fn check_variable(
        &self,
        parameter: &ParameterStorage<'_>,
        all: &[ProcessStorage<'_>],
        out: &mut Diagnostics,
    ) {
        let is_read = match parameter.global {
            Some(global) => {
                ProcessStorage::parameters_over(all, global).any(ParameterStorage::is_read)
            }
            None => parameter.is_read(),
        };
        if parameter.backing != Backing::Memory || !parameter.is_written() || !is_read {
            return;
        }

        // `restart()` resets the entry at `self`, and has a warning of its own for a variable without an index.
        let mut writes = parameter.accesses.iter().filter(|access| access.is_write);
        let is_own = writes.all(|access| {
            access
                .indices
                .iter()
                .all(|index| matches!(index.kind, ExprKind::SelfId))
        });
        let is_reported = parameter.index_count == 0 && self.calls_restart();
        let lost = HashSet::from_iter((!is_reported).then_some(parameter.parameter));
        let has_no_branch = self.storage.is_durable
            && (self.final_section().is_some() || self.called_sections().next().is_some());
        if is_own && !has_no_branch && self.without_branch(&lost, true).next().is_none() {
            return;
        }

        let variable = self
            .model
            .variable(parameter.global.unwrap_or(parameter.parameter));
        let message = format!("the loss of `{}` in a crash is not checked", variable.name);
        let reason = if is_own {
            "a crash resets this variable"
        } else {
            "a crash resets more than the entry at `self`"
        };
        out.push(
            warning(
                variable.span,
                message,
                "store the value in a `@durable` variable",
            )
            .because(reason),
        );
    }

    /// Reports a reliable link or a set of messages of a process that recovers, unless `link-across-crash` does.
    fn check_link(&self, parameter: &ParameterStorage<'_>, out: &mut Diagnostics) {
        let Some(mapping) = parameter
            .mapping
            .map(|id| &self.model.mapping_macros[id.index()])
        else {
            return;
        };
        let loses_messages = parameter.delivery() == Some(Delivery::Reliable)
            || parameter.backing.kind() == Some(Kind::MessageSet);
        if loses_messages && self.storage.recovers() && !self.calls_restart() {
            let message = format!(
                "the messages that `{}` loses in a crash are not checked",
                mapping.name
            );
            out.push(
                warning(mapping.span, message, "use `DurableLink`")
                    .because("this link is not durable"),
            );
        }
    }

    fn calls_restart(&self) -> bool {
        super::link_across_crash::first_restart(self.model, self.storage.process).is_some()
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
