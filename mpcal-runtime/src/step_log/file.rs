//! The file of a step log. Frames go to its memory-mapped [`tail`] at once, and to its LZ4 stream when that is full.
//! If the file cannot be mapped, each step goes to the stream, with a system call.
//!
//! Most of a small step's cost is cache misses on memory that another core wrote last. Frames are therefore assembled
//! in a buffer of the thread, and the mapping is their only shared copy.

use std::cell::RefCell;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use mpcal_values::steps::tail::{self, Tail};
use mpcal_values::steps::{HEAD, MAX_FRAME};
use serde::Serialize;

use self::mapping::Mapping;
use super::clear;
use crate::base::encoding::encode_into;

/// The header of an LZ4 frame with independent blocks of at most [`MAX_BLOCK`] bytes, and without checksums.
const STREAM_HEADER: [u8; 7] = [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82];

const MAX_BLOCK: usize = 64 << 10;

/// The flag in the length of an LZ4 block that marks it as uncompressed.
const UNCOMPRESSED: u32 = 1 << 31;

/// The mean length of a write, in bytes, below which frames are stored uncompressed. LZ4 would shrink them to about a
/// third, but it is slow on their short matches, and the log is locked meanwhile.
const MIN_COMPRESSED_WRITE: usize = 96;

thread_local! {
    static FRAMES: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

#[derive(Debug)]
pub(super) struct StepFile {
    /// The file, or `None` after an error.
    file: Option<File>,
    mapping: Option<Mapping>,
    tail: Tail,
    /// The number of writes that the stream does not have yet.
    write_count: u32,
    /// Reusable buffers for the frames of a flush, and for their LZ4 blocks.
    buffers: [Vec<u8>; 2],
}

/// The frames of one write.
pub(super) struct Frames<'b> {
    bytes: &'b mut Vec<u8>,
    tail: Tail,
    longest: usize,
}

impl Frames<'_> {
    /// Adds a frame that consists of `frame` and `rest`.
    #[inline]
    pub(super) fn add(&mut self, frame: &impl Serialize, rest: &[u8]) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(&[0; 4]);
        encode_into(self.bytes, frame);
        self.bytes.extend_from_slice(rest);
        let length = self.bytes.len() - start - 4;
        self.bytes[start..start + 4].copy_from_slice(&(length as u32).to_le_bytes());
        self.longest = self.longest.max(length);
        self.tail.add(&self.bytes[start..]);
    }
}

impl StepFile {
    pub(super) fn create(path: &Path) -> io::Result<Self> {
        // Truncating the file instead would kill a process that still has it mapped.
        if path
            .symlink_metadata()
            .is_ok_and(|metadata| metadata.is_file())
        {
            let _ = fs::remove_file(path);
        }
        let mut file = crate::host::create_private_file(path)?;
        file.write_all(HEAD)?;
        let mapping = Mapping::of(&mut file, path)?;
        file.write_all(&STREAM_HEADER)?;
        Ok(Self {
            file: Some(file),
            mapping,
            tail: Tail::new(0),
            write_count: 0,
            buffers: Default::default(),
        })
    }

    /// Writes the frames that `build` adds, so that they survive the death of the process.
    #[inline]
    pub(super) fn write(&mut self, build: impl Fn(&mut Frames<'_>)) {
        let mut write = |bytes: &mut Vec<u8>| {
            // An earlier call may have panicked.
            bytes.clear();
            let mut frames = Frames {
                bytes,
                tail: self.tail,
                longest: 0,
            };
            build(&mut frames);
            self.append(&frames);
            clear(bytes);
        };
        // An archetype may be dropped after the buffer, while its thread exits.
        if FRAMES
            .try_with(|bytes| write(&mut bytes.borrow_mut()))
            .is_err()
        {
            write(&mut Vec::new());
        }
    }

    fn append(
        &mut self,
        Frames {
            bytes,
            tail,
            longest,
        }: &Frames<'_>,
    ) {
        let at = tail::FRAMES_AT + self.tail.length();
        self.write_count = self.write_count.saturating_add(1);
        match &self.mapping {
            _ if self.file.is_none() => {}
            Some(mapping) if at + bytes.len() <= tail::END => {
                mapping.write(at, bytes);
                mapping.store(tail::STATE_AT, tail.state());
                self.tail = *tail;
            }
            _ if *longest > MAX_FRAME => {
                self.fail(&format!(
                    "a frame of {longest} bytes exceeds the limit of {MAX_FRAME} bytes"
                ));
            }
            _ => self.flush(bytes),
        }
    }

    /// Moves the frames of the tail, followed by `more`, to the stream, without fsync.
    #[cold]
    fn flush(&mut self, more: &[u8]) {
        let Some(file) = &mut self.file else { return };
        let [frames, blocks] = &mut self.buffers;
        frames.resize(self.tail.length(), 0);
        self.mapping
            .iter()
            .for_each(|mapping| mapping.read(tail::FRAMES_AT, frames));
        frames.extend_from_slice(more);
        let compresses =
            frames.len() >= std::mem::take(&mut self.write_count) as usize * MIN_COMPRESSED_WRITE;
        encode_blocks(blocks, frames, compresses);
        if let Err(error) = file.write_all(blocks) {
            return self.fail(&error.to_string());
        }
        self.tail = Tail::new(self.tail.start() + frames.len() as u64);
        if let Some(mapping) = &self.mapping {
            mapping.store(tail::STATE_AT, self.tail.state());
            mapping.store(tail::START_AT, self.tail.start());
        }
        self.buffers.iter_mut().for_each(clear);
    }

    /// Disables the log after an error. The node keeps running.
    fn fail(&mut self, why: &str) {
        self.file = None;
        let _ = writeln!(
            io::stderr(),
            "cannot write the step log: {why}; no more steps will be recorded"
        );
    }
}

/// Appends `bytes` to the `blocks` of an LZ4 frame. The library's frame encoder cannot be told to skip compression.
fn encode_blocks(blocks: &mut Vec<u8>, bytes: &[u8], compresses: bool) {
    for chunk in bytes.chunks(MAX_BLOCK) {
        let compressed = compresses
            .then(|| lz4_flex::block::compress(chunk))
            .filter(|block| block.len() < chunk.len());
        let (block, flag) = compressed
            .as_deref()
            .map_or((chunk, UNCOMPRESSED), |block| (block, 0));
        blocks.extend_from_slice(&(block.len() as u32 | flag).to_le_bytes());
        blocks.extend_from_slice(block);
    }
}

impl Drop for StepFile {
    fn drop(&mut self) {
        self.flush(&[]);
    }
}

#[cfg(all(target_os = "linux", target_pointer_width = "64"))]
mod mapping {
    use std::fs::File;
    use std::io::{self, Write};
    use std::path::Path;
    use std::sync::atomic::Ordering;

    use mpcal_values::steps::{HEAD, tail};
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
            Ok(readable
                .and_then(|file| MmapRegion::from_file(FileOffset::new(file, 0), tail::END).ok())
                .map(Self))
        }

        pub(super) fn write(&self, at: usize, bytes: &[u8]) {
            self.0
                .as_volatile_slice()
                .write_slice(bytes, at)
                .expect("the bytes end within the tail");
        }

        pub(super) fn read(&self, at: usize, bytes: &mut [u8]) {
            self.0
                .as_volatile_slice()
                .read_slice(bytes, at)
                .expect("the bytes end within the tail");
        }

        /// Writes a word atomically, and after all earlier writes.
        pub(super) fn store(&self, at: usize, word: u64) {
            self.0
                .as_volatile_slice()
                .store(word.to_le(), at, Ordering::Release)
                .expect("the word is aligned");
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

        pub(super) fn read(&self, _: usize, _: &mut [u8]) {}

        pub(super) fn store(&self, _: usize, _: u64) {}
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    /// Returns the frames that a reader finds in the bytes of a file.
    fn frames_in(file: &[u8]) -> Vec<u8> {
        let has_tail = file[HEAD.len()..].starts_with(&tail::PREFIX);
        let (region, stream) = file.split_at(if has_tail { tail::END } else { HEAD.len() });
        let mut frames = Vec::new();
        // The stream has no end mark.
        let _ = lz4_flex::frame::FrameDecoder::new(stream).read_to_end(&mut frames);
        frames.extend(tail::frames_after(region, frames.len() as u64).unwrap_or_default());
        frames
    }

    #[test]
    fn the_file_has_every_frame_as_soon_as_it_is_written() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("1.steps");
        let mut file = StepFile::create(&path).unwrap();
        let mut expected = Vec::new();
        for (count, length) in [
            (1, 0),
            (9_000, 20),
            (200, 1_000),
            (2, 3 * MAX_BLOCK),
            (5, 20),
        ] {
            for n in 0..count {
                let rest = vec![n as u8; length];
                file.write(|frames| frames.add(&7_u8, &rest));
                expected.extend([&(length as u32 + 1).to_le_bytes()[..], &[7], &rest].concat());
            }
            assert!(
                frames_in(&fs::read(&path).unwrap()) == expected,
                "{count} frames of {length} bytes"
            );
        }
        drop(file);
        let bytes = fs::read(&path).unwrap();
        assert!(frames_in(&bytes) == expected);
        assert!(
            bytes.len() < expected.len() / 2,
            "the long frames are not compressed"
        );
    }

    /// A process can be killed after any part of a flush has reached the stream, and before it has emptied the tail.
    #[test]
    fn an_interrupted_flush_loses_no_earlier_frame() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("1.steps");
        let mut file = StepFile::create(&path).unwrap();
        (0..100_u8).for_each(|n| file.write(|frames| frames.add(&n, &[n; 9])));
        let before = fs::read(&path).unwrap();
        drop(file);
        let after = fs::read(&path).unwrap();
        let expected = frames_in(&before);
        assert_eq!(expected.len(), 100 * 14);
        for end in before.len()..=after.len() {
            assert!(
                frames_in(&[&before, &after[before.len()..end]].concat()) == expected,
                "the file ends at {end}"
            );
        }
    }
}
