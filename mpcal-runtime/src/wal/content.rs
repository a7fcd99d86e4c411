//! The stored content of one resource: its last full value and the deltas since, still encoded.
//!
//! The input is the changes that are read from the log's files. The output is a typed value, when a resource claims the
//! content.

use std::any::Any;
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use serde::de::DeserializeOwned;

use super::catalog::ChangeEmitter;
use super::entry::{ALL_ENTRIES, CHUNK_BYTES, DESCRIPTOR, ENTRIES, RECORD, SEVERAL, WHOLE};
use super::entry::{
    EncodedParts, Entry, NamedChanges, apply_change, encode_in_chunks, frame, is_nested,
    parse_intention, supersedes_earlier, take_framed,
};
use super::extent::{Extent, FileOffset};
use crate::base::encoding::stored::decode;
use crate::value::Data;
use crate::value::delta::{Delta, DeltaSource};
use crate::value::opaque::interning::with_interning;

/// The number of chunks after which recovery leaves a value's further changes in the log's files.
const MAX_RECOVERED_CHUNKS: usize = 4;

/// The stored value of one resource, still in the encoding of the write-ahead log. It consists of the last complete
/// value, followed by all later deltas.
#[derive(Clone, Debug, Default)]
pub(crate) struct ResourceContent {
    /// The length-prefixed changes, packed into chunks of about [`CHUNK_BYTES`] bytes.
    chunks: VecDeque<Vec<u8>>,
    /// The changes that follow those in `chunks`. Only [`take`](Self::take) reads them from the log's files, so any
    /// other use of the value needs [`load`](Self::load) first.
    extents: Vec<Extent>,
    /// An encoded description of the types with which the resource's value was written, used to detect type changes. It
    /// is `None` if the value was written before version 5 of the log format, which introduced these descriptions.
    pub(super) descriptor: Option<Arc<[u8]>>,
    /// The sequence number of the last log record whose changes to this resource are included in the compaction
    /// snapshot. Recovery skips the resource's entries up to that record, so that no change is applied twice.
    pub(super) snapshot_position: u64,
    /// `true` if the resource's stored value is missing from this struct, and can only be recovered by reopening the
    /// log's files.
    ///
    /// This has two causes. Decoding frees `chunks` as it goes, and may fail halfway. Or a resource was dropped, and
    /// its value could not be encoded to be kept here.
    is_lost: bool,
    /// `true` if any nested delta was added.
    has_nested: bool,
    /// The result of all changes, if a follower has decoded them before it took over.
    pub(super) decoded: Option<Arc<dyn Any + Send + Sync>>,
}

impl ResourceContent {
    /// Encodes all of `value` in the form in which the log stores a resource's value. A large value is split into
    /// chunks.
    pub(crate) fn of<T: Data>(value: &T) -> Self {
        let mut content = Self::default();
        encode_in_chunks(value, |change| content.push(change));
        content
    }

    /// Creates a marker which says that a resource's stored value exists only in the log's files. It is used when a
    /// dropped resource's value cannot be encoded to be kept in memory.
    pub(super) fn lost() -> Self {
        Self {
            is_lost: true,
            ..Self::default()
        }
    }

    /// Creates a resource's stored content from one log entry, which must hold a complete value and not a delta.
    pub(crate) fn whole(entry: &Entry) -> Self {
        let mut content = Self::default();
        content.push(&entry.change);
        content
    }

    /// Builds a resource's stored value by running `emit`, which serializes the value as a series of changes.
    pub(crate) fn from_emitter(emit: ChangeEmitter) -> Self {
        let mut content = Self::default();
        emit(&mut |change| content.push(change));
        content
    }

    fn push(&mut self, change: &[u8]) {
        match self.chunks.back() {
            Some(piece) if piece.len() + change.len() <= CHUNK_BYTES => {}
            Some(_) => self
                .chunks
                .push_back(Vec::with_capacity(CHUNK_BYTES.max(change.len() + 10))),
            None => self.chunks.push_back(Vec::new()),
        }
        if let Some(piece) = self.chunks.back_mut() {
            frame(piece, change);
        }
    }

    /// Updates the resource's stored value with `change`, the encoded payload of one log entry. Returns `None` if
    /// `change` is malformed, or if it is a delta and there is no earlier value to apply it to.
    pub(super) fn add(&mut self, change: &[u8]) -> Option<()> {
        self.add_from(change, None)
    }

    /// Adds `change` like [`add`](Self::add). If it was read from a file, in which it ends at `end`, it may stay there.
    pub(super) fn add_from(&mut self, change: &[u8], end: Option<FileOffset<'_>>) -> Option<()> {
        if let Some((&DESCRIPTOR, descriptor)) = change.split_first() {
            self.descriptor = Some(descriptor.into());
            return Some(());
        }
        if let Some((&SEVERAL, mut rest)) = change.split_first() {
            while !rest.is_empty() {
                let part = take_framed(&mut rest)?;
                self.add_one(part, end.map(|end| end.before(rest)))?;
            }
            return Some(());
        }
        self.add_one(change, end)
    }

    fn add_one(&mut self, change: &[u8], end: Option<FileOffset<'_>>) -> Option<()> {
        if supersedes_earlier(change)? {
            self.extents.clear();
            self.chunks.truncate(1);
            self.chunks.iter_mut().for_each(Vec::clear);
        } else if self.chunks.is_empty() {
            return None;
        }

        self.decoded = None;
        self.has_nested |= is_nested(change);
        match end.filter(|_| self.chunks.len() >= MAX_RECOVERED_CHUNKS) {
            Some(end) => self.extents.push(Extent::new(change, end)),
            None => self.push(change),
        }
        Some(())
    }

    /// Returns the total length of the changes, including those that are only in the log's files.
    pub(super) fn byte_count(&self) -> usize {
        let in_memory = self.chunks.iter().map(Vec::len);
        let in_files = self.extents.iter().map(Extent::length);
        in_memory.chain(in_files).sum()
    }

    /// Returns `true` if all changes are in memory.
    pub(super) fn is_loaded(&self) -> bool {
        self.extents.is_empty()
    }

    /// Reads the changes that recovery has left in the log's files.
    pub(super) fn load(&mut self) -> io::Result<()> {
        let mut change = Vec::new();
        for extent in std::mem::take(&mut self.extents) {
            extent
                .read(&mut change)
                .inspect_err(|_| self.is_lost = true)?;
            self.push(&change);
        }
        Ok(())
    }

    /// Returns the tentative writes that are stored here, with the id of the Paxos proposal that decides whether they
    /// apply. Returns `None` if this content is an ordinary value.
    pub(super) fn intended(&self) -> Option<(&[u8], NamedChanges<'_>)> {
        parse_intention(self.changes().last()?)
    }

    /// Returns the encoded changes, oldest first.
    pub(super) fn changes(&self) -> impl Iterator<Item = &[u8]> {
        self.chunks.iter().flat_map(|piece| {
            let mut rest = &piece[..];
            std::iter::from_fn(move || take_framed(&mut rest))
        })
    }

    /// Passes each stored delta to `apply`, oldest first. Returns `None` if one is malformed or `apply` returns `None`.
    pub(crate) fn for_each_delta(
        &self,
        mut apply: impl FnMut(Delta<EncodedParts<'_>>) -> Option<()>,
    ) -> Option<()> {
        self.is_intact().then_some(())?;
        self.changes()
            .try_for_each(|change| EncodedParts::One(change).for_each(&mut apply))
    }

    /// Returns `true` if the value is a record that is stored field by field.
    pub(super) fn has_fields(&self) -> bool {
        matches!(self.changes().next(), Some([RECORD]))
    }

    /// Converts the stored value into a closure that compaction calls later to write the value to a snapshot. The
    /// closure passes each encoded change to a callback.
    pub(super) fn into_emitter(self: Arc<Self>) -> ChangeEmitter {
        Box::new(move |to| self.changes().for_each(to))
    }

    /// Returns `true` if no value is stored for the resource. The log may still hold a description of the resource's
    /// types.
    pub(super) fn is_empty(&self) -> bool {
        self.chunks.is_empty() && !self.is_lost
    }

    /// Returns `true` if this object holds the resource's stored value. Returns `false` if it is only the marker that
    /// `lost` creates for a value that exists only in the log's files.
    pub(super) fn is_intact(&self) -> bool {
        !self.is_lost
    }

    /// Decodes the resource's stored value as a `T`. Returns `None` if the bytes are not a valid `T`, or if the value
    /// was logged in parts or as deltas instead of in one piece.
    pub(crate) fn value<T: DeserializeOwned>(&self) -> Option<T> {
        decode(self.bytes()?)
    }

    /// Returns the resource's encoded value if the latest logged change replaced the whole value in one piece. Returns
    /// `None` otherwise, for example after a delta.
    pub(crate) fn bytes(&self) -> Option<&[u8]> {
        self.changes().last()?.strip_prefix(&[WHOLE])
    }

    /// Replays the logged history of a resource whose value is a map, oldest change first. The callback `each` receives
    /// the changed key and its new encoded value, or `None` if the key was removed.
    ///
    /// Returns `None` if the stored value is not a map with keys of type `K`, or if the callback returns `None`.
    pub(crate) fn entries<K: DeserializeOwned>(
        &self,
        mut each: impl FnMut(K, Option<&[u8]>) -> Option<()>,
    ) -> Option<()> {
        for change in self.changes() {
            let (&kind, mut rest) = change.split_first()?;
            if self.is_lost || !(kind == ENTRIES || kind == ALL_ENTRIES) {
                return None;
            }
            while !rest.is_empty() {
                let key = decode(take_framed(&mut rest)?)?;
                each(
                    key,
                    take_framed(&mut rest)?
                        .split_first()
                        .map(|(_, value)| value),
                )?;
            }
        }
        Some(())
    }

    /// Rebuilds the resource's stored value, by applying all its logged changes to the starting value `value`. Returns
    /// `None` if the changes cannot be decoded for the type `T`.
    ///
    /// To save memory, each chunk of changes is freed once it has been applied. If a chunk after the first fails to
    /// decode, the stored value is therefore unavailable until the log is opened again.
    pub(crate) fn take<T: Data>(&mut self, value: T) -> Option<T> {
        with_interning(|| self.apply_to(value))
    }

    /// Returns the value that a follower has decoded, if it is a `T`.
    pub(crate) fn take_decoded<T: Clone + Send + Sync + 'static>(&mut self) -> Option<T> {
        Some(Arc::unwrap_or_clone(self.decoded.take()?.downcast().ok()?))
    }

    /// Rebuilds the value like [`take`](Self::take), or else by the stored schema. A hand-written type may replace a
    /// generated one with the same schema, but cannot apply its nested deltas.
    pub(crate) fn take_or_replay<T: Data>(&mut self, value: T) -> Option<T> {
        if let Some(decoded) = self.take_decoded() {
            return Some(decoded);
        }

        let copy = self.has_nested.then(|| self.clone());
        self.take(value).or_else(|| {
            let mut copy = copy?;
            copy.load().ok()?;
            decode(&copy.encode_by_schema()?)
        })
    }

    fn apply_to<T: Data>(&mut self, mut value: T) -> Option<T> {
        if self.is_lost {
            return None;
        }
        let apply_chunk = |value: &mut T, chunk: &[u8]| {
            let mut rest = chunk;
            while !rest.is_empty() {
                apply_change(value, take_framed(&mut rest)?)?;
            }
            Some(())
        };
        apply_chunk(&mut value, self.chunks.front()?)?;
        self.is_lost = true;
        self.chunks.pop_front();
        while let Some(chunk) = self.chunks.pop_front() {
            apply_chunk(&mut value, &chunk)?;
        }

        let mut change = Vec::new();
        for extent in std::mem::take(&mut self.extents) {
            extent
                .read(&mut change)
                .inspect_err(|error| tracing::error!(%error, "cannot read the log"))
                .ok()?;
            apply_change(&mut value, &change)?;
        }
        Some(value)
    }
}
