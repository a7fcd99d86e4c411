//! Immutable byte strings that stay in memory while a budget allows it, and otherwise go to temporary files.

use std::borrow::Cow;
use std::cell::RefCell;
use std::io;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use crate::store::scratch::SpillFile;

/// The least number of bytes that a file takes before a store starts the next one.
const MIN_FILE_BYTES: u64 = 64 << 20;

/// A memory budget for blobs, and the files for those that exceed it. All threads can share a store.
pub(crate) struct BlobStore {
    max_bytes: u64,
    used_bytes: AtomicU64,
    directory: PathBuf,
    output: Mutex<Output>,
}

/// The file to which a store appends. A file is deleted once all of its blobs are dropped, so a store starts a new one
/// from time to time. The files grow geometrically, which keeps their number small.
#[derive(Default)]
struct Output {
    file: Option<Arc<SpillFile>>,
    /// The number of bytes in all files so far, and the number at which the next file starts.
    written: u64,
    limit: u64,
}

/// A byte string in a [`BlobStore`].
pub(crate) enum Blob {
    InMemory(Box<[u8]>, Arc<BlobStore>),
    InFile {
        file: Arc<SpillFile>,
        at: u64,
        len: usize,
    },
}

impl BlobStore {
    /// Creates a store that keeps at most `max_bytes` in memory, and has its files in `directory`.
    pub(crate) fn new(max_bytes: u64, directory: &Path) -> Arc<Self> {
        let (used_bytes, output) = Default::default();
        Arc::new(Self {
            max_bytes,
            used_bytes,
            directory: directory.to_owned(),
            output,
        })
    }

    /// Returns the size of the blobs that are in memory.
    pub(crate) fn bytes(&self) -> u64 {
        self.used_bytes.load(Ordering::Relaxed)
    }

    /// Stores a copy of `bytes`.
    pub(crate) fn put(self: &Arc<Self>, bytes: &[u8]) -> io::Result<Blob> {
        let len = bytes.len() as u64;
        if self.used_bytes.fetch_add(len, Ordering::Relaxed) + len <= self.max_bytes || len == 0 {
            return Ok(Blob::InMemory(bytes.into(), self.clone()));
        }
        self.used_bytes.fetch_sub(len, Ordering::Relaxed);
        let mut output = self.output.lock();
        let file = match output
            .file
            .clone()
            .filter(|_| output.written < output.limit)
        {
            Some(file) => file,
            None => {
                output.limit = output.written + MIN_FILE_BYTES.max(output.written / 8);
                output
                    .file
                    .insert(Arc::new(SpillFile::new(&self.directory)?))
                    .clone()
            }
        };
        output.written += len;
        drop(output);
        Ok(Blob::InFile {
            at: file.append(bytes)?,
            file,
            len: bytes.len(),
        })
    }
}

impl Blob {
    pub(crate) fn read(&self) -> io::Result<Cow<'_, [u8]>> {
        match self {
            Self::InMemory(bytes, _) => Ok(Cow::Borrowed(bytes)),
            Self::InFile { file, at, len } => {
                let mut bytes = vec![0; *len];
                file.read(*at, &mut bytes)?;
                Ok(Cow::Owned(bytes))
            }
        }
    }

    /// Returns the contents of the blob if it is in memory.
    pub(crate) fn in_memory(&self) -> Option<&[u8]> {
        match self {
            Self::InMemory(bytes, _) => Some(&bytes[..]),
            Self::InFile { .. } => None,
        }
    }

    /// Returns the length of the blob if it is in a file.
    fn spilled_len(&self) -> Option<u64> {
        match self {
            Self::InMemory(..) => None,
            Self::InFile { len, .. } => Some(*len as u64),
        }
    }
}

impl Drop for Blob {
    fn drop(&mut self) {
        if let Self::InMemory(bytes, store) = self {
            store
                .used_bytes
                .fetch_sub(bytes.len() as u64, Ordering::Relaxed);
        }
    }
}

/// The contents of a blob, as a [`BlobCache`] returns them.
pub(crate) enum Bytes<'b> {
    Borrowed(&'b [u8]),
    Cached(Rc<Vec<u8>>),
}

impl Deref for Bytes<'_> {
    type Target = [u8];

    #[inline(always)]
    fn deref(&self) -> &[u8] {
        match self {
            Self::Borrowed(bytes) => bytes,
            Self::Cached(bytes) => bytes,
        }
    }
}

/// The index of a blob in its list, and its contents.
type CacheEntry = (usize, Rc<Vec<u8>>);

/// A direct-mapped cache for the spilled blobs of a list.
pub(crate) struct BlobCache(RefCell<Vec<Option<CacheEntry>>>);

impl BlobCache {
    /// Creates a cache of about `max_bytes` for `blobs`.
    pub(crate) fn new<'b>(max_bytes: u64, blobs: impl Iterator<Item = &'b Blob>) -> Self {
        let (count, total) = blobs
            .filter_map(Blob::spilled_len)
            .fold((0, 0), |(n, sum), len| (n + 1, sum + len));
        let mean = u64::checked_div(total, count).unwrap_or(1);
        Self(RefCell::new(vec![
            None;
            (max_bytes / mean).min(2 * count).max(1)
                as usize
        ]))
    }

    /// Returns the contents of `blob`, which has this `index` in the list.
    #[inline(always)]
    pub(crate) fn read<'b>(&self, index: usize, blob: &'b Blob) -> io::Result<Bytes<'b>> {
        match blob {
            Blob::InMemory(bytes, _) => Ok(Bytes::Borrowed(bytes)),
            Blob::InFile { .. } => self.load(index, blob).map(Bytes::Cached),
        }
    }

    fn load(&self, index: usize, blob: &Blob) -> io::Result<Rc<Vec<u8>>> {
        let mut slots = self.0.borrow_mut();
        let at = index % slots.len();
        match &mut slots[at] {
            Some((known, bytes)) if *known == index => Ok(bytes.clone()),
            slot => Ok(slot
                .insert((index, Rc::new(blob.read()?.into_owned())))
                .1
                .clone()),
        }
    }
}
