//! [`WithWriteType`], which fits a resource that ignores or refuses writes to the write type of a parameter.

use std::marker::PhantomData;

use crate::base::error::StepResult;
use crate::resource::{Dummy, MailboxLengths};
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::value::Data;

/// The resource `R`, for a parameter whose writes have the type `W`.
///
/// A mapping macro whose write yields `$value` has the type of its variable there, even if no process writes. Created by
/// [`Dummy::with_write_type`] and [`MailboxLengths::with_write_type`].
#[derive(Debug)]
pub struct WithWriteType<R, W>(R, PhantomData<fn(W)>);

impl<R, W> WithWriteType<R, W> {
    pub(crate) fn new(resource: R) -> Self {
        Self(resource, PhantomData)
    }
}

impl<R: Clone, W> Clone for WithWriteType<R, W> {
    fn clone(&self) -> Self {
        Self::new(self.0.clone())
    }
}

impl<I: Data, T: Data, W: Data> MappingMacro for WithWriteType<Dummy<I, T>, W> {
    type Index = I;
    type Read = T;
    type Write = W;

    fn read(&mut self, section: &mut Section, index: &I) -> StepResult<T> {
        self.0.read(section, index)
    }

    fn write(&mut self, _: &mut Section, _: &I, _: W) -> StepResult<()> {
        Ok(())
    }
}

impl<K: Data, M: Data, W: Data> MappingMacro for WithWriteType<MailboxLengths<K, M>, W> {
    type Index = K;
    type Read = i64;
    type Write = W;

    fn read(&mut self, section: &mut Section, index: &K) -> StepResult<i64> {
        self.0.read(section, index)
    }

    fn write(&mut self, section: &mut Section, index: &K, _: W) -> StepResult<()> {
        // The write fails, whatever its value.
        self.0.write(section, index, 0)
    }
}
