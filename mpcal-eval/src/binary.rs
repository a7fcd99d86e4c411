//! TLC's binary format for values, which `IOSerialize`, `IODeserialize` and `-dumpTrace tlc` use.
//!
//! A value is a tag followed by its parts, with big-endian numbers. Strings, field names and collections are numbered in
//! the order in which they start, and a later occurrence may refer to that number. A model value is stored as its
//! position among those of the configuration. The whole file may be compressed with gzip.

use std::io::{Read, Write};
use std::sync::Arc;

use flate2::Compression;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use mpcal_values::Value;

use crate::machine::{Eval, Failed, Machine, Operator};
use crate::value::{Kind, ValueId};

const BOOLEAN: u8 = 0;
const INTEGER: u8 = 1;
const STRING: u8 = 3;
const RECORD: u8 = 4;
const SET: u8 = 5;
const TUPLE: u8 = 7;
const FUNCTION: u8 = 9;
const MODEL_VALUE: u8 = 21;
const INTERVAL: u8 = 23;
const REFERENCE: u8 = 26;

/// The byte that marks a function whose domain is given by two bounds.
const INTERVAL_DOMAIN: u8 = 0;
/// The byte that marks a function whose keys the reader must sort.
const UNSORTED_DOMAIN: u8 = 2;

/// The maximum nesting of a value in a file.
const MAX_DEPTH: usize = 2_000;
/// The maximum size of a decompressed file.
const MAX_BYTES: u64 = 1 << 30;

/// Implements `IOSerialize`.
pub(crate) fn serialize(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let path = m.as_string(a[1])?;
    let is_compressed = m.as_boolean(a[2])?;
    if m.store
        .any_part(a[0], &mut |part| part.kind() == Kind::Symbolic)
    {
        return Err(m.mismatch("a value whose sets can be enumerated", a[0]));
    }

    let encoded = encode(
        &m.store.to_value(a[0]),
        &mut m.run.model_values.lock(),
        is_compressed,
    );
    let bytes = encoded.map_err(|cause| m.fail(format!("cannot write {path}: {cause}")))?;
    if !m.is_replaying {
        m.run
            .host
            .write_file(&path, &bytes, false)
            .map_err(|message| m.fail(message))?;
    }
    Ok(ValueId::TRUE)
}

/// Implements `IODeserialize`.
pub(crate) fn deserialize(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let path = m.as_string(a[0])?;
    let is_compressed = m.as_boolean(a[1])?;

    let mut bytes = m
        .run
        .host
        .read_file(&path)
        .map_err(|message| m.fail(message))?;
    if is_compressed {
        bytes = decompress(&bytes)
            .map_err(|cause| m.fail(format!("cannot decompress {path}: {cause}")))?;
    }
    Decoder {
        m,
        path: &path,
        rest: &bytes,
        numbered: Vec::new(),
    }
    .value(0)
}

fn decompress(compressed: &[u8]) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    match MultiGzDecoder::new(compressed)
        .take(MAX_BYTES + 1)
        .read_to_end(&mut bytes)
    {
        Ok(len) if len as u64 > MAX_BYTES => Err("its content is larger than 1 GiB".to_owned()),
        Ok(_) => Ok(bytes),
        Err(error) => Err(error.to_string()),
    }
}

/// Returns the position of `name` in `model_values`, to which it is added if it is new.
pub(crate) fn register_model_value(model_values: &mut Vec<Arc<str>>, name: &str) -> usize {
    model_values
        .iter()
        .position(|known| **known == *name)
        .unwrap_or_else(|| {
            model_values.push(name.into());
            model_values.len() - 1
        })
}

/// Returns the content of a file that holds `value`. Fails if a number is too large for the format.
pub(crate) fn encode(
    value: &Value,
    model_values: &mut Vec<Arc<str>>,
    is_compressed: bool,
) -> Result<Vec<u8>, String> {
    let mut encoder = Encoder {
        bytes: Vec::new(),
        model_values,
    };
    encoder.value(value)?;
    if !is_compressed {
        return Ok(encoder.bytes);
    }

    let mut compressor = GzEncoder::new(Vec::new(), Compression::default());
    compressor
        .write_all(&encoder.bytes)
        .and_then(|()| compressor.finish())
        .map_err(|error| error.to_string())
}

/// A writer of values. It marks every collection as unsorted, because the order of strings depends on the reader's
/// specification. Sets and records express that with a negative size.
struct Encoder<'e> {
    bytes: Vec<u8>,
    model_values: &'e mut Vec<Arc<str>>,
}

impl Encoder<'_> {
    fn integer(&mut self, number: i64) -> Result<(), String> {
        let narrow =
            i32::try_from(number).map_err(|_| format!("{number} does not fit in 32 bits"))?;
        self.bytes.extend(narrow.to_be_bytes());
        Ok(())
    }

    /// Writes a small number in two bytes, and a large one negated in four.
    fn natural(&mut self, number: usize) -> Result<(), String> {
        let Ok(small) = i16::try_from(number) else {
            return self.integer(-(number as i64));
        };
        self.bytes.extend(small.to_be_bytes());
        Ok(())
    }

    fn value(&mut self, value: &Value) -> Result<(), String> {
        match value {
            Value::Bool(truth) => self.bytes.extend([BOOLEAN, u8::from(*truth)]),
            Value::Int(number) => {
                self.bytes.push(INTEGER);
                self.integer(*number)?;
            }
            Value::Str(text) => {
                // The first two numbers have a meaning only in the process of TLC that wrote them.
                self.bytes.push(STRING);
                [0, -1, text.as_str().len() as i64]
                    .into_iter()
                    .try_for_each(|number| self.integer(number))?;
                self.bytes.extend(text.as_str().bytes());
            }
            Value::Model(name) => {
                let position = register_model_value(self.model_values, name.as_str());
                let position = i16::try_from(position)
                    .map_err(|_| "there are more than 32,768 model values")?;
                self.bytes.push(MODEL_VALUE);
                self.bytes.extend(position.to_be_bytes());
            }
            Value::Set(set) => {
                self.bytes.push(SET);
                self.integer(-(set.len() as i64))?;
                set.iter().try_for_each(|element| self.value(element))?;
            }
            Value::Seq(items) => {
                self.bytes.push(TUPLE);
                self.natural(items.len())?;
                items.iter().try_for_each(|item| self.value(item))?;
            }
            Value::Function(function) => {
                if function.keys().all(|key| matches!(key, Value::Str(_))) {
                    self.bytes.push(RECORD);
                    self.integer(-(function.len() as i64))?;
                } else {
                    self.bytes.push(FUNCTION);
                    self.natural(function.len())?;
                    self.bytes.push(UNSORTED_DOMAIN);
                }
                function.iter().try_for_each(|(key, value)| {
                    self.value(&key).and_then(|()| self.value(value))
                })?;
            }
        }
        Ok(())
    }
}

/// A reader of one file. It allocates nothing in advance, so a corrupt size costs no memory.
struct Decoder<'d> {
    m: &'d mut Machine,
    path: &'d str,
    rest: &'d [u8],
    /// The values to which a reference can refer. An entry is `None` until its value is complete.
    numbered: Vec<Option<ValueId>>,
}

impl<'d> Decoder<'d> {
    fn invalid(&mut self, cause: &str) -> Failed {
        self.m.fail(format!(
            "cannot read {} as a value in TLC's binary format: {cause}",
            self.path
        ))
    }

    fn take(&mut self, len: usize) -> Eval<&'d [u8]> {
        let (taken, rest) = self
            .rest
            .split_at_checked(len)
            .ok_or_else(|| self.invalid("the file is truncated"))?;
        self.rest = rest;
        Ok(taken)
    }

    /// Reads a signed number of `len` bytes.
    fn integer(&mut self, len: usize) -> Eval<i64> {
        let bytes = self.take(len)?;
        Ok(bytes[1..]
            .iter()
            .fold(i64::from(bytes[0] as i8), |high, low| {
                high << 8 | i64::from(*low)
            }))
    }

    /// Reads a size of four bytes, and ignores its sign.
    fn size(&mut self) -> Eval<usize> {
        Ok(self.integer(4)?.unsigned_abs() as usize)
    }

    fn natural(&mut self) -> Eval<usize> {
        match self.rest.first() {
            Some(0x80..) => self.size(),
            _ => Ok(self.integer(2)? as usize),
        }
    }

    fn value(&mut self, depth: usize) -> Eval {
        self.m.tick()?;
        if depth > MAX_DEPTH {
            return Err(self.invalid(&format!(
                "the value is nested more than {MAX_DEPTH} levels deep"
            )));
        }

        match self.take(1)?[0] {
            BOOLEAN => Ok(ValueId::boolean(self.integer(1)? != 0)),
            INTEGER => self.integer(4).and_then(|number| self.m.integer(number)),
            MODEL_VALUE => {
                let position = self.integer(2)? as usize;
                let name = self.m.run.model_values.lock().get(position).cloned();
                let name = name.ok_or_else(|| {
                    self.invalid("it has more model values than the configuration")
                })?;
                Ok(self.m.store.model_value(&name))
            }
            INTERVAL => {
                let low = self.integer(4)?;
                let high = self.integer(4)?;
                let interval = self.m.interval(low, high);
                self.m.force(interval)
            }
            REFERENCE => {
                let number = self.natural()?;
                self.numbered
                    .get(number)
                    .copied()
                    .flatten()
                    .ok_or_else(|| self.invalid("a reference has no target"))
            }
            tag => {
                let number = self.numbered.len();
                self.numbered.push(None);

                let value = self.numbered_value(tag, depth + 1)?;
                self.numbered[number] = Some(value);
                Ok(value)
            }
        }
    }

    fn numbered_value(&mut self, tag: u8, depth: usize) -> Eval {
        match tag {
            STRING => {
                self.take(8)?;
                let bytes = self.size().and_then(|len| self.take(len))?;

                // TLC writes only the low byte of each character, which preserves Latin-1.
                let latin1 = |_| bytes.iter().copied().map(char::from).collect();
                Ok(self
                    .m
                    .store
                    .string(&String::from_utf8(bytes.to_vec()).unwrap_or_else(latin1)))
            }
            SET => {
                let elements = self.size().and_then(|len| self.values(len, depth))?;
                let start = self.m.stack.len();
                self.m.stack.extend(elements);
                Ok(self.m.finish_set(start))
            }
            TUPLE => {
                let items = self.natural().and_then(|len| self.values(len, depth))?;
                Ok(self.m.store.sequence(&items))
            }
            RECORD => self.size().and_then(|len| self.entries(len, depth)),
            FUNCTION => {
                let len = self.natural()?;
                if self.take(1)?[0] != INTERVAL_DOMAIN {
                    return self.entries(len, depth);
                }

                let low = self.integer(4)?;
                let _high = self.integer(4)?;
                let values = self.values(len, depth)?;
                let entries = (low..)
                    .zip(values)
                    .map(|(key, value)| (self.m.store.integer(key), value))
                    .collect();
                Ok(self.m.store.function_of_entries(entries))
            }
            _ => Err(self.invalid(&format!(
                "the tag {tag} is unknown; if the file is compressed, pass TRUE"
            ))),
        }
    }

    fn values(&mut self, len: usize, depth: usize) -> Eval<Vec<ValueId>> {
        (0..len).map(|_| self.value(depth)).collect()
    }

    fn entries(&mut self, len: usize, depth: usize) -> Eval {
        let entries = (0..len)
            .map(|_| Ok((self.value(depth)?, self.value(depth)?)))
            .collect::<Eval<_>>()?;
        Ok(self.m.store.function_of_entries(entries))
    }
}
