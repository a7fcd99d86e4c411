//! Conversions between a sequence and a function over `1..n`, which share their items.

use std::sync::{LazyLock, Mutex, PoisonError};

use crate::{Data, Eval, Function, Seq, Set};

/// The length below which a domain is built, so that the checker's threads do not contend for [`INDICES`].
const MIN_SHARED: usize = 64;

/// The domain of the longest sequence so far. Each domain is a prefix of it, so two domains also compare quickly.
static INDICES: LazyLock<Mutex<Set<i64>>> = LazyLock::new(Mutex::default);

/// Returns `function` as a sequence. Fails unless its domain is `1..n`.
pub fn as_sequence<T: Data>(function: &Function<i64, T>) -> Eval<Seq<T>> {
    let keys = function.key_set();
    if keys.iter().next() == Some(&1) && keys.iter().next_back() == Some(&(keys.len() as i64)) {
        return Ok(function.value_list().into_owned().into());
    }
    crate::operators::convert(function)
}

/// Returns `sequence` as a function, in amortized logarithmic time.
#[must_use]
pub fn as_function<T: Data>(sequence: &Seq<T>) -> Function<i64, T> {
    let keys = if sequence.len() < MIN_SHARED {
        crate::operators::seq_domain(sequence)
    } else {
        let mut indices = INDICES.lock().unwrap_or_else(PoisonError::into_inner);
        for index in indices.len()..sequence.len() {
            indices.insert(index as i64 + 1);
        }
        indices.slice(0..sequence.len())
    };
    Function::from_columns(keys, sequence.list().clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conversions_keep_the_value() {
        for length in [0, 1, 500, 64, 501] {
            let sequence: Seq<i64> = (0..length).collect();
            let function = as_function(&sequence);
            assert_eq!(function.to_value(), sequence.to_value());
            assert_eq!(as_sequence(&function), Ok(sequence));
        }
        assert!(as_sequence(&Function::from_iter([(1, true), (3, true)])).is_err());
    }
}
