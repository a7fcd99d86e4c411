//! The stored form of a backup, and its verification.
//!
//! A backup is a flat directory. The files of a node are named `NODE.0`, `NODE.1` and so on, so that no node can start
//! on them with its old identity. The file `manifest` gives the real path, the length and the checksum of each. It is
//! written last, so a backup without it is incomplete. Its encoding is positional: change a struct only with [`MAGIC`].

use std::io::{self, Read, Write};
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use super::protocol::FileEntry;
use super::{CHUNK_BYTES, of_file};
use crate::base::encoding::{decode, encode};
use crate::deploy::error::{Error, Result};
use crate::host::{self, Access, DiskFile};
use crate::value::Value;
use crate::wal;

/// The first bytes of a manifest, which end in the version of its format. The checksum of the rest follows.
const MAGIC: &[u8; 8] = b"mpcalbk1";

/// The number of bytes between two fsyncs. One large fsync would stall the logs that share the disk.
const SYNC_BYTES: u64 = 2 << 20;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Manifest {
    /// A random number, from which the restored nodes get their identities.
    pub(super) id: u64,
    pub(super) model: String,
    pub(super) nodes: Vec<StoredNode>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredNode {
    pub(super) name: String,
    /// The ids of a member node's processes, or `None` for a fixed node.
    pub(super) member_ids: Option<Vec<Value>>,
    pub(super) files: Vec<StoredFile>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct StoredFile {
    pub(super) entry: FileEntry,
    /// The XXH3 hash of the contents.
    pub(super) checksum: u128,
}

/// Returns the path at which the backup in `directory` stores a file of `node`.
pub(super) fn path(directory: &Path, node: &str, index: usize) -> PathBuf {
    directory.join(format!("{node}.{index}"))
}

/// Returns the temporary and the final path of the manifest.
pub(super) fn own_paths(directory: &Path) -> [PathBuf; 2] {
    ["manifest.new", "manifest"].map(|name| directory.join(name))
}

/// Fails if the name of `node` or the path of one of its `files` would lead out of a directory.
pub(super) fn check_names<'f>(
    node: &str,
    files: impl IntoIterator<Item = &'f FileEntry>,
) -> Result<()> {
    let is_plain = |name: &str| {
        let component = Component::Normal(name.as_ref());
        Path::new(name).components().eq([component])
    };
    let is_inside =
        |file: &FileEntry| !file.path.is_empty() && file.path.iter().all(|name| is_plain(name));

    if is_plain(node) && files.into_iter().all(is_inside) {
        return Ok(());
    }
    Err(Error::new(format!(
        "the node {node:?} has a file outside its data directory"
    )))
}

impl Manifest {
    /// Reads the manifest of the backup in `directory`. This blocks.
    pub(super) fn read(directory: &Path) -> Result<Self> {
        let [_, path] = own_paths(directory);
        let mut bytes = Vec::new();
        let opened = host::disk().open(&path, Access::Read);
        match opened.and_then(|mut file| file.read_to_end(&mut bytes)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Err(Error::new(
                    "it has no manifest, so it is incomplete or no backup",
                ));
            }
            read => read.map_err(of_file(&path))?,
        };

        let manifest = Self::decode(&bytes).ok_or_else(|| {
            Error::new("its manifest is damaged, or has the format of a later release")
        })?;
        for node in &manifest.nodes {
            check_names(&node.name, node.files.iter().map(|file| &file.entry))?;
        }
        Ok(manifest)
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (checksum, body) = bytes.strip_prefix(MAGIC)?.split_first_chunk()?;
        (u128::from_le_bytes(*checksum) == xxh3_128(body)).then(|| decode(body))?
    }

    /// Completes the backup in `directory`, whose other files must have been synced. This blocks.
    pub(super) fn write(&self, directory: &Path) -> Result<()> {
        let [temporary, path] = own_paths(directory);
        let body = encode(self);
        let mut writer = FileWriter::open(temporary.clone(), Access::Create)?;
        writer.write(&[&MAGIC[..], &xxh3_128(&body).to_le_bytes(), &body].concat())?;
        writer.finish()?;

        // The names of the other files must be durable before that of the manifest.
        let disk = host::disk();
        disk.sync_directory(directory)?;
        disk.rename(&temporary, &path)?;
        disk.sync_directory(directory)?;
        Ok(disk.sync_ancestors(directory)?)
    }

    /// Fails unless every file in `directory` matches its checksum, and every log has intact records. This blocks.
    pub(super) fn verify(&self, directory: &Path) -> Result<()> {
        for node in &self.nodes {
            for (index, file) in node.files.iter().enumerate() {
                let path = path(directory, &node.name, index);
                file.read(&path, &mut |_| Ok(()))?;

                if let Some(last) = file.entry.last_record {
                    let opened = host::disk().open(&path, Access::Read);
                    let checked = wal::check_records(opened.map_err(of_file(&path))?, last);
                    checked.map_err(|error| {
                        let original = file.entry.path.join("/");
                        let name = &node.name;
                        Error::new(format!("{original} of `{name}` is damaged: {error}"))
                    })?;
                }
            }
        }
        Ok(())
    }
}

impl StoredFile {
    /// Passes the contents of `path` to `consume`, and then fails unless they are those of this file. This blocks.
    pub(super) fn read(
        &self,
        path: &Path,
        consume: &mut dyn FnMut(&[u8]) -> Result<()>,
    ) -> Result<()> {
        let opened = host::disk().open(path, Access::Read);
        let mut file = opened.map_err(of_file(path))?;
        let mut hasher = Xxh3::new();
        let mut length = 0;
        let mut buffer = vec![0; CHUNK_BYTES];
        loop {
            let count = match file.read(&mut buffer) {
                Ok(0) => break,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                read => read.map_err(of_file(path))?,
            };
            hasher.update(&buffer[..count]);
            length += count as u64;
            consume(&buffer[..count])?;
        }

        let expected = self.entry.length;
        let problem = if length != expected {
            format!("has {length} bytes instead of {expected}")
        } else if hasher.digest128() != self.checksum {
            "does not match its checksum".to_owned()
        } else {
            return Ok(());
        };
        Err(Error::new(format!(
            "{} {problem}, so it is damaged or belongs to another backup",
            path.display()
        )))
    }
}

/// A file that is being written, with the checksum of its contents. Every method blocks.
pub(super) struct FileWriter {
    path: PathBuf,
    file: Box<dyn DiskFile>,
    hasher: Box<Xxh3>,
    length: u64,
    synced_length: u64,
}

impl FileWriter {
    pub(super) fn open(path: PathBuf, access: Access) -> Result<Self> {
        let file = host::disk().open(&path, access).map_err(of_file(&path))?;
        Ok(Self {
            path,
            file,
            hasher: Box::default(),
            length: 0,
            synced_length: 0,
        })
    }

    pub(super) fn length(&self) -> u64 {
        self.length
    }

    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.file.write_all(bytes).map_err(of_file(&self.path))?;
        self.hasher.update(bytes);
        self.length += bytes.len() as u64;

        if self.length - self.synced_length >= SYNC_BYTES {
            self.file.sync().map_err(of_file(&self.path))?;
            self.synced_length = self.length;
        }
        Ok(())
    }

    /// Syncs the file, and returns its checksum.
    pub(super) fn finish(mut self) -> Result<u128> {
        self.file.sync().map_err(of_file(&self.path))?;
        Ok(self.hasher.digest128())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_cannot_leave_the_data_directory() {
        let check = |node: &str, path: &[&str]| {
            let entry = FileEntry {
                path: path.iter().map(ToString::to_string).collect(),
                length: 0,
                last_record: None,
            };
            check_names(node, [&entry]).is_ok()
        };

        assert!(check("a", &["shard-1", "a.log.d", "log"]));
        assert!(!check("../a", &["a.wal"]));
        for path in [&["..", "a.wal"][..], &["/a.wal"], &["a/b"], &[""], &[]] {
            assert!(!check("a", path), "{path:?}");
        }
    }
}
