//! Schema evolution: reading stored values after their types have changed.
//!
//! Values are encoded by position, and the compiler infers their types, so an ordinary edit of a model can move a field
//! or a variant. The log therefore stores a *descriptor* for each resource: its [`Schema`]s, with the model's names,
//! and a version.
//!
//! The input is the stored descriptor and the [`ResourceTypes`] of the running program. If they differ, the output is a
//! [`Converter`]. It decodes a value with the writer's schema, applies the user's migrations, and resolves the result
//! against the reader's schema by name, as Apache Avro does.
//!
//! Logs of formats 2 and 4 have no descriptors, and the running program's types say nothing about the writer's: a later
//! compiler infers other types for the same model. Such a value opens only if the program names the stored types.

mod layout;
mod outline;
mod records;
mod replay;
pub(crate) mod resolve;
mod revising;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

pub(crate) use self::layout::Layout;
pub(crate) use self::outline::Outline;
pub(crate) use self::records::Records;
pub(super) use self::replay::replay;
use super::content::ResourceContent;
use super::format2::{as_in_format_2, has_dynamic_part};
use crate::base::encoding::{decode, decode_dynamic, decode_prefix, encode, stored};
use crate::base::shard_name;
use crate::value::opaque::revision;
use crate::value::{Data, Schema, Value};

/// The index of the payload type in a descriptor's list of schemas. The payload is the data that migrations apply to: a
/// variable's value, a message or an element.
pub(crate) const PAYLOAD: usize = 0;

/// The index of the key type's schema in `Descriptor::schemas`. Only a resource that stores its data by key has a
/// schema at this index.
pub(crate) const KEY: usize = 1;

/// The empty type descriptor, which marks a value as imported from a write-ahead log of format 2. That old format
/// stored no type information.
pub(super) const FORMAT_2: &[u8] = &[];

/// The stored description of a resource's types. Its encoding is part of the log format. If the payload has no schema,
/// its [`Outline`] may follow. If it has a dynamic part, the model's [`Records`] may follow.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Descriptor {
    /// The version of the newest migration in the program that wrote the stored values, or 0 if that program registered
    /// no migrations. Only later migrations still need to be applied to the values.
    version: u32,
    /// The schemas of the types that the resource stores, indexed by `PAYLOAD` and `KEY`. An item is `None` if its type
    /// has no schema. An empty list means that no type has a schema.
    schemas: Vec<Option<Schema>>,
}

/// Returns the descriptor for `content` after `WalConfig::migrate` has re-encoded its values as the current types.
///
/// The old schemas do not describe the new bytes, so it has only the migration version. Returns `None` if there is
/// neither a value nor a version.
pub(super) fn without_schemas(content: &ResourceContent) -> Option<Arc<[u8]>> {
    let stored = content
        .descriptor
        .as_deref()
        .and_then(decode_prefix::<Descriptor>);
    let mut descriptor = stored.map(|(stored, _)| stored).unwrap_or_default();
    descriptor.schemas.fill(None);
    (descriptor.version > 0 || !content.is_empty()).then(|| encode(&descriptor).into())
}

/// Returns the schema of the payload in a stored descriptor.
pub(super) fn payload_schema(descriptor: &[u8]) -> Option<Schema> {
    let (mut descriptor, _) = decode_prefix::<Descriptor>(descriptor)?;
    descriptor.schemas.get_mut(PAYLOAD)?.take()
}

/// Replays a stored variable that was written with `schema`.
fn replay_content(schema: &Schema, content: &ResourceContent, initial: &Value) -> Option<Value> {
    content.is_intact().then_some(())?;
    replay(schema, content.changes(), initial)
}

impl ResourceContent {
    /// Replays a history that starts with a whole value by its stored schema, and returns the encoded result.
    pub(crate) fn encode_by_schema(&self) -> Option<Vec<u8>> {
        let schema = payload_schema(self.descriptor.as_deref()?)?;
        let value = replay_content(&schema, self, &Value::DEFAULT_INIT)?;
        resolve::resolve(&schema, &value, None).ok()
    }
}

/// A function that the user registered to upgrade a resource's stored value. It is wrapped to take and return a
/// dynamically typed `Value`, so that migrations of different types fit in one list.
struct MigrationStep {
    version: u32,
    /// The schema of the old type, which the migration function takes as its argument.
    input: Option<Schema>,
    run: Box<dyn Fn(Value) -> Result<Value, String> + Send + Sync>,
}

/// The migrations and declared types that were registered for one resource.
#[derive(Clone, Default)]
struct History {
    /// The migrations, in order of version.
    steps: Vec<Arc<MigrationStep>>,
    /// The types of values that were stored without a descriptor, indexed by `PAYLOAD` and `KEY`.
    declared: [Option<Schema>; 2],
}

/// The migrations that were registered with a log, and the facts that tell whether one is missing.
#[derive(Default)]
pub(super) struct Migrations {
    /// The history of each resource.
    histories: Mutex<BTreeMap<String, History>>,
    /// The records of the model to which each resource belongs.
    records: Mutex<BTreeMap<String, Arc<Records>>>,
}

impl Migrations {
    /// Registers a migration; see [`Wal::migrate`](super::Wal::migrate).
    pub(super) fn add<Old: Data, New: Data>(
        &self,
        name: &str,
        version: u32,
        migration: impl Fn(Old) -> Result<New, String> + Send + Sync + 'static,
    ) -> io::Result<()> {
        let mut all = self.histories.lock();
        let steps = &mut all.entry(name.to_owned()).or_default().steps;
        let last = steps.last().map_or(0, |step| step.version);
        if version.checked_sub(1) != Some(last) {
            let reason = format!(
                "migration {version} of `{name}` is out of order: the next version is {}",
                last + 1
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, reason));
        }
        let input = Old::schema();
        let schema = input.clone();
        let run = move |value: Value| {
            let old = typed(schema.as_ref(), &value, None).map_err(|problem| {
                format!("the value does not fit the type of its argument: {problem}")
            })?;
            migration(old).map(|new| new.to_value())
        };
        steps.push(Arc::new(MigrationStep {
            version,
            input,
            run: Box::new(run),
        }));
        Ok(())
    }

    /// Registers the type at `index` of values without a descriptor; see [`Wal::declare_type`](super::Wal::declare_type).
    pub(super) fn declare(&self, name: &str, index: usize, schema: Schema) {
        let mut all = self.histories.lock();
        all.entry(name.to_owned()).or_default().declared[index] = Some(schema);
    }

    /// Returns the type information that is needed to open the resource `name`. It combines `schemas`, which describe
    /// the resource's current types, with the migrations that are registered for the resource.
    pub(super) fn types(&self, name: &str, schemas: Vec<Option<Schema>>) -> ResourceTypes {
        // The migrations of shard 0 apply to all shards.
        let all = self.histories.lock();
        let history = all
            .get(name)
            .or_else(|| all.get(shard_name::unqualify(name)?));
        let mut types =
            ResourceTypes::with_history(name, schemas, history.cloned().unwrap_or_default());

        let records = self.records.lock().get(name).cloned();
        if let Some(records) = records.filter(|_| types.has_dynamic_part()) {
            types.encoded = encode(&(&types.current, &*records)).into();
            types.records = Some(records);
        }
        types
    }

    pub(super) fn declare_records(&self, name: &str, records: Arc<Records>) {
        self.records.lock().insert(name.to_owned(), records);
    }

    /// Returns the number of migrations of all resources.
    pub(super) fn count(&self) -> usize {
        let all = self.histories.lock();
        all.values().map(|history| history.steps.len()).sum()
    }
}

/// The type information that is needed to open a durable resource: the schemas of its types in the running program, and
/// the migrations that convert values stored by earlier programs.
pub(crate) struct ResourceTypes {
    /// The name of the durable resource. Its migrations are registered under this name, and error messages show it.
    name: String,
    current: Descriptor,
    encoded: Arc<[u8]>,
    steps: Vec<Arc<MigrationStep>>,
    declared: [Option<Schema>; 2],
    /// The outline of a payload that has no schema.
    outline: Option<Outline>,
    /// The records of the model, if the payload has a dynamic part.
    records: Option<Arc<Records>>,
}

impl ResourceTypes {
    /// Creates the type information for the durable resource `name`, with no migrations. `schemas` describes the types
    /// that the resource stores, and is indexed by [`PAYLOAD`] and [`KEY`].
    pub(crate) fn new(name: &str, schemas: Vec<Option<Schema>>) -> Self {
        Self::with_history(name, schemas, History::default())
    }

    fn with_history(name: &str, schemas: Vec<Option<Schema>>, history: History) -> Self {
        let History { steps, declared } = history;
        let current = Descriptor {
            version: steps.last().map_or(0, |step| step.version),
            schemas,
        };
        Self {
            name: name.to_owned(),
            encoded: encode(&current).into(),
            current,
            steps,
            declared,
            outline: None,
            records: None,
        }
    }

    /// Adds the outline of the payload, unless that has a schema.
    pub(crate) fn with_outline(mut self, outline: impl FnOnce() -> Outline) -> Self {
        if self.current.schemas[PAYLOAD].is_none() {
            let outline = outline();
            self.encoded = encode(&(&self.current, &outline)).into();
            self.outline = Some(outline);
        }
        self
    }

    /// Decodes a stored descriptor. Fails if its outline shows that the payload's type would misread the stored values.
    fn read_descriptor(&self, bytes: &[u8]) -> io::Result<Descriptor> {
        let (stored, outline) = decode_prefix::<Descriptor>(bytes)
            .ok_or_else(|| self.refusal("its schema cannot be read"))?;

        let outline =
            decode::<Outline>(outline).filter(|_| matches!(stored.schemas.first(), Some(None)));
        let outlines = self.outline.as_ref().zip(outline);
        match outlines.and_then(|(current, stored)| current.conflict(&stored)) {
            Some(conflict) if stored.version == self.current.version => Err(self.refusal(&format!(
                "its hand-written type has changed: {conflict}\n  help: raise `WalConfig::schema` and convert the bytes \
                 in `WalConfig::migrate`, or run the previous program; the stored value is unchanged"
            ))),
            Some(_) | None => Ok(stored),
        }
    }

    /// Returns the records that the writer of the `stored` descriptor has built and this program does not, unless a
    /// migration is about to run.
    fn outdated_records(&self, stored: &[u8]) -> Option<Records> {
        let mut current = Records::clone(self.records.as_deref()?);
        current.add_all(self.current.schemas[PAYLOAD].as_ref()?);

        let (stored, records) = decode_prefix::<Descriptor>(stored)?;
        let mut written = decode::<Records>(records).unwrap_or_default();
        written.add_all(stored.schemas.get(PAYLOAD)?.as_ref()?);

        let outdated = written.without(&current);
        (stored.version == self.current.version && !outdated.is_empty()).then_some(outdated)
    }

    /// Returns the encoded description of the resource's current types. The log stores it with the resource's values,
    /// so that a later program can detect a change of type.
    pub(crate) fn descriptor(&self) -> &Arc<[u8]> {
        &self.encoded
    }

    /// Returns `true` if a part of the resource's current types is the dynamic `Value`.
    pub(super) fn has_dynamic_part(&self) -> bool {
        self.current.schemas.iter().flatten().any(has_dynamic_part)
    }

    /// Returns a converter that upgrades the resource's logged values to the types of the running program. Returns
    /// `None` if the values need no conversion.
    ///
    /// `stored` is the encoded type descriptor that the log holds for those values, if it holds one.
    pub(crate) fn converter(&self, stored: Option<&[u8]>) -> io::Result<Option<Converter<'_>>> {
        let is_format_2 = stored == Some(FORMAT_2);
        let outdated = stored.and_then(|stored| self.outdated_records(stored));
        let mut stored = match stored {
            Some(stored) if *stored == *self.encoded => return Ok(None),
            Some(FORMAT_2) | None => self.declared(is_format_2)?,
            Some(stored) => self.read_descriptor(stored)?,
        };
        if stored.schemas.is_empty() {
            stored.schemas = vec![None; self.current.schemas.len()];
        }

        if stored.version > self.current.version {
            return Err(self.refusal(&format!(
                "it was written after migration {}, which this program does not register\n  help: run the newer program, or \
                 keep that call of `Wal::migrate`",
                stored.version
            )));
        }
        if stored.schemas.len() != self.current.schemas.len() {
            return Err(self
                .refusal("it was written by another kind of resource\n  help: use another name"));
        }
        let is_unchanged =
            |(stored, current): (&Option<Schema>, _)| stored.is_none() || stored == current;
        let is_current = stored.version == self.current.version
            && stored
                .schemas
                .iter()
                .zip(&self.current.schemas)
                .all(is_unchanged);
        // A value of format 2 may be dynamic although the declared type is not. Only decoding can reveal that.
        let may_be_dynamic = is_format_2
            && stored.schemas[PAYLOAD]
                .as_ref()
                .is_some_and(has_dynamic_part);
        let is_needed = !is_current || may_be_dynamic || outdated.is_some();
        Ok(is_needed.then_some(Converter {
            outdated,
            types: self,
            stored,
            may_be_dynamic,
        }))
    }

    /// Returns the encoded descriptor for a value that was stored without one.
    ///
    /// # Errors
    /// Fails if the program has not named the stored types.
    pub(super) fn declared_descriptor(&self) -> io::Result<Arc<[u8]>> {
        Ok(encode(&self.declared(false)?).into())
    }

    /// Returns the types of a value that was stored without a descriptor, as the program has named them.
    fn declared(&self, is_format_2: bool) -> io::Result<Descriptor> {
        let mut schemas = Vec::new();
        for index in 0..self.current.schemas.len() {
            let schema = self.declared_schema(index)?;
            schemas.push(match schema {
                Some(schema) if is_format_2 => Some(as_in_format_2(schema)),
                Some(_) | None => schema.cloned(),
            });
        }
        Ok(Descriptor {
            version: 0,
            schemas,
        })
    }

    /// Returns the declared type at `index`, or else the argument type of the first migration.
    ///
    /// A type without a schema is hand-written, so it does not depend on the compiler and needs no declaration.
    fn declared_schema(&self, index: usize) -> io::Result<Option<&Schema>> {
        if let Some(declared) = self.declared.get(index).and_then(Option::as_ref) {
            return Ok(Some(declared));
        }
        if let Some(first) = self.steps.first().filter(|_| index == PAYLOAD) {
            return Ok(first.input.as_ref());
        }
        let Some(current) = &self.current.schemas[index] else {
            return Ok(None);
        };

        let (part, method) = if index == KEY {
            ("keys", "declare_key_type")
        } else {
            ("values", "declare_type")
        };
        Err(self.refusal(&format!(
            "the log does not record the type of its {part}, as in releases 0.1.0 and 0.1.1, and they would be misread if \
             that type has changed\n  new type: {current}\n  help: call `wal.{method}({:?}, ...)` before opening it, with the \
             type that the writing program had; the stored value is unchanged",
            self.name
        )))
    }

    /// Returns the error to report when a stored value cannot be decoded although no change of its type was detected.
    pub(crate) fn undecodable(&self) -> io::Error {
        if let Some(reason) = revision::take_refusal() {
            return self.refusal(&reason);
        }
        self.refusal(&format!(
            "it holds a value of another type than {}\n  help: run the program that wrote it, or register a migration that \
             takes the old type with `Wal::migrate`\n  help: if one of your Rust types has gained a field, give that field \
             `#[serde(default)]`",
            shown(self.current.schemas[PAYLOAD].as_ref())
        ))
    }

    fn refusal(&self, reason: &str) -> io::Error {
        io::Error::new(
            io::ErrorKind::InvalidData,
            format!("cannot open `{}`: {reason}", self.name),
        )
    }
}

/// A conversion from the stored types of a resource to the current ones.
pub(crate) struct Converter<'t> {
    types: &'t ResourceTypes,
    stored: Descriptor,
    /// The records that a dynamic part must not hold.
    outdated: Option<Records>,
    /// `true` if the variable's stored bytes may encode a dynamically typed `Value` instead of the variable's own type.
    /// The old release that wrote log format 2 stored recursive types as `Value`s.
    may_be_dynamic: bool,
}

impl Converter<'_> {
    /// Reads a stored variable that was written with an older type, and converts it to `T`. `content` may hold a series
    /// of deltas, which are replayed first. A record field that the stored value lacks takes its value from `initial`.
    pub(crate) fn variable<T: Data>(
        &self,
        content: &ResourceContent,
        initial: &T,
    ) -> io::Result<T> {
        let initial = initial.to_value();
        let replay = |schema: &Schema| replay_content(schema, content, &initial);
        let mut value = replay(self.stored_schema(PAYLOAD)?);
        if value.is_none() && self.may_be_dynamic {
            value =
                replay(&Schema::Value).or_else(|| replay(&Schema::Seq(Box::new(Schema::Value))));
        }
        self.data(value, &initial)
    }

    /// Converts the stored state of an archetype like [`variable`](Self::variable). `initial` and the result are encoded.
    pub(crate) fn state(&self, content: &ResourceContent, initial: &[u8]) -> io::Result<Vec<u8>> {
        // The history starts with a whole state, so the replay needs no initial value.
        let stored = replay_content(self.stored_schema(PAYLOAD)?, content, &Value::DEFAULT_INIT);
        let stored = stored.ok_or_else(|| self.corrupt(PAYLOAD))?;
        self.convert(PAYLOAD, stored, self.decode_current(initial).as_ref())
    }

    fn decode_current(&self, payload: &[u8]) -> Option<Value> {
        stored::decode_dynamic(self.types.current.schemas[PAYLOAD].as_ref()?, payload)
    }

    /// Decodes `bytes`, a complete value that was written with an older type, and converts the value to `T`. A record
    /// field that the stored value lacks takes its value from `initial`.
    pub(crate) fn whole<T: Data>(&self, bytes: &[u8], initial: &T) -> io::Result<T> {
        // A replicated value may come from a peer, so it keeps the limit on nesting.
        self.data(
            decode_dynamic(self.stored_schema(PAYLOAD)?, bytes),
            &initial.to_value(),
        )
    }

    fn data<T: Data>(&self, stored: Option<Value>, initial: &Value) -> io::Result<T> {
        let value = self.migrated(stored.ok_or_else(|| self.corrupt(PAYLOAD))?)?;
        let schema = self.types.current.schemas[PAYLOAD].as_ref();
        let converted: T = typed(schema, &value, Some(initial))
            .map_err(|problem| self.refusal(PAYLOAD, &problem))?;
        self.check_records(&|| Some(converted.to_value()))?;
        Ok(converted)
    }

    /// Fails if the `converted` payload still holds an outdated record.
    fn check_records(&self, converted: &dyn Fn() -> Option<Value>) -> io::Result<()> {
        let outdated = self.outdated.as_ref();
        let Some(fields) = outdated.and_then(|records| records.find_in(&converted()?)) else {
            return Ok(());
        };

        let problem = format!(
            "a part of the dynamic type `Value` holds a record with the fields `{}`, which the model no longer builds",
            fields.join("`, `")
        );
        Err(self.refusal(PAYLOAD, &problem))
    }

    /// Upgrades one stored payload to the type that the running program uses, and returns its new encoding. A payload
    /// is a variable's value, a message or an element of a collection.
    ///
    /// `initial` is an encoded value of the new type. It supplies the record fields that the stored payload lacks.
    pub(crate) fn payload(&self, mut bytes: &[u8], initial: Option<&[u8]>) -> io::Result<Vec<u8>> {
        let initial = initial.and_then(|initial| self.decode_current(initial));
        let converted = self.take(PAYLOAD, &mut bytes, initial.as_ref())?;
        bytes
            .is_empty()
            .then_some(converted)
            .ok_or_else(|| self.corrupt(PAYLOAD))
    }

    /// Re-encodes the value at the front of `bytes` from its stored type to its current type, and advances `bytes` past
    /// the value. `index` selects the type, and is `PAYLOAD` or `KEY`.
    fn take(
        &self,
        index: usize,
        bytes: &mut &[u8],
        initial: Option<&Value>,
    ) -> io::Result<Vec<u8>> {
        let value = stored::take_dynamic(self.stored_schema(index)?, bytes)
            .ok_or_else(|| self.corrupt(index))?;
        self.convert(index, value, initial)
    }

    /// Migrates a stored value, and encodes it as the current type at `index`.
    fn convert(
        &self,
        index: usize,
        mut value: Value,
        initial: Option<&Value>,
    ) -> io::Result<Vec<u8>> {
        if index == PAYLOAD {
            value = self.migrated(value)?;
        }
        let schema = self.types.current.schemas[index].as_ref();
        let schema = schema.ok_or_else(|| self.unsupported(index, "the new type has no schema"))?;
        let bytes = resolve::resolve(schema, &value, initial)
            .map_err(|mismatch| self.refusal(index, &mismatch.to_string()))?;
        self.check_records(&|| stored::decode_dynamic(schema, &bytes))?;
        Ok(bytes)
    }

    /// Runs the pending migrations on a stored `value`, in order. A migration is pending if its version is higher than
    /// the version stored with the value.
    fn migrated(&self, mut value: Value) -> io::Result<Value> {
        for step in self
            .types
            .steps
            .iter()
            .filter(|step| step.version > self.stored.version)
        {
            let failed = |error| {
                self.describe(
                    PAYLOAD,
                    &format!("migration {} failed: {error}", step.version),
                    "fix it",
                )
            };
            value = (step.run)(value).map_err(failed)?;
        }
        Ok(value)
    }

    fn stored_schema(&self, index: usize) -> io::Result<&Schema> {
        let schema = self.stored.schemas[index]
            .as_ref()
            .or_else(|| self.assumed_schema(index));
        schema.ok_or_else(|| self.unsupported(index, "the stored type has no schema"))
    }

    /// Returns the schema to assume for the type at `index` (`PAYLOAD` or `KEY`) when the log stores no schema for that
    /// type.
    ///
    /// A payload that still has to be migrated is assumed to have the input schema of its next migration. In all other
    /// cases, the result is the running program's schema.
    fn assumed_schema(&self, index: usize) -> Option<&Schema> {
        match self
            .types
            .steps
            .iter()
            .find(|step| index == PAYLOAD && step.version > self.stored.version)
        {
            Some(step) => step.input.as_ref(),
            None => self.types.current.schemas[index].as_ref(),
        }
    }

    fn corrupt(&self, index: usize) -> io::Error {
        let help = "if the log is from before format 5, give `Wal::declare_type` the exact type that was stored";
        self.describe(
            index,
            "the stored bytes are not a value of the stored type",
            help,
        )
    }

    /// Builds the error for a stored type that cannot be converted to the current type automatically. The message tells
    /// the user to convert the bytes in `WalConfig::migrate`.
    ///
    /// `index` identifies the type that changed, and is `PAYLOAD` or `KEY`.
    pub(crate) fn unsupported(&self, index: usize, problem: &str) -> io::Error {
        self.describe(
            index,
            problem,
            "raise `WalConfig::schema` and convert the bytes in `WalConfig::migrate`",
        )
    }

    fn refusal(&self, index: usize, problem: &str) -> io::Error {
        if index != PAYLOAD {
            return self.describe(index, problem, "keep the stored keys in the model");
        }
        let name = &self.types.name;
        let next = self.types.current.version.saturating_add(1);
        self.describe(
            index,
            problem,
            &format!("call `wal.migrate({name:?}, {next}, |old| ...)` before opening it"),
        )
    }

    fn describe(&self, index: usize, problem: &str, help: &str) -> io::Error {
        let [stored, current] =
            [&self.stored, &self.types.current].map(|types| shown(types.schemas[index].as_ref()));
        self.types.refusal(&format!(
            "{problem}\n  stored type: {stored}\n  new type:    {current}\n  help: {help}, or run the previous program; the \
             stored value is unchanged"
        ))
    }
}

/// Converts a dynamically typed `value` from the log to the Rust type `T`, which `schema` describes. Record fields are
/// matched by name. `initial` supplies the fields that `value` lacks.
fn typed<T: Data>(
    schema: Option<&Schema>,
    value: &Value,
    initial: Option<&Value>,
) -> Result<T, String> {
    match schema {
        None | Some(Schema::Value) => T::from_value(value).map_err(|error| error.0),
        Some(schema) => {
            let bytes = resolve::resolve(schema, value, initial)
                .map_err(|mismatch| mismatch.to_string())?;
            stored::decode(&bytes).ok_or_else(|| {
                format!(
                    "`{}` does not match its own schema",
                    std::any::type_name::<T>()
                )
            })
        }
    }
}

fn shown(schema: Option<&Schema>) -> String {
    schema.map_or_else(|| "(no schema)".to_owned(), Schema::to_string)
}
