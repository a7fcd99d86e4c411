//! The byte-level migration hook, [`WalConfig::migrate`](super::WalConfig::migrate).
//!
//! The input is the content of a log that was written with another schema number. The output is the same content with
//! every encoded part passed through the hook. The hook must return the current encoding, so the stored schemas are
//! discarded.

mod flatten;

pub(super) use self::flatten::flatten_all;
use super::Migration;
use super::content::ResourceContent;
use super::entry::{FIELD, INTENDED, ITEMS, NOTHING, RECORD, SEVERAL, WHOLE};
use super::entry::{frame, items_of, parse_intention, take_framed, take_name};
use super::schema::without_schemas;

/// Converts the stored value of the resource `name` with the application's byte-level migration function, `hook`. Each
/// logged change in `old` is converted separately. `schema` is the schema number with which the log was written.
pub(super) fn migrate_content(
    name: &str,
    schema: u32,
    old: &ResourceContent,
    hook: Migration,
) -> Result<ResourceContent, String> {
    let mut new = ResourceContent::default();
    // Keep the migration version, or the typed migrations would run again.
    new.descriptor = without_schemas(old);
    for change in old.changes() {
        let change = migrate_change(name, schema, change, hook)?;
        new.add(&change).ok_or_else(|| {
            format!("migrating `{name}` from schema {schema} produced an invalid delta")
        })?;
    }
    Ok(new)
}

/// The kind of encoded data that is passed to a byte-level [`Migration`] hook.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// A value that is stored in one piece.
    ///
    /// Sequences, functions and sets are stored part by part instead, and so are records that contain any of these. A
    /// log of format 2 stores every `Durable` in one piece, whatever its type.
    Value,
    /// The name of a record field. This kind occurs only for records that the log stores field by field.
    ///
    /// To delete the field, the migration hook returns no bytes for its name. A field that is new in the record type
    /// needs no migration: it takes its value from the variable's initial value.
    Field,
    /// The bytes encode one item of a stored sequence.
    Item,
    /// An argument (key) of a function, or an element of a set.
    Argument,
    /// The bytes encode one value of a stored TLA+ function (a map): the `f[x]` for some key `x`.
    Result,
}

/// Migrates one encoded change of the resource `name`, by passing each value, key and field name in the change through
/// the hook `migrate`.
pub(super) fn migrate_change(
    name: &str,
    schema: u32,
    change: &[u8],
    migrate: Migration,
) -> Result<Vec<u8>, String> {
    let part = |part: Part, bytes: &[u8]| {
        migrate(name, schema, part, bytes)
            .map_err(|error| format!("cannot migrate `{name}` from schema {schema}: {error}"))
    };
    let unreadable = || format!("cannot decode a stored change of `{name}`");
    let (kind, bytes) = change.split_first().ok_or_else(unreadable)?;
    let mut out = vec![*kind];
    let mut rest = match *kind {
        WHOLE => {
            out.extend(part(Part::Value, bytes)?);
            return Ok(out);
        }
        INTENDED => {
            let (proposal_id, entries) = parse_intention(change).ok_or_else(unreadable)?;
            frame(&mut out, proposal_id);
            for (name, change) in entries {
                frame(&mut out, name.as_bytes());
                frame(&mut out, &migrate_change(name, schema, change, migrate)?);
            }
            return Ok(out);
        }
        RECORD => return Ok(out),
        FIELD => {
            let mut rest = bytes;
            let field = take_name(&mut rest).ok_or_else(unreadable)?;
            let new_name = part(Part::Field, field.as_bytes())?;
            if new_name.is_empty() {
                return Ok(NOTHING.to_vec());
            }
            let changed = migrate_change(&format!("{name}.{field}"), schema, rest, migrate)?;
            frame(&mut out, &new_name);
            return Ok(if changed == NOTHING {
                changed
            } else {
                [out, changed].concat()
            });
        }
        SEVERAL => {
            let mut rest = bytes;
            while !rest.is_empty() {
                let change = migrate_change(
                    name,
                    schema,
                    take_framed(&mut rest).ok_or_else(unreadable)?,
                    migrate,
                )?;
                if change != NOTHING {
                    frame(&mut out, &change);
                }
            }
            return Ok(out);
        }
        ITEMS => {
            let items = items_of(bytes).ok_or_else(unreadable)?.2;
            out.extend(&bytes[..bytes.len() - items.len()]);
            items
        }
        _ => bytes,
    };
    while !rest.is_empty() {
        let first = take_framed(&mut rest).ok_or_else(unreadable)?;
        if *kind == ITEMS {
            frame(&mut out, &part(Part::Item, first)?);
            continue;
        }
        frame(&mut out, &part(Part::Argument, first)?);
        match take_framed(&mut rest).ok_or_else(unreadable)? {
            // A removed key or a set element has no value to migrate.
            short @ ([] | [_]) => frame(&mut out, short),
            [_, value @ ..] => frame(&mut out, &[&[1][..], &part(Part::Result, value)?].concat()),
        }
    }
    Ok(out)
}
