//! Binding of resources to the `ref` parameters of an archetype.
//!
//! The input is an implementation of [`MappingMacro`]. The output is a [`Resource`], the type-erased form that a
//! generated archetype stores.

pub(crate) mod erased;
mod recorder;

use std::any::TypeId;

pub use self::recorder::{Access, AccessRecorder, record_accesses};
use crate::base::error::{Abort, StepResult};
use crate::txn::explanation::{Explanation, Obstacle};
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::txn::subscription::Subscriber;
use crate::value::{Data, Value, inspected};

/// A resource that can be bound to a `ref` parameter with index type `I`, read type `R` and write type `W`.
pub trait Bound<I: Data, R: Data, W: Data = R>: Binding<Resource = Resource<I, R, W>> {}

impl<I: Data, R: Data, W: Data, T: Binding<Resource = Resource<I, R, W>>> Bound<I, R, W> for T {}

/// Converts a resource implementation (a [`MappingMacro`]) into the type-erased [`Resource`] that an archetype stores
/// for a `ref` parameter.
///
/// `MappingMacro` has separate associated types for the index, the value read and the value written. This trait
/// combines them into one, so passing the wrong kind of resource causes one compiler error instead of three.
pub trait Binding: MappingMacro {
    /// The type-erased resource that an archetype stores.
    type Resource;

    /// Converts `self` into the resource for the archetype parameter named `parameter`.
    fn bind(self, parameter: &'static str) -> Self::Resource;
}

impl<T: MappingMacro> Binding for T {
    type Resource = Resource<T::Index, T::Read, T::Write>;

    fn bind(self, parameter: &'static str) -> Self::Resource {
        Resource {
            parameter,
            is_mapped: false,
            is_variable: self.is_variable(),
            bound: recorder::boxed(self),
        }
    }
}

/// A type-erased resource that is bound to one `ref` parameter of an archetype.
pub struct Resource<I: Data, R: Data, W: Data = R> {
    parameter: &'static str,
    /// `true` if the model gives the parameter a mapping macro.
    is_mapped: bool,
    is_variable: bool,
    bound: Box<dyn MappingMacro<Index = I, Read = R, Write = W>>,
}

impl<I: Data, R: Data, W: Data> Resource<I, R, W> {
    /// Wraps a resource without giving it a parameter name.
    pub fn new(bound: impl Bound<I, R, W>) -> Self {
        Self::of("", bound)
    }

    /// Wraps a resource for the parameter named `parameter`. The step log records accesses under that name.
    pub fn of(parameter: &'static str, bound: impl Bound<I, R, W>) -> Self {
        bound.bind(parameter)
    }

    /// Wraps a resource like [`of`](Self::of), for a parameter to which the model gives a mapping macro.
    ///
    /// The step log has every value that is read or written, even if the resource is a
    /// [variable](MappingMacro::is_variable), because trace validation passes those values to the macro.
    pub fn mapped(parameter: &'static str, bound: impl Bound<I, R, W>) -> Self {
        Self {
            is_mapped: true,
            ..bound.bind(parameter)
        }
    }

    /// Returns the parameter's name and the resource's committed [value](MappingMacro::value).
    #[must_use]
    pub fn inspect(&self) -> (&'static str, Option<Value>) {
        (self.parameter, self.bound.value())
    }

    /// Reads the resource at `index`, then checks that all the critical section's reads so far form a consistent
    /// snapshot.
    ///
    /// # Errors
    /// Returns the errors of [`MappingMacro::read`], or [`Abort::Conflict`] if a concurrent commit has invalidated a
    /// read.
    pub fn read(&mut self, section: &mut Section, index: &I) -> StepResult<R> {
        section.stuttering.count_access(self.is_variable);
        let value = self.bound.read(section, index);
        section.check_consistent()?;
        if let (Err(Abort::Retry), Some(recorder)) = (&value, section.recorder()) {
            recorder.blocked_read::<I, R>(self.parameter, index);
        }
        if let Some(explanation) = &mut section.explanation {
            self.explain_read(explanation, index, value.as_ref().ok());
        }
        let value = value?;
        if let Some(recorder) = section.recorder() {
            recorder.access(
                self.parameter,
                false,
                index,
                &value,
                !self.is_mapped && self.is_variable,
            );
        }
        if section.observed.is_some() {
            self.observe(section, false, index, &value);
        }
        Ok(value)
    }

    /// Calls [`MappingMacro::is_pending`].
    #[doc(hidden)]
    pub fn is_pending(&self, subscriber: &mut Subscriber, index: &I) -> bool {
        self.bound.is_pending(subscriber, index)
    }

    /// Writes `value` to the resource at `index`.
    ///
    /// # Errors
    /// Returns the errors of [`MappingMacro::write`].
    pub fn write(&mut self, section: &mut Section, index: &I, value: W) -> StepResult<()> {
        if let Some(recorder) = section.recorder() {
            recorder.access(
                self.parameter,
                true,
                index,
                &value,
                !self.is_mapped && self.is_variable,
            );
        }
        if section.observed.is_some() {
            self.observe(section, true, index, &value);
        }

        section.stuttering.count_access(self.is_variable);
        self.bound
            .write(section, index, value)
            .inspect_err(|_| section.blame(|| Obstacle::Write(self.name(index))))
    }

    /// Adds a read to `explanation`. `value` is `None` if the read is blocked.
    #[cold]
    fn explain_read(&self, explanation: &mut Explanation, index: &I, value: Option<&R>) {
        match value {
            Some(value) => explanation.add_read(self.name(index), &|| inspected(value)),
            None => explanation.current.obstacle = Obstacle::Read(self.name(index)),
        }
    }

    /// Returns the parameter with its index, such as `net[1]`.
    #[cold]
    fn name(&self, index: &I) -> String {
        if TypeId::of::<I>() == TypeId::of::<()>() {
            return self.parameter.to_owned();
        }
        format!("{}[{}]", self.parameter, crate::value::abridged(index))
    }

    /// Adds an access to those that the host observes.
    #[cold]
    fn observe(&self, section: &mut Section, is_write: bool, index: &I, value: &impl Data) {
        if let Some(accesses) = section.observed.as_mut().filter(|_| !self.is_variable) {
            let parameter = self.parameter.into();
            let index = index.to_value();
            let value = Some(value.to_value());
            accesses.push(mpcal_values::steps::Access {
                parameter,
                is_write,
                index,
                value,
            });
        }
    }
}
