//! The step log: a record of committed steps, which `mpcal-build trace` validates against the model (trace validation).
//!
//! The input is each critical section's reads and writes of its archetype's `ref` parameters. The output is a file in
//! the format of [`mpcal_values::steps`]. Values keep the encoding of their Rust types, and each type's schema is
//! logged once, which makes logging cheap. A long opaque value is logged as its first bytes and a hash.
//!
//! A step is written before it commits, so the log of a killed process has every step that another process could have
//! observed. There are two exceptions, both at the end of the log. A machine failure can lose the last data written. A
//! step that writes a replicated variable can be missing too, because other nodes may commit that step after this
//! process has died.
//!
//! Mailboxes and CRDT replicas add [`Cause`]s, [`Merge`]s and [`Digest`]s, which save trace validation from guessing.
//! Each run of a replicated node has a log of its own, whose [`Epoch`] orders it among the node's runs.

mod file;

use std::any::{Any, TypeId};
use std::collections::HashMap;
use std::hash::{Hash, Hasher};
use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::SystemTime;

use mpcal_values::Schema;
use mpcal_values::opaque::abbreviating;
use mpcal_values::steps::{
    Access, Cause, Digest, Epoch, Frame, Merge, MessageId, Parameter, ReplicaVersion, Step,
};
use mpcal_values::steps::{CAUSES, DIGEST, EPOCH, MERGE};
use parking_lot::Mutex;
use serde::Serialize;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use self::file::StepFile;
use crate::base::encoding::{encode_into, fits_in};
use crate::value::{Data, Value};

/// The environment variable that names the directory for step logs. Each operating system process writes one file, and
/// another for each run of a replicated node.
const DIRECTORY_VARIABLE: &str = "MPCAL_STEP_LOG";

/// The environment variable that, if set, also enables the logging of blocked attempts.
const BLOCKED_VARIABLE: &str = "MPCAL_STEP_LOG_REFUSALS";

/// A file that records committed steps, for trace validation with `mpcal-build trace`. Clones write to the same file.
///
/// # Examples
///
/// ```
/// use mpcal_runtime::{Node, StepLog};
///
/// # let directory = tempfile::tempdir()?;
/// let log = StepLog::create(directory.path().join("server-1.steps"))?;
/// let mut node = Node::new();
/// node.record(&log); // Call this before spawning the archetypes.
/// # Ok::<(), std::io::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct StepLog {
    writer: Arc<Mutex<StepLogWriter>>,
    logs_blocked: bool,
    /// The run of a replicated node to which the processes that this handle declares belong.
    epoch: Option<Arc<Epoch>>,
}

#[derive(Debug)]
struct StepLogWriter {
    file: StepFile,
    names: HashMap<&'static str, u32>,
    parameters: HashMap<(&'static str, TypeId), u32>,
    /// The number of process ids assigned so far. A restarted archetype gets a new id.
    processes: u32,
    /// The wall-clock time of the last logged attempt, in nanoseconds since the Unix epoch.
    time: i64,
}

impl StepLog {
    /// Creates a step log at `path`, replacing any existing file.
    ///
    /// On 64-bit Linux, the start of the file is mapped into memory. Truncating the file while the log is open
    /// therefore kills the process with `SIGBUS`. Renaming or deleting it is safe. This function deletes an existing
    /// file, and truncates it only if `path` is a symbolic link or cannot be deleted.
    ///
    /// # Errors
    /// Fails if the file cannot be created or written.
    pub fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        let file = StepFile::create(path.as_ref())?;
        let writer = StepLogWriter {
            file,
            names: HashMap::new(),
            parameters: HashMap::new(),
            processes: 0,
            time: 0,
        };
        Ok(Self {
            writer: Arc::new(Mutex::new(writer)),
            logs_blocked: false,
            epoch: None,
        })
    }

    /// Enables the logging of blocked attempts as well, which shows the condition that an archetype is waiting for.
    ///
    /// An attempt that blocks repeatedly with the same values is logged once, with a repeat count.
    #[must_use]
    pub fn with_refusals(self) -> Self {
        Self {
            logs_blocked: true,
            ..self
        }
    }

    /// Returns the process-wide log in the directory `MPCAL_STEP_LOG`, or `None` if that environment variable is unset.
    pub(crate) fn from_env() -> Option<Self> {
        static LOG: OnceLock<Option<StepLog>> = OnceLock::new();
        LOG.get_or_init(|| Self::create_from_env("")).clone()
    }

    /// Returns a new log for one run of a replicated node, or `None` if `MPCAL_STEP_LOG` is unset.
    pub(crate) fn for_run_from_env() -> Option<Self> {
        static RUN_COUNT: AtomicU64 = AtomicU64::new(0);
        let number = RUN_COUNT.fetch_add(1, Ordering::Relaxed) + 1;
        Self::create_from_env(&format!("-run-{number}"))
    }

    /// Creates a log in the directory `MPCAL_STEP_LOG`, whose name is the id of this process followed by `suffix`.
    fn create_from_env(suffix: &str) -> Option<Self> {
        let directory = std::env::var_os(DIRECTORY_VARIABLE)?;
        let path = Path::new(&directory).join(format!("{}{suffix}.steps", std::process::id()));
        match Self::create(&path) {
            Ok(log) => Some(Self {
                logs_blocked: std::env::var_os(BLOCKED_VARIABLE).is_some(),
                ..log
            }),
            Err(error) => {
                let _ = writeln!(
                    io::stderr(),
                    "cannot create the step log {}: {error}; no steps will be recorded",
                    path.display()
                );
                None
            }
        }
    }

    /// Marks the processes that use the returned handle as those of the replicated `node` in the epoch `number`.
    pub(crate) fn in_epoch(self, node: &str, number: u64) -> Self {
        let node = node.to_owned();
        Self {
            epoch: Some(Arc::new(Epoch { node, number })),
            ..self
        }
    }

    /// Registers the archetype's `ref` parameter `name` in the step log, so that logged reads and writes can refer to
    /// it by a numeric id. `types` identifies the parameter's index and value types.
    ///
    /// Returns the parameter's declaration and its id. Only the first call for a parameter writes the declaration to
    /// the log.
    fn parameter(
        &self,
        name: &'static str,
        types: TypeId,
        mut parameter: Parameter,
    ) -> (Parameter, u32) {
        let mut writer = self.writer.lock();
        parameter.name = writer.name(name);
        let next = writer.parameters.len() as u32;
        let number = *writer.parameters.entry((name, types)).or_insert(next);
        if number == next {
            writer.frame(&Frame::Parameter(parameter.clone()));
        }
        (parameter, number)
    }

    /// Declares a process in the log and returns its id.
    fn process(&self, archetype: &'static str, process: &Value, is_durable: bool) -> u32 {
        let mut writer = self.writer.lock();
        let archetype = writer.name(archetype);
        if let Some(epoch) = self.epoch.as_deref() {
            writer.frame(&(EPOCH, epoch));
        }
        writer.frame(&Frame::Process(archetype, process.clone(), is_durable));
        writer.processes += 1;
        writer.processes - 1
    }

    /// Writes one execution of a critical section to the step log, with its encoded reads and writes in `accesses`.
    /// `frame` builds the log record, and so marks the execution as either committed or blocked.
    fn attempt(
        &self,
        process: u32,
        label: u32,
        causes: &[u8],
        accesses: &[u8],
        frame: fn(Step) -> Frame,
    ) {
        let mut writer = self.writer.lock();
        let frame = frame(Step {
            process,
            label,
            after: writer.advance_time(),
        });
        writer.file.write(|frames| {
            if !causes.is_empty() {
                frames.add(&CAUSES, causes);
            }
            frames.add(&frame, accesses);
        });
    }

    /// Records that a CRDT replica merged the state `from` of a peer, which brought it to the state `to`.
    pub(crate) fn merge(&self, from: ReplicaVersion, to: ReplicaVersion) {
        let mut writer = self.writer.lock();
        let after = writer.advance_time();
        writer.frame(&(MERGE, Merge { after, from, to }));
    }

    /// Records a hash of a replica's state.
    pub(crate) fn digest(&self, digest: Digest) {
        self.writer.lock().frame(&(DIGEST, digest));
    }

    fn write_frame(&self, frame: &Frame) {
        self.writer.lock().frame(frame);
    }
}

impl StepLogWriter {
    fn frame(&mut self, frame: &impl Serialize) {
        self.file.write(|frames| frames.add(frame, &[]));
    }

    /// Returns the id of `name`, and declares the name in the log on first use.
    fn name(&mut self, name: &'static str) -> u32 {
        if let Some(id) = self.names.get(name) {
            return *id;
        }
        let number = self.names.len() as u32;
        self.names.insert(name, number);
        self.frame(&Frame::Name(name.to_owned()));
        number
    }

    /// Returns the nanoseconds since the previous call.
    fn advance_time(&mut self) -> i64 {
        let now = now();
        now - std::mem::replace(&mut self.time, now)
    }
}

/// Returns the identity of the message `number` from `sender` to the mailbox `index`.
pub(crate) fn message_id(sender: u64, index: &(impl Hash + ?Sized), number: u64) -> MessageId {
    let mut hasher = StreamHasher(sender);
    index.hash(&mut hasher);
    MessageId {
        stream: hasher.finish() as u32,
        number,
    }
}

/// A hasher for the stream of a message. Unlike the standard one, it is quick for integers.
struct StreamHasher(u64);

impl Hasher for StreamHasher {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.0 = xxh3_64_with_seed(bytes, self.0);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// Returns the wall-clock time in nanoseconds since the Unix epoch.
///
/// Timestamps give an approximate order to the logs of different machines. Correctness does not depend on them.
#[expect(
    clippy::disallowed_methods,
    reason = "a simulation never reads these timestamps"
)]
fn now() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    since.map_or(0, |since| {
        i64::try_from(since.as_nanos()).unwrap_or(i64::MAX)
    })
}

/// The most memory, in bytes, that a reusable buffer of the step log keeps when it is cleared. The limit prevents one
/// large step from holding memory for good.
const MAX_BUFFER_CAPACITY: usize = 1 << 20;

#[inline]
fn clear(buffer: &mut Vec<u8>) {
    buffer.clear();
    buffer.shrink_to(MAX_BUFFER_CAPACITY);
}

/// The maximum number of distinct blocked attempts that are logged between two committed steps.
const MAX_BLOCKED_ATTEMPTS: usize = 16;

/// The size in bytes above which a variable's value is omitted from the step log. Trace validation can compute such a
/// value from the model. A variable's first read is logged at any size. The limit applies only to plain variables,
/// whose reads return the last value written, and only if the model gives them no mapping macro.
const MAX_REPEATED_VALUE: usize = 64;

/// A recorder for one archetype. It collects the reads and writes of the running critical section, and writes them to
/// the step log when the section commits or blocks.
pub(crate) struct Recorder {
    log: StepLog,
    archetype: &'static str,
    /// `true` if the archetype's local state is durable.
    is_durable: bool,
    /// The current attempt's accesses, in the encoding of [`Access`].
    accesses: Vec<u8>,
    /// The encoded [`Cause`]s of the current attempt.
    causes: Vec<u8>,
    /// The number of messages that the archetype has tried to send to mailboxes of its own node.
    local_message_count: u64,
    /// The id in the log of each label that has been logged.
    labels: Vec<(&'static str, u32)>,
    /// The number of the current attempt's accesses.
    access_count: u32,
    /// The parameters that the current attempt has accessed and that were not [logged](LoggedParameter::is_logged)
    /// before it, as indices into `parameters`.
    first_accessed: Vec<usize>,
    parameters: Vec<LoggedParameter>,
    /// The number that identifies this archetype's process in the step log. It is `None` until the log first mentions
    /// the process.
    process: Option<u32>,
    /// The blocked executions of a critical section that have been logged since the archetype's last commit. An
    /// execution that repeats one of them is counted instead of being logged again.
    blocked: Vec<BlockedAttempt>,
    /// The value to log for the read in progress, instead of its result.
    replacement: Option<Box<dyn Any + Send + Sync>>,
}

/// An execution of a critical section that blocked, for example on a false `await`, and was written to the step log. It
/// is remembered so that identical executions are counted instead of logged again.
struct BlockedAttempt {
    accesses: Vec<u8>,
    /// The number of later executions that made the same reads and writes and also blocked.
    repeat_count: u64,
}

/// The step log's bookkeeping for one `ref` parameter of an archetype, such as the parameter's name and how its values
/// are encoded.
struct LoggedParameter {
    name: &'static str,
    types: TypeId,
    number: u32,
    /// Selects the encoding of this parameter's indices (first flag) and values (second flag) in the step log. A flag
    /// is `true` if the log has a schema for that type. Otherwise the data is logged as a dynamically typed `Value`.
    has_schemas: (bool, bool),
    /// `true` if the step log has a committed read or write of this parameter. From then on, large values that are read
    /// from a plain variable can be omitted from the log.
    is_logged: bool,
}

impl Recorder {
    pub(crate) fn new(log: StepLog, archetype: &'static str, is_durable: bool) -> Self {
        Self {
            log,
            archetype,
            is_durable,
            accesses: Vec::new(),
            causes: Vec::new(),
            local_message_count: 0,
            labels: Vec::new(),
            access_count: 0,
            first_accessed: Vec::new(),
            parameters: Vec::new(),
            process: None,
            blocked: Vec::new(),
            replacement: None,
        }
    }

    /// Clears the recorded accesses for a new attempt.
    #[inline]
    pub(crate) fn begin(&mut self) {
        clear(&mut self.accesses);
        self.causes.clear();
        self.access_count = 0;
        self.first_accessed.clear();
        self.replacement = None;
    }

    pub(crate) fn log(&self) -> &StepLog {
        &self.log
    }

    /// Records a fact about the read or write that a resource is performing. `cause` receives the index of that access.
    pub(crate) fn cause(&mut self, is_write: bool, cause: impl FnOnce(u32) -> Cause) {
        // A write is recorded before the resource performs it, and a read afterwards.
        let access = self.access_count.saturating_sub(u32::from(is_write));
        encode_into(&mut self.causes, &cause(access));
    }

    /// Records `value` in place of the result of the read that a resource is performing, if both have one type.
    pub(crate) fn replace_read(&mut self, value: impl Data) {
        self.replacement = Some(Box::new(value));
    }

    /// Returns a new sequence number for a message to a mailbox of the archetype's own node.
    #[inline]
    pub(crate) fn next_local_message(&mut self) -> u64 {
        self.local_message_count += 1;
        self.local_message_count
    }

    /// Records a read or write of the `ref` parameter named `parameter`.
    ///
    /// `is_variable` is `true` if the parameter has no mapping macro, and its reads always return the last value written.
    /// Large values are then omitted, because trace validation can compute them from the model. The first read is always
    /// recorded, because its value may have been written before logging began.
    pub(crate) fn access<I: Data, V: Data>(
        &mut self,
        parameter: &'static str,
        is_write: bool,
        index: &I,
        value: &V,
        is_variable: bool,
    ) {
        let replacement = self.replacement.take();
        let replaced = replacement.as_ref().and_then(|other| other.downcast_ref());
        let value: &V = replaced.unwrap_or(value);

        let at = self.parameter_index::<I, V>(parameter);
        // Each item of a collection takes at least a byte in the log, so a long one need not be measured.
        let is_large = || {
            value.item_count() > MAX_REPEATED_VALUE
                || !abbreviating(|| fits_in(value, MAX_REPEATED_VALUE))
        };
        let is_repeated = is_variable && (is_write || self.is_logged(at)) && is_large();
        if is_write || !is_repeated {
            let LoggedParameter {
                number,
                has_schemas,
                ..
            } = self.parameters[at];
            encode_into(
                &mut self.accesses,
                &Access::number(number, is_write, !is_repeated),
            );
            put(&mut self.accesses, index, has_schemas.0);
            if !is_repeated {
                put(&mut self.accesses, value, has_schemas.1);
            }
            self.access_count += 1;
            if !self.parameters[at].is_logged {
                self.first_accessed.push(at);
            }
        }
    }

    /// Records that a read of the `ref` parameter named `parameter` blocked. Does nothing unless the step log is
    /// configured to include blocked critical sections.
    pub(crate) fn blocked_read<I: Data, V: Data>(&mut self, parameter: &'static str, index: &I) {
        if self.log.logs_blocked {
            let at = self.parameter_index::<I, V>(parameter);
            let LoggedParameter {
                number,
                has_schemas,
                ..
            } = self.parameters[at];
            encode_into(&mut self.accesses, &Access::number(number, false, false));
            put(&mut self.accesses, index, has_schemas.0);
        }
    }

    /// Finds the logging state of the archetype's `ref` parameter `name`, and returns its index in `self.parameters`.
    /// The first call for a parameter creates that state. `I` is the parameter's index type and `V` is its value type.
    fn parameter_index<I: Data, V: Data>(&mut self, name: &'static str) -> usize {
        self.index_of(name, TypeId::of::<(I, V)>(), || Parameter::of::<I, V>(0))
    }

    /// Returns `true` if an access to the parameter at `index` has been logged, with any type.
    fn is_logged(&self, index: usize) -> bool {
        let parameter = &self.parameters[index];
        parameter.is_logged
            || self
                .parameters
                .iter()
                .any(|entry| entry.is_logged && entry.name == parameter.name)
    }

    /// Does the work of [`parameter_index`](Self::parameter_index) once for all types.
    fn index_of(
        &mut self,
        name: &'static str,
        types: TypeId,
        describe: fn() -> Parameter,
    ) -> usize {
        let index = self
            .parameters
            .iter()
            .position(|entry| entry.types == types && is_same(entry.name, name));
        index.unwrap_or_else(|| {
            // Computing the schemas calls user code, so do it before the log takes its lock.
            let (parameter, number) = self.log.parameter(name, types, describe());
            let has_schemas = (
                parameter.index != Schema::Value,
                parameter.value != Schema::Value,
            );
            self.parameters.push(LoggedParameter {
                name,
                types,
                number,
                has_schemas,
                is_logged: false,
            });
            self.parameters.len() - 1
        })
    }

    /// Logs the current attempt as a step, just before it commits.
    pub(crate) fn log_commit(&mut self, process: &Value, label: &'static str) {
        self.first_accessed
            .iter()
            .for_each(|at| self.parameters[*at].is_logged = true);
        self.flush_blocked();
        let process = self.number(process);
        let label = self.label(label);
        self.log
            .attempt(process, label, &self.causes, &self.accesses, Frame::Step);
    }

    /// Logs that the critical section at `label` blocked, with the reads and writes that it made. Does nothing unless
    /// the step log is configured to include blocked critical sections.
    pub(crate) fn log_blocked(&mut self, process: &Value, label: &'static str) {
        if !self.log.logs_blocked {
            return;
        }
        if let Some(attempt) = self
            .blocked
            .iter_mut()
            .find(|attempt| attempt.accesses == self.accesses)
        {
            attempt.repeat_count += 1;
        } else if self.blocked.len() < MAX_BLOCKED_ATTEMPTS {
            let process = self.number(process);
            let label = self.label(label);
            self.log
                .attempt(process, label, &[], &self.accesses, Frame::Refused);
            self.blocked.push(BlockedAttempt {
                accesses: self.accesses.clone(),
                repeat_count: 0,
            });
        }
    }

    /// Returns `true` if the log records blocked attempts.
    pub(crate) fn logs_blocked(&self) -> bool {
        self.log.logs_blocked
    }

    /// Logs how many times each blocked execution of a critical section was repeated, and then forgets those
    /// executions.
    fn flush_blocked(&mut self) {
        if self.blocked.is_empty() {
            return;
        }
        for (n, BlockedAttempt { repeat_count, .. }) in (0..).zip(self.blocked.drain(..)) {
            if let (Some(process), 1..) = (self.process, repeat_count) {
                self.log
                    .write_frame(&Frame::Again(process, n, repeat_count));
            }
        }
    }

    /// Returns the process's id in the log, and declares the process on first use.
    fn number(&mut self, process: &Value) -> u32 {
        *self
            .process
            .get_or_insert_with(|| self.log.process(self.archetype, process, self.is_durable))
    }

    /// Returns the id of `label` in the log.
    fn label(&mut self, label: &'static str) -> u32 {
        let known = self
            .labels
            .iter()
            .find(|(name, _)| is_same(name, label))
            .map(|(_, id)| *id);
        known.unwrap_or_else(|| {
            let id = self.log.writer.lock().name(label);
            self.labels.push((label, id));
            id
        })
    }

    /// Logs that the last logged step did not commit after all.
    pub(crate) fn log_withdrawal(&mut self) {
        self.first_accessed
            .iter()
            .for_each(|at| self.parameters[*at].is_logged = false);
        if let Some(process) = self.process {
            self.log.write_frame(&Frame::Withdrawn(process));
        }
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        self.flush_blocked();
        if let Some(process) = self.process {
            self.log.write_frame(&Frame::Ended(process));
        }
    }
}

/// Compares two names. Equal ones usually come from one literal, which saves comparing their bytes.
#[inline]
fn is_same(a: &str, b: &str) -> bool {
    std::ptr::eq(a, b) || a == b
}

/// Appends the encoding of `value` to `out`. If `has_schema` is `true`, the step log describes the value's Rust type,
/// so that type's own encoding is used. Otherwise the value is encoded as a self-describing `Value`.
fn put(out: &mut Vec<u8>, value: &impl Data, has_schema: bool) {
    abbreviating(|| {
        if has_schema {
            encode_into(out, value)
        } else {
            encode_into(out, &value.to_value())
        }
    });
}
