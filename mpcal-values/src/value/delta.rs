//! Nested deltas, which describe a change at any depth of a value. This module is not public API.
//!
//! A nested delta is a path to a changed part, followed by a flat [change](super::changes) of that part. The path counts
//! fields and variants as the value's [`Schema`](crate::Schema) does, so a reader needs either the writer's type or its
//! schema. A type without a schema must keep to flat changes.

mod alignment;
pub(crate) mod collections;
pub(crate) mod dynamic;

use std::ops::Range;

use super::changes::{Change, Changes, Parts};
use crate::Data;

/// A receiver of nested deltas. Each delta applies to the result of the previous one.
pub trait DeltaSink: Changes {
    /// Directs the deltas of `write` at a field, an item or the current variant. `index` counts from 0.
    fn within(&mut self, index: usize, write: impl FnOnce(&mut Self));

    /// Writes the change, if any, of a field, an item or the current variant.
    fn part<T: Data>(&mut self, index: usize, value: &T, earlier: &T);

    /// Writes the change of a function's value at `key`.
    fn value_at<K: Data, V: Data>(&mut self, key: &K, value: &V, earlier: &V);

    /// Returns `true` if the successor of a set's element should be written with [`element`](Self::element).
    fn edits_element<T: Data>(&self, earlier: &T) -> bool;

    /// Replaces a set's element, which has the 0-based `position` in ascending order.
    fn element<T: Data>(&mut self, position: usize, value: &T, earlier: &T);

    /// Replaces a sequence by the concatenation of some of its ranges.
    fn ranges(&mut self, ranges: &[Range<usize>]);

    /// Starts an insertion into a sequence. The items follow as calls of [`Changes::item`].
    fn insertion(&mut self, position: usize);
}

/// One delta, whose operands are still encoded.
pub enum Delta<S> {
    /// A change that [`Data::take_in`] applies.
    Flat(Change<S>),
    /// The index of a field, an item or the current variant, and its deltas.
    Part(usize, S),
    /// A function's key, and the deltas of its value.
    ValueAt(S, S),
    /// The position of a set's element, and its deltas.
    Element(usize, S),
    /// The ranges of a sequence whose concatenation replaces it.
    Ranges(Vec<Range<usize>>),
    /// A position in a sequence, and the items to insert there.
    Insertion(usize, S),
}

/// A decoder of nested deltas. Its methods return `None` if a delta is malformed or does not fit.
pub trait DeltaSource: Parts {
    /// Passes each delta to `apply`.
    fn for_each(self, apply: &mut dyn FnMut(Delta<Self>) -> Option<()>) -> Option<()>;

    /// Applies the deltas to `value`.
    fn apply_to<T: Data>(self, value: &mut T) -> Option<()> {
        self.for_each(&mut |delta| value.apply_delta(delta))
    }
}

impl<S: DeltaSource> Delta<S> {
    /// Applies a flat change to `value`. Returns `None` for any other delta.
    pub fn apply_flat<T: Data>(self, value: &mut T) -> Option<()> {
        let Self::Flat(change) = self else {
            return None;
        };
        value.take_in(change)
    }
}
