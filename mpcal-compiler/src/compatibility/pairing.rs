//! The correspondence between the record variants of two versions of a message type.
//!
//! These are the rules of the mailbox handshake, in the runtime's `mailbox/schema/pairing.rs`, applied to layouts.

use crate::ir::layout::{Field, Layout};

/// The difference between the fields of two records. Smaller differences sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Distance {
    SameFields,
    /// Every field that only one record has has a default.
    Defaulted,
    Conflicting,
}

/// Returns `true` if the records `a` and `b` are two versions of one variant. `left` and `right` are the variants of the
/// unions that contain them.
///
/// Tags decide where there are any. Otherwise a variant belongs to its closest match.
pub(super) fn are_paired(a: &Layout, b: &Layout, left: &[Layout], right: &[Layout]) -> bool {
    if (left.len(), right.len()) == (1, 1) {
        return a.fields().is_some() && b.fields().is_some();
    }
    let Some(own) = distance(a, b) else {
        return false;
    };
    if own == Distance::SameFields {
        return true;
    }
    let mut has_rival = false;
    for (record, siblings, other) in [(a, left, b), (b, right, a)] {
        for rival in siblings
            .iter()
            .filter(|sibling| distance(sibling, other).is_some_and(|theirs| theirs < own))
        {
            if !have_disjoint_tags(rival, record) {
                return false;
            }
            has_rival = true;
        }
    }
    own == Distance::Defaulted
        || !has_rival
        || common_fields(a, b).any(|(a, b)| a.is_tag() && b.is_tag())
}

/// Returns `None` unless both layouts are records whose tags can agree.
fn distance(a: &Layout, b: &Layout) -> Option<Distance> {
    let left = a.fields()?;
    let right = b.fields()?;
    let is_defaulted = |fields: &[Field], other: &Layout| {
        fields
            .iter()
            .all(|field| field.default.is_some() || other.field(field.name).is_some())
    };
    if have_disjoint_tags(a, b) {
        None
    } else if left.len() == right.len() && common_fields(a, b).count() == left.len() {
        Some(Distance::SameFields)
    } else if is_defaulted(left, b) && is_defaulted(right, a) {
        Some(Distance::Defaulted)
    } else {
        Some(Distance::Conflicting)
    }
}

/// Returns `true` if a field of constants has no common value in two records.
pub(super) fn have_disjoint_tags(a: &Layout, b: &Layout) -> bool {
    let is_shared =
        |tag: &Layout, b: &Layout| b.variants().iter().any(|other| other.hash == tag.hash);
    common_fields(a, b)
        .any(|(a, b)| a.is_tag() && b.is_tag() && !a.variants().iter().any(|tag| is_shared(tag, b)))
}

fn common_fields<'l>(
    a: &'l Layout,
    b: &'l Layout,
) -> impl Iterator<Item = (&'l Layout, &'l Layout)> {
    a.fields()
        .unwrap_or_default()
        .iter()
        .filter_map(move |field| Some((&field.layout, &b.field(field.name)?.layout)))
}
