//! The incremental replay of a store's files into typed values.
//!
//! The result is a cache: each value equals what recovery would decode from the same files. A value that recovery would
//! convert or refuse is left out, and so are the mailboxes, which hold only undelivered messages.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::{self, Read};
use std::rc::Rc;
use std::sync::Arc;

use super::Checkpoint;
use super::decoder::{AnyValue, Decoder, Decoders};
use super::manifest::{FileKind, StoredFile};
use crate::host::DiskFile;
use crate::value::opaque::interning::Interner;
use crate::value::opaque::renaming::{SetDescription, with_renamer};
use crate::value::opaque::revision::{observing, with_sets};
use crate::wal::entry::{DESCRIPTOR, bundle_parts, supersedes_earlier};
use crate::wal::files::with_path;
use crate::wal::read::{LogContents, LogReader};
use crate::wal::record::{FILE_HEADER_LEN, FileHeader};

/// The types of the running program.
#[derive(Default)]
pub(crate) struct ProgramTypes {
    pub(crate) decoders: Decoders,
    pub(crate) opaque_sets: Arc<[SetDescription]>,
}

/// The values of a log up to some record.
#[derive(Default)]
pub(super) struct Replay {
    /// `None` until a snapshot has been read.
    cursor: Option<Cursor>,
    resources: BTreeMap<String, ReplayedValue>,
    /// Without it, a value that is stored many times would take more memory than on the leader.
    interner: Interner,
}

/// The end of the records that have been replayed.
#[derive(Clone, Copy)]
struct Cursor {
    nonce: u64,
    /// The number of the file that was read last.
    number: u64,
    offset: u64,
    position: u64,
}

struct ReplayedValue {
    decoder: Option<Decoder>,
    /// `None` from a change that could not be applied until the next whole value.
    value: Option<AnyValue>,
    /// The position of the last record that the resource's snapshot includes.
    snapshot_position: u64,
}

/// The result of a replay.
#[derive(Default)]
pub(crate) struct DecodedValues {
    cursor: Option<Cursor>,
    values: Vec<(String, AnyValue)>,
}

impl DecodedValues {
    #[cfg(test)]
    pub(super) fn get<T: 'static>(&self, name: &str) -> Option<&T> {
        let (_, value) = self.values.iter().find(|(found, _)| found == name)?;
        value.downcast_ref()
    }

    /// Gives the values to the resources of `contents`, if that is the same log up to the same record.
    pub(super) fn attach(self, contents: &mut LogContents, nonce: u64) {
        let end = self.cursor.map(|cursor| (cursor.nonce, cursor.position));
        if end != Some((nonce, contents.last)) {
            return;
        }
        for (name, value) in self.values {
            if let Some(content) = contents.resources.get_mut(&name) {
                content.decoded = Some(value.into());
            }
        }
    }
}

impl Cursor {
    /// Returns `true` if the log of `segments` and the snapshot with `header` continues from here.
    ///
    /// A compaction's snapshot equals the records, and has the number of the last segment that it replaces. A
    /// migration's has a new one, so the values that it has converted are read again.
    fn continues(&self, header: &FileHeader, segments: &[StoredFile]) -> bool {
        let is_replaced = (self.number, self.position) == (header.number, header.after);
        let is_current = |it: &StoredFile| it.number == self.number && it.length >= self.offset;
        self.nonce == header.nonce && (is_replaced || segments.iter().any(is_current))
    }
}

impl Replay {
    /// Removes the values.
    pub(super) fn take_values(&mut self) -> DecodedValues {
        let resources = std::mem::take(&mut self.resources).into_iter();
        let values = resources.filter_map(|(name, resource)| Some((name, resource.value?)));
        DecodedValues {
            cursor: self.cursor.take(),
            values: values.collect(),
        }
    }

    /// Replays the new records of `checkpoint`. After an error, the replay must be dropped.
    pub(super) fn advance(
        &mut self,
        checkpoint: Checkpoint,
        types: &ProgramTypes,
    ) -> io::Result<()> {
        let Checkpoint { manifest, files } = checkpoint;
        let stored = manifest.snapshot.iter().chain(&manifest.segments);
        for (file, (path, mut source)) in stored.zip(files) {
            let length = manifest.settled_length(file);
            let read = match file.kind {
                FileKind::Snapshot => {
                    self.read_snapshot(&mut *source, length, &manifest.segments, types)
                }
                FileKind::Segment => self.read_segment(&mut *source, file.number, length, types),
            };
            read.map_err(with_path(&path))?;
        }
        Ok(())
    }

    /// Resets the replay to the snapshot in `source`, unless the cursor is at or after its end.
    fn read_snapshot(
        &mut self,
        source: &mut dyn DiskFile,
        length: u64,
        segments: &[StoredFile],
        types: &ProgramTypes,
    ) -> io::Result<()> {
        // The reader would fill its large buffer for the header alone.
        let header = LogReader::new(source.take(FILE_HEADER_LEN as u64), length).header()?;
        if self
            .cursor
            .is_some_and(|it| it.continues(&header, segments))
        {
            return Ok(());
        }

        *self = Self::default();
        let mut reader = LogReader::resume(source, FILE_HEADER_LEN as u64, length)?;
        self.read(&mut reader, header.nonce, None, types)?;
        self.cursor = Some(Cursor {
            nonce: header.nonce,
            number: header.number,
            offset: length,
            position: header.after,
        });
        Ok(())
    }

    /// Replays the new records among the first `length` bytes of the segment `number`.
    fn read_segment(
        &mut self,
        source: &mut dyn DiskFile,
        number: u64,
        length: u64,
        types: &ProgramTypes,
    ) -> io::Result<()> {
        let cursor = self.cursor.expect("the snapshot is read first");
        let offset = match number == cursor.number {
            true => cursor.offset,
            false => FILE_HEADER_LEN as u64,
        };
        if number < cursor.number || offset >= length {
            return Ok(());
        }

        let mut reader = LogReader::resume(source, offset, length)?;
        let position = self.read(&mut reader, cursor.nonce, Some(cursor.position), types)?;
        self.cursor = Some(Cursor {
            number,
            offset: length,
            position,
            ..cursor
        });
        Ok(())
    }

    /// Applies the records of `reader`, and returns the position of the last. They follow the position `after`, or are a
    /// snapshot if that is `None`.
    fn read(
        &mut self,
        reader: &mut LogReader<io::Take<&mut dyn DiskFile>>,
        nonce: u64,
        after: Option<u64>,
        types: &ProgramTypes,
    ) -> io::Result<u64> {
        // Recovery moves the elements of a set that the program lacks, so it must decode their values itself.
        let has_unknown_set = Rc::new(Cell::new(false));
        let (sets, found) = (types.opaque_sets.clone(), has_unknown_set.clone());
        let renamer = Box::new(move |set: &str, _, _: &[u8]| {
            found.set(found.get() || sets.iter().all(|known| known.name != set));
            None
        });

        let resources = &mut self.resources;
        let mut apply = |position: u64, name: &str, change: &[u8]| {
            let resource = match resources.get_mut(name) {
                Some(known) => known,
                None => resources.entry(name.to_owned()).or_insert(ReplayedValue {
                    decoder: types.decoders.find(name).cloned(),
                    value: None,
                    snapshot_position: 0,
                }),
            };
            if after.is_none() {
                resource.snapshot_position = position;
            } else if position <= resource.snapshot_position {
                return;
            }

            let (applied, is_revised) = observing(|| resource.apply(change));
            if has_unknown_set.take() || is_revised || applied.is_none() {
                resource.value = None;
            }
        };

        let read = || reader.for_each_change(nonce, after, &mut apply);
        let read = || with_renamer(renamer, || with_sets(&types.opaque_sets, read));
        self.interner.scope(read)
    }
}

impl ReplayedValue {
    /// Applies the change of one entry of the log. Returns `None` if the value is unknown afterwards.
    fn apply(&mut self, change: &[u8]) -> Option<()> {
        let decoder = self.decoder.as_ref()?;
        if change.first() == Some(&DESCRIPTOR) {
            return Some(());
        }

        for part in bundle_parts(change) {
            let part = part?;
            if supersedes_earlier(part)? {
                self.value = None;
            } else if self.value.is_none() {
                return None;
            }
            decoder.apply(&mut self.value, part)?;
        }
        Some(())
    }
}
