//! Backward compatibility with programs and clusters of earlier releases. The upgrade guide has the details.
//!
//! * [`IdentityAs`] and [`allow_wire_5`] let a node join a cluster that was built with release 0.1.1.
//! * The feature `runtime`, `Driver::durable` and the `builder` of generated archetypes serve programs that were
//!   written against release 0.1.0.

use std::io;

pub use crate::resource::wire5::{allow_wire_5, is_wire_5_allowed};
use crate::wal::Wal;
use crate::{AccessRecorder, Archetype, Driver, Identity, MappingMacro, Stepper};

/// Computation of a cluster identity with a model hash from another release. Generated `Constants` implement this
/// trait.
///
/// Release 0.1.1 computes a different `MODEL_HASH` for the same model. Unmodified nodes of that release accept a node
/// that announces their hash, and the constants are still compared.
///
/// ```
/// # use mpcal_runtime::{compat::IdentityAs, resource::MailboxConfig};
/// /// `MODEL_HASH` in the module that 0.1.1 generated from the same model.
/// const DEPLOYED: u64 = 0xdcd7_5755_e539_5105;
///
/// fn config(constants: &impl IdentityAs) -> MailboxConfig {
///     MailboxConfig { model: constants.identity_as(DEPLOYED), ..MailboxConfig::default() }
/// }
/// ```
pub trait IdentityAs {
    /// Returns what `identity` would return if `MODEL_HASH` were `model_hash`.
    fn identity_as(&self, model_hash: u64) -> Identity;
}

impl<A: Archetype> Driver<A> {
    /// Creates a driver that logs each step of the archetype under `name`, and resumes from the logged state if there
    /// is one.
    ///
    /// # Errors
    /// Fails if the value that the log holds under `name` is not a state of this archetype.
    #[deprecated(note = "use `Node::spawn_durable` or `Stepper::durable`")]
    pub fn durable(archetype: A, wal: &Wal, name: &str) -> io::Result<Self> {
        Stepper::durable(archetype, wal, name).map(Self::of)
    }
}

pub use self::hash::{ModelHash, hash_bits, model_hash};

#[cfg(not(feature = "runtime"))]
mod hash {
    /// The type of `MODEL_HASH`: `u64`, or [`Identity`](crate::Identity) with the feature `runtime`.
    pub type ModelHash = u64;

    #[doc(hidden)]
    pub const fn model_hash(bits: u64) -> ModelHash {
        bits
    }

    #[doc(hidden)]
    pub const fn hash_bits(hash: ModelHash) -> u64 {
        hash
    }
}

/// The definition of `ModelHash` under the feature `runtime`. Programs that enable this feature write
/// `MailboxConfig { model: MODEL_HASH, .. }`, so the hash must have the type of that field, `Identity`.
#[cfg(feature = "runtime")]
mod hash {
    /// The type of `MODEL_HASH`: `u64`, or [`Identity`](crate::Identity) with the feature `runtime`.
    pub type ModelHash = crate::Identity;

    #[doc(hidden)]
    pub const fn model_hash(bits: u64) -> ModelHash {
        ModelHash {
            model: bits,
            constants: 0,
        }
    }

    #[doc(hidden)]
    pub const fn hash_bits(hash: ModelHash) -> u64 {
        hash.model
    }
}

/// Defines the deprecated `builder` of an archetype:
/// `rt::builder!(Server(i64), ServerParameters<Network> { network: Network, limit: i64 } where Network: Inbox);`
///
/// The parentheses hold the type of the identifier, followed by `as` and the stored type if it is converted.
#[doc(hidden)]
#[macro_export]
macro_rules! __builder {
    ($name:ident($id:ty) $($rest:tt)*) => {
        $crate::__builder!($name($id as $id) $($rest)*);
    };
    ($name:ident($id:ty as $stored:ty)) => {
        $crate::__builder!(@define $name($id as $stored) <> {} |this| $name::new(this.id, &this.constants), where);
    };
    ($name:ident($id:ty as $stored:ty), $parameters:ident<$($generic:ident),*> { $($field:ident: $t:ty),* }
        where $($bounds:tt)*) => {
        $crate::__builder!(@define $name($id as $stored) <$($generic),*> { $($field: $t),* } |this| {
            let parameters = $parameters {
                $($field: $crate::compat::required(this.$field, ::std::stringify!($name), ::std::stringify!($field))?),*
            };
            $name::new(this.id, &this.constants, parameters)
        }, where $($bounds)*);
    };
    (@define $name:ident($id:ty as $stored:ty) <$($generic:ident),*> { $($field:ident: $t:ty),* }
        |$this:ident| $build:expr, where $($bounds:tt)*) => {
        // The block and the underscores keep the type from clashing with a name of the model.
        const _: () = {
            /// A builder for an archetype, with one setter method for each parameter.
            #[must_use]
            pub struct __Builder<$($generic),*> {
                id: $stored,
                constants: ::std::sync::Arc<Constants>,
                $($field: ::std::option::Option<$t>,)*
            }

            impl $name {
                /// Starts building the process `id`.
                #[deprecated(note = "call `new` with the archetype's `Parameters` struct")]
                pub fn builder<$($generic),*>(id: $id, constants: &::std::sync::Arc<Constants>) -> __Builder<$($generic),*> {
                    let id = ::std::convert::Into::into(id);
                    __Builder { id, constants: ::std::sync::Arc::clone(constants), $($field: ::std::option::Option::None),* }
                }
            }

            impl<$($generic),*> __Builder<$($generic),*> where $($bounds)* {
                $(
                    /// Sets the archetype parameter that has the same name as this method.
                    pub fn $field(mut self, value: $t) -> Self {
                        self.$field = ::std::option::Option::Some(value);
                        self
                    }
                )*

                /// Returns the archetype, or an error if a parameter is missing or an initial value cannot be
                /// evaluated.
                pub fn build(self) -> $crate::value::Eval<$name> {
                    let $this = self;
                    $build
                }
            }
        };
    };
}

/// Returns the value that a builder was given for a parameter, or `Err` if the parameter was not set.
#[doc(hidden)]
pub fn required<T>(value: Option<T>, archetype: &str, parameter: &str) -> crate::value::Eval<T> {
    let missing = || {
        format!(
            "the parameter `{parameter}` of `{archetype}` is missing: call `.{parameter}(…)` before `.build()`"
        )
    };
    value.ok_or_else(|| crate::value::EvalError(missing()))
}

/// The former name of [`crate::StopHandle`].
#[deprecated(note = "renamed to `StopHandle`")]
pub type Stop = crate::StopHandle;

/// The former name of [`crate::FinalState`].
#[deprecated(note = "renamed to `FinalState`")]
pub type Ended<S> = crate::FinalState<S>;

/// The former name of [`crate::record_accesses`].
#[deprecated(note = "renamed to `record_accesses`")]
pub fn witness<T: MappingMacro, X>(run: impl FnOnce() -> X) -> (X, Vec<AccessRecorder<T>>) {
    crate::record_accesses(run)
}

/// The former name of [`crate::AccessRecorder`].
#[deprecated(note = "renamed to `AccessRecorder`")]
pub type Witnessed<T> = crate::AccessRecorder<T>;

/// The former name of [`crate::CellHeader`].
#[deprecated(note = "renamed to `CellHeader`")]
pub type Core = crate::CellHeader;

#[doc(hidden)]
#[deprecated(note = "renamed to `Durability`")]
pub use crate::Durability as Class;

/// The former name of [`crate::StepResult`].
#[deprecated(note = "renamed to `StepResult`")]
pub type Step<T> = crate::StepResult<T>;
