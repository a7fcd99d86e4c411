//! Programs for the runs of a real system, in which an opaque set has more elements than the configuration lists.
//!
//! Trace validation knows all values in advance, and adds them to the constants. A simulation does not, so its
//! predicates take the elements of each set from the states that they are evaluated on.

use std::collections::BTreeSet;

use mpcal_eval::embedded::Handle;
use mpcal_values::{opaque, Value};

use super::context::EvalContext;
use super::inputs::Transitive;
use super::predicate::StateView;
use super::program::Program;
use crate::ir::normal::Step;
use crate::ir::resolved::{BoundId, ConstantId, Expr, ExprKind, Formula, Role};

impl Program {
    /// Returns `true` if a `@rust` annotation binds a constant of the model to a Rust type.
    #[must_use]
    pub fn has_opaque_sets(&self) -> bool {
        !self.opaque_sets.is_empty()
    }

    /// Returns a program for trace validation, in which each opaque set also has those of `values` that belong to it.
    #[must_use]
    pub fn with_opaque_values(&self, values: &BTreeSet<Value>) -> Self {
        let mut program = self.for_real_values();
        for id in &self.opaque_sets {
            let (name, set) = (&*self.model.constants[id.index()].name, &mut program.constants[id.index()]);
            let Value::Set(elements) = set else { continue };
            for value in values.iter().filter(|value| opaque::set_of(value) == Some(name)) {
                elements.insert(value.clone());
            }
        }
        program
    }

    /// Returns a program for simulations. In its predicates, each opaque set also has the values in the state.
    #[must_use]
    pub fn with_observed_opaque_values(&self) -> Self {
        let mut program = self.for_real_values();
        program.observed_sets.clone_from(&self.opaque_sets);
        program
    }

    /// Returns a copy without the parts that need the configuration's small sets: the assumptions, the reductions, and
    /// the liveness properties that mention an opaque set.
    fn for_real_values(&self) -> Self {
        let mut program = self.uncompiled();
        program.has_real_values = true;
        program.model.assumes.clear();
        program.model.extended_assumes.clear();
        if let Some(questions) = &mut program.model.questions {
            questions.all.retain(|property| !matches!(property.role, Role::Symmetry | Role::View));
            let is_opaque = |e: &Expr| matches!(e.kind, ExprKind::Constant(id) if self.opaque_sets.contains(&id));
            let mentions = Transitive::new(&self.model, |e: &Expr| is_opaque(e).then_some(()));
            for property in questions.all.iter_mut().filter(|property| property.role == Role::Property) {
                property.clauses.retain(|clause| {
                    !matches!(clause.formula, Formula::Initially(_))
                        || clause.exprs().all(|e| mentions.of(e).is_empty())
                });
            }
        }
        program
    }

    /// Returns the samples of the opaque set `id`, together with its elements that occur in `states`.
    pub(super) fn observed_set(&self, id: ConstantId, states: &[Option<&StateView<'_>>]) -> Value {
        let (name, mut set) = (&*self.model.constants[id.index()].name, self.constants[id.index()].clone());
        let Value::Set(elements) = &mut set else { return set };
        for state in states.iter().flatten() {
            let locals = state.processes.iter().flat_map(|process| self.variables(process)).map(|(_, value)| value);
            for value in state.globals.iter().copied().chain(locals) {
                opaque::for_each(value, &mut |own, element| {
                    if own == name {
                        elements.insert(element.clone());
                    }
                });
            }
        }
        set
    }
}

/// The opaque values in the logged result of a read through a mapping macro.
///
/// A log can have thousands of opaque values. A `with` whose name the macro yields need only try those of the result.
pub(super) struct RecordedRead {
    yielded: BTreeSet<BoundId>,
    values: BTreeSet<Value>,
}

impl RecordedRead {
    /// Returns the restriction for a `read` block that must yield `result`, or `None` if `program` needs none.
    pub(super) fn of(program: &Program, read: &[Step], result: &Value) -> Option<Self> {
        program.opaque_sets.first()?;
        let (mut yielded, mut values) = (BTreeSet::new(), BTreeSet::new());
        for step in read {
            step.each(&mut |step| {
                let Step::Yield(e) = step else { return };
                let mut parts = vec![e];
                while let Some(part) = parts.pop() {
                    match &part.kind {
                        ExprKind::Bound(bound) => _ = yielded.insert(*bound),
                        ExprKind::Record(_) | ExprKind::Tuple(_) | ExprKind::Set(_) => {
                            part.each_child(&mut |child| parts.push(child));
                        }
                        _ => {}
                    }
                }
            });
        }
        opaque::for_each(result, &mut |_, value| _ = values.insert(value.clone()));
        Some(Self { yielded, values })
    }
}

impl EvalContext<'_> {
    /// Returns `false` if binding `bound` to `element` cannot lead to the result of the read that is being replayed.
    pub(super) fn may_yield(&self, bound: BoundId, element: Handle) -> bool {
        let Some(read) = self.recorded_read.as_ref().filter(|read| read.yielded.contains(&bound)) else { return true };
        let element = self.session().export(element);
        !element.is_ok_and(|element| opaque::set_of(&element).is_some() && !read.values.contains(&element))
    }
}
