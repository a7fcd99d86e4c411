//! [`Vacuity`], the parts of a model that a successful search has not put to the test.
//!
//! Only a search that has explored every state can say that something never happens. The engines record events in flags
//! that are never cleared, and a checkpoint stores these flags.
//!
//! A flag is set only on a cache miss, which suffices because every hit repeats an earlier miss. A question that the
//! flags cannot decide is reported as open, and never as a finding.

mod translated;

use std::fmt;

use mpcal_compiler::Sources;
use mpcal_eval::{ProbeKind, Probes};

use super::excerpt::Excerpt;
use crate::model::report::{Report, Verdict};

/// The parts of a model that an exhaustive search without a violation has not put to the test.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Vacuity {
    /// The findings, ordered by their kind and then by their position.
    pub findings: Vec<VacuityFinding>,
    /// The questions that the search has left open, each with the reason.
    pub undecided: Vec<String>,
}

/// One reason why a successful search may mean less than it seems. `Display` prints its position and its message.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct VacuityFinding {
    /// The class of the finding.
    pub kind: VacuityKind,
    /// The name of the action, label, invariant or property.
    pub name: String,
    /// The source text that the finding is about.
    pub excerpt: Excerpt,
    /// The description of the finding, without its position.
    pub message: String,
}

/// The class of a [`VacuityFinding`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum VacuityKind {
    /// A liveness property is false of a behaviour that a constraint cuts off.
    Liveness,
    /// The left side of an implication in an invariant is never true.
    Implication,
    /// An action or a label is never enabled.
    Action,
    /// A branch of an action is never taken.
    Branch,
}

impl VacuityKind {
    /// Returns the name of the class in lower case, such as `branch`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Liveness => "liveness",
            Self::Implication => "implication",
            Self::Action => "action",
            Self::Branch => "branch",
        }
    }
}

impl fmt::Display for VacuityFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.excerpt, self.message)
    }
}

impl Vacuity {
    /// Returns `true` if the search of `report` has explored every state, at least one, and has found no violation.
    pub(crate) fn is_decided_by(report: &Report) -> bool {
        report.is_exhaustive() && report.distinct > 0 && matches!(report.verdict, Verdict::Holds)
    }

    /// Returns the most that the search of `report` can say of an action without a step.
    pub(crate) fn absence(report: &Report) -> &'static str {
        if report.is_exhaustive() {
            "never enabled"
        } else {
            "never taken"
        }
    }

    pub(crate) fn add(&mut self, kind: VacuityKind, name: &str, excerpt: Excerpt, message: String) {
        let order = |finding: &VacuityFinding| (finding.kind, finding.excerpt.span.start);
        let at = self
            .findings
            .partition_point(|other| order(other) <= (kind, excerpt.span.start));
        self.findings.insert(
            at,
            VacuityFinding {
                kind,
                name: name.to_owned(),
                excerpt,
                message,
            },
        );
    }

    /// Adds the probes whose events have not occurred.
    pub(crate) fn add_probes(&mut self, probes: &Probes, sources: &Sources) {
        for unreached in probes.unreached() {
            let owner = &unreached.owner;
            let excerpt = Excerpt::at(sources, unreached.location);
            let text = &excerpt.text;
            let (kind, message) = match unreached.kind {
                ProbeKind::Antecedent => (
                    VacuityKind::Implication,
                    format!("in {owner}, the left side of `=>` is never true: {text}"),
                ),
                _ => (
                    VacuityKind::Branch,
                    format!("in {owner}, this branch is never taken: {text}"),
                ),
            };
            self.add(kind, owner, excerpt, message);
        }
    }

    /// Records that the search has resumed from a checkpoint without flags.
    pub(crate) fn add_missing_flags(&mut self) {
        self.undecided.push(
            "branches and implications, because the checkpoint has no record of them".to_owned(),
        );
    }
}
