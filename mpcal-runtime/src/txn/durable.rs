//! Durable cells: the bridge between a [`Cell`] and the write-ahead log.
//!
//! A [`DurableCell`] only says which state a critical section leaves behind. [`DurableHandle`] wraps it in an adapter
//! that does the rest: it owns the name in the log, keeps the last logged state, encodes deltas against that state, and
//! supplies the state to compaction. Deltas and snapshots both come from the adapter's copy, so a faulty cell cannot
//! make the log disagree with itself, and compaction never calls the cell.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::task::{Context, Poll};

use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};

use crate::base::error::StepResult;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::section::Section;
use crate::txn::wait_list::Awaits;
use crate::value::Data;
use crate::wal::{
    ChangeEmitter, Converter, Entry, FlushBarrier, LoggedResource, ResourceContent, Wal,
    encode_in_chunks,
};

/// A [`Cell`] whose state is stored in a write-ahead log and survives a crash.
///
/// Open the cell with [`DurableHandle::open`], and access it with [`DurableHandle::stage`]. The runtime then:
///
/// * restores the state after a restart, with the same schema check and [migrations](Wal::migrate) as for a
///   [`Durable`](crate::resource::Durable) variable;
/// * writes the cell's change in the same record as the critical section's other changes to that log, so that a crash
///   keeps all of them or none;
/// * includes the state in every compaction;
/// * holds back messages and replies that depend on the change until its record is on disk (output commit).
///
/// # Requirements
///
/// The requirements of [`Cell`] apply, and also these:
///
/// * [`next_state`](Self::next_state) must describe exactly the change that [`Cell::commit`] makes to data that should
///   survive a crash. Everything else in the cell must be rebuilt from the state when the cell is opened.
/// * `next_state` must not block or have side effects, because the section may still abort.
/// * Durable data must change only in `commit`. A change under [`CellHeader::outside_change`] is not logged.
/// * `commit` runs before the record is on disk. A cell that itself sends data out of the node must keep the barrier
///   from [`Cell::depends`], and await [`FlushBarrier::flushed`] before sending.
/// * The cell must have a [`CellHeader`] of its own.
/// * The resource's [`MappingMacro::class`](crate::MappingMacro::class) should return
///   [`Durability::Durable`](crate::Durability::Durable).
///
/// # Examples
///
/// A running total. Critical sections increase the total, and any thread can read it without a lock:
///
/// ```
/// use std::sync::atomic::{AtomicI64, Ordering};
/// use std::sync::Arc;
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::Durable;
/// use mpcal_runtime::wal::{Wal, WalConfig};
/// use mpcal_runtime::{Cell, CellHeader, DurableCell, DurableHandle, MappingMacro};
///
/// struct TotalCell { header: Arc<CellHeader>, total: AtomicI64 }
///
/// impl Cell for TotalCell {
///     type Staged = i64; // the amount that the section adds
///
///     fn core(&self) -> &Arc<CellHeader> { &self.header }
///
///     fn commit(&self, added: &mut i64) {
///         if *added != 0 {
///             self.total.fetch_add(*added, Ordering::Release);
///             self.header.changed();
///         }
///     }
/// }
///
/// impl DurableCell for TotalCell {
///     type State = i64;
///
///     fn next_state(&self, added: &i64, total: &i64) -> Option<i64> {
///         (*added != 0).then(|| total + added)
///     }
/// }
///
/// fn open_total(wal: &Wal) -> std::io::Result<DurableHandle<TotalCell>> {
///     DurableHandle::open(wal, "total", 0, |total: &i64| TotalCell {
///         header: CellHeader::new(),
///         total: AtomicI64::new(*total),
///     })
/// }
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> std::io::Result<()> {
/// # let directory = tempfile::tempdir()?;
/// # let path = directory.path().join("node.wal");
/// let wal = Wal::open(&path, &WalConfig::default())?;
/// let (total, mut last) = (open_total(&wal)?, Durable::new(&wal, "last", 0_i64)?);
/// // One log record holds both changes.
/// commit(|section| {
///     *total.stage(section)? += 5;
///     last.write(section, &(), 5)
/// })
/// .await
/// .unwrap();
/// wal.close().await?;
///
/// let wal = Wal::open(&path, &WalConfig::default())?;
/// assert_eq!(open_total(&wal)?.cell().total.load(Ordering::Acquire), 5);
/// # wal.close().await
/// # }
/// ```
pub trait DurableCell: Cell {
    /// The data that survives a crash. The runtime keeps a copy of it, so it should be cheap to clone.
    ///
    /// The log stores the type's [schema](Data::schema). It cannot detect a change to a type that has none.
    type State: Data;

    /// Returns the state after `staged` is applied to the committed `state`, or `None` if the critical section changes
    /// no durable data.
    ///
    /// The runtime calls this method once per attempt, just before the commit, and logs the delta between the two
    /// states. Clone `state` and modify the clone: its collections track their changes, which makes the delta cheap to
    /// compute.
    ///
    /// If another section changes the cell between this call and the commit, the section runs again, even if
    /// [`Cell::validate`] would accept that change. A panic in this method fails the section, and nothing is committed.
    fn next_state(&self, staged: &Self::Staged, state: &Self::State) -> Option<Self::State>;
}

/// A [`DurableCell`] that has been opened in a write-ahead log. Clones refer to the same cell.
///
/// Dropping the last clone releases the cell's name, once no critical section uses the cell. The state stays in the
/// log.
pub struct DurableHandle<C: DurableCell>(Arc<LoggedCell<C>>);

impl<C: DurableCell> DurableHandle<C> {
    /// Opens the cell `name`, by calling `restore` with the state stored in `wal`, or with `initial` if none is stored.
    ///
    /// A record field that the stored state lacks takes its value from `initial`. If a cell of type `C` already has
    /// `name` open, the result is a handle to that cell, and `restore` is not called.
    ///
    /// `restore` runs while the log's catalog is locked, so it must not open a resource or otherwise use `wal`.
    ///
    /// # Errors
    /// Fails if the stored state cannot be converted to `C::State`, or if a resource of another type has `name` open.
    /// Also fails if the last write to the cell awaits the decision of a
    /// [`ReplicatedSet`](crate::resource::ReplicatedSet) that has not been opened yet.
    pub fn open(
        wal: &Wal,
        name: &str,
        initial: C::State,
        restore: impl FnOnce(&C::State) -> C,
    ) -> io::Result<Self> {
        let schema = C::State::schema();
        let has_schema = schema.is_some();
        let mut types = wal.types(name, vec![schema]);
        // Only a type with a hand-written part lacks excerpts. The constant keeps the tracer out of generated programs.
        if !C::State::HAS_EXCERPTS {
            types = types.with_outline(crate::wal::Outline::of::<C::State>);
        }

        let make = |content: Option<&mut ResourceContent>, converter: Option<&Converter<'_>>| {
            let is_stored = content.is_some();
            let mut state = types.revised(|| match (content, converter) {
                (Some(content), Some(converter)) => converter.variable(content, &initial),
                (Some(content), None) => content
                    .take_or_replay(initial)
                    .ok_or_else(|| types.undecodable()),
                (None, _) => Ok(initial),
            })?;
            state.mark();
            let cell = restore(&state);
            let baseline = Mutex::new(Some(DeltaBaseline { state, is_stored }));
            Ok(Arc::new(LoggedCell {
                cell,
                wal: wal.clone(),
                name: name.into(),
                has_schema,
                baseline,
            }))
        };
        wal.claim_streaming(name, &types, make)
            .map(|(cell, _)| Self(cell))
    }

    /// Adds the cell to the critical section's footprint, and returns the section's buffer of uncommitted changes to
    /// the cell.
    ///
    /// This is the durable counterpart of [`Section::stage`]. A section must call it before reading the cell.
    ///
    /// # Errors
    /// Returns [`Abort::Fatal`](crate::Abort::Fatal) if the log has failed or is closed.
    pub fn stage<'s>(&self, section: &'s mut Section) -> StepResult<&'s mut C::Staged> {
        self.0.wal.check()?;
        Ok(&mut section.stage(&self.0).changes)
    }

    /// Returns the in-memory cell that this wrapper makes durable. The `restore` callback of [`open`](Self::open)
    /// created that cell.
    #[must_use]
    pub fn cell(&self) -> &C {
        &self.0.cell
    }

    /// Returns the last committed state, which may not be on disk yet.
    #[must_use]
    pub fn state(&self) -> C::State {
        self.0.baseline().state.clone()
    }

    /// Applies in place the deferred edits of `copy`, if it is the committed state. The cell must have no other writer.
    pub(crate) fn apply_deferred_edits(&self, copy: &mut C::State) {
        let mut slot = self.0.baseline.lock();
        let Some(DeltaBaseline { state, is_stored }) = slot.take_if(|it| it.state == *copy) else {
            return;
        };

        // The baseline shares the collections, so it is dropped meanwhile. The lock keeps readers and compaction out.
        drop(state);
        copy.apply_deferred_edits();
        copy.mark();
        *slot = Some(DeltaBaseline {
            state: copy.clone(),
            is_stored,
        });
    }
}

impl<C: DurableCell> Clone for DurableHandle<C> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

/// A wrapper that turns a [`DurableCell`] into a [`Cell`] whose commits are recorded in the write-ahead log.
///
/// The wrapper implements the logging methods of `Cell` itself, and forwards most other methods to the wrapped cell. It
/// does not forward the methods for consensus, because this node alone decides whether a durable cell's changes commit.
struct LoggedCell<C: DurableCell> {
    cell: C,
    wal: Wal,
    name: Arc<str>,
    /// `true` if the state has a schema, which nested deltas need.
    has_schema: bool,
    /// The baseline. It is taken out for an edit in place, so that a panic cannot leave a half-edited state to compaction.
    baseline: Mutex<Option<DeltaBaseline<C::State>>>,
}

impl<C: DurableCell> LoggedCell<C> {
    fn baseline(&self) -> MappedMutexGuard<'_, DeltaBaseline<C::State>> {
        MutexGuard::map(self.baseline.lock(), |slot| {
            slot.as_mut()
                .expect("no edit of the committed state has panicked")
        })
    }
}

/// A copy of a durable cell's last committed state. The next commit compares its new state with this copy, so that it
/// can log only the difference.
#[derive(Clone)]
struct DeltaBaseline<T> {
    state: T,
    /// `true` if `state` is stored in the write-ahead log, so that the next write can be logged as a delta from it. If
    /// `false`, `state` is still the cell's initial state, and the next write logs the complete new state.
    is_stored: bool,
}

/// A critical section's uncommitted changes to a durable cell. `changes` is the cell's own staging buffer. `update` is
/// prepared just before the commit, and describes the new state for the write-ahead log.
struct LoggedChanges<C: DurableCell> {
    changes: C::Staged,
    update: Option<StateUpdate<C::State>>,
}

impl<C: DurableCell> Default for LoggedChanges<C> {
    fn default() -> Self {
        Self {
            changes: C::Staged::default(),
            update: None,
        }
    }
}

/// The data that is prepared just before a commit to a durable cell: the cell's new state, and the write-ahead log
/// entry that records it.
struct StateUpdate<T> {
    /// The version of the cell from which `state` and `entry` were computed.
    base_version: u64,
    state: T,
    /// The encoded delta, or `None` once the commit has taken it.
    entry: Option<Entry>,
}

impl<C: DurableCell> Cell for LoggedCell<C> {
    type Staged = LoggedChanges<C>;

    fn core(&self) -> &Arc<CellHeader> {
        self.cell.core()
    }

    fn encode(&self, staged: &mut Self::Staged) {
        if self.cell.is_only_read(&staged.changes) {
            return;
        }
        // Read the version first: a commit replaces the baseline before it increments the version.
        let base_version = self.core().version();
        let baseline = self.baseline().clone();
        staged.update = self
            .cell
            .next_state(&staged.changes, &baseline.state)
            .map(|state| {
                let entry = match baseline.is_stored.then_some(&baseline.state) {
                    Some(earlier) if self.has_schema => {
                        Entry::nested_change(&self.name, &state, earlier)
                    }
                    earlier => Entry::change(&self.name, &state, earlier),
                };
                StateUpdate {
                    base_version,
                    state,
                    entry: Some(entry),
                }
            });
    }

    fn log(&self, staged: &Self::Staged) -> Option<&Wal> {
        staged.update.is_some().then_some(&self.wal)
    }

    fn validate(&self, staged: &Self::Staged, seen: u64) -> bool {
        // The cell may tolerate concurrent commits, but a delta is valid only against the state that it came from.
        staged
            .update
            .as_ref()
            .is_none_or(|update| update.base_version == self.core().version())
            && self.cell.validate(&staged.changes, seen)
    }

    fn journal(&self, staged: &mut Self::Staged) -> Option<(Wal, Entry)> {
        let entry = staged.update.as_mut()?.entry.take()?;
        Some((self.wal.clone(), entry))
    }

    fn commit(&self, staged: &mut Self::Staged) {
        let Some(StateUpdate { mut state, .. }) = staged.update.take() else {
            return self.cell.commit(&mut staged.changes);
        };
        // Start change tracking, so that the next delta is cheap to compute.
        state.mark();
        *self.baseline() = DeltaBaseline {
            state,
            is_stored: true,
        };
        let version = self.core().version();
        let result = catch_unwind(AssertUnwindSafe(|| self.cell.commit(&mut staged.changes)));
        // Even if the cell panics or omits `changed`, the version must advance. A new version invalidates deltas
        // against the old baseline, and makes later readers inherit this commit's flush barrier.
        if self.core().version() == version {
            self.core().changed();
        }
        result.unwrap_or_else(|panic| resume_unwind(panic));

        // If the cell has dropped its staged copy, the state's collections can be edited in place.
        let mut slot = self.baseline.lock();
        *slot = slot.take().map(|mut baseline| {
            baseline.state.apply_deferred_edits();
            baseline
        });
    }

    fn clear(&self, staged: &mut Self::Staged) {
        staged.update = None;
        self.cell.clear(&mut staged.changes);
    }

    fn poll_pre_commit(
        &self,
        staged: &mut Self::Staged,
        cx: &mut Context<'_>,
    ) -> Poll<StepResult<()>> {
        self.cell.poll_pre_commit(&mut staged.changes, cx)
    }

    fn is_only_read(&self, staged: &Self::Staged) -> bool {
        self.cell.is_only_read(&staged.changes)
    }

    fn awaits(&self, staged: &Self::Staged) -> Awaits {
        self.cell.awaits(&staged.changes)
    }

    fn depends(&self, staged: &mut Self::Staged, barrier: &FlushBarrier) {
        self.cell.depends(&mut staged.changes, barrier);
    }

    fn committed(&self, staged: &mut Self::Staged) {
        self.cell.committed(&mut staged.changes);
    }

    fn abort(&self, staged: &mut Self::Staged) {
        self.cell.abort(&mut staged.changes);
    }
}

impl<C: DurableCell> LoggedResource for LoggedCell<C> {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.cell.core().commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        let DeltaBaseline { state, is_stored } = self.baseline().clone();
        is_stored.then(|| {
            Box::new(move |emit: &mut dyn FnMut(&[u8])| encode_in_chunks(&state, emit))
                as ChangeEmitter
        })
    }
}

impl<C: DurableCell> Drop for LoggedCell<C> {
    fn drop(&mut self) {
        self.wal.release(&self.name, || {
            let baseline = self.baseline();
            baseline
                .is_stored
                .then(|| ResourceContent::of(&baseline.state))
        });
    }
}
