//! The creation of a node's files from a backup.
//!
//! The file `NODE.wal.restoring` exists from before the first file of any node is copied until the log has its new
//! identity, and keeps the node from starting. For a fixed node of a model with an open set, it then becomes
//! `NODE.wal.restored`, which lasts until the node's first start.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::manifest::{self, FileWriter, StoredFile, StoredNode};
use super::{Backup, Layout, names_in, of_file, run_apart};
use crate::deploy::error::{Error, Result, list};
use crate::deploy::node::NodeCore;
use crate::deploy::{identity, membership};
use crate::host::{self, Access, Boxed};
use crate::wal::Wal;

const RESTORING: &str = "wal.restoring";
const RESTORED: &str = "wal.restored";

/// Fails if the node's files come from a restore that has not finished.
pub(in crate::deploy) fn check_restore_finished(core: &NodeCore) -> Result<()> {
    // A node without durable state may have no access to the data directory.
    let marker = core.log_path().with_extension(RESTORING);
    if !host::disk().exists(&marker).unwrap_or(false) {
        return Ok(());
    }

    Err(Error::new(format!(
        "the restore of `{}` has not finished, because {} exists: restore the node again, into an empty directory",
        core.spec().name,
        marker.display()
    )))
}

/// Returns `true` if this is the first start of a restored node that admits members.
pub(in crate::deploy) fn take_restored_marker(core: &NodeCore) -> Result<bool> {
    let disk = host::disk();
    let marker = core.log_path().with_extension(RESTORED);
    if !disk.exists(&marker).unwrap_or(false) {
        return Ok(false);
    }

    disk.remove(&marker).map_err(of_file(&marker))?;
    disk.sync_directory(parent(&marker))?;
    Ok(true)
}

/// Restores the nodes `names`. The future is boxed so that it is compiled here, and not in each model's crate.
pub(super) fn restore(
    backup: Backup,
    layout: Result<Layout>,
    names: BTreeSet<String>,
) -> Boxed<Result<()>> {
    Box::pin(run_apart(async move {
        let layout = layout?;
        let subject = format!("cannot restore {}", backup.directory.display());

        let restored = restore_all(&backup, &layout, &names).await;
        restored.map_err(|error| error.about(subject))
    }))
}

async fn restore_all(backup: &Backup, layout: &Layout, names: &BTreeSet<String>) -> Result<()> {
    // A refusal writes nothing. A directory that cannot be listed is a failure, which `mark` meets again.
    let mut targets = targets(backup, layout, names)?;
    for target in &targets {
        if let Ok(Some(path)) = target.existing_file() {
            return Err(target.occupied(&path));
        }
    }
    targets.retain(|target| !target.node.files.is_empty() || target.admits_members);

    // A node with neither files nor a marker would start empty, so a failure must not keep the others from getting one.
    let marked = Vec::from_iter(targets.iter().map(Target::mark));
    for outcome in marked {
        outcome.map_err(|error| unfinished(&error, &targets))?;
    }

    for (index, target) in targets.iter().enumerate() {
        let restored = target.restore(backup, layout).await;
        restored.map_err(|error| unfinished(&error, &targets[index..]))?;
    }
    Ok(())
}

/// Adds to `error` that the nodes of `targets` have yet to be restored.
fn unfinished(error: &Error, targets: &[Target<'_>]) -> Error {
    let names = list(targets.iter().map(|target| &target.node.name));
    Error::new(format!(
        "{error}; remove the cause, and restore {names} again before you start any node"
    ))
}

/// Checks that `backup` fits `layout`, and returns the place of each of the nodes `names`.
fn targets<'b>(
    backup: &'b Backup,
    layout: &Layout,
    names: &BTreeSet<String>,
) -> Result<Vec<Target<'b>>> {
    let manifest = &backup.manifest;
    if manifest.model != layout.model {
        return Err(Error::new(format!(
            "it is a backup of the model `{}`, not of `{}`",
            manifest.model, layout.model
        )));
    }

    let fixed = manifest.nodes.iter().filter(|node| node.is_fixed());
    let stored: BTreeSet<_> = fixed.map(|node| &node.name).collect();
    let listed: BTreeSet<_> = layout.fixed_nodes.iter().map(|node| &node.name).collect();
    if stored != listed {
        return Err(Error::new(format!(
            "its fixed nodes are {}, but the cluster's are {}: list the same names",
            list(stored),
            list(listed)
        )));
    }

    let target = |name: &String| {
        // A replicated node is restored on one replica, which founds the new group from that log.
        let seat = layout.cluster.seat(name).ok();
        let spec = match seat {
            Some(seat) => Some(layout.cluster.nodes[seat.node].as_seen_by(seat.replica)),
            None => layout
                .cluster
                .nodes
                .iter()
                .find(|node| node.name == *name)
                .map(|node| node.as_seen_by(Some(0))),
        };
        let name = spec.as_ref().map_or(name, |spec| &spec.name);

        let node = manifest.nodes.iter().find(|node| node.name == *name);
        let node = node.ok_or_else(|| {
            let nodes = list(backup.nodes());
            Error::new(format!("it has no node `{name}`; its nodes are {nodes}"))
        })?;

        let data = spec.as_ref().and_then(|spec| spec.data.as_ref());
        let data = data.unwrap_or(&layout.cluster.settings.data).clone();
        Ok(Target {
            node,
            data,
            admits_members: layout.has_open_set && node.is_fixed(),
        })
    };
    names.iter().map(target).collect()
}

impl StoredNode {
    fn is_fixed(&self) -> bool {
        self.member_ids.is_none()
    }

    fn log_name(&self) -> String {
        format!("{}.wal", self.name)
    }

    fn has_log(&self) -> bool {
        let log = [self.log_name()];
        self.files.iter().any(|file| file.entry.path == log)
    }
}

/// A node of a backup, and the data directory into which it is restored.
struct Target<'b> {
    node: &'b StoredNode,
    data: PathBuf,
    admits_members: bool,
}

impl Target<'_> {
    fn log_path(&self) -> PathBuf {
        self.data.join(self.node.log_name())
    }

    fn marker_path(&self) -> PathBuf {
        self.log_path().with_extension(RESTORING)
    }

    fn path(&self, file: &StoredFile) -> PathBuf {
        self.data.join(PathBuf::from_iter(&file.entry.path))
    }

    /// Returns the directories of the node's library resources, and those of their snapshots.
    fn subdirectories(&self) -> BTreeSet<PathBuf> {
        let files = self.node.files.iter();
        let nested = files.filter(|file| file.entry.path.len() > 1);
        nested
            .map(|file| parent(&self.path(file)).to_owned())
            .collect()
    }

    /// Returns a file of the node, other than the marker of an earlier attempt. Other nodes may share its data directory.
    fn existing_file(&self) -> Result<Option<PathBuf>> {
        let log = self.log_path();
        let log_name = self.node.log_name();
        let prefix = format!("{log_name}.");
        let mut names = names_in(parent(&log))?;
        names.retain(|name| {
            let is_listed = |file: &StoredFile| file.entry.path == [name.as_str()];
            *name == log_name || name.starts_with(&prefix) || self.node.files.iter().any(is_listed)
        });

        let mut existing = Vec::from_iter(names.iter().map(|name| self.data.join(name)));
        existing.retain(|path| *path != self.marker_path());
        existing.extend(identity::replica_directories(&self.data, &self.node.name));
        for directory in self.subdirectories() {
            if !names_in(&directory)?.is_empty() {
                existing.push(directory);
            }
        }
        Ok(existing.into_iter().next())
    }

    fn occupied(&self, path: &Path) -> Error {
        Error::new(format!(
            "the node `{}` already has {}: choose another data directory, or move the node's files away",
            self.node.name,
            path.display()
        ))
    }

    /// Creates the marker that keeps the node from starting. Fails if the node has any file.
    fn mark(&self) -> Result<()> {
        if let Some(path) = self.existing_file()? {
            return Err(self.occupied(&path));
        }

        let disk = host::disk();
        let marker = self.marker_path();
        let data = parent(&marker);
        disk.create_directory(data).map_err(of_file(data))?;
        FileWriter::open(marker.clone(), Access::Create)?.finish()?;
        disk.sync_directory(data).map_err(of_file(data))?;
        disk.sync_ancestors(data).map_err(of_file(data))
    }

    /// Creates the files of a marked node, and then lets it start.
    async fn restore(&self, backup: &Backup, layout: &Layout) -> Result<()> {
        let disk = host::disk();
        let marker = self.marker_path();
        let data = parent(&marker);

        self.copy_files(&backup.directory)?;
        disk.sync_directory(data)?;
        if self.node.has_log() {
            self.renew_identities(backup, layout).await?;
        }

        if self.admits_members {
            disk.rename(&marker, &self.log_path().with_extension(RESTORED))?;
        } else {
            disk.remove(&marker)?;
        }
        Ok(disk.sync_directory(data)?)
    }

    fn copy_files(&self, backup: &Path) -> Result<()> {
        let disk = host::disk();
        let directories = self.subdirectories();
        for directory in &directories {
            disk.create_directory(directory)
                .map_err(of_file(directory))?;
        }

        // The backup may have changed since it was verified, so `read` checks each file again.
        for (index, file) in self.node.files.iter().enumerate() {
            let source = manifest::path(backup, &self.node.name, index);
            let mut writer = FileWriter::open(self.path(file), Access::Create)?;
            file.read(&source, &mut |bytes| writer.write(bytes))?;
            writer.finish()?;
        }

        for directory in &directories {
            disk.sync_directory(directory)?;
            disk.sync_ancestors(directory)?;
        }
        Ok(())
    }

    /// Replaces the identities in the node's log. They depend only on the backup, so nodes can be restored separately.
    async fn renew_identities(&self, backup: &Backup, layout: &Layout) -> Result<()> {
        let manifest = &backup.manifest;
        let path = self.log_path();
        let opened = Wal::open(&path, &layout.cluster.settings.log);
        let wal = opened.map_err(of_file(&path))?;

        let renewed = match &self.node.member_ids {
            Some(ids) => membership::renew_disks(&wal, ids.iter(), manifest.id),
            None => {
                let fixed = manifest.nodes.iter().filter(|node| node.is_fixed());
                let with_logs = fixed.filter(|node| node.has_log());
                let names = Vec::from_iter(with_logs.map(|node| node.name.clone()));
                let members = manifest.nodes.iter().flat_map(|node| &node.member_ids);

                identity::restore(&wal, manifest.id, &self.node.name, &names)
                    .and_then(|()| membership::renew_disks(&wal, members.flatten(), manifest.id))
            }
        };
        renewed.and(wal.close().await).map_err(of_file(&path))
    }
}

/// Returns the directory of the file `path`.
fn parent(path: &Path) -> &Path {
    let parent = path.parent().filter(|path| !path.as_os_str().is_empty());
    parent.unwrap_or(Path::new("."))
}
