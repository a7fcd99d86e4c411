//! Stub resources for parameters that a particular binding does not need.
//!
//! Neither stub stores anything on disk. [`Dummy`] implements a mapping macro that reads a constant and discards
//! writes. [`Placeholder`] stands in for a mapping macro that is never used.

use std::marker::PhantomData;

use super::write_type::WithWriteType;
use crate::base::error::{Error, StepResult};
use crate::txn::mapping::{MappingMacro, PlainVariable};
use crate::txn::section::Section;
use crate::value::Data;

/// A stub resource that returns the same value for every read, and discards writes.
///
/// It can replace a plain variable that only properties read. A process that reads it does not see any write.
#[derive(Clone, Debug)]
pub struct Dummy<I, T> {
    value: T,
    _index: PhantomData<fn(I)>,
}

impl<I, T> Dummy<I, T> {
    /// Creates a stub whose reads return `value`.
    pub fn new(value: T) -> Self {
        Self {
            value,
            _index: PhantomData,
        }
    }

    /// Gives the stub the write type that a parameter requires, if its mapping macro reads another type.
    #[must_use]
    pub fn with_write_type<W>(self) -> WithWriteType<Self, W> {
        WithWriteType::new(self)
    }
}

#[diagnostic::do_not_recommend]
impl<I: Data, T: Data> PlainVariable for Dummy<I, T> {}

impl<I: Data, T: Data> MappingMacro for Dummy<I, T> {
    type Index = I;
    type Read = T;
    type Write = T;

    fn read(&mut self, _: &mut Section, _: &I) -> StepResult<T> {
        Ok(self.value.clone())
    }

    fn write(&mut self, _: &mut Section, _: &I, _: T) -> StepResult<()> {
        Ok(())
    }
}

/// A stub resource for a parameter that must not be used. Any read or write is a fatal error.
#[derive(Clone, Debug)]
pub struct Placeholder<I, R, W> {
    name: &'static str,
    _types: PhantomData<fn(I, R, W)>,
}

impl<I, R, W> Placeholder<I, R, W> {
    /// Creates a placeholder. `name` identifies the parameter in the error message.
    #[must_use]
    pub fn new(name: &'static str) -> Self {
        Self {
            name,
            _types: PhantomData,
        }
    }

    fn used<T>(&self) -> StepResult<T> {
        let message = format!(
            "`{}` is a placeholder but was accessed: bind a real resource to it",
            self.name
        );
        Err(Error::Resource(message).into())
    }
}

impl<I: Data, R: Data, W: Data> MappingMacro for Placeholder<I, R, W> {
    type Index = I;
    type Read = R;
    type Write = W;

    fn read(&mut self, _: &mut Section, _: &I) -> StepResult<R> {
        self.used()
    }

    fn write(&mut self, _: &mut Section, _: &I, _: W) -> StepResult<()> {
        self.used()
    }
}

impl<I: Data, T: Data> PlainVariable for Placeholder<I, T, T> {}
