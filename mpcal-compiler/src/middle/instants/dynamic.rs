//! The search for instants that type inference has put into the dynamic type `Value`.

use super::analysis::Analysis;
use super::misuse::Misuse;
use super::taint::{Part, Taint};
use crate::base::source::Span;
use crate::ir::types::Type;
use crate::middle::infer::Types;

impl Analysis<'_> {
    /// Reports an instant of `taint` that is inside a `Value` of the type that `type_of` selects.
    pub(super) fn check_type(
        &mut self,
        taint: &Taint,
        type_of: impl FnOnce(&Types) -> Option<&Type>,
        span: Span,
    ) {
        // Inference types a copy of each mapping macro, and not the blocks that the analysis interprets.
        let Some(types) = self.types.filter(|_| self.access.is_none()) else {
            return;
        };
        let Some(whole) = type_of(types) else {
            return;
        };

        let mut instants = taint.instants();
        if let Some((_, origin)) = instants.find(|(path, _)| is_dynamic(types, whole, path)) {
            self.forbid(&Taint::instant(origin), Misuse::Dynamic, span);
        }
    }
}

/// Returns `true` if `path` leads from a value of the type `outer` to a `Value`, or through one.
fn is_dynamic(types: &Types, outer: &Type, path: &[Part]) -> bool {
    let inner = |inner: &Type| !path.is_empty() && is_dynamic(types, inner, &path[1..]);
    let selects = |part: Part| path.first().is_some_and(|first| first.overlaps(part));

    match outer {
        Type::Value => true,
        Type::Bool | Type::Int | Type::Str | Type::Atom | Type::Opaque(_) | Type::Enum(_) => false,
        Type::Optional(_, payload) => is_dynamic(types, payload, path),
        Type::Kinds(_, kinds) => kinds.iter().any(|kind| is_dynamic(types, kind, path)),
        Type::Set(element) => selects(Part::Element) && inner(element),
        Type::Seq(entry) | Type::Function(_, entry) => selects(Part::Entry) && inner(entry),
        Type::Tuple(items) => (1..)
            .zip(items)
            .any(|(position, item)| selects(Part::Position(position)) && inner(item)),
        Type::Record(id) => {
            let mut fields = types.records[*id].fields.iter();
            fields.any(|(name, field)| selects(Part::Field(*name)) && inner(field))
        }
    }
}
