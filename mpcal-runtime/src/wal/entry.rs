//! Log entries: the encoding of one resource's change within a record.
//!
//! This module encodes values and deltas as bytes, and applies encoded changes to values. A change is a tag byte
//! followed by length-prefixed parts. A log can therefore be read and compacted without knowing the resources' types.

mod nested;

use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

pub(super) use self::nested::{is_nested, parse_delta};
use super::catalog::ChangeEmitter;
use crate::base::encoding::stored::decode;
use crate::base::encoding::{decode_prefix, encode_into};
use crate::value::Data;
use crate::value::changes::{self, Change, Changes};
use crate::value::delta::DeltaSource;

/// The tag of a change that replaces the whole value.
pub(super) const WHOLE: u8 = b'w';
/// The tag of a sequence delta. The delta holds the number of items dropped from the front, the number of items kept,
/// and then the appended items.
pub(super) const ITEMS: u8 = b'i';
/// The tag of a delta that inserts, updates or removes entries of a function or set.
pub(super) const ENTRIES: u8 = b'e';
/// The tag of a change that replaces all entries of a function or set.
pub(super) const ALL_ENTRIES: u8 = b'a';
/// The tag byte of a change that starts a complete new value of a TLA+ record. Earlier changes to the resource become
/// obsolete. The new field values follow as separate `FIELD` changes.
pub(super) const RECORD: u8 = b'r';
/// The tag byte of a change that updates one field of a TLA+ record. The tag is followed by the field's name, and then
/// by the change to that field's value.
pub(super) const FIELD: u8 = b'f';
/// The tag byte of a change that bundles several changes to one value. The bundled changes follow the tag, each
/// prefixed with its length. An empty bundle means that the value is unchanged.
pub(super) const SEVERAL: u8 = b's';
/// The encoded form of a change that leaves a resource's value as it is: a `SEVERAL` tag that bundles no changes.
pub(super) const NOTHING: &[u8] = &[SEVERAL];
/// The tag byte of a change that holds a critical section's tentative writes, which apply only if the replicas commit
/// the section. The tag is followed by the id of the section's Paxos proposal, and then by pairs of a resource name and
/// a change.
pub(super) const INTENDED: u8 = b'd';
/// The tag of a [type descriptor](super::schema::ResourceTypes::descriptor), which gives the types of the resource's later
/// changes.
pub(super) const DESCRIPTOR: u8 = b't';

/// The approximate size of the chunks into which large values are split, both in the log and in memory.
pub(super) const CHUNK_BYTES: usize = 256 << 10;

/// The capacity in bytes with which a change starts, so that a typical one is never reallocated.
const INITIAL_CAPACITY: usize = 240;

/// One resource's part of a log record: the resource's name and an encoded change to its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub(crate) name: Arc<str>,
    pub(super) change: Vec<u8>,
}

impl Entry {
    /// Creates an entry that replaces the whole value of the resource called `name`.
    pub fn whole(name: &Arc<str>, value: &(impl Serialize + ?Sized)) -> Self {
        let mut change = vec![WHOLE];
        encode_into(&mut change, value);
        Self {
            name: name.clone(),
            change,
        }
    }

    /// Creates a log entry that stores `entries` as tentative writes (an *intention*). They take effect only if the
    /// replicas commit the proposal `proposal_id`. The new entry replaces whatever is stored under `name`.
    pub(crate) fn intended(name: &Arc<str>, proposal_id: &[u8], entries: &[Self]) -> Self {
        let mut change = vec![INTENDED];
        frame(&mut change, proposal_id);
        for entry in entries {
            frame(&mut change, entry.name.as_bytes());
            frame(&mut change, &entry.change);
        }
        Self {
            name: name.clone(),
            change,
        }
    }

    /// Creates an entry that records the type descriptor of the resource called `name`.
    pub(super) fn descriptor(name: &str, descriptor: &[u8]) -> Self {
        Self {
            name: name.into(),
            change: [&[DESCRIPTOR], descriptor].concat(),
        }
    }

    /// Creates an entry from a change that is already encoded.
    pub(super) fn of(name: &str, change: &[u8]) -> Self {
        Self {
            name: name.into(),
            change: change.to_vec(),
        }
    }

    /// Creates a log entry for updating a map that the runtime keeps for its own bookkeeping. The entry starts with no
    /// updates: add them with [`add`](Self::add).
    ///
    /// If `replaces_all` is `true`, applying the entry first clears the map.
    pub(crate) fn entries(name: &Arc<str>, replaces_all: bool) -> Self {
        let mut change = Vec::with_capacity(INITIAL_CAPACITY);
        change.push(if replaces_all { ALL_ENTRIES } else { ENTRIES });
        Self {
            name: name.clone(),
            change,
        }
    }

    /// Extends this log entry, which describes a change to a map, so that it sets `key` to the encoded `value`. A
    /// `value` of `None` removes the key from the map.
    pub(crate) fn add(&mut self, key: &impl Serialize, value: Option<&[u8]>) {
        framed(&mut self.change, |out| encode_into(out, key));
        match value {
            Some(value) => {
                encode_into(&mut self.change, &(value.len() as u64 + 1));
                self.change.push(1);
                self.change.extend(value);
            }
            None => self.change.push(0),
        }
    }

    /// Splits a large map update into chunks while it is being built. If this entry has reached [`CHUNK_BYTES`] bytes,
    /// passes its bytes to `emit` and empties it for further map updates.
    pub(crate) fn emit_if_full(&mut self, emit: &mut dyn FnMut(&[u8])) {
        if self.change.len() >= CHUNK_BYTES {
            emit(&self.change);
            self.change = vec![ENTRIES];
        }
    }

    /// Wraps this log entry as a `ChangeEmitter`, the form in which compaction receives a resource's value. The emitter
    /// yields exactly one change, the one in this entry.
    pub(crate) fn into_emitter(self) -> ChangeEmitter {
        Box::new(move |to| to(&self.change))
    }

    /// Creates a log entry which records that the resource `name` has the new value `value`.
    ///
    /// If `earlier` is `Some`, the entry holds only the delta from `earlier`. In that case, `earlier` must be the value
    /// that the log currently holds for the resource. If `earlier` is `None`, the entry holds the whole value.
    pub fn change<T: Data>(name: &Arc<str>, value: &T, earlier: Option<&T>) -> Self {
        Self::written_by(name, |sink| value.tell(earlier, sink))
    }

    /// Creates an entry with the nested delta from `earlier` to `value`. The log must hold the schema of `T`, without
    /// which a migration could not follow the delta.
    pub(crate) fn nested_change<T: Data>(name: &Arc<str>, value: &T, earlier: &T) -> Self {
        Self {
            name: name.clone(),
            change: nested::encode_delta(value, earlier),
        }
    }

    /// Creates an entry with the changes that `write` produces.
    pub(crate) fn written_by(
        name: &Arc<str>,
        write: impl FnOnce(&mut DeltaEncoder<Bundle>),
    ) -> Self {
        Self {
            name: name.clone(),
            change: Bundle::of(write),
        }
    }
}

/// A receiver of encoded changes.
pub(crate) trait ChangeOutput {
    fn emit(&mut self, change: &[u8]);
}

impl<F: FnMut(&[u8])> ChangeOutput for F {
    fn emit(&mut self, change: &[u8]) {
        self(change);
    }
}

/// A [`SEVERAL`] change under construction.
pub(crate) struct Bundle(Vec<u8>);

impl ChangeOutput for Bundle {
    fn emit(&mut self, change: &[u8]) {
        frame(&mut self.0, change);
    }
}

impl Bundle {
    /// Returns the only change that `write` produces, or else a bundle of its changes.
    fn of(write: impl FnOnce(&mut DeltaEncoder<Self>)) -> Vec<u8> {
        let mut encoder = DeltaEncoder::new(usize::MAX, Self(NOTHING.to_vec()));
        write(&mut encoder);
        Self::finish(encoder)
    }

    fn finish(mut encoder: DeltaEncoder<Self>) -> Vec<u8> {
        if encoder.output.0 == NOTHING && !encoder.change.is_empty() {
            return encoder.change;
        }
        encoder.end();

        let Self(mut bundle) = encoder.output;
        let mut rest = &bundle[1..];
        if let Some(only) = take_framed(&mut rest).filter(|_| rest.is_empty()) {
            let prefix_length = bundle.len() - only.len();
            bundle.drain(..prefix_length);
        }
        bundle
    }
}

/// Iterates over the changes in a bundle, or over any other change alone. A malformed bundle ends with a `None` item.
pub(super) fn bundle_parts(change: &[u8]) -> impl Iterator<Item = Option<&[u8]>> {
    let mut rest = change.strip_prefix(&[SEVERAL]);
    let single = rest.is_none().then_some(Some(change));

    single.into_iter().chain(std::iter::from_fn(move || {
        let mut bytes = rest.filter(|bytes| !bytes.is_empty())?;
        let part = take_framed(&mut bytes);
        rest = part.map(|_| bytes);
        Some(part)
    }))
}

/// Encodes `value` in pieces, so that a large value needs no single large buffer. Calls `emit` with each piece.
///
/// Each piece is an encoded change of about [`CHUNK_BYTES`] bytes. Applying the changes in order rebuilds the whole
/// value.
pub(crate) fn encode_in_chunks<T: Data>(value: &T, emit: impl FnMut(&[u8])) {
    let mut encoder = DeltaEncoder::new(CHUNK_BYTES, emit);
    value.tell(None, &mut encoder);
    encoder.end();
}

/// An encoder that turns the differences between two versions of a value into the byte format of the write-ahead log.
pub(crate) struct DeltaEncoder<O> {
    /// The location of the nested field that is being encoded, as a list of encoded field names from the outermost
    /// record inwards. Each emitted change starts with this prefix.
    path: Vec<u8>,
    /// The bytes of the change that the encoder is building and has not yet passed to `output`. Empty between changes.
    change: Vec<u8>,
    /// The number of items that the sequence has after the changes encoded so far. When a long run of appended items is
    /// split into several changes, each new change must state that it keeps this many items.
    kept: usize,
    /// The size in bytes at which the encoder splits its output. Once `change` reaches this size, the encoder passes it
    /// to `output` and starts another change.
    limit: usize,
    output: O,
}

impl<O: ChangeOutput> DeltaEncoder<O> {
    fn new(limit: usize, output: O) -> Self {
        Self {
            path: Vec::new(),
            change: Vec::new(),
            kept: 0,
            limit,
            output,
        }
    }

    fn begin(&mut self, kind: u8) {
        self.end();
        self.change.reserve(INITIAL_CAPACITY);
        self.change.extend(&self.path);
        self.change.push(kind);
    }

    /// Emits the change under construction, if there is one.
    fn end(&mut self) {
        if !self.change.is_empty() {
            self.output.emit(&self.change);
            self.change.clear();
        }
    }
}

impl<O: ChangeOutput> Changes for DeltaEncoder<O> {
    fn whole<T: Serialize>(&mut self, value: &T) {
        self.begin(WHOLE);
        encode_into(&mut self.change, value);
    }

    fn items(&mut self, dropped: usize, kept: usize) {
        self.kept = kept;
        self.begin(ITEMS);
        encode_into(&mut self.change, &(dropped as u64, kept as u64));
    }

    fn item<T: Serialize>(&mut self, item: &T) {
        if self.change.len() >= self.limit {
            self.items(0, self.kept);
        }
        self.kept += 1;
        framed(&mut self.change, |out| encode_into(out, item));
    }

    fn entries(&mut self, replaces_all: bool) {
        self.end();
        if replaces_all {
            self.begin(ALL_ENTRIES);
        }
    }

    fn entry<K: Serialize, V: Serialize>(&mut self, key: &K, value: Option<&V>) {
        if self.change.is_empty() || self.change.len() >= self.limit {
            self.begin(ENTRIES);
        }
        framed(&mut self.change, |out| encode_into(out, key));
        framed(&mut self.change, |out| {
            if let Some(value) = value {
                out.push(1);
                encode_into(out, value);
            }
        });
    }

    fn fields(&mut self, replaces_all: bool) {
        // A nested record needs no tag of its own, because all its fields follow anyway.
        if replaces_all && self.path.is_empty() {
            self.begin(RECORD);
        }
    }

    fn field<T: Data>(&mut self, name: &'static str, value: &T, earlier: Option<&T>) {
        if !T::HAS_PARTS && earlier == Some(value) {
            return;
        }
        self.end();
        let length = self.path.len();
        self.path.push(FIELD);
        frame(&mut self.path, name.as_bytes());
        value.tell(earlier, self);
        self.end();
        self.path.truncate(length);
    }
}

/// Appends the bytes that `write` produces to `out`, prefixed with their length.
fn framed(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.push(0);
    write(out);
    let length = out.len() - start - 1;
    if length < 0x80 {
        out[start] = length as u8;
    } else {
        insert_long_prefix(out, start, length);
    }
}

/// Replaces the placeholder byte at `start` with the encoding of `length`.
fn insert_long_prefix(out: &mut Vec<u8>, start: usize, length: usize) {
    // The prefix is encoded at the end, where it also makes room for the shift.
    let end = out.len();
    encode_into(out, &(length as u64));
    let mut prefix = [0; 10];
    let size = out.len() - end;
    prefix[..size].copy_from_slice(&out[end..]);
    out.pop();
    out.copy_within(start + 1..end, start + size);
    out[start..start + size].copy_from_slice(&prefix[..size]);
}

/// Appends `bytes` to `out`, prefixed with their length.
pub(super) fn frame(out: &mut Vec<u8>, bytes: &[u8]) {
    push_length(out, bytes.len());
    out.extend(bytes);
}

/// Appends the prefix for `length` bytes to `out`.
pub(super) fn push_length(out: &mut Vec<u8>, length: usize) {
    encode_into(out, &(length as u64));
}

/// Returns the number of bytes that `length` bytes take with their prefix, which has seven bits in each byte.
pub(super) fn framed_length(length: usize) -> usize {
    length + (length | 1).ilog2() as usize / 7 + 1
}

/// Removes a length-prefixed slice from the front of `bytes`, and returns it.
pub(super) fn take_framed<'b>(bytes: &mut &'b [u8]) -> Option<&'b [u8]> {
    let (length, rest) = decode_prefix::<u64>(bytes)?;
    let (framed, rest) = rest.split_at_checked(usize::try_from(length).ok()?)?;
    *bytes = rest;
    Some(framed)
}

/// A cursor over the encoded data inside one logged change, such as a whole new value or the items appended to a
/// sequence. The decoder takes these parts one at a time.
pub(crate) enum EncodedParts<'b> {
    /// Any number of parts, such as the items of a sequence. Each part is prefixed with its length.
    Framed(&'b [u8]),
    /// A single encoded value that fills the whole slice, and so needs no length prefix.
    One(&'b [u8]),
}

impl<'b> EncodedParts<'b> {
    pub(super) fn bytes(&self) -> &'b [u8] {
        let (Self::Framed(bytes) | Self::One(bytes)) = self;
        bytes
    }
}

impl changes::Parts for EncodedParts<'_> {
    fn is_empty(&self) -> bool {
        matches!(self, Self::Framed([]))
    }

    fn value<T: DeserializeOwned>(&mut self) -> Option<T> {
        match self {
            Self::Framed(bytes) => decode(take_framed(bytes)?),
            Self::One(bytes) => decode(bytes),
        }
    }

    fn entry<K: DeserializeOwned, V: DeserializeOwned>(&mut self) -> Option<(K, Option<V>)> {
        let Self::Framed(bytes) = self else {
            return None;
        };
        let key = decode(take_framed(bytes)?)?;
        match take_framed(bytes)?.split_first() {
            None => Some((key, None)),
            Some((_, value)) => Some((key, Some(decode(value)?))),
        }
    }

    fn change(self) -> Option<Change<Self>> {
        let Self::One(bytes) = self else { return None };
        parse_change(bytes)
    }
}

/// Parses a logged change to a sequence. Returns the number of old items that are dropped from the front, the number of
/// old items that are kept, and the encoded items that are appended.
pub(super) fn items_of(bytes: &[u8]) -> Option<(u64, u64, &[u8])> {
    let ((dropped, kept), rest) = decode_prefix::<(u64, u64)>(bytes)?;
    Some((dropped, kept, rest))
}

/// Reads the length-prefixed name at the start of `bytes`, such as the name of a record field, and advances `bytes`
/// past it. Returns `None` if the name is malformed.
pub(super) fn take_name<'b>(bytes: &mut &'b [u8]) -> Option<&'b str> {
    std::str::from_utf8(take_framed(bytes)?).ok()
}

/// Parses an encoded change. Returns `None` if it is malformed or is not a change to a value.
fn parse_change(change: &[u8]) -> Option<Change<EncodedParts<'_>>> {
    let (&kind, mut bytes) = change.split_first()?;
    Some(match kind {
        WHOLE => Change::Whole(EncodedParts::One(bytes)),
        ITEMS => {
            let (dropped, kept, added) = items_of(bytes)?;
            let dropped = usize::try_from(dropped).ok()?;
            let kept = usize::try_from(kept).ok()?;
            Change::Items {
                dropped,
                kept,
                added: EncodedParts::Framed(added),
            }
        }
        ENTRIES | ALL_ENTRIES => Change::Entries {
            anew: kind == ALL_ENTRIES,
            changed: EncodedParts::Framed(bytes),
        },
        FIELD => Change::Field {
            name: take_name(&mut bytes)?.to_owned(),
            change: EncodedParts::One(bytes),
        },
        _ => return None,
    })
}

/// Decodes a `change` from the log and applies it to `value`. Returns `None` if the change is malformed or cannot apply
/// to this value, for example a sequence delta for a set.
pub(super) fn apply_change<T: Data>(value: &mut T, change: &[u8]) -> Option<()> {
    EncodedParts::One(change).apply_to(value)
}

/// Checks whether an encoded change makes all earlier changes to its resource obsolete, as writing a whole value does.
/// Returns `Some(false)` for a delta that builds on the earlier changes, and `None` if the change is malformed.
pub(super) fn supersedes_earlier(change: &[u8]) -> Option<bool> {
    match change.split_first()? {
        (&(WHOLE | ALL_ENTRIES | RECORD | INTENDED), _) => Some(true),
        (&(ENTRIES | FIELD), _) => Some(false),
        (&ITEMS, bytes) => Some(items_of(bytes)?.1 == 0),
        _ => is_nested(change).then_some(false),
    }
}

/// A list of resource names, each with an encoded change.
pub(super) type NamedChanges<'b> = Vec<(&'b str, &'b [u8])>;

/// Parses a change that holds a critical section's tentative writes (an *intention*). Returns the id of the Paxos
/// proposal that decides whether they apply, and the writes. Returns `None` for any other kind of change.
pub(super) fn parse_intention(change: &[u8]) -> Option<(&[u8], NamedChanges<'_>)> {
    let (&INTENDED, mut rest) = change.split_first()? else {
        return None;
    };
    let proposal_id = take_framed(&mut rest)?;
    let mut entries = Vec::new();
    while !rest.is_empty() {
        entries.push((
            std::str::from_utf8(take_framed(&mut rest)?).ok()?,
            take_framed(&mut rest)?,
        ));
    }
    Some((proposal_id, entries))
}
