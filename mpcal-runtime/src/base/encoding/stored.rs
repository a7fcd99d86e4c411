//! Decoding of the values in the write-ahead log, without the limit on nesting that network input has.
//!
//! Releases up to 0.1.3 logged values of any depth, and those logs must open.

use std::sync::Once;

use serde::de::DeserializeOwned;

use crate::base::warning::log_warning;
use crate::value::{Schema, Value, with_any_nesting};

/// Like [`super::decode`], at any depth.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    with_any_nesting(warn, || super::decode(bytes))
}

/// Like [`super::decode_dynamic`], at any depth.
pub(crate) fn decode_dynamic(schema: &Schema, bytes: &[u8]) -> Option<Value> {
    with_any_nesting(warn, || super::decode_dynamic(schema, bytes))
}

/// Like [`super::take_dynamic`], at any depth.
pub(crate) fn take_dynamic(schema: &Schema, bytes: &mut &[u8]) -> Option<Value> {
    with_any_nesting(warn, || super::take_dynamic(schema, bytes))
}

/// Gives the remedy before decoding goes deeper, because a stack overflow cannot be reported afterwards.
fn warn() {
    const MESSAGE: &str = "the log holds a value that is nested more than 64 levels deep, which no step can store \
        again: flatten it with `Wal::migrate`, and if the stack overflows, open the log on a thread with a larger one";
    static WARNING: Once = Once::new();

    WARNING.call_once(|| log_warning(MESSAGE));
}
