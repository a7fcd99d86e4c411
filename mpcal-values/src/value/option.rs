//! `Option` as a TLA+ value: `None` is the model value `Nil`.

use crate::{Data, Eval, Schema, Str, Value, fail};

const NIL: Value = Value::Model(Str::literal("Nil"));

/// Returns the schema of an `Option`. Its encoding is that of an enum whose first variant is `Nil`.
pub(crate) fn option_schema(payload: Schema) -> Schema {
    Schema::OneOf(vec![Schema::Constant(NIL), payload])
}

/// `None` is the model value `Nil`, so `T` itself must not hold `Nil`.
///
/// `None` sorts first. That is the order of [`Value`], unless `T` holds model values whose names sort before `Nil`.
#[allow(unused_assignments, reason = "`__deltas` does not read its last index")]
impl<T: Data> Data for Option<T> {
    const HAS_EXCERPTS: bool = T::HAS_EXCERPTS;

    fn to_value(&self) -> Value {
        self.as_ref().map_or(NIL, Data::to_value)
    }

    fn from_value(value: &Value) -> Eval<Self> {
        (*value != NIL).then(|| T::from_value(value)).transpose()
    }

    fn schema() -> Option<Schema> {
        T::schema().map(option_schema)
    }

    crate::__deltas!(wrappers 1 { Some });
}

/// The accessors that `Option` shares with generated enums such as `IntOrNull`.
#[doc(hidden)]
pub trait Optional<T> {
    /// Returns the payload.
    ///
    /// # Errors
    /// Fails if the value is `Nil`.
    fn get(&self) -> Eval<&T>;

    /// Returns the payload for modification.
    ///
    /// # Errors
    /// Fails if the value is `Nil`.
    fn get_mut(&mut self) -> Eval<&mut T>;
}

impl<T> Optional<T> for Option<T> {
    fn get(&self) -> Eval<&T> {
        self.as_ref().map_or_else(found_nil, Ok)
    }

    fn get_mut(&mut self) -> Eval<&mut T> {
        self.as_mut().map_or_else(found_nil, Ok)
    }
}

fn found_nil<T>() -> Eval<T> {
    fail("expected a value, found Nil".to_owned())
}
