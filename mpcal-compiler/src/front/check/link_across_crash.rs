//! The lint `link-across-crash`: a process that restarts uses a link that describes only processes that keep running.
//!
//! `restart()` leaves the link's variable unchanged, whereas real reliable mailboxes lose or repeat messages in a crash.

use super::each_stmt;
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::ir::resolved::{Model, Standard, Stmt, StmtKind};
use crate::syntax::ast::RESTART;

pub(super) fn check(model: &Model, out: &mut Diagnostics) {
    if !model.imports.iter().any(|name| *name == RESTART) {
        return;
    }
    for process in &model.processes {
        let mut restart = None;
        each_stmt(&model.archetypes[process.archetype.index()].body, &mut |s| {
            restart = restart.or(is_restart(s).then_some(s.span));
        });
        let Some(restart) = restart else { continue };
        for m in process.mappings.iter().flatten().map(|m| &model.mapping_macros[m.index()]) {
            if matches!(m.standard, Some(Standard::ReliableLink | Standard::BoundedLink)) {
                out.push(
                    Diagnostic::warning("link-across-crash", m.span, format!("`{}` does not model crashes", m.name))
                        .because("a real crash loses or repeats messages of this link")
                        .and(restart, "the process restarts here")
                        .help("use `DurableLink`, or use `LossyLink` and retransmit"),
                );
            }
        }
    }
}

/// Returns `true` if `s` is the expansion of `restart()`: a block that ends in a `goto` with the block's own location.
fn is_restart(s: &Stmt) -> bool {
    let StmtKind::Block(steps) = &s.kind else { return false };
    steps.last().is_some_and(|last| matches!(last.kind, StmtKind::Goto(_, at) if at == s.span))
}
