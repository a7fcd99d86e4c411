//! The human-readable form of opaque values, for code that converts between dynamic values and a format such as JSON.
//!
//! A schema describes an opaque value as a model value, which says nothing about its contents. Inside [`with`], opaque
//! types have a schema of their own, and convert to dynamic values that carry their human-readable serde form. Such a
//! value is an opaque value of the set with the empty name, and holds MessagePack.

use std::cell::Cell;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::name::{PREFIX, Parts, while_set};
use super::{Codec, Format, codec};
use crate::{Eval, EvalError, Schema, Str, Value};

thread_local! {
    static IS_ENABLED: Cell<bool> = const { Cell::new(false) };
}

/// Runs `convert`, during which [`Data::schema`](crate::Data::schema) and [`Data::to_value`](crate::Data::to_value)
/// give the human-readable form of opaque values.
pub fn with<R>(convert: impl FnOnce() -> R) -> R {
    while_set(&IS_ENABLED, convert)
}

/// Returns `true` if `schema`, which was computed inside [`with`], describes an opaque type.
#[must_use]
pub fn is_opaque(schema: &Schema) -> bool {
    matches!(schema, Schema::Constant(Value::Model(name)) if *name == *PREFIX)
}

/// Returns a value that converts to every opaque type whose human-readable form is that of `contents`.
///
/// # Errors
/// Fails if `contents` cannot be serialized.
pub fn wrap(contents: &impl Serialize) -> Eval<Value> {
    wrap_any(&[contents])
}

/// Returns a value that converts like the [`wrap`] of the first of `candidates` that suits the opaque type.
///
/// # Errors
/// Fails if a candidate cannot be serialized.
#[doc(hidden)]
pub fn wrap_any(candidates: &[impl Serialize]) -> Eval<Value> {
    let mut payload = Vec::new();
    for contents in candidates {
        contents
            .serialize(&mut codec::readable_serializer(&mut payload))
            .map_err(|error| EvalError(error.to_string()))?;
    }
    Ok(carrying(&payload))
}

/// Returns the contents of an opaque value that was converted inside [`with`], or `None` for any other value.
#[must_use]
pub fn unwrap<T: Serialize + DeserializeOwned>(value: &Value) -> Option<T> {
    decode::<T, codec::MessagePack>(value)?.ok()
}

/// Returns the schema of an opaque type.
pub(super) fn schema() -> Schema {
    match IS_ENABLED.get() {
        true => Schema::Constant(Value::Model(Str::literal(PREFIX))),
        false => Schema::Model,
    }
}

/// Returns the human-readable form of `contents`. Returns `None` outside [`with`], or if there is no such form.
pub(super) fn encode<'v, T: 'v, C: Codec<T>>(
    contents: impl FnOnce() -> Option<&'v T>,
) -> Option<Value> {
    let contents = IS_ENABLED.get().then(contents)??;
    let mut payload = Vec::new();
    C::serialize(contents, &mut codec::readable_serializer(&mut payload)).ok()?;
    Some(carrying(&payload))
}

/// Decodes the contents that `value` carries, or returns `None` if it is not in human-readable form.
pub(super) fn decode<T, C: Codec<T>>(value: &Value) -> Option<Result<T, String>> {
    let (Value::Model(name), Some("")) = (value, super::set_of(value)) else {
        return None;
    };
    Some(codec::decode_readable::<T, C>(
        &Parts::of_name(name)?.payload,
    ))
}

fn carrying(payload: &[u8]) -> Value {
    Value::Model(
        Parts {
            set: "",
            format: Format::MessagePack,
            payload,
        }
        .name(),
    )
}
