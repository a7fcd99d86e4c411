//! The end of TLC's output for a finished search: the verdict, the counterexample and the statistics.

use mpcal_check::{Failure, Phase, Progress, Report, Specification, State, Verdict};
use mpcal_compiler::{Span, SpecCompilation};
use mpcal_eval::spec::{Builtin, NamedTerm, Spec, Term, TermKind};

use super::flags::Flags;
use super::messages::{location, now, Code, Printer, Status};
use crate::cli::limits;

/// A finished search, with everything that is needed to describe it.
pub(super) struct Outcome<'o> {
    pub(super) system: &'o Specification,
    pub(super) compilation: &'o SpecCompilation,
    pub(super) report: &'o Report,
    pub(super) flags: &'o Flags,
    pub(super) out: &'o Printer,
}

/// A printer of violations and their traces. It needs no report, so it also works during a search.
pub(super) struct TracePrinter<'o> {
    pub(super) system: &'o Specification,
    pub(super) compilation: &'o SpecCompilation,
    pub(super) flags: &'o Flags,
    pub(super) out: &'o Printer,
}

impl<'o> Outcome<'o> {
    pub(super) fn traces(&self) -> TracePrinter<'o> {
        let Self { system, compilation, flags, out, .. } = *self;
        TracePrinter { system, compilation, flags, out }
    }

    /// Prints the verdict with its counterexample, and returns the exit code. Without a violation, this first checks
    /// the postconditions.
    pub(super) fn print_verdict(&self) -> Status {
        match &self.report.verdict {
            Verdict::Holds => self.conclude(),
            Verdict::Violated(failure, states) => self.traces().print_violation(failure.as_ref(), states),
            Verdict::Unmet(name, states, back_to) => {
                self.out.error(Code::TemporalPropertyViolated, &format!("Temporal property {name} was violated.\n"));
                if !states.is_empty() {
                    self.out.error(Code::Counterexample, "The following behavior constitutes a counter-example:\n");
                }
                if let Some((back_to, (last, others))) = back_to.zip(states.split_last()) {
                    self.traces().print_states(others);
                    self.out.back_to_state(back_to + 1, &self.traces().action(last));
                } else if !states.is_empty() {
                    self.traces().print_states(states);
                    self.out.state(Code::Stuttering, states.len() + 1, "Stuttering");
                }
                if self.system.is_safety_property(name) {
                    Status::Safety
                } else {
                    Status::Liveness
                }
            }
        }
    }

    /// Prints the verdict of a search that found no violation.
    fn conclude(&self) -> Status {
        let Self { report, out, .. } = *self;
        if report.is_out_of_memory() {
            out.error(Code::OutOfMemory, &format!("The search stopped: {}", report.stop_reason().unwrap_or_default()));
            return Status::Error;
        }
        if report.incomplete && limits::is_interrupted() {
            return Status::Interrupted;
        }
        if let Err(failure) = self.system.check_postconditions(report) {
            let at = |name: &str| {
                let all = self
                    .traces()
                    .spec()
                    .into_iter()
                    .flat_map(|spec| spec.postconditions.iter().chain(&spec.possibilities));
                let body = all.filter(|named| *named.name == *name).find_map(|named| self.traces().body(&named.term));
                let span = body.map(|body| Span { start: body.location.start, end: body.location.end });
                span.map(|span| format!(" at {}", location(self.compilation.sources(), span))).unwrap_or_default()
            };
            match &failure {
                Failure::Invariant(name) => {
                    out.error(Code::PostconditionFalse, &format!("Postcondition {name}{} is false.", at(name)));
                }
                Failure::Evaluation(name, cause) => {
                    let text = format!("Evaluating postcondition {name}{} failed.\n{cause}", at(name));
                    out.error(Code::PostconditionFailed, &text);
                }
                Failure::Property(..) | Failure::Step(_) => out.error(Code::PostconditionFailed, &failure.to_string()),
            }
            return Status::Assumption;
        }
        if report.is_exhaustive() {
            let text = format!(
                "Model checking completed. No error has been found.\n  Estimates of the probability that TLC did not \
                 check all reachable states\n  because two distinct states had the same fingerprint:\n  calculated \
                 (optimistic):  val = {:.1E}",
                report.collision_probability()
            );
            out.info(Code::Success, &text);
        } else if !report.is_by_walks {
            out.warning("The search stopped at a limit, so not every state was explored.");
        }
        Status::Success
    }

    /// Prints the coverage, if it was requested, and the final counts. `left` is the number of unexplored states.
    pub(super) fn print_statistics(&self, left: u64) {
        let Self { out, flags, .. } = *self;
        let Report { generated, distinct, depth, elapsed, is_by_walks, .. } = *self.report;
        if flags.has_coverage {
            self.print_coverage();
        }
        let phase = if is_by_walks { Phase::Walks } else { Phase::States };
        let is_complete = matches!(self.report.verdict, Verdict::Holds) && !self.report.incomplete;
        let left = if is_complete { 0 } else { left };
        if is_by_walks || (out.is_tool && flags.depth_first.is_none()) {
            out.progress(&Progress { phase, generated, distinct, depth, left, elapsed });
        }
        let counts = format!("{generated} states generated, {distinct} distinct states found");
        if is_by_walks {
            let seed = flags.seed;
            let text = format!("The number of states generated: {generated}\nSimulation using seed {seed} and aril 0");
            out.info(Code::StatisticsSimulation, &text);
        } else if flags.depth_first.is_some() {
            out.info(Code::StatisticsDepthFirst, &format!("{counts}."));
        } else {
            out.info(Code::Statistics, &format!("{counts}, {left} states left on queue."));
            out.info(Code::Depth, &format!("The depth of the complete state graph search is {depth}."));
        }
    }

    fn print_coverage(&self) {
        self.out.info(Code::CoverageStart, &format!("The coverage statistics at {}", now()));
        for (_, label, count) in &self.report.taken {
            self.out.info(Code::CoverageHeading, &self.traces().heading(label));
            let span = self.traces().action_span(label);
            let place = span.map_or_else(|| label.clone(), |span| location(self.compilation.sources(), span));
            self.out.info(Code::CoverageCount, &format!("  {place}: {count}"));
        }
        self.out.info(Code::CoverageEnd, "End of statistics.");
    }
}

impl<'o> TracePrinter<'o> {
    /// Prints a safety violation or an evaluation error. `failure` is `None` for a deadlock.
    pub(super) fn print_violation(&self, failure: Option<&Failure>, states: &[State]) -> Status {
        let invariants = self.spec().map_or(&[][..], |spec| &spec.invariants);
        let properties = self.spec().map_or(&[][..], |spec| &spec.properties);
        // TLC checks a property of the form `[]P` as an invariant.
        let is_invariant = |name: &str| {
            let is_always = |named: &NamedTerm| {
                self.body(&named.term).is_some_and(|body| match &body.kind {
                    TermKind::Builtin(Builtin::Always, operand) => {
                        !matches!(operand[0].kind, TermKind::Builtin(Builtin::ActionOrStutter, _))
                    }
                    _ => false,
                })
            };
            invariants.iter().any(|named| *named.name == *name)
                || properties.iter().any(|named| *named.name == *name && is_always(named))
        };
        let (code, text, status) = match (failure, states) {
            (None, _) => (Code::Deadlock, "Deadlock reached.".to_owned(), Status::Deadlock),
            (Some(failure), _) if Specification::is_failed_assertion(failure) => {
                let message = failure.to_string();
                let argument = message.split_once("assertion failed: ").map_or(&*message, |(_, argument)| argument);
                let text =
                    format!("The first argument of Assert evaluated to FALSE; the second argument was:\n{argument}");
                (Code::AssertionFailed, text, Status::Assertion)
            }
            (Some(Failure::Invariant(name)), [initial]) => {
                let (code, what, status) = match is_invariant(name) {
                    true => (Code::InvariantViolatedInitially, "Invariant", Status::Safety),
                    false => (Code::PropertyViolatedInitially, "Property", Status::Liveness),
                };
                let state = variables(initial, None);
                self.out.error(code, &format!("{what} {name} is violated by the initial state:\n{state}"));
                return status;
            }
            (Some(Failure::Invariant(name)), _) => {
                (Code::InvariantViolated, format!("Invariant {name} is violated."), Status::Safety)
            }
            (Some(Failure::Property(name, _)), _) => {
                (Code::ActionPropertyViolated, format!("Action property {name} is violated."), Status::Liveness)
            }
            (Some(Failure::Evaluation(name, cause)), _) if is_invariant(name) => {
                let text = format!("Evaluating invariant {name} failed.\n{cause}");
                (Code::InvariantFailed, text, Status::InvariantEvaluation)
            }
            (Some(Failure::Evaluation(name, cause)), _) if self.is_action_property(name) => {
                let text = format!("Evaluating action property {name} failed.\n{cause}");
                (Code::ActionPropertyFailed, text, Status::Liveness)
            }
            (Some(failure @ (Failure::Evaluation(..) | Failure::Step(_))), _) => {
                (Code::General, failure.to_string(), Status::SpecEvaluation)
            }
        };
        self.out.error(code, &text);
        if !states.is_empty() {
            self.out.error(Code::BehaviourUpToHere, "The behavior up to this point is:");
            self.print_states(states);
        }
        status
    }

    /// Returns `true` if `name` is an entry of `PROPERTY` that has no liveness part.
    fn is_action_property(&self, name: &str) -> bool {
        self.spec().is_some_and(|spec| spec.properties.iter().any(|named| *named.name == *name))
            && !self.system.properties().iter().any(|liveness| *liveness.name == *name)
    }

    fn spec(&self) -> Option<&'o Spec> {
        self.compilation.spec()
    }

    /// Returns the body of the definition that `term` uses, or `None` if it is not the use of a definition.
    fn body(&self, term: &Term) -> Option<&'o Term> {
        let TermKind::Call(definition, _) = &term.kind else { return None };
        Some(&self.spec()?.definitions.get(definition.0 as usize)?.body)
    }

    fn print_states(&self, states: &[State]) {
        for (n, state) in states.iter().enumerate() {
            let earlier = n.checked_sub(1).filter(|_| self.flags.shows_only_changes).map(|before| &states[before]);
            self.out.state(Code::State, n + 1, &format!("{}\n{}", self.action(state), variables(state, earlier)));
        }
    }

    /// Describes the step that led to `state`, as in `<Send(1) line 5, col 9 to line 6, col 20 of module M>`.
    fn action(&self, state: &State) -> String {
        state.step.as_ref().map_or_else(|| "<Initial predicate>".to_owned(), |(_, label)| self.heading(label))
    }

    /// Returns the body of the action's definition, which is the location that TLC gives for the step `label`.
    pub(super) fn action_span(&self, label: &str) -> Option<Span> {
        let span = self.system.action_span(label)?;
        if self.compilation.sources().slice(span) != label {
            return Some(span);
        }
        // An action that the configuration names is located at its name.
        let body = self.spec()?.definitions.iter().find(|definition| *definition.name == *label).map(|d| &d.body);
        Some(body.map_or(span, |body| Span { start: body.location.start, end: body.location.end }))
    }

    fn heading(&self, label: &str) -> String {
        match self.action_span(label) {
            Some(span) => format!("<{label} {}>", location(self.compilation.sources(), span)),
            None => format!("<{label}>"),
        }
    }
}

/// Formats a state as a conjunction with one line per variable. Variables that equal those of `earlier` are left out.
fn variables(state: &State, earlier: Option<&State>) -> String {
    let bullet = if state.components.len() == 1 { "" } else { "/\\ " };
    let changed = state.components.iter().filter(|new| earlier.is_none_or(|old| !old.components.contains(new)));
    changed.map(|variable| format!("{bullet}{variable}\n")).collect()
}
