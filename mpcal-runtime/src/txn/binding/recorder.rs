//! Recording of the accesses to a resource, for tests.
//!
//! A refinement test uses this module to intercept resources while they are bound to parameters. The test can then use
//! the model's environment directly, and see which reads and writes each process attempts.

use std::any::Any;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;

use super::erased::{self, Boxed};
use crate::base::error::StepResult;
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::Value;

thread_local! {
    /// The recorders that the running call of `record_accesses` has created on this thread, or `None` outside such a
    /// call. The box holds a `Vec<AccessRecorder<T>>`.
    static RECORDERS: RefCell<Option<Box<dyn Recorders>>> = const { RefCell::new(None) };
}

/// Calls `run`, and intercepts every resource of type `T` that `run` binds to a parameter. Each such resource is
/// wrapped in an [`AccessRecorder`].
///
/// Returns the result of `run` and the recorders. Only bindings on the calling thread are intercepted.
///
/// # Examples
///
/// ```
/// # use mpcal_runtime::{record_accesses, resource::Shared, Resource};
/// let bind = || (Resource::new(Shared::new(1)), Resource::new(Shared::new(true)));
/// let (_, recorders) = record_accesses::<Shared<i64>, _>(bind);
/// assert_eq!(recorders.len(), 1);
/// ```
pub fn record_accesses<T: MappingMacro, X>(run: impl FnOnce() -> X) -> (X, Vec<AccessRecorder<T>>) {
    RECORDERS.set(Some(Box::new(Vec::<AccessRecorder<T>>::new())));
    let result = run();
    let recorders = RECORDERS
        .take()
        .and_then(|recorders| (recorders as Box<dyn Any>).downcast().ok());
    (
        result,
        recorders.map_or_else(Vec::new, |recorders| *recorders),
    )
}

/// Boxes a resource so that it can be bound to an archetype's parameter. If [`record_accesses`] is intercepting
/// resources of type `T`, first wraps the resource so that its reads and writes are recorded.
pub(super) fn boxed<T: MappingMacro>(resource: T) -> Boxed<T::Index, T::Read, T::Write> {
    let mut resource = Some(resource);
    let mut recorder = None;
    intercept(&mut resource, &mut recorder);

    match resource {
        Some(resource) => erased::boxed(resource),
        None => recorder.expect("a recorder has taken the resource"),
    }
}

fn intercept(resource: &mut dyn Any, recorder: &mut dyn Any) {
    RECORDERS.with_borrow_mut(|recorders| {
        if let Some(recorders) = recorders {
            recorders.intercept(resource, recorder);
        }
    });
}

/// The recorders of one type of resource. Behind this trait, a recorder is compiled only for the
/// types that a test records, and not for every type that a model binds.
trait Recorders: Any {
    /// Takes `resource` if it is an `Option` of the recorded type, and puts its boxed recorder into
    /// the `Option` behind `recorder`.
    fn intercept(&mut self, resource: &mut dyn Any, recorder: &mut dyn Any);
}

impl<T: MappingMacro> Recorders for Vec<AccessRecorder<T>> {
    fn intercept(&mut self, resource: &mut dyn Any, recorder: &mut dyn Any) {
        let Some(resource) = resource.downcast_mut().and_then(Option::<T>::take) else {
            return;
        };
        let slot: &mut Option<Boxed<T::Index, T::Read, T::Write>> = recorder
            .downcast_mut()
            .expect("both slots are for the same resource");

        let recorder = AccessRecorder::new(resource);
        self.push(recorder.clone());
        *slot = Some(Box::new(recorder));
    }
}

/// A read or a write of a resource.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access<I, W> {
    /// A read at the given index.
    Read(I),
    /// A write at the given index, with the written value.
    Write(I, W),
}

/// An access to a resource of type `T`, paired with the identifier of the process that attempted it.
type Use<T> = (
    Value,
    Access<<T as MappingMacro>::Index, <T as MappingMacro>::Write>,
);

/// A resource wrapper that records every attempted read and write, including those that block or abort.
///
/// Clones share the resource and the recorded accesses.
pub struct AccessRecorder<T: MappingMacro> {
    resource: Arc<Mutex<T>>,
    uses: Arc<Mutex<BTreeSet<Use<T>>>>,
}

impl<T: MappingMacro> Clone for AccessRecorder<T> {
    fn clone(&self) -> Self {
        Self {
            resource: self.resource.clone(),
            uses: self.uses.clone(),
        }
    }
}

impl<T: MappingMacro> AccessRecorder<T> {
    /// Wraps `resource`, with no accesses recorded yet.
    pub fn new(resource: T) -> Self {
        Self {
            resource: Arc::new(Mutex::new(resource)),
            uses: Arc::default(),
        }
    }

    /// Returns the distinct accesses recorded so far, each with the identifier of the process that attempted it.
    #[must_use]
    pub fn uses(&self) -> BTreeSet<Use<T>> {
        self.uses.lock().clone()
    }
}

impl<T: MappingMacro> MappingMacro for AccessRecorder<T> {
    type Index = T::Index;
    type Read = T::Read;
    type Write = T::Write;

    fn read(&mut self, section: &mut Section, index: &T::Index) -> StepResult<T::Read> {
        self.uses
            .lock()
            .insert((section.process().clone(), Access::Read(index.clone())));
        self.resource.lock().read(section, index)
    }

    fn write(
        &mut self,
        section: &mut Section,
        index: &T::Index,
        value: T::Write,
    ) -> StepResult<()> {
        self.uses.lock().insert((
            section.process().clone(),
            Access::Write(index.clone(), value.clone()),
        ));
        self.resource.lock().write(section, index, value)
    }

    fn class(&self) -> Durability {
        self.resource.lock().class()
    }

    fn is_variable(&self) -> bool {
        self.resource.lock().is_variable()
    }

    fn value(&self) -> Option<Value> {
        self.resource.lock().value()
    }
}
