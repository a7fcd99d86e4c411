//! Operators on sequences and functions, and most operators of the `TLC` module.

use std::io::{self, Write};

use super::Given;
use crate::value::abridge::{abridged, abridged_to};
use crate::{Data, Eval, EvalError, Function, Seq, Set, Str, Value, fail};

/// Evaluates `Len(s)`.
#[must_use]
pub fn len<T: Data>(s: &Seq<T>) -> i64 {
    s.len() as i64
}

/// Evaluates `Head(s)`. Fails if the sequence is empty.
pub fn head<T: Data>(s: &Seq<T>) -> Eval<T> {
    s.iter()
        .next()
        .cloned()
        .ok_or_else(|| EvalError("Head of an empty sequence".to_owned()))
}

/// Evaluates `Tail(s)`. Fails if the sequence is empty.
pub fn tail<T: Data>(s: impl Given<Seq<T>>) -> Eval<Seq<T>> {
    let mut rest = s.given();
    rest.pop_front()
        .map(|_| rest)
        .ok_or_else(|| EvalError("Tail of an empty sequence".to_owned()))
}

/// Evaluates `Append(s, item)`.
#[must_use]
pub fn append<T: Data>(s: impl Given<Seq<T>>, item: &T) -> Seq<T> {
    let mut longer = s.given();
    longer.push(item.clone());
    longer
}

/// Evaluates `s \o t`: the concatenation of two sequences.
#[must_use]
pub fn concat<T: Data>(s: impl Given<Seq<T>>, t: &Seq<T>) -> Seq<T> {
    let mut both = s.given();
    both.append(t);
    both
}

/// Evaluates `SubSeq(s, from, to)`, with 1-based, inclusive bounds. Fails if a non-empty range is out of bounds.
pub fn sub_seq<T: Data>(s: &Seq<T>, from: i64, to: i64) -> Eval<Seq<T>> {
    if from > to {
        return Ok(Seq::new());
    }
    match (usize::try_from(from), usize::try_from(to)) {
        (Ok(from), Ok(to)) if from >= 1 && to <= s.len() => Ok(s.part(from - 1, to)),
        _ => fail(format!(
            "SubSeq from {from} to {to} is out of bounds for a sequence of length {}",
            s.len()
        )),
    }
}

/// Evaluates `SelectSeq(s, test)`: the items that satisfy `test`, in their original order.
pub fn select_seq<T: Data>(s: &Seq<T>, mut test: impl FnMut(&T) -> Eval<bool>) -> Eval<Seq<T>> {
    // The items before the first rejected one are shared instead of copied.
    let mut kept: Option<Seq<T>> = None;
    for (at, item) in s.iter().enumerate() {
        match (test(item)?, &mut kept) {
            (true, Some(kept)) => kept.push(item.clone()),
            (false, None) => kept = Some(if at == 0 { Seq::new() } else { s.part(0, at) }),
            (true, None) | (false, Some(_)) => {}
        }
    }
    Ok(kept.unwrap_or_else(|| s.clone()))
}

/// Evaluates `SortSeq(s, less)`. Uses insertion sort as TLC does: each item moves left while it is less than its
/// predecessor.
pub fn sort_seq<T: Data>(s: &Seq<T>, mut less: impl FnMut(&T, &T) -> Eval<bool>) -> Eval<Seq<T>> {
    let mut sorted: Vec<T> = Vec::with_capacity(s.len());
    for item in s.iter() {
        let mut at = sorted.len();
        while at > 0 && less(item, &sorted[at - 1])? {
            at -= 1;
        }
        sorted.insert(at, item.clone());
    }
    Ok(sorted.into_iter().collect())
}

/// Evaluates `Print(out, value)`: prints `out` to standard output on every evaluation, as TLC does, and returns
/// `value`.
pub fn print_and<A: Data, B: Data>(out: &A, value: &B) -> B {
    // Unlike `println!`, this does not panic if the reader has closed the pipe.
    let _ = writeln!(io::stdout(), "{}", out.to_value());
    value.clone()
}

/// Evaluates `TLCEval(value)`, which returns its argument.
pub fn tlc_eval<A: Data>(value: &A) -> A {
    value.clone()
}

/// Evaluates `PrintT(out)`: prints `out` to standard output and returns `true`.
pub fn print_true<A: Data>(out: &A) -> bool {
    print_and(out, &true)
}

/// Checks that a set of records is small enough to enumerate, given the number of values of each field. Fails if their
/// product exceeds 2^24.
pub fn enumerable(counts: &[usize]) -> Eval<()> {
    let all = counts
        .iter()
        .fold(1u64, |all, n| all.saturating_mul(*n as u64));
    if all > super::integers::MAX_ELEMENTS {
        return fail(format!(
            "set of records is too large to enumerate: its fields have {counts:?} values"
        ));
    }
    Ok(())
}

/// Evaluates `DOMAIN s` for a sequence: the set `1..Len(s)`.
#[must_use]
pub fn seq_domain<T: Data>(s: &Seq<T>) -> Set<i64> {
    (1..=s.len() as i64).collect()
}

/// Evaluates `DOMAIN f`.
#[must_use]
pub fn domain<K: Data, V: Data>(f: &Function<K, V>) -> Set<K> {
    f.domain()
}

/// Evaluates `DOMAIN v` for a dynamic value. Fails if `v` is not a function or sequence.
pub fn value_domain(v: &Value) -> Eval<Set<Value>> {
    match v {
        Value::Seq(s) => Ok((1..=s.len() as i64).map(Value::Int).collect()),
        Value::Function(f) => Ok(domain(f)),
        other => fail(format!(
            "{} is not a function, it has no domain",
            abridged(other)
        )),
    }
}

/// Evaluates `f[i]` for a dynamic value and returns a clone of the result. Fails if `i` is not in the domain.
pub fn value_index(f: &Value, i: &Value) -> Eval<Value> {
    value_at(f, i).cloned()
}

/// Evaluates `f[i]` for a dynamic value and returns a reference to the result. Fails if `i` is not in the domain.
pub fn value_at<'v>(f: &'v Value, i: &Value) -> Eval<&'v Value> {
    match (f, i) {
        (Value::Seq(s), Value::Int(i)) => s.at(*i),
        (Value::Function(f), i) => f.at(i),
        (other, i) => fail(format!(
            "{} is not in the domain of {}",
            abridged(i),
            abridged(other)
        )),
    }
}

/// Returns a mutable reference to `f[i]` of a dynamic value, for `[f EXCEPT ![i] = …]`. Fails if `i` is not in the
/// domain.
pub fn value_index_mut<'v>(f: &'v mut Value, i: &Value) -> Eval<&'v mut Value> {
    match (f, i) {
        (Value::Seq(s), Value::Int(i)) => s.at_mut(*i),
        (Value::Function(f), i) => f.at_mut(i),
        (other, i) => fail(format!(
            "{} is not in the domain of {}",
            abridged(i),
            abridged(other)
        )),
    }
}

/// Returns a mutable reference to `f.name` of a dynamic value, for `[f EXCEPT !.name = …]`. Fails if there is no such
/// field.
pub fn value_field_mut<'v>(f: &'v mut Value, name: &'static str) -> Eval<&'v mut Value> {
    value_index_mut(f, &Value::Str(Str::literal(name)))
}

/// Evaluates the function constructor `[x \in set |-> value(x)]`.
pub fn function<K: Data, V: Data>(
    set: &Set<K>,
    mut value: impl FnMut(&K) -> Eval<V>,
) -> Eval<Function<K, V>> {
    let mut values = Vec::with_capacity(set.len());
    for k in set.iter() {
        values.push(value(k)?);
    }
    Ok(Function::from_domain(set, values))
}

/// Evaluates `[x \in set |-> value(x)]` as a sequence. Fails if `set` is not of the form `1..n`.
pub fn seq_function<V: Data>(
    set: &Set<i64>,
    mut value: impl FnMut(&i64) -> Eval<V>,
) -> Eval<Seq<V>> {
    let mut items = Seq::new();
    for (n, k) in (1..).zip(set.iter()) {
        check_position(n, *k)?;
        items.push(value(k)?);
    }
    Ok(items)
}

pub(super) fn check_position(expected: i64, found: i64) -> Eval<()> {
    if found != expected {
        return fail(format!(
            "the domain of a sequence must be 1..n: expected {expected}, found {found}"
        ));
    }
    Ok(())
}

/// Evaluates `key :> value`: the function with a single entry.
#[must_use]
pub fn single<K: Data, V: Data>(key: &K, value: &V) -> Function<K, V> {
    Function::unit(key.clone(), value.clone())
}

/// Evaluates `key :> value @@ f` by inserting the entry into `f`.
#[must_use]
pub fn with_entry<K: Data, V: Data>(key: K, value: V, mut f: Function<K, V>) -> Function<K, V> {
    f.insert(key, value);
    f
}

/// Returns `f` without the entries for `keys`. This evaluates the TLA+ idiom `[key \in DOMAIN f \ keys |-> f[key]]`
/// without rebuilding the function.
#[must_use]
pub fn without<K: Data, V: Data>(mut f: Function<K, V>, keys: &Set<K>) -> Function<K, V> {
    let present = (f.len() < keys.len()).then(|| f.key_set().intersection(keys));
    for key in present.as_ref().unwrap_or(keys).iter() {
        f.remove(key);
    }
    f
}

/// Evaluates `f @@ g`: the union of both functions, with the value from `f` for keys that both define.
#[must_use]
pub fn merge<K: Data, V: Data>(
    f: impl Given<Function<K, V>>,
    g: impl Given<Function<K, V>>,
) -> Function<K, V> {
    f.given().merge(g.given())
}

/// Evaluates `ToString(v)`: the value in TLA+ notation.
#[must_use]
pub fn to_tla_string<T: Data>(v: &T) -> Str {
    Str::from(v.to_value().to_string())
}

/// Evaluates `Assert(condition, message)`. Fails with `message` if `condition` is `false`.
pub fn assert_that<T: Data>(condition: bool, message: &T) -> Eval<bool> {
    // The model's author chose what to show, so only a huge message is shortened.
    const MAX_MESSAGE_LENGTH: usize = 10_000;

    if condition {
        Ok(true)
    } else {
        fail(format!(
            "Assert: {}",
            abridged_to(message, MAX_MESSAGE_LENGTH)
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merge_prefers_the_left_function() {
        let both = merge(single(&1, &10), single(&1, &20));
        assert_eq!(both.get(&1), Some(&10));
    }

    #[test]
    fn sub_seq_is_checked() {
        let s: Seq<i64> = (1..=4).collect();
        assert_eq!(sub_seq(&s, 2, 3), Ok([2, 3].into_iter().collect()));
        assert_eq!(sub_seq(&s, 3, 2), Ok(Seq::new()));
        assert!(sub_seq(&s, 0, 2).is_err() && sub_seq(&s, 2, 5).is_err());
    }
}
