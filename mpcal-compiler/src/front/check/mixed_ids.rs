//! The error `mixed-ids`: the nodes of a translation are sets of ids, which must be comparable.

use std::collections::BTreeSet;

use crate::base::diagnostic::Diagnostic;
use crate::base::operators::Op;
use crate::ir::resolved::{Expr, ExprKind, Initial, Model};

#[derive(Clone, Copy, PartialEq)]
enum IdKind {
    Integer,
    String,
}

/// Returns the kind of an id, or of the ids in a set, if the expression shows it.
fn id_kind<'m>(model: &'m Model, mut ids: &'m Expr) -> Option<IdKind> {
    let mut visited = BTreeSet::new();
    loop {
        ids = match &ids.kind {
            ExprKind::Int(_) => return Some(IdKind::Integer),
            ExprKind::Builtin(operator, _) if operator.id == Op::Range => {
                return Some(IdKind::Integer)
            }
            ExprKind::Str(_) => return Some(IdKind::String),
            ExprKind::Set(elements) => elements.first()?,
            ExprKind::Call(id, _) if visited.insert(*id) => &model.operators[id.index()].body,
            _ => return None,
        };
    }
}

/// Returns an error if some process ids are integers and others are strings, which TLA+ cannot put into one set.
pub(crate) fn mixed_ids(model: &Model) -> Option<Diagnostic> {
    let find = |kind| {
        model
            .processes
            .iter()
            .find_map(|process| match &process.selves {
                Initial::Element(ids) | Initial::Value(ids) => {
                    (id_kind(model, ids)? == kind).then_some(ids.span)
                }
                Initial::None => None,
            })
    };
    let string = find(IdKind::String)?;
    let integer = find(IdKind::Integer)?;

    let error = Diagnostic::error(
        "mixed-ids",
        string,
        "nodes cannot be checked with process ids of two types",
    )
    .because("TLA+ cannot compare a string")
    .and(integer, "with an integer")
    .help("use ids of one type, or a constant that the configuration makes a model value");
    Some(error)
}
