//! The module `Json`. A document is parsed straight into interned values.

use std::fmt;

use serde::de::{self, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};

use super::collections::{elements, entry, unquoted};
use super::io::{read_lines, write};
use super::{Module, Native};
use crate::machine::{Eval, Machine, Operator};
use crate::spec::Dialect;
use crate::value::{Kind, ValueId};

const JSON: Module = Module::overrides("Json");

pub(super) const TABLE: &[Native] = &[
    JSON.pure("ToJson", &[0], |m, a, _| to_string(m, a[0])),
    JSON.pure("ToJsonArray", &[0], |m, a, _| match a[0].kind() {
        Kind::Set | Kind::Function => to_string(m, a[0]),
        _ => Err(m.mismatch("a set or a function", a[0])),
    }),
    JSON.pure("ToJsonObject", &[0], to_object),
    JSON.impure("JsonSerialize", &[0, 0], |m, a, _| {
        let function = m.explicit_function(a[1])?;
        let mut text = String::new();
        encode(m, &mut text, function)?;
        write(m, a[0], &text, false)
    }),
    JSON.impure("ndJsonSerialize", &[0, 0], |m, a, _| {
        lines(m, a[1]).and_then(|text| write(m, a[0], &text, false))
    }),
    JSON.impure("JsonDeserialize", &[0], |m, a, _| {
        read_lines(m, a[0]).and_then(|text| decode(m, a[0], &text, 0))
    }),
    JSON.impure("ndJsonDeserialize", &[0], decode_lines),
];

fn to_string(m: &mut Machine, value: ValueId) -> Eval {
    let mut text = String::new();
    encode(m, &mut text, value)?;
    Ok(m.store.string(&text))
}

/// Encodes a function as an object. The keys of a sequence are its zero-based positions.
fn to_object(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let function = m.explicit_function(a[0])?;
    let mut text = String::new();
    encode_items(m, &mut text, function, true)?;
    Ok(m.store.string(&text))
}

/// Returns the elements of a sequence as JSON, one on each line.
pub(super) fn lines(m: &mut Machine, sequence: ValueId) -> Eval<String> {
    let mut text = String::new();
    for value in elements(m, sequence)? {
        encode(m, &mut text, value)?;
        text.push('\n');
    }
    Ok(text)
}

fn quote(out: &mut String, text: &str) {
    out.push_str(&serde_json::Value::from(text).to_string());
}

fn encode(m: &mut Machine, out: &mut String, value: ValueId) -> Eval<()> {
    match value.kind() {
        Kind::Boolean => out.push_str(if value == ValueId::TRUE {
            "true"
        } else {
            "false"
        }),
        Kind::Integer => out.push_str(&m.store.text(value)),
        Kind::String | Kind::Model => quote(out, m.store.name(value)),
        Kind::Set => encode_items(m, out, value, false)?,
        Kind::Function => encode_items(m, out, value, !m.store.is_sequence(value))?,
        Kind::Symbolic | Kind::Place => {
            return Err(m.mismatch("a value that is small enough to write as JSON", value));
        }
    }
    Ok(())
}

fn encode_items(
    m: &mut Machine,
    out: &mut String,
    collection: ValueId,
    as_object: bool,
) -> Eval<()> {
    out.push(if as_object { '{' } else { '[' });
    for at in 0..m.store.len(collection) {
        m.descend()?;
        out.push_str(if at == 0 { "" } else { "," });
        if as_object {
            let key = if m.store.is_sequence(collection) {
                ValueId::index(at)
            } else {
                entry(m, collection, at).0
            };
            quote(out, &unquoted(m, key));
            out.push(':');
        }
        encode(m, out, m.store.item(collection, at))?;
    }
    out.push(if as_object { '}' } else { ']' });
    Ok(())
}

fn decode_lines(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let text = read_lines(m, a[0])?;
    for (at, line) in text
        .lines()
        .enumerate()
        .filter(|(_, line)| !line.trim().is_empty())
    {
        m.tick()?;
        let value = decode(m, a[0], line, at)?;
        m.stack.push(value);
    }
    Ok(m.finish_sequence(start))
}

/// Parses one document, which starts after `skipped_lines` lines of the file at `path`.
fn decode(m: &mut Machine, path: ValueId, text: &str, skipped_lines: usize) -> Eval {
    let mut parser = serde_json::Deserializer::from_str(text);
    Decoder(m)
        .deserialize(&mut parser)
        .and_then(|value| parser.end().map(|()| value))
        .map_err(|error| {
            let message = error.to_string();
            let line = error.line() + skipped_lines;
            let column = error.column();
            let cause = message
                .rsplit_once(" at line ")
                .map_or(&*message, |(cause, _)| cause);
            m.fail(format!(
                "cannot read the JSON at {}:{line}:{column}: {cause}{}",
                unquoted(m, path),
                context(text, &error)
            ))
        })
}

/// Returns the end of the message for `error`, which shows the offending part of `text`.
fn context(text: &str, error: &serde_json::Error) -> String {
    const SHOWN_CHARACTERS: usize = 20;

    if text.trim().is_empty() {
        return "; the file is empty".to_owned();
    }

    let line = text
        .lines()
        .nth(error.line().saturating_sub(1))
        .filter(|_| error.is_syntax());
    let rest = line.and_then(|line| line.get(error.column().saturating_sub(1)..));
    rest.map(|rest| format!(", at `{rest:.SHOWN_CHARACTERS$}`"))
        .unwrap_or_default()
}

/// A visitor that interns names in the order of the document, which is the order that TLC gives them.
struct Decoder<'m>(&'m mut Machine);

impl<'de> DeserializeSeed<'de> for Decoder<'_> {
    type Value = ValueId;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<ValueId, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Decoder<'_> {
    type Value = ValueId;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a Boolean, a number, a string, an array or an object")
    }

    fn visit_bool<E: de::Error>(self, value: bool) -> Result<ValueId, E> {
        Ok(ValueId::boolean(value))
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<ValueId, E> {
        // TLC keeps the low 32 bits, so that a log may have large numbers in fields that the specification ignores.
        let number = if self.0.store.dialect == Dialect::Tlc {
            i64::from(number as i32)
        } else {
            number
        };
        Ok(self.0.store.integer(number))
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<ValueId, E> {
        self.visit_i64(number as i64)
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<ValueId, E> {
        self.visit_i64(number as i64)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<ValueId, E> {
        Ok(self.0.store.string(text))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<ValueId, A::Error> {
        let start = self.0.stack.len();
        while let Some(value) = array.next_element_seed(Decoder(self.0))? {
            self.0.stack.push(value);
        }
        Ok(self.0.finish_sequence(start))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<ValueId, A::Error> {
        let mut entries = Vec::with_capacity(8);
        while let Some(key) = object.next_key_seed(Decoder(self.0))? {
            entries.push((key, object.next_value_seed(Decoder(self.0))?));
        }
        // The last of two fields with the same name takes precedence.
        entries.reverse();
        Ok(self.0.store.function_of_entries(entries))
    }
}
