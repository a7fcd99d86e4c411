//! The result of a proof, and its text.

use std::fmt;
use std::time::Duration;

use mpcal_check::{Explanation, Failure, State};
use mpcal_compiler::diagnostic::{Diagnostic, count_of};
use mpcal_compiler::{Sources, render};
use mpcal_eval::spec::Spec;
use mpcal_values::Value;

/// The outcome of a proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// The invariants hold in every behaviour that satisfies the [assumptions](Report::assumptions).
    Proved,
    /// A behaviour violates an invariant, or fails.
    False,
    /// A step leads from a state that satisfies all invariants, but may be unreachable, to a violation.
    NotInductive,
    /// There is neither a proof nor a counterexample.
    Unknown,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Proved => "proved",
            Self::False => "false",
            Self::NotInductive => "not inductive",
            Self::Unknown => "unknown",
        })
    }
}

/// A behaviour or a single step that the evaluator has confirmed.
#[derive(Debug)]
#[non_exhaustive]
pub struct Counterexample {
    /// The values of the symbolic constants.
    pub constants: Vec<(String, Value)>,
    /// The states, of which the last one has the failure.
    pub states: Vec<State>,
    /// The violated invariant or the error.
    pub failure: Failure,
    /// The reason why the invariant is false.
    pub explanation: Option<Explanation>,
    /// The specification with these constants.
    pub spec: Spec,
    /// `true` if the first state satisfies the initial predicate.
    #[doc(hidden)]
    pub starts_initially: bool,
}

impl Counterexample {
    /// Returns `true` if `invariant` is the one that is false or has no value.
    pub(crate) fn concerns(&self, invariant: &str) -> bool {
        matches!(&self.failure, Failure::Invariant(name) | Failure::Evaluation(name, _) if **name == *invariant)
    }
}

/// The result of a proof. `Display` prints it with its assumptions or its counterexample.
#[derive(Debug)]
#[non_exhaustive]
pub struct Report {
    /// The outcome.
    pub verdict: Verdict,
    /// The names of the invariants.
    pub invariants: Vec<String>,
    /// The names of the action properties and refinements.
    pub properties: Vec<String>,
    /// A sentence for each fact on which the proof rests.
    pub assumptions: Vec<String>,
    /// The configuration's properties that a proof does not cover, or only in part.
    pub skipped_properties: Vec<String>,
    /// The name and the definition of each [suggested](crate::Options::suggest_time) lemma. The verdict covers them.
    pub lemmas: Vec<(String, String)>,
    /// The line that follows the verdict.
    #[doc(hidden)]
    pub summary: String,
    #[doc(hidden)]
    pub notes: Vec<String>,
    /// The failed or open obligations, and the warnings about vacuity.
    #[doc(hidden)]
    pub diagnostics: Vec<Diagnostic>,
    #[doc(hidden)]
    pub counterexample: Option<Counterexample>,
    #[doc(hidden)]
    pub obligation_count: usize,
    #[doc(hidden)]
    pub cached_count: usize,
    #[doc(hidden)]
    pub solvers: Vec<String>,
    #[doc(hidden)]
    pub elapsed: Duration,
    pub(crate) sources: Sources,
    /// The invariants of mapping macros without which the proof was attempted.
    pub(crate) dropped_invariants: Vec<String>,
}

impl Report {
    /// Asserts that the invariants are proved.
    ///
    /// # Panics
    ///
    /// Panics otherwise. The message contains the report.
    #[track_caller]
    pub fn expect_proved(&self) {
        assert!(self.verdict == Verdict::Proved, "{self}");
    }

    /// Returns the names of the invariants and the properties. A property with a conjunct `[]P` may be in both lists.
    pub(crate) fn claims(&self) -> Vec<&str> {
        let others = self
            .properties
            .iter()
            .filter(|name| !self.invariants.contains(name));
        self.invariants
            .iter()
            .chain(others)
            .map(String::as_str)
            .collect()
    }

    fn write_lemmas(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (names, definitions): (Vec<_>, Vec<_>) = self.lemmas.iter().cloned().unzip();
        if self.verdict != Verdict::Proved || names.is_empty() {
            return write_list("Suggested lemmas, which are not proved", &definitions, f);
        }

        let entry = format!("INVARIANTS {}", names.join(" "));
        write_list("Add to the module", &definitions, f)?;
        write_list("Add to the configuration", &[entry], f)
    }

    fn write_counterexample(
        &self,
        found: &Counterexample,
        f: &mut fmt::Formatter<'_>,
    ) -> fmt::Result {
        if let Some(explanation) = &found.explanation {
            writeln!(f, "{}", explanation.to_string().trim_end())?;
        }
        let constants: Vec<_> = found
            .constants
            .iter()
            .map(|(name, value)| format!("{name} = {value}"))
            .collect();
        write_list("Constants", &constants, f)?;

        let mut earlier = None;
        for (number, state) in (1..).zip(&found.states) {
            let cause = match &state.step {
                Some((_, action)) => action,
                None if found.starts_initially => "initial",
                None => "satisfies all invariants, but may be unreachable",
            };
            writeln!(f, "\nState {number}: {cause}")?;
            writeln!(f, "{}", state.since(earlier).to_string().trim_matches('\n'))?;
            earlier = Some(state);
        }
        Ok(())
    }
}

fn write_list(title: &str, items: &[String], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    if !items.is_empty() {
        writeln!(f, "\n{title}:")?;
    }
    items
        .iter()
        .try_for_each(|item| writeln!(f, "  {}", item.replace('\n', "\n  ")))
}

/// The alternate form, `{:#}`, omits the diagnostics.
impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !f.alternate() && !self.diagnostics.is_empty() {
            writeln!(f, "{}\n", render(&self.sources, &self.diagnostics, false))?;
        }

        writeln!(f, "{}: {}", self.verdict, self.summary)?;
        match &self.counterexample {
            Some(found) => self.write_counterexample(found, f)?,
            None => write_list("Assumptions", &self.assumptions, f)?,
        }
        if self.verdict == Verdict::Proved {
            write_list(
                "Not proved, because they are not safety properties",
                &self.skipped_properties,
                f,
            )?;
        }
        self.write_lemmas(f)?;
        write_list("Notes", &self.notes, f)?;

        writeln!(
            f,
            "\n{} ({} cached), {:.1} s with {}",
            count_of(self.obligation_count, "obligation"),
            self.cached_count,
            self.elapsed.as_secs_f64(),
            self.solvers.join(" and ")
        )
    }
}

/// The reason why no proof was attempted.
pub struct Error {
    message: String,
    diagnostics: Vec<Diagnostic>,
}

impl Error {
    pub(crate) fn new(message: impl Into<String>) -> Self {
        Self {
            message: message.into(),
            diagnostics: Vec::new(),
        }
    }

    pub(crate) fn in_model(sources: &Sources, diagnostics: Vec<Diagnostic>) -> Self {
        Self {
            message: render(sources, &diagnostics, false),
            diagnostics,
        }
    }

    /// Returns the errors in the model, of which there are none if the options or the installation are at fault.
    #[doc(hidden)]
    #[must_use]
    pub fn diagnostics(&self) -> &[Diagnostic] {
        &self.diagnostics
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

/// The same text as `Display`, so that a failed test is readable.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}
