//! An in-memory variable that any number of archetypes can share.
//!
//! The value is lost in a crash. In a model, the resource stands for a plain variable, which has no mapping macro.
//!
//! Guarantees: critical sections that use the variable are serializable. Sections run under optimistic concurrency
//! control, without holding locks. A section that conflicts is retried with its cells locked, so no section starves. A
//! section that waits for the variable is woken by every change, and by nothing else.

use std::sync::Arc;

use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};

use crate::base::error::StepResult;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::mapping::{MappingMacro, PlainVariable};
use crate::txn::section::Section;
use crate::value::{Data, Value, inspected};

/// An in-memory variable that archetypes share, with serializable access. Clones refer to the same variable.
///
/// # Examples
/// ```
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::Shared;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let counter = Shared::new(0_i64);
/// commit(|section| {
///     *counter.get_mut(section) += 1;
///     Ok(())
/// })
/// .await
/// .unwrap();
/// assert_eq!(counter.load(), 1);
/// # }
/// ```
pub struct Shared<T: Data>(Arc<VariableCell<T>>);

impl<T: Data> Clone for Shared<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

struct VariableCell<T> {
    core: Arc<CellHeader>,
    value: Mutex<T>,
    replay_log: Mutex<ReplayLog<T>>,
}

/// The changes that were made to a variable from outside critical sections while a distributed commit was in progress.
///
/// A critical section reserves the variable while it waits for other replicas to decide on its commit. Other code, such
/// as a network task, may still change the variable in the meantime. The commit would overwrite those changes, so they
/// are recorded here and reapplied to the committed value.
struct ReplayLog<T> {
    reservation: u64,
    changes: Vec<Change<T>>,
}

type Change<T> = Box<dyn FnMut(&T) -> Option<T> + Send>;

impl<T> VariableCell<T> {
    /// Reapplies the changes that a critical section's commit would otherwise overwrite. `value` is the value that the
    /// section commits, and the result is the value to store.
    ///
    /// Other code, such as a network task, made these changes while the section was waiting for other replicas to
    /// decide on its commit.
    fn replay_changes(&self, mut value: T) -> T {
        if let Some(changes) = self.replay_log().as_mut() {
            for mut change in changes.drain(..) {
                value = change(&value).unwrap_or(value);
            }
        }
        value
    }

    /// Returns the list of changes to reapply after the distributed commit that is in progress, or `None` if no such
    /// commit has reserved this variable.
    ///
    /// The list holds the changes that code outside critical sections has made since the reservation.
    fn replay_log(&self) -> Option<MappedMutexGuard<'_, Vec<Change<T>>>> {
        let reservation = self.core.reservation()?;
        let mut replay_log = self.replay_log.lock();
        if replay_log.reservation != reservation {
            *replay_log = ReplayLog {
                reservation,
                changes: Vec::new(),
            };
        }
        Some(MutexGuard::map(replay_log, |replay_log| {
            &mut replay_log.changes
        }))
    }
}

/// A critical section's copy of a shared variable, with a flag that is set if the section has written to the copy.
pub(crate) struct VariableStaging<T> {
    pub(in crate::resource) value: Option<T>,
    pub(in crate::resource) changed: bool,
}

impl<T> Default for VariableStaging<T> {
    fn default() -> Self {
        Self {
            value: None,
            changed: false,
        }
    }
}

impl<T: Data> Cell for VariableCell<T> {
    type Staged = VariableStaging<T>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn is_only_read(&self, staged: &VariableStaging<T>) -> bool {
        !staged.changed
    }

    fn commit(&self, staged: &mut VariableStaging<T>) {
        if let (Some(value), true) = (staged.value.take(), staged.changed) {
            let value = self.replay_changes(value);
            let mut current = self.value.lock();
            *current = value;
            current.apply_deferred_edits();
            drop(current);
            self.core.changed();
        }
    }
}

impl<T: Data> Shared<T> {
    /// Creates a variable with the given initial value.
    pub fn new(value: T) -> Self {
        let replay_log = Mutex::new(ReplayLog {
            reservation: 0,
            changes: Vec::new(),
        });
        Self(Arc::new(VariableCell {
            core: CellHeader::new(),
            value: Mutex::new(value),
            replay_log,
        }))
    }

    /// Returns the value as `section` sees it, including the critical section's own uncommitted writes.
    pub fn get<'s>(&self, section: &'s mut Section) -> &'s T {
        self.staged(section).0
    }

    /// Returns a mutable reference to the critical section's copy of the value, which is written back when the section
    /// commits.
    pub fn get_mut<'s>(&self, section: &'s mut Section) -> &'s mut T {
        let (value, changed) = self.staged(section);
        *changed = true;
        value
    }

    /// Returns the value like [`get`](Self::get), after checking that all of the critical section's reads are
    /// consistent.
    ///
    /// # Errors
    /// Returns `Conflict` if another section has changed something that this section read. This section is then
    /// retried.
    pub fn view<'s>(&self, section: &'s mut Section) -> StepResult<&'s T> {
        self.staged(section);
        section.check_consistent()?;
        Ok(self.staged(section).0)
    }

    fn staged<'s>(&self, section: &'s mut Section) -> (&'s mut T, &'s mut bool) {
        let staged = section.stage(&self.0);
        let value = staged
            .value
            .get_or_insert_with(|| self.0.value.lock().clone());
        (value, &mut staged.changed)
    }

    /// Returns the id that represents this variable in [`Section::touched`], the list of the state that a critical
    /// section has accessed.
    #[must_use]
    pub fn cell(&self) -> u64 {
        self.0.core.id
    }

    /// Returns the uncommitted value that `section` has written, or `None` if the critical section has not written the
    /// variable.
    pub fn change<'s>(&self, section: &'s mut Section) -> Option<&'s T> {
        let staged = section.staged(&self.0)?;
        staged.value.as_ref().filter(|_| staged.changed)
    }

    /// Returns the committed value. This method is for code that runs outside critical sections.
    pub fn load(&self) -> T {
        self.0.value.lock().clone()
    }

    /// Calls `inspect` with the last committed value, without cloning it.
    ///
    /// Commits and other readers wait meanwhile, so `inspect` must be quick, and must not access this variable.
    pub fn inspect<R>(&self, inspect: impl FnOnce(&T) -> R) -> R {
        inspect(&self.0.value.lock())
    }

    /// Waits until the variable's version differs from `seen`, and returns the new version. This method is for code
    /// that runs outside critical sections.
    ///
    /// The version is the number of changes so far.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn changed(&self, seen: u64) -> u64 {
        self.0.core.next_version(seen).await
    }

    pub(crate) fn header(&self) -> &Arc<CellHeader> {
        &self.0.core
    }

    /// Sets the value, and wakes the critical sections that wait for the variable. The caller must not be in a critical
    /// section.
    pub fn store(&self, value: T) {
        let _guard = self.0.core.outside_change();
        if let Some(mut changes) = self.0.replay_log() {
            let last = value.clone();
            changes.clear();
            changes.push(Box::new(move |_| Some(last.clone())));
        }
        *self.0.value.lock() = value;
        self.0.core.changed();
    }

    /// Replaces the value with the result of `change`, or leaves it unchanged if `change` returns `None`. The caller
    /// must not be in a critical section.
    ///
    /// `change` may be called twice. This happens if a critical section has used the variable and is waiting for other
    /// replicas to decide on its commit. The second call is made during that commit, on the value that the section
    /// commits. `change` must therefore not access other variables.
    pub fn update(&self, mut change: impl FnMut(&T) -> Option<T> + Send + 'static) {
        let _guard = self.0.core.outside_change();
        let changed = change(&self.0.value.lock());
        if let Some(mut changes) = self.0.replay_log() {
            changes.push(Box::new(change));
        }
        if let Some(changed) = changed {
            *self.0.value.lock() = changed;
            self.0.core.changed();
        }
    }
}

impl<T: Data> MappingMacro for Shared<T> {
    type Index = ();
    type Read = T;
    type Write = T;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<T> {
        Ok(self.get(section).clone())
    }

    fn write(&mut self, section: &mut Section, (): &(), value: T) -> StepResult<()> {
        *self.get_mut(section) = value;
        Ok(())
    }

    fn is_variable(&self) -> bool {
        true
    }

    fn value(&self) -> Option<Value> {
        Some(inspected(&self.load()))
    }
}

impl<T: Data> PlainVariable for Shared<T> {}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks that other code can change a variable, for example to deliver a message, while a critical section waits
    /// for the replicas to decide on its commit.
    #[test]
    fn outside_changes_are_replayed_after_a_reserved_section_commits() {
        let variable = Shared::new(1);
        let cell = &variable.0;
        let core = &variable.0.core;
        let commit = |value| {
            cell.commit(&mut VariableStaging {
                value: Some(value),
                changed: true,
            })
        };
        let add = |amount| variable.update(move |value| Some(value + amount));
        core.reserve(7);
        add(10);
        assert_eq!(variable.load(), 11);
        commit(5);
        core.release_reservation();
        assert_eq!(variable.load(), 15);
        core.reserve(7);
        add(1);
        variable.store(2);
        add(3);
        commit(100);
        core.release_reservation();
        assert_eq!(variable.load(), 5);
        // An aborted reservation leaves no changes to replay.
        core.reserve(7);
        add(100);
        core.release_reservation();
        commit(6);
        core.reserve(7);
        commit(7);
        core.release_reservation();
        assert_eq!(variable.load(), 7);
    }
}
