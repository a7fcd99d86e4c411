//! The view of a type that matching needs, and the kinds of values that each type can hold.

use std::fmt::Display;

/// The outermost structure of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A boolean.
    Bool,
    /// An integer.
    Int,
    /// A string.
    Str,
    /// A model value.
    Model,
    /// A set.
    Set,
    /// A sequence of unknown length.
    Seq,
    /// A sequence of the given length.
    Tuple(usize),
    /// A function with unknown keys.
    Function,
    /// A function with known keys that is not a sequence.
    Record,
    /// A value whose structure is hidden or not fixed.
    Unknown,
}

/// The outermost structure of a type `T`.
#[derive(Debug)]
pub enum Shape<'t, T> {
    /// The dynamic type, which holds any value.
    Dynamic,
    /// A user's Rust type, which matches only itself.
    Opaque,
    /// All booleans, integers, strings or model values.
    Scalar(Kind),
    /// A single value.
    Constant(Kind),
    /// A set, with the type of its elements.
    Set(&'t T),
    /// A sequence, with the type of its items.
    Seq(&'t T),
    /// A tuple, with the type of each item.
    Tuple(&'t [T]),
    /// A function, with the types of its keys and its values.
    Function(&'t T, &'t T),
    /// A record; see [`Type::field_types`].
    Record,
    /// A union, whose variants may be unions.
    Union(&'t [T]),
}

/// A description of a type. Equality is structural, and ignores defaults.
pub trait Type: PartialEq + Display + Sized {
    /// Returns the outermost structure.
    fn shape(&self) -> Shape<'_, Self>;

    /// Returns the name and type of each field. Only a record has any.
    fn field_types(&self) -> impl Iterator<Item = (&str, &Self)>;

    /// Returns `true` if this is a record that has a default for the field `name`.
    fn has_default(&self, name: &str) -> bool;

    /// Returns the type of the field `name`.
    fn field_type(&self, name: &str) -> Option<&Self> {
        self.field_types()
            .find_map(|(field_name, field)| (field_name == name).then_some(field))
    }

    /// Returns the variants of a union, with nested unions flattened. Any other type is its own
    /// only alternative.
    fn alternatives(&self) -> Vec<&Self> {
        let Shape::Union(variants) = self.shape() else {
            return vec![self];
        };
        variants.iter().flat_map(Self::alternatives).collect()
    }

    /// Returns `true` if the type is a fixed set of constants, such as `"get" | "put"`. A field of
    /// such a type can tell the record variants of a union apart.
    fn is_tag(&self) -> bool {
        if let Shape::Union(variants) = self.shape() {
            return variants.iter().all(Self::is_tag);
        }
        matches!(self.shape(), Shape::Constant(_))
    }

    /// Returns the kind of this type's values.
    fn value_kind(&self) -> Kind {
        match self.shape() {
            Shape::Dynamic | Shape::Opaque | Shape::Union(_) => Kind::Unknown,
            Shape::Scalar(kind) | Shape::Constant(kind) => kind,
            Shape::Set(_) => Kind::Set,
            Shape::Seq(_) => Kind::Seq,
            Shape::Tuple(items) => Kind::Tuple(items.len()),
            Shape::Function(..) => Kind::Function,
            Shape::Record => Kind::Record,
        }
    }

    /// Returns `true` if this type holds any value of `kind` whose parts fit.
    fn holds(&self, kind: Kind) -> bool {
        match self.shape() {
            Shape::Dynamic => true,
            Shape::Opaque | Shape::Constant(_) => false,
            Shape::Union(variants) => variants.iter().any(|variant| variant.holds(kind)),
            Shape::Seq(_) => matches!(kind, Kind::Seq | Kind::Tuple(_)),
            Shape::Function(..) => matches!(
                kind,
                Kind::Function | Kind::Record | Kind::Seq | Kind::Tuple(_)
            ),
            // `<<>>` is the record without fields, but must not become a record of defaults.
            Shape::Record if self.field_types().next().is_none() => kind == Kind::Tuple(0),
            Shape::Scalar(_) | Shape::Set(_) | Shape::Tuple(_) | Shape::Record => {
                kind == self.value_kind()
            }
        }
    }

    /// Returns `true` if this type is a more general form of `narrow`, as a sequence is of a tuple
    /// and `Str` is of `"put"`. Neither type may be a union.
    fn is_wider_than(&self, narrow: &Self) -> bool {
        let kind = narrow.value_kind();
        let is_other_form =
            std::mem::discriminant(&self.shape()) != std::mem::discriminant(&narrow.shape());
        is_other_form && self.holds(kind)
    }
}
