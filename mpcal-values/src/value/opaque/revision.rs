//! The *revision* of a decoded opaque value, which gives it the encoding that an equal new value has. This is not public API.
//!
//! A typed value is revised whenever it is decoded. The scopes of this module let a node revise the elements inside dynamic
//! values too, and let its log replay deltas with the encodings for which they were written.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::sync::Arc;
use std::thread::LocalKey;

use bytes::Bytes;

use super::name::Parts;
use super::renaming::SetDescription;
use crate::{Function, Str, Value};

/// The new encoding of a value, `None` if it keeps its encoding, or the reason why it cannot be read without loss.
pub type Revision = Result<Option<Bytes>, String>;

thread_local! {
    static SETS: RefCell<Option<Arc<[SetDescription]>>> = const { RefCell::new(None) };
    static DEFERRED: RefCell<Option<Revisions>> = const { RefCell::new(None) };
    static HAS_REVISED: Cell<bool> = const { Cell::new(false) };
    static REFUSAL: Cell<Option<String>> = const { Cell::new(None) };
}

type Slot<T> = LocalKey<RefCell<Option<T>>>;

/// Runs `work` with `value` in `slot`, and returns the slot's final value. Restores the slot even after a panic.
fn scoped<T: 'static, R>(
    slot: &'static Slot<T>,
    value: T,
    work: impl FnOnce() -> R,
) -> (R, Option<T>) {
    struct Restore<T: 'static>(&'static Slot<T>, Option<T>);
    impl<T> Drop for Restore<T> {
        fn drop(&mut self) {
            self.0.set(self.1.take());
        }
    }

    let _restore = Restore(slot, slot.replace(Some(value)));
    (work(), slot.take())
}

/// Runs `decode`, during which the elements of `sets` are also revised inside dynamic values.
pub fn with_sets<R>(sets: &Arc<[SetDescription]>, decode: impl FnOnce() -> R) -> R {
    // A refusal that an earlier caller has ignored must not be blamed for a failure of this decoding.
    REFUSAL.set(None);
    if sets.is_empty() {
        return decode();
    }
    scoped(&SETS, Arc::clone(sets), decode).0
}

/// Runs `decode`, during which values keep their encodings. Returns the revisions that they need.
pub fn deferring<R>(decode: impl FnOnce() -> R) -> (R, Revisions) {
    let (result, revisions) = scoped(&DEFERRED, Revisions::default(), decode);
    (result, revisions.unwrap_or_default())
}

/// Runs `decode`. Also returns `true` if one of its values has needed a revision.
pub fn observing<R>(decode: impl FnOnce() -> R) -> (R, bool) {
    HAS_REVISED.set(false);
    REFUSAL.set(None);
    (decode(), HAS_REVISED.get())
}

/// Returns the reason for this thread's latest failed revision, once. A binary format discards the text of an error.
#[must_use]
pub fn take_refusal() -> Option<String> {
    REFUSAL.take()
}

/// Fails if a revision may have made a function's decoded key equal to an earlier one. `has_other_value` returns `true` if
/// the function already maps that key to another value.
#[inline]
pub(crate) fn check_key(has_other_value: impl FnOnce() -> bool) -> Result<(), &'static str> {
    const MERGED: &str = "two opaque keys of a function are equal now, and one of their values would be lost: merge \
                          them with a migration on the node that stores the function";

    if HAS_REVISED.get() && has_other_value() {
        REFUSAL.set(Some(MERGED.to_owned()));
        return Err(MERGED);
    }
    Ok(())
}

/// Returns `revision` if it is to be applied to `stored` at once, and otherwise records it.
pub(super) fn admit(stored: &Parts<'_, &[u8]>, revision: Revision) -> Revision {
    let is_kept = matches!(revision, Ok(None));
    if !is_kept {
        HAS_REVISED.set(true);
    }

    DEFERRED.with_borrow_mut(|deferred| {
        let Some(Revisions(names)) = deferred else {
            return revision.inspect_err(|reason| REFUSAL.set(Some(reason.clone())));
        };

        if let Some(revision) = revision.transpose() {
            let name_of = |payload: Bytes| {
                let (set, format) = (stored.set, stored.format);
                Parts {
                    set,
                    format,
                    payload,
                }
                .name()
            };
            names.insert(stored.name(), revision.map(name_of));
        } else if !names.is_empty() {
            // A migration decodes the same bytes as two types, and the later one is the program's.
            names.remove(&stored.name());
        }
        Ok(None)
    })
}

/// Returns the revision of an element of a dynamic value.
pub(super) fn of_dynamic(stored: &Parts<'_, &[u8]>) -> Revision {
    let set = SETS.with_borrow(|sets| {
        let mut sets = sets.as_ref()?.iter();
        sets.find(|set| set.name == stored.set).copied()
    });
    set.map_or(Ok(None), |set| {
        admit(stored, (set.revise)(stored.format, stored.payload))
    })
}

/// The new name of each value whose revision was deferred, or the reason why it has none.
#[derive(Default)]
pub struct Revisions(HashMap<Str, Result<Str, String>>);

impl Revisions {
    /// Returns `true` if all values are current.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Revises the opaque values inside `value`.
    ///
    /// Equal elements of a set merge. Release 0.1.5 stored a key with a hash table in several orders. If such keys have
    /// different values, one of them is revised and the others keep their encodings, so that no entry is lost.
    ///
    /// # Errors
    /// Fails if one of the values cannot be read without loss, or if another edit makes two such keys equal.
    pub fn apply(&self, value: &Value) -> Result<Value, String> {
        let apply = |part: &Value| self.apply(part);
        Ok(match value {
            Value::Bool(_) | Value::Int(_) | Value::Str(_) => value.clone(),
            Value::Model(name) => match self.0.get(name) {
                Some(revised) => Value::Model(revised.clone()?),
                None => value.clone(),
            },
            Value::Set(set) => Value::Set(set.iter().map(apply).collect::<Result<_, _>>()?),
            Value::Seq(items) => Value::Seq(items.iter().map(apply).collect::<Result<_, _>>()?),
            Value::Function(function) => Value::function(self.apply_to_function(function)?),
        })
    }

    fn apply_to_function(
        &self,
        function: &Function<Value, Value>,
    ) -> Result<Function<Value, Value>, String> {
        let mut revised = Function::new();
        let mut moved = Vec::new();
        for (key, value) in function.iter() {
            let new_key = self.apply(&key)?;
            let value = self.apply(value)?;
            if new_key == key {
                revised.insert(new_key, value);
            } else {
                moved.push((key, new_key, value));
            }
        }

        let is_edited = moved.iter().any(|(key, ..)| !self.only_reorders(key));
        for (key, new_key, value) in moved {
            let is_taken = revised.get(&new_key).is_some_and(|other| *other != value);
            if is_taken && is_edited {
                return Err(
                    "two opaque keys of a function are equal after the edit of their type, and have different values: \
                     merge their entries with a migration"
                        .to_owned(),
                );
            }
            revised.insert(if is_taken { key } else { new_key }, value);
        }
        Ok(revised)
    }

    /// Returns `true` if each revision inside `value` is a permutation of the stored encoding.
    fn only_reorders(&self, value: &Value) -> bool {
        let sorted = |name: &Str| {
            let mut bytes = name.as_str().as_bytes().to_vec();
            bytes.sort_unstable();
            bytes
        };

        let mut is_permutation = true;
        super::for_each(value, &mut |_, element| {
            if let Value::Model(name) = element
                && let Some(Ok(revised)) = self.0.get(name)
            {
                is_permutation &= sorted(name) == sorted(revised);
            }
        });
        is_permutation
    }
}
