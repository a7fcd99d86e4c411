//! The warning `narrowed-request`: edition 1 has made an enum of the strings that are only samples for the checker.
//!
//! The check infers the types of edition 2 as well, and reports the parts of an input that only they leave open.

use super::{infer, Types};
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::edition::Edition;
use crate::ir::normal::{Normal, Step};
use crate::ir::resolved::{Model, Standard};
use crate::ir::types::{Tag, Type, MAX_DEPTH};

/// Warns of each `Requests` or `Call` whose type in `types` holds only the sample strings.
pub(crate) fn warn_narrowed_requests(
    model: &Model,
    normal: &Normal,
    types: &Types,
    out: &mut Diagnostics,
) {
    if model.edition >= Edition::Second {
        return;
    }

    let later = std::cell::LazyCell::new(|| {
        infer(
            &mut Model {
                edition: Edition::Second,
                ..model.clone()
            },
            normal,
        )
    });
    for usage in &types.mappings {
        let standard = usage
            .mapping
            .and_then(|id| model.mapping_macros[id.index()].standard);
        let has_enum = || {
            usage
                .types
                .read
                .any(&types.records, MAX_DEPTH, &|t| matches!(t, Type::Enum(_)))
        };
        if !matches!(standard, Some(Standard::Requests | Standard::Call)) || !has_enum() {
            continue;
        }

        let counterpart = later
            .mappings
            .iter()
            .find(|other| (other.mapping, other.variable) == (usage.mapping, usage.variable));
        let Some(id) = counterpart.and_then(|other| {
            narrowed(
                (types, &usage.types.read),
                (&later, &other.types.read),
                MAX_DEPTH,
            )
        }) else {
            continue;
        };

        let variable = model.variable(usage.variable);
        let samples = usage.read.iter().find_map(|step| {
            if let Step::Let { value, .. } = step {
                Some(value.span)
            } else {
                None
            }
        });
        let spelling = |(tag, _): &(Tag, String)| match tag {
            Tag::Str(text) => format!("{text:?}"),
            Tag::Model(name) => name.to_string(),
        };
        let values: Vec<_> = types.enums[id].tags.iter().map(spelling).collect();
        out.push(
            Diagnostic::warning("narrowed-request", samples.unwrap_or(variable.span), format!("`{}` accepts only the checker's samples", variable.name))
                .because(format!("a part of its Rust type is an enum of {}", values.join(", ")))
                .help("add `\\* @edition: 2;` to accept any value there,\nor declare the accepted requests with `Requests(Choices, Accepted)`"),
        );
    }
}

/// Returns an enum inside the `old` type, at whose position the `new` type holds any string or model value.
fn narrowed(
    (old_types, old): (&Types, &Type),
    (new_types, new): (&Types, &Type),
    depth: usize,
) -> Option<usize> {
    let depth = depth.checked_sub(1)?;
    let within = |old: &Type, new: &Type| narrowed((old_types, old), (new_types, new), depth);
    match (old, new) {
        (Type::Enum(id), Type::Str | Type::Atom) => Some(*id),
        (Type::Optional(_, old), new) => within(old, new),
        (old, Type::Optional(_, new)) => within(old, new),
        (Type::Kinds(_, kinds), new) => kinds.iter().find_map(|old| within(old, new)),
        (old, Type::Kinds(_, kinds)) => kinds.iter().find_map(|new| within(old, new)),
        (Type::Set(old), Type::Set(new)) | (Type::Seq(old), Type::Seq(new)) => within(old, new),
        (Type::Function(old_key, old), Type::Function(new_key, new)) => {
            within(old_key, new_key).or_else(|| within(old, new))
        }
        (Type::Tuple(old), Type::Tuple(new)) => {
            old.iter().zip(new).find_map(|(old, new)| within(old, new))
        }
        (Type::Record(old), Type::Record(new)) => {
            let mut fields = old_types.records[*old].fields.iter();
            fields.find_map(|(name, old)| within(old, new_types.records[*new].fields.get(name)?))
        }
        (_, _) => None,
    }
}
