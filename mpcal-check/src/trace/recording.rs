//! The reader of step logs, which decodes log files into the recorded steps of each process.
//!
//! The file format is defined in [`mpcal_values::steps`].

use std::collections::{BTreeSet, HashMap, HashSet};
use std::fmt::Display;
use std::io::{self, Read};
use std::sync::Arc;

use lz4_flex::frame::FrameDecoder;
use mpcal_values::steps::{
    Access, CAUSES, Cause, DIGEST, Digest, EPOCH, Epoch, Frame, HEAD, HEAD_4, MAX_FRAME, MERGE,
    Merge, Parameter, tail,
};
use mpcal_values::{Schema, Str, Value, opaque};

use super::failovers;

/// The recorded steps of all processes in one run of a system: the input to trace validation.
#[derive(Clone, Debug, Default)]
pub struct Recording {
    /// The log of each recorded process.
    pub processes: Vec<ProcessLog>,
    /// The attempts to run a critical section that could not proceed, for example because an `await` was false. The
    /// list is empty unless the run was configured to log such attempts.
    pub refusals: Vec<BlockedStep>,
}

/// A recorded attempt at a step that was blocked, for example because an `await` condition was false.
#[derive(Clone, Debug)]
pub struct BlockedStep {
    /// The archetype of the process that made the attempt.
    pub archetype: String,
    /// The id (`self`) of the process that made the attempt.
    pub id: Value,
    /// The critical section that the process tried to run, with the reads and writes that it made. If a read blocked,
    /// it is listed without a value.
    pub step: Step,
    /// The number of times that the process made this same blocked attempt, with identical reads and writes.
    pub times: u64,
}

/// The recorded steps of one process, across all of its restarts.
#[derive(Clone, Debug)]
pub struct ProcessLog {
    /// The name of the process's archetype.
    pub archetype: String,
    /// The id (`self`) of the process.
    pub id: Value,
    /// The steps that the process committed, in order.
    pub steps: Vec<Step>,
    /// `true` if the process was killed instead of stopping cleanly. In that case, it is unknown whether its last
    /// recorded step committed.
    pub was_killed: bool,
}

/// A recorded execution of a critical section, which either committed or was blocked.
#[derive(Clone, Debug)]
pub struct Step {
    /// The time of the step, in nanoseconds since the Unix epoch. For a client operation, this is the return time.
    /// The late steps of a deposed leader get times just before the first step of its successor.
    pub time: i64,
    /// The invocation time if the step is a client operation, and otherwise `None`.
    ///
    /// The operation took effect at some instant between this time and `time`, which is [`NEVER`](Self::NEVER) if the
    /// operation never returned.
    pub called: Option<i64>,
    /// The label of the step's critical section.
    pub label: Arc<str>,
    /// `true` if this is the first step after a restart of the process.
    pub starts_again: bool,
    /// `true` if the process's local variables had their initial values just before this step. This happens when a
    /// process starts without durable storage for those variables.
    pub forgets: bool,
    /// The step's reads and writes, still encoded as in the log. Decoded values would take many times more memory.
    accesses: Box<[u8]>,
    /// The causes of those reads and writes, also encoded.
    causes: Box<[u8]>,
    /// The names of the opaque values in those reads and writes, which spares decoding them once more.
    opaque_names: Box<[Str]>,
    file: Arc<LogFile>,
}

/// Returns the distinct names of the opaque values that occur in `accesses`.
fn opaque_names(accesses: &[Access]) -> Box<[Str]> {
    let mut names = Vec::new();
    for value in accesses
        .iter()
        .flat_map(|access| access.value.iter().chain([&access.index]))
    {
        opaque::for_each(value, &mut |_, value| {
            if let Value::Model(name) = value {
                names.push(name.clone());
            }
        });
    }
    names.sort_unstable();
    names.dedup();
    names.into()
}

/// The contents of a log file that all its steps share.
#[derive(Debug, Default)]
pub(super) struct LogFile {
    /// The name of the replicated node, if all processes of the file belong to one run of it.
    pub(super) replicated_node: Option<String>,
    /// The archetype and the id of each process, including those without steps.
    pub(super) processes: Vec<(String, Value)>,
    /// The table that is needed to decode accesses. It has the name and the schemas of each archetype parameter.
    parameters: Vec<(Arc<str>, Parameter)>,
    /// The merges of CRDT replicas. Their field `after` is measured from the Unix epoch.
    merges: Vec<Merge>,
    /// The hashes of the states of durable replicas.
    digests: Vec<Digest>,
}

impl Step {
    /// The return time of an operation that never returned.
    pub const NEVER: i64 = i64::MAX;

    /// Creates a step from data that does not come from a step log, such as an operation in a client history.
    #[must_use]
    pub fn new(label: &str, called: Option<i64>, time: i64, accesses: &[Access]) -> Self {
        let mut bytes = Vec::new();
        let mut parameters = Vec::<(Arc<str>, Parameter)>::new();
        for Access {
            parameter,
            is_write,
            index,
            value,
        } in accesses
        {
            let existing = parameters.iter().position(|(name, _)| name == parameter);
            let number = existing.unwrap_or_else(|| {
                parameters.push((
                    parameter.clone(),
                    Parameter {
                        name: 0,
                        index: Schema::Value,
                        value: Schema::Value,
                    },
                ));
                parameters.len() - 1
            });
            let number = Access::number(number as u32, *is_write, value.is_some());
            postcard::to_extend(&number, &mut bytes).expect("a number is serializable");
            for part in std::iter::once(index).chain(value) {
                postcard::to_extend(part, &mut bytes).expect("a value is serializable");
            }
        }
        Self {
            time,
            called,
            label: label.into(),
            starts_again: false,
            forgets: false,
            accesses: bytes.into(),
            causes: Box::default(),
            opaque_names: opaque_names(accesses),
            file: Arc::new(LogFile {
                parameters,
                ..LogFile::default()
            }),
        }
    }

    /// Decodes and returns the step's reads and writes, in order.
    #[must_use]
    pub fn accesses(&self) -> Vec<Access> {
        // Decoding cannot fail, because it already succeeded when the file was read.
        Access::read_all(&self.accesses, &self.file.parameters).unwrap_or_default()
    }

    /// Returns the messages and replica states behind the step's reads and writes. A log of version 4 has none.
    #[must_use]
    pub fn causes(&self) -> Vec<Cause> {
        read_causes(&self.causes).unwrap_or_default()
    }
}

impl Recording {
    /// Parses step logs, given as pairs of a file name for error messages and the file's contents.
    ///
    /// The logs of a process's successive restarts are concatenated in order of time, or of epochs if its node is
    /// replicated. A frame that a crash truncated is ignored.
    ///
    /// # Errors
    /// Fails if a file is not a step log, has another format version, or is corrupt.
    pub fn read(files: &[(String, Vec<u8>)]) -> Result<Self, String> {
        Self::from_readers(files.iter().map(|(name, bytes)| (name, &bytes[..])))
    }

    /// Parses step logs like [`read`](Self::read), but streams each file.
    ///
    /// # Errors
    /// Fails like `read`, and if a file cannot be read.
    pub fn from_readers(
        files: impl Iterator<Item = (impl Display, impl Read)>,
    ) -> Result<Self, String> {
        let mut incarnations = Vec::new();
        let mut refusals = Vec::new();
        for (name, reader) in files {
            let file = read(reader).map_err(|reason| format!("{name}: {reason}"))?;
            incarnations.extend(file.incarnations);
            refusals.extend(file.refusals);
        }

        failovers::order_runs(&mut incarnations);
        incarnations
            .sort_by_key(|(_, incarnation)| incarnation.steps.first().map(|step| step.time));
        let mut processes = Vec::<ProcessLog>::new();
        let mut indices = HashMap::new();
        for (_, mut incarnation) in incarnations {
            let at = *indices
                .entry((incarnation.archetype.clone(), incarnation.id.clone()))
                .or_insert(processes.len());
            match processes.get_mut(at) {
                Some(existing) => {
                    incarnation
                        .steps
                        .iter_mut()
                        .take(1)
                        .for_each(|step| step.starts_again = true);
                    existing.steps.append(&mut incarnation.steps);
                    existing.was_killed = incarnation.was_killed;
                }
                None => processes.push(incarnation),
            }
        }
        Ok(Self {
            processes,
            refusals,
        })
    }

    /// Returns the values of opaque types that the committed steps read or wrote, or used as indices.
    #[must_use]
    pub fn opaque_values(&self) -> BTreeSet<Value> {
        let steps = self.processes.iter().flat_map(|process| &process.steps);
        let names: HashSet<_> = steps.flat_map(|step| &step.opaque_names).collect();
        names.into_iter().cloned().map(Value::Model).collect()
    }

    /// Returns the log files of these steps, each with the time of its first step, in the order of those times.
    pub(super) fn files(&self) -> Vec<(i64, &LogFile)> {
        let mut positions = HashMap::new();
        let mut files = Vec::<(i64, &LogFile)>::new();
        let steps = self.processes.iter().flat_map(|process| &process.steps);
        for step in steps.filter(|step| !step.file.processes.is_empty()) {
            let position = *positions
                .entry(Arc::as_ptr(&step.file))
                .or_insert(files.len());
            match files.get_mut(position) {
                Some((start, _)) => *start = step.time.min(*start),
                None => files.push((step.time, &*step.file)),
            }
        }

        files.sort_by_key(|(start, _)| *start);
        files
    }

    /// Returns the merges and the digests of CRDT replicas in the log files of these steps.
    pub(super) fn replica_events(&self) -> (Vec<Merge>, Vec<Digest>) {
        let mut seen = HashSet::new();
        let mut merges = Vec::new();
        let mut digests = Vec::new();
        for Step { file, .. } in self.processes.iter().flat_map(|process| &process.steps) {
            if file.merges.len() + file.digests.len() > 0 && seen.insert(Arc::as_ptr(file)) {
                merges.extend(&file.merges);
                digests.extend(&file.digests);
            }
        }
        (merges, digests)
    }

    /// Returns the total number of committed steps of all processes.
    #[must_use]
    pub fn len(&self) -> usize {
        self.processes
            .iter()
            .map(|process| process.steps.len())
            .sum()
    }

    /// Returns `true` if the recording has no committed steps.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The error message for a frame that refers to an id that no earlier frame has declared.
const DANGLING: &str = "corrupt step log: a frame refers to an undeclared id";

/// The contents of one step log.
struct ParsedLog {
    /// The steps of a process from a start to a crash or stop, with the epoch if its node is replicated.
    incarnations: Vec<(Option<Epoch>, ProcessLog)>,
    refusals: Vec<BlockedStep>,
}

/// Parses one step log. A process that restarted appears in the result several times, once for each period from a start
/// to a crash or stop. Periods in which the process took no step are left out.
fn read(mut file: impl Read) -> Result<ParsedLog, String> {
    const { assert!(HEAD.len() == HEAD_4.len()) };
    let mut head = Vec::new();
    file.by_ref()
        .take(HEAD.len() as u64)
        .read_to_end(&mut head)
        .map_err(|e| e.to_string())?;
    // The process may have crashed before it wrote the whole header.
    if !HEAD.starts_with(&head) && !HEAD_4.starts_with(&head) {
        return Err(match head.starts_with(b"mpcal steps ") {
            true => "unsupported step log version: record the run again with this version of mpcal"
                .to_owned(),
            false => "not a step log".to_owned(),
        });
    }
    let mut frames = Frames::new(head, file).map_err(|e| e.to_string())?;
    let mut frame = Vec::new();
    let mut names = Vec::<Arc<str>>::new();
    let mut parameters = Vec::new();
    let mut processes = Vec::new();
    let mut steps = Vec::new();
    let mut refused = Vec::new();
    let mut time = 0i64;
    let mut are_durable = Vec::new();
    let mut epochs = Vec::new();
    let mut next_epoch = None;
    let mut merges = Vec::new();
    let mut digests = Vec::new();
    let mut causes = Box::<[u8]>::default();
    // For each process, the indices in `refused` of the attempts that were blocked since its last step.
    let mut since: HashMap<u32, Vec<usize>> = HashMap::new();
    let name = |names: &[Arc<str>], n: u32| names.get(n as usize).cloned().ok_or(DANGLING);
    let corrupt = |e: &dyn Display| format!("corrupt step log: {e}");
    let malformed = |_| corrupt(&"a frame cannot be decoded");
    let unreadable = |e: io::Error| {
        if e.raw_os_error().is_some() {
            e.to_string()
        } else {
            corrupt(&e)
        }
    };
    while frames.next(&mut frame).map_err(unreadable)? {
        if let [CAUSES, list @ ..] = &frame[..] {
            read_causes(list).map_err(malformed)?;
            causes = list.into();
            continue;
        }
        if let [MERGE, merge @ ..] = &frame[..] {
            let merge: Merge = postcard::from_bytes(merge).map_err(malformed)?;
            time = time.saturating_add(merge.after);
            merges.push(Merge {
                after: time,
                ..merge
            });
            continue;
        }
        if let [DIGEST, digest @ ..] = &frame[..] {
            digests.push(postcard::from_bytes(digest).map_err(malformed)?);
            continue;
        }
        if let [EPOCH, epoch @ ..] = &frame[..] {
            let epoch: Epoch = postcard::from_bytes(epoch).map_err(malformed)?;
            next_epoch = Some(epoch);
            continue;
        }
        let (frame, accesses) = postcard::take_from_bytes(&frame).map_err(malformed)?;
        match frame {
            Frame::Name(name) => names.push(name.into()),
            Frame::Parameter(parameter) if parameter.is_sound() => {
                parameters.push((name(&names, parameter.name)?, parameter));
            }
            Frame::Parameter(_) => return Err(corrupt(&"a parameter has an invalid schema")),
            Frame::Process(archetype, id, is_durable) => {
                let archetype = name(&names, archetype)?.to_string();
                processes.push(ProcessLog {
                    archetype,
                    id,
                    steps: Vec::new(),
                    was_killed: true,
                });
                are_durable.push(is_durable);
                epochs.push(next_epoch.take());
            }
            Frame::Step(step) | Frame::Refused(step) => {
                let opaque =
                    opaque_names(&Access::read_all(accesses, &parameters).map_err(malformed)?);
                time = time.saturating_add(step.after);
                let contents = (accesses.into(), std::mem::take(&mut causes), opaque);
                let attempt = (step.process, name(&names, step.label)?, time, contents);
                let attempts = since.entry(step.process).or_default();
                match frame {
                    Frame::Step(_) => {
                        attempts.clear();
                        steps.push(attempt);
                    }
                    _ => {
                        attempts.push(refused.len());
                        refused.push((attempt, 1u64));
                    }
                }
            }
            Frame::Again(process, n, times) => {
                let at = since
                    .get(&process)
                    .and_then(|attempts| attempts.get(n as usize))
                    .ok_or(DANGLING)?;
                refused[*at].1 = refused[*at].1.saturating_add(times);
            }
            Frame::Withdrawn(process) => {
                if let Some(last) = steps.iter().rposition(|(owner, ..)| *owner == process) {
                    steps.remove(last);
                }
            }
            Frame::Ended(process) => {
                processes
                    .get_mut(process as usize)
                    .ok_or(DANGLING)?
                    .was_killed = false
            }
        }
    }
    let is_one_run = epochs.iter().all(|epoch| *epoch == epochs[0]);
    let epoch = epochs.iter().flatten().next().filter(|_| is_one_run);
    let file = Arc::new(LogFile {
        replicated_node: epoch.map(|epoch| epoch.node.clone()),
        processes: processes
            .iter()
            .map(|log| (log.archetype.clone(), log.id.clone()))
            .collect(),
        parameters,
        merges,
        digests,
    });
    let attempt = |label, time, (accesses, causes, opaque_names)| Step {
        time,
        called: None,
        label,
        starts_again: false,
        forgets: false,
        accesses,
        causes,
        opaque_names,
        file: file.clone(),
    };
    let mut refusals = Vec::new();
    for ((process, label, time, contents), times) in refused {
        let ProcessLog { archetype, id, .. } = processes.get(process as usize).ok_or(DANGLING)?;
        let archetype = archetype.clone();
        let id = id.clone();
        refusals.push(BlockedStep {
            archetype,
            id,
            step: attempt(label, time, contents),
            times,
        });
    }
    for (process, label, time, contents) in steps {
        let is_durable = are_durable.get(process as usize).copied().ok_or(DANGLING)?;
        let process = processes.get_mut(process as usize).ok_or(DANGLING)?;
        let forgets = process.steps.is_empty() && !is_durable;
        process.steps.push(Step {
            forgets,
            ..attempt(label, time, contents)
        });
    }
    let mut incarnations = Vec::from_iter(epochs.into_iter().zip(processes));
    incarnations.retain(|(_, process)| !process.steps.is_empty());
    Ok(ParsedLog {
        incarnations,
        refusals,
    })
}

fn read_causes(mut bytes: &[u8]) -> Result<Vec<Cause>, mpcal_values::steps::DecodeError> {
    let mut causes = Vec::new();
    while !bytes.is_empty() {
        let (cause, rest) = postcard::take_from_bytes(bytes)?;
        causes.push(cause);
        bytes = rest;
    }
    Ok(causes)
}

/// A reader of the frames of a step log: those of its compressed stream, and then those of its tail.
struct Frames<R: Read> {
    stream: FrameDecoder<io::Chain<io::Cursor<Vec<u8>>, R>>,
    /// The start of the file up to the end of its tail, if it has one.
    region: Vec<u8>,
    /// The length of the frames that have been read from the stream.
    position: u64,
    /// The unread frames of the tail, once the stream has ended.
    rest: Option<io::Cursor<Vec<u8>>>,
}

impl<R: Read> Frames<R> {
    /// Creates a reader for `file`, from which `head` has been read.
    fn new(head: Vec<u8>, mut file: R) -> io::Result<Self> {
        let mut region = head;
        let mut start = Vec::new();
        file.by_ref()
            .take(tail::PREFIX.len() as u64)
            .read_to_end(&mut start)?;
        if tail::PREFIX.starts_with(&start) {
            region.append(&mut start);
            file.by_ref()
                .take((tail::END - region.len()) as u64)
                .read_to_end(&mut region)?;
        }
        Ok(Self {
            stream: FrameDecoder::new(io::Cursor::new(start).chain(file)),
            region,
            position: 0,
            rest: None,
        })
    }

    /// Reads the next frame into `frame`. Returns `false` at the end of the log.
    fn next(&mut self, frame: &mut Vec<u8>) -> io::Result<bool> {
        if self.rest.is_none() && next_frame(&mut self.stream, frame)? {
            self.position += 4 + frame.len() as u64;
            return Ok(true);
        }
        let unread = || {
            io::Cursor::new(
                tail::frames_after(&self.region, self.position)
                    .unwrap_or_default()
                    .to_vec(),
            )
        };
        next_frame(self.rest.get_or_insert_with(unread), frame)
    }
}

/// Reads the next frame into `frame`. Returns `false` at the end of `from`, and for a final frame that a crash truncated.
fn next_frame(from: &mut impl Read, frame: &mut Vec<u8>) -> io::Result<bool> {
    let mut length = [0; 4];
    match from.read_exact(&mut length) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(false),
        read => read?,
    }
    let length = u32::from_le_bytes(length) as usize;
    if length > MAX_FRAME {
        return Err(io::Error::other(format!(
            "a frame of {length} bytes exceeds the limit of {MAX_FRAME} bytes"
        )));
    }
    frame.clear();
    match from.take(length as u64).read_to_end(frame) {
        Err(error) if error.kind() != io::ErrorKind::UnexpectedEof => Err(error),
        _ => Ok(frame.len() == length),
    }
}
