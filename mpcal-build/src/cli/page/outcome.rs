//! The verdict at the top of a page, for a search, an interactive walk or a failure in the last state.

use mpcal_check::{End, Explanation, Failure, InteractiveStepper, Report, State, Verdict, Worker};
use mpcal_view::{Document, Outcome, OutcomeKind, Reason};

use super::{Narrator, Page};

impl Page<'_> {
    /// Finishes the page with `states`, the counterexample of a search. If there is none, the first line of `conclusion`
    /// is the summary, and its other lines are a detail.
    pub(in crate::cli) fn of_search(
        mut self,
        report: &Report,
        states: &[State],
        explanation: Option<&Explanation>,
        conclusion: &str,
    ) -> Document {
        let mut outcome = match &report.verdict {
            Verdict::Holds if report.is_exhaustive() => Outcome::new(OutcomeKind::Ok, conclusion),
            Verdict::Holds => Outcome::new(OutcomeKind::Incomplete, conclusion),
            Verdict::Violated(failure, _) => {
                self.extend(states);
                failure
                    .as_ref()
                    .map_or_else(deadlock, |failure| self.failure(failure, explanation))
            }
            Verdict::Unmet(name, _, back_to) => {
                self.extend(states);
                let mut outcome = Outcome::new(
                    OutcomeKind::Liveness,
                    &format!("property {name} is violated"),
                );
                outcome.cycle = back_to.or(self.run.last());
                outcome.span = self.listing.definition(&mut self.run, name);
                outcome
            }
        };
        outcome
            .details
            .extend(Some(report.standstill.join("\n")).filter(|text| !text.is_empty()));
        self.run
            .fact("states generated", report.generated.to_string());
        if !report.is_by_walks {
            self.run
                .fact("distinct states", report.distinct.to_string());
        }
        // Next to a counterexample, the depth of the search would be taken for its length.
        if states.is_empty() {
            self.run.fact("depth", report.depth.to_string());
        }
        self.run.finish(outcome)
    }

    /// Returns the outcome of `walk`, whose states the page already has.
    pub(in crate::cli) fn walk_outcome<W: Worker>(
        &mut self,
        walk: &InteractiveStepper<W>,
        explain: &dyn Fn(&str, &[u32]) -> Option<Explanation>,
    ) -> Outcome {
        match (walk.failure(), walk.end()) {
            (Some(failure @ Failure::Invariant(name)), _) => self.failure(
                failure,
                walk.state_vector()
                    .and_then(|state| explain(name, state))
                    .as_ref(),
            ),
            // The step that violates an action property is among the choices.
            (Some(Failure::Property(name, _)), _) => Outcome::new(
                OutcomeKind::Property,
                &format!("a step from the last state violates the property {name}"),
            ),
            (Some(failure), _) => self.failure(failure, None),
            (None, Some(End::Deadlock)) => deadlock(),
            (None, Some(End::Done)) => Outcome::new(OutcomeKind::Ok, "the behaviour has ended"),
            (None, Some(End::Excluded)) => {
                Outcome::new(OutcomeKind::Ok, "a constraint excludes the last state")
            }
            (None, None) => Outcome::new(OutcomeKind::Incomplete, "no error so far"),
        }
    }

    /// Returns the outcome for a failure in the last state. If a step from that state fails, appends that step.
    pub(in crate::cli) fn failure(
        &mut self,
        failure: &Failure,
        explanation: Option<&Explanation>,
    ) -> Outcome {
        let text = failure.to_string();
        let kind = match failure {
            Failure::Invariant(_) => OutcomeKind::Invariant,
            Failure::Property(..) => OutcomeKind::Property,
            Failure::Step(_) | Failure::Evaluation(..) if text.contains("assertion failed") => {
                OutcomeKind::Assertion
            }
            Failure::Step(_) | Failure::Evaluation(..) => OutcomeKind::Error,
        };
        let mut outcome = Outcome::new(kind, &text);
        outcome.span = match (failure, explanation) {
            (Failure::Invariant(name) | Failure::Property(name, _), None) => {
                self.listing.definition(&mut self.run, name)
            }
            _ => self.line_in(&text),
        };
        if matches!(failure, Failure::Step(_)) {
            self.append_failed_step(&text, &mut outcome);
        }
        explanation
            .into_iter()
            .for_each(|explanation| self.explain(explanation, &mut outcome));
        outcome
    }

    /// Appends the step from the last state that fails with `message`, if it can be found.
    pub(super) fn append_failed_step(&mut self, message: &str, outcome: &mut Outcome) {
        let Narrator::Processes(processes) = &self.narrator else {
            return;
        };
        if let Some(step) =
            processes.failed_step(&mut self.run, &self.listing, &self.state, message)
        {
            outcome.span = step.span.or(outcome.span);
            self.run.push(step);
        }
    }

    /// Explains in `outcome` why the last state of an MPCal model violates the invariant `name`. Returns `false` if it
    /// does not.
    pub(in crate::cli) fn explain_last_state(&mut self, name: &str, outcome: &mut Outcome) -> bool {
        let Narrator::Processes(processes) = &self.narrator else {
            return false;
        };
        let Some(found) = processes
            .program
            .explain(name, &processes.state(&self.state).view())
        else {
            return false;
        };
        self.explain(&Explanation::new(found, self.listing.sources), outcome);
        true
    }

    pub(super) fn explain(&mut self, explanation: &Explanation, outcome: &mut Outcome) {
        if let (None, Some(first)) = (outcome.span, explanation.steps.first())
            && first.kind == "definition"
        {
            outcome.span = self
                .listing
                .definition_at(&mut self.run, first.excerpt.span);
        }

        for (at, step) in explanation.steps.iter().enumerate() {
            let span = self.listing.span(&mut self.run, step.excerpt.span);
            let operands = explanation
                .values
                .iter()
                .filter(|_| at + 1 == explanation.steps.len());
            let bindings = step
                .bindings
                .iter()
                .chain(&step.values)
                .chain(operands)
                .cloned();
            outcome.explanation.push(Reason::new(
                step.excerpt.text.clone(),
                span,
                step.holds,
                bindings,
            ));
            outcome.span = outcome.span.or(Some(span));
        }
    }
}

fn deadlock() -> Outcome {
    Outcome::new(OutcomeKind::Deadlock, "deadlock: no step is possible")
}
