//! The coordinator of a backup: it finds the nodes, takes a cut, and copies the cut's files into a directory.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use futures_util::future::try_join_all;
use serde::de::DeserializeOwned;

use super::manifest::{self, FileWriter, Manifest, StoredFile, StoredNode};
use super::protocol::{
    CHANNEL, Cut, Description, Failure, FileEntry, MAX_HOLD, PROOF_NEEDED, Request, Response,
};
use super::window::Window;
use super::{Backup, Layout, challenge, names_in, of_file, run_apart};
use crate::base::encoding::encode;
use crate::deploy::error::{Error, Result};
use crate::host::{self, Access, Address, Boxed, Warnings};
use crate::resource::{Control, MailboxConfig};

/// The time limit of the first holds, which is all that a coordinator's death then adds to a call.
const FIRST_HOLD: Duration = Duration::from_millis(80);

/// The number of failed cuts after which the limit doubles, for a cluster with slow disks or long round trips.
const CUTS_PER_LIMIT: u32 = 3;

/// The pause between two attempts, in which the nodes catch up.
const RETRY_DELAY: std::ops::Range<Duration> =
    Duration::from_millis(200)..Duration::from_millis(400);

/// The name of the file that keeps two backups from using one directory.
const LOCK: &str = "lock";

/// Writes a backup to `directory`. The future is boxed so that it is compiled here, and not in each model's crate.
pub(super) fn back_up(layout: Result<Layout>, directory: PathBuf) -> Boxed<Result<Backup>> {
    Box::pin(async move {
        let layout = layout?;
        let subject = format!("cannot back up to {}", directory.display());

        let reserved = directory.clone();
        let reservation = run_apart(async move {
            let directories = NewDirectories::missing_for(&reserved);
            let lock = reserve(&reserved).inspect_err(|_| directories.remove_if_empty())?;
            Ok((lock, directories))
        });
        let (lock, directories) = reservation.await.map_err(|error| error.about(&subject))?;

        let mut created = Vec::new();
        let written = write(&layout, &directory, &mut created).await;
        if written.is_ok() {
            created.clear();
        }

        // A file that cannot be removed only wastes space, because the manifest is the first to go.
        created.reverse();
        created.push(directory.join(LOCK));
        let removal = run_apart(async move {
            // Freeing a large file at once would stall the logs that share the disk.
            let disk = host::disk();
            for path in created {
                let _ = disk.free_after(&path, &|| disk.remove(&path));
            }
            drop(lock);
            directories.remove_if_empty();
            Ok(())
        });
        let _ = removal.await;

        let manifest = written.map_err(|error| error.about(subject))?;
        Ok(Backup {
            directory,
            manifest,
        })
    })
}

/// The directories that a backup creates, the innermost first.
struct NewDirectories(Vec<PathBuf>);

impl NewDirectories {
    /// Lists `directory` and its ancestors, as far as they do not exist. The list is empty on a custom host, because
    /// [`Disk`](host::Disk) cannot remove a directory.
    fn missing_for(directory: &Path) -> Self {
        // `new/../old` does not exist before `new` does, although `old` may.
        if directory.components().any(|it| it == Component::ParentDir) {
            return Self(Vec::new());
        }

        let is_missing = |path: &&Path| host::is_os() && matches!(path.try_exists(), Ok(false));
        let missing = directory.ancestors().take_while(is_missing);
        Self(missing.map(Path::to_owned).collect())
    }

    /// Removes the directories, unless they hold the files of this backup or of another program.
    fn remove_if_empty(&self) {
        for directory in &self.0 {
            let _ = std::fs::remove_dir(directory);
        }
    }
}

/// Creates and locks `directory`. Fails if it has files, which may be an earlier backup.
fn reserve(directory: &Path) -> Result<Box<dyn Send>> {
    let check_empty = || match names_in(directory)?.iter().find(|name| *name != LOCK) {
        Some(name) => Err(Error::new(format!(
            "it already has the file `{name}`: choose a new directory"
        ))),
        None => Ok(()),
    };

    check_empty()?;
    let disk = host::disk();
    disk.create_directory(directory)?;
    let lock = disk.lock(&directory.join(LOCK))?;

    // Another backup may have finished before the lock was taken.
    check_empty().map(|()| lock)
}

/// Takes a cut, and stores it in `directory`. Adds each path to `created` before it creates the file.
async fn write(layout: &Layout, directory: &Path, created: &mut Vec<PathBuf>) -> Result<Manifest> {
    let id = host::unique()?;
    let mut parts = take_cut(layout).await?;
    parts.retain(|(node, cut)| node.description.member_ids.is_none() || !cut.files.is_empty());

    // The files are created first, so that no thread of a cancelled copy creates one after they were removed.
    for (node, cut) in &parts {
        let name = &node.description.name;
        manifest::check_names(name, &cut.files)?;
        created.extend((0..cut.files.len()).map(|index| manifest::path(directory, name, index)));
    }
    let paths = created.clone();
    let create = |path: &PathBuf| {
        let file = host::disk().open(path, Access::Create);
        file.map(drop).map_err(of_file(path))
    };
    run_apart(async move { paths.iter().try_for_each(create) }).await?;

    let heartbeat = layout.cluster.settings.mailboxes.heartbeat;
    let copies = parts
        .into_iter()
        .map(|(node, cut)| node.copy(cut.files, directory, heartbeat));
    let manifest = Manifest {
        id,
        model: layout.model.to_owned(),
        nodes: try_join_all(copies).await?,
    };

    // A node reads its log only now and then, so the backup may be the first to meet damage in it.
    created.extend(manifest::own_paths(directory));
    let directory = directory.to_owned();
    run_apart(async move {
        manifest.verify(&directory).map_err(|error| {
            Error::new(format!(
                "{error}; a running node rewrites a damaged log from memory, so do not kill it, and repeat the backup \
                 once `--status` finds no fault"
            ))
        })?;
        manifest.write(&directory)?;
        Ok(manifest)
    })
    .await
}

/// Repeats the attempt to take a cut until it succeeds, fails for good, or has taken the time `peer_wait`.
async fn take_cut(layout: &Layout) -> Result<Vec<(Connection, Cut)>> {
    let start = host::now();
    let warnings = Warnings::default();
    let mut limit = FIRST_HOLD;
    let mut cut_count = 0;
    loop {
        let attempt = async {
            let nodes = connect_all(layout).await?;
            cut_count += 1;
            if cut_count > CUTS_PER_LIMIT {
                cut_count = 1;
                limit = MAX_HOLD.min(2 * limit);
            }
            hold_all(nodes, limit).await
        };
        let failure = match attempt.await {
            Ok(parts) => return Ok(parts),
            Err(failure) => failure,
        };
        if failure.is_final || host::now() - start >= layout.cluster.settings.peer_wait {
            return Err(Error::new(failure.reason));
        }

        warnings.local(&format!("the backup is waiting: {}", failure.reason));
        host::sleep(host::between(&RETRY_DELAY)).await;
    }
}

/// Connects to the fixed nodes, and to the member nodes that are registered with any of them.
async fn connect_all(layout: &Layout) -> Response<Vec<Connection>> {
    let config = &layout.cluster.settings.mailboxes;
    let fixed = layout.fixed_nodes.iter().map(|node| {
        let subject = format!("the node `{}` at {}", node.name, node.address);
        Connection::open(subject, &node.address, config)
    });
    let mut nodes = try_join_all(fixed).await?;
    check_fixed_nodes(layout, &nodes)?;

    let rosters = nodes.iter().flat_map(|node| &node.description.members);
    let addresses: BTreeSet<_> = rosters.cloned().collect();
    let members = addresses
        .iter()
        .map(|address| Connection::open(format!("the member at {address}"), address, config));
    nodes.extend(try_join_all(members).await?);

    // A roster may still have the address of a member that has left, and another node may have taken its port.
    let mut names = BTreeSet::new();
    for (position, node) in nodes.iter().enumerate() {
        let found = &node.description;
        let is_member = found.model == layout.model && found.member_ids.is_some();
        let is_expected = position < layout.fixed_nodes.len() || is_member;
        if !names.insert(&found.name) || !is_expected {
            let reason = format!("{} is not the member that has registered", node.subject);
            return Err(Failure::temporary(reason));
        }
    }
    Ok(nodes)
}

/// Fails unless `nodes` are the fixed nodes of `layout`, and form one whole cluster.
fn check_fixed_nodes(layout: &Layout, nodes: &[Connection]) -> Response<()> {
    let refuse = |node: &Connection, problem: String| {
        let subject = &node.subject;
        Err(Failure::permanent(format!(
            "{subject} {problem}: use the cluster file with which the nodes run"
        )))
    };

    for (node, expected) in nodes.iter().zip(&layout.fixed_nodes) {
        let Description { model, name, .. } = &node.description;
        if model != layout.model || *name != expected.name || node.description.member_ids.is_some()
        {
            return refuse(node, format!("is `{name}` of the model `{model}`"));
        }
    }

    let mut hosts = BTreeMap::new();
    for Connection { description, .. } in nodes {
        hosts.extend(
            description
                .processes
                .iter()
                .map(|process| (process, description)),
        );
    }

    for node in nodes {
        for (process, address) in &node.description.peers {
            let unlisted = || {
                let problem = format!("has the peer `{process}` at {address}, which is not listed");
                refuse(node, problem)
            };
            let Some(host) = hosts.get(process) else {
                return unlisted();
            };
            let Some(log) = host.logs.get(&host.name) else {
                continue;
            };

            // Two files may spell an address differently, but only the run tells a node from its copy.
            let known = node.description.logs.get(&host.name);
            if host.address != *address && known != Some(log) {
                return unlisted();
            }

            // A restore gives all nodes one new identity, which would hide that their states do not belong together.
            if known.is_some_and(|known| known.0 != log.0) {
                let name = &host.name;
                return refuse(node, format!("knows `{name}` with another cluster's log"));
            }
        }
    }
    Ok(())
}

/// Holds the flushes of all `nodes` at once, each for at most `limit`. A failure closes the connections, which ends the
/// holds.
async fn hold_all(mut nodes: Vec<Connection>, limit: Duration) -> Response<Vec<(Connection, Cut)>> {
    // Every hold has begun before the first release is sent. A node that confirms its release has held until then.
    let hold = Request::Hold(limit);
    try_join_all(nodes.iter_mut().map(|node| node.call::<()>(&hold))).await?;
    let release = Request::Release;
    let cuts = try_join_all(nodes.iter_mut().map(|node| node.call::<Cut>(&release))).await?;

    let held: BTreeSet<_> = nodes.iter().map(|node| &node.description.address).collect();
    let mut members = cuts.iter().flat_map(|cut| &cut.members);
    if let Some(address) = members.find(|address| !held.contains(address)) {
        let reason = format!("the member at {address} has just joined");
        return Err(Failure::temporary(reason));
    }
    Ok(nodes.into_iter().zip(cuts).collect())
}

/// The connection to one node.
struct Connection {
    /// The node's name in messages.
    subject: String,
    description: Description,
    control: Control,
}

impl Connection {
    async fn open(subject: String, address: &Address, config: &MailboxConfig) -> Response<Self> {
        let connected = Control::connect(&address.channel(CHANNEL), config).await;
        let mut control = connected.map_err(|error| {
            // A refused handshake names its own remedy.
            let advice = if Control::is_closed_by_peer(&error)
                || error.get_ref().is_none()
                || error.kind() == io::ErrorKind::TimedOut
            {
                "; every node must be running"
            } else {
                ""
            };
            Failure::temporary(format!("{subject} does not answer: {error}{advice}"))
        })?;

        let description = match call(&mut control, &subject, &Request::Describe).await {
            Err(failure) if failure.reason.ends_with(PROOF_NEEDED) => {
                prove_access(&mut control, &subject, address.port()).await?
            }
            described => described?,
        };
        Ok(Self {
            description,
            subject,
            control,
        })
    }

    async fn call<T: DeserializeOwned>(&mut self, request: &Request) -> Response<T> {
        call(&mut self.control, &self.subject, request).await
    }

    /// Copies the node's `files` to the empty files that `directory` has for them.
    async fn copy(
        mut self,
        files: Vec<FileEntry>,
        directory: &Path,
        heartbeat: Duration,
    ) -> Result<StoredNode> {
        let mut window = Window::new(&files, heartbeat);
        let mut stored = Vec::new();
        for (index, entry) in files.into_iter().enumerate() {
            let path = manifest::path(directory, &self.description.name, index);
            let copied = self.copy_file(entry.length, path, &mut window).await;
            let checksum = copied.map_err(|failure| Error::new(failure.reason))?;
            stored.push(StoredFile { entry, checksum });
        }

        Ok(StoredNode {
            name: self.description.name,
            member_ids: self.description.member_ids,
            files: stored,
        })
    }

    /// Copies the next file of `window`, which has `length` bytes, to `path`. Returns its checksum.
    async fn copy_file(
        &mut self,
        length: u64,
        path: PathBuf,
        window: &mut Window,
    ) -> Response<u128> {
        let mut writer = run_apart(async move { FileWriter::open(path, Access::Write) }).await?;
        while writer.length() < length {
            // A node that is writing does not read, so the requests are only queued, and sent while the answer is awaited.
            while let Some(index) = window.next_request(host::now()) {
                self.control.queue(&[&encode(&Request::Read(index))])?;
            }

            receive::<()>(&mut self.control, &self.subject).await?;
            let chunk = loop {
                let frame = self.control.exchange().await;
                if let Some(chunk) = frame.map_err(|error| lost(&self.subject, &error))? {
                    break chunk;
                }
            };
            window.record_arrival(host::now());
            writer = run_apart(async move { writer.write(&chunk).map(|()| writer) }).await?;
        }
        Ok(run_apart(async move { writer.finish() }).await?)
    }
}

/// Proves to the node `subject` at `port` that the caller can read its data directory, and returns its description.
async fn prove_access(control: &mut Control, subject: &str, port: u16) -> Response<Description> {
    let path: PathBuf = call(control, subject, &Request::Challenge).await?;
    let proof = run_apart(async move { challenge::answer(&path, port).map_err(of_file(&path)) });
    let proof = proof.await.map_err(|error| {
        Failure::permanent(format!(
            "{subject} has neither a secret nor TLS, so only a caller that can read its data directory gets its data \
             ({error}): run the command as the node's user, or set `secret_file` in `[mailboxes]`"
        ))
    })?;
    call(control, subject, &Request::Proof(proof)).await
}

/// Sends `request` to the node `subject`, and returns its answer.
async fn call<T: DeserializeOwned>(
    control: &mut Control,
    subject: &str,
    request: &Request,
) -> Response<T> {
    let sent = control.send(request).await;
    sent.map_err(|error| lost(subject, &error))?;
    receive(control, subject).await
}

/// Returns the next answer of the node `subject`.
async fn receive<T: DeserializeOwned>(control: &mut Control, subject: &str) -> Response<T> {
    let received = control.receive::<Response<T>>().await;
    let response = received.map_err(|error| lost(subject, &error))?;

    response.map_err(|failure| Failure {
        reason: format!("{subject} reports that {}", failure.reason),
        ..failure
    })
}

fn lost(subject: &str, error: &io::Error) -> Failure {
    Failure::temporary(format!("the connection to {subject} is lost: {error}"))
}
