//! The resource for the mapping macro `Crash`.

use std::marker::PhantomData;

use crate::base::error::StepResult;
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::value::Data;

/// A resource that never triggers the model's crash step, because real crashes come from outside the program.
///
/// A read returns `FALSE` at every index, and a write does nothing.
#[derive(Clone, Debug)]
pub struct NoCrash<I = ()>(PhantomData<fn(I)>);

impl<I> NoCrash<I> {
    /// Creates the resource.
    #[must_use]
    pub fn new() -> Self {
        Self(PhantomData)
    }
}

impl<I> Default for NoCrash<I> {
    fn default() -> Self {
        Self::new()
    }
}

impl<I: Data> MappingMacro for NoCrash<I> {
    type Index = I;
    type Read = bool;
    type Write = bool;

    fn read(&mut self, _: &mut Section, _: &I) -> StepResult<bool> {
        Ok(false)
    }

    fn write(&mut self, _: &mut Section, _: &I, _: bool) -> StepResult<()> {
        Ok(())
    }
}
