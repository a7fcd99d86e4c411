//! A resource whose type is erased before it is bound to a parameter.

use std::any::Any;

use crate::base::error::StepResult;
use crate::txn::mapping::{Durability, MappingMacro, PlainVariable};
use crate::txn::section::Section;
use crate::txn::subscription::Subscriber;
use crate::value::{Data, Value};

pub(super) type Boxed<I, R, W> = Box<dyn MappingMacro<Index = I, Read = R, Write = W>>;

/// A boxed resource whose marker trait was checked before its type was erased. It implements every marker trait.
///
/// Binding it to a parameter moves the box, so an access costs one dynamic call, as for any other resource.
pub struct Erased<I, R, W>(Boxed<I, R, W>);

impl<I: Data, R: Data, W: Data> Erased<I, R, W> {
    pub(crate) fn new(resource: impl MappingMacro<Index = I, Read = R, Write = W>) -> Self {
        Self(boxed(resource))
    }

    /// Boxes a resource that is known not to be in a box, with less code than [`new`](Self::new).
    pub(crate) fn wrap(resource: impl MappingMacro<Index = I, Read = R, Write = W>) -> Self {
        Self(Box::new(resource))
    }
}

/// Boxes `resource`, unless it is already in a box.
pub(super) fn boxed<T: MappingMacro>(resource: T) -> Boxed<T::Index, T::Read, T::Write> {
    match cast::<T, Erased<T::Index, T::Read, T::Write>>(resource) {
        Ok(erased) => erased.0,
        Err(resource) => Box::new(resource),
    }
}

/// Returns `value` as a `U` if the two types are the same, and otherwise gives it back.
pub(crate) fn cast<T: 'static, U: 'static>(value: T) -> Result<U, T> {
    let mut slot = Some(value);
    match (&mut slot as &mut dyn Any).downcast_mut::<Option<U>>() {
        Some(same) => Ok(same.take().expect("the slot is full")),
        None => Err(slot.expect("the slot is full")),
    }
}

impl<I: Data, R: Data, W: Data> MappingMacro for Erased<I, R, W> {
    type Index = I;
    type Read = R;
    type Write = W;

    fn read(&mut self, section: &mut Section, index: &I) -> StepResult<R> {
        self.0.read(section, index)
    }

    fn is_pending(&self, subscriber: &mut Subscriber, index: &I) -> bool {
        self.0.is_pending(subscriber, index)
    }

    fn write(&mut self, section: &mut Section, index: &I, value: W) -> StepResult<()> {
        self.0.write(section, index, value)
    }

    fn class(&self) -> Durability {
        self.0.class()
    }

    fn is_variable(&self) -> bool {
        self.0.is_variable()
    }

    fn value(&self) -> Option<Value> {
        self.0.value()
    }
}

impl<I: Data, R: Data, W: Data> PlainVariable for Erased<I, R, W> {}
