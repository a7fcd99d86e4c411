//! Model values whose names are only known at run time.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize};

use crate::Str;

/// A TLC model value: an opaque named constant that is equal only to itself.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Atom(#[serde(with = "super::opaque::name")] pub(crate) Str);

impl<'de> Deserialize<'de> for Atom {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        struct Atom(#[serde(with = "super::opaque::name")] Str);

        crate::value::schema::probe::answer_probe::<Self, D>()?;
        Atom::deserialize(deserializer).map(|Atom(name)| Self(name))
    }
}

impl Atom {
    /// Creates a model value from a static name, without allocating.
    #[must_use]
    pub const fn literal(name: &'static str) -> Self {
        Self(Str::literal(name))
    }

    /// Creates a model value with a copy of `name`.
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self(Str::from(name))
    }

    /// Returns the name of the model value.
    #[must_use]
    pub fn name(&self) -> &str {
        self.0.as_str()
    }
}

impl fmt::Debug for Atom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl fmt::Display for Atom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
