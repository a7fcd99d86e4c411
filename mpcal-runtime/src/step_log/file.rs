//! The file of a step log. Frames go to its memory-mapped [`tail`] at once, and to its compressed stream when the tail is
//! full. If the file cannot be mapped, each step goes to the stream, with a system call.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;

use lz4_flex::frame::{BlockMode, FrameEncoder, FrameInfo};
use mpcal_values::steps::tail::{self, Tail};
use mpcal_values::steps::{HEAD, MAX_FRAME};
use serde::Serialize;

use self::mapping::Mapping;
use super::MAX_BUFFER_CAPACITY;
use crate::base::encoding::encode_into;

#[derive(Debug)]
pub(super) struct StepFile {
    stream: FrameEncoder<BufWriter<File>>,
    mapping: Option<Mapping>,
    /// The frames that the stream does not have yet.
    frames: Vec<u8>,
    tail: Tail,
    /// The length of the part of `frames` that is in the mapping.
    mapped_length: usize,
    has_failed: bool,
}

impl StepFile {
    pub(super) fn create(path: &Path) -> io::Result<Self> {
        // Truncating the file instead would kill a process that still has it mapped.
        if path.symlink_metadata().is_ok_and(|metadata| metadata.is_file()) {
            let _ = fs::remove_file(path);
        }
        let mut file = crate::host::create_private_file(path)?;
        file.write_all(HEAD)?;
        let mapping = Mapping::of(&mut file, path)?;
        let info = FrameInfo::new().block_mode(BlockMode::Linked);
        let stream = FrameEncoder::with_frame_info(info, BufWriter::new(file));
        Ok(Self { stream, mapping, frames: Vec::new(), tail: Tail::new(0), mapped_length: 0, has_failed: false })
    }

    /// Buffers a frame that consists of `frame` and `rest`.
    pub(super) fn add(&mut self, frame: &impl Serialize, rest: &[u8]) {
        if self.has_failed {
            return;
        }
        let start = self.frames.len();
        self.frames.extend([0; 4]);
        encode_into(&mut self.frames, frame);
        self.frames.extend(rest);
        let length = self.frames.len() - start - 4;
        self.frames[start..start + 4].copy_from_slice(&(length as u32).to_le_bytes());
        if length > MAX_FRAME {
            self.fail(&format!("a frame of {length} bytes exceeds the limit of {MAX_FRAME} bytes"));
        } else if self.fits_in_tail() {
            self.tail.add(&self.frames[start..]);
        }
    }

    fn fits_in_tail(&self) -> bool {
        self.frames.len() <= tail::END - tail::FRAMES_AT
    }

    /// Makes the buffered frames survive the death of the process.
    pub(super) fn write(&mut self) {
        match &self.mapping {
            Some(mapping) if self.fits_in_tail() && !self.has_failed => {
                mapping.write(tail::FRAMES_AT + self.mapped_length, &self.frames[self.mapped_length..]);
                mapping.store(tail::STATE_AT, self.tail.state());
                self.mapped_length = self.frames.len();
            }
            _ => self.flush(),
        }
    }

    /// Moves all frames to the compressed stream, without fsync.
    fn flush(&mut self) {
        if !self.has_failed && !self.frames.is_empty() {
            let stream = &mut self.stream;
            let written = stream.write_all(&self.frames).and_then(|()| stream.flush());
            if let Err(error) = written.and_then(|()| stream.get_mut().flush()) {
                return self.fail(&error.to_string());
            }
            self.tail = Tail::new(self.tail.start() + self.frames.len() as u64);
            if let Some(mapping) = &self.mapping {
                mapping.store(tail::STATE_AT, self.tail.state());
                mapping.store(tail::START_AT, self.tail.start());
            }
        }
        self.mapped_length = 0;
        self.frames.clear();
        self.frames.shrink_to(MAX_BUFFER_CAPACITY);
    }

    /// Disables the log after an error. The node keeps running.
    fn fail(&mut self, why: &str) {
        self.has_failed = true;
        let _ = writeln!(io::stderr(), "cannot write the step log: {why}; no more steps will be recorded");
    }
}

impl Drop for StepFile {
    fn drop(&mut self) {
        self.flush();
    }
}

#[cfg(all(target_os = "linux", target_pointer_width = "64"))]
mod mapping {
    use std::fs::File;
    use std::io::{self, Write};
    use std::path::Path;
    use std::sync::atomic::Ordering;

    use mpcal_values::steps::{tail, HEAD};
    use vm_memory::{Bytes, FileOffset, MmapRegion, VolatileMemory};

    /// A shared mapping of a file up to the end of its tail.
    #[derive(Debug)]
    pub(super) struct Mapping(MmapRegion);

    impl Mapping {
        /// Appends an empty tail to `file`, which is at `path`, and maps it. Returns `None` if the file cannot be mapped.
        pub(super) fn of(file: &mut File, path: &Path) -> io::Result<Option<Self>> {
            if !file.metadata()?.is_file() {
                return Ok(None);
            }
            // Writing the zeros reserves their space, so that a full disk is an error here and not a signal later.
            let mut empty = tail::PREFIX.to_vec();
            empty.resize(tail::END - HEAD.len(), 0);
            file.write_all(&empty)?;
            // A mapping needs read access, which `file` lacks.
            let readable = File::options().read(true).write(true).open(path).ok();
            Ok(readable.and_then(|file| MmapRegion::from_file(FileOffset::new(file, 0), tail::END).ok()).map(Self))
        }

        pub(super) fn write(&self, at: usize, bytes: &[u8]) {
            self.0.as_volatile_slice().write_slice(bytes, at).expect("the bytes end within the tail");
        }

        /// Writes a word atomically, and after all earlier writes.
        pub(super) fn store(&self, at: usize, word: u64) {
            self.0.as_volatile_slice().store(word.to_le(), at, Ordering::Release).expect("the word is aligned");
        }
    }
}

#[cfg(not(all(target_os = "linux", target_pointer_width = "64")))]
mod mapping {
    use std::fs::File;
    use std::io;
    use std::path::Path;

    /// A mapping of a file, which this platform does not offer.
    #[derive(Debug)]
    pub(super) enum Mapping {}

    impl Mapping {
        pub(super) fn of(_: &mut File, _: &Path) -> io::Result<Option<Self>> {
            Ok(None)
        }

        pub(super) fn write(&self, _: usize, _: &[u8]) {}

        pub(super) fn store(&self, _: usize, _: u64) {}
    }
}
