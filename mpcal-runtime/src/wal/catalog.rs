//! The catalog of a log: a map from each name to its stored value, or to the open resource that owns the name.
//!
//! The catalog starts with the values that recovery read. Opening a resource *claims* a name and takes its value, and
//! dropping the resource releases the name and returns the value. Compaction reads every value through the catalog.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Weak};

use parking_lot::{Condvar, Mutex};

use super::content::ResourceContent;
use super::entry::Entry;

/// A closure that serializes a resource's value as it was when the closure was created. It passes the encoded value to
/// a callback, one change at a time. Compaction uses it to serialize a value after releasing the resource's lock.
pub(crate) type ChangeEmitter = Box<dyn FnOnce(&mut dyn FnMut(&[u8])) + Send>;

/// A resource that stores its value in a write-ahead log under a unique name. Compaction uses this trait to get the
/// current value of each open resource.
pub(crate) trait LoggedResource: Any + Send + Sync {
    /// Returns the lock that every commit to this resource holds while it appends to the log. Compaction takes the lock
    /// to capture the resource's value between two commits.
    fn commit_lock(&self) -> &parking_lot::Mutex<()>;

    /// Captures the resource's current value for a snapshot of the log. The result is a function that serializes the
    /// value later. Returns `None` if the resource has never written a value to the log.
    ///
    /// The caller holds the resource's commit lock, so this method must be cheap. The returned function runs after the
    /// lock is released.
    fn capture(&self) -> Option<ChangeEmitter>;
}

/// An open resource whose type is erased.
pub(super) type AnyResource = Arc<dyn LoggedResource>;

/// The index of the resources in a write-ahead log. It maps each resource name to the resource if that is open, and
/// otherwise to the stored value.
#[derive(Default)]
pub(super) struct Catalog {
    names: Mutex<CatalogState>,
    /// Signalled when a resource that is being dropped has released its name.
    released: Condvar,
}

#[derive(Default)]
struct CatalogState {
    /// The stored values of the resources that are not open, by resource name. A value gets here when recovery reads it
    /// from the log, or when its resource is dropped. It stays until a resource is opened under that name.
    unclaimed: BTreeMap<String, Arc<ResourceContent>>,
    /// The open resources, by name.
    claims: BTreeMap<String, Claim>,
    /// The names whose resources have been dropped, and have left a value.
    released_names: BTreeSet<String>,
}

/// A record that an open durable resource is using a name in the write-ahead log. Only one resource can use a name at a
/// time.
struct Claim {
    holder: Weak<dyn LoggedResource>,
    /// The encoded description of the resource's types. The log stores it so that a later version of the program can
    /// detect that the types have changed.
    descriptor: Option<Arc<[u8]>>,
}

impl CatalogState {
    /// Checks whether a crash has left the last write to the resource `name` undecided, so that the resource cannot be
    /// opened yet. Returns the name of the `ReplicatedSet` whose replicas must decide on that write, or `None` if there
    /// is no such write.
    fn in_doubt(&self, name: &str) -> Option<&str> {
        let mentions = |content: &ResourceContent| {
            content
                .intended()
                .is_some_and(|(_, all)| all.iter().any(|(n, _)| *n == name))
        };
        self.unclaimed
            .iter()
            .find(|(_, content)| mentions(content))
            .map(|(by, _)| by.trim_end_matches(INTENTION))
    }

    fn holder(&self, name: &str) -> OwnerState {
        match self.claims.get(name).map(|claim| claim.holder.upgrade()) {
            Some(Some(holder)) => OwnerState::Live(holder),
            Some(None) => OwnerState::Dropped,
            None => OwnerState::None,
        }
    }
}

/// The result of checking who uses a name in the log: an open resource, a resource that is being dropped, or none.
enum OwnerState {
    Live(Arc<dyn LoggedResource>),
    /// The resource is being dropped, but has not released the name yet.
    Dropped,
    None,
}

/// The result of looking up a name in the catalog.
pub(super) enum CatalogEntry {
    /// The name belongs to an open resource. The fields are the resource and the encoded description of its types.
    Live(Arc<dyn LoggedResource>, Option<Arc<[u8]>>),
    /// The log holds a value under the name, but no open resource is using the name. The field is that value.
    Unclaimed(Arc<ResourceContent>),
    Absent,
}

/// The suffix of the names under which intentions are logged. An *intention* holds the entries that a critical section
/// will write if the replicas decide to commit it.
pub(crate) const INTENTION: &str = "/intention";

/// Returns the error for opening a name that another resource already owns.
pub(crate) fn name_in_use(name: &str) -> io::Error {
    io::Error::new(
        io::ErrorKind::AlreadyExists,
        format!(
            "cannot open `{name}`: another resource of this log has that name; choose a different name"
        ),
    )
}

impl Catalog {
    pub(super) fn new(unclaimed: BTreeMap<String, ResourceContent>) -> Self {
        let unclaimed = unclaimed
            .into_iter()
            .map(|(name, content)| (name, Arc::new(content)))
            .collect();
        Self {
            names: Mutex::new(CatalogState {
                unclaimed,
                ..CatalogState::default()
            }),
            ..Self::default()
        }
    }

    /// Returns the names of the stored values that no resource has open.
    pub(super) fn unclaimed(&self) -> Vec<String> {
        let names = self.names.lock();
        names
            .unclaimed
            .iter()
            .filter(|(_, content)| !content.is_empty())
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// Returns the encoded type description that the catalog keeps under `name`. If there is none yet, calls `make` to
    /// create the description and keeps the result.
    ///
    /// Descriptions and resources share one namespace, so `name` must differ from every resource name.
    pub(super) fn descriptor_or_insert(
        &self,
        name: &str,
        make: impl FnOnce() -> Arc<[u8]>,
    ) -> Arc<[u8]> {
        let mut names = self.names.lock();
        Arc::make_mut(names.unclaimed.entry(name.to_owned()).or_default())
            .descriptor
            .get_or_insert_with(make)
            .clone()
    }

    /// Adds an unclaimed value under a new `name`. `append` logs it, before a compaction can see it.
    pub(super) fn insert(
        &self,
        name: &str,
        content: Arc<ResourceContent>,
        append: impl FnOnce(),
    ) -> io::Result<()> {
        let mut names = self.names.lock();
        if names.claims.contains_key(name) || names.unclaimed.contains_key(name) {
            return Err(name_in_use(name));
        }

        append();
        names.unclaimed.insert(name.to_owned(), content);
        Ok(())
    }

    /// Forgets the unclaimed values `names`.
    pub(super) fn remove_unclaimed(&self, names: &[String]) {
        let mut state = self.names.lock();
        for name in names {
            state.unclaimed.remove(name);
        }
    }

    /// Returns `true` if a resource with a value has had `name` since the log was opened, and has been dropped.
    pub(super) fn was_released(&self, name: &str) -> bool {
        self.names.lock().released_names.contains(name)
    }

    /// Returns `true` if an open resource owns `name`.
    pub(super) fn is_claimed(&self, name: &str) -> bool {
        self.names.lock().claims.contains_key(name)
    }

    /// Opens the resource called `name`. If it is already open, returns it with `false`. Otherwise calls `make` to
    /// create it from its stored content, and returns it with `true`. The catalog stays locked while `make` runs.
    pub(super) fn claim(
        &self,
        name: &str,
        descriptor: Option<Arc<[u8]>>,
        make: impl FnOnce(Option<&mut ResourceContent>) -> io::Result<AnyResource>,
    ) -> io::Result<(AnyResource, bool)> {
        let mut names = self.names.lock();
        loop {
            match names.holder(name) {
                OwnerState::Live(holder) => return Ok((holder, false)),
                OwnerState::Dropped => self.released.wait(&mut names),
                OwnerState::None => break,
            }
        }
        if let Some(by) = names.in_doubt(name) {
            let reason = format!(
                "cannot open `{name}`: its last write awaits a decision of the replicated set `{by}`; \
                 open that set first"
            );
            return Err(io::Error::new(io::ErrorKind::WouldBlock, reason));
        }
        let made = make(names.unclaimed.get_mut(name).map(Arc::make_mut))?;
        names.unclaimed.remove(name);

        names.claims.insert(
            name.to_owned(),
            Claim {
                holder: Arc::downgrade(&made),
                descriptor,
            },
        );
        Ok((made, true))
    }

    /// Looks under `name` for tentative writes that a critical section logged while it awaited the replicas' decision.
    /// Returns the id of the Paxos proposal that decides whether they apply, or `None` if there are no such writes.
    pub(super) fn pending_intention(&self, name: &str) -> Option<Vec<u8>> {
        self.names
            .lock()
            .unclaimed
            .get(name)
            .and_then(|content| Some(content.intended()?.0.to_vec()))
    }

    /// Settles the intention stored under `name`: the tentative writes of a critical section that awaited the replicas'
    /// decision.
    ///
    /// Applies the writes if `is_committed`, and otherwise discards them. Calls `append` with the entries that log the
    /// outcome.
    pub(super) fn resolve_intention<T>(
        &self,
        name: &str,
        is_committed: bool,
        append: impl FnOnce(&[Entry]) -> T,
    ) -> io::Result<T> {
        let mut names = self.names.lock();
        let content = names.unclaimed.get(name).cloned().unwrap_or_default();
        let writes = content
            .intended()
            .filter(|_| is_committed)
            .map_or(Vec::new(), |(_, writes)| writes);

        // A failed read must leave the intention pending, with none of its writes applied.
        for (target, _) in &writes {
            names
                .unclaimed
                .get_mut(*target)
                .map_or(Ok(()), |known| Arc::make_mut(known).load())?;
        }
        names.unclaimed.remove(name);

        let mut entries = vec![Entry::whole(&name.into(), &())];
        for (name, change) in writes {
            let known = Arc::make_mut(names.unclaimed.entry(name.to_owned()).or_default());
            let fits = known.add(change);
            fits.ok_or_else(|| {
                io::Error::new(
                    io::ErrorKind::InvalidData,
                    format!("the log has a delta for `{name}` but no base value"),
                )
            })?;
            entries.push(Entry::of(name, change));
        }
        Ok(append(&entries))
    }

    /// Marks the resource `name` as closed, so that it can be opened again. `content` is the resource's last stored
    /// value, if any. The catalog keeps that value for the next resource that is opened under `name`.
    pub(super) fn release(&self, name: &str, content: Option<ResourceContent>) {
        let mut names = self.names.lock();
        let descriptor = names.claims.remove(name).and_then(|claim| claim.descriptor);
        if let Some(mut content) = content {
            content.descriptor = descriptor;
            names.released_names.insert(name.to_owned());
            names.unclaimed.insert(name.to_owned(), Arc::new(content));
        }
        self.released.notify_all();
    }

    /// Returns every resource name that the log knows: the names of open resources, and the names of stored values that
    /// no resource has open.
    pub(super) fn all_names(&self) -> BTreeSet<String> {
        let names = self.names.lock();
        names
            .unclaimed
            .keys()
            .chain(names.claims.keys())
            .cloned()
            .collect()
    }

    /// Reads the parts of the unclaimed value `name` that are only in the log's files, and so releases those files.
    pub(super) fn load(&self, name: &str) -> io::Result<()> {
        let mut names = self.names.lock();
        let partial = names
            .unclaimed
            .get_mut(name)
            .filter(|content| !content.is_loaded());
        partial.map_or(Ok(()), |content| Arc::make_mut(content).load())
    }

    /// Looks up the resource called `name`, and calls `inspect` with the result. If the resource is not open, no other
    /// thread can open it until `inspect` returns.
    pub(super) fn with_entry<T>(&self, name: &str, inspect: impl FnOnce(CatalogEntry) -> T) -> T {
        let mut names = self.names.lock();
        loop {
            match names.holder(name) {
                OwnerState::Live(holder) => {
                    let descriptor = names
                        .claims
                        .get(name)
                        .and_then(|claim| claim.descriptor.clone());
                    drop(names);
                    return inspect(CatalogEntry::Live(holder, descriptor));
                }
                OwnerState::Dropped => self.released.wait(&mut names),
                OwnerState::None => {
                    return inspect(
                        names
                            .unclaimed
                            .get(name)
                            .map_or(CatalogEntry::Absent, |content| {
                                CatalogEntry::Unclaimed(content.clone())
                            }),
                    );
                }
            }
        }
    }
}
