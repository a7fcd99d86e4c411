//! A conformance test suite that checks a resource against the contracts of [`MappingMacro`] and [`Cell`](crate::Cell).
//!
//! Use [`check`] for a resource that critical sections both read and write, and [`Source`] for a resource that changes
//! from outside. [`commit`] runs a closure as a critical section, for use in your own tests.
//!
//! # Examples
//!
//! ```
//! use mpcal_runtime::conformance::{check, Behaviour, Subject};
//! use mpcal_runtime::resource::Shared;
//!
//! let subject = Subject {
//!     name: "Shared",
//!     make: || {
//!         let variable = Shared::new(0);
//!         (variable.clone(), variable)
//!     },
//!     index: (),
//!     values: [1, 2],
//!     behaviour: Behaviour::Variable,
//! };
//! check(&subject).unwrap();
//! ```

mod source;

use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use crate::base::error::{Abort, StepResult};
use crate::txn::atomically::atomically;
use crate::txn::mapping::MappingMacro;
use crate::txn::section::Section;
use crate::value::{Data, Value};

pub use self::source::Source;

/// The time after which the suite assumes that a blocked read of a variable will never complete.
const READ_TIMEOUT: Duration = Duration::from_millis(500);

/// The semantics that the conformance suite expects of a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behaviour {
    /// A register: a read returns the value that was written last.
    Variable,
    /// A FIFO queue: a read removes the oldest value, and blocks if the queue is empty.
    Queue,
}

/// A resource to be tested by [`check`], which runs the conformance suite. The suite uses two handles to the
/// resource, a writer and a reader, which stand for two archetypes.
pub struct Subject<R: MappingMacro, W: MappingMacro<Index = R::Index>, M: Fn() -> (W, R)> {
    /// The resource's name in a [`Violation`].
    pub name: &'static str,
    /// A function that creates a new instance of the resource under test. It returns two handles to that instance: one
    /// for writing and one for reading. If the resource is a queue, it must start empty.
    pub make: M,
    /// The index that the test suite passes to every read and write, like the `i` in a model's `resource[i]`. Use `()`
    /// for a resource that has no index.
    pub index: R::Index,
    /// Two sample values that the test suite writes to the resource. They must differ from each other. If the resource
    /// behaves as a variable, they must also differ from its initial value.
    pub values: [W::Write; 2],
    /// The expected semantics of the resource under test: a variable or a queue.
    pub behaviour: Behaviour,
}

/// A conformance failure: an obligation that the resource under test violates.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{resource} violates `{obligation}`: {seen}")]
pub struct Violation {
    /// The name of the resource under test.
    pub resource: &'static str,
    /// The name of the conformance check that failed. For example, `abort` checks that an aborted critical section has
    /// no effect.
    pub obligation: &'static str,
    /// A description of the incorrect behaviour that was observed.
    pub seen: String,
}

impl Violation {
    fn of(resource: &'static str, obligation: &'static str, seen: &str) -> Self {
        Self {
            resource,
            obligation,
            seen: seen.to_owned(),
        }
    }

    /// Compares the result of a read, `found`, with `expected`, and returns a violation if they differ. `context` says
    /// which read it was, for the violation's message.
    fn unless_same(
        resource: &'static str,
        obligation: &'static str,
        context: &str,
        found: &ReadOutcome,
        expected: &ReadOutcome,
    ) -> Result<(), Self> {
        if found == expected {
            Ok(())
        } else {
            Err(Self::of(
                resource,
                obligation,
                &format!("{context}: expected {expected:?}, found {found:?}"),
            ))
        }
    }
}

/// The result of one read of the resource under test, in a form that the test suite can compare with the expected
/// result.
#[derive(Clone, Debug, PartialEq, Eq)]
enum ReadOutcome {
    Value(Value),
    Blocked,
    Failed(String),
}

/// Tests `subject` against every obligation of a resource. Blocks the thread for at most a few seconds.
///
/// # Errors
/// Returns the first obligation that the resource violates.
pub fn check<R, W, M>(subject: &Subject<R, W, M>) -> Result<(), Violation>
where
    R: MappingMacro,
    W: MappingMacro<Index = R::Index>,
    M: Fn() -> (W, R),
{
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let runtime = runtime.map_err(|e| subject.violation("setup", &e.to_string()))?;
    runtime.block_on(async {
        subject.abort().await?;
        subject.isolation().await?;
        subject.own_writes()?;
        subject.order().await?;
        subject.stale().await?;
        subject.random().await?;
        subject.wake_up().await
    })
}

/// Runs and commits one step of a resource's test. This is the same as [`atomically`].
///
/// # Errors
/// Returns the closure's error, or the error that prevented the commit. The section then has no effect.
pub async fn commit<T>(run: impl FnMut(&mut Section) -> StepResult<T>) -> StepResult<T> {
    atomically(run).await
}

/// Tries to commit the critical section `section`, and returns `true` on success. First waits for the pre-commit phase,
/// in which the section's resources prepare to commit or refuse.
async fn try_commit(section: &mut Section) -> bool {
    std::future::poll_fn(|cx| section.poll_pre_commit(cx))
        .await
        .is_ok()
        && section.commit("conformance").is_ok()
}

/// A reference implementation that predicts the reads of the resource under test.
#[derive(Clone, Debug)]
struct ReferenceModel {
    behaviour: Behaviour,
    initial: ReadOutcome,
    written: Vec<ReadOutcome>,
}

impl ReferenceModel {
    fn read(&mut self) -> ReadOutcome {
        match self.behaviour {
            Behaviour::Variable => self.written.last().unwrap_or(&self.initial).clone(),
            Behaviour::Queue if self.written.is_empty() => ReadOutcome::Blocked,
            Behaviour::Queue => self.written.remove(0),
        }
    }
}

/// Begins a standalone critical section, through which a test can access a resource without running an archetype.
fn section() -> Section {
    let mut section = Section::new(Value::Int(0));
    section.begin("conformance");
    section
}

fn read_outcome<T: Data>(step: StepResult<T>) -> ReadOutcome {
    match step {
        Ok(value) => ReadOutcome::Value(value.to_value()),
        Err(Abort::Retry) => ReadOutcome::Blocked,
        Err(Abort::Conflict) => ReadOutcome::Failed("conflict with another section".to_owned()),
        Err(Abort::Fatal(error)) => ReadOutcome::Failed(error.to_string()),
    }
}

impl<R, W, M> Subject<R, W, M>
where
    R: MappingMacro,
    W: MappingMacro<Index = R::Index>,
    M: Fn() -> (W, R),
{
    fn violation(&self, obligation: &'static str, seen: &str) -> Violation {
        Violation::of(self.name, obligation, seen)
    }

    fn expect_outcome(
        &self,
        obligation: &'static str,
        context: &str,
        found: &ReadOutcome,
        expected: &ReadOutcome,
    ) -> Result<(), Violation> {
        Violation::unless_same(self.name, obligation, context, found, expected)
    }

    /// Creates a new instance of the resource under test, and returns the result of reading it before any write.
    async fn initial(&self) -> ReadOutcome {
        let (_, mut reader) = (self.make)();
        self.peek(&mut reader).await
    }

    /// Reads the resource in a critical section that then aborts.
    async fn peek(&self, reader: &mut R) -> ReadOutcome {
        let mut section = section();
        let found = self.read(reader, &mut section).await;
        section.abort();
        found
    }

    /// Reads the resource in a critical section that then commits.
    async fn take(&self, reader: &mut R) -> ReadOutcome {
        let mut section = section();
        let found = self.read(reader, &mut section).await;
        if matches!(found, ReadOutcome::Value(_)) {
            try_commit(&mut section).await;
        } else {
            section.abort();
        }
        found
    }

    /// Reads the resource under test as the first operation of `section`.
    ///
    /// A read of a variable may block while the value is fetched from another node, so it is retried until
    /// `READ_TIMEOUT` passes without a change. A blocked read of a queue is not retried.
    async fn read(&self, reader: &mut R, section: &mut Section) -> ReadOutcome {
        loop {
            let found = read_outcome(reader.read(section, &self.index));
            if found != ReadOutcome::Blocked || self.behaviour == Behaviour::Queue {
                return found;
            }
            section.next_path();
            let alarm = Arc::default();
            if crate::host::timeout(READ_TIMEOUT, section.watch_set().sleep(&alarm))
                .await
                .is_err()
            {
                return found;
            }
            section.begin("conformance");
        }
    }

    fn write(&self, writer: &mut W, section: &mut Section, at: usize) -> Result<(), Violation> {
        let wrote = writer.write(section, &self.index, self.values[at].clone());
        wrote.map_err(|e| {
            self.violation(
                "write",
                &format!("writing to a new resource failed with {e:?}"),
            )
        })
    }

    fn value(&self, at: usize) -> ReadOutcome {
        ReadOutcome::Value(self.values[at].to_value())
    }

    /// Checks that an aborted critical section has no effect.
    async fn abort(&self) -> Result<(), Violation> {
        let (mut writer, mut reader) = (self.make)();
        let mut first = section();
        self.write(&mut writer, &mut first, 0)?;
        first.abort();
        self.expect_outcome(
            "abort",
            "read after an aborted write",
            &self.peek(&mut reader).await,
            &self.initial().await,
        )?;
        // An aborted read must not consume a value, and an aborted write must not reappear in a later section.
        let mut second = section();
        self.write(&mut writer, &mut second, 1)?;
        try_commit(&mut second).await;
        self.expect_outcome(
            "abort",
            "first read",
            &self.peek(&mut reader).await,
            &self.value(1),
        )?;
        self.expect_outcome(
            "abort",
            "read after an aborted read",
            &self.take(&mut reader).await,
            &self.value(1),
        )?;
        if self.behaviour == Behaviour::Queue {
            self.expect_outcome(
                "abort",
                "read of the emptied queue",
                &self.take(&mut reader).await,
                &ReadOutcome::Blocked,
            )?;
        }
        Ok(())
    }

    /// Checks that other critical sections do not see a write before it commits.
    async fn isolation(&self) -> Result<(), Violation> {
        let (mut writer, mut reader) = (self.make)();
        let mut open = section();
        self.write(&mut writer, &mut open, 0)?;
        self.expect_outcome(
            "isolation",
            "read before the commit",
            &self.peek(&mut reader).await,
            &self.initial().await,
        )?;
        if !try_commit(&mut open).await {
            return Err(self.violation(
                "isolation",
                "a write conflicts with a read that was aborted",
            ));
        }
        self.expect_outcome(
            "isolation",
            "read after the commit",
            &self.peek(&mut reader).await,
            &self.value(0),
        )
    }

    /// Checks that a critical section reads its own writes.
    fn own_writes(&self) -> Result<(), Violation> {
        let (mut writer, mut reader) = (self.make)();
        let mut both = section();
        self.write(&mut writer, &mut both, 0)?;
        let found = read_outcome(reader.read(&mut both, &self.index));
        both.abort();
        self.expect_outcome(
            "own-writes",
            "read in the section that wrote",
            &found,
            &self.value(0),
        )
    }

    /// Checks that the writes of one critical section take effect in order.
    async fn order(&self) -> Result<(), Violation> {
        let (mut writer, mut reader) = (self.make)();
        let mut both = section();
        self.write(&mut writer, &mut both, 0)?;
        self.write(&mut writer, &mut both, 1)?;
        try_commit(&mut both).await;
        match self.behaviour {
            Behaviour::Variable => self.expect_outcome(
                "order",
                "read after two writes",
                &self.take(&mut reader).await,
                &self.value(1),
            ),
            Behaviour::Queue => {
                self.expect_outcome(
                    "order",
                    "first read",
                    &self.take(&mut reader).await,
                    &self.value(0),
                )?;
                self.expect_outcome(
                    "order",
                    "second read",
                    &self.take(&mut reader).await,
                    &self.value(1),
                )
            }
        }
    }

    /// Checks conflict detection. One critical section reads the resource, and a second section then commits a change
    /// that makes the read stale. The first section must fail to commit.
    async fn stale(&self) -> Result<(), Violation> {
        let (mut writer, mut reader) = (self.make)();
        if self.behaviour == Behaviour::Queue {
            let mut fill = section();
            self.write(&mut writer, &mut fill, 0)?;
            try_commit(&mut fill).await;
        }
        let mut slow = section();
        self.read(&mut reader, &mut slow).await;
        let mut fast = section();
        match self.behaviour {
            Behaviour::Variable => self.write(&mut writer, &mut fast, 1)?,
            Behaviour::Queue => drop(read_outcome(reader.read(&mut fast, &self.index))),
        }
        try_commit(&mut fast).await;
        let committed = try_commit(&mut slow).await;
        slow.abort();
        if committed {
            Err(self.violation(
                "stale",
                "a section committed although another section had invalidated its read",
            ))
        } else {
            Ok(())
        }
    }

    /// Runs random critical sections on the resource, and compares each read with a reference model. A read must see
    /// all committed writes and the earlier writes of its own section, and no other writes.
    ///
    /// Not every section commits. Some abort, some are dropped, and some are dropped while they wait to commit.
    async fn random(&self) -> Result<(), Violation> {
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..10 {
            let (mut writer, mut reader) = (self.make)();
            let mut model = ReferenceModel {
                behaviour: self.behaviour,
                initial: self.peek(&mut reader).await,
                written: Vec::new(),
            };
            for _ in 0..50 {
                let mut section = section();
                let mut view = model.clone();
                // Warm up the reader, so that no read below blocks on fetching a remote value.
                self.peek(&mut reader).await;
                let mut blocked = false;
                for _ in 0..rng.u8(..4) {
                    if rng.bool() {
                        let at = rng.usize(..2);
                        match writer.write(&mut section, &self.index, self.values[at].clone()) {
                            Ok(()) => view.written.push(self.value(at)),
                            Err(Abort::Retry | Abort::Conflict) => blocked = true,
                            Err(Abort::Fatal(error)) => {
                                return Err(self.violation("random", &error.to_string()));
                            }
                        }
                    } else {
                        let found = read_outcome(reader.read(&mut section, &self.index));
                        self.expect_outcome(
                            "random",
                            "read in a random section",
                            &found,
                            &view.read(),
                        )?;
                        blocked = found == ReadOutcome::Blocked;
                    }
                    if blocked {
                        break;
                    }
                }
                match rng.u8(..4) {
                    _ if blocked => section.abort(),
                    0 => section.abort(),
                    1 => drop(section),
                    2 => {
                        let waits = std::future::poll_fn(|cx| {
                            Poll::Ready(section.poll_pre_commit(cx).is_pending())
                        });
                        let _ = waits.await;
                        drop(section);
                    }
                    _ if try_commit(&mut section).await => model = view,
                    _ => {
                        return Err(
                            self.violation("random", "an uncontended section failed to commit")
                        );
                    }
                }
            }
        }
        Ok(())
    }

    /// Checks that a blocked critical section sleeps until a commit changes the resource, and is then woken.
    async fn wake_up(&self) -> Result<(), Violation> {
        let (mut writer, mut reader) = (self.make)();
        let mut waiting = section();
        let found = self.read(&mut reader, &mut waiting).await;
        if self.behaviour == Behaviour::Queue {
            self.expect_outcome(
                "wake-up",
                "read of an empty queue",
                &found,
                &ReadOutcome::Blocked,
            )?;
        }
        waiting.next_path();
        if waiting.watch_set().is_empty() {
            return Err(self.violation(
                "wake-up",
                "the read staged no cell, so nothing can wake a blocked reader",
            ));
        }
        let alarm = Arc::default();
        let mut sleep = Box::pin(waiting.watch_set().sleep(&alarm));
        let asleep = crate::host::timeout(Duration::from_millis(20), &mut sleep)
            .await
            .is_err();
        if !asleep {
            return Err(self.violation(
                "wake-up",
                "a blocked reader was woken although nothing changed",
            ));
        }
        let mut change = section();
        self.write(&mut writer, &mut change, 0)?;
        try_commit(&mut change).await;
        let woken = crate::host::timeout(Duration::from_millis(500), &mut sleep).await;
        woken
            .map(|_| ())
            .map_err(|_| self.violation("wake-up", "a commit did not wake the blocked reader"))
    }
}
