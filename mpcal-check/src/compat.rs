//! Deprecated names from earlier releases.
//!
//! An enum keeps its former name as a re-export, because a type alias would break `use Enum::Variant`.

use crate::{Failure, Graph, System};

/// The former name of [`crate::ExpansionView`].
#[deprecated(note = "renamed to `ExpansionView`")]
pub type Expanded<'e> = crate::ExpansionView<'e>;

/// The former name of [`crate::Fingerprint`].
#[deprecated(note = "renamed to `Fingerprint`")]
pub type Key = crate::Fingerprint;

/// The former name of [`crate::StateVector`].
#[deprecated(note = "renamed to `StateVector`")]
pub type Row = crate::StateVector;

#[doc(hidden)]
#[deprecated(note = "renamed to `StateStatus`")]
pub use crate::StateStatus as Standing;

#[doc(hidden)]
#[deprecated(note = "renamed to `ComponentValue`")]
pub use crate::ComponentValue as Held;

/// The former name of [`crate::Checkpoint`].
#[deprecated(note = "renamed to `Checkpoint`")]
pub type Keep = crate::Checkpoint;

/// The former name of [`crate::SearchOptions`].
#[deprecated(note = "renamed to `SearchOptions`")]
pub type Search = crate::SearchOptions;

#[doc(hidden)]
#[deprecated(note = "renamed to `Strategy`")]
pub use crate::Strategy as Way;

/// The former name of [`crate::SearchResult`].
#[deprecated(note = "renamed to `SearchResult`")]
pub type Explored = crate::SearchResult;

/// The former name of [`crate::InteractiveStepper`].
#[deprecated(note = "renamed to `InteractiveStepper`")]
pub type ByHand<W> = crate::InteractiveStepper<W>;

impl Graph {
    /// The former name of [`Self::of_cancellable`].
    #[deprecated(note = "renamed to `of_cancellable`")]
    pub fn unless<S: System>(
        system: &S,
        should_stop: impl Fn(u32) -> bool,
    ) -> Result<Option<Self>, Failure> {
        Self::of_cancellable(system, should_stop)
    }
}

#[cfg(feature = "runtime")]
impl<M: mpcal_runtime::Model> crate::Checker<M> {
    /// The former name of [`Self::try_invariant`].
    #[deprecated(note = "renamed to `try_invariant`")]
    #[must_use]
    pub fn evaluated(
        self,
        name: &str,
        holds: impl Fn(&M::Snapshot) -> Result<bool, mpcal_values::EvalError> + Send + Sync + 'static,
    ) -> Self {
        self.try_invariant(name, holds)
    }

    /// The former name of [`Self::max_states`].
    #[deprecated(note = "renamed to `max_states`")]
    #[must_use]
    pub fn most_states(self, states: u64) -> Self {
        self.max_states(states)
    }

    /// The former name of [`Self::max_time`].
    #[deprecated(note = "renamed to `max_time`")]
    #[must_use]
    pub fn most_time(self, time: std::time::Duration) -> Self {
        self.max_time(time)
    }
}

#[cfg(feature = "interpret")]
impl crate::Interpreted {
    /// The former name of [`Self::property_names`].
    #[deprecated(note = "renamed to `property_names`")]
    #[must_use]
    pub fn asked(&self) -> Vec<&str> {
        self.property_names()
    }
}
