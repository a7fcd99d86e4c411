//! The tables behind `hold()` and `fault()`, the statements with which a mapping macro marks the environment's choices.
//!
//! Name resolution records the markers, and normalization takes them out of the normal form, so generated code and
//! trace validation never see them. `middle::environment` turns them into steps for the checker and the translations.

use std::collections::{BTreeMap, HashMap, HashSet};

use crate::base::source::Span;
use crate::ir::contract::WriteEffect;
use crate::ir::effects::EffectTables;
use crate::ir::normal::{Block, MappingBody, Normal, Step};
use crate::ir::resolved::{
    ArchetypeId, BoundId, Expr, ExprId, ExprKind, MappingMacroId, Model, ProcedureId, VariableId,
};

/// A statement that marks a choice of the environment. In the trees it has the form `await TRUE`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Marker {
    /// `hold()`: the resource keeps the answer that it has chosen so far until a step consumes it.
    Hold,
    /// `fault()`: this path is a fault, which need never occur.
    Fault,
    /// The paths through this point, to which a [`FairBranch`] refers by the number. Only the TLA+ translation has any.
    Path(usize),
}

/// A branch of an `either` with the annotation `@fair`.
#[derive(Clone, Debug)]
pub(crate) struct FairBranch {
    pub archetype: ArchetypeId,
    /// The procedure that has the branch, or `None` if it is in the archetype's own body.
    pub procedure: Option<ProcedureId>,
    /// The index of the branch's critical section in that body.
    pub section: usize,
    /// The marker at the start of the branch.
    pub start: Marker,
    /// The markers of the other paths that can take away what the branch waits for, such as a message or a fired timer.
    pub(crate) rivals: Vec<Marker>,
}

/// The job of a [`Substitute`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// A read by the process, which consumes the held answer if there is one.
    Read,
    /// The environment's choice of an answer to hold.
    Hold,
    /// The removal of a held answer before a write.
    Discard,
}

/// A `read` block that runs in place of a parameter's own at one `Step::Read`.
#[derive(Clone, Copy, Debug)]
pub struct Substitute {
    /// The generated mapping macro that has the block.
    pub mapping: MappingMacroId,
    pub purpose: Purpose,
}

/// A read step by the name that it binds, with the declaration of its variable and the mapping macro if it is mapped.
pub(crate) type ReadKey = (BoundId, Option<(Span, MappingMacroId)>);

/// The markers of a model, and the additions that `middle::environment` has made for them.
#[derive(Clone, Debug, Default)]
pub struct Environment {
    /// The markers, by the id of their `TRUE`.
    pub(crate) markers: HashMap<ExprId, Marker>,
    /// The blocks of each mapping macro that has markers, with the markers in place.
    pub(crate) marked: BTreeMap<MappingMacroId, MappingBody>,
    pub substitutes: HashMap<ReadKey, Substitute>,
    /// The added variables for held answers. Each is a function whose keys are tuples that start with a process id.
    pub(crate) held: Vec<VariableId>,
    /// The added variable that is `TRUE` once no more faults occur.
    pub(crate) faults_ended: Option<VariableId>,
    /// The added variable of each open set, which holds the members that may still leave.
    pub departable: Vec<VariableId>,
    /// The added variables of each variable that is mapped via `Effect`.
    pub(crate) effects: Vec<EffectTables>,
    /// The names that the last read of each added step binds.
    pub(crate) hold_reads: HashSet<BoundId>,
    /// The reads for which an added step fails if their section has written at the same index.
    pub(crate) guarded_reads: HashSet<Span>,
    pub(crate) fair_branches: Vec<FairBranch>,
}

impl Environment {
    /// Returns the marker that `step` stands for, if any.
    pub fn marker(&self, step: &Step) -> Option<Marker> {
        let Step::Await(condition) = step else {
            return None;
        };
        self.markers.get(&condition.id).copied()
    }

    /// Keeps a [path marker](Marker::Path) recognizable after its expression has got the id `copy`.
    pub(crate) fn inherit(&mut self, copy: ExprId, original: ExprId) {
        if let Some(&marker @ Marker::Path(_)) = self.markers.get(&original) {
            self.markers.insert(copy, marker);
        }
    }

    /// Returns `true` if `steps` contain `marker` at any depth.
    pub fn contains(&self, steps: &[Step], marker: Marker) -> bool {
        let is_inside = |step: &Step| {
            step.inner()
                .into_iter()
                .any(|inner| self.contains(inner, marker))
        };
        steps
            .iter()
            .any(|step| self.marker(step) == Some(marker) || is_inside(step))
    }

    /// Removes all markers from `steps`.
    pub(crate) fn strip(&self, steps: &mut Vec<Step>) {
        steps.retain(|step| self.marker(step).is_none());
        steps
            .iter_mut()
            .flat_map(Step::inner_mut)
            .for_each(|inner| self.strip(inner));
    }

    /// Removes the markers from the mapping macros of `normal`, and keeps the original blocks in `marked`.
    pub(crate) fn extract(&mut self, normal: &mut Normal) {
        for (id, body) in (0..).map(MappingMacroId).zip(&mut normal.mapping_macros) {
            let has =
                |marker| self.contains(&body.read, marker) || self.contains(&body.write, marker);
            if has(Marker::Hold) || has(Marker::Fault) {
                self.marked.insert(id, body.clone());
                self.strip(&mut body.read);
                self.strip(&mut body.write);
            }
        }
    }

    /// Returns the added global variables.
    pub fn variables(&self) -> impl Iterator<Item = VariableId> + '_ {
        let effects = self.effects.iter();
        self.faults_ended
            .into_iter()
            .chain(self.departable.iter().copied())
            .chain(self.held.iter().copied())
            .chain(effects.flat_map(|it| [it.pending, it.results, it.orphans]))
    }

    /// Returns `true` if `arms` are those of an added `either`: the model's own code, and then environment steps.
    pub fn is_added(&self, arms: &[Block]) -> bool {
        let last = arms.last().and_then(|arm| arm.steps.last());

        // The guard in `await x[i]` has the span of its read too, but is only a name.
        let is_failure = |e: &Expr| {
            self.guarded_reads.contains(&e.span) && !matches!(e.kind, ExprKind::Bound(_))
        };
        matches!(last, Some(Step::Read { bound, .. }) if self.hold_reads.contains(bound))
            || matches!(last, Some(Step::Await(guard)) if is_failure(guard))
            || matches!(last, Some(Step::Assign { variable, .. }) if self.variables().any(|added| added == *variable))
    }
}

impl Model {
    /// Returns `true` if the model has a marker, an open set, or a macro that hides a write from its step.
    pub(crate) fn may_have_environment_steps(&self) -> bool {
        !self.environment.marked.is_empty()
            || !self.open_sets.is_empty()
            || self
                .contracts
                .iter()
                .any(|contract| contract.write != WriteEffect::Immediate)
    }

    /// Returns the substitute for the read that binds `bound`, if that read reaches `variable` through `mapping`.
    pub fn substitute(
        &self,
        bound: BoundId,
        variable: VariableId,
        mapping: Option<MappingMacroId>,
    ) -> Option<Substitute> {
        // Lowering copies variables, and a copy keeps the span of its declaration.
        let resource = mapping.map(|mapping| (self.variable(variable).span, mapping));
        self.environment
            .substitutes
            .get(&(bound, resource))
            .copied()
    }
}
