//! Opening and closing the resources of a log, with schema checks and migrations.

use std::any::Any;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::catalog::{AnyResource, CatalogEntry, name_in_use};
use super::opaque_sets::{self, Renamings};
use super::schema::{KEY, PAYLOAD};
use super::{Converter, Entry, LoggedResource, ResourceContent, ResourceTypes, Wal};
use crate::value::opaque::revision;
use crate::value::{Data, Schema};

/// A function that builds a resource from its stored content.
type Constructor<'c> = Box<
    dyn FnOnce(Option<&mut ResourceContent>, Option<&Converter<'_>>) -> io::Result<AnyResource>
        + 'c,
>;

impl Wal {
    /// Registers a migration for the resource called `name`. Call it before you open the resource.
    ///
    /// Added variants, and added fields that have an initial value or a default, need no migration: the log resolves
    /// them by name. After any other change of type, opening the resource fails until a migration covers the change.
    ///
    /// Versions count up from 1 for each name. The log stores each resource with the highest version that was
    /// registered for it, or 0. Opening the resource runs the migrations with higher versions, in order, so each runs
    /// once. Keep the migrations in the program: a resource whose stored version is not registered is refused, because
    /// a newer program wrote it.
    ///
    /// `Old` and `New` may be generated types or the dynamic [`Value`](crate::value::Value). Both are resolved by name.
    /// A migration runs while the log's catalog is locked, so it must not open a resource or otherwise use this log.
    ///
    /// | resource | `name` | argument of the migration |
    /// | --- | --- | --- |
    /// | `Durable`, `DurableLog` | its name | the whole value |
    /// | a [`DurableCell`](crate::DurableCell) | its name | the whole state |
    /// | a durable archetype | its name | a record of its variables, `pc` and `stack` |
    /// | durable `Mailboxes` | their name | each pending message |
    /// | a `Replica` of a set or map | its name | each element of a set, each value of a map |
    /// | a `Replicated` variable | `set.variable` | the whole value, on each read until the variable is written |
    ///
    /// # Errors
    /// Fails if `version` is not the next version for `name`, or if the resource is already open.
    ///
    /// # Examples
    ///
    /// ```
    /// use mpcal_runtime::resource::Durable;
    /// use mpcal_runtime::wal::{Wal, WalConfig};
    ///
    /// # fn main() -> std::io::Result<()> {
    /// # let directory = tempfile::tempdir()?;
    /// let wal = Wal::open(directory.path().join("node.wal"), &WalConfig::default())?;
    /// wal.migrate("balance", 1, |dollars: i64| dollars.checked_mul(100).ok_or("overflow".to_owned()))?;
    /// let cents = Durable::new(&wal, "balance", 0)?;
    /// # assert_eq!(cents.load(), 0);
    /// # Ok(())
    /// # }
    /// ```
    pub fn migrate<Old: Data, New: Data>(
        &self,
        name: &str,
        version: u32,
        migration: impl Fn(Old) -> Result<New, String> + Send + Sync + 'static,
    ) -> io::Result<()> {
        if self.0.catalog.is_claimed(name) {
            let reason = format!(
                "`{name}` is already open: register migration {version} before you open it"
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, reason));
        }
        self.0.migrations.add(name, version, migration)
    }

    /// Declares the type with which release 0.1.0 or 0.1.1 stored the resource called `name`. Call it before you open
    /// the resource.
    ///
    /// Logs of those releases have no schemas, and today's compiler may infer other types for the same model. Opening
    /// such a resource therefore fails unless this call, or the argument of [migration](Self::migrate) 1, names the
    /// stored type. The log then converts the value by name, and stores the new schema with it. The call has no effect on
    /// a value that was stored with a schema.
    ///
    /// `schema` describes what [`migrate`](Self::migrate) would pass to a migration. List fields and variants in the
    /// order in which the old program's Rust type has them.
    ///
    /// # Examples
    ///
    /// ```
    /// use mpcal_runtime::resource::Durable;
    /// use mpcal_runtime::value::Schema;
    /// use mpcal_runtime::wal::{Wal, WalConfig};
    ///
    /// # fn main() -> std::io::Result<()> {
    /// # let directory = tempfile::tempdir()?;
    /// let wal = Wal::open(directory.path().join("node.wal"), &WalConfig::default())?;
    /// wal.declare_type("term", Schema::Int);
    /// let term = Durable::new(&wal, "term", 0)?;
    /// # assert_eq!(term.load(), 0);
    /// # Ok(())
    /// # }
    /// ```
    pub fn declare_type(&self, name: &str, schema: Schema) {
        self.0.migrations.declare(name, PAYLOAD, schema);
    }

    /// Declares the type of the keys of the resource called `name`, as [`declare_type`](Self::declare_type) does for its
    /// values. The keys are those of a `LastWriterWinsMap`, or the ids of the members of a `ReplicatedSet`.
    pub fn declare_key_type(&self, name: &str, schema: Schema) {
        self.0.migrations.declare(name, KEY, schema);
    }

    /// Returns the type information that is needed to open the resource `name`. It combines `schemas`, which describe
    /// the resource's current types, with the migrations that are registered for the resource.
    pub(crate) fn types(&self, name: &str, schemas: Vec<Option<Schema>>) -> ResourceTypes {
        self.0.migrations.types(name, schemas)
    }

    /// Declares the `records` that a dynamic part of the resource `name` may hold. Call it before that is opened.
    pub(crate) fn declare_records(&self, name: &str, records: Arc<super::Records>) {
        self.0.migrations.declare_records(name, records);
    }

    /// Returns the number of registered migrations.
    pub(crate) fn migration_count(&self) -> usize {
        self.0.migrations.count()
    }

    /// Returns a description of the types of a replicated value that an older release stored without type information.
    ///
    /// The first call takes the types that the program has declared, and logs them under `name`. Later calls return the
    /// logged description. It is logged apart from the value because a single node cannot rewrite a replicated value.
    ///
    /// # Errors
    /// Fails if no description is logged, and the program has declared no type.
    pub(crate) fn declared_descriptor(
        &self,
        name: &str,
        types: &ResourceTypes,
    ) -> io::Result<Arc<[u8]>> {
        let logged = self.0.catalog.with_entry(name, |entry| match entry {
            CatalogEntry::Unclaimed(content) => content.descriptor.clone(),
            CatalogEntry::Live(..) | CatalogEntry::Absent => None,
        });
        if let Some(logged) = logged {
            return Ok(logged);
        }

        let descriptor = types.declared_descriptor()?;
        Ok(self.0.catalog.descriptor_or_insert(name, || {
            self.0
                .deferred
                .push(vec![Entry::descriptor(name, &descriptor)], true);
            descriptor
        }))
    }

    /// Opens the resource called `name` in this log. If it is already open, returns it with `false`. Otherwise calls
    /// `make` to create it from its stored content, and returns it with `true`.
    ///
    /// This method is for the runtime's own data. A resource that stores values of the model must use
    /// [`claim_typed`](Self::claim_typed).
    ///
    /// # Errors
    /// Fails if a resource of another type owns the name, or if `make` fails.
    pub(crate) fn claim<R: LoggedResource>(
        &self,
        name: &str,
        make: impl FnOnce(Option<&mut ResourceContent>) -> io::Result<Arc<R>>,
    ) -> io::Result<(Arc<R>, bool)> {
        self.0.catalog.load(name)?;
        let claimed = self.0.catalog.claim(name, None, |content| {
            Ok(make(content.filter(|content| !content.is_empty()))?)
        })?;
        downcast(name, claimed)
    }

    /// Opens the resource `name` like [`claim`](Self::claim), and also handles changes to the resource's types. It
    /// compares `types` with the types that the log has stored for the resource, and records `types` if they differ.
    ///
    /// The callback `make` builds the resource from its stored value. If that value was written with other types,
    /// `make` also receives a converter, and must pass every stored value through it.
    pub(crate) fn claim_typed<R: LoggedResource>(
        &self,
        name: &str,
        types: &ResourceTypes,
        make: impl FnOnce(Option<&mut ResourceContent>, Option<&Converter<'_>>) -> io::Result<Arc<R>>,
    ) -> io::Result<(Arc<R>, bool)> {
        self.0.catalog.load(name)?;
        self.claim_streaming(name, types, make)
    }

    /// Opens the resource `name` like [`claim_typed`](Self::claim_typed), without reading all of its stored changes into
    /// memory first. Unless `make` receives a converter, it may use the content only through [`ResourceContent::take`].
    pub(crate) fn claim_streaming<R: LoggedResource>(
        &self,
        name: &str,
        types: &ResourceTypes,
        make: impl FnOnce(Option<&mut ResourceContent>, Option<&Converter<'_>>) -> io::Result<Arc<R>>,
    ) -> io::Result<(Arc<R>, bool)> {
        let make: Constructor<'_> = Box::new(|content, converter| Ok(make(content, converter)?));
        let claimed = self.claim_erased(name, types, make);
        claimed
            .and_then(|claimed| downcast(name, claimed))
            .inspect_err(|_| self.0.has_refused.store(true, Ordering::Release))
    }

    /// Does the work of [`claim_streaming`](Self::claim_streaming) once for all types of resources.
    fn claim_erased(
        &self,
        name: &str,
        types: &ResourceTypes,
        make: Constructor<'_>,
    ) -> io::Result<(AnyResource, bool)> {
        let history = self.opaque_sets_for(types);
        let mut renaming_check = Ok(());
        let make_and_record = |content: Option<&mut ResourceContent>| {
            let stored = content
                .as_ref()
                .and_then(|content| content.descriptor.clone());
            let mut content = content.filter(|content| !content.is_empty());
            let is_stored = content.is_some();

            // A follower has decoded the bytes as the program's type, which is right only if they were stored as that.
            let is_current = stored.as_ref() == Some(types.descriptor());
            if let Some(content) = content.as_mut().filter(|_| !is_current) {
                content.decoded = None;
            }

            let converter = if is_stored {
                types.converter(stored.as_deref())?
            } else {
                None
            };
            if let Some(content) = content.as_mut().filter(|_| converter.is_some()) {
                tracing::info!(name, "converting a stored value to its new type");
                content.load()?;
            }

            // A byte-level migration discards the schema, and may add fields that only the initial value supplies. They
            // must be stored before a delta refers to them, or the next migration would lack the delta's base.
            let may_lack_fields =
                !is_current && content.as_ref().is_some_and(|content| content.has_fields());

            // Later deltas refer to the revised encodings of opaque values, so those must be stored too.
            let open = || revision::observing(|| make(content, converter.as_ref()));
            let ((resource, is_revised), renamings) = match history {
                Some(history) => history.convert(open),
                None => (open(), Renamings::new()),
            };
            let resource = resource?;

            // Dropping the resource needs the catalog's lock, so the error must wait until that is released.
            renaming_check = opaque_sets::check(name, &renamings);
            let is_converted =
                converter.is_some() || may_lack_fields || is_revised || !renamings.is_empty();
            if renaming_check.is_ok() && (is_converted || !is_current) {
                let mut entries = vec![Entry::descriptor(name, types.descriptor())];
                if let Some(emit) = is_converted.then(|| resource.capture()).flatten() {
                    emit(&mut |change| entries.push(Entry::of(name, change)));
                }
                self.0.deferred.push(entries, is_stored);
            }
            Ok(resource)
        };
        let claimed = self
            .0
            .catalog
            .claim(name, Some(types.descriptor().clone()), make_and_record);
        renaming_check.and(claimed)
    }

    /// Releases `name`, and keeps the resource's content for the next resource with that name. Every resource must call
    /// this when it is dropped.
    pub(crate) fn release(&self, name: &str, content: impl FnOnce() -> Option<ResourceContent>) {
        // A user's `Serialize` may panic, and the name must still be released because other threads may wait for it.
        let content = catch_unwind(AssertUnwindSafe(content))
            .unwrap_or_else(|_| Some(ResourceContent::lost()));
        self.0.catalog.release(name, content);
    }
}

/// Restores the type of a claimed resource. Fails if a resource of another type owns `name`.
fn downcast<R: LoggedResource>(
    name: &str,
    (resource, is_new): (AnyResource, bool),
) -> io::Result<(Arc<R>, bool)> {
    let resource: Arc<dyn Any + Send + Sync> = resource;
    match resource.downcast() {
        Ok(resource) => Ok((resource, is_new)),
        Err(_) => Err(name_in_use(name)),
    }
}
