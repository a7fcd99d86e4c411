//! The diagnosis of a model's verdict: why an invariant is violated, and what a successful search has not tested.

use std::sync::atomic::Ordering;

use foldhash::HashSet;
use mpcal_compiler::diagnostic::count_of;
use mpcal_compiler::eval::{Arm, Process, Program, UntakenBranch};
use mpcal_compiler::{with_stack, Span};
use mpcal_eval::Probes;
use mpcal_values::Value;

use super::engine::Engine;
use super::{Interpreted, ModelContext, PredicateKind};
use crate::engine::excerpt::Excerpt;
use crate::engine::explanation::Explanation;
use crate::engine::vacuity::{append_flags, appended_flags, Vacuity, VacuityKind};
use crate::model::report::{Report, State};
use crate::model::system::StateVector;

/// The number of steps of generated code that one thread repeats in the interpreter only to see their branches.
const MAX_REPEATED_STEPS: u32 = 1_000;

/// One thread's choice of the steps of generated code whose branches the interpreter must record. Generated code does not
/// report its branches.
#[derive(Default)]
pub(super) struct BranchSampler {
    /// For each process, the labels whose steps need no more attention.
    settled: Vec<HashSet<&'static str>>,
    repeated_count: u32,
}

impl BranchSampler {
    /// Returns `true` if the interpreter must repeat a step that process `n`, which is `process`, has taken at `label`.
    /// Otherwise the label has no untaken branch, or `program` now knows that its record is incomplete.
    pub(super) fn must_repeat(
        &mut self,
        program: &Program,
        n: usize,
        process: &Process,
        label: &'static str,
    ) -> bool {
        if self.settled.len() <= n {
            self.settled.resize_with(n + 1, HashSet::default);
        }
        if self.settled[n].contains(label) {
            return false;
        }
        if self.repeated_count < MAX_REPEATED_STEPS && program.has_untaken_branches(process, label)
        {
            self.repeated_count += 1;
            return true;
        }
        program.skip_step(process, label);
        self.settled[n].insert(label);
        false
    }
}

impl ModelContext {
    /// Returns the probes of the invariants, which are all compiled together.
    fn probes(&self) -> Option<&Probes> {
        match &self.predicates[*self.invariants.first()?].kind {
            PredicateKind::State(predicate) => Some(predicate.probes()),
            PredicateKind::Step(..) | PredicateKind::Idle => None,
        }
    }
}

impl Interpreted {
    /// Makes searches record what [`vacuity`](Self::vacuity) needs. Call this before the first search.
    #[must_use]
    pub fn find_vacuity(self) -> Self {
        self.shared.program.record_branches();
        self
    }

    /// Explains the violation of an invariant that the latest [`check`](Self::check) has reported, if there is one.
    #[must_use]
    pub fn explanation(&self) -> Option<Explanation> {
        let (name, state) = self.details.lock().violation()?;
        self.explain(&name, &state)
    }

    /// Returns the counterexample of the latest [`check`](Self::check), whose result is `report`, with the variables in
    /// place of the `ALIAS`. Returns `None` if the report already has the variables.
    #[must_use]
    pub fn without_alias(&self, report: &Report) -> Option<Vec<State>> {
        let shared = &self.shared;
        shared.alias.as_ref().filter(|_| self.display.alias)?;
        let engine = Engine::new(shared).ok()?;
        Some(self.details.lock().redecoded(report, |state| {
            engine.with_state(state, |seen| shared.components(seen))
        }))
    }

    /// Explains why the invariant or property `name` is false in `state`. Returns `None` if it is not false there.
    #[must_use]
    pub fn explain(&self, name: &str, state: &StateVector) -> Option<Explanation> {
        let shared = &self.shared;
        let found = with_stack(|| {
            Engine::new(shared)
                .ok()?
                .with_state(state, |seen| shared.program.explain(name, seen))
        });
        found.map(|found| Explanation::new(found, &shared.sources))
    }

    /// Returns what the latest [`check`](Self::check), whose result is `report`, has not put to the test.
    ///
    /// Returns `None` unless [`find_vacuity`](Self::find_vacuity) was called, and the search has explored every state
    /// without a violation.
    #[must_use]
    pub fn vacuity(&self, report: &Report) -> Option<Vacuity> {
        let ModelContext {
            program,
            sources,
            first,
            ..
        } = &*self.shared;
        let mut vacuity = Vacuity::after(report).filter(|_| program.records_branches())?;
        for (archetype, label) in report.never_taken() {
            let mut processes = first
                .iter()
                .filter(|process| program.archetype(process) == archetype);
            // With `count_branches`, the report also lists branches, which have no label's name.
            let Some(span) = processes.find_map(|process| program.label_span(process, label))
            else {
                continue;
            };
            let message = format!("the label {label} of {archetype} is never enabled");
            vacuity.add(
                VacuityKind::Action,
                label,
                Excerpt::new(sources, span),
                message,
            );
        }
        if self.has_lost_flags.load(Ordering::Relaxed) {
            vacuity.add_missing_flags();
            return Some(vacuity);
        }
        self.shared
            .probes()
            .into_iter()
            .for_each(|probes| vacuity.add_probes(probes, sources));
        let (certain, open): (Vec<_>, Vec<_>) = program
            .untaken_branches()
            .into_iter()
            .partition(|own| own.is_certain);
        for UntakenBranch { label, branch, .. } in certain {
            let excerpt = Excerpt::new(sources, branch.at);
            // A branch at a label stands for the label's own code, beside its environment steps.
            if let Some(process) = first
                .iter()
                .find(|process| program.label_span(process, &label) == Some(branch.at))
            {
                let message = format!(
                    "the label {label} of {} is never enabled",
                    program.archetype(process)
                );
                vacuity.add(VacuityKind::Action, &label, excerpt, message);
                continue;
            }

            let message = match branch.arm {
                Arm::If(holds) => {
                    format!(
                        "at {label}, no step is taken with this condition {}: {}",
                        Value::Bool(holds),
                        excerpt.text
                    )
                }
                Arm::Either(arm) => format!(
                    "at {label}, arm {} of this `either` is never taken",
                    arm + 1
                ),
            };
            vacuity.add(VacuityKind::Branch, &label, excerpt, message);
        }
        if !open.is_empty() {
            let mut labels: Vec<_> = open.iter().map(|own| &*own.label).collect();
            labels.dedup();
            vacuity.undecided.push(format!(
                "the branches at {} ({}), because only some steps of generated code are repeated in the interpreter",
                count_of(labels.len(), "label"),
                labels.join(", ")
            ));
        }
        Some(vacuity)
    }

    /// Returns the source locations of the mapping macros that have blocked a write in this system's own searches, or
    /// `None` if generated code computes the steps.
    #[must_use]
    pub fn blocked_writes(&self) -> Option<Vec<Span>> {
        self.shared
            .code
            .is_none()
            .then(|| self.shared.program.blocked_writes())
    }

    /// Appends the flags behind [`vacuity`](Self::vacuity) to the data for a checkpoint, if they are complete.
    pub(super) fn save_flags(&self, saved: Vec<u8>) -> Option<Vec<u8>> {
        let program = &self.shared.program;
        if !program.records_branches() || self.has_lost_flags.load(Ordering::Relaxed) {
            return Some(saved);
        }
        append_flags(
            saved,
            &[
                program.save_branches(),
                self.shared.probes().map(Probes::save).unwrap_or_default(),
            ],
        )
    }

    /// Restores the flags that [`save_flags`](Self::save_flags) has appended, or notes that they are missing.
    pub(super) fn restore_flags(&self, rest: &[u8]) {
        let is_restored = appended_flags(rest).is_some_and(|[branches, implications]| {
            self.shared.program.restore_branches(&branches)
                && self
                    .shared
                    .probes()
                    .is_none_or(|probes| probes.restore(&implications))
        });
        self.has_lost_flags.store(!is_restored, Ordering::Relaxed);
    }
}
