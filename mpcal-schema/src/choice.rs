//! The choice of the reader's variant that holds a value.
//!
//! Only the outermost level and its tags are compared, so that a conversion takes linear time.

use crate::shape::{Kind, Shape, Type};

/// The input of a conversion to a type `T`: one value, or all values of the writer's type.
pub trait Input<'t, T>: Copy {
    /// Returns the outermost structure.
    fn kind(self) -> Kind;

    /// Returns `true` if `reader` holds this input and nothing else.
    fn is_identical(self, reader: &T) -> bool;

    /// Returns `true` if the input can be one of the constants of `tag`, or `None` if that is unknown.
    fn matches_tag(self, tag: &T) -> Option<bool>;

    /// Returns the number of fields of a record.
    fn field_count(self) -> usize;

    /// Returns the field `name` of a record.
    fn field(self, name: &str) -> Option<Self>;

    /// Returns the value for the field `name` of `reader` if the input lacks that field.
    fn filler(self, reader: &'t T, name: &str) -> Option<Self>;
}

/// A rank for how well a type matches an input. Better matches sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fit {
    /// The type holds only the input. Generated code, too, prefers the variant `"put"` to `Str`.
    Identical,
    /// The type holds the input as it is.
    Exact,
    /// The input lacks fields, all of which have a [filler](Input::filler).
    Defaulted,
    /// The input lacks a field that has no filler. The conversion fails, and names that field.
    Incomplete,
    /// The record has the input's tag but lacks one of its fields. The conversion fails likewise.
    Lossy,
}

/// The variants that match an input best.
#[derive(Debug)]
pub struct Choice {
    /// The rank of each of them.
    pub fit: Fit,
    /// Their positions in ascending order. There is at least one.
    pub positions: Vec<usize>,
}

impl Choice {
    /// Returns `true` if the input could be completed to several different values.
    #[must_use]
    pub fn is_ambiguous(&self) -> bool {
        self.fit == Fit::Defaulted && self.positions.len() > 1
    }
}

/// Returns the `variants` that match `input` best, or `None` if none matches.
pub fn choose<'t, T: Type>(variants: &'t [T], input: impl Input<'t, T>) -> Option<Choice> {
    let mut best: Option<Choice> = None;
    for (position, variant) in variants.iter().enumerate() {
        let Some(fit) = fit(variant, input) else {
            continue;
        };
        match &mut best {
            Some(best) if best.fit < fit => {}
            Some(best) if best.fit == fit => best.positions.push(position),
            Some(_) | None => {
                best = Some(Choice {
                    fit,
                    positions: vec![position],
                })
            }
        }
    }
    best
}

/// Returns how well `reader` matches `input`, or `None` if they are unrelated.
pub fn fit<'t, T: Type>(reader: &'t T, input: impl Input<'t, T>) -> Option<Fit> {
    if let Shape::Union(variants) = reader.shape() {
        return variants
            .iter()
            .filter_map(|variant| fit(variant, input))
            .min();
    }

    if input.is_identical(reader) {
        Some(Fit::Identical)
    } else if !reader.holds(input.kind()) {
        None
    } else if let Shape::Record = reader.shape() {
        fit_record(reader, input)
    } else {
        Some(Fit::Exact)
    }
}

fn fit_record<'t, T: Type>(reader: &'t T, input: impl Input<'t, T>) -> Option<Fit> {
    let mut worst = Fit::Exact;
    let mut common_count = 0;
    let mut has_same_tag = false;

    for (name, field_type) in reader.field_types() {
        let written = input.field(name);
        let Some(value) = written.or_else(|| input.filler(reader, name)) else {
            worst = Fit::Incomplete;
            continue;
        };
        match written {
            Some(_) => common_count += 1,
            None => worst = worst.max(Fit::Defaulted),
        }

        // A filler counts too: the default of a new tag selects the variant for old records.
        if field_type.is_tag() {
            match value.matches_tag(field_type) {
                Some(false) => return None,
                Some(true) => {
                    has_same_tag |= written.is_some() && field_type.alternatives().len() == 1
                }
                None => {}
            }
        }
    }

    // With the same tag, the reader has lost a field. Without, it is another variant.
    if common_count < input.field_count() {
        return has_same_tag.then_some(Fit::Lossy);
    }
    Some(worst)
}
