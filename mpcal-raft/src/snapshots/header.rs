//! The first value in a snapshot's file, which says whether a program can load the rest.

use std::io::{self, BufRead, Seek, Write};

use crate::codec;

/// The trait of the state machine that a snapshot belongs to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Memory,
    Disk,
}

impl Kind {
    /// Returns the name and version of the file format.
    fn format(self) -> &'static str {
        match self {
            Self::Memory => "mpcal-raft snapshot 1",
            Self::Disk => "mpcal-raft store snapshot 1",
        }
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Header {
    pub kind: Kind,
    /// The version of the state machine.
    pub version: u32,
}

impl Header {
    pub(super) fn write(self, sink: &mut impl Write) -> io::Result<()> {
        codec::write(sink, &(self.kind.format(), self.version))
    }

    /// Reads a file's header and returns its version. Fails unless a program that writes `self` can load the file.
    pub(crate) fn check(self, source: &mut (impl BufRead + Seek)) -> Result<u32, String> {
        let (format, version): (String, u32) = codec::read(source)?;

        let author = match self.kind {
            kind if format == kind.format() && version <= self.version => return Ok(version),
            Kind::Disk if format == Kind::Memory.format() => "a `StateMachine`",
            Kind::Memory if format == Kind::Disk.format() => "a `DiskStateMachine`",
            Kind::Memory | Kind::Disk => "a newer program",
        };
        Err(format!(
            "was written by {author}, as `{format}` with `VERSION` {version}"
        ))
    }
}
