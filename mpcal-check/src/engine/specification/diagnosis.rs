//! The diagnosis of a specification's verdict: why an invariant is violated, and what a successful search has not tested.

use std::sync::atomic::Ordering;

use mpcal_compiler::with_stack;
use mpcal_eval::Evaluator;
use mpcal_eval::spec::{NamedTerm, Spec, Term};
use mpcal_values::Value;

use super::Specification;
use crate::engine::context::view::written_span;
use crate::engine::excerpt::Excerpt;
use crate::engine::explanation::{Explanation, ExplanationStep};
use crate::engine::vacuity::{Vacuity, VacuityFinding, VacuityKind};
use crate::model::report::{Report, State, is_shortened};
use crate::model::system::{StateVector, System};
use crate::search::liveness::CutOff;

fn named<'s>(all: &'s [NamedTerm], name: &str) -> Vec<&'s Term> {
    all.iter()
        .filter(|entry| *entry.name == *name)
        .map(|entry| &entry.term)
        .collect()
}

/// Returns `true` if `finding` is about the stuttering step that the PlusCal translator adds for a terminated algorithm.
/// The author has not written that step, and many algorithms are meant to run forever.
fn is_termination(VacuityFinding { kind, excerpt, .. }: &VacuityFinding) -> bool {
    let text: String = excerpt
        .text
        .chars()
        .filter(|c| !matches!(c, ' ' | '(' | ')'))
        .collect();
    let condition = text
        .trim_start_matches(r"/\")
        .strip_suffix(r#"="Done"/\UNCHANGEDvars"#);
    matches!(kind, VacuityKind::Action | VacuityKind::Branch)
        && matches!(condition, Some("pc" | r"\Aself\inProcSet:pc[self]"))
}

impl Specification {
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
        self.spec
            .alias
            .as_ref()
            .filter(|_| self.context.shows_alias.load(Ordering::Relaxed))?;
        let worker = self.worker().ok()?;
        Some(
            self.details
                .lock()
                .redecoded(report, |state| worker.without_alias(state)),
        )
    }

    /// Returns the counterexample of `report` with the translation's variables beside the processes that show them.
    #[doc(hidden)]
    #[must_use]
    pub fn with_translated_variables(&self, report: &Report) -> Option<Vec<State>> {
        self.context.shown_view()?;
        let worker = self.worker().ok()?;

        Some(self.details.lock().redecoded(report, |state| {
            let mut components = crate::model::system::Worker::variables(&worker, state);
            let mut processes = worker.without_alias(state);
            processes.retain(|shown| {
                components
                    .iter()
                    .all(|variable| variable.name != shown.name)
            });
            components.extend(processes);
            components
        }))
    }

    /// Returns the specification that is checked.
    #[must_use]
    pub fn spec(&self) -> &Spec {
        &self.spec
    }

    /// Explains why the invariant or property `name` is false in `state`.
    ///
    /// Returns `None` if it is not false there, and if it has an effect or depends on the search or on chance.
    #[must_use]
    pub fn explain(&self, name: &str, state: &StateVector) -> Option<Explanation> {
        let spec = &*self.spec;
        let program = &self.context.program;
        let found = with_stack(|| {
            if self.archetypes().is_some() {
                let worker = self.worker().ok()?;
                let (model, state) = worker.decoded(state)?;
                return model.explain(name, &state);
            }

            let mut evaluator = Evaluator::new(program.clone());
            evaluator.load(state.get(..program.width())?);

            // A shortened value would give a wrong explanation.
            let is_whole = |value: &Value| !is_shortened(value);
            let values = evaluator
                .displayed_variables()
                .into_iter()
                .map(|(_, value)| Some(value).filter(is_whole));
            let values: Vec<_> = values.collect();
            mpcal_eval::explain(
                spec,
                &named(&spec.invariants, name),
                &named(&spec.properties, name),
                &values,
            )
        });
        let mut explanation = Explanation::new(found?, &self.context.sources);

        // A page that shows processes lists the written files.
        if let Some(view) = self.context.shown_view() {
            for ExplanationStep { excerpt, .. } in &mut explanation.steps {
                excerpt.span = written_span(excerpt.span, self.sources(), &view.model.sources);
            }
        }
        Some(explanation)
    }

    /// Returns what the latest [`check`](Self::check), whose result is `report`, has not put to the test.
    ///
    /// Returns `None` unless [`finds_vacuity`](super::SpecificationOptions::finds_vacuity) is set, and the search has
    /// explored every state without a violation.
    #[must_use]
    pub fn vacuity(&self, report: &Report) -> Option<Vacuity> {
        Vacuity::is_decided_by(report).then(|| self.unreached(report))?
    }

    /// Returns the [`vacuity`](Self::vacuity) of any search. A longer one may still reach these parts.
    #[doc(hidden)]
    #[must_use]
    pub fn unreached(&self, report: &Report) -> Option<Vacuity> {
        if let Some(archetypes) = self.archetypes() {
            return archetypes.unreached(report, self.program().probes());
        }

        let absence = Vacuity::absence(report);
        let program = &self.context.program;
        let sources = &self.context.sources;
        let mut vacuity = self.finds_vacuity.then(Vacuity::default)?;
        for (owner, name) in report.never_taken() {
            let is_origin = |action: &str| match self.context.shown_view() {
                Some(view) if !owner.is_empty() => view.map.origin(action) == Some((owner, name)),
                Some(_) | None => action == name,
            };
            let Some((_, location)) = program.labels().find(|(action, _)| is_origin(action)) else {
                continue;
            };

            let message = match owner {
                "" => format!("the action {name} is {absence}"),
                _ => format!("the label {name} of {owner} is {absence}"),
            };
            vacuity.add(
                VacuityKind::Action,
                name,
                Excerpt::at(sources, location),
                message,
            );
        }
        match self.has_lost_flags.load(Ordering::Relaxed) {
            true => vacuity.add_missing_flags(),
            false => vacuity.add_probes(program.probes(), sources),
        }
        vacuity.findings.retain(|finding| !is_termination(finding));
        let map = self.context.shown_view().map(|view| &view.map);
        vacuity.restate(&self.spec, sources, program.probes(), map);
        if self.has_constrained_liveness() && report.is_exhaustive() {
            self.add_cut_offs(&mut vacuity);
        }
        Some(vacuity)
    }

    pub(super) fn has_constrained_liveness(&self) -> bool {
        let checks = self.context.program.checks();
        !self.properties.is_empty()
            && checks.constraints.len() + checks.action_constraints.len() > 0
    }

    fn add_cut_offs(&self, vacuity: &mut Vacuity) {
        let Some(cut_offs) = self.details.lock().cut_offs.clone() else {
            let why = match &self.context.program {
                program if program.identifies_states() && !program.is_reduced() => {
                    "the configuration has a SYMMETRY or a VIEW"
                }
                program if program.is_stateful() => "the specification uses TLCGet or TLCSet",
                _ => "that check reached a limit or could not evaluate a formula",
            };
            return vacuity.undecided.push(format!(
                "the effect of the constraints on liveness, because {why}"
            ));
        };
        for CutOff {
            property,
            constraint,
            step_count,
        } in cut_offs
        {
            let Some(term) = named(&self.spec.properties, &property).pop() else {
                continue;
            };
            let steps = mpcal_compiler::diagnostic::count_of(step_count, "step");
            let message = format!(
                "{property} passes only because the constraint {constraint} cuts behaviours off: \
                 one is stuck after {steps} without satisfying it"
            );
            vacuity.add(
                VacuityKind::Liveness,
                &property,
                Excerpt::at(&self.context.sources, term.location),
                message,
            );
        }
    }
}
