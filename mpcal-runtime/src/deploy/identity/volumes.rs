//! The detection of a node that starts on another node's volume.
//!
//! Another node's log in the data directory proves nothing, because nodes may share a directory. Each node therefore lists
//! the peers that keep their logs elsewhere, in the file `NODE.wal.peers`. A node that finds itself in such a list, and finds
//! no log of its own, has the wrong directory. This needs no running peer.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use crate::deploy::error::{Error, Result};
use crate::host::{self, Access};

const SUFFIX: &str = ".wal.peers";

/// Fails if `directory`, in which `node` has no log, belongs to a peer that knows `node` with a log elsewhere.
pub(in crate::deploy) fn check_owner(directory: &Path, node: &str) -> Result<()> {
    let disk = host::disk();
    for file in disk.names(directory).unwrap_or_default() {
        let Some(owner) = file.to_str().and_then(|file| file.strip_suffix(SUFFIX)) else {
            continue;
        };

        if has_log(directory, owner) && read(&directory.join(&file)).contains(node) {
            return Err(Error::new(format!(
                "{} holds the log of `{owner}`, and `{node}` has its log elsewhere, as {owner}{SUFFIX} shows: the \
                 volumes may be swapped, so start `{node}` with `--data` and its own directory, or with an empty one if \
                 that is lost",
                directory.display()
            )));
        }
    }
    Ok(())
}

/// Records in the `directory` of `node` whether the running `peer`, which has a log, keeps it there too.
pub(super) fn record_peer(directory: &Path, node: &str, peer: &str) -> io::Result<()> {
    let path = list_path(directory, node);
    let mut elsewhere = read(&path);
    let has_changed = if has_log(directory, peer) {
        elsewhere.remove(peer)
    } else {
        elsewhere.insert(peer.to_owned())
    };
    if !has_changed {
        return Ok(());
    }

    // The next contact with each peer repairs a list that a power failure has lost, so there is no fsync.
    let disk = host::disk();
    let temporary = path.with_extension("peers-new");
    let lines: String = elsewhere.iter().flat_map(|name| [name, "\n"]).collect();
    disk.open(&temporary, Access::Create)?
        .write_all(lines.as_bytes())?;
    disk.rename(&temporary, &path)
}

fn list_path(directory: &Path, node: &str) -> PathBuf {
    directory.join(format!("{node}{SUFFIX}"))
}

pub(in crate::deploy) fn has_log(directory: &Path, node: &str) -> bool {
    let log = directory.join(format!("{node}.wal"));
    host::disk().exists(&log).unwrap_or(false)
}

/// Returns the directories in `directory` that belong to replicas of `node`. Their names are `NODE@ADDRESS`.
pub(in crate::deploy) fn replica_directories(directory: &Path, node: &str) -> Vec<PathBuf> {
    let prefix = format!("{node}@");
    let mut names = host::disk().names(directory).unwrap_or_default();
    names.retain(|name| name.as_encoded_bytes().starts_with(prefix.as_bytes()));
    names.sort();
    names.iter().map(|name| directory.join(name)).collect()
}

/// Fails if `node`, which is to run without replicas, has been replicated in `directory`. It would lose all its state.
pub(in crate::deploy) fn check_unreplicated(directory: &Path, node: &str) -> Result<()> {
    let mut replicas = replica_directories(directory, node).into_iter();
    let Some(replica) = replicas.find(|path| has_entered(path)) else {
        return Ok(());
    };
    Err(Error::new(format!(
        "the node `{node}` is replicated, as {} shows: list its `replicas` in the cluster file; to run it alone again, \
         back it up, and restore the backup into an empty directory",
        replica.display()
    )))
}

/// Returns the names in a list. A line without its end may be the start of a longer name, so it does not count.
fn read(path: &Path) -> BTreeSet<String> {
    let text = host::read_to_string(&*host::disk(), path).unwrap_or_default();
    let lines = text.split_inclusive('\n');
    lines
        .filter_map(|line| Some(line.strip_suffix('\n')?.to_owned()))
        .collect()
}

/// Returns `true` if `path` is the directory of a replica that has started Raft.
pub(in crate::deploy) fn has_entered(path: &Path) -> bool {
    let names = host::disk().names(&path.join("raft"));
    names.is_ok_and(|names| !names.is_empty())
}
