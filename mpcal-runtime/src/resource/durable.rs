//! Durable variables and sequences, which are stored in the write-ahead log and survive a crash.
//!
//! In a model, each stands for a plain variable that keeps its value when the model's process crashes. Their durability
//! class is `Durable`.
//!
//! **Guarantees.** A write survives a crash if any output that depends on it, such as a message or a reply, has left
//! the node. A critical section's writes to all durable resources of one [`Wal`] are atomic.
//!
//! **Assumptions.** Each node has one log, and a resource has the same name in every run.
//!
//! If a resource's type has changed since the last run, its stored value is converted, either by matching record fields
//! by name or by a [migration](Wal::migrate). If neither applies, opening the resource fails.
//!
//! Opening a name twice returns the same resource. The second call fails if it asks for another kind of resource
//! (variable or sequence) or another type.

pub(super) mod files;

use std::io;
use std::marker::PhantomData;
use std::sync::Arc;

use crate::base::error::StepResult;
use crate::txn::cell::{Cell, CellHeader};
use crate::txn::durable::{DurableCell, DurableHandle};
use crate::txn::mapping::{Durability, MappingMacro, PlainVariable};
use crate::txn::section::Section;
use crate::value::{Data, Seq, Value, inspected};
use crate::wal::Wal;

/// A variable that is stored in a write-ahead log and survives a crash. Clones refer to the same variable.
///
/// The first write logs the whole value. Later writes log only the items, entries, elements and fields that changed, at
/// any depth. If `T` has no [schema](Data::schema), they log what [`Data::tell`] reports.
///
/// # Examples
///
/// ```
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::Durable;
/// use mpcal_runtime::wal::{Wal, WalConfig};
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> std::io::Result<()> {
/// # let directory = tempfile::tempdir()?;
/// # let path = directory.path().join("node.wal");
/// let wal = Wal::open(&path, &WalConfig::default())?;
/// let mut term = Durable::new(&wal, "term", 0_i64)?;
/// commit(|section| term.write(section, &(), 7)).await.unwrap();
/// wal.close().await?;
///
/// let wal = Wal::open(&path, &WalConfig::default())?;
/// assert_eq!(Durable::new(&wal, "term", 0_i64)?.load(), 7);
/// # wal.close().await
/// # }
/// ```
pub struct Durable<T: Data>(DurableHandle<DurableVariableCell<T>>);

/// A [`Durable`] sequence that is initially empty. Clones refer to the same sequence.
pub struct DurableLog<T: Data>(DurableHandle<DurableVariableCell<Seq<T>>>);

/// The object that represents a durable variable in the commits of critical sections. It does not hold the variable's
/// value, which the [`DurableHandle`] keeps.
struct DurableVariableCell<T> {
    header: Arc<CellHeader>,
    value_type: PhantomData<T>,
}

impl<T: Data> Durable<T> {
    /// Opens the variable `name` with the value stored in `wal`, or with `initial` if none is stored.
    ///
    /// A record field that the stored value lacks takes its value from `initial`.
    ///
    /// # Errors
    /// Fails if the stored value cannot be converted to `T`, or if a resource of another type has `name` open.
    pub fn new(wal: &Wal, name: &str, initial: T) -> io::Result<Self> {
        DurableVariableCell::open(wal, name, initial).map(Self)
    }

    /// Returns the last committed value, for use outside critical sections. The value may not be on disk yet.
    pub fn load(&self) -> T {
        self.0.state()
    }

    pub(crate) fn header(&self) -> &Arc<CellHeader> {
        &self.0.cell().header
    }

    /// See [`DurableHandle::apply_deferred_edits`].
    pub(crate) fn apply_deferred_edits(&self, copy: &mut T) {
        self.0.apply_deferred_edits(copy);
    }
}

impl<T: Data> DurableLog<T> {
    /// Opens the sequence `name` with the items stored in `wal`, or empty if none are stored.
    ///
    /// # Errors
    /// Fails if the stored value cannot be converted to a sequence of `T`, or if a resource of another type has `name`
    /// open.
    pub fn new(wal: &Wal, name: &str) -> io::Result<Self> {
        DurableVariableCell::open(wal, name, Seq::new()).map(Self)
    }

    /// Returns the last committed sequence, for use outside critical sections. Its latest changes may not be on disk
    /// yet.
    pub fn load(&self) -> Seq<T> {
        self.0.state()
    }
}

impl<T: Data> DurableVariableCell<T> {
    fn open(wal: &Wal, name: &str, initial: T) -> io::Result<DurableHandle<Self>> {
        DurableHandle::open(wal, name, initial, |_| Self {
            header: CellHeader::new(),
            value_type: PhantomData,
        })
    }
}

/// A running critical section's private copy of a durable variable. A write changes only this copy until the section
/// commits.
struct DurableStaging<T> {
    /// The value that the critical section last read or wrote.
    value: Option<T>,
    is_written: bool,
}

impl<T> Default for DurableStaging<T> {
    fn default() -> Self {
        Self {
            value: None,
            is_written: false,
        }
    }
}

impl<T: Data> Cell for DurableVariableCell<T> {
    type Staged = DurableStaging<T>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.header
    }

    fn is_only_read(&self, staged: &DurableStaging<T>) -> bool {
        !staged.is_written
    }

    fn commit(&self, staged: &mut DurableStaging<T>) {
        if staged.is_written {
            staged.value = None;
            self.header.changed();
        }
    }
}

impl<T: Data> DurableCell for DurableVariableCell<T> {
    type State = T;

    fn next_state(&self, staged: &DurableStaging<T>, _: &T) -> Option<T> {
        staged.value.as_ref().filter(|_| staged.is_written).cloned()
    }
}

macro_rules! resource {
    ($name:ident, $value:ty) => {
        impl<T: Data> Clone for $name<T> {
            fn clone(&self) -> Self {
                Self(self.0.clone())
            }
        }

        impl<T: Data> MappingMacro for $name<T> {
            type Index = ();
            type Read = $value;
            type Write = $value;

            fn read(&mut self, section: &mut Section, (): &()) -> StepResult<$value> {
                Ok(self
                    .0
                    .stage(section)?
                    .value
                    .get_or_insert_with(|| self.0.state())
                    .clone())
            }

            fn write(&mut self, section: &mut Section, (): &(), value: $value) -> StepResult<()> {
                *self.0.stage(section)? = DurableStaging {
                    value: Some(value),
                    is_written: true,
                };
                Ok(())
            }

            fn class(&self) -> Durability {
                Durability::Durable
            }

            fn is_variable(&self) -> bool {
                true
            }

            fn value(&self) -> Option<Value> {
                Some(inspected(&self.load()))
            }
        }

        impl<T: Data> PlainVariable for $name<T> {}
    };
}

resource!(Durable, T);
resource!(DurableLog, Seq<T>);
