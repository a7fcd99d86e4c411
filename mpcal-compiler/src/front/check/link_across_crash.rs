//! The lint `link-across-crash`: a process that restarts uses a link that describes only processes that keep running.
//!
//! `restart()` leaves the link's variable unchanged, whereas real reliable mailboxes lose or repeat messages in a crash.

use super::each_stmt;
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::Span;
use crate::ir::normal::Normal;
use crate::ir::resolved::{Model, Process, Standard, Stmt, StmtKind};
use crate::ir::storage::{Delivery, ProcessStorage};
use crate::syntax::ast::RESTART;

pub(super) fn check(model: &Model, out: &mut Diagnostics) {
    if !model.imports.iter().any(|name| *name == RESTART) {
        return;
    }
    for process in &model.processes {
        let Some(restart) = first_restart(model, process) else {
            continue;
        };
        for m in process
            .mappings
            .iter()
            .flatten()
            .map(|m| &model.mapping_macros[m.index()])
        {
            if matches!(
                m.standard,
                Some(Standard::ReliableLink | Standard::BoundedLink)
            ) {
                out.push(
                    Diagnostic::warning(
                        "link-across-crash",
                        m.span,
                        format!("`{}` does not model crashes", m.name),
                    )
                    .because("a real crash loses or repeats messages of this link")
                    .and(restart, "the process restarts here")
                    .help("use `DurableLink`, or use `LossyLink` and retransmit"),
                );
            }
        }
    }
}

/// Warns of each reliable link from which a process receives. The crash action loses its messages, but repeats none.
pub(crate) fn warn_repeated_messages(model: &Model, normal: &Normal, out: &mut Diagnostics) {
    let instances = ProcessStorage::of_instances(model, normal);
    let unreported = instances
        .iter()
        .filter(|storage| first_restart(model, storage.process).is_none());
    let parameters = unreported.flat_map(|storage| &storage.parameters);
    let inboxes = parameters.filter(|parameter| {
        parameter.delivery() == Some(Delivery::Reliable) && parameter.is_read()
    });

    for link in inboxes
        .filter_map(|inbox| inbox.mapping)
        .map(|id| &model.mapping_macros[id.index()])
    {
        out.push(
            Diagnostic::warning(
                "link-across-crash",
                link.span,
                format!("`{}` may repeat messages after a crash", link.name),
            )
            .because("the sender repeats what the crashed receiver had not acknowledged, which is not checked")
            .help("use `DurableLink`, or use `LossyLink` and retransmit"),
        );
    }
}

/// Returns the location of the first `restart()` of `process`.
pub(super) fn first_restart(model: &Model, process: &Process) -> Option<Span> {
    let mut restart = None;
    each_stmt(
        &model.archetypes[process.archetype.index()].body,
        &mut |s| {
            restart = restart.or(is_restart(s).then_some(s.span));
        },
    );
    restart
}

/// Returns `true` if `s` is the expansion of `restart()`: a block that ends in a `goto` with the block's own location.
fn is_restart(s: &Stmt) -> bool {
    let StmtKind::Block(steps) = &s.kind else {
        return false;
    };
    steps
        .last()
        .is_some_and(|last| matches!(last.kind, StmtKind::Goto(_, at) if at == s.span))
}
