//! The public methods of `Constants`, which do not depend on the plan.
//!
//! Programs call these methods. The translation of the *written* model therefore decides which operators have one,
//! whether it returns `Eval`, and which parameters it takes by value. A better plan only changes the bodies. For the
//! same reason, a new special case in the back end must be fallible exactly if the general case is, or must not apply
//! while `is_for_signatures` is set.

use std::collections::{BTreeMap, HashMap};

use super::output::{EmittedOperator, Output};
use crate::ir::resolved::{BoundId, Model, OperatorId};

/// The signatures of the operators' methods.
#[derive(Default)]
pub(super) struct Interface {
    /// The operators that have an item, each with `true` if it is a method that returns `Eval`.
    pub(super) operators: BTreeMap<OperatorId, bool>,
    /// The parameters of those operators, each with `true` if it is passed by value.
    pub(super) by_value: HashMap<BoundId, bool>,
    /// `true` if the written model can be translated without a plan.
    pub(super) is_complete: bool,
}

impl Interface {
    /// Returns the signatures of the operators in `output`, which is that of the written `model`.
    pub(super) fn of(output: &Output, model: &Model) -> Self {
        let mut interface = Self {
            is_complete: output.report.unsupported().is_none(),
            ..Self::default()
        };
        for (id, emitted) in &output.operators {
            let fails = matches!(emitted, EmittedOperator::Method(_, true));
            interface.operators.insert(*id, fails);

            for parameter in &model.operators[id.index()].parameters {
                interface
                    .by_value
                    .extend(output.by_value.get_key_value(parameter));
            }
        }
        interface
    }
}
