//! The JSON form of a model's values, which a node's console and the constants of a cluster file also have.
//!
//! Unlike the serde form of a generated type, it does not depend on Rust's names or on how the type is represented.
//!
//! | in the model | in JSON |
//! | --- | --- |
//! | `Nil` | `null` |
//! | a string or another model value | a string |
//! | a set, a tuple, or a function whose domain is `1..n` | an array |
//! | a record | an object, with the model's spelling of the fields |
//! | any other function | an object, in which a key that is not a string is its JSON text |
//! | an opaque value | the serde form of its Rust type |
//!
//! The Rust type decides what a string or an array is read as. Where it allows two meanings, as the dynamic type
//! [`Value`] does, the plain form is the string, the sequence or the record, and the other value is *marked*:
//! `{"#model": "Red"}`, `{"#set": [1, 2]}`, `{"#map": [[0, true]]}` or `{"#opaque": 7}`. The only placeholder of such a
//! type is `null`, whatever its name.
//!
//! # Examples
//!
//! ```
//! use mpcal_runtime::deploy::json;
//! use mpcal_runtime::value::Function;
//!
//! let cells: Function<(i64, i64), bool> = [((1, 2), true)].into_iter().collect();
//! let text = json::to_string(&cells);
//! assert_eq!(text, r#"{"[1,2]":true}"#);
//! assert_eq!(json::from_str(&text), Ok(cells));
//! ```

mod contents;
mod marks;
mod reader;
mod writer;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use self::reader::Reader;
use super::error::{Error, Result};
use crate::value::opaque::readable;
use crate::value::{Data, Schema, Value};

/// A wrapper that gives a value this module's form in any self-describing serde format.
///
/// Use it as the type of a field, or inside a web framework's own wrapper, as in `axum::Json(Json(reply))`.
///
/// # Examples
///
/// ```
/// use mpcal_runtime::deploy::json::Json;
/// use mpcal_runtime::value::Function;
///
/// #[derive(serde::Serialize, serde::Deserialize)]
/// struct Board {
///     cells: Json<Function<(i64, i64), bool>>,
/// }
///
/// let board: Board = serde_json::from_str(r#"{"cells": {"[1, 2]": true}}"#)?;
/// assert_eq!(board.cells.0.get(&(1, 2)), Some(&true));
/// # Ok::<(), serde_json::Error>(())
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Json<T>(pub T);

impl<T: Data> Serialize for Json<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        to_value(&self.0).serialize(serializer)
    }
}

impl<'de, T: Data> Deserialize<'de> for Json<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = serde_json::Value::deserialize(deserializer)?;
        read(&json).map(Self).map_err(de::Error::custom)
    }
}

/// Converts `value` to JSON.
#[must_use]
pub fn to_value<T: Data>(value: &T) -> serde_json::Value {
    let (value, schema) = readable::with(|| (value.to_value(), T::schema()));
    writer::write(&value, &schema.unwrap_or(Schema::Value))
}

/// Converts `value` to JSON text on one line.
#[must_use]
pub fn to_string<T: Data>(value: &T) -> String {
    to_value(value).to_string()
}

/// Converts `json` to a value of the type `T`.
///
/// # Errors
/// Fails if `json` is not the form of any `T`. The message says what was expected, and in which field.
pub fn from_value<T: Data>(json: &serde_json::Value) -> Result<T> {
    read(json)
}

/// Converts JSON text to a value of the type `T`.
///
/// # Errors
/// Fails if `text` is not JSON, or if [`from_value`] fails.
pub fn from_str<T: Data>(text: &str) -> Result<T> {
    read(&parse(text)?)
}

fn parse(text: &str) -> Result<serde_json::Value> {
    serde_json::from_str(text).map_err(|error| Error::new(format!("invalid JSON: {error}")))
}

/// Converts `json` to a value of the type `T`.
pub(super) fn read<T: Data>(json: &serde_json::Value) -> Result<T> {
    let mut typed = None;
    Reader::read(json, readable::with(T::schema), &mut |value| {
        typed = Some(T::from_value(value)?);
        Ok(())
    })?;
    Ok(typed.expect("the reader succeeds only after a conversion"))
}

/// Converts `value` to JSON without `null` or marks, which suits TOML and names but may be read as another value.
///
/// Opaque values must be in their [`readable`] form.
pub(super) fn write(value: &Value) -> serde_json::Value {
    match value {
        Value::Bool(truth) => (*truth).into(),
        Value::Int(number) => (*number).into(),
        Value::Str(text) => text.as_str().into(),
        Value::Model(name) => contents::of(value).unwrap_or_else(|| name.as_str().into()),
        Value::Set(items) => items.iter().map(write).collect(),
        Value::Seq(items) => items.iter().map(write).collect(),
        Value::Function(entries) => entries
            .iter()
            .map(|(key, value)| (key_text(&key), write(value)))
            .collect(),
    }
}

/// Returns the text of a string or model value, and the JSON text of any other value.
pub(super) fn key_text(key: &Value) -> String {
    let is_opaque = matches!(key, Value::Model(_));
    match write(key) {
        serde_json::Value::String(text) if !(is_opaque && contents::is_reserved_key(&text)) => text,
        other => other.to_string(),
    }
}

#[cfg(test)]
#[allow(dead_code, unreachable_pub, reason = "`kinds!` defines accessors")]
mod tests {
    use std::collections::BTreeMap;

    use serde::de::DeserializeOwned;
    use serde_json::json;

    use super::*;
    use crate::value::generated::{kinds, optional};
    use crate::value::opaque::{Bytes, MessagePack, Opaque, OpaqueSet, Raw};
    use crate::value::{Atom, Function, Seq, Set, Str};

    enum Payloads {}
    impl OpaqueSet<Bytes> for Payloads {
        const NAME: &'static str = "Payloads";
        type Codec = Raw;
    }

    enum Things {}
    impl<T: Serialize + DeserializeOwned> OpaqueSet<T> for Things {
        const NAME: &'static str = "Things";
        type Codec = MessagePack;
    }
    type Thing<T> = Opaque<T, Things>;

    #[derive(Debug, Serialize, Deserialize)]
    struct Order {
        counts: BTreeMap<u32, u8>,
        name: String,
    }

    #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    enum NameOrInt {
        Name(Thing<String>),
        Int(i64),
    }
    kinds!(NameOrInt { Name(Thing<String>) = as_name, as_name_mut, Int(i64) = as_int, as_int_mut });

    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    enum StrOrNobody {
        Nobody,
        Some(Str),
    }
    optional!(StrOrNobody { Some(Str) = 1, Nobody = Model("Nobody") });

    fn keyed<K: Data>(keys: impl IntoIterator<Item = K>) -> Function<K, bool> {
        keys.into_iter().map(|key| (key, true)).collect()
    }

    /// Checks that `value` has the form `expected`, and reads back from it.
    #[track_caller]
    fn check<T: Data>(value: T, expected: serde_json::Value) {
        assert_eq!(to_value(&value), expected);
        assert_eq!(from_str(&to_string(&value)).as_ref(), Ok(&value));

        let wrapped = Json(value);
        assert_eq!(serde_json::to_value(&wrapped).unwrap(), expected);
        assert_eq!(
            serde_json::from_value::<Json<T>>(expected).unwrap(),
            wrapped
        );
    }

    #[test]
    fn a_placeholder_differs_from_the_string_of_its_name() {
        check(None::<Str>, json!(null));
        check(Some(Str::from("Nil")), json!("Nil"));
        check(StrOrNobody::Nobody, json!(null));
        check(StrOrNobody::Some("Nobody".into()), json!("Nobody"));
        check(Some(Thing::new("Nil".to_owned())), json!("Nil"));
        check(Some(Thing::new(None::<u8>)), json!({"#opaque": null}));
        check(
            keyed([None, Some(Str::from("null"))]),
            json!({"#map": [[null, true], ["null", true]]}),
        );

        // TOML has no `null`.
        assert_eq!(read(&json!("Nil")), Ok(None::<i64>));
        assert_eq!(read(&json!("Nil")), Ok(None::<Thing<u64>>));
        assert_eq!(read(&json!({"#model": "Nil"})), Ok(None::<Str>));
    }

    #[test]
    fn every_dynamic_value_reads_back() {
        let red = || Value::Model("Red".into());
        check(Value::Model("Nil".into()), json!(null));
        check(red(), json!({"#model": "Red"}));
        check(Value::Str("Red".into()), json!("Red"));
        check(Set::from([1_i64]).to_value(), json!({"#set": [1]}));
        check(keyed([0_i64]).to_value(), json!({"#map": [[0, true]]}));
        check(keyed([Str::from("0")]).to_value(), json!({"0": true}));
        check(
            Value::record([("#model", Value::Str("Red".into()))]),
            json!({"#map": [["#model", "Red"]]}),
        );

        let opaque = Thing::new(7_u8).to_value();
        check(opaque, json!({"#model": "~Things:m07"}));
    }

    #[test]
    fn any_value_can_be_a_key() {
        check(
            keyed([(1_i64, Str::from("a"))]),
            json!({r#"[1,"a"]"#: true}),
        );
        check(keyed([Set::from([1_i64])]), json!({"[1]": true}));
        check(keyed([Str::from("1")]), json!({"1": true}));
        check(keyed([None, Some(3_i64)]), json!({"null": true, "3": true}));
        check(keyed([keyed([0_i64])]), json!({r#"{"0":true}"#: true}));
        check(keyed([1_i64, 2]), json!([true, true]));
        check(keyed::<(i64, i64)>([]), json!([]));
    }

    #[test]
    fn an_opaque_value_can_be_a_key() {
        check(keyed([Thing::new(7_u64)]), json!({"7": true}));
        check(keyed([Thing::new("7".to_owned())]), json!({"7": true}));
        check(keyed([Thing::new((1_u8, 2_u8))]), json!({"[1,2]": true}));
        check(
            keyed([None, Some(Thing::new(7_u64))]),
            json!({"#map": [[null, true], [7, true]]}),
        );

        let payloads = [&b"\xff"[..], b"[255]", b"[1]"];
        check(
            keyed(payloads.map(|bytes| Opaque::<Bytes, Payloads>::new(bytes.into()))),
            json!({"[255]": true, r#""[255]""#: true, "[1]": true}),
        );
    }

    #[test]
    fn an_opaque_value_can_have_integer_keys_or_be_one_of_several_kinds() {
        let order = Order {
            counts: [(3, 1)].into(),
            name: "tea".to_owned(),
        };
        check(
            Thing::new(order),
            json!({"counts": {"3": 1}, "name": "tea"}),
        );

        let name = NameOrInt::Name(Thing::new("a".to_owned()));
        check(Seq::from([name, NameOrInt::Int(3)]), json!(["a", 3]));
    }

    #[test]
    fn the_serde_form_has_pairs_only_where_json_refuses_the_keys() {
        let value = (
            keyed([(1_i64, 2_i64)]),
            keyed([5_i64]),
            keyed::<(i64, i64)>([]),
        );
        let text = serde_json::to_string(&value).unwrap();
        assert_eq!(text, r#"[[[[1,2],true]],{"5":true},{}]"#);
        assert_eq!(serde_json::from_str(&text).ok(), Some(value));

        let dynamic = Value::record([("id", Value::Int(1))]);
        let json = serde_json::to_value(&dynamic).unwrap();
        assert_eq!(serde_json::from_value(json).ok(), Some(dynamic));
    }

    #[test]
    fn the_type_decides_what_an_array_or_a_string_is() {
        let json = json!([["b", "a"], ["b", "a"], {"2": true}]);
        let value: (Set<Atom>, Seq<Str>, Function<i64, bool>) = read(&json).unwrap();
        assert_eq!(value.0, Set::from([Atom::new("a"), Atom::new("b")]));
        assert_eq!(value.1.at(1), Ok(&Str::from("b")));
        assert_eq!(value.2.get(&2), Some(&true));
        assert_eq!(
            write(&value.to_value()),
            json!([["a", "b"], ["b", "a"], {"2": true}])
        );
    }

    #[test]
    fn an_opaque_value_has_the_form_of_its_rust_type() {
        let payloads: Seq<Opaque<Bytes, Payloads>> = read(&json!(["hi"])).unwrap();
        assert_eq!(**payloads.at(1).unwrap(), "hi");
        assert_eq!(to_value(&payloads), json!(["hi"]));
    }

    #[test]
    fn a_mismatch_names_both_sides() {
        assert_eq!(
            read::<Set<i64>>(&json!([1, "2"])).unwrap_err().to_string(),
            r#"expected an integer, found "2""#
        );
    }
}
