//! The cache in which a process keeps a set that depends only on the model's constants.

use std::sync::{Arc, OnceLock};

use mpcal_values::Eval;

/// The value of an operator of the constants `C`, which is computed on first use.
pub struct Memo<C, T> {
    constants: Arc<C>,
    operator: fn(&C) -> T,
    value: OnceLock<T>,
}

impl<C, T> Memo<C, T> {
    /// Creates a cache for `operator` without evaluating it.
    pub fn new(constants: &Arc<C>, operator: fn(&C) -> T) -> Self {
        Self {
            constants: constants.clone(),
            operator,
            value: OnceLock::new(),
        }
    }

    /// Returns the operator's value.
    pub fn get(&self) -> &T {
        self.value.get_or_init(|| (self.operator)(&self.constants))
    }
}

impl<C, T> Memo<C, Eval<T>> {
    /// Returns the value of an operator that can fail.
    ///
    /// # Errors
    /// Returns the operator's error, at every call.
    pub fn try_get(&self) -> Eval<&T> {
        self.get().as_ref().map_err(Clone::clone)
    }
}
