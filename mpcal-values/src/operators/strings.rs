//! The sequence operators that TLC also accepts for strings: `Len`, `Tail`, `SubSeq` and `\o`.
//!
//! The `string_…` functions take strings. The `value_…` functions take dynamic values and decide at run time between
//! string and sequence.

use super::{concat, convert, len, sub_seq, tail};
use crate::{Eval, Seq, Str, Value, fail};

/// Evaluates `Len(s)` for a string: the number of characters.
#[must_use]
pub fn string_len(s: &Str) -> i64 {
    s.chars().count() as i64
}

/// Evaluates `Tail(s)` for a string. Fails if the string is empty.
pub fn string_tail(s: &Str) -> Eval<Str> {
    let mut rest = s.chars();
    match rest.next() {
        Some(_) => Ok(Str::from(rest.as_str())),
        None => fail("Tail of an empty string"),
    }
}

/// Evaluates `SubSeq(s, from, to)` for a string, with 1-based, inclusive character positions. Fails if a non-empty
/// range is out of bounds.
pub fn string_sub_seq(s: &Str, from: i64, to: i64) -> Eval<Str> {
    if from > to {
        return Ok(Str::literal(""));
    }
    match (usize::try_from(from), usize::try_from(to)) {
        (Ok(from), Ok(to)) if from >= 1 && to as i64 <= string_len(s) => Ok(Str::from(
            s.chars()
                .skip(from - 1)
                .take(to + 1 - from)
                .collect::<String>(),
        )),
        _ => fail(format!(
            "SubSeq from {from} to {to} is out of bounds for a string of length {}",
            string_len(s)
        )),
    }
}

/// Evaluates `s \o t`: the concatenation of two strings.
#[must_use]
pub fn string_concat(s: &Str, t: &Str) -> Str {
    Str::from(format!("{}{}", s.as_str(), t.as_str()))
}

fn sequence(v: &Value) -> Eval<Seq<Value>> {
    convert::<Value, Seq<Value>>(v)
}

/// Evaluates `Len(v)` for a dynamic value that is a string or a sequence.
pub fn value_len(v: &Value) -> Eval<i64> {
    match v {
        Value::Str(s) => Ok(string_len(s)),
        other => Ok(len(&sequence(other)?)),
    }
}

/// Evaluates `Tail(v)` for a dynamic value that is a string or a sequence.
pub fn value_tail(v: &Value) -> Eval<Value> {
    match v {
        Value::Str(s) => Ok(Value::Str(string_tail(s)?)),
        other => Ok(Value::Seq(tail(&sequence(other)?)?)),
    }
}

/// Evaluates `SubSeq(v, from, to)` for a dynamic value that is a string or a sequence.
pub fn value_sub_seq(v: &Value, from: i64, to: i64) -> Eval<Value> {
    match v {
        Value::Str(s) => Ok(Value::Str(string_sub_seq(s, from, to)?)),
        other => Ok(Value::Seq(sub_seq(&sequence(other)?, from, to)?)),
    }
}

/// Evaluates the concatenation `v \o w`. Fails unless both values are strings or both are sequences.
pub fn value_concat(v: &Value, w: &Value) -> Eval<Value> {
    match (v, w) {
        (Value::Str(s), Value::Str(t)) => Ok(Value::Str(string_concat(s, t))),
        (v, w) => Ok(Value::Seq(concat(&sequence(v)?, &sequence(w)?))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Data;

    #[test]
    fn strings_are_sequences_of_characters() {
        let s = Str::literal("häuser");
        assert_eq!(
            (string_len(&s), string_tail(&s)),
            (6, Ok(Str::literal("äuser")))
        );
        assert_eq!(string_sub_seq(&s, 2, 3), Ok(Str::literal("äu")));
        assert_eq!(string_sub_seq(&s, 3, 2), Ok(Str::literal("")));
        assert!(string_sub_seq(&s, 0, 2).is_err() && string_sub_seq(&s, 6, 7).is_err());
        assert!(string_tail(&Str::literal("")).is_err());
    }

    #[test]
    fn strings_and_sequences_do_not_mix() {
        let s = Str::literal("a").to_value();
        let t = Value::Seq(Seq::new());
        assert!(value_concat(&s, &t).is_err() && value_concat(&t, &s).is_err());
        assert_eq!(value_concat(&t, &t), Ok(t.clone()));
        assert_eq!((value_len(&s), value_len(&t)), (Ok(1), Ok(0)));
    }
}
