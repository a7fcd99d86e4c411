//! A node inside a program that has its own `main`, runtime, logging and signal handling.

use std::any::Any;
use std::future::Future;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::sync::watch;

use super::options::NodeOptions;
use crate::deploy::definition::Definition;
use crate::deploy::error::{Error, Result};
use crate::deploy::node::{NodeCore, NodeHandle};
use crate::deploy::wiring::Wiring;
use crate::deploy::{Backup, Deployment};
use crate::host::{self, Boxed};

impl<M: Wiring> Deployment<M> {
    /// Starts one node as a task of the caller's runtime. Requires the Cargo feature `deploy`.
    ///
    /// The node does all that it does under [`main`](Self::main), except that it installs no signal handler and no log
    /// subscriber, does not notify systemd, and does not use the console. If it has a `metrics` address, it serves that
    /// port, and installs a metrics recorder unless the program has one.
    ///
    /// # Errors
    /// Fails if the cluster file is wrong, if the contact does not answer, or if the node fails to [start](Self::start).
    pub async fn spawn(&self, options: NodeOptions) -> Result<SpawnedNode<M::Constants>> {
        let control = self.definition.clone().spawn(options).await?;
        let handle = NodeHandle::new(&control.core);
        Ok(SpawnedNode { handle, control })
    }
}

/// A node that runs in the background. It dereferences to its [`NodeHandle`], and clones refer to the same node.
///
/// Dropping the last clone starts a graceful shutdown, which ends abruptly if the runtime does. Await
/// [`shut_down`](Self::shut_down) before the program exits.
pub struct SpawnedNode<C> {
    handle: NodeHandle<C>,
    control: Arc<Supervision>,
}

/// The part of a [`SpawnedNode`] that does not depend on the model's types.
struct Supervision {
    definition: Arc<Definition>,
    options: NodeOptions,
    core: Arc<NodeCore>,
    /// `true` once the node is to shut down. Closing the channel means the same.
    is_stopping: watch::Sender<bool>,
    outcome: watch::Receiver<Option<Result<()>>>,
}

impl<C> Clone for SpawnedNode<C> {
    fn clone(&self) -> Self {
        Self {
            handle: self.handle.clone(),
            control: self.control.clone(),
        }
    }
}

impl<C> Deref for SpawnedNode<C> {
    type Target = NodeHandle<C>;

    fn deref(&self) -> &NodeHandle<C> {
        &self.handle
    }
}

impl<C: Any + Send + Sync> SpawnedNode<C> {
    /// Reads the peers from the cluster file again, as `SIGHUP` makes `main` do. A member that has joined follows its
    /// cluster by itself, so the call has no effect there.
    ///
    /// Any other change, such as a new secret, needs a restart. The call logs a warning that names it.
    ///
    /// # Errors
    /// Fails, and changes nothing, if the file is invalid, has other constants, or gives this node other processes.
    pub fn reload(&self) -> Result<()> {
        self.control.reload()
    }

    /// [Backs up](Deployment::backup) the whole running cluster into `directory`.
    ///
    /// # Errors
    /// Fails in the same cases as [`Deployment::backup`].
    pub fn backup<P: AsRef<Path>>(
        &self,
        directory: P,
    ) -> impl Future<Output = Result<Backup>> + Send + use<C, P> {
        self.control.backup(directory.as_ref().to_owned())
    }

    /// Waits until the node has ended and closed its log, because its processes have terminated, it has failed, or it
    /// was shut down.
    ///
    /// # Errors
    /// Returns the first failure of an archetype, a service or the log. The node does not restart by itself.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn finished(&self) -> Result<()> {
        self.control.finished().await
    }

    /// Shuts the node down [gracefully](crate::deploy::RunningNode::run_until), and waits until it has
    /// [finished](Self::finished).
    ///
    /// # Errors
    /// Returns the first failure of an archetype, a service or the log.
    pub async fn shut_down(&self) -> Result<()> {
        self.control.is_stopping.send_replace(true);
        self.finished().await
    }
}

impl Definition {
    fn spawn(self: Arc<Self>, options: NodeOptions) -> Boxed<Result<Arc<Supervision>>> {
        Box::pin(async move {
            let mut node = self.start_node(&options, None).await?;

            // Only the program knows when to tell systemd, because it may have ports of its own to open.
            tracing::info!("ready");

            let core = node.tasks.core.clone();
            let (is_stopping, mut stop) = watch::channel(false);
            let (report, outcome) = watch::channel(None);

            host::spawn(async move {
                let signal = async { _ = stop.wait_for(|is_stopping| *is_stopping).await };
                let ended = node.tasks.run_until(signal).await;
                node.close().await;

                // The program may never ask for the outcome.
                if let Err(error) = &ended {
                    tracing::error!("the node has failed: {error}");
                }
                report.send_replace(Some(ended.map(drop)));
            });

            Ok(Arc::new(Supervision {
                definition: self,
                options,
                core,
                is_stopping,
                outcome,
            }))
        })
    }
}

impl Supervision {
    fn reload(&self) -> Result<()> {
        self.definition.reload(&self.options, &self.core)
    }

    fn backup(&self, directory: PathBuf) -> Boxed<Result<Backup>> {
        let mut cluster = self.core.cluster.clone();
        cluster.nodes.clone_from(&self.core.health.nodes.lock());
        self.definition.backup(cluster, directory)
    }

    fn finished(&self) -> Boxed<Result<()>> {
        let mut outcome = self.outcome.clone();
        Box::pin(async move {
            let ended = outcome.wait_for(Option::is_some).await;
            let ended = ended.ok().and_then(|ended| ended.clone());
            ended
                .unwrap_or_else(|| Err(Error::new("the node's task has panicked or was cancelled")))
        })
    }
}
