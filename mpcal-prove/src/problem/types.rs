//! [`Type`], the values over which a symbolic constant ranges.

use std::fmt;
use std::sync::Arc;

use mpcal_values::Value;

/// The type of a symbolic constant. It is displayed in Apalache's notation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Bool,
    Int,
    Str,
    Model,
    /// A finite set.
    Set(Box<Type>),
    Seq(Box<Type>),
    Tuple(Vec<Type>),
    Record(Vec<(Arc<str>, Type)>),
    Function(Box<Type>, Box<Type>),
    Union(Vec<Type>),
}

impl Type {
    /// Returns `true` if `value` has this type.
    pub(crate) fn admits(&self, value: &Value) -> bool {
        match (self, value) {
            (Self::Union(alternatives), _) => alternatives
                .iter()
                .any(|alternative| alternative.admits(value)),
            (Self::Bool, Value::Bool(_))
            | (Self::Int, Value::Int(_))
            | (Self::Str, Value::Str(_))
            | (Self::Model, Value::Model(_)) => true,
            (Self::Set(element), Value::Set(items)) => {
                items.iter().all(|item| element.admits(item))
            }
            (Self::Seq(element), Value::Seq(items)) => {
                items.iter().all(|item| element.admits(item))
            }
            (Self::Tuple(types), Value::Seq(items)) => {
                types.len() == items.len()
                    && types
                        .iter()
                        .zip(items.iter())
                        .all(|(item_type, item)| item_type.admits(item))
            }
            (Self::Function(key, entry), Value::Seq(items)) => items
                .iter()
                .all(|item| key.admits(&Value::Int(1)) && entry.admits(item)),
            (Self::Function(key, entry), Value::Function(pairs)) => pairs
                .iter()
                .all(|(from, to)| key.admits(&from) && entry.admits(to)),
            (Self::Record(fields), Value::Function(pairs)) => {
                let has_field = |(name, field_type): &(Arc<str>, Self)| {
                    let key = Value::Str(name.to_string().into());
                    pairs
                        .get(&key)
                        .is_some_and(|field| field_type.admits(field))
                };
                fields.len() == pairs.len() && fields.iter().all(has_field)
            }
            _ => false,
        }
    }

    /// Returns a type that has the values of this type and of `other`. A sequence type takes only the sequences
    /// among the functions of `other`.
    pub(super) fn join(self, other: Self) -> Self {
        match (self, other) {
            (left, right) if left == right => left,
            (Self::Set(left), Self::Set(right)) => Self::Set(left.join(*right).into()),
            (Self::Seq(item), Self::Function(key, entry)) if *key == Self::Int => {
                Self::Seq(item.join(*entry).into())
            }
            (Self::Seq(left), Self::Seq(right)) => Self::Seq(left.join(*right).into()),
            (Self::Function(key, entry), Self::Function(other_key, other_entry)) => {
                Self::Function(key.join(*other_key).into(), entry.join(*other_entry).into())
            }
            (left, Self::Union(alternatives)) => alternatives.into_iter().fold(left, Self::join),
            (Self::Union(mut alternatives), right) => {
                if !alternatives.contains(&right) {
                    alternatives.push(right);
                }
                Self::Union(alternatives)
            }
            (left, right) => Self::Union(vec![left, right]),
        }
    }

    /// Returns a type that has the values of this type, and `value`.
    pub(super) fn widen(self, value: &Value) -> Self {
        match (self, value) {
            (current, _) if current.admits(value) => current,
            (Self::Set(element), Value::Set(items)) => {
                Self::Set(items.iter().fold(*element, Self::widen).into())
            }
            (Self::Seq(element), Value::Seq(items)) => {
                Self::Seq(items.iter().fold(*element, Self::widen).into())
            }
            (Self::Function(key, entry), Value::Seq(items)) => Self::Function(
                key.join(Self::Int).into(),
                items.iter().fold(*entry, Self::widen).into(),
            ),
            // `join` would keep a sequence type, which lacks the functions with other domains.
            (Self::Seq(item), Value::Function(_)) => {
                Self::Function(Self::Int.into(), item).widen(value)
            }
            (Self::Function(key, entry), Value::Function(pairs)) => {
                let key = pairs.keys().fold(*key, |wider, from| wider.widen(&from));
                let entry = pairs.values().fold(*entry, Self::widen);
                Self::Function(key.into(), entry.into())
            }
            (current, _) => current.join(Self::of(value)),
        }
    }

    pub(super) fn of(value: &Value) -> Self {
        let common = |types: Vec<Self>| {
            Box::new(types.into_iter().reduce(Self::join).unwrap_or(Self::Model))
        };
        match value {
            Value::Bool(_) => Self::Bool,
            Value::Int(_) => Self::Int,
            Value::Str(_) => Self::Str,
            Value::Model(_) => Self::Model,
            Value::Set(items) => Self::Set(common(items.iter().map(Self::of).collect())),
            Value::Seq(items) => Self::Tuple(items.iter().map(Self::of).collect()),
            Value::Function(pairs) => match record_fields(value) {
                Some(fields) => Self::Record(
                    fields
                        .into_iter()
                        .map(|(name, field)| (name, Self::of(field)))
                        .collect(),
                ),
                None => Self::Function(
                    common(pairs.keys().map(|key| Self::of(&key)).collect()),
                    common(pairs.values().map(Self::of).collect()),
                ),
            },
        }
    }
}

/// Returns the fields of `value`, or `None` if it is not a record.
pub(super) fn record_fields(value: &Value) -> Option<Vec<(Arc<str>, &Value)>> {
    let Value::Function(pairs) = value else {
        return None;
    };
    let fields = pairs.iter().map(|(key, field)| {
        let Value::Str(name) = key else { return None };
        Some((name.as_str().into(), field))
    });
    fields.collect()
}

pub(super) fn list(types: &[Type], separator: &str) -> String {
    let texts: Vec<_> = types.iter().map(Type::to_string).collect();
    texts.join(separator)
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool => f.write_str("Bool"),
            Self::Int => f.write_str("Int"),
            Self::Str => f.write_str("Str"),
            Self::Model => f.write_str("MODEL_VALUE"),
            Self::Set(element) => write!(f, "Set({element})"),
            Self::Seq(element) => write!(f, "Seq({element})"),
            Self::Tuple(items) => write!(f, "<<{}>>", list(items, ", ")),
            Self::Record(fields) => {
                let texts: Vec<_> = fields
                    .iter()
                    .map(|(name, field_type)| format!("{name}: {field_type}"))
                    .collect();
                write!(f, "{{ {} }}", texts.join(", "))
            }
            Self::Function(key, entry) => write!(f, "({key} -> {entry})"),
            Self::Union(alternatives) => f.write_str(&list(alternatives, " | ")),
        }
    }
}
