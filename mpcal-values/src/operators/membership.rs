//! Membership tests on dynamic values, mostly for sets that are too large to enumerate, such as `Nat`, `Seq(S)` and
//! `[S -> T]`.
//!
//! As in TLC, testing a value of the wrong kind is an error, and testing a model value yields `false`.

use crate::{Eval, Set, Str, Value, abridged, fail};

/// Applies TLC's rule for a membership test on a value of the wrong type, such as `"a" \in Nat`.
///
/// `found` is `v` converted to the type of the set's elements, or `None` if `v` has another type. There are three
/// outcomes:
///
/// - If `v` has the right type, returns `found`.
/// - If `v` is a model value (an opaque constant), returns `Ok(None)`, which means "not a member".
/// - Otherwise returns an error. `what` names the expected type in its message.
fn check_kind<T>(v: &Value, what: &str, found: Option<T>) -> Eval<Option<T>> {
    match (found, v) {
        (Some(found), _) => Ok(Some(found)),
        (None, Value::Model(_)) => Ok(None),
        (None, v) => fail(format!(
            "cannot test set membership: expected {what}, found {}",
            abridged(v)
        )),
    }
}

/// Evaluates `v \in set` for an enumerated set. Fails if `v` is not in the set and TLC cannot compare `v` with the
/// set's first element.
pub fn member(v: &Value, set: &Set<Value>) -> Eval<bool> {
    let found = set.contains(v);
    match set.iter().next().filter(|_| !found) {
        Some(other) => v.equal(other),
        None => Ok(found),
    }
}

/// Evaluates `v \in DOMAIN f`.
///
/// # Errors
/// Fails if `f` is not a function, or if `v` cannot be compared with its keys.
pub fn in_domain(v: &Value, f: &Value) -> Eval<bool> {
    let (is_in, first) = match f {
        Value::Seq(items) => (
            matches!(v, Value::Int(n) if (1..=items.len() as i64).contains(n)),
            (!items.is_empty()).then_some(Value::Int(1)),
        ),
        Value::Function(function) => (function.get(v).is_some(), function.keys().next()),
        other => {
            return fail(format!(
                "{} is not a function, it has no domain",
                abridged(other)
            ));
        }
    };
    if is_in {
        return Ok(true);
    }
    first.map_or(Ok(false), |first| v.equal(&first))
}

/// Evaluates `v \in Nat`.
pub fn is_nat(v: &Value) -> Eval<bool> {
    let n = check_kind(
        v,
        "a number",
        if let Value::Int(n) = v {
            Some(*n)
        } else {
            None
        },
    )?;
    Ok(n.is_some_and(|n| n >= 0))
}

/// Evaluates `v \in Int`.
pub fn is_int(v: &Value) -> Eval<bool> {
    Ok(check_kind(v, "a number", matches!(v, Value::Int(_)).then_some(()))?.is_some())
}

/// Evaluates `v \in STRING`.
pub fn is_string(v: &Value) -> Eval<bool> {
    Ok(check_kind(v, "a string", matches!(v, Value::Str(_)).then_some(()))?.is_some())
}

/// Evaluates `v \in BOOLEAN`.
pub fn is_bool(v: &Value) -> Eval<bool> {
    Ok(check_kind(v, "a boolean", matches!(v, Value::Bool(_)).then_some(()))?.is_some())
}

/// Evaluates `v \in S \cup T`, given the membership tests for `S` and `T`. An error from one test is ignored if the
/// other returns `true`.
pub fn in_either(
    first: impl FnOnce() -> Eval<bool>,
    second: impl FnOnce() -> Eval<bool>,
) -> Eval<bool> {
    match first() {
        Ok(true) => Ok(true),
        Ok(false) => second(),
        Err(error) => second()?.then_some(true).ok_or(error),
    }
}

/// Evaluates `v \in Seq(S)`, where `test` decides membership in `S`.
pub fn in_seq(v: &Value, test: Test<'_>) -> Eval<bool> {
    match v {
        Value::Seq(s) => all(s.iter(), test),
        _ => Ok(check_kind(v, "a sequence", None::<()>)?.is_some()),
    }
}

/// Evaluates `v \in SUBSET S`, where `test` decides membership in `S`.
pub fn in_power_set(v: &Value, test: Test<'_>) -> Eval<bool> {
    match v {
        Value::Set(s) => all(s.iter(), test),
        _ => Ok(check_kind(v, "a set", None::<()>)?.is_some()),
    }
}

/// Evaluates `v \in [domain -> T]`, where `test` decides membership in `T`.
pub fn in_function_set(v: &Value, domain: &Set<Value>, test: Test<'_>) -> Eval<bool> {
    match v {
        Value::Seq(s) => {
            let same = domain.len() == s.len()
                && (1..)
                    .zip(s.iter())
                    .all(|(n, _)| domain.contains(&Value::Int(n)));
            Ok(same && all(s.iter(), test)?)
        }
        Value::Function(f) => {
            let same = domain.len() == f.len() && f.iter().all(|(k, _)| domain.contains(&k));
            Ok(same && all(f.iter().map(|(_, v)| v), test)?)
        }
        _ => Ok(check_kind(v, "a function", None::<()>)?.is_some()),
    }
}

/// A predicate that decides membership in a set.
type Test<'t> = &'t dyn Fn(&Value) -> Eval<bool>;
/// The name of a record field and the membership test for its value.
type FieldTest<'t> = (&'static str, Test<'t>);

/// Evaluates `v \in [a : S, b : T]`, given the name and membership test of each field.
pub fn in_record_set(v: &Value, fields: &[FieldTest<'_>]) -> Eval<bool> {
    let Value::Function(f) = v else {
        let empty = matches!(v, Value::Seq(s) if s.is_empty());
        return Ok(!empty && check_kind(v, "a record", None::<()>)?.is_some());
    };
    if f.len() != fields.len() {
        return Ok(false);
    }
    for (name, test) in fields {
        match f.get(&Value::Str(Str::literal(name))) {
            Some(value) if test(value)? => {}
            Some(_) | None => return Ok(false),
        }
    }
    Ok(true)
}

/// Evaluates `v \in S \X T`, given the membership test of each factor.
pub fn in_product(v: &Value, tests: &[Test<'_>]) -> Eval<bool> {
    match v {
        Value::Seq(s) if s.len() == tests.len() => {
            for (item, test) in s.iter().zip(tests) {
                if !test(item)? {
                    return Ok(false);
                }
            }
            Ok(true)
        }
        Value::Seq(_) | Value::Function(_) => Ok(false),
        _ => Ok(check_kind(v, "a tuple", None::<()>)?.is_some()),
    }
}

fn all<'v>(items: impl Iterator<Item = &'v Value>, test: Test<'_>) -> Eval<bool> {
    for item in items {
        if !test(item)? {
            return Ok(false);
        }
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn membership_is_decided_without_enumeration() {
        let seq = Value::Seq([Value::Int(1), Value::Int(2)].into_iter().collect());
        let nat: &dyn Fn(&Value) -> Eval<bool> = &is_nat;
        assert_eq!(in_seq(&seq, nat), Ok(true));
        assert!(in_seq(&Value::Int(1), nat).is_err() && is_nat(&Value::Bool(true)).is_err());
        assert_eq!(
            (
                in_seq(&Value::DEFAULT_INIT, nat),
                is_nat(&Value::DEFAULT_INIT)
            ),
            (Ok(false), Ok(false))
        );
        let domain = [Value::Int(1), Value::Int(2)].into_iter().collect();
        assert_eq!(in_function_set(&seq, &domain, nat), Ok(true));
        assert_eq!(in_product(&seq, &[nat, nat]), Ok(true));
        assert_eq!(in_product(&seq, &[nat]), Ok(false));
        let record = Value::record([("a", Value::Int(1)), ("b", Value::Bool(true))]);
        assert_eq!(
            in_record_set(&record, &[("a", nat), ("b", &is_bool)]),
            Ok(true)
        );
        assert_eq!(in_record_set(&record, &[("a", nat)]), Ok(false));
        assert_eq!(in_record_set(&record, &[("a", nat), ("c", nat)]), Ok(false));
    }
}
