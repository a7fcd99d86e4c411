//! Adapters between the types of a default resource and those that were inferred for its parameter.

use std::marker::PhantomData;

use super::Erased;
use crate::base::error::{Error, StepResult};
use crate::txn::binding::erased::cast;
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::txn::subscription::Subscriber;
use crate::value::{Data, Eval, Slot, Value};

/// Erases the type of `resource`. It is wrapped only if its types differ from those of the parameter.
pub(super) fn adapt<I: Data, R: Data, W: Data>(resource: impl MappingMacro) -> Erased<I, R, W> {
    cast(Erased::wrap(resource)).unwrap_or_else(|inner| {
        Erased::wrap(Converted {
            inner,
            types: PhantomData,
        })
    })
}

/// Converts between two representations of a value. An unassigned variable gives the error that its read gives.
pub(super) fn convert<A: Data, B: Data>(value: A) -> Eval<B> {
    cast(value).or_else(|value: A| {
        let value = value.to_value();
        match B::from_value(&value) {
            Err(_) if value == Value::DEFAULT_INIT => Slot::<B>::Uninit.get().cloned(),
            converted => converted,
        }
    })
}

struct Converted<T, I, R, W> {
    inner: T,
    types: PhantomData<(I, R, W)>,
}

impl<T: MappingMacro, I: Data, R: Data, W: Data> MappingMacro for Converted<T, I, R, W> {
    type Index = I;
    type Read = R;
    type Write = W;

    fn read(&mut self, section: &mut Section, index: &I) -> StepResult<R> {
        Ok(convert(
            self.inner.read(section, &convert(index.clone())?)?,
        )?)
    }

    fn is_pending(&self, subscriber: &mut Subscriber, index: &I) -> bool {
        convert(index.clone()).is_ok_and(|index| self.inner.is_pending(subscriber, &index))
    }

    fn write(&mut self, section: &mut Section, index: &I, value: W) -> StepResult<()> {
        self.inner
            .write(section, &convert(index.clone())?, convert(value)?)
    }

    fn class(&self) -> Durability {
        self.inner.class()
    }

    fn is_variable(&self) -> bool {
        self.inner.is_variable()
    }

    fn value(&self) -> Option<Value> {
        self.inner.value()
    }
}

/// A resource without an index that serves every index of a parameter.
pub(super) struct AnyIndex<T, I>(T, PhantomData<I>);

impl<T, I> AnyIndex<T, I> {
    pub(super) fn new(resource: T) -> Self {
        Self(resource, PhantomData)
    }
}

impl<T: MappingMacro<Index = ()>, I: Data> MappingMacro for AnyIndex<T, I> {
    type Index = I;
    type Read = T::Read;
    type Write = T::Write;

    fn read(&mut self, section: &mut Section, _: &I) -> StepResult<T::Read> {
        self.0.read(section, &())
    }

    fn write(&mut self, section: &mut Section, _: &I, value: T::Write) -> StepResult<()> {
        self.0.write(section, &(), value)
    }

    fn class(&self) -> Durability {
        self.0.class()
    }
}

/// The resource of every parameter during a survey, in which no archetype runs.
pub(super) struct Unopened<I, R, W>(PhantomData<(I, R, W)>);

impl<I, R, W> Default for Unopened<I, R, W> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<I: Data, R: Data, W: Data> MappingMacro for Unopened<I, R, W> {
    type Index = I;
    type Read = R;
    type Write = W;

    fn read(&mut self, _: &mut Section, _: &I) -> StepResult<R> {
        Err(Error::Resource("the resource is not open".to_owned()).into())
    }

    fn write(&mut self, _: &mut Section, _: &I, _: W) -> StepResult<()> {
        Err(Error::Resource("the resource is not open".to_owned()).into())
    }
}
