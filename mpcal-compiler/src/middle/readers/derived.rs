//! The variables that have the same value on all replicas of a process that have read the same entries.
//!
//! This is a taint analysis. A value is *local* if it may depend on `self`, on a choice, on an argument of the process,
//! or on another input than the log. A durable variable is *derived* if its initial value is not local, and if the process
//! assigns it only after reading an entry in the same step, without a local value or condition.

use std::collections::{BTreeSet, HashSet};

use super::paths::{Access, accesses};
use super::{location, mapping};
use crate::ir::normal::{Block, Body, End, Normal, Step};
use crate::ir::resolved::{
    Argument, BoundId, Expr, ExprKind, Initial, Model, OperatorId, Process, VariableId,
    VariableKind,
};

/// Returns the derived local variables and `ref` parameters of the process at `position`, which reads its parameter
/// `log`. Of a parameter, the process uses only the entry `self`.
pub(crate) fn derived_variables(
    model: &Model,
    normal: &Normal,
    position: usize,
    log: VariableId,
) -> BTreeSet<VariableId> {
    let process = &model.processes[position];
    let archetype = &model.archetypes[process.archetype.index()];
    let body = &normal.archetypes[process.archetype.index()];

    // Replicas may choose differently among several reads, and a procedure may contain further ones.
    let all = body.sections.iter().flat_map(|it| accesses(&it.block));
    if all.filter(|it| *it == (log, Access::Read)).count() != 1 {
        return BTreeSet::new();
    }

    let mut analysis = Analysis {
        model,
        log,
        derived: BTreeSet::new(),
        local_bounds: HashSet::new(),
    };
    let locals = archetype.locals.iter().filter(|id| {
        let variable = model.variable(**id);
        let is_common = matches!(&variable.initial, Initial::Value(e) if !analysis.is_local(e));
        variable.is_durable && !archetype.is_durable && is_common
    });
    let parameters = archetype.parameters.iter().filter(|id| {
        analysis.has_common_entries(process, **id) && is_sole_writer(model, normal, process, **id)
    });
    let candidates = locals.chain(parameters).copied().collect();
    analysis.derived = candidates;

    loop {
        let before = analysis.derived.len();
        for section in &body.sections {
            analysis.block(&section.block, Control::BeforeEntry);
        }
        if analysis.derived.len() == before {
            return analysis.derived;
        }
    }
}

/// Returns `true` if no other parameter of any process writes the variable that `process` passes for `parameter`.
fn is_sole_writer(
    model: &Model,
    normal: &Normal,
    process: &Process,
    parameter: VariableId,
) -> bool {
    let global = location(model, process, parameter);
    let writes = |other: &Process, body: &Body| {
        let mut all = body.sections.iter().flat_map(|it| accesses(&it.block));
        all.any(|(id, access)| {
            let is_own = std::ptr::eq(other, process) && id == parameter;
            access == Access::Write && location(model, other, id) == global && !is_own
        })
    };

    let mut instances = model.processes.iter().filter(|it| model.is_instance(it));
    !model.is_assigned_by_macro(global)
        && !instances.any(|other| writes(other, &normal.archetypes[other.archetype.index()]))
}

/// The cause that decides whether a statement runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Control {
    /// The step may not have read an entry.
    BeforeEntry,
    /// The entry and the derived variables.
    Entry,
    /// A local value or a choice, after the entry.
    Local,
}

impl Control {
    fn within_branch(self, is_local: bool) -> Self {
        if self == Self::Entry && is_local {
            Self::Local
        } else {
            self
        }
    }
}

struct Analysis<'m> {
    model: &'m Model,
    log: VariableId,
    /// The variables that are not yet known to be local.
    derived: BTreeSet<VariableId>,
    local_bounds: HashSet<BoundId>,
}

impl Analysis<'_> {
    /// Returns `true` if `parameter` is a plain durable variable that starts as `[x \in S |-> e]`, where `e` is the same
    /// for all `x`.
    fn has_common_entries(&self, process: &Process, parameter: VariableId) -> bool {
        let model = self.model;
        let global = model.variable(location(model, process, parameter));
        let Initial::Value(Expr {
            kind: ExprKind::Function(bindings, entry),
            ..
        }) = &global.initial
        else {
            return false;
        };

        let is_key = |bound: &BoundId| bindings.iter().any(|it| it.names.contains(bound));
        model.variable(parameter).kind == VariableKind::Ref(1)
            && mapping(model, process, parameter).is_none()
            && global.is_durable
            && !self.is_local(entry)
            && !entry.any(&mut |e| matches!(&e.kind, ExprKind::Bound(bound) if is_key(bound)))
    }

    fn is_local(&self, e: &Expr) -> bool {
        self.is_local_within(e, &mut HashSet::new())
    }

    /// Like [`is_local`](Self::is_local), but skips the operators that are `visited`.
    fn is_local_within(&self, e: &Expr, visited: &mut HashSet<OperatorId>) -> bool {
        e.any(&mut |e| match &e.kind {
            ExprKind::SelfId | ExprKind::Read(..) => true,
            ExprKind::Variable(id) => !self.derived.contains(id),
            ExprKind::Bound(bound) | ExprKind::CallBound(bound, _) => {
                self.local_bounds.contains(bound)
            }
            ExprKind::Constant(id) => self.model.open_sets.contains(id),
            // These read the clock, the environment or a random number.
            ExprKind::Builtin(operator, _) | ExprKind::BuiltinRef(operator) => {
                matches!(operator.module, "IOUtils" | "Randomization" | "TLCExt")
                    || matches!(operator.name, "JavaTime" | "RandomElement" | "TLCGet")
            }
            ExprKind::Call(id, _) | ExprKind::OperatorRef(id) => {
                visited.insert(*id)
                    && self.is_local_within(&self.model.operators[id.index()].body, visited)
            }
            _ => false,
        })
    }

    fn block(&mut self, block: &Block, control: Control) {
        let control = self.steps(&block.steps, control);

        let is_local = match &block.end {
            End::If(condition, ..) => self.is_local(condition),
            End::Either(_) => true,
            End::Call(_, arguments, _) => {
                for argument in arguments {
                    if let Argument::Ref(id, ..) = argument {
                        self.derived.remove(id);
                    }
                }
                false
            }
            End::Goto(_) | End::Return => false,
        };
        for branch in block.end.blocks() {
            self.block(branch, control.within_branch(is_local));
        }
    }

    /// Visits `steps`, and returns the control after them.
    fn steps(&mut self, steps: &[Step], mut control: Control) -> Control {
        for step in steps {
            let mut is_local = false;
            step.each_expr(&mut |e| is_local |= self.is_local(e));

            match step {
                Step::Read { parameter, .. } if *parameter == self.log => control = Control::Entry,
                Step::Read {
                    bound,
                    parameter,
                    indices,
                    ..
                } => {
                    if !is_own_entry(indices) || !self.derived.contains(parameter) {
                        self.local_bounds.insert(*bound);
                    }
                }
                Step::Let { bound, .. } if is_local => _ = self.local_bounds.insert(*bound),
                Step::Pick { bound, .. } => _ = self.local_bounds.insert(*bound),
                Step::Write {
                    parameter,
                    indices,
                    value,
                    ..
                } => {
                    if control != Control::Entry || !is_own_entry(indices) || self.is_local(value) {
                        self.derived.remove(parameter);
                    }
                }
                Step::Assign { variable, .. } => {
                    if control != Control::Entry || is_local {
                        self.derived.remove(variable);
                    }
                }
                Step::If(..) | Step::Either(_) => {
                    let is_local = is_local || matches!(step, Step::Either(_));
                    for branch in step.inner() {
                        self.steps(branch, control.within_branch(is_local));
                    }
                }
                Step::Let { .. }
                | Step::AssignMapped { .. }
                | Step::Yield(_)
                | Step::Await(_)
                | Step::Assert(_)
                | Step::Print(_) => {}
            }
        }
        control
    }
}

fn is_own_entry(indices: &[Expr]) -> bool {
    matches!(indices, [index] if matches!(index.kind, ExprKind::SelfId))
}
