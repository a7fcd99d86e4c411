//! The files of a replica.
//!
//! They are in `NODE@ADDRESS` within the data directory, so that the replicas on one machine can share that. It holds the file
//! `identity`, Raft's files in `raft`, and the store in `log`. A *seed* is an ordinary log `NODE.wal` beside that directory,
//! from a node without replicas or from a restore. The founder imports it, and leaves a notice in its place.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::deploy::error::{Error, Result};
use crate::deploy::identity::has_entered;
use crate::deploy::node::NodeCore;
use crate::host::{self, Access, Address};
use crate::wal::Wal;
use crate::wal::replicated::write_atomically;

/// The contents of a seed after its import. No release opens this as a log, so none starts the node with outdated state.
const NOTICE: &str =
    "This node is replicated. Its log has moved to the directories of its replicas.\n";

/// The progress of a replica's entry into its group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Stage {
    /// The replica has never started Raft.
    #[default]
    Empty,
    /// The replica has decided to found the group, and has yet to create the log.
    Founding,
    /// The replica is a member, or waits to be added.
    Entered,
}

/// The contents of the file `identity`, in JSON. This is a stored format.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct ReplicaIdentity {
    /// The id in the group. It is random, so a replica that has lost its disk returns as a new member.
    pub(super) id: u64,
    /// The argument of `--accept-loss` that makes this replica's data that of a new group. It works once.
    pub(super) recovery_id: String,
    pub(super) stage: Stage,
}

pub(super) struct Directory {
    pub(super) path: PathBuf,
    pub(super) seed: PathBuf,
}

/// Returns the directory of the replica of `front` at `address`.
pub(super) fn path_of(front: &NodeCore, address: &Address) -> PathBuf {
    let address = address.to_string().replace(
        |c: char| !c.is_ascii_alphanumeric() && !matches!(c, '.' | '-'),
        "_",
    );
    front
        .data()
        .join(format!("{}@{address}", front.spec().name))
}

pub(super) fn new_recovery_id() -> io::Result<String> {
    Ok(format!("{:016x}", host::unique()?))
}

impl Directory {
    pub(super) fn new(front: &NodeCore, address: &Address) -> Self {
        Self {
            path: path_of(front, address),
            seed: front.log_path(),
        }
    }

    /// Returns the error for a replica whose files have the `fault`.
    pub(super) fn unusable(&self, fault: &str) -> Error {
        Error::new(format!(
            "{fault}: while a majority of the replicas has its data, move {} away, and start this replica again to copy theirs",
            self.path.display()
        ))
    }

    /// Reads the identity, or creates the directory with a new one.
    pub(super) fn open(&self) -> Result<ReplicaIdentity> {
        let disk = host::disk();
        let about = |error: io::Error| {
            Error::from(error).about(format!("cannot open {}", self.path.display()))
        };
        let file = self.path.join("identity");
        if disk.exists(&file).map_err(about)? {
            let text = host::read_to_string(&*disk, &file).map_err(about)?;
            return serde_json::from_str(&text).map_err(|error| {
                self.unusable(&format!("{} is damaged ({error})", file.display()))
            });
        }

        disk.create_directory(&self.path).map_err(about)?;
        disk.sync_ancestors(&self.path).map_err(about)?;
        if has_entered(&self.path) {
            return Err(self.unusable(&format!("{} is missing", file.display())));
        }

        let identity = ReplicaIdentity {
            id: (host::unique()? >> 24) + 1,
            recovery_id: new_recovery_id()?,
            stage: Stage::Empty,
        };
        self.store(&identity)?;
        Ok(identity)
    }

    pub(super) fn store(&self, identity: &ReplicaIdentity) -> io::Result<()> {
        write_atomically(
            &*host::disk(),
            &self.path.join("identity"),
            &serde_json::to_vec(identity)?,
        )
    }

    /// Returns `true` if a seed has been imported from this data directory.
    pub(super) fn has_notice(&self) -> bool {
        let mut start = [0; NOTICE.len()];
        let file = host::disk().open(&self.seed, Access::Read);
        file.and_then(|mut file| file.read_exact(&mut start))
            .is_ok()
            && start == NOTICE.as_bytes()
    }

    pub(super) fn has_seed(&self) -> io::Result<bool> {
        Ok(host::disk().exists(&self.seed)? && !self.has_notice())
    }

    /// Returns a hash of the seed's files, or `None` if there is no seed. This blocks.
    pub(super) fn seed_fingerprint(&self) -> io::Result<Option<u64>> {
        if !self.has_seed()? {
            return Ok(None);
        }

        let hashed = Wal::files(&self.seed)
            .and_then(|files| files.iter().try_fold(0, |hash, file| hash_file(file, hash)));
        match hashed {
            // A replica with the same data directory has just imported the seed.
            Err(_) if self.has_notice() => Ok(None),
            hashed => hashed.map(Some),
        }
    }

    /// Replaces the seed, if there is one, with the notice.
    pub(super) fn retire_seed(&self) -> Result<()> {
        if self.has_seed()? {
            Wal::replace_with_notice(&self.seed, NOTICE)
                .map_err(|error| Error::of_log(error, &self.seed))?;
        }
        Ok(())
    }
}

fn hash_file(path: &Path, mut hash: u64) -> io::Result<u64> {
    let mut file = host::disk().open(path, Access::Read)?;
    let mut chunk = Vec::new();
    while file.by_ref().take(1 << 20).read_to_end(&mut chunk)? > 0 {
        hash = xxh3_64_with_seed(&chunk, hash);
        chunk.clear();
    }
    Ok(hash)
}
