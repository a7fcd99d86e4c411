//! The generated wiring of a model, without the model's types.

use std::any::Any;
use std::sync::Arc;

#[cfg(feature = "deploy")]
use super::cluster::file::{GivenConstants, PrintedConstants};
use super::error::{Error, Result};
use super::membership::ConstantTable;
use super::wiring::{ConstantSource, NodeWiring, SetDescription, Wiring};
use crate::base::identity::Identity;
use crate::value::{Data, Eval, EvalError};

/// The constants of a model, whose type is erased.
pub(super) type AnyConstants = Arc<dyn Any + Send + Sync>;

/// The items of a [`Wiring`].
#[derive(Clone, Copy)]
pub(super) struct AnyModel {
    pub(super) name: &'static str,
    pub(super) opaque_sets: &'static [SetDescription],
    pub(super) checked: fn() -> Option<AnyConstants>,
    pub(super) constants: fn(Source<'_, '_>, Option<&AnyConstants>) -> Result<AnyConstants>,
    pub(super) derive_checker_only: fn(&AnyConstants) -> Eval<AnyConstants>,
    pub(super) identify: fn(&AnyConstants) -> Eval<Identity>,
    pub(super) wire: fn(&AnyConstants, &mut NodeWiring<'_>) -> Result<()>,
}

impl AnyModel {
    pub(super) fn of<M: Wiring>() -> Self {
        Self {
            name: M::NAME,
            opaque_sets: M::OPAQUE_SETS,
            checked: || Some(Arc::new(M::checked()?)),
            constants: |mut source, base| {
                let base = base.map(typed::<M::Constants>);
                Ok(Arc::new(M::constants(&mut source, base.as_deref())?))
            },
            derive_checker_only: |constants| {
                let mut constants = M::Constants::clone(&typed(constants));
                M::derive_checker_only(&mut constants)?;
                Ok(Arc::new(constants))
            },
            identify: |constants| M::identify(&typed(constants)),
            wire: |constants, node| M::wire(&typed(constants), node),
        }
    }
}

/// Restores the type of `constants`.
pub(super) fn typed<C: Any + Send + Sync>(constants: &AnyConstants) -> Arc<C> {
    let constants = constants.clone().downcast();
    constants.expect("a deployment has the constants of its model")
}

/// The runtime's [`ConstantSource`]. That trait has generic methods, so it cannot be a trait object.
pub(super) enum Source<'s, 'f> {
    /// A source that gives no constant a value of its own.
    Defaults,
    Table(&'s mut ConstantTable<'f>),
    #[cfg(feature = "deploy")]
    Given(&'s mut GivenConstants<'f>),
    #[cfg(feature = "deploy")]
    Printed(&'s mut PrintedConstants),
}

impl Source<'_, '_> {
    /// Returns `true` if the source has a value of its own for the constant `name`.
    fn has(&self, name: &str) -> bool {
        match self {
            Self::Defaults => false,
            Self::Table(table) => table.has(name),
            #[cfg(feature = "deploy")]
            Self::Given(given) => given.has(name),
            #[cfg(feature = "deploy")]
            Self::Printed(_) => false,
        }
    }
}

impl ConstantSource for Source<'_, '_> {
    fn value<T: Data>(&mut self, name: &'static str, base: Option<&T>) -> Result<T> {
        match self {
            Self::Defaults => base.cloned().ok_or_else(|| unassigned(name)),
            Self::Table(table) => table.value(name, base),
            #[cfg(feature = "deploy")]
            Self::Given(given) => given.value(name, base),
            #[cfg(feature = "deploy")]
            Self::Printed(printed) => Ok(printed.value(name, base, None)),
        }
    }

    fn derived<T: Data>(
        &mut self,
        name: &'static str,
        base: Option<&T>,
        default: impl FnOnce() -> Eval<T>,
    ) -> Result<T> {
        #[cfg(feature = "deploy")]
        if let Self::Printed(printed) = self {
            return Ok(printed.value(name, base, default().ok()));
        }
        if base.is_some() || self.has(name) {
            return self.value(name, base);
        }

        let value = default().map_err(|cause| underivable(name, &cause))?;
        self.value(name, Some(&value))
    }
}

fn underivable(name: &str, cause: &EvalError) -> Error {
    let help = "change the constants that it depends on, or give it a value in a cluster file";
    Error::new(format!(
        "cannot evaluate the operator that replaces `{name}` in the model's `.cfg` file: {cause}; {help}"
    ))
}

fn unassigned(name: &str) -> Error {
    let help = "give every constant one in the model's `.cfg` file, in a cluster file or with `.constants(…)`";
    Error::new(format!("the constant `{name}` has no value: {help}"))
}
