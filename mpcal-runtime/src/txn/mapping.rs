//! The [`MappingMacro`] trait, which every resource implements, and its related types.

use crate::base::error::StepResult;
use crate::txn::section::Section;
use crate::txn::subscription::Subscriber;
use crate::value::{Data, Value};

/// The behaviour of a resource's state when the process crashes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// The state is lost in a crash.
    Volatile,
    /// The state survives a crash, because its commits are recorded in the node's write-ahead log.
    Durable,
    /// The resource has effects outside the node. Such an effect cannot be undone, so it must wait until all the state
    /// that it depends on is on disk.
    External,
}

/// A resource: the executable counterpart of a mapping macro, which is bound to a `ref` parameter of an archetype.
///
/// # Requirements
///
/// * `read` and `write` must not block. They return [`Retry`](crate::Abort::Retry) if the resource is not ready.
/// * They must change only the state that they stage in cells with [`Section::stage`].
/// * Before returning `Retry`, they must stage every cell whose change could make the resource ready. The archetype
///   sleeps until one of those cells changes.
/// * A read must see the writes that the same critical section has already staged.
///
/// [`conformance::check`](crate::conformance::check) tests an implementation against these requirements.
///
/// # Examples
///
/// A gauge that another thread can read at any time:
///
/// ```
/// use std::sync::atomic::{AtomicI64, Ordering};
/// use std::sync::Arc;
/// use mpcal_runtime::conformance::{check, Behaviour, Subject};
/// use mpcal_runtime::{Cell, CellHeader, MappingMacro, Section, StepResult};
///
/// struct GaugeCell { header: Arc<CellHeader>, value: AtomicI64 }
///
/// impl Cell for GaugeCell {
///     type Staged = Option<i64>; // the section's uncommitted write
///
///     fn core(&self) -> &Arc<CellHeader> { &self.header }
///
///     fn commit(&self, staged: &mut Option<i64>) {
///         if let Some(value) = staged.take() {
///             self.value.store(value, Ordering::Release);
///             self.header.changed(); // wakes blocked archetypes
///         }
///     }
/// }
///
/// #[derive(Clone)]
/// struct Gauge(Arc<GaugeCell>);
///
/// impl MappingMacro for Gauge {
///     type Index = ();
///     type Read = i64;
///     type Write = i64;
///
///     fn read(&mut self, section: &mut Section, (): &()) -> StepResult<i64> {
///         let staged = *section.stage(&self.0);
///         Ok(staged.unwrap_or_else(|| self.0.value.load(Ordering::Acquire)))
///     }
///
///     fn write(&mut self, section: &mut Section, (): &(), value: i64) -> StepResult<()> {
///         *section.stage(&self.0) = Some(value);
///         Ok(())
///     }
/// }
///
/// let make = || {
///     let gauge = Gauge(Arc::new(GaugeCell { header: CellHeader::new(), value: AtomicI64::new(0) }));
///     (gauge.clone(), gauge)
/// };
/// check(&Subject { name: "Gauge", make, index: (), values: [1, 2], behaviour: Behaviour::Variable }).unwrap();
/// ```
pub trait MappingMacro: Send + 'static {
    /// The index type: `()` for a parameter without `[_]`, and a tuple for a parameter with several indices.
    type Index: Data;
    /// The type of the values that a read returns.
    type Read: Data;
    /// The type of the values that a write accepts.
    type Write: Data;

    /// Reads the resource at `index`.
    ///
    /// # Errors
    /// Returns `Abort::Retry` if the resource is not ready, and `Abort::Fatal` if the resource has failed.
    fn read(&mut self, section: &mut Section, index: &Self::Index) -> StepResult<Self::Read>;

    /// Stages a write of `value` to the resource at `index`.
    ///
    /// # Errors
    /// Returns `Abort::Retry` if the resource is not ready, and `Abort::Fatal` if the resource has failed.
    fn write(
        &mut self,
        section: &mut Section,
        index: &Self::Index,
        value: Self::Write,
    ) -> StepResult<()>;

    /// Returns `true` if the timer at `index` has not fired, or the call at `index` has no result. The resource must
    /// then wake `subscriber` once that changes. `false` is always correct.
    #[doc(hidden)]
    fn is_pending(&self, _subscriber: &mut Subscriber, _index: &Self::Index) -> bool {
        false
    }

    /// Returns the resource's behaviour in a crash. The default is [`Durability::Volatile`].
    fn class(&self) -> Durability {
        Durability::Volatile
    }

    /// Returns `true` if the resource behaves like a single plain variable: every read returns the last value written.
    ///
    /// The step log, which records executions for trace validation, omits large values of such a resource, unless
    /// the model gives it a mapping macro. Trace validation can recompute those values from the model.
    fn is_variable(&self) -> bool {
        false
    }

    /// Returns the committed value of the model variable that the resource implements, or `None` if the resource does
    /// not store that value.
    ///
    /// An indexed resource returns a function over the indices that it holds. The simulator evaluates the model's
    /// invariants on these values.
    ///
    /// A status with variables also calls this method, on the process's task. During that call, the runtime's own resources
    /// return excerpts of their collections, which a wrapper must pass on unchanged.
    fn value(&self) -> Option<Value> {
        None
    }
}

/// A marker trait for resources whose reads return the last value written.
///
/// A parameter that the model declares without a mapping macro requires such a resource.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not marked as a plain variable",
    label = "the model gives this parameter no mapping macro",
    note = "if its reads return the last value written, add `impl PlainVariable for …`"
)]
pub trait PlainVariable: MappingMacro {}
