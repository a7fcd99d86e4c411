//! The public methods of `Constants`, which do not depend on the plan.
//!
//! Programs call these methods. The translation of the *written* model therefore decides which operators have one,
//! whether it returns `Eval`, and which parameters it takes by value. A better plan only changes the bodies. For the
//! same reason, a new special case in the back end must be fallible exactly if the general case is, or must not apply
//! while `is_for_signatures` is set.

use std::collections::{BTreeMap, HashMap};

use super::{EmittedOperator, Emitter};
use crate::ir::resolved::{BoundId, OperatorId};

/// The signatures of the operators' methods.
#[derive(Default)]
pub(super) struct Interface {
    /// The operators that have an item, each with `true` if it is a method that returns `Eval`.
    pub(super) operators: BTreeMap<OperatorId, bool>,
    /// The parameters of those operators, each with `true` if it is passed by value.
    pub(super) by_value: HashMap<BoundId, bool>,
    /// `true` if the written model can be translated without a plan.
    is_complete: bool,
}

impl Emitter<'_> {
    /// Returns the signatures of the operators that this emitter has generated.
    pub(super) fn emitted_interface(&self) -> Interface {
        let mut interface = Interface {
            is_complete: self
                .problems
                .borrow()
                .iter()
                .all(|problem| problem.code != "rust-unsupported"),
            ..Interface::default()
        };
        for (id, emitted) in self.operators.borrow().iter() {
            interface
                .operators
                .insert(*id, matches!(emitted, EmittedOperator::Method(_, true)));

            let definition = &self.model.operators[id.index()];
            let mode = |parameter: &BoundId| {
                (
                    *parameter,
                    self.takes_by_value(*parameter, &definition.body),
                )
            };
            interface
                .by_value
                .extend(definition.parameters.iter().map(mode));
        }
        interface
    }

    /// Generates the methods whose calls the plan has all inlined.
    pub(super) fn complete_interface(&self) {
        // Otherwise some operator is an infinite set, which can have no method.
        if !self.interface.is_complete {
            return;
        }

        // No step runs these methods, so they get no diagnostics.
        let problems = self.problems.take();
        let dynamic_exprs = self.dynamic_exprs.take();
        for id in self.interface.operators.keys() {
            self.operator(*id);
        }
        self.problems.replace(problems);
        self.dynamic_exprs.replace(dynamic_exprs);
    }
}
