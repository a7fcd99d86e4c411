//! The correspondence between the record variants of two versions of a message type.
//!
//! A sender leaves out the fields that its receiver lacks, so a value alone cannot select its
//! variant. Variants are paired by their types instead, in the same way in both directions.

use crate::shape::{Shape, Type};

/// The difference between the fields of two record types. Smaller differences sort first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Distance {
    SameFields,
    /// Every field that only one record has has a default.
    Defaulted,
    Conflicting,
}

/// Returns `true` if `a` and `b` are two versions of one record variant. `left` and `right` are the
/// [alternatives](Type::alternatives) of the types that contain them.
///
/// Tags decide where there are any. Otherwise a variant belongs to its closest match, so that a new
/// variant with an extra field is not taken for an old variant that has gained that field.
pub fn are_paired<T: Type>(a: &T, b: &T, left: &[&T], right: &[&T]) -> bool {
    if left.len() == 1 && right.len() == 1 {
        return is_record(a) && is_record(b);
    }
    let Some(pair_distance) = distance(a, b) else {
        return false;
    };
    if pair_distance == Distance::SameFields {
        return true;
    }

    // A closer sibling takes the partner, unless tags divide the partner's values between the two.
    let mut has_rival = false;
    for (record, siblings, partner) in [(a, left, b), (b, right, a)] {
        for &sibling in siblings {
            let is_closer = distance(sibling, partner).is_some_and(|theirs| theirs < pair_distance);
            if is_closer && !have_disjoint_tags(sibling, record) {
                return false;
            }
            has_rival |= is_closer;
        }
    }

    // A conflicting record that has a rival is a new variant, unless a tag ties it to the partner.
    pair_distance == Distance::Defaulted || !has_rival || common_tags(a, b).next().is_some()
}

/// Returns `None` unless both types are records whose tags can agree.
fn distance<T: Type>(a: &T, b: &T) -> Option<Distance> {
    if !is_record(a) || !is_record(b) || have_disjoint_tags(a, b) {
        None
    } else if extra_fields(a, b)
        .chain(extra_fields(b, a))
        .next()
        .is_none()
    {
        Some(Distance::SameFields)
    } else if conflicting_field(a, b).is_none() {
        Some(Distance::Defaulted)
    } else {
        Some(Distance::Conflicting)
    }
}

/// Returns `true` if a field of constants has no common value in two records.
pub fn have_disjoint_tags<T: Type>(a: &T, b: &T) -> bool {
    common_tags(a, b).any(|(_, a, b)| {
        let others = b.alternatives();
        !a.alternatives().iter().any(|tag| others.contains(tag))
    })
}

/// Returns a field that only one of two records has, and that has no default.
pub(crate) fn conflicting_field<'t, T: Type>(a: &'t T, b: &'t T) -> Option<&'t str> {
    let required =
        |record: &'t T, other| extra_fields(record, other).find(|name| !record.has_default(name));
    required(a, b).or_else(|| required(b, a))
}

/// Returns the names of the fields of `record` that `other` lacks.
fn extra_fields<'t, T: Type>(record: &'t T, other: &'t T) -> impl Iterator<Item = &'t str> {
    let names = record.field_types().map(|(name, _)| name);
    names.filter(move |name| other.field_type(name).is_none())
}

/// Returns each field that both records have, with its two types.
pub(crate) fn common_fields<'t, T: Type>(
    a: &'t T,
    b: &'t T,
) -> impl Iterator<Item = (&'t str, &'t T, &'t T)> {
    a.field_types()
        .filter_map(move |(name, field_type)| Some((name, field_type, b.field_type(name)?)))
}

fn common_tags<'t, T: Type>(a: &'t T, b: &'t T) -> impl Iterator<Item = (&'t str, &'t T, &'t T)> {
    common_fields(a, b).filter(|(_, a, b)| a.is_tag() && b.is_tag())
}

pub(crate) fn is_record(candidate: &impl Type) -> bool {
    matches!(candidate.shape(), Shape::Record)
}
