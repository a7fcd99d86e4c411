//! The files of a log: naming, creating and reading them.
//!
//! The *first file* has the log's own path and starts with a snapshot of all values. Later records follow the snapshot,
//! and continue in numbered *segments* in the same directory. When enough records have accumulated, the log moves to a
//! new segment, and compaction replaces the first file with a newer snapshot.
//!
//! Opening reads an existing log without changing it, and returns its content and the point at which to append.

use std::io::{self, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::WalConfig;
use super::extent::SourceFile;
use super::read::{LogContents, LogReader, check_schema_number, damaged};
use super::record::{FILE_HEADER_LEN, FileHeader};
use crate::host::{Access, Disk, DiskFile};

/// The location of a log's files.
#[derive(Clone, Debug)]
pub(super) struct LogFiles {
    pub(super) disk: Arc<dyn Disk>,
    path: PathBuf,
    /// The path of the first file. It differs from `path` only in a replica, where each snapshot has a name of its own.
    pub(super) first: PathBuf,
}

/// The file to which records are currently appended.
#[derive(Debug)]
pub(super) struct ActiveSegment {
    pub(super) file: Box<dyn DiskFile>,
    pub(super) header: FileHeader,
    /// The byte offset at which the file's records end.
    pub(super) length: u64,
}

impl ActiveSegment {
    /// Opens a file for appending at the byte offset `length`.
    pub(super) fn at(
        disk: &dyn Disk,
        path: &Path,
        header: FileHeader,
        length: u64,
    ) -> io::Result<Self> {
        let mut file = disk.open(path, Access::Write)?;
        file.seek(SeekFrom::Start(length))?;
        Ok(Self {
            file,
            header,
            length,
        })
    }
}

/// The result of reading a log's files.
pub(super) struct OpenedLog {
    pub(super) active: ActiveSegment,
    pub(super) active_path: PathBuf,
    /// The paths of unneeded files that a crash may have left behind, such as segments that the snapshot has replaced.
    /// Recovery removes them.
    pub(super) obsolete: Vec<PathBuf>,
    pub(super) contents: LogContents,
    /// The length in bytes of the snapshot in the first file.
    pub(super) snapshot_length: u64,
    /// The total length in bytes of the records after the snapshot, without packing.
    pub(super) bytes_since_snapshot: u64,
    /// `true` if opening the log migrated stored data. This happens if any of the log's files was written with a schema
    /// number other than `WalConfig::schema`.
    pub(super) is_migrated: bool,
}

/// Returns a function that prefixes an I/O error with `path`.
pub(super) fn with_path(path: &Path) -> impl Fn(io::Error) -> io::Error + '_ {
    move |error| {
        // The new error has no code, so only its kind can tell a lack of file descriptors from damage.
        let kind = match error.kind() {
            _ if lacks_descriptors(&error) => io::ErrorKind::QuotaExceeded,
            kind => kind,
        };
        io::Error::new(kind, format!("{}: {error}", path.display()))
    }
}

/// Returns `true` if `error` reports a lack of space, memory or file descriptors, which may pass.
pub(super) fn is_shortage(error: &io::Error) -> bool {
    use io::ErrorKind::{OutOfMemory, QuotaExceeded, StorageFull};
    matches!(error.kind(), OutOfMemory | QuotaExceeded | StorageFull) || lacks_descriptors(error)
}

fn lacks_descriptors(error: &io::Error) -> bool {
    // `ERROR_TOO_MANY_OPEN_FILES`, `ENFILE` and `EMFILE` have no `ErrorKind`.
    let codes: &[i32] = if cfg!(windows) { &[4] } else { &[23, 24] };
    error
        .raw_os_error()
        .is_some_and(|code| codes.contains(&code))
}

impl LogFiles {
    pub(super) fn new(path: &Path) -> Self {
        Self {
            disk: crate::host::disk(),
            path: path.to_owned(),
            first: path.to_owned(),
        }
    }

    /// Locks the log against other processes, until the returned guard is dropped.
    pub(super) fn lock(&self) -> io::Result<Box<dyn Send>> {
        self.disk
            .lock(&self.with_suffix("lock"))
            .map_err(with_path(&self.path))
    }

    pub(super) fn first(&self) -> &Path {
        &self.first
    }

    /// Returns the log's path with `.` and `suffix` appended.
    pub(super) fn with_suffix(&self, suffix: &str) -> PathBuf {
        let mut name = self.path.as_os_str().to_owned();
        name.push(".");
        name.push(suffix);
        PathBuf::from(name)
    }

    pub(super) fn segment_path(&self, number: u64) -> PathBuf {
        self.with_suffix(&format!("segment{number}"))
    }

    /// Returns the path of the temporary file that is written and then renamed into place.
    pub(super) fn temporary_path(&self) -> PathBuf {
        self.with_suffix("new")
    }

    fn directory(&self) -> &Path {
        self.path
            .parent()
            .filter(|p| !p.as_os_str().is_empty())
            .unwrap_or(Path::new("."))
    }

    /// Fsyncs the log's directory, so that created, renamed and removed files survive a power loss.
    pub(super) fn sync(&self) -> io::Result<()> {
        let synced = self.disk.sync_directory(self.directory());
        synced.map_err(with_path(self.directory()))
    }

    /// Returns the numbers of the existing segments, in ascending order.
    pub(super) fn segment_numbers(&self) -> io::Result<Vec<u64>> {
        let Some(log_name) = self.path.file_name() else {
            return Err(io::ErrorKind::InvalidInput.into());
        };
        let mut numbers = Vec::new();
        for name in self.disk.names(self.directory())? {
            let ending = name
                .as_encoded_bytes()
                .strip_prefix(log_name.as_encoded_bytes())
                .and_then(|e| e.strip_prefix(b".segment"));
            let number = ending
                .and_then(|e| std::str::from_utf8(e).ok())
                .and_then(|e| e.parse().ok());
            numbers
                .extend(number.filter(|n: &u64| self.segment_path(*n).file_name() == Some(&name)));
        }
        numbers.sort_unstable();
        Ok(numbers)
    }

    /// Creates and syncs a file that holds only `header`. After a [shortage](is_shortage), the file is absent or empty.
    pub(super) fn create(&self, path: &Path, header: FileHeader) -> io::Result<ActiveSegment> {
        let opened = self.disk.open(path, Access::Create);
        let mut file = opened.map_err(with_path(path))?;
        let mut initialize = || {
            file.write_all(&header.bytes()).map_err(with_path(path))?;
            file.sync().map_err(with_path(path))?;
            self.sync()
        };

        if let Err(error) = initialize() {
            if is_shortage(&error) {
                // The log continues in the previous file, and recovery would ignore those records if this header
                // survived. Truncating needs no further descriptor. Its failure must not pass for a shortage.
                let emptied = file.set_length(0).and_then(|()| file.sync());
                emptied.map_err(io::Error::other).map_err(with_path(path))?;
            }
            return Err(error);
        }
        Ok(ActiveSegment {
            file,
            header,
            length: FILE_HEADER_LEN as u64,
        })
    }

    /// Reads the log's files without modifying them. Call [`recover`](Self::recover) before appending to the log.
    ///
    /// If the log does not exist, creates an empty one. `nonce` is the random value that will seed the record checksums
    /// of that new log.
    pub(super) fn open(&self, nonce: u64, config: &WalConfig) -> io::Result<OpenedLog> {
        let numbers = self.segment_numbers()?;
        if !self.disk.exists(&self.first)? {
            if let Some(number) = numbers.first() {
                let first = self.path.display();
                let other = self.segment_path(*number);
                return Err(damaged(format!(
                    "the log file {first} is missing, but its segment {} exists",
                    other.display()
                )));
            }

            // The directory may be new too. Syncing it first ensures that a crash cannot lose the directory of an
            // existing log.
            self.disk
                .sync_ancestors(self.directory())
                .map_err(with_path(self.directory()))?;

            // The rename makes the creation atomic: a crash leaves a complete file or none.
            let active = self.create(
                &self.temporary_path(),
                FileHeader {
                    schema: config.schema,
                    nonce,
                    ..FileHeader::default()
                },
            )?;
            self.disk.rename(&self.temporary_path(), &self.path)?;
            let active_path = self.path.clone();
            let obsolete = Vec::new();
            return Ok(OpenedLog {
                active,
                active_path,
                obsolete,
                contents: LogContents::default(),
                snapshot_length: 0,
                bytes_since_snapshot: 0,
                is_migrated: false,
            });
        }

        let mut obsolete = vec![self.temporary_path()];
        let mut parts = self.parts(&numbers, config, &mut obsolete)?;
        let mut contents = LogContents::default();
        let mut end = 0;
        let afters: Vec<u64> = parts.iter().skip(1).map(|part| part.header.after).collect();
        for (
            n,
            SegmentReader {
                path,
                reader,
                header,
            },
        ) in parts.iter_mut().enumerate()
        {
            let file = SourceFile::open(&*self.disk, path)?;
            end = contents
                .read(reader, &file, header, afters.get(n).copied())
                .map_err(with_path(path))?;
        }

        let first = &parts[0];
        let last = &parts[parts.len() - 1];
        // The resources were captured at different positions, and are consistent only once the records up to the last
        // of those positions are replayed.
        if contents.last < first.header.until {
            // The records that follow a snapshot are in the next segment.
            let path = if parts.len() == 1 {
                self.segment_path(first.header.number + 1)
            } else {
                last.path.clone()
            };
            return Err(with_path(&path)(damaged(format!(
                "records are missing: the log ends at position {}, but its snapshot needs position {}",
                contents.last, first.header.until
            ))));
        }

        contents
            .migrate(first.header.schema, config)
            .map_err(with_path(&first.path))?;
        let snapshot_length = first.header.snapshot_length;
        let active = ActiveSegment::at(&*self.disk, &last.path, last.header, end)?;
        let is_migrated = parts.iter().any(|part| part.header.schema != config.schema);
        Ok(OpenedLog {
            active,
            active_path: last.path.clone(),
            obsolete,
            bytes_since_snapshot: contents.plain_length,
            contents,
            snapshot_length,
            is_migrated,
        })
    }

    /// Opens the log's first file and the segments that continue it, and reads their headers.
    ///
    /// `numbers` lists the segments on disk. A segment is skipped and added to `obsolete` if the snapshot has replaced
    /// it, or if a crash interrupted its creation.
    fn parts(
        &self,
        numbers: &[u64],
        config: &WalConfig,
        obsolete: &mut Vec<PathBuf>,
    ) -> io::Result<Vec<SegmentReader>> {
        let mut parts = vec![SegmentReader::open(
            &*self.disk,
            self.first.clone(),
            config,
        )?];
        let mut next = parts[0].header.number + 1;
        for (n, number) in numbers.iter().enumerate() {
            let path = self.segment_path(*number);

            // A segment's header is synced before the next segment is created, so only the last can be half created.
            let is_last = n + 1 == numbers.len();
            if *number < next
                || (is_last && SegmentReader::reader(&*self.disk, &path)?.is_half_created()?)
            {
                obsolete.push(path);
                continue;
            }

            if *number != next {
                let problem = format!(
                    "this segment of the log is missing, or {} is an old copy",
                    self.path.display()
                );
                return Err(with_path(&self.segment_path(next))(damaged(problem)));
            }
            let part = SegmentReader::open(&*self.disk, path, config)?;
            if (part.header.number, part.header.nonce) != (next, parts[0].header.nonce) {
                return Err(with_path(&part.path)(damaged(
                    "this segment belongs to another log or has been renamed",
                )));
            }
            parts.push(part);
            next += 1;
        }
        Ok(parts)
    }

    pub(super) fn remove(&self, path: &Path) -> io::Result<()> {
        match self.disk.free_after(path, &|| self.disk.remove(path)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(with_path(path)(error)),
            _ => Ok(()),
        }
    }

    /// Removes the segments numbered up to and including `number`, which the snapshot has made obsolete.
    pub(super) fn remove_until(
        &self,
        number: u64,
        keep_going: &mut (dyn FnMut() -> bool + Send),
    ) -> io::Result<()> {
        for old in self
            .segment_numbers()?
            .into_iter()
            .take_while(|n| *n <= number)
        {
            if !keep_going() {
                break;
            }
            self.remove(&self.segment_path(old))?;
        }
        Ok(())
    }
}

/// One file of a log, opened for reading.
struct SegmentReader {
    path: PathBuf,
    reader: LogReader<Box<dyn DiskFile>>,
    header: FileHeader,
}

impl SegmentReader {
    fn reader(disk: &dyn Disk, path: &Path) -> io::Result<LogReader<Box<dyn DiskFile>>> {
        let file = disk.open(path, Access::Read).map_err(with_path(path))?;
        let length = file.length()?;
        Ok(LogReader::new(file, length))
    }

    fn open(disk: &dyn Disk, path: PathBuf, config: &WalConfig) -> io::Result<Self> {
        let mut reader = Self::reader(disk, &path)?;
        let header = reader.header().map_err(with_path(&path))?;
        check_schema_number(header.schema, config).map_err(with_path(&path))?;
        Ok(Self {
            path,
            reader,
            header,
        })
    }
}
