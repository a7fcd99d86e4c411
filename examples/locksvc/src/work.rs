//! A custom resource: the work that a client does while it holds the lock.
//!
//! The resource is bound to the model's variable `holding[client]`. Writing `TRUE` starts the work. Writing `FALSE`
//! blocks until the work is done, and the archetype sleeps in the meantime.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use mpcal_runtime::resource::Shared;
use mpcal_runtime::{Cell, CellHeader, MappingMacro, PlainVariable, Section, StepResult};

/// A counter with a deliberately non-atomic increment. It loses an update if two clients hold the lock at once.
pub struct Register {
    count: AtomicI64,
    operations: AtomicI64,
    pause: Duration,
    quiet: bool,
    started: Instant,
}

impl Register {
    /// Creates a counter at zero. Each increment waits for `pause` between its read and its write.
    pub fn new(pause: Duration, quiet: bool) -> Arc<Self> {
        let (count, operations) = Default::default();
        Arc::new(Self {
            count,
            operations,
            pause,
            quiet,
            started: Instant::now(),
        })
    }

    /// Returns the counter's value.
    pub fn count(&self) -> i64 {
        self.count.load(Ordering::SeqCst)
    }

    /// Returns the number of completed increments, including those whose update was overwritten by a concurrent
    /// increment.
    pub fn operations(&self) -> i64 {
        self.operations.load(Ordering::SeqCst)
    }

    /// Returns the time since the counter was created.
    pub fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    async fn increment(&self, client: i64) {
        if !self.quiet {
            println!(
                "{:>6} ms  client {client} holds the lock",
                self.elapsed().as_millis()
            );
        }
        let before = self.count();
        if self.pause.is_zero() {
            tokio::task::yield_now().await;
        } else {
            tokio::time::sleep(self.pause).await;
        }
        self.count.store(before + 1, Ordering::SeqCst);
        self.operations.fetch_add(1, Ordering::SeqCst);
    }
}

/// The resource bound to `holding[id]`. It runs the work that the lock protects.
pub struct Work {
    cell: Arc<WorkCell>,
}

/// The transactional state of [`Work`]. The work starts only when a critical section that wrote `TRUE` commits.
struct WorkCell {
    core: Arc<CellHeader>,
    id: i64,
    register: Arc<Register>,
    /// `true` while the work is in progress.
    busy: Shared<bool>,
}

impl Work {
    /// Creates the resource for client `id`.
    pub fn new(id: i64, register: Arc<Register>) -> Self {
        Self {
            cell: Arc::new(WorkCell {
                core: CellHeader::new(),
                id,
                register,
                busy: Shared::new(false),
            }),
        }
    }
}

impl Cell for WorkCell {
    type Staged = Option<bool>;

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }

    fn commit(&self, staged: &mut Option<bool>) {
        if *staged != Some(true) {
            return;
        }
        self.core.changed();
        let id = self.id;
        let register = self.register.clone();
        let busy = self.busy.clone();
        tokio::spawn(async move {
            register.increment(id).await;
            busy.store(false);
        });
    }
}

impl MappingMacro for Work {
    type Index = i64;
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, _: &i64) -> StepResult<bool> {
        Ok(*self.cell.busy.get(section))
    }

    fn write(&mut self, section: &mut Section, _: &i64, holding: bool) -> StepResult<()> {
        if holding {
            *self.cell.busy.get_mut(section) = true;
        } else {
            let busy = *self.cell.busy.get(section);
            section.wait_for(!busy)?;
        }
        *section.stage(&self.cell) = Some(holding);
        Ok(())
    }
}

impl PlainVariable for Work {}
