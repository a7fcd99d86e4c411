//! Queries: consistent, durable snapshots of the variables that a process's handle exposes.
//!
//! A query clones the variables at one point between two commits, waits for the records that those values depend on,
//! and then runs the program's closure. For the model, that is a stuttering step. Queries between the same two commits
//! share their snapshot.

use std::any::{Any, type_name};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use super::error::{Error, Result};
use super::node::{NodeCore, Process};
use super::wiring::Variable;
use crate::exec::node::StopHandle;
use crate::host;
use crate::txn::cell::CellHeader;
use crate::txn::retention::RetainedVersions;
use crate::txn::snapshot::{CellGroup, SharedSnapshot, SnapshotCache};
use crate::value::Data;
use crate::wal::{FlushWatch, Wal};

/// The longest time for which the first request for a [`Variable`] blocks.
const FIRST_FLUSH_LIMIT: Duration = Duration::from_secs(10);

/// The generated struct that has a field for each exposed variable of a process.
pub trait Snapshot: Sized + Send + Sync + 'static {
    /// The names of the variables in the model.
    const VARIABLES: &'static [&'static str];

    /// Clones the variables, which are in the order of [`VARIABLES`](Self::VARIABLES).
    fn read(variables: VariableReader<'_>) -> Result<Self>;
}

/// Implements [`Snapshot`], given the variable of each field: `rt::wiring::snapshot!(ServerSnapshot, by_id = "byId");`
#[doc(hidden)]
#[macro_export]
macro_rules! __snapshot {
    ($name:ident $(, $field:ident = $variable:literal)*) => {
        impl $crate::deploy::wiring::Snapshot for $name {
            const VARIABLES: &'static [&'static str] = &[$($variable),*];

            #[inline]
            fn read(mut variables: $crate::deploy::wiring::VariableReader<'_>) -> $crate::deploy::Result<Self> {
                Ok(Self { $($field: variables.read_next()?),* })
            }
        }
    };
}

/// The variables of a node that the program can read.
#[derive(Default)]
pub(super) struct ExposedVariables {
    /// The variables, by the position of their process in the plan and by name.
    by_name: BTreeMap<(usize, &'static str), ExposedVariable>,
    /// The sets that are in use, by their process, by whether they are those of a [`Snapshot`], and by the cell of the events
    /// that they are read with. Handles have only weak references, because a set keeps the log open.
    sets: BTreeMap<(usize, bool, Option<u64>), Arc<VariableSet>>,
}

#[derive(Clone)]
pub(super) struct ExposedVariable {
    pub(super) name: &'static str,
    versions: Arc<RetainedVersions>,
    /// The [`Variable`].
    pub(super) handle: Arc<dyn Any + Send + Sync>,
    #[cfg(feature = "replicas")]
    pub(super) codec: super::replica::VariableCodec,
}

/// The variables of one [`Snapshot`].
pub(super) struct VariableSet {
    pub(super) variables: Box<[ExposedVariable]>,
    /// The log of a replicated node, whose epoch each snapshot must confirm.
    fence: Option<Wal>,
    cells: CellGroup,
    cache: Arc<SnapshotCache>,
    /// The signal that the node has ended, and so has dropped this set.
    pub(super) ended: StopHandle,
}

impl Drop for VariableSet {
    fn drop(&mut self) {
        self.ended.stop();
        self.cache.clear();
    }
}

/// A handle's references to the variables that its queries read.
pub(super) struct QuerySource {
    set: Weak<VariableSet>,
    cache: Arc<SnapshotCache>,
}

impl QuerySource {
    fn new(set: Weak<VariableSet>) -> Self {
        let cache = set.upgrade().map(|set| set.cache.clone());
        Self {
            set,
            cache: cache.unwrap_or_default(),
        }
    }

    /// Returns a snapshot that is current and durable, if that needs no waiting.
    #[inline]
    fn cached<S: Snapshot>(&self) -> Option<Arc<S>> {
        let snapshot = self.cache.get().or_else(|| {
            let set = self.set.upgrade().filter(|set| set.fence.is_none())?;
            let read = || Some(Arc::new(set.read::<S>().ok()?) as SharedSnapshot);
            set.cells.fill(&self.cache, &read)
        });
        snapshot?.downcast().ok()
    }
}

impl VariableSet {
    #[inline]
    pub(super) fn read<S: Snapshot>(&self) -> Result<S> {
        S::read(VariableReader(VariableSource::Local(self.variables.iter())))
    }
}

/// A cursor over the variables of a [`Snapshot`].
pub struct VariableReader<'s>(pub(super) VariableSource<'s>);

pub(super) enum VariableSource<'s> {
    Local(std::slice::Iter<'s, ExposedVariable>),
    /// The leader's answer to a follower.
    #[cfg(feature = "replicas")]
    Leader(&'s mut super::replica::Update),
}

impl VariableReader<'_> {
    /// Returns the last committed value of the next variable.
    #[inline]
    pub fn read_next<T: Data>(&mut self) -> Result<T> {
        let variable = match &mut self.0 {
            VariableSource::Local(variables) => variables
                .next()
                .expect("a snapshot has a variable for each field"),
            #[cfg(feature = "replicas")]
            VariableSource::Leader(update) => return update.read_next(),
        };
        match variable.handle.downcast_ref::<Variable<T>>() {
            Some(handle) => Ok(handle.last_committed()),
            None => Err(missing_entry(variable.name, type_name::<T>())),
        }
    }
}

#[cold]
fn missing_entry(name: &str, type_name: &str) -> Error {
    Error::new(format!(
        "`{name}` has no value of the type `{type_name}`: the process's index is outside the variable's domain"
    ))
}

/// Waits until the records of `watch` are on disk. Returns `false` if the log fails or the node ends before that.
pub(super) async fn is_flushed_before(watch: &FlushWatch, ended: &StopHandle) -> bool {
    tokio::select! {
        biased;
        is_flushed = watch.flushed() => is_flushed,
        () = ended.stopped() => false,
    }
}

impl NodeCore {
    /// Makes `variable` available to the program, as a handle and in queries.
    pub(super) fn expose<T: Data>(
        &self,
        process: usize,
        name: &'static str,
        variable: Variable<T>,
    ) {
        self.provide(process, name, variable.clone());
        let variable = ExposedVariable {
            name,
            versions: variable.versions().clone(),
            handle: Arc::new(variable),
            #[cfg(feature = "replicas")]
            codec: super::replica::VariableCodec::of::<T>(),
        };
        self.insert_exposed(process, variable);
    }

    fn insert_exposed(&self, process: usize, variable: ExposedVariable) {
        // A simulated node shares its thread with the program, which therefore cannot block until a flush.
        if !host::is_os() {
            variable.versions.start();
        }

        let exposed = &mut self.resources.lock().exposed;
        exposed.by_name.insert((process, variable.name), variable);
    }

    /// Ensures that the variable `name`, if there is one, has a durable version from now on.
    pub(super) fn retain_versions(&self, process: usize, name: &str) -> Result<()> {
        let resources = self.resources.lock();
        let by_name: &BTreeMap<(usize, &str), _> = &resources.exposed.by_name;
        let versions = by_name.get(&(process, name)).map(|it| it.versions.clone());
        let has_ended = resources.channels.is_none();
        drop(resources);
        if has_ended {
            return Err(self.ended());
        }
        let Some(versions) = versions else {
            return Ok(());
        };

        versions.start();
        while let (None, Some(next)) = versions.newest_durable() {
            if !next.block_until_flushed(FIRST_FLUSH_LIMIT) {
                return Err(Error::new(format!(
                    "`{name}` of `{}` has no durable value yet: the log has failed, or has not been flushed for \
                     {FIRST_FLUSH_LIMIT:?}",
                    self.plan.describe(process)
                )));
            }
        }
        Ok(())
    }

    /// Returns the records that keep any [`Variable`] of the node from showing its last write.
    pub(super) fn retained_writes(&self) -> Vec<FlushWatch> {
        let resources = self.resources.lock();
        let variables = resources.exposed.by_name.values();
        let mut writes: Vec<_> = variables.map(|it| it.versions.last_write()).collect();
        let inner = [&resources.embedded[..], &resources.shards[..]].concat();
        drop(resources);

        writes.extend(inner.iter().flat_map(|core| core.retained_writes()));
        writes
    }

    /// Returns the set of the variables `names` of `process`, or of all its variables. A snapshot of it is also consistent with `events`.
    pub(super) fn variable_set(
        &self,
        process: usize,
        names: Option<&[&'static str]>,
        events: Option<&Arc<CellHeader>>,
    ) -> Result<Weak<VariableSet>> {
        let fence = self.fence();
        let mut resources = self.resources.lock();
        resources.channels.as_ref().ok_or_else(|| self.ended())?;
        let ExposedVariables { by_name, sets } = &mut resources.exposed;
        let key = (process, names.is_some(), events.map(|header| header.id));
        if let Some(set) = sets.get(&key) {
            return Ok(Arc::downgrade(set));
        }

        let find = |name: &&'static str| {
            by_name.get(&(process, *name)).cloned().ok_or_else(|| {
                Error::new(format!(
                    "cannot take a snapshot of `{}`: `{name}` is replicated, is replaced by a `bind_` method, or is \
                     not open yet",
                    self.plan.describe(process)
                ))
            })
        };
        let variables: Box<[_]> = match names {
            Some(names) => names.iter().map(find).collect::<Result<_>>()?,
            None => by_name
                .range((process, "")..(process + 1, ""))
                .map(|(_, it)| it.clone())
                .collect(),
        };
        let headers = variables.iter().map(|variable| &variable.versions.header);
        let set = Arc::new(VariableSet {
            cells: CellGroup::new(headers.chain(events).cloned().collect()),
            variables,
            fence,
            cache: Arc::default(),
            ended: StopHandle::default(),
        });
        Ok(Arc::downgrade(sets.entry(key).or_insert(set)))
    }

    /// Calls `read` until no commit overlaps with it, and returns its result once the variables' values are durable.
    #[inline]
    pub(super) async fn read_durable<T>(
        &self,
        set: &Weak<VariableSet>,
        read: impl Fn(&VariableSet) -> Result<T>,
    ) -> Result<T> {
        let mut watch = FlushWatch::default();
        let mut attempt = 0_u32;
        let (values, set) = loop {
            let set = set.upgrade().ok_or_else(|| self.ended())?;
            if let Some(values) = set.cells.try_read(attempt, &mut watch, || read(&set)) {
                break (values?, set);
            }
            drop(set);
            attempt = attempt.saturating_add(1);
            tokio::task::yield_now().await;
        };
        if let Some(wal) = &set.fence {
            watch.add_ticket(wal);
        }
        if watch.is_flushed() {
            return Ok(values);
        }

        let ended = set.ended.clone();
        drop(set);
        if Box::pin(is_flushed_before(&watch, &ended)).await {
            return Ok(values);
        }
        Err(Error::new(format!(
            "the node `{}` has ended, or its log has failed, before the snapshot was durable",
            self.spec().name
        )))
    }
}

impl<C: Any + Send + Sync, I: Data> Process<C, I> {
    /// Implements the `query` method of the generated handle, whose snapshots have the type `S`.
    #[doc(hidden)]
    #[inline]
    pub async fn run_query<S: Snapshot, T>(&self, read: impl FnOnce(&S) -> T) -> Result<T> {
        let core = &self.node().core;
        #[cfg(feature = "replicas")]
        if let Some(endpoint) = super::replica::Endpoint::of_process(core, self.position) {
            return Ok(read(&*endpoint.query::<S>().await?));
        }

        let source = match self.variables.get() {
            Some(source) => source,
            None => {
                let set = core.variable_set(self.position, Some(S::VARIABLES), None)?;
                self.variables.get_or_init(|| QuerySource::new(set))
            }
        };

        // A loop of queries may never have to wait, and must still let other tasks run.
        tokio::task::coop::consume_budget().await;
        if let Some(snapshot) = source.cached() {
            return Ok(read(&snapshot));
        }

        let snapshot = core.read_durable(&source.set, VariableSet::read).await?;
        Ok(read(&snapshot))
    }
}
