//! The encoding of nested deltas, which log format 6 introduced.
//!
//! Each kind of delta is a tag and its operands. The delta of a part is its last operand, and is a bundle if the part has
//! several changes.

use std::ops::Range;

use serde::Serialize;

use super::{Bundle, DeltaEncoder, EncodedParts, bundle_parts, framed, parse_change, take_framed};
use super::{NOTHING, RECORD};
use crate::base::encoding::stored::decode;
use crate::base::encoding::{decode_prefix, encode_into, fits_in};
use crate::value::changes::Changes;
use crate::value::delta::{Delta, DeltaSink, DeltaSource};
use crate::value::{Data, Schema, Value};

/// The tag of [`Delta::Part`], which is followed by the index and the delta.
const PART: u8 = b'p';
/// The tag of [`Delta::ValueAt`], which is followed by the length-prefixed key and the delta.
const VALUE_AT: u8 = b'k';
/// The tag of [`Delta::Element`], which is followed by the position and the delta.
const ELEMENT: u8 = b'm';
/// The tag of [`Delta::Ranges`], which is followed by the list of ranges.
const RANGES: u8 = b'g';
/// The tag of [`Delta::Insertion`], which is followed by the position and the length-prefixed items.
const INSERTION: u8 = b'n';

/// The size in bytes up to which a set's element is removed and added instead of edited.
const MAX_REPLACED_ELEMENT: usize = 128;

/// Returns `true` if `change`, which is no bundle, is a nested delta.
pub(in crate::wal) fn is_nested(change: &[u8]) -> bool {
    matches!(change, [PART | VALUE_AT | ELEMENT | RANGES | INSERTION, ..])
}

/// Parses a change that is no bundle. Returns `None` if it is malformed or is not a change to a value.
pub(in crate::wal) fn parse_delta(change: &[u8]) -> Option<Delta<EncodedParts<'_>>> {
    use EncodedParts::{Framed, One};

    let (&tag, mut operands) = change.split_first()?;
    match tag {
        PART => decode_prefix(operands).map(|(index, rest)| Delta::Part(index, One(rest))),
        ELEMENT => decode_prefix(operands).map(|(at, rest)| Delta::Element(at, One(rest))),
        INSERTION => decode_prefix(operands).map(|(at, rest)| Delta::Insertion(at, Framed(rest))),
        VALUE_AT => take_framed(&mut operands).map(|key| Delta::ValueAt(One(key), One(operands))),
        RANGES => decode(operands).map(Delta::Ranges),
        _ => parse_change(change).map(Delta::Flat),
    }
}

impl DeltaSource for EncodedParts<'_> {
    fn for_each(self, apply: &mut dyn FnMut(Delta<Self>) -> Option<()>) -> Option<()> {
        bundle_parts(self.bytes()).try_for_each(|change| match change? {
            // A field that the log does not mention keeps its initial value.
            [RECORD] => Some(()),
            change => apply(parse_delta(change)?),
        })
    }
}

/// Encodes the change from `earlier` to `value`.
pub(super) fn encode_delta<T: Data>(value: &T, earlier: &T) -> Vec<u8> {
    let delta = Bundle::of(|sink| value.write_delta(earlier, sink));

    // A type with `HAS_PARTS` stays in parts, which is how a byte-level migration expects it.
    if T::HAS_NESTED_DELTAS && !T::HAS_PARTS && is_longer_than(&delta, value) {
        return Bundle::of(|sink| sink.whole(value));
    }
    delta
}

/// Returns `true` if it is shorter to write the whole of a changed value. The cost is bounded by the delta's length.
fn is_longer_than(delta: &[u8], value: &impl Serialize) -> bool {
    delta != NOTHING && fits_in(value, delta.len() - 1)
}

/// Returns `true` if every reader sorts the values of `schema` as the writer did. A model value may be opaque, and then
/// sorts by an encoding and a set name that a later program can change.
fn has_stable_order(schema: &Schema) -> bool {
    match schema {
        Schema::Value | Schema::Model => false,
        Schema::Bool | Schema::Int | Schema::Str | Schema::Constant(_) => true,
        Schema::Seq(item) | Schema::Set(item) => has_stable_order(item),
        Schema::Function(both) => has_stable_order(&both.0) && has_stable_order(&both.1),
        // An `Option` sorts `Nil` first, even if its payload has a lesser model value.
        Schema::OneOf(variants) if variants.iter().any(has_model_variant) => false,
        Schema::Tuple(parts) | Schema::OneOf(parts) => parts.iter().all(has_stable_order),
        Schema::Record(fields, _) => fields.iter().all(|(_, field)| has_stable_order(field)),
    }
}

fn has_model_variant(schema: &Schema) -> bool {
    let is_model = |variant: &Schema| matches!(variant, Schema::Constant(Value::Model(_)));
    matches!(schema, Schema::OneOf(variants) if variants.iter().any(is_model))
}

impl DeltaEncoder<Bundle> {
    fn indexed(&mut self, tag: u8, index: usize, delta: &[u8]) {
        if delta != NOTHING {
            self.begin(tag);
            encode_into(&mut self.change, &index);
            self.change.extend(delta);
            self.end();
        }
    }
}

impl DeltaSink for DeltaEncoder<Bundle> {
    fn within(&mut self, index: usize, write: impl FnOnce(&mut Self)) {
        self.indexed(PART, index, &Bundle::of(write));
    }

    fn part<T: Data>(&mut self, index: usize, value: &T, earlier: &T) {
        if T::HAS_NESTED_DELTAS || T::HAS_PARTS || value != earlier {
            self.indexed(PART, index, &encode_delta(value, earlier));
        }
    }

    fn value_at<K: Data, V: Data>(&mut self, key: &K, value: &V, earlier: &V) {
        let delta = Bundle::of(|sink| value.write_delta(earlier, sink));
        if is_longer_than(&delta, value) {
            return self.entry(key, Some(value));
        }

        self.begin(VALUE_AT);
        framed(&mut self.change, |out| encode_into(out, key));
        self.change.extend(delta);
        self.end();
    }

    fn edits_element<T: Data>(&self, earlier: &T) -> bool {
        !fits_in(earlier, MAX_REPLACED_ELEMENT)
            && T::schema().as_ref().is_some_and(has_stable_order)
    }

    fn element<T: Data>(&mut self, position: usize, value: &T, earlier: &T) {
        self.indexed(ELEMENT, position, &encode_delta(value, earlier));
    }

    fn ranges(&mut self, ranges: &[Range<usize>]) {
        self.begin(RANGES);
        encode_into(&mut self.change, ranges);
    }

    fn insertion(&mut self, position: usize) {
        self.begin(INSERTION);
        encode_into(&mut self.change, &position);
    }
}
