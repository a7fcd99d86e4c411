//! Step logs as editable lists of records, so that tests can tamper with a real log or write a synthetic one.

use std::fs;
use std::io::{Read, Write};
use std::path::Path;
use std::sync::Arc;

use lz4_flex::frame::{FrameDecoder, FrameEncoder};
use mpcal_runtime::value::steps::{
    self, CAUSES, Cause, DIGEST, Digest, EPOCH, Epoch, Frame, HEAD, MERGE, Merge, Parameter, tail,
};
use mpcal_runtime::value::{Schema, Value};

pub use mpcal_runtime::value::steps::Access;

/// A record in a step log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// A committed step.
    Step(LoggedStep),
    /// A notice that the process's previous step did not commit.
    Withdrawn(Process),
    /// A notice that the process stopped cleanly and was not killed.
    Ended(Process),
    /// A merge of a CRDT replica. Its field `after` is measured from the Unix epoch.
    Merge(Merge),
    /// A hash of the state of a durable CRDT replica.
    Digest(Digest),
    /// The run of a replicated node to which the next new process belongs.
    Epoch(Epoch),
}

/// A process in a step log: its archetype, its id, and the number of processes that started before it.
pub type Process = (Arc<str>, Value, usize);

/// A committed step in a step log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedStep {
    /// The time of the step, in nanoseconds since the Unix epoch.
    pub time: i64,
    /// The process that took the step.
    pub process: Process,
    /// The label of the critical section.
    pub label: Arc<str>,
    /// The step's reads and writes, in order.
    pub accesses: Vec<Access>,
    /// The messages and replica states behind those reads and writes.
    pub causes: Vec<Cause>,
}

/// Reads the records of the step log at `path`.
///
/// # Panics
/// If the file cannot be read or is not a step log.
#[must_use]
pub fn read(path: &Path) -> Vec<Record> {
    let bytes = fs::read(path).expect("the step log can be read");
    let has_tail = bytes
        .strip_prefix(HEAD)
        .expect("the file starts with a step log header")
        .starts_with(&tail::PREFIX);
    let (region, compressed) = bytes.split_at(if has_tail { tail::END } else { HEAD.len() });
    let mut frames = Vec::new();
    // Ignore errors: the log of a killed server ends in a truncated LZ4 frame.
    let _ = FrameDecoder::new(compressed).read_to_end(&mut frames);
    frames.extend(tail::frames_after(region, frames.len() as u64).unwrap_or_default());
    let mut rest = &frames[..];
    let mut names = Vec::<Arc<str>>::new();
    let mut parameters = Vec::new();
    let mut processes = Vec::<Process>::new();
    let mut records = Vec::new();
    let mut time = 0;
    let mut causes = Vec::new();
    while let Some((length, after)) = rest.split_first_chunk::<4>() {
        let (frame, after) = after.split_at(u32::from_le_bytes(*length) as usize);
        rest = after;
        if let [CAUSES, list @ ..] = frame {
            let mut list = list;
            while let Ok((cause, more)) = postcard::take_from_bytes(list) {
                causes.push(cause);
                list = more;
            }
            continue;
        }
        if let [MERGE, merge @ ..] = frame {
            let merge: Merge = postcard::from_bytes(merge).expect("the merge is valid");
            time += merge.after;
            records.push(Record::Merge(Merge {
                after: time,
                ..merge
            }));
            continue;
        }
        if let [DIGEST, digest @ ..] = frame {
            records.push(Record::Digest(
                postcard::from_bytes(digest).expect("the digest is valid"),
            ));
            continue;
        }
        if let [EPOCH, epoch @ ..] = frame {
            records.push(Record::Epoch(
                postcard::from_bytes(epoch).expect("the epoch is valid"),
            ));
            continue;
        }
        let (frame, accesses) = postcard::take_from_bytes(frame).expect("the frame is valid");
        match frame {
            Frame::Name(name) => names.push(name.into()),
            Frame::Parameter(parameter) => {
                parameters.push((names[parameter.name as usize].clone(), parameter))
            }
            Frame::Process(archetype, id, _) => {
                processes.push((names[archetype as usize].clone(), id, processes.len()));
            }
            Frame::Step(steps::Step {
                process,
                label,
                after,
            }) => {
                time += after;
                let process = processes[process as usize].clone();
                let label = names[label as usize].clone();
                let accesses =
                    Access::read_all(accesses, &parameters).expect("the step's accesses are valid");
                let causes = std::mem::take(&mut causes);
                records.push(Record::Step(LoggedStep {
                    time,
                    process,
                    label,
                    accesses,
                    causes,
                }));
            }
            Frame::Withdrawn(process) => {
                records.push(Record::Withdrawn(processes[process as usize].clone()))
            }
            Frame::Ended(process) => {
                records.push(Record::Ended(processes[process as usize].clone()))
            }
            Frame::Refused(steps::Step { after, .. }) => time += after,
            Frame::Again(..) => {}
        }
    }
    records
}

/// Writes `records` as a step log at `path`.
///
/// # Panics
/// If the file cannot be written.
pub fn write(path: &Path, records: &[Record]) {
    let mut writer = Writer {
        bytes: Vec::new(),
        names: Vec::new(),
        parameters: Vec::new(),
        processes: Vec::new(),
    };
    let mut time = 0;
    for record in records {
        match record {
            Record::Step(step) => {
                let process = writer.process(&step.process);
                let label = writer.name(&step.label);
                let mut accesses = Vec::new();
                for Access {
                    parameter,
                    is_write,
                    index,
                    value,
                } in &step.accesses
                {
                    let number =
                        Access::number(writer.parameter(parameter), *is_write, value.is_some());
                    let values = [Some(index), value.as_ref()];
                    accesses.extend(encoded(&number));
                    accesses.extend(values.into_iter().flatten().flat_map(encoded));
                }
                let after = step.time - std::mem::replace(&mut time, step.time);
                if !step.causes.is_empty() {
                    writer.frame(
                        &CAUSES,
                        &step.causes.iter().flat_map(encoded).collect::<Vec<_>>(),
                    );
                }
                writer.frame(
                    &Frame::Step(steps::Step {
                        process,
                        label,
                        after,
                    }),
                    &accesses,
                );
            }
            Record::Withdrawn(process) => {
                let process = writer.process(process);
                writer.frame(&Frame::Withdrawn(process), &[]);
            }
            Record::Ended(process) => {
                let process = writer.process(process);
                writer.frame(&Frame::Ended(process), &[]);
            }
            Record::Digest(digest) => writer.frame(&(DIGEST, digest), &[]),
            Record::Epoch(epoch) => writer.frame(&(EPOCH, epoch), &[]),
            Record::Merge(merge) => {
                let after = merge.after - std::mem::replace(&mut time, merge.after);
                writer.frame(&(MERGE, Merge { after, ..*merge }), &[]);
            }
        }
    }
    fs::write(path, log(&writer.bytes)).expect("the step log can be written");
}

/// Returns the bytes of a step log: the header, followed by the encoded `frames` compressed with LZ4.
///
/// # Panics
/// Never: writing to memory cannot fail.
#[must_use]
pub fn log(frames: &[u8]) -> Vec<u8> {
    let mut log = FrameEncoder::new(HEAD.to_vec());
    log.write_all(frames)
        .expect("writing to memory cannot fail");
    log.finish().expect("writing to memory cannot fail")
}

fn encoded(value: &impl serde::Serialize) -> Vec<u8> {
    postcard::to_vec(value).expect("the value can be encoded")
}

struct Writer {
    bytes: Vec<u8>,
    names: Vec<Arc<str>>,
    parameters: Vec<Arc<str>>,
    processes: Vec<Process>,
}

/// Returns the index of `item` in `list`, appending it if it is absent. The flag is `true` if the item was appended.
fn intern<T: Clone + PartialEq>(list: &mut Vec<T>, item: &T) -> (u32, bool) {
    let existing = list.iter().position(|entry| entry == item);
    let index = existing.unwrap_or_else(|| {
        list.push(item.clone());
        list.len() - 1
    });
    (
        u32::try_from(index).expect("the index fits in 32 bits"),
        existing.is_none(),
    )
}

impl Writer {
    fn frame(&mut self, frame: &impl serde::Serialize, accesses: &[u8]) {
        let frame = encoded(frame);
        self.bytes
            .extend(((frame.len() + accesses.len()) as u32).to_le_bytes());
        self.bytes.extend(frame);
        self.bytes.extend(accesses);
    }

    fn name(&mut self, name: &Arc<str>) -> u32 {
        let (index, is_new) = intern(&mut self.names, name);
        if is_new {
            self.frame(&Frame::Name(name.to_string()), &[]);
        }
        index
    }

    fn parameter(&mut self, parameter: &Arc<str>) -> u32 {
        let (index, is_new) = intern(&mut self.parameters, parameter);
        if is_new {
            let name = self.name(parameter);
            self.frame(
                &Frame::Parameter(Parameter {
                    name,
                    index: Schema::Value,
                    value: Schema::Value,
                }),
                &[],
            );
        }
        index
    }

    fn process(&mut self, process: &Process) -> u32 {
        let (index, is_new) = intern(&mut self.processes, process);
        if is_new {
            let archetype = self.name(&process.0);
            self.frame(&Frame::Process(archetype, process.1.clone(), false), &[]);
        }
        index
    }
}

/// A step of a synthetic log: `(archetype, process id, label, accesses)`.
///
/// Each access is `(parameter, is_write, index, value)`.
pub type StepSpec = (
    &'static str,
    i64,
    &'static str,
    Vec<(&'static str, bool, Value, Value)>,
);

/// Returns the records of a synthetic log with `steps`.
///
/// Each step is followed by an `Ended` record, so that trace validation treats none of them as possibly uncommitted.
#[must_use]
pub fn log_of(steps: &[StepSpec]) -> Vec<Record> {
    let records = (0..)
        .zip(steps)
        .flat_map(|(time, (archetype, id, label, accesses))| {
            let access =
                |(parameter, is_write, index, value): &(&'static str, bool, Value, Value)| Access {
                    parameter: (*parameter).into(),
                    is_write: *is_write,
                    index: index.clone(),
                    value: Some(value.clone()),
                };
            let process = ((*archetype).into(), Value::Int(*id), 0);
            let accesses = accesses.iter().map(access).collect();
            let step = LoggedStep {
                time,
                process,
                label: (*label).into(),
                accesses,
                causes: Vec::new(),
            };
            [Record::Step(step.clone()), Record::Ended(step.process)]
        });
    records.collect()
}
