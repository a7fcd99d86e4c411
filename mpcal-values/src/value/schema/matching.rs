//! The view of schemas and values that the rules of `mpcal-schema` need.

use mpcal_schema::{Kind, Shape, Type};

use super::Schema;
use crate::Value;

#[doc(hidden)]
impl Type for Schema {
    fn shape(&self) -> Shape<'_, Self> {
        match self {
            Self::Value => Shape::Dynamic,
            Self::Bool => Shape::Scalar(Kind::Bool),
            Self::Int => Shape::Scalar(Kind::Int),
            Self::Str => Shape::Scalar(Kind::Str),
            Self::Model => Shape::Scalar(Kind::Model),
            Self::Constant(value) => Shape::Constant(value.into()),
            Self::Seq(item) => Shape::Seq(item),
            Self::Set(element) => Shape::Set(element),
            Self::Function(both) => Shape::Function(&both.0, &both.1),
            Self::Tuple(items) => Shape::Tuple(items),
            Self::Record(..) => Shape::Record,
            Self::OneOf(variants) => Shape::Union(variants),
        }
    }

    fn field_types(&self) -> impl Iterator<Item = (&str, &Self)> {
        let fields = if let Self::Record(fields, _) = self {
            fields.as_slice()
        } else {
            &[]
        };
        fields.iter().map(|(name, field)| (name.as_str(), field))
    }

    fn has_default(&self, name: &str) -> bool {
        self.default_of(name).is_some()
    }
}

#[doc(hidden)]
impl From<&Value> for Kind {
    fn from(value: &Value) -> Self {
        match value {
            Value::Bool(_) => Self::Bool,
            Value::Int(_) => Self::Int,
            Value::Str(_) => Self::Str,
            Value::Model(_) => Self::Model,
            Value::Set(_) => Self::Set,
            Value::Seq(items) => Self::Tuple(items.len()),
            Value::Function(_) => Self::Record,
        }
    }
}
