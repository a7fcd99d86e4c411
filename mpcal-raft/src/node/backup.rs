//! Backups of a running replica, and their restoration as a new group with one member.
//!
//! A backup is one file: a [`Manifest`], followed by the export of a snapshot. Each part has a checksum.

use std::io::{self, BufReader, Read, Seek, Write};
use std::path::Path;

use mpcal_runtime::host::{self, Access};
use mpcal_runtime::value::{Seq, Set};
use xxhash_rust::xxh3::xxh3_64;

use super::{Node, Replica, RunningNode};
use crate::applier::{Applier, Backend, DiskBackend, MemoryBackend};
use crate::config::Config;
use crate::disk_state_machine::DiskStateMachine;
use crate::error::{Error, Result};
use crate::group::Group;
use crate::model::Machine;
use crate::snapshots::{CHUNK_BYTES, Header, Kind, SYNC_BYTES, SnapshotFiles, open_verified_from};
use crate::state_machine::StateMachine;
use crate::storage::random_id;

const FORMAT: &[u8] = b"mpcal-raft backup 1\n";

impl<S> Replica<S> {
    /// Writes a backup of the group to the file `path`, for [`Node::restore`] or [`Node::restore_on_disk`].
    ///
    /// The backup holds the state at one point of the log, with its idempotency keys, and includes every command that
    /// was acknowledged before this call. The group keeps serving. An existing file is replaced atomically once the new
    /// one is on disk. The request timeout limits only the round trip to a majority.
    ///
    /// # Errors
    /// Fails like [`read`](Self::read) and [`snapshot`](Self::snapshot), or if the file cannot be written.
    pub async fn backup(&self, path: impl AsRef<Path>) -> Result<()> {
        let path = path.as_ref().to_owned();
        let group = self.group.clone();
        group.call(self.requests.read_barrier()).await?;
        group.take_snapshot().await?;
        let (snapshot, mut export) = group.export().await?;

        let configuration = group.configuration.load();
        let member_disks = configuration.members.values().map(|member| member.disk);
        let disks = member_disks.chain(configuration.retired.iter().copied());
        let manifest = Manifest {
            index: snapshot.index,
            term: group.storage.term.load(),
            disks: disks.filter(|disk| *disk != 0).collect(),
        };

        let temporary = path.with_extension(format!("{:x}.partial", random_id()?));
        let job = move || {
            let written = write_file(&group, &manifest, &mut export, &temporary);
            written
                .and_then(|()| publish(&temporary, &path))
                .map_err(|error| {
                    let _ = host::disk().remove(&temporary);
                    Error::Failed(format!(
                        "cannot write the backup {}: {error}",
                        path.display()
                    ))
                })
        };
        self.group.pool.run_long(job).await
    }
}

impl Node {
    /// Creates the group `name` on a stopped node, from the [backup](Replica::backup) at `path`. The group of
    /// [`Replica::start`] is named `default`.
    ///
    /// The node may have any id, and becomes the only member. Call this function on one node, start that node as usual,
    /// and [add](Replica::add_voter) empty ones. **Start those with [`Config::joining`]**, because a majority of empty
    /// founders would form a group of its own. The new group and the one that was backed up refuse each other.
    ///
    /// # Errors
    /// Fails if the node is running or has data of the group, if `config` names several founders, or if the backup is
    /// damaged or does not fit `S`. The call can be repeated after an error or a crash. Once it has begun to copy, the
    /// node no longer founds an empty group of that name.
    pub async fn restore<S: StateMachine>(
        config: Config,
        name: &str,
        path: impl AsRef<Path>,
    ) -> Result<()> {
        Self::restore_with(config, name, path.as_ref(), MemoryBackend::<S>::new()).await
    }

    /// Restores a group like [`restore`](Self::restore), and overwrites the store that `context` names.
    ///
    /// # Errors
    /// Fails like `restore`, or if the store cannot be restored.
    pub async fn restore_on_disk<D: DiskStateMachine>(
        config: Config,
        name: &str,
        path: impl AsRef<Path>,
        context: D::Context,
    ) -> Result<()> {
        Self::restore_with(config, name, path.as_ref(), DiskBackend::<D>::new(context)).await
    }

    async fn restore_with(
        config: Config,
        name: &str,
        path: &Path,
        backend: impl Backend,
    ) -> Result<()> {
        let node = Self::start(config).await?;
        let restored = match &mut *node.running.lock().await {
            Some(running) => running.restore(name, path, backend).await,
            None => Err(Error::ShutDown),
        };
        restored.and(node.shutdown().await)
    }
}

impl RunningNode {
    async fn restore(&mut self, name: &str, path: &Path, backend: impl Backend) -> Result<()> {
        let group = self.open_group(name).await?;
        if !group.storage.is_empty() {
            return Err(Error::Invalid(format!(
                "{} already has data of the group `{name}`: use an empty directory, or call `Node::delete_group`",
                self.settings.directory.display()
            )));
        }

        // Restoring on every founder would silently give each a group of its own.
        let founders = &self.settings.founders;
        if founders.len() > 1 {
            return Err(Error::Invalid(format!(
                "a backup is restored on one node, not on the founders {founders:?}: use `Config::joining`, and add \
                 the others afterwards"
            )));
        }

        let failure = |error| {
            Error::Failed(format!(
                "cannot restore the backup {}: {error}",
                path.display()
            ))
        };
        let mut file = host::disk().open(path, Access::Read).map_err(failure)?;
        let manifest = Manifest::read(&mut file).map_err(failure)?;
        let index = manifest.index;
        check_kind(&mut file, backend.header().kind).map_err(failure)?;

        // After a crash, the tombstone discards the files, and keeps an empty group from posing as the restored one.
        group
            .storage
            .erase(&self.wal, &group.constants, false)
            .await?;
        let copied = group.with_files(move |files| Ok(unpack(&mut file, files, index)));
        copied.await?.map_err(failure)?;

        group.machine.store(Machine {
            index,
            end: 0,
            batch: Seq::new(),
        });
        let applier = Applier::open(&group, backend).await?;
        let last_index = applier.replay(Seq::new()).await?;
        self.found_alone(&group, &applier, last_index, manifest.term, manifest.disks)
            .await?;
        self.set_restored(name, true).await
    }
}

/// The first part of a backup.
struct Manifest {
    index: i64,
    term: i64,
    /// The disks of all present and former members, by which a restored node recognizes messages for the old group.
    disks: Set<i64>,
}

impl Manifest {
    fn encode(&self) -> Vec<u8> {
        let fields = [self.index, self.term, self.disks.len() as i64];
        let words = fields.iter().chain(self.disks.iter());

        let mut bytes = FORMAT.to_vec();
        bytes.extend(words.flat_map(|word| word.to_le_bytes()));
        bytes.extend(xxh3_64(&bytes).to_le_bytes());
        bytes
    }

    fn read(source: &mut dyn Read) -> io::Result<Self> {
        let mut format = Vec::new();
        source.take(FORMAT.len() as u64).read_to_end(&mut format)?;
        if format != FORMAT {
            return Err(io::Error::other(
                "the file is not a backup, or is from a newer release",
            ));
        }

        let mut read_word = || {
            let mut word = [0; 8];
            source
                .read_exact(&mut word)
                .map(|()| i64::from_le_bytes(word))
        };
        let index = read_word()?;
        let term = read_word()?;
        let disk_count = read_word()?;
        let disks = (0..disk_count)
            .map(|_| read_word())
            .collect::<io::Result<_>>()?;

        let manifest = Self { index, term, disks };
        if !manifest.encode().ends_with(&read_word()?.to_le_bytes()) {
            return Err(io::Error::other("the manifest's checksum does not match"));
        }
        Ok(manifest)
    }
}

fn write_file(
    group: &Group,
    manifest: &Manifest,
    export: &mut dyn Read,
    path: &Path,
) -> io::Result<()> {
    let mut file = host::disk().open(path, Access::Create)?;
    let manifest = manifest.encode();
    file.write_all(&manifest)?;

    // One large sync would hold up those of the write-ahead log.
    while io::copy(&mut export.take(SYNC_BYTES as u64), &mut file)? > 0 {
        file.sync()?;
        group.check_running().map_err(io::Error::other)?;
    }

    // An idle group's snapshot may have decayed since it was written, and must not replace a good backup.
    open_verified_from(path, manifest.len() as u64).map(drop)
}

fn publish(temporary: &Path, path: &Path) -> io::Result<()> {
    let parent = path
        .parent()
        .filter(|parent| !parent.as_os_str().is_empty());
    host::disk().rename(temporary, path)?;
    host::disk().sync_directory(parent.unwrap_or(Path::new(".")))
}

/// Fails if the rest of `backup` belongs to the other trait than `kind`. Otherwise keeps the file's position.
fn check_kind(backup: &mut (impl Read + Seek), kind: Kind) -> io::Result<()> {
    let (other_kind, mistake) = match kind {
        Kind::Memory => (
            Kind::Disk,
            "it holds a `DiskStateMachine`, so call `Node::restore_on_disk`",
        ),
        Kind::Disk => (
            Kind::Memory,
            "it holds a `StateMachine`, so call `Node::restore`",
        ),
    };
    let other = Header {
        kind: other_kind,
        version: u32::MAX,
    };

    // Any other fault of the header may be damage, which only the checksum can tell.
    let start = backup.stream_position()?;
    if other.check(&mut BufReader::new(&mut *backup)).is_ok() {
        return Err(io::Error::other(mistake));
    }
    backup.seek(io::SeekFrom::Start(start)).map(drop)
}

/// Stores the rest of `backup` as the snapshot at `index`, and verifies it.
fn unpack(backup: &mut dyn Read, files: &SnapshotFiles, index: i64) -> io::Result<()> {
    for offset in (0..).step_by(CHUNK_BYTES) {
        let mut chunk = Vec::new();
        backup.take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
        if files.write_chunk(index, offset, &chunk)? {
            break;
        }
    }
    Ok(())
}
