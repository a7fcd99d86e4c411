//! Memoization of a recursion that calls itself more than once at each level.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, PoisonError};

use super::recurse;
use crate::Eval;

/// The number of results in one generation. The older of two generations is dropped, so memory stays bounded.
const MAX_RESULTS: usize = 1 << 22;

type Body<'r, A, T> = dyn Fn(&Recursion<'_, A, T>, A) -> Eval<T> + Sync + 'r;

/// A recursive operator with the results of its calls so far.
pub struct Recursion<'r, A, T> {
    operator: &'r str,
    body: &'r Body<'r, A, T>,
    /// The newer and the older generation. The lock is never contended, but a deep recursion changes threads.
    results: Mutex<[BTreeMap<A, T>; 2]>,
}

/// Evaluates `body` for `arguments`. The results of its recursive calls are kept until it returns.
pub fn memoized<A: Clone + Ord + Send + Sync, T: Clone + Send>(
    operator: &str,
    arguments: A,
    body: impl Fn(&Recursion<'_, A, T>, A) -> Eval<T> + Sync,
) -> Eval<T> {
    let recursion = Recursion {
        operator,
        body: &body,
        results: Mutex::default(),
    };
    recurse(operator, || body(&recursion, arguments))
}

impl<A: Clone + Ord + Send + Sync, T: Clone + Send> Recursion<'_, A, T> {
    /// Returns the operator's value for `arguments`.
    pub fn call(&self, arguments: A) -> Eval<T> {
        let lock = || self.results.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = lock().iter().find_map(|results| results.get(&arguments)) {
            return Ok(known.clone());
        }

        let result = recurse(self.operator, || (self.body)(self, arguments.clone()))?;

        let mut results = lock();
        let [newer, older] = &mut *results;
        if newer.len() >= MAX_RESULTS {
            *older = std::mem::take(newer);
        }
        newer.insert(arguments, result.clone());
        Ok(result)
    }
}

impl<A, T> fmt::Debug for Recursion<'_, A, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Recursion").field(&self.operator).finish()
    }
}
