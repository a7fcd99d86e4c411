//! Control-flow queries that decide whether a translation needs the variable `pc`.

use super::lower::LoweredAlgorithm;
use crate::ir::normal::{self, End, Jump, Section};
use crate::ir::resolved::ExprKind;

/// Returns `true` if the program counter `pc` can change. It is constant only if the algorithm has no procedures, and
/// every process has a single label to which it always jumps back.
pub(crate) fn pc_varies(lowered: &LoweredAlgorithm) -> bool {
    !lowered.procedures.is_empty()
        || !lowered
            .processes
            .iter()
            .all(|p| is_single_label_loop(&p.sections))
}

/// Returns the places to which control can go when `block` ends. `Some` holds the target of a jump. `None` stands for a
/// procedure call or a `return`.
///
/// The dead branch of an `if` with a literal condition is ignored.
pub(crate) fn jumps(block: &normal::Block) -> Vec<Option<&Jump>> {
    match &block.end {
        End::Goto(jump) => vec![Some(jump)],
        End::Call(_, _, jump) => vec![None, jump.as_ref()],
        End::Return => vec![None],
        End::If(condition, yes, no) => match condition.kind {
            ExprKind::Bool(true) => jumps(yes),
            ExprKind::Bool(false) => jumps(no),
            _ => jumps(yes).into_iter().chain(jumps(no)).collect(),
        },
        End::Either(arms) => arms.iter().flat_map(jumps).collect(),
    }
}

/// Returns `true` if a body has exactly one label and always jumps back to that label.
pub(crate) fn is_single_label_loop(sections: &[Section]) -> bool {
    let [only] = sections else { return false };
    jumps(&only.block)
        .iter()
        .all(|jump| matches!(jump, Some(Jump::Label(label)) if *label == only.label))
}
