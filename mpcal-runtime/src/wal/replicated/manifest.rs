//! The state of a [`LogStore`](super::LogStore) apart from the contents of its files, and the effect of each command on it.

use std::collections::VecDeque;
use std::io;

use serde::{Deserialize, Serialize};

use super::command::{Action, Command};
use crate::base::encoding::{decode, encode_into};
use crate::wal::read::damaged;
use crate::wal::record::{crc32, extend_crc32};

/// The first bytes of a stored manifest, which end in the version of the store's format.
const MAGIC: &[u8] = b"mpcal replica 1\n";

/// The description of a store. The order of the fields is part of the stored format.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Manifest {
    pub(super) epoch: u64,
    /// The version of the program that has claimed `epoch`.
    claimed_version: u64,
    /// The version of the last program that has written to the log.
    pub(super) version: Option<u64>,
    /// `true` if all processes have terminated in `epoch`.
    pub(super) is_finished: bool,
    /// The position of the last record of a complete batch.
    pub(super) position: u64,
    /// The first file, or `None` until the log is created.
    pub(super) snapshot: Option<StoredFile>,
    pub(super) segments: Vec<StoredFile>,
    /// The last segment as it was before an incomplete batch, or `None` if there is no such batch.
    pub(super) before_batch: Option<StoredFile>,
    /// The snapshot that is being uploaded.
    pub(super) draft: Option<StoredFile>,
    /// Raft's records of the applied entries, each with its index.
    pub(super) records: VecDeque<(u64, Vec<u8>)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StoredFile {
    pub(super) kind: FileKind,
    pub(super) number: u64,
    pub(super) length: u64,
    pub(super) checksum: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum FileKind {
    Snapshot,
    Segment,
}

/// The work on the files that an accepted command needs.
pub(super) enum FileChange {
    None,
    /// The command's bytes go to the end of this file, which is described as it was before.
    Append(StoredFile),
    /// This file loses its bytes beyond the given length.
    Truncate(StoredFile),
    /// Files have become obsolete.
    Replace,
}

impl StoredFile {
    fn empty(kind: FileKind, number: u64) -> Self {
        Self {
            kind,
            number,
            length: 0,
            checksum: 0,
        }
    }

    /// Accounts for appended `bytes`, and returns the earlier description.
    fn extend(&mut self, bytes: &[u8]) -> Self {
        let before = *self;
        self.length += bytes.len() as u64;
        self.checksum = extend_crc32(self.checksum, bytes);
        before
    }
}

impl Manifest {
    /// Returns all files of the store.
    pub(super) fn files(&self) -> impl Iterator<Item = &StoredFile> {
        self.snapshot
            .iter()
            .chain(&self.segments)
            .chain(&self.draft)
    }

    /// Returns the number of bytes of `file` that no later claim can discard.
    pub(super) fn settled_length(&self, file: &StoredFile) -> u64 {
        match self.before_batch {
            _ if self.draft.as_ref() == Some(file) => 0,
            Some(before) if (before.kind, before.number) == (file.kind, file.number) => {
                before.length
            }
            Some(_) | None => file.length,
        }
    }

    /// Executes `command`, which writes `bytes`. Returns `None`, and changes nothing, if the command is refused.
    pub(super) fn apply(&mut self, command: Command, bytes: &[u8]) -> Option<FileChange> {
        let is_claim = matches!(command.action, Action::Claim { .. });
        if command.epoch != self.epoch + u64::from(is_claim) {
            return None;
        }

        match command.action {
            Action::Claim { version } => Some(self.claim(version)),
            Action::Append {
                number,
                offset,
                last,
            } => self.append(number, offset, last, bytes),
            Action::Upload { number, offset } => self.upload(number, offset, bytes),
            Action::Install { number, after } => {
                self.snapshot = Some(self.draft.take_if(|draft| draft.number == number)?);
                self.segments.retain(|segment| segment.number > number);
                self.position = self.position.max(after);
                self.version = Some(self.claimed_version);
                Some(FileChange::Replace)
            }
            Action::Finish => {
                self.is_finished = true;
                Some(FileChange::None)
            }
        }
    }

    /// Starts the next epoch, and discards what the last leader has left incomplete.
    ///
    /// The claim does not set `version`: a program that then refuses the stored values must leave its rivals eligible.
    fn claim(&mut self, version: u64) -> FileChange {
        self.epoch += 1;
        self.claimed_version = version;
        self.is_finished = false;
        self.draft = None;

        let Some(before) = self.before_batch.take() else {
            return FileChange::None;
        };
        self.segments.pop();
        self.segments.extend((before.length > 0).then_some(before));
        FileChange::Truncate(before)
    }

    fn append(
        &mut self,
        number: u64,
        offset: u64,
        last: Option<u64>,
        bytes: &[u8],
    ) -> Option<FileChange> {
        let newest = self.segments.last().or(self.snapshot.as_ref())?;
        if offset == 0 && number == newest.number + 1 && self.before_batch.is_none() {
            self.segments
                .push(StoredFile::empty(FileKind::Segment, number));
        }

        let segment = self.segments.last_mut();
        let before = segment
            .filter(|it| (it.number, it.length) == (number, offset))?
            .extend(bytes);
        self.version = Some(self.claimed_version);
        match last {
            Some(position) => {
                self.position = position;
                self.before_batch = None;
            }
            None => _ = self.before_batch.get_or_insert(before),
        }
        Some(FileChange::Append(before))
    }

    fn upload(&mut self, number: u64, offset: u64, bytes: &[u8]) -> Option<FileChange> {
        if offset == 0
            && self
                .snapshot
                .is_none_or(|snapshot| snapshot.number < number)
        {
            self.draft = Some(StoredFile::empty(FileKind::Snapshot, number));
        }

        let draft = self.draft.as_mut();
        let before = draft
            .filter(|it| (it.number, it.length) == (number, offset))?
            .extend(bytes);
        Some(FileChange::Append(before))
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        encode_into(&mut bytes, self);
        bytes.extend(crc32(&bytes).to_le_bytes());
        bytes
    }

    pub(super) fn decode(bytes: &[u8]) -> io::Result<Self> {
        let parts = bytes.split_last_chunk::<4>();
        let verified = parts.filter(|(body, checksum)| crc32(body).to_le_bytes() == **checksum);
        let (body, _) = verified.ok_or_else(|| damaged("the manifest is corrupt"))?;

        let manifest = body.strip_prefix(MAGIC).and_then(decode);
        manifest.ok_or_else(|| io::Error::other("the manifest is from a newer release"))
    }
}
