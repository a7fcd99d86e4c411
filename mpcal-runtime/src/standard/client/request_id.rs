//! The field `requestId`, which pairs a reply with its request.

use crate::value::opaque::readable;
use crate::value::{Data, Schema, Value};

const FIELD: &str = "requestId";

/// Returns the id of a request or a reply, if it has one.
pub(super) fn of(message: &impl Data) -> Option<Value> {
    message.dynamic_field(FIELD)
}

/// Sets the id of `message`. Returns `None` if its field cannot hold `id`.
pub(super) fn set(message: &mut impl Data, id: &Value) -> Option<()> {
    message.set_dynamic_field(FIELD, id)
}

/// Replaces the id `chosen` of `request` with one that is derived from `number`, and returns that. Returns `None` if the id's
/// type has no such value.
pub(super) fn replace(request: &mut impl Data, chosen: &Value, number: i64) -> Option<Value> {
    let fresh = match chosen {
        Value::Int(_) => Value::Int(number),
        Value::Str(_) => Value::Str(number.to_string().into()),
        Value::Model(_) => {
            replace_model_value(number, &mut |fresh| set(&mut *request, fresh))?;
            return of(&*request);
        }
        Value::Bool(_) | Value::Set(_) | Value::Seq(_) | Value::Function(_) => return None,
    };
    set(request, &fresh).map(|()| fresh)
}

/// Replaces an id that is opaque, or is a placeholder beside integers or strings, by calling `try_set` until it succeeds.
fn replace_model_value(number: i64, try_set: &mut dyn FnMut(&Value) -> Option<()>) -> Option<()> {
    // A UUID has the same text as 32 hexadecimal digits.
    let text = format!("{number:032x}");
    let candidates = [
        Some(Value::Int(number)),
        Some(Value::Str(text.as_str().into())),
        readable::wrap(&number).ok(),
        readable::wrap(&text).ok(),
    ];
    candidates.iter().flatten().find_map(try_set)
}

/// Returns `false` if no value of `T` has an id, so that none has to be converted.
pub(super) fn is_possible<T: Data>() -> bool {
    fn allows(schema: &Schema) -> bool {
        if let Schema::Record(fields, _) = schema {
            fields.iter().any(|(name, _)| name == FIELD)
        } else if let Schema::OneOf(variants) = schema {
            variants.iter().any(allows)
        } else {
            matches!(schema, Schema::Value)
        }
    }
    T::schema().is_none_or(|schema| allows(&schema))
}

/// Returns `true` if every value of `schema` has an id.
pub(super) fn is_required(schema: &Schema) -> bool {
    if let Schema::Record(fields, _) = schema {
        fields.iter().any(|(name, _)| name == FIELD)
    } else if let Schema::OneOf(variants) = schema {
        variants.iter().all(is_required)
    } else {
        false
    }
}
