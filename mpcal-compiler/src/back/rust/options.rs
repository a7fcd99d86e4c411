//! The choice of the optional types that are spelled `Option`.
//!
//! In edition 2, "a `T` or `Nil`" is an `Option<T>`. Other placeholders keep an enum of their own, because a stored or
//! logged value must name its model value, and `None` can have only one name.

use std::collections::BTreeSet;

use crate::base::edition::Edition;
use crate::ir::normal::Normal;
use crate::ir::production;
use crate::ir::resolved::{Expr, ExprKind, Model};
use crate::ir::types::{Tag, Type, MAX_DEPTH};
use crate::middle::infer::Types;

/// Returns the indices in `types.enums` of the types that are an `Option`.
pub(super) fn find(model: &Model, normal: &Normal, types: &Types) -> BTreeSet<usize> {
    if model.edition < Edition::Second {
        return BTreeSet::new();
    }

    let chosen = chosen_types(model, normal, types);
    let is_option = |id: &usize| {
        let definition = &types.enums[*id];
        let (Some(payload), [(tag, _)]) = (&definition.payload, &definition.tags[..]) else {
            return false;
        };

        // `None` sorts first, but `Nil` sorts by name among model values. Only `CHOOSE` can tell the difference.
        let is_this = |t: &Type| matches!(t, Type::Optional(other, _) if other == id);
        let is_chosen = || {
            chosen
                .iter()
                .any(|t| t.any(&types.records, MAX_DEPTH, &is_this))
        };
        *tag == Tag::nil() && !(holds_model_values(payload) && is_chosen())
    };
    (0..types.enums.len()).filter(is_option).collect()
}

fn holds_model_values(t: &Type) -> bool {
    matches!(t, Type::Atom | Type::Opaque(_))
        || matches!(t, Type::Kinds(_, kinds) if kinds.iter().any(holds_model_values))
}

/// Returns the type of each `CHOOSE` in the generated code.
fn chosen_types<'m>(model: &'m Model, normal: &'m Normal, types: &'m Types) -> Vec<&'m Type> {
    let mut roots: Vec<&Expr> = production::roots(model, normal);
    roots.extend(
        model
            .variables
            .iter()
            .filter_map(|variable| production::expression(&variable.initial)),
    );
    for section in normal
        .archetypes
        .iter()
        .chain(&normal.procedures)
        .flat_map(|body| &body.sections)
    {
        section.block.each_expr(&mut |e| roots.push(e));
    }
    for step in types
        .mappings
        .iter()
        .flat_map(|usage| usage.read.iter().chain(&usage.write))
    {
        step.each(&mut |step| step.each_expr(&mut |e| roots.push(e)));
    }

    let mut chosen = Vec::new();
    production::walk(model, roots, &mut |e, pending| {
        if matches!(e.kind, ExprKind::Choose(..)) {
            chosen.push(types.of(e.id));
        }
        e.each_child(&mut |child| pending.push(child));
    });
    chosen
}
