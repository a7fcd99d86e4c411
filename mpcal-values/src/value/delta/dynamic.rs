//! Nested deltas of a [`Value`], which has the variants of its encoding.

use super::{Delta, DeltaSink, DeltaSource};
use crate::value::nesting::Level;
use crate::{Data, Value};

const SET: usize = 4;
const SEQ: usize = 5;
const FUNCTION: usize = 6;

pub(crate) fn write(value: &Value, earlier: &Value, sink: &mut impl DeltaSink) {
    match (value, earlier) {
        (Value::Set(set), Value::Set(earlier)) => write_collection(sink, SET, set, earlier),
        (Value::Seq(items), Value::Seq(earlier)) => write_collection(sink, SEQ, items, earlier),
        (Value::Function(function), Value::Function(earlier)) => {
            write_collection(sink, FUNCTION, function, earlier)
        }
        _ if value == earlier => {}
        _ => sink.whole(value),
    }
}

fn write_collection<T: Data>(sink: &mut impl DeltaSink, variant: usize, value: &T, earlier: &T) {
    // The levels above a change count too, because compaction will write the value whole.
    let _level = Level::enter_collection(value.item_count());
    sink.part(variant, value, earlier);
}

pub(crate) fn apply(value: &mut Value, delta: Delta<impl DeltaSource>) -> Option<()> {
    // The deltas of a function lead to a canonical value, even if its domain is `1..n` in between.
    match (value, delta) {
        (Value::Set(set), Delta::Part(SET, deltas)) => deltas.apply_to(set),
        (Value::Seq(items), Delta::Part(SEQ, deltas)) => deltas.apply_to(items),
        (Value::Function(function), Delta::Part(FUNCTION, deltas)) => deltas.apply_to(function),
        (value, delta) => delta.apply_flat(value),
    }
}
