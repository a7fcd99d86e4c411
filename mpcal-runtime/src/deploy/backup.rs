//! Backups of a running cluster, and their restoration.
//!
//! A backup is a *consistent cut*: the state that the disks would have if all nodes lost power at one instant. No output
//! leaves a node before its records are on disk, so it suffices that no log is written at that instant. The
//! *coordinator*, which is the caller, asks every node to hold its flushes and to open its files. Once all have done so,
//! it releases them. If no hold had expired by then, the holds have overlapped, and the coordinator copies the files.
//!
//! | module | job |
//! | --- | --- |
//! | `protocol` | the messages |
//! | `source` | a node's side: its holds and its files |
//! | `challenge` | the proof that a caller without credentials may read the node's files |
//! | `coordinator` | the search for the nodes, the cut and the copying |
//! | `window` | the number of chunks that the coordinator requests ahead |
//! | `manifest` | the stored description of a backup, and the verification of its files |
//! | `restore` | the creation of a node's files from a backup |

mod challenge;
mod coordinator;
mod manifest;
mod protocol;
mod restore;
mod source;
mod window;

use std::collections::BTreeSet;
use std::fmt;
use std::future::Future;
use std::io;
use std::path::{Path, PathBuf};

use tokio::sync::oneshot;

use self::manifest::Manifest;
pub(super) use self::restore::{check_restore_finished, take_restored_marker};
pub(super) use self::source::{LibraryFiles, serve};
use super::Deployment;
use super::cluster::{AnyCluster, Cluster, NodeSpec};
use super::definition::Definition;
use super::error::{Error, Result, list};
use super::wiring::Wiring;
use crate::host::{self, Boxed};

/// The number of bytes in one read, write or message. It is part of the protocol, because the coordinator computes the
/// number of its requests from it.
const CHUNK_BYTES: usize = 64 << 10;

/// A verified backup of a cluster, which [`Deployment::backup`] has written. Its `Display` output is a summary.
///
/// ```ignore
/// deployment.backup(&cluster, "monday").await?;
///
/// let backup = Backup::open("monday").await?;
/// deployment.restore(&backup, &new_cluster, backup.nodes()).await?;
/// ```
#[derive(Clone, Debug)]
pub struct Backup {
    directory: PathBuf,
    manifest: Manifest,
}

impl Backup {
    /// Opens the backup in `directory`, and verifies all of its files without changing any.
    ///
    /// # Errors
    /// Fails if the backup is incomplete or damaged, or has a file of another backup.
    pub fn open(directory: impl AsRef<Path>) -> impl Future<Output = Result<Self>> + Send {
        Self::verify(directory.as_ref().to_owned())
    }

    fn verify(directory: PathBuf) -> Boxed<Result<Self>> {
        Box::pin(run_apart(async move {
            let verified = Manifest::read(&directory)
                .and_then(|manifest| manifest.verify(&directory).map(|()| manifest));
            let subject = format!("the backup {} cannot be used", directory.display());
            let manifest = verified.map_err(|error| error.about(subject))?;
            Ok(Self {
                directory,
                manifest,
            })
        }))
    }

    /// Returns the names of the nodes: all fixed nodes, and the members of open sets that have durable state.
    pub fn nodes(&self) -> impl Iterator<Item = &str> {
        self.manifest.nodes.iter().map(|node| node.name.as_str())
    }
}

impl fmt::Display for Backup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Manifest {
            id, model, nodes, ..
        } = &self.manifest;
        let files = nodes.iter().flat_map(|node| &node.files);
        let byte_count: u64 = files.map(|file| file.entry.length).sum();

        let nodes = list(self.nodes());
        write!(
            f,
            "backup {id:016x} of `{model}`, with {byte_count} bytes from {nodes}"
        )
    }
}

impl<M: Wiring> Deployment<M> {
    /// Writes a backup of the running `cluster` to `directory`, which must be empty or absent.
    ///
    /// The backup has the state that the nodes would recover after they all crashed at one instant during this call. The
    /// caller need not be a node, but needs the cluster's secret or a certificate. If the cluster has neither, its nodes
    /// must listen on loopback, and the caller must be able to read their data directories.
    ///
    /// # Errors
    /// Fails if a node refuses, if the nodes do not all answer within [`peer_wait`](super::Settings::peer_wait), or if
    /// a file cannot be copied. The call then removes the files and directories that it has created.
    ///
    /// # Cancel safety
    /// Dropping the future does not affect the cluster. It may leave files, which [`Backup::open`] refuses.
    pub fn backup<P: AsRef<Path>>(
        &self,
        cluster: &Cluster<M::Constants>,
        directory: P,
    ) -> impl Future<Output = Result<Backup>> + Send + use<M, P> {
        self.definition
            .backup(cluster.erased(), directory.as_ref().to_owned())
    }

    /// Creates the files of the given `nodes` from `backup`, in the data directories that `cluster` gives them.
    ///
    /// Restore every node of the backup, in one call or each on its own machine, and then start them as usual. They may
    /// have other addresses than before. They form a new cluster, which refuses the nodes of the old one.
    ///
    /// # Errors
    /// Fails if the backup is of another model or of other fixed nodes, if one of the `nodes` already has files, or if a
    /// file cannot be copied. After that last failure, each of the `nodes` that is not yet restored refuses to start.
    pub fn restore<'n, N: IntoIterator<Item = &'n str>>(
        &self,
        backup: &Backup,
        cluster: &Cluster<M::Constants>,
        nodes: N,
    ) -> impl Future<Output = Result<()>> + Send + use<M, N> {
        let nodes = nodes.into_iter().map(str::to_owned).collect();
        self.definition
            .restore(backup.clone(), cluster.erased(), nodes)
    }
}

impl Definition {
    pub(super) fn backup(&self, cluster: AnyCluster, directory: PathBuf) -> Boxed<Result<Backup>> {
        coordinator::back_up(Layout::new(self, cluster), directory)
    }

    pub(super) fn restore(
        &self,
        backup: Backup,
        cluster: AnyCluster,
        nodes: BTreeSet<String>,
    ) -> Boxed<Result<()>> {
        restore::restore(backup, Layout::new(self, cluster), nodes)
    }
}

/// The caller's description of a cluster, without the model's types.
struct Layout {
    model: &'static str,
    cluster: AnyCluster,
    fixed_nodes: Vec<NodeSpec>,
    has_open_set: bool,
}

impl Layout {
    fn new(definition: &Definition, cluster: AnyCluster) -> Result<Self> {
        let (plan, _) = definition.survey(&cluster.constants, &cluster.settings.initial)?;
        let placement = plan.place(&cluster.nodes, &cluster.settings)?;
        Ok(Self {
            model: definition.model.name,
            fixed_nodes: plan.fixed_nodes(&cluster.nodes, &placement),
            has_open_set: !plan.open_sets.is_empty(),
            cluster,
        })
    }
}

/// Runs `work`, which may block on the disk, outside the runtime's threads.
async fn run_apart<T: Send + 'static>(
    work: impl Future<Output = Result<T>> + Send + 'static,
) -> Result<T> {
    let (sender, receiver) = oneshot::channel();
    host::run_apart("backup", async move { _ = sender.send(work.await) })?;

    let outcome = receiver.await;
    outcome.unwrap_or_else(|_| Err(Error::new("a thread of the backup has panicked")))
}

/// Returns a function that converts an error of the file `path`.
fn of_file(path: &Path) -> impl Fn(io::Error) -> Error + '_ {
    move |error| Error::from(error).about(path.display())
}

/// Returns the names in `directory`, which has none if it does not exist.
fn names_in(directory: &Path) -> Result<Vec<String>> {
    let names = match host::disk().names(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        listed => listed.map_err(of_file(directory))?,
    };

    let mut names = Vec::from_iter(names.iter().map(|name| name.display().to_string()));
    names.sort();
    Ok(names)
}
