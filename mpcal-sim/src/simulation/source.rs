//! The model's source text, as far as the page of a failed run shows it. The simulator knows only generated code, so
//! [`Invariants`](super::Invariants) supplies these descriptions.

use std::ops::Range;
use std::sync::Arc;

use mpcal_runtime::Inspection;
use mpcal_runtime::value::steps::Access;

/// The source text of a critical section, which the page of a failed run shows with each of its steps.
#[derive(Clone, Debug)]
pub struct SectionSource {
    pub(super) archetype: String,
    pub(super) label: String,
    pub(super) file: String,
    pub(super) text: Arc<str>,
    pub(super) range: Range<(usize, usize)>,
}

impl SectionSource {
    /// Describes the section `label` of `archetype`. `text` is the whole text of `file`, and `range` has the line and
    /// column at which the section starts and ends, counted from 1.
    #[must_use]
    pub fn new(
        archetype: &str,
        label: &str,
        file: &str,
        text: Arc<str>,
        range: Range<(usize, usize)>,
    ) -> Self {
        Self {
            archetype: archetype.to_owned(),
            label: label.to_owned(),
            file: file.to_owned(),
            text,
            range,
        }
    }
}

/// A step of a process in a simulation.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RecordedStep {
    /// The process after its previous step.
    pub before: Inspection,
    /// The process after this step.
    pub after: Inspection,
    /// The step's accesses to resources, in execution order.
    pub accesses: Vec<Access>,
}

/// A branch that a step has taken, in the file of its critical section.
#[derive(Clone, Debug)]
pub struct BranchSource {
    pub(super) text: String,
    pub(super) arm: Range<(usize, usize)>,
    pub(super) condition: Option<Range<(usize, usize)>>,
}

impl BranchSource {
    /// Describes a branch as `text`. `arm` and `condition` are ranges as in [`SectionSource::new`].
    #[must_use]
    pub fn new(
        text: String,
        arm: Range<(usize, usize)>,
        condition: Option<Range<(usize, usize)>>,
    ) -> Self {
        Self {
            text,
            arm,
            condition,
        }
    }
}

/// A function that returns the branches of each of the given steps. A step that it cannot repeat has none.
pub type BranchFinder = Box<dyn Fn(&[RecordedStep]) -> Vec<Vec<BranchSource>> + Send>;
