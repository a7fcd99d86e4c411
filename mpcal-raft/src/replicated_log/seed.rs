//! The offline step that gives the replacement of a lost replica its state.

use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};

use mpcal_runtime::host;
use mpcal_runtime::resource::Durable;
use mpcal_runtime::value::{Data, Value};
use mpcal_runtime::wal::{Wal, WalConfig};

use super::replacement::{ReplacementNotes, UNKNOWN_COUNT};
use crate::{Error, Result};

/// The first state of a [`ReplicatedLog`](super::ReplicatedLog) replica that replaces one which has lost its disk or
/// fallen too far behind.
///
/// The log discards entries that have been read, so the state that a model derives from them must come from another
/// replica, the *donor*. Stop the donor's node, [`write`](Self::write) the seed, and start both nodes. The replacement
/// reads on from the donor's position. The uncommitted appends of the lost replica are gone. The other replicas
/// must be a majority.
///
/// The model checker does not explore a replacement. You state which of the donor's values are the same on every
/// replica at one position of the log, and the others return to their initial values. A name has `_` for the
/// process's id: `state[_]` is a variable, `Server(_)` a durable archetype and `Server(_).busy` a durable local.
///
/// # Examples
///
/// ```no_run
/// # async fn replace() -> mpcal_raft::Result<()> {
/// mpcal_raft::LogSeed::from_donor("data/coordinator-1.wal", 1)
///     .log("log")
///     .copy("state[_]")
///     .reset("Coordinator(_).busy")
///     .write("new/coordinator-3.wal", 3)
///     .await
/// # }
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct LogSeed {
    donor_path: PathBuf,
    donor: Value,
    config: WalConfig,
    logs: Vec<String>,
    copied: Vec<String>,
    reset: Vec<String>,
}

impl LogSeed {
    /// Takes the state from the process `id`, whose node has its write-ahead log at `path`. Use the node's real files
    /// and not a copy, because they get a note that tells the donor to admit the replacement.
    pub fn from_donor(path: impl Into<PathBuf>, id: impl Data) -> Self {
        Self {
            donor_path: path.into(),
            donor: id.to_value(),
            config: WalConfig::default(),
            logs: Vec::new(),
            copied: Vec::new(),
            reset: Vec::new(),
        }
    }

    /// Opens both write-ahead logs with `config`. Call this if the deployment's `Settings::log` has a schema number.
    pub fn wal_config(mut self, config: WalConfig) -> Self {
        self.config = config;
        self
    }

    /// Names a variable that the process maps via `ReplicatedLog`.
    pub fn log(mut self, name: &str) -> Self {
        self.logs.push(name.to_owned());
        self
    }

    /// Names a durable value that depends only on the entries read, and that the replacement gets from the donor.
    pub fn copy(mut self, name: &str) -> Self {
        self.copied.push(name.to_owned());
        self
    }

    /// Names a durable value that the replacement starts with its initial value.
    pub fn reset(mut self, name: &str) -> Self {
        self.reset.push(name.to_owned());
        self
    }

    /// Creates the write-ahead log of the process `id` at `path`, with further files beside it. This blocks on the disk.
    ///
    /// # Errors
    /// Fails if the donor is running or has a value that is not named, if the new node already has files, or if a file
    /// cannot be read or written.
    pub async fn write(&self, path: impl AsRef<Path>, id: impl Data) -> Result<()> {
        let path = path.as_ref();
        let id = id.to_value();
        if id == self.donor || self.logs.is_empty() {
            return Err(Error::Invalid(format!(
                "a seed needs a log, and another donor than the replica {id}"
            )));
        }
        if !host::disk()
            .exists(&self.donor_path)
            .map_err(Error::failed)?
        {
            return Err(Error::Invalid(format!(
                "the donor's log {} does not exist",
                self.donor_path.display()
            )));
        }

        let source = open(&self.donor_path, &self.config)?;
        let written = async {
            self.check_names(&source)?;
            let target = create(path, &self.config)?;
            let filled = self.fill(&source, &target, &id).await;
            filled.and(target.close().await).map_err(Error::failed)
        };
        written
            .await
            .and(source.close().await.map_err(Error::failed))
    }

    /// Fails unless each stored value is named. A forgotten one would silently lack the effects of earlier entries.
    fn check_names(&self, source: &Wal) -> Result<()> {
        let donor = &self.donor;
        let mut unnamed = source.unclaimed();
        for log in &self.logs {
            unnamed.retain(|name| !name.starts_with(&format!("{log}[{donor}].")));
        }
        for pattern in self.copied.iter().chain(&self.reset) {
            unnamed.retain(|name| *name != substitute(pattern, &"_", donor));
        }
        if unnamed.is_empty() {
            return Ok(());
        }

        let patterns: Vec<_> = unnamed
            .iter()
            .map(|name| substitute(name, donor, &"_"))
            .collect();
        Err(Error::Invalid(format!(
            "the donor also stores `{}`: name each value with `copy` if it is derived from the log, or with `reset`",
            patterns.join("`, `")
        )))
    }

    async fn fill(&self, source: &Wal, target: &Wal, id: &Value) -> io::Result<()> {
        let stored = source.unclaimed();
        let positions = self.logs.iter().map(|log| format!("{log}[_].read"));
        for pattern in positions.chain(self.copied.iter().cloned()) {
            // A value that was never written is still the initial one.
            let name = substitute(&pattern, &"_", &self.donor);
            if stored.contains(&name) {
                target.import(&substitute(&pattern, &"_", id), source, &name)?;
            }
        }

        // The donor's note comes last, so that the group never admits an incomplete seed.
        for log in &self.logs {
            let replacement = ReplacementNotes::open(target, &format!("{log}[{id}]"))?;
            replacement.store_inherited_count(UNKNOWN_COUNT).await?;

            let name = format!("{log}[{}]", self.donor);
            let position = Durable::new(source, &format!("{name}.read"), 0)?.load();
            let donor = ReplacementNotes::open(source, &name)?;
            donor
                .store_seeded(&id.to_string().into(), Some((position, false)))
                .await?;
        }
        Ok(())
    }
}

/// Replaces the index or process id `old` in the name of a stored value.
fn substitute(name: &str, old: &dyn Display, new: &dyn Display) -> String {
    name.replacen(&format!("[{old}]"), &format!("[{new}]"), 1)
        .replacen(&format!("({old})"), &format!("({new})"), 1)
}

fn open(path: &Path, config: &WalConfig) -> Result<Wal> {
    Wal::open(path, config)
        .map_err(|error| Error::Failed(format!("cannot open {}: {error}", path.display())))
}

/// Creates the log `NODE.wal`, unless its directory has any file of that node.
fn create(path: &Path, config: &WalConfig) -> Result<Wal> {
    let disk = host::disk();
    let parent = path
        .parent()
        .filter(|parent| !parent.as_os_str().is_empty());
    let directory = parent.unwrap_or(Path::new("."));
    let listed = disk
        .create_directory(directory)
        .and_then(|()| disk.names(directory));
    let names = listed.map_err(|error| Error::file("create", directory, &error))?;

    let prefix = format!("{}.", path.file_stem().unwrap_or_default().display());
    if let Some(name) = names
        .iter()
        .find(|name| name.to_string_lossy().starts_with(&prefix))
    {
        return Err(Error::Invalid(format!(
            "{} already exists: write the seed to an empty directory",
            directory.join(name).display()
        )));
    }
    open(path, config)
}
