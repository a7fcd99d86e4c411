//! The conversion of dynamic values by the rules for messages, for a resource that carries them by other means.

use super::{MessageSchema, Translator};
use crate::base::encoding::decode_dynamic;
use crate::value::{Data, Value};

/// A conversion of values from their writer's type to the reader's.
#[doc(hidden)]
pub struct Conversion(Option<Translator>);

impl Conversion {
    /// Returns the encoded schema of `T` with its defaults, or `None` if `T` has no schema.
    #[must_use]
    pub fn describe<T: Data>() -> Option<Vec<u8>> {
        Some(MessageSchema::new(T::schema()?).encoded)
    }

    /// Creates the conversion between two [described](Self::describe) types. Without the writer's, it can only add the
    /// reader's defaults.
    ///
    /// # Errors
    /// Fails if a description is malformed.
    pub fn new(writer: Option<&[u8]>, reader: Option<&[u8]>) -> Result<Self, String> {
        let Some(reader) = reader else {
            return Ok(Self(None));
        };

        let theirs = super::decode_schema(reader)?;
        let ours = writer.map_or_else(|| Ok(theirs.clone()), super::decode_schema)?;
        Ok(Self(Some(Translator { ours, theirs })))
    }

    /// Returns `value` as the reader's type holds it.
    ///
    /// # Errors
    /// Fails if that type cannot hold all of the value.
    pub fn apply(&self, value: &Value) -> Result<Value, String> {
        let Some(translator) = &self.0 else {
            return Ok(value.clone());
        };

        let bytes = translator.translate_value(value, usize::MAX)?;
        decode_dynamic(&translator.theirs, &bytes)
            .ok_or_else(|| "the value is nested too deeply".to_owned())
    }
}
