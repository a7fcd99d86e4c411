//! The warning `narrowed-request`: a node refuses a value only because the checker's samples lack it.
//!
//! For edition 1, the check infers the types of edition 2 as well, and reports the parts of an input that only they
//! leave open. In either edition, `variants` finds the requests that need a variant which no sample describes.

mod variants;

use std::cell::LazyCell;

use super::boundary::picked_names;
use super::dispatch::Dispatch;
use super::{Types, infer};
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::edition::Edition;
use crate::ir::normal::Normal;
use crate::ir::requests::RequestSets;
use crate::ir::resolved::{Model, Standard};
use crate::ir::standard::Kind;
use crate::ir::types::{MAX_DEPTH, Tag, Type};

/// Warns of each `Requests` or `Call` whose type in `types` lacks values that the model handles.
pub(crate) fn warn_narrowed_requests(
    model: &Model,
    normal: &Normal,
    types: &Types,
    out: &mut Diagnostics,
) {
    let dispatch = LazyCell::new(|| Dispatch::of(model, normal));
    let later = LazyCell::new(|| {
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
        if !standard.is_some_and(|standard| standard.row().has_samples) {
            continue;
        }

        let variable = model.variable(usage.variable);
        let sets = RequestSets::in_block(&usage.read);
        let samples = sets
            .as_ref()
            .map_or(variable.span, |sets| sets.choices.span);
        let message = format!("`{}` accepts only the checker's samples", variable.name);

        let read = &usage.types.read;
        let has_enum = read.any(&types.records, MAX_DEPTH, &|t| matches!(t, Type::Enum(_)));
        let opened_later = || {
            let mut mappings = later.mappings.iter();
            let other = mappings
                .find(|other| (other.mapping, other.variable) == (usage.mapping, usage.variable))?;
            narrowed((types, read), (&later, &other.types.read), MAX_DEPTH)
        };
        if let Some(id) = (model.edition < Edition::Second && has_enum)
            .then(opened_later)
            .flatten()
        {
            let values = spell(types.enums[id].tags.iter().map(|(tag, _)| tag));
            out.push(
                Diagnostic::warning("narrowed-request", samples, message)
                    .because(format!("a part of its Rust type is an enum of {values}"))
                    .help("add `\\* @edition: 2;` to accept any value there,\nor declare the accepted requests with `Requests(Choices, Accepted)`"),
            );
            continue;
        }

        if sets.is_some_and(|sets| sets.test.is_some()) {
            continue;
        }
        let omission = picked_names(&usage.read)
            .iter()
            .find_map(|sample| variants::find(&types.bounds[sample.index()], types, &dispatch));
        if let Some(omission) = omission {
            let help = if standard.map(Standard::kind) == Some(Kind::Call) {
                "add a sample of each kind of result, or take the tags from a constant to accept any"
            } else {
                "add a sample of each kind of request,\nor declare the accepted requests with `Requests(Choices, Accepted)`, where a tag may be in `STRING`"
            };
            out.push(
                Diagnostic::warning(
                    "narrowed-request",
                    omission.span.unwrap_or(samples),
                    message,
                )
                .because(omission.reason)
                .help(help),
            );
        }
    }
}

/// Lists `tags` as the model writes them.
fn spell<'t>(tags: impl IntoIterator<Item = &'t Tag>) -> String {
    let spelling = |tag: &Tag| match tag {
        Tag::Str(text) => format!("{text:?}"),
        Tag::Model(name) => name.to_string(),
    };
    tags.into_iter()
        .map(spelling)
        .collect::<Vec<_>>()
        .join(", ")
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
