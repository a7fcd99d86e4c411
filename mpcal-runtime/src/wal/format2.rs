//! Migration of a log of format 2, which was a single file without sector-aligned records or deltas.
//!
//! The input is the old file. The output is a first file with the same values, and a backup of the old file named
//! `*.format2`.
//!
//! Format 2 is a header of 28 bytes (magic, format, schema number, snapshot length, CRC-32) followed by records: length
//! (8 bytes), CRC-32 (4), position (8), last flushed position (8), and the entries in postcard. Integers are
//! little-endian.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::Path;

use serde::Deserialize;

use super::WalConfig;
use super::entry::{Entry, ITEMS, WHOLE, frame};
use super::files::LogFiles;
use super::read::{check_schema_number, damaged};
use super::record::{self, FileHeader, MAGIC, crc32, number};
use super::schema::FORMAT_2;
use crate::base::encoding::{decode, encode_into};
use crate::host::Access;
use crate::value::{Schema, Value};

const HEADER: usize = 28;

/// The size in bytes of the length field and the checksum field at the start of a record in log format 2. The checksum
/// covers the bytes after these fields.
const LENGTH_AND_CHECKSUM: usize = 12;

#[derive(Deserialize)]
enum Change {
    Whole(Vec<u8>),
    Items { kept: u64, added: Vec<Vec<u8>> },
}

/// The value that a resource has after all records of a log in the old file format 2 have been replayed.
enum FinalValue {
    Whole(Vec<u8>),
    Items(Vec<Vec<u8>>),
}

struct Log {
    schema: u32,
    values: BTreeMap<String, FinalValue>,
    last_position: u64,
    /// The number of bytes at the end of the old log that are discarded, because a crash left a record partly written.
    torn: u64,
}

/// Atomically converts a log from the old file format 2 to the current format. Does nothing if the log is not in format
/// 2.
///
/// A crash can leave a partly written record at the end of the old log. Returns the number of bytes discarded for that
/// reason, or 0 if there were none.
pub(super) fn upgrade(files: &LogFiles, nonce: u64, config: &WalConfig) -> io::Result<u64> {
    let located = |error: io::Error| {
        io::Error::new(
            error.kind(),
            format!("{}: {error}", files.first().display()),
        )
    };
    let Some(old) = read_if_format_2(files).map_err(located)? else {
        return Ok(0);
    };
    let log = parse(&old).map_err(damaged).map_err(located)?;
    check_schema_number(log.schema, config).map_err(located)?;
    let backup = files.with_suffix("format2");
    write_file(files, &backup, &old).map_err(located)?;
    write_file(files, files.first(), &segment(&log, nonce)).map_err(located)?;
    tracing::info!(path = %files.first().display(), backup = %backup.display(), "migrated a log of format 2");
    Ok(log.torn)
}

fn read_if_format_2(files: &LogFiles) -> io::Result<Option<Vec<u8>>> {
    if !files.disk.exists(files.first())? {
        return Ok(None);
    }
    let mut file = files.disk.open(files.first(), Access::Read)?;
    let mut bytes = Vec::new();
    (&mut file).take(HEADER as u64).read_to_end(&mut bytes)?;
    if !bytes.starts_with(MAGIC) || number(&bytes, 8).map(u32::from_le_bytes) != Some(2) {
        return Ok(None);
    }
    file.read_to_end(&mut bytes)?;
    Ok(Some(bytes))
}

fn write_file(files: &LogFiles, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = files.disk.open(&files.temporary_path(), Access::Create)?;
    file.write_all(bytes)?;
    file.sync()?;
    drop(file);
    files.disk.rename(&files.temporary_path(), path)?;
    files.sync()
}

fn parse(bytes: &[u8]) -> Result<Log, String> {
    let header = || {
        let checksum = u32::from_le_bytes(number(bytes, HEADER - 4)?);
        (checksum == crc32(&bytes[..HEADER - 4])).then_some(())?;
        Some((
            u32::from_le_bytes(number(bytes, 12)?),
            u64::from_le_bytes(number(bytes, 16)?),
        ))
    };
    let (schema, snapshot_length) = header().ok_or("the file header is corrupt")?;
    let mut log = Log {
        schema,
        values: BTreeMap::new(),
        last_position: 0,
        torn: 0,
    };
    let mut rest = &bytes[HEADER..];
    while let Some(record) = Format2Record::read(rest)
        .filter(|r| log.last_position == 0 || r.position - 1 == log.last_position)
    {
        log.apply(&record)
            .ok_or_else(|| format!("cannot decode the record at position {}", record.position))?;
        rest = record.rest;
    }
    // A crash can tear only records that follow the snapshot and that no later record reports as flushed.
    let offset = bytes.len() - rest.len();
    if ((offset - HEADER) as u64) < snapshot_length || reports_flush(rest, log.last_position) {
        return Err(format!("the record at byte {offset} is corrupt"));
    }
    log.torn = rest.len() as u64;
    Ok(log)
}

/// Returns `true` if `tail`, the bytes after the last valid record, contains proof that it is corrupt and not merely
/// cut short by a crash. The proof is an intact record stating that the log was flushed beyond `last`, the sequence
/// number of the last valid record.
fn reports_flush(tail: &[u8], last: u64) -> bool {
    (1..tail.len()).any(|start| {
        let flushed = number(tail, start + LENGTH_AND_CHECKSUM + 8).map(u64::from_le_bytes);
        flushed.is_some_and(|flushed| flushed > last)
            && Format2Record::read(&tail[start..]).is_some()
    })
}

struct Format2Record<'b> {
    position: u64,
    entries: &'b [u8],
    rest: &'b [u8],
}

impl<'b> Format2Record<'b> {
    fn read(bytes: &'b [u8]) -> Option<Self> {
        let length = usize::try_from(u64::from_le_bytes(number(bytes, 0)?)).ok()?;
        let (checked, rest) = bytes.get(LENGTH_AND_CHECKSUM..)?.split_at_checked(length)?;
        let position = u64::from_le_bytes(number(checked, 0)?);
        let entries = checked.get(16..)?;
        let is_intact = position > 0 && crc32(checked) == u32::from_le_bytes(number(bytes, 8)?);
        is_intact.then_some(Self {
            position,
            entries,
            rest,
        })
    }
}

impl Log {
    fn apply(&mut self, record: &Format2Record<'_>) -> Option<()> {
        for (name, change) in decode::<Vec<(String, Change)>>(record.entries)? {
            match change {
                Change::Whole(bytes) => _ = self.values.insert(name, FinalValue::Whole(bytes)),
                Change::Items { kept, added } => {
                    let FinalValue::Items(items) = self
                        .values
                        .entry(name)
                        .or_insert(FinalValue::Items(Vec::new()))
                    else {
                        return None;
                    };
                    items.truncate(
                        usize::try_from(kept)
                            .ok()
                            .filter(|kept| *kept <= items.len())?,
                    );
                    items.extend(added);
                }
            }
        }
        self.last_position = record.position;
        Some(())
    }
}

/// Returns the bytes of a log file in the current format that replaces the old `log`. The file consists of a header and
/// a snapshot of all the values in `log`.
fn segment(log: &Log, nonce: u64) -> Vec<u8> {
    let mut records = Vec::new();
    let last = log.last_position;
    for (name, value) in &log.values {
        let change = match value {
            FinalValue::Whole(bytes) => [&[WHOLE], &bytes[..]].concat(),
            FinalValue::Items(items) => {
                let mut change = vec![ITEMS];
                encode_into(&mut change, &(0u64, 0u64));
                items.iter().for_each(|item| frame(&mut change, item));
                change
            }
        };
        let descriptor = Entry::descriptor(name, FORMAT_2).change;
        let changes = [(&name[..], &descriptor[..]), (name, &change)];
        record::write_snapshot(changes, nonce, last, &mut records);
    }
    let snapshot_length = records.len() as u64;
    let header = FileHeader {
        schema: log.schema,
        nonce,
        snapshot_length,
        after: last,
        until: last,
        ..FileHeader::default()
    };
    [header.bytes(), records].concat()
}

/// Converts `schema` to the type that the same variable had in a log of format 2.
///
/// `schema` is the type that the current compiler infers. The compiler that wrote format 2 differed in two ways:
///
/// * It used the dynamic type `Value` instead of an enum for a union of different kinds, such as `Int | Seq(Int)`. Such
///   a union needed no extra variants for model values or unassigned variables, because `Value` can hold both.
/// * It ordered the variants of an enum differently.
pub(super) fn as_in_format_2(schema: &Schema) -> Schema {
    let all = |parts: &[Schema]| parts.iter().map(as_in_format_2).collect::<Vec<_>>();
    match schema {
        Schema::OneOf(variants) => {
            let mut variants = all(variants);
            let has_constant = variants
                .iter()
                .any(|variant| matches!(variant, Schema::Constant(_)));
            let are_records = variants
                .iter()
                .all(|variant| matches!(variant, Schema::Record(..)));
            if variants.contains(&Schema::Value) || !(has_constant || are_records) {
                return Schema::Value;
            }
            if variants.first() != Some(&Schema::Constant(Value::DEFAULT_INIT)) {
                variants.sort_by_key(variant_rank);
            }
            Schema::OneOf(variants)
        }
        Schema::Seq(item) => Schema::Seq(Box::new(as_in_format_2(item))),
        Schema::Set(item) => Schema::Set(Box::new(as_in_format_2(item))),
        Schema::Function(both) => {
            Schema::Function(Box::new((as_in_format_2(&both.0), as_in_format_2(&both.1))))
        }
        Schema::Tuple(items) => Schema::Tuple(all(items)),
        Schema::Record(fields, _) => Schema::record(
            fields
                .iter()
                .map(|(name, field)| (name.clone(), as_in_format_2(field)))
                .collect(),
        ),
        Schema::Value
        | Schema::Bool
        | Schema::Int
        | Schema::Str
        | Schema::Model
        | Schema::Constant(_) => schema.clone(),
    }
}

/// Returns a sort key that reproduces the order of an enum's variants in the old log format 2. The order matters
/// because a stored enum value identifies its variant by index.
///
/// The key depends only on the kind of value that the variant holds. Variants with equal keys keep their current
/// relative order.
fn variant_rank(variant: &Schema) -> u8 {
    match variant {
        Schema::Bool | Schema::Int | Schema::Str => 0,
        Schema::Constant(Value::Str(_)) => 1,
        Schema::Constant(_) => 2,
        Schema::Value | Schema::Model | Schema::Seq(_) | Schema::Set(_) | Schema::Function(_) => 3,
        Schema::Tuple(_) | Schema::Record(..) | Schema::OneOf(_) => 3,
    }
}

/// Returns `true` if the dynamic type `Value` occurs anywhere in `schema`.
pub(super) fn has_dynamic_part(schema: &Schema) -> bool {
    match schema {
        Schema::Value => true,
        Schema::Seq(item) | Schema::Set(item) => has_dynamic_part(item),
        Schema::Function(both) => has_dynamic_part(&both.0) || has_dynamic_part(&both.1),
        Schema::Tuple(parts) | Schema::OneOf(parts) => parts.iter().any(has_dynamic_part),
        Schema::Record(fields, _) => fields.iter().any(|(_, field)| has_dynamic_part(field)),
        Schema::Bool | Schema::Int | Schema::Str | Schema::Model | Schema::Constant(_) => false,
    }
}
