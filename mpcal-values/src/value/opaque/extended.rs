//! The encoding of the values that MessagePack would change. It represents all of serde's data model.
//!
//! A value is a tag and its contents. Integers and lengths are LEB128, with zigzag coding for signed integers, and floats
//! are little-endian. A sequence or a map runs until an end tag. As in MessagePack, a struct is a map from the names of its
//! fields, a variant is its name or a map with one entry, and a newtype is its contents. The same changes of a type
//! therefore keep both encodings readable.
//!
//! The format calls itself human-readable. So does the buffer through which serde reads a type with `tag`, `untagged` or
//! `flatten`, whatever the format, and types such as `IpAddr` need the writer and the reader to agree.

mod reader;
mod writer;

pub use self::reader::Reader;
pub use self::writer::Writer;

/// The start of a value in this encoding. MessagePack reserves the first byte.
pub const PREFIX: [u8; 2] = [0xc1, 1];

const END: u8 = 0;
const UNIT: u8 = 1;
const NONE: u8 = 2;
/// A `Some` around [`UNIT`], [`NONE`] or another of these. Any other `Some` is implied.
const SOME: u8 = 3;
const FALSE: u8 = 4;
const TRUE: u8 = 5;
const STR: u8 = 6;
const BYTES: u8 = 7;
const SEQ: u8 = 8;
const MAP: u8 = 9;
const F32: u8 = 10;
const F64: u8 = 11;
const U8: u8 = 12;
const U16: u8 = 13;
const U32: u8 = 14;
const U64: u8 = 15;
const U128: u8 = 16;
const I8: u8 = 17;
const I16: u8 = 18;
const I32: u8 = 19;
const I64: u8 = 20;
const I128: u8 = 21;
const CHAR: u8 = 22;

/// A failure of the file, or of a type's implementation of serde's traits.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct Error(#[from] pub std::io::Error);

type Result<T> = std::result::Result<T, Error>;

impl serde::ser::Error for Error {
    fn custom<T: std::fmt::Display>(message: T) -> Self {
        Self(std::io::Error::other(message.to_string()))
    }
}

impl serde::de::Error for Error {
    fn custom<T: std::fmt::Display>(message: T) -> Self {
        serde::ser::Error::custom(message)
    }
}
