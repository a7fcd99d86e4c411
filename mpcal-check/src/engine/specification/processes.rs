//! The parts of a [`Specification`] that know its model's processes, whichever engine supplies the steps.

use std::sync::atomic::Ordering;

use mpcal_compiler::{Compilation, Sources, Span};
use mpcal_eval::Evaluator;
use mpcal_exec::{Program, State};
use mpcal_values::{EvalError, Value};

use super::worker::SpecificationWorker;
use super::{Specification, SpecificationContext};
use crate::engine::context::ModelContext;
use crate::engine::context::view::ProcessView;
use crate::model::expansion::Expansion;
use crate::model::report::Report;
use crate::model::system::{ComponentValue, Failure, StateStatus};
use crate::search::breadth_first::merge_coverage;
use crate::search::interactive::InteractiveStepper;

#[doc(hidden)]
impl Specification {
    /// Tells this translation which `model` it comes from. With `shows_processes`, reports then name the model's
    /// processes and labels. This needs a large stack.
    #[must_use]
    pub fn with_model(self, model: &Compilation, shows_processes: bool) -> Self {
        if let Some(view) = ProcessView::new(model, &self.spec, shows_processes) {
            self.context.view.get_or_init(|| view);
        }
        self
    }

    /// Returns the model and its source files, if reports show its processes.
    #[must_use]
    pub fn processes(&self) -> Option<(&Program, &Sources)> {
        let model = self.context.shown_model()?;
        Some((&model.program, &model.sources))
    }

    /// Returns the model that this specification is the translation of, even if reports do not show its processes.
    #[must_use]
    pub fn translated_model(&self) -> Option<&Program> {
        Some(&self.context.view.get()?.model.program)
    }

    /// Returns the files in which the warnings have their positions.
    #[must_use]
    pub fn sources(&self) -> &Sources {
        &self.context.sources
    }

    /// Makes searches count branches too. Returns `false` if the interpreter cannot repeat the steps to find them.
    #[must_use]
    pub fn count_branches(&self, is_on: bool) -> bool {
        let is_repeatable = self
            .context
            .shown_view()
            .is_some_and(|view| view.is_repeatable);
        let is_supported = is_repeatable || self.archetypes().is_some();
        self.context
            .counts_branches
            .store(is_on && is_supported, Ordering::Relaxed);
        is_supported || !is_on
    }

    /// Returns the mapping macros that have blocked a write, or `None` if the engine does not record them.
    #[must_use]
    pub fn blocked_writes(&self) -> Option<Vec<Span>> {
        let archetypes = self.archetypes()?;
        (!archetypes.runs_generated_code()).then(|| archetypes.model().program.blocked_writes())
    }

    /// Returns `true` if a search has accepted a state without steps because it waits for a further request.
    #[must_use]
    pub fn has_idled(&self) -> bool {
        self.context.has_idled.load(Ordering::Relaxed)
    }

    /// Returns `true` if the latest search would have accepted such a state.
    #[must_use]
    pub fn may_idle(&self) -> bool {
        self.context.tests_idleness()
    }

    /// Starts an interactive walk with all `crash_count` crashes left. The user need not take them, so there is no
    /// reason to offer the initial states that have fewer.
    ///
    /// # Errors
    ///
    /// Fails if an initial state cannot be evaluated.
    pub fn stepper(
        &self,
        crash_count: u8,
    ) -> Result<InteractiveStepper<SpecificationWorker>, EvalError> {
        let mut stepper = InteractiveStepper::new(self)?;
        let view = self.context.shown_view();
        if let Some(budget) = view.and_then(|view| view.map.crash_budget.as_ref()) {
            let full = ComponentValue::Value(Value::Int(crash_count.into()));
            stepper.prefer_choices(|variable| variable.name == *budget && variable.value == full);
        }
        Ok(stepper)
    }
}

impl Specification {
    /// Lists the coverage of a translation by archetype and label.
    ///
    /// Workers and checkpoints count by action, so a search can resume with another form of report.
    pub(super) fn with_written_labels(&self, mut report: Report) -> Report {
        let Some(view) = self.context.shown_view() else {
            return report;
        };

        for (owner, name, _) in &mut report.taken {
            if let Some((archetype, label)) = view.map.origin(name).filter(|_| owner.is_empty()) {
                (*owner, *name) = (archetype.to_owned(), label.to_owned());
            }
        }
        report
            .taken
            .retain(|(owner, name, _)| !owner.is_empty() || name != "Terminating");

        let owners: Vec<_> = report
            .taken
            .iter()
            .map(|(owner, ..)| owner.clone())
            .collect();
        report
            .taken
            .sort_by_cached_key(|(owner, ..)| owners.iter().position(|first| first == owner));
        report.taken = merge_coverage(std::iter::once(report.taken));
        report
    }
}

impl SpecificationContext {
    pub(super) fn shown_view(&self) -> Option<&ProcessView> {
        self.view.get().filter(|view| view.is_shown)
    }

    pub(super) fn shown_model(&self) -> Option<&ModelContext> {
        match &self.archetypes {
            Some(archetypes) => Some(archetypes.model()),
            None => Some(&self.shown_view()?.model),
        }
    }

    /// Returns the model, even if reports do not show its processes.
    fn model(&self) -> Option<&ModelContext> {
        let viewed = self.view.get().map(|view| &view.model);
        viewed.or(self.shown_model())
    }

    fn tests_idleness(&self) -> bool {
        self.model().is_some_and(|model| model.idleness.is_some())
            && self.checks_deadlock.load(Ordering::Relaxed)
    }

    /// Returns the least value that the idle test gives a counter, or `None` if the model has no idle states.
    pub(super) fn least_refill(&self) -> Option<i64> {
        let model = self.model()?;
        Some(model.idleness.as_ref()?.least_refill(&model.program))
    }

    /// Returns `true` if the rest of a batch is not worth expanding after the state that `expansion` has last.
    ///
    /// A search ends at the first deadlock of a batch and ignores the later states. Each of those may be a deadlock too,
    /// for which the idle test would spend its whole effort.
    #[inline]
    pub(crate) fn ends_batch(&self, expansion: &Expansion) -> bool {
        expansion.ends_at_deadlock
            && matches!(expansion.statuses.last(), Some((Ok(StateStatus::Goes), 0)))
            && self.tests_idleness()
    }

    pub(super) fn counts_branches(&self) -> bool {
        self.counts_branches.load(Ordering::Relaxed)
    }

    /// Returns the failure for an error in the next-state relation, from the evaluator's current state.
    #[cold]
    pub(super) fn step_failure(
        &self,
        evaluator: &mut Evaluator,
        error: &mpcal_eval::Error,
    ) -> Failure {
        self.shown_view()
            .and_then(|view| view.step_failure(evaluator, &self.sources, error))
            .unwrap_or_else(|| {
                let message = self.message(error);
                let advice = self
                    .view
                    .get()
                    .map_or("", |view| view.model.advice(&message));
                Failure::Step((message + advice).into())
            })
    }

    /// Returns the status of a translation's current state, which has no step.
    pub(super) fn blocked_status(&self, evaluator: &mut Evaluator) -> StateStatus {
        self.view.get().map_or(StateStatus::Goes, |view| {
            self.idle_status(&view.model, || view.repeatable_state(evaluator))
        })
    }

    /// Returns the status of a state that has no step. It is a deadlock unless it waits for a further request.
    pub(crate) fn idle_status(
        &self,
        model: &ModelContext,
        decode: impl FnOnce() -> Option<State>,
    ) -> StateStatus {
        let checks_deadlock = self.checks_deadlock.load(Ordering::Relaxed);
        let Some(test) = model.idleness.as_ref().filter(|_| checks_deadlock) else {
            return StateStatus::Goes;
        };

        if decode().is_some_and(|state| test.find_deadlock(&model.program, &state).is_none()) {
            self.has_idled.store(true, Ordering::Relaxed);
            return StateStatus::MayEnd;
        }
        StateStatus::Goes
    }
}
