//! Resources that a model library ships with its mapping macros, and that generated nodes open by themselves.

use std::path::PathBuf;
use std::sync::Arc;

use super::Task;
use super::backup::LibraryFiles;
use super::cluster::ResourceSettings;
use super::error::{BoxError, Error, Result};
use super::node::{NodeCore, Target};
use super::wiring::LogReader;
use crate::health::Problem;
use crate::host::{Address, Channels};
use crate::resource::MailboxConfig;
use crate::txn::mapping::MappingMacro;
use crate::value::Value;
use crate::wal::Wal;

/// The resource of a mapping macro that has the annotation `@resource: some_crate::Type;`.
///
/// A generated node opens one for each of its processes that maps a variable via that macro, unless the program calls
/// the parameter's `bind_` method. The model checker assumes that a crash leaves the mapped variable unchanged, unless
/// the macro's contract has `crash: resets`.
pub trait LibraryResource: MappingMacro + Sized {
    /// Opens the resource while the node starts. This method must not wait for peers.
    ///
    /// # Errors
    /// An error prevents the node from starting.
    fn open(context: &ResourceContext<'_>) -> Result<Self, BoxError>;
}

/// The process and the node for which a [`LibraryResource`] is being opened.
pub struct ResourceContext<'n> {
    core: &'n NodeCore,
    target: &'n Target,
    reader: LogReader,
}

impl<'n> ResourceContext<'n> {
    /// Fails if another parameter of the process has opened the variable, because the two would share their storage.
    pub(super) fn new(core: &'n NodeCore, target: &'n Target, reader: LogReader) -> Result<Self> {
        let context = Self {
            core,
            target,
            reader,
        };
        let name = format!("the resource {}[{}]", target.channel(), context.id());

        let owner = core.shared(&name, || Ok::<_, Error>(target.parameter))?;
        if owner != target.parameter {
            return Err(Error::new(format!(
                "`{owner}` has opened {name} already: pass the variable only once"
            )));
        }
        Ok(context)
    }

    /// Returns the id of the process, which the model calls `self`.
    #[must_use]
    pub fn id(&self) -> &Value {
        &self.core.plan.processes[self.target.process].id
    }

    /// Returns the name of the mapped variable, which is unique among the models of the node.
    #[must_use]
    pub fn name(&self) -> String {
        self.core.qualified(self.target.channel())
    }

    /// Returns the ids of all processes that share the variable, in order, each with the address of its node.
    ///
    /// # Errors
    /// Fails if one of the processes has no node, or is a member of an open set.
    pub fn members(&self) -> Result<Vec<(Value, Address)>> {
        self.core.require_fixed_members(self.target)?;

        let NodeCore {
            plan,
            placement,
            cluster,
            ..
        } = self.core;
        let shares =
            |process: &&usize| self.target.variable.is_some() || **process == self.target.process;

        let mut members = Vec::new();
        for &process in self.core.members(self.target).iter().filter(shares) {
            let node = placement[process].ok_or_else(|| {
                Error::new(format!(
                    "each process that uses `{}` needs a node: add `{}` to the cluster",
                    self.name(),
                    plan.describe(process)
                ))
            })?;
            members.push((
                plan.processes[process].id.clone(),
                cluster.nodes[node].address.clone(),
            ));
        }

        members.sort_by(|(a, _), (b, _)| a.cmp(b));
        Ok(members)
    }

    /// Returns the node's port. The resource may use the channels whose names are [`name`](Self::name), or that name
    /// followed by `-` and a suffix.
    ///
    /// # Errors
    /// Fails if the node has ended.
    pub fn port(&self) -> Result<Channels> {
        let port = self.core.resources.lock().channels.clone();
        port.ok_or_else(|| self.core.ended())
    }

    /// Returns the node's write-ahead log.
    ///
    /// # Errors
    /// Fails if the log cannot be opened.
    pub fn wal(&self) -> Result<Wal> {
        self.core.wal()
    }

    /// Returns a directory for the variable's files on this node, which may not exist yet.
    ///
    /// A node with files there refuses a [backup](super::Deployment::backup), because it cannot copy them consistently.
    /// State in the [log](Self::wal) is backed up.
    #[must_use]
    pub fn directory(&self) -> PathBuf {
        let name = format!("{}.{}.d", self.core.spec().name, self.name());
        let directory = self.core.data().join(name);
        LibraryFiles::of(self.core).note(directory.clone());
        directory
    }

    /// Includes the [directory](Self::directory) in backups, which wait until the returned function gets the log in it.
    ///
    /// The only other state must be the files in `snapshots` whose names are numbers. Such a file must never change, and
    /// must exist for as long as the log on disk refers to it.
    #[doc(hidden)]
    pub fn include_in_backups(&self, snapshots: PathBuf) -> Box<dyn Fn(&Wal) + Send + Sync> {
        LibraryFiles::of(self.core).expect_log(self.directory(), snapshots)
    }

    /// Returns `true` if the node's log may replace a lost one: the operator accepts a loss at this start, or the cluster
    /// tolerates losses and the operator has not declared the node new.
    #[must_use]
    pub fn may_follow_loss(&self) -> bool {
        let settings = &self.core.cluster.settings;
        !settings.accept_loss.is_empty() || (settings.tolerates_loss() && !settings.is_new)
    }

    /// Returns the cluster's settings for this resource.
    #[must_use]
    pub fn settings(&self) -> ResourceSettings {
        self.target.settings(self.core)
    }

    /// Returns the cluster's network settings, including its secret and certificates.
    #[must_use]
    pub fn mailbox_config(&self) -> MailboxConfig {
        self.core.mailbox_config(&self.settings())
    }

    /// Returns the way in which the process applies entries, if the resource is a replicated log.
    #[doc(hidden)]
    #[must_use]
    pub fn log_reader(&self) -> LogReader {
        self.reader.clone()
    }

    /// Adds the result of `inspect` to the node's problems. The node calls that function once a second.
    #[doc(hidden)]
    pub fn report_problems(&self, inspect: impl Fn() -> Vec<Problem> + Send + 'static) {
        self.core.health.inspectors.lock().push(Box::new(inspect));
    }

    /// Runs `task` from the node's start until the node ends. An error stops the node.
    pub fn spawn(&self, task: impl Task<()>) {
        self.core.resources.lock().tasks.push(Box::pin(task));
    }

    /// Keeps a node whose processes have terminated running while `unfinished` describes work, such as "2 uncommitted
    /// appends to `log`". The node polls that function.
    ///
    /// If the description stays the same for [`peer_wait`](super::Settings::peer_wait), the node fails with it.
    pub fn delay_exit(&self, unfinished: impl Fn() -> Option<String> + Send + Sync + 'static) {
        let mut resources = self.core.root().resources.lock();
        resources.unfinished.push(Arc::new(unfinished));
    }

    /// Makes the node await the result of `finished` at shutdown, within its [time limit](super::Settings::drain).
    pub fn drain<F>(&self, finished: impl Fn() -> F + Send + 'static)
    where
        F: std::future::Future<Output = ()> + Send + 'static,
    {
        self.core
            .resources
            .lock()
            .drains
            .push(Box::new(move || Box::pin(finished())));
    }
}
