//! The file format of step logs, which the runtime writes and `mpcal-build trace` reads for trace validation.
//!
//! A file consists of [`HEAD`] followed by a stream in the LZ4 frame format. The decompressed stream is a sequence of
//! frames: a 4-byte little-endian length, then that many bytes, which start with a postcard-encoded [`Frame`]. After a
//! [`Frame::Step`] or [`Frame::Refused`], the remaining bytes are the step's [`Access`]es. A crash may have truncated
//! the last frames. Since version 5, a frame may instead start with [`CAUSES`], [`MERGE`], [`DIGEST`] or [`EPOCH`], and a
//! [`tail`] between the head and the stream may hold the last frames.
//!
//! Values keep the encoding of their Rust types, and the log stores each parameter's [`Schema`] once. This keeps
//! logging cheap compared with the step itself.

mod causality;
pub mod tail;

use std::fmt;
use std::sync::Arc;

use serde::de::DeserializeSeed;
use serde::de::Error as _;
use serde::{Deserialize, Serialize};

pub use self::causality::{
    CAUSES, Cause, DIGEST, Digest, EPOCH, Epoch, MERGE, Merge, MessageId, ReplicaVersion,
};
use crate::{Data, Schema, Value};

/// The reason why bytes cannot be decoded.
pub type DecodeError =
    postcard::DeserializerError<postcard::UnexpectedEnd, std::convert::Infallible>;

/// The magic bytes at the start of a step log, which include the format version.
pub const HEAD: &[u8] = b"mpcal steps 5\n";

/// The magic bytes of version 4, which differs only in that it has no causality and no tail.
pub const HEAD_4: &[u8] = b"mpcal steps 4\n";

/// The maximum encoded length of one record (a `Frame`) in a step log, in bytes.
pub const MAX_FRAME: usize = 64 << 20;

/// The maximum number of reads and writes that the decoder accepts for one logged attempt of a critical section.
const MAX_ACCESSES: usize = 1 << 20;

/// One record of a step log, the file in which a running program records the steps of its processes.
///
/// Some frames declare a name, an archetype parameter or a process. Each of these three kinds is numbered from 0 in
/// order of declaration. Later frames use those numbers as ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Frame {
    /// A name, such as that of a label, which later records of the step log refer to by id. Names get the ids 0, 1, 2
    /// and so on, in the order in which they are logged.
    Name(String),
    /// A `ref` parameter of an archetype, which later records of the step log refer to by id. Parameters get the ids 0,
    /// 1, 2 and so on, in the order in which they are logged.
    Parameter(Parameter),
    /// A process, which later records of the step log refer to by id. Processes get the ids 0, 1, 2 and so on, in the
    /// order in which they are logged.
    ///
    /// The fields are:
    ///
    /// 1. The id of the name of the process's archetype.
    /// 2. The process's `self` value.
    /// 3. `true` if the process is durable, which means that its local variables survive a restart.
    Process(u32, Value, bool),
    /// One atomic step of a process: an execution of a critical section. The frame is written just before the step
    /// commits, and so before any of its effects become visible.
    Step(Step),
    /// A retraction of a process's most recently logged step. Steps are logged before they commit, and this one then
    /// failed to commit. The field is the id of the process.
    Withdrawn(u32),
    /// A notice that a process stopped cleanly instead of being killed. The field is the id of the process.
    ///
    /// Steps are logged before they commit, so this confirms that the process's last logged step did commit.
    Ended(u32),
    /// An attempt to take a step that was blocked by a false condition, such as an `await`. The attempt's reads and
    /// writes follow in the same frame. Logging such attempts is optional.
    Refused(Step),
    /// A count of how often a process was blocked again in the same way. It saves logging many identical
    /// [`Frame::Refused`] frames.
    ///
    /// The fields are:
    ///
    /// 1. The id of the process.
    /// 2. The `Refused` frame that was repeated, as an index into the process's `Refused` frames since its last step.
    /// 3. The number of repetitions, not counting the original attempt.
    Again(u32, u32, u64),
}

/// A step log's description of one `ref` parameter of an archetype. It gives the types that a reader of the log needs
/// to decode the reads and writes of that parameter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parameter {
    /// The parameter's name, given as the id that the step log assigned to that string.
    pub name: u32,
    /// The schema of the index with which the parameter is accessed, such as `i` in `network[i]`. Several indices form
    /// a tuple. A parameter that is not indexed uses the empty tuple.
    pub index: Schema,
    /// The schema of the values that a process reads from the parameter or writes to it.
    pub value: Schema,
}

impl Parameter {
    /// Describes an archetype's `ref` parameter for a step log. The parameter is indexed by `I` and holds values of
    /// type `V`. `name` is the id of its name.
    ///
    /// If `I` or `V` has no schema that is safe to decode, the log stores that type as a dynamically typed [`Value`].
    #[must_use]
    pub fn of<I: Data, V: Data>(name: u32) -> Self {
        let schema = |declared: Option<Schema>| declared.filter(is_usable).unwrap_or(Schema::Value);
        Self {
            name,
            index: schema(I::schema()),
            value: schema(V::schema()),
        }
    }

    /// Returns `true` if it is safe to decode logged reads and writes of this parameter. This requires that its index
    /// schema and its value schema are not too large, and that neither lets a few bytes expand into a huge value.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        is_usable(&self.index) && is_usable(&self.value)
    }
}

/// The size limit for a type description (a `Schema`) in a step log, in encoded bytes. If a type's description is
/// larger, the log stores values of that type as self-describing [`Value`]s instead.
const MAX_SCHEMA: usize = 1 << 16;

fn is_usable(schema: &Schema) -> bool {
    schema.is_safe_to_decode()
        && postcard::serialized_size(schema).is_ok_and(|size| size <= MAX_SCHEMA)
}

/// A step log's record of one attempt to execute a critical section: the process, the label and the time. The attempt's
/// reads and writes are stored after this record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// The process that tried to execute the critical section, given as the id that the step log assigned to it.
    pub process: u32,
    /// The label of the critical section, given as the id that the step log assigned to that string.
    pub label: u32,
    /// The wall-clock time in nanoseconds from the end of the previous logged attempt to the end of this attempt. For
    /// the first attempt in the file, the time is measured from the Unix epoch.
    pub after: i64,
}

/// One read or write of an archetype's `ref` parameter, as recorded in a step log.
///
/// The encoding starts with a header (see [`Access::number`]). The index and the value follow, encoded according to the
/// parameter's schemas.
///
/// The value is omitted in two cases: a read that blocked, and a large value of a variable that has no mapping macro.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Access {
    /// The name of the archetype's `ref` parameter that was read or written.
    pub parameter: Arc<str>,
    /// `true` for a write, `false` for a read.
    pub is_write: bool,
    /// The index that was read or written, such as `i` in `network[i]`. It is the empty tuple `<<>>` if the parameter
    /// is not indexed.
    pub index: Value,
    /// The value that was read or written, or `None` if it was not recorded.
    pub value: Option<Value>,
}

impl Access {
    /// Returns the integer that introduces a read or write in a step log.
    ///
    /// Bit 0 is set if the value is logged too. Bit 1 is set for a write. The higher bits hold the id of the accessed
    /// parameter.
    #[must_use]
    #[inline]
    pub fn number(parameter: u32, is_write: bool, has_value: bool) -> u64 {
        u64::from(parameter) << 2 | u64::from(is_write) << 1 | u64::from(has_value)
    }

    /// Decodes the reads and writes that a step log recorded for one step.
    ///
    /// Each read or write refers to a `ref` parameter of an archetype by id. `parameters` is indexed by that id, and
    /// gives the parameter's name and the schemas for decoding its data.
    ///
    /// # Errors
    /// Fails if the bytes are malformed, refer to an unknown parameter or contain more than 2^20 accesses.
    pub fn read_all(
        bytes: &[u8],
        parameters: &[(Arc<str>, Parameter)],
    ) -> Result<Vec<Self>, DecodeError> {
        let mut rest = bytes;
        let mut accesses = Vec::new();
        while !rest.is_empty() {
            let mut from = postcard::Deserializer::from_bytes(rest);
            let number = u64::deserialize(&mut from)?;
            let parameter = usize::try_from(number >> 2)
                .ok()
                .and_then(|n| parameters.get(n));
            let (name, parameter) =
                parameter.ok_or_else(|| DecodeError::custom("unknown parameter"))?;
            let index = parameter.index.deserialize(&mut from)?;
            let value = if number & 1 == 1 {
                Some(parameter.value.deserialize(&mut from)?)
            } else {
                None
            };
            if accesses.len() == MAX_ACCESSES {
                return Err(DecodeError::custom("too many accesses"));
            }
            accesses.push(Self {
                parameter: name.clone(),
                is_write: number & 2 == 2,
                index,
                value,
            });
            rest = from.finalize()?;
        }
        Ok(accesses)
    }
}

impl fmt::Display for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            parameter,
            is_write,
            index,
            value,
        } = self;
        let word = if *is_write { "a write of" } else { "a read of" };
        write!(f, "{word} {parameter}")?;
        match index {
            Value::Seq(none) if none.is_empty() => {}
            index => write!(f, "[{index}]")?,
        }
        match value {
            Some(value) => write!(f, " = {value}"),
            None => Ok(()),
        }
    }
}
