//! A node's side of a backup: it holds its flushes for the coordinator, and then serves the files of the cut.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::Instrument;

use super::challenge::Challenge;
use super::protocol::{
    CHANNEL, Cut, Description, Failure, FileEntry, MAX_HOLD, PROOF_NEEDED, Request, Response,
};
use super::{CHUNK_BYTES, names_in, of_file, run_apart};
use crate::deploy::error::{Error, Result};
use crate::deploy::node::{NodeCore, addresses};
use crate::deploy::{identity, membership};
use crate::host::{self, Access, Address};
use crate::resource::{Control, is_loopback};
use crate::wal::{CutFile, LogEnd, Wal, WeakWal};

/// The directories that a node has given to library resources, in all of its models and shards.
#[derive(Clone, Default)]
pub(in crate::deploy) struct LibraryFiles(Arc<Mutex<BTreeMap<PathBuf, Contents>>>);

/// The contents of a library resource's directory.
#[derive(Clone)]
enum Contents {
    /// Files that cannot be copied while the resource runs.
    Unknown,
    /// A log that the resource has yet to open.
    Starting,
    /// A log, and the directory of the snapshots that it refers to.
    Log(WeakWal, PathBuf),
}

impl LibraryFiles {
    pub(in crate::deploy) fn of(core: &NodeCore) -> Self {
        let shared = core
            .root()
            .shared("the files of libraries", || Ok::<_, Error>(Self::default()));
        shared.expect("no other value has this name")
    }

    /// Notes that a resource may store files in `directory`.
    pub(in crate::deploy) fn note(&self, directory: PathBuf) {
        self.0.lock().entry(directory).or_insert(Contents::Unknown);
    }

    /// Makes backups wait for the log in `directory`, which the caller later passes to the returned function.
    pub(in crate::deploy) fn expect_log(
        self,
        directory: PathBuf,
        snapshots: PathBuf,
    ) -> Box<dyn Fn(&Wal) + Send + Sync> {
        self.0.lock().insert(directory.clone(), Contents::Starting);
        Box::new(move |wal| {
            let contents = Contents::Log(wal.downgrade(), snapshots.clone());
            self.0.lock().insert(directory.clone(), contents);
        })
    }
}

/// The state that a node's backup connections share.
struct Source {
    core: Weak<NodeCore>,
    libraries: LibraryFiles,
    is_member: bool,
    listening: SocketAddr,
    /// The current address of each process.
    addresses: Arc<Mutex<Vec<Option<Address>>>>,
    /// The time by which the members that ran before this node's start have registered again.
    ready_at: Instant,
}

/// Starts to serve backups. The node's resources must be open.
pub(in crate::deploy) fn serve(core: &Arc<NodeCore>) -> Result<()> {
    let config = core.cluster.settings.mailboxes.clone();
    let is_member = core
        .plan
        .member_nodes(&core.placement)
        .contains(&core.index);

    // The roster is not stored, so a backup just after a restart would silently lack the members.
    let has_run = || match core.opened_wal() {
        Some(wal) => wal.recovered() > 0,
        None => has_log_file(core),
    };
    let mut ready_at = host::now();
    if !is_member && !core.plan.open_sets.is_empty() && has_run() {
        ready_at = host::after(membership::reconnection_limit(&config));
    }

    let current = Arc::new(Mutex::new(addresses(&core.cluster.nodes, &core.placement)));
    let listener = core.listener(CHANNEL)?;
    let source = Arc::new(Source {
        core: Arc::downgrade(core),
        libraries: LibraryFiles::of(core),
        is_member,
        listening: listener.local_addr()?,
        addresses: current.clone(),
        ready_at,
    });
    let server = Control::serve(
        listener,
        core.known_nodes(),
        config,
        move |control, _, stage| {
            let source = source.clone();
            Box::pin(async move {
                let description = source.describe();
                if description.is_ok() {
                    stage.mark_complete();
                }
                source.answer(control, description).await
            })
        },
    );

    let update = move |addresses: &[Option<Address>]| *current.lock() = addresses.to_vec();
    let mut resources = core.resources.lock();
    resources.address_books.push(Box::new(update));
    resources
        .background
        .spawn(host::boxed_task(server.in_current_span()));
    Ok(())
}

/// Returns `true` if the node's log exists. A node without durable state may have no access to the data directory.
fn has_log_file(core: &NodeCore) -> bool {
    host::disk().exists(&core.log_path()).unwrap_or(false)
}

impl Source {
    fn core(&self) -> Response<Arc<NodeCore>> {
        let core = self.core.upgrade();
        core.ok_or_else(|| Failure::temporary("it has ended"))
    }

    /// Serves one connection until the coordinator closes it.
    async fn answer(
        &self,
        mut control: Control,
        description: Response<Description>,
    ) -> io::Result<()> {
        if let Err(failure) = self.follow_requests(&mut control, description).await {
            control.send(&Response::<()>::Err(failure)).await?;

            // Closing a socket with unread requests could discard the answer.
            loop {
                control.receive::<Request>().await?;
            }
        }
        Ok(())
    }

    async fn follow_requests(
        &self,
        control: &mut Control,
        description: Response<Description>,
    ) -> Response<()> {
        let Request::Describe = control.receive().await? else {
            return Err(out_of_order());
        };
        let description = description?;
        let is_authorized = self.authorize(control).await?;
        control.send(&Response::Ok(description)).await?;

        let Request::Hold(limit) = control.receive().await? else {
            return Err(out_of_order());
        };
        let limit = limit.min(MAX_HOLD);
        let held = host::timeout(limit, self.hold(control)).await;
        let files = held.map_err(|_| expired(limit))??;
        if !is_authorized && !files.is_empty() {
            return Err(Failure::temporary("it has just opened its log"));
        }

        let core = self.core()?;
        // A successor's writes during the hold would be missing from the cut.
        if let Some(wal) = core.fence()
            && !wal.confirm().await
        {
            return Err(Failure::temporary("another replica has taken over"));
        }

        let entries = files.iter().map(|file| entry(file, core.data()));
        let cut = Cut {
            files: entries.collect::<Response<_>>()?,
            members: self.members(&core),
        };
        drop(core);
        control.send(&Response::Ok(cut)).await?;

        let sent = send_files(control, files).await;

        // The coordinator may find damage in its copy, which only the node can repair. If a scrub cannot start, the next
        // periodic one finds the damage.
        for log in self.logs() {
            let _ = log.start_scrub();
        }
        sent
    }

    /// Returns the open logs of the node and of its library resources.
    fn logs(&self) -> Vec<WeakWal> {
        let mut logs = Vec::from_iter(self.main_log().ok().flatten());
        for contents in self.libraries.0.lock().values() {
            if let Contents::Log(wal, _) = contents {
                logs.push(wal.clone());
            }
        }
        logs
    }

    /// Makes a caller that needs no credentials prove that it can read the data directory. Returns `false`, without a
    /// challenge, if the node stores nothing, because it may then have no such directory.
    async fn authorize(&self, control: &mut Control) -> Response<bool> {
        let core = self.core()?;
        if core.cluster.settings.is_protected() || host::is_isolated() {
            return Ok(true);
        }
        if self.logs().is_empty() {
            return Ok(false);
        }
        let directory = core.data().to_owned();
        let port = core.spec().address.port();
        drop(core);

        let refusal = Response::<()>::Err(Failure::permanent(PROOF_NEEDED));
        control.send(&refusal).await?;
        let Request::Challenge = control.receive().await? else {
            return Err(out_of_order());
        };

        let create = async move { Challenge::create(&directory).map_err(of_file(&directory)) };
        let challenge = run_apart(create).await?;
        control.send(&Response::Ok(&challenge.path)).await?;

        match control.receive().await? {
            Request::Proof(proof) if challenge.accepts(port, &proof) => Ok(true),
            _ => Err(Failure::permanent(
                "the caller has not proved that it can read the data directory: use the cluster file with which the nodes run",
            )),
        }
    }

    fn describe(&self) -> Response<Description> {
        let core = self.core()?;
        let address = self.listening;
        if !core.cluster.settings.is_protected() && !is_loopback(address) {
            return Err(Failure::permanent(format!(
                "it listens on {address}, where anyone could read its data: set `secret_file` or `tls` in `[mailboxes]`"
            )));
        }
        if host::now() < self.ready_at {
            return Err(Failure::temporary(
                "it has just started, and its members may not have reconnected",
            ));
        }

        let plan = &core.plan;
        let local = (0..plan.processes.len()).filter(|process| core.is_local(*process));
        let processes = local
            .clone()
            .map(|process| plan.describe(process))
            .collect();
        let ids = local.map(|process| plan.processes[process].id.clone());

        // A member keeps the addresses with which it has joined, which may be outdated.
        let mut peers = Vec::new();
        for (process, address) in self.addresses.lock().iter().enumerate() {
            let is_listed = !self.is_member && !plan.is_member(process);
            if let Some(address) = address.as_ref().filter(|_| is_listed) {
                peers.push((plan.describe(process), address.clone()));
            }
        }

        Ok(Description {
            model: core.model.to_owned(),
            name: core.spec().name.clone(),
            address: core.spec().address.clone(),
            member_ids: self.is_member.then(|| ids.collect()),
            peers,
            processes,
            logs: identity::known_logs(&core),
            members: self.members(&core),
        })
    }

    fn members(&self, core: &NodeCore) -> Vec<Address> {
        let directory = core.resources.lock().directory.clone();
        let directory = directory.filter(|_| !self.is_member);
        directory.map_or_else(Vec::new, |directory| directory.addresses())
    }

    /// Holds the flushes of all logs until the coordinator releases them. Returns the files of the cut.
    async fn hold(&self, control: &mut Control) -> Response<Vec<CutFile>> {
        let main_log = self.main_log()?;
        let mut holds = Vec::from_iter(main_log.as_ref().map(WeakWal::hold).transpose()?);
        let mut snapshot_directories = Vec::new();
        let mut unknown_directories = Vec::new();
        let libraries = self.libraries.0.lock().clone();
        for (directory, contents) in libraries {
            match contents {
                Contents::Unknown => unknown_directories.push(directory),
                Contents::Starting => {
                    let reason = format!("it has not opened {} yet", directory.display());
                    return Err(Failure::temporary(reason));
                }
                Contents::Log(wal, snapshots) => {
                    holds.push(wal.hold()?);
                    snapshot_directories.push(snapshots);
                }
            }
        }

        let mut ends = Vec::new();
        for hold in &holds {
            ends.push(hold.end().await?);
        }
        let files = run_apart(async move {
            let checked = check_unused(&unknown_directories);
            Ok(checked.and_then(|()| open_files(&ends, &snapshot_directories)))
        });
        let files = files.await??;

        control.send(&Response::Ok(())).await?;
        let Request::Release = control.receive().await? else {
            return Err(out_of_order());
        };
        drop(holds);

        if main_log.is_none() && self.main_log()?.is_some() {
            return Err(Failure::temporary("it has just opened its log"));
        }
        Ok(files)
    }

    /// Returns the node's log, or `None` if the node has no durable state.
    fn main_log(&self) -> Response<Option<WeakWal>> {
        let core = self.core()?;
        if let Some(wal) = core.opened_wal() {
            return Ok(Some(wal.downgrade()));
        }
        if !has_log_file(&core) {
            return Ok(None);
        }

        Err(Failure::permanent(format!(
            "it has not opened {}: take the log from `NodeHandle::wal`, or move it away if it is obsolete",
            core.log_path().display()
        )))
    }
}

fn out_of_order() -> Failure {
    Failure::permanent("it has received an unexpected request: use the nodes' own program")
}

fn expired(limit: Duration) -> Failure {
    Failure::temporary(format!(
        "the nodes did not all finish their flushes within {limit:?}"
    ))
}

/// Fails if one of the `directories` has files, which the backup would silently lack.
fn check_unused(directories: &[PathBuf]) -> Response<()> {
    for directory in directories {
        if !names_in(directory)?.is_empty() {
            return Err(Failure::permanent(format!(
                "a library resource stores files in {}: stop all nodes, and copy their data directories",
                directory.display()
            )));
        }
    }
    Ok(())
}

/// Opens the files of the held logs, and the snapshots that those logs may refer to. This blocks.
fn open_files(ends: &[LogEnd], snapshot_directories: &[PathBuf]) -> Response<Vec<CutFile>> {
    let mut files = Vec::new();
    for end in ends {
        files.extend(end.open()?);
    }

    for directory in snapshot_directories {
        let mut names = names_in(directory)?;
        names.retain(|name| name.parse::<u64>().is_ok());

        for path in names.iter().map(|name| directory.join(name)) {
            // A snapshot is deleted only after the log on disk has stopped referring to it.
            let file = match host::disk().open(&path, Access::Read) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                opened => opened.map_err(of_file(&path))?,
            };
            files.push(CutFile {
                length: file.length()?,
                file,
                path,
                last_record: None,
            });
        }
    }
    Ok(files)
}

/// Describes `file` by its path within the directory `data`.
fn entry(file: &CutFile, data: &Path) -> Response<FileEntry> {
    let path = file.path.strip_prefix(data).map_err(|_| {
        let path = file.path.display();
        Failure::permanent(format!("{path} is outside its data directory"))
    })?;

    Ok(FileEntry {
        path: path.iter().map(|name| name.display().to_string()).collect(),
        length: file.length,
        last_record: file.last_record,
    })
}

/// Sends the chunks that the coordinator requests, until the connection breaks. Only one chunk is in memory at a time.
async fn send_files(control: &mut Control, files: Vec<CutFile>) -> Response<()> {
    let files = Arc::new(Mutex::new(files));
    while let Ok(request) = control.receive().await {
        let Request::Read(index) = request else {
            return Err(out_of_order());
        };

        let files = files.clone();
        let chunk = run_apart(async move {
            let mut files = files.lock();
            let file = files.get_mut(index);
            read_chunk(file.ok_or_else(|| Error::new("the cut has no such file"))?)
        });
        let chunk = chunk.await?;

        control.send(&Response::Ok(())).await?;
        control.queue(&[&chunk])?;
    }
    Ok(())
}

/// Reads the next chunk of `cut`, and subtracts it from the length.
fn read_chunk(cut: &mut CutFile) -> Result<Vec<u8>> {
    let length = cut.length.min(CHUNK_BYTES as u64);
    let mut chunk = vec![0; length as usize];
    let read = cut.file.read_exact(&mut chunk);
    read.map_err(of_file(&cut.path))?;

    cut.length -= length;
    Ok(chunk)
}
