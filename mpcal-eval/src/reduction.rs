//! State-space reductions that preserve the verdict.
//!
//! A reduction changes only the digest of a state, or leaves out initial states, so the search still stores and reports
//! real states. Two states get one digest only if they are bisimilar: they satisfy the same predicates, and have
//! equivalent successors. They also have the same evaluation errors, with the exceptions that
//! `docs/checker-reference.md` lists.
//!
//! # Liveness
//!
//! Bisimilar states have the same behaviours, if the bisimulation respects each predicate of the temporal formulas. The
//! checker evaluates an action on the real step, before its target is replaced by an equivalent state. Three things
//! need care:
//!
//! * `\A x \in S : F(x)` has separate predicates for each `x` if `F` is temporal, and a permutation of `S` would exchange
//!   them. The sort of `x` is therefore not permuted.
//! * The exception is fairness, if it constrains only the cycle in which a behaviour ends. A permutation keeps the
//!   conjunction of all conditions, and on cycles the checker tells them apart by *pinned* digests, under which their
//!   atoms keep their names.
//! * `WF_vars(A)` mentions every variable. If `A` is a part of the next-state relation, equivalent states still have
//!   equivalent `A` steps, provided that `masks` keeps them from stuttering. A step of another action may satisfy `A` in
//!   only one of the states, but then the other has an `A` step to the same class, which a cycle can take in a later round.
//!
//! # Modules
//!
//! | modules | job |
//! | --- | --- |
//! | `reads`, `flow`, `masks` | find the variables that are history, or dead at a label |
//! | `sorts`, `signatures`, `folds`, `inference`, `classes`, `symmetry` | infer the scalars that can be permuted |
//! | `budget` | finds the crashes that change nothing |
//! | `mixtures` | finds the ill-typed values for which a reduction may hide an error |
//! | `planning` | runs those analyses on the `Graph` of a specification |
//! | `facts`, `fragments`, `canonical`, `digests` | compute the digests during a search |
//!
//! The inferred classes are the scalarsets of Ip and Dill, "Better verification through symmetry" (1996).

mod budget;
mod canonical;
mod classes;
mod digests;
mod facts;
mod flow;
mod folds;
mod fragments;
mod inference;
mod masks;
mod mixtures;
mod planning;
mod reads;
mod signatures;
mod sorts;
mod symmetry;

use self::budget::Budget;
pub(crate) use self::digests::Canonicalizer;
use self::masks::{Mask, Process};
pub(crate) use self::planning::Planner;
use self::symmetry::Symmetry;
use crate::spec::Location;
use crate::value::ValueId;

/// The properties of a search that limit its reductions.
#[derive(Clone, Copy, Default)]
pub struct ReductionOptions {
    /// `true` if a state without successors is an error.
    pub checks_deadlock: bool,
    /// `true` if the search checks liveness properties.
    pub checks_liveness: bool,
    /// The least value that the test for an idle state gives a counter, or `None` if the search has no such test.
    pub least_refill: Option<i64>,
    /// `true` to infer no symmetry.
    pub omits_symmetry: bool,
    /// `true` if the user has not asked for the analysis, which then gives up on a costly initial predicate.
    pub is_advisory: bool,
}

/// A reduction, or the reason why one does not apply.
#[derive(Clone, Debug)]
pub struct Finding {
    /// The class of the finding.
    pub kind: FindingKind,
    /// The description, for a list of what the search has or has not reduced.
    pub message: String,
    /// The expression that the message refers to.
    pub location: Option<Location>,
}

/// The class of a [`Finding`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FindingKind {
    /// A class of scalars is permuted.
    Symmetry,
    /// A variable is ignored.
    History,
    /// A variable is ignored at some labels.
    Dead,
    /// The step that ends the faults, or a harmless fault, is not followed.
    Faults,
    /// A reduction does not apply.
    Obstacle,
    /// The analysis cannot establish the declared `SYMMETRY`.
    Declared,
    /// The reductions may hide an evaluation error.
    Caution,
}

impl Finding {
    /// Returns `true` if the finding is a reduction that applies.
    #[must_use]
    pub fn is_reduction(&self) -> bool {
        self.kind < FindingKind::Obstacle
    }
}

/// The equivalence of states that a search uses.
pub struct Reduction {
    symmetry: Symmetry,
    masks: Vec<Option<Mask>>,
    /// For each variable, the number of levels of functions whose entries are always separate facts.
    depths: Vec<usize>,
    /// The program counter, if some mask depends on it.
    control: Option<usize>,
    processes: Vec<Process>,
    /// The variables that only grow or only shrink.
    counters: Vec<usize>,
    /// The variable that ends the faults, if the search need not set it.
    fault_flag: Option<usize>,
    budget: Option<Budget>,
}

impl Reduction {
    /// Returns the budget that is 0 in all initial states of the search.
    pub(crate) fn budget(&self) -> Option<&Budget> {
        self.budget.as_ref()
    }

    /// Returns `true` if a permutation may exchange fairness conditions.
    pub(crate) fn permutes_fairness(&self) -> bool {
        self.symmetry.fair_atoms != 0
    }

    /// Returns the quantifiers that must be [exhaustive](crate::machine::Machine::exhaust), if there is a symmetry.
    pub(crate) fn quantifiers(&self) -> Option<Vec<Location>> {
        (!self.symmetry.atoms.is_empty()).then(|| self.symmetry.quantifiers.clone())
    }

    /// Returns `true` if there is a symmetry, and counters issue all of its values.
    pub(crate) fn permutes_only_issued_ids(&self) -> bool {
        let classes = &self.symmetry.classes;
        !classes.is_empty() && classes.iter().all(|class| !class.counters.is_empty())
    }

    /// Returns a sum whose terms the symmetry reorders.
    pub(crate) fn reordered_sum(&self) -> Option<Location> {
        self.symmetry.sum
    }

    /// Returns the set that holds the process with this id, if there is one.
    fn process_set(&self, id: ValueId) -> u64 {
        let index = self
            .processes
            .iter()
            .position(|process| process.id() == Some(id));
        index.map_or(0, |index| 1 << index)
    }
}
