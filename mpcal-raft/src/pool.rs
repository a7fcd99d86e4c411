//! A node's share of tokio's blocking threads.
//!
//! File operations, passes over a whole state and calls of the user's state machine have separate limits, so that no
//! kind of job waits for another. A simulation has one thread and never blocks, so it runs each job at once.

pub(crate) mod in_place;

use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::host;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinHandle;

use crate::error::{Error, Result};

const MAX_FILE_JOBS: usize = 4;
/// The limit on long jobs, each of which may hold a second copy of a state.
const MAX_LONG_JOBS: usize = 2;
const MAX_INLINE_CALLS: usize = 4;
const MAX_QUICK_CALLS: usize = 4;
/// The time after which a call no longer counts towards [`MAX_QUICK_CALLS`].
const SLOW_CALL_TIME: Duration = Duration::from_millis(20);
/// The limit on the groups whose applied file stays open.
const MAX_OPEN_FILES: usize = 8;
/// More permits than a scope can have jobs.
const SCOPE_PERMITS: u32 = 1 << 24;

#[derive(Clone)]
pub(crate) struct BlockingPool {
    file_jobs: Arc<Semaphore>,
    long_jobs: Arc<Semaphore>,
    inline_calls: Arc<Semaphore>,
    quick_calls: Arc<Semaphore>,
    /// The permits for files that stay open between jobs.
    pub(crate) descriptors: Arc<Semaphore>,
    /// The node's scope, followed by the group's if there is one. A running job holds a permit of each.
    scopes: Vec<Arc<Semaphore>>,
}

impl BlockingPool {
    pub(crate) fn new() -> Self {
        let limits = Self {
            file_jobs: Arc::new(Semaphore::new(MAX_FILE_JOBS)),
            long_jobs: Arc::new(Semaphore::new(MAX_LONG_JOBS)),
            inline_calls: Arc::new(Semaphore::new(MAX_INLINE_CALLS)),
            quick_calls: Arc::new(Semaphore::new(MAX_QUICK_CALLS)),
            descriptors: Arc::new(Semaphore::new(MAX_OPEN_FILES)),
            scopes: Vec::new(),
        };
        limits.scoped()
    }

    /// Returns a pool that shares this one's limits, but can be closed separately.
    pub(crate) fn scoped(&self) -> Self {
        let mut pool = self.clone();
        pool.scopes
            .push(Arc::new(Semaphore::new(SCOPE_PERMITS as usize)));
        pool
    }

    /// Waits for the running jobs, and refuses further ones.
    pub(crate) async fn close(&self) {
        let scope = self.scopes.last().expect("a pool has a scope");
        let _all = scope.acquire_many(SCOPE_PERMITS).await;
        scope.close();
    }

    /// Returns a permit for which [`close`](Self::close) waits.
    pub(crate) async fn enter(&self) -> Result<OwnedSemaphorePermit> {
        let scope = self.scopes.last().expect("a pool has a scope");
        let permit = scope.clone().acquire_owned().await;
        permit.map_err(|_| Error::ShutDown)
    }

    /// Runs a short file operation.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.run_within(&self.file_jobs, job).await
    }

    /// Runs a job whose duration grows with the size of a state.
    pub(crate) async fn run_long<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.run_within(&self.long_jobs, job).await
    }

    /// Runs a call of the user's state machine. A few may run on the step pool, which saves two switches of threads. Further
    /// ones run elsewhere, so that slow calls leave the pool's threads to the Raft servers.
    pub(crate) async fn run_call<T: Send + 'static>(
        &self,
        call: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        if !host::is_os() {
            return call();
        }

        if host::is_beside_steps()
            && let Ok(_permit) = self.inline_calls.try_acquire()
        {
            let _scopes = self.enter_scopes().await?;
            return call();
        }

        let permit = self.quick_calls.acquire().await;
        let mut running = self.spawn(Box::new(call)).await?;
        if let Ok(result) = host::timeout(SLOW_CALL_TIME, &mut running).await {
            return result.map_err(Error::failed)?;
        }
        drop(permit);
        running.await.map_err(Error::failed)?
    }

    async fn run_within<T: Send + 'static>(
        &self,
        limit: &Arc<Semaphore>,
        job: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        if !host::is_os() {
            return job();
        }

        let permit = limit.clone().acquire_owned().await;
        let job = Box::new(move || {
            let _permit = permit;
            job()
        });
        self.spawn(job).await?.await.map_err(Error::failed)?
    }

    async fn spawn<T: Send + 'static>(
        &self,
        job: Box<dyn FnOnce() -> T + Send>,
    ) -> Result<JoinHandle<T>> {
        let permits = self.enter_scopes().await?;
        Ok(tokio::task::spawn_blocking(move || {
            let _permits = permits;
            job()
        }))
    }

    /// Returns the permits that a running job holds. Fails if a scope is closed.
    async fn enter_scopes(&self) -> Result<Vec<OwnedSemaphorePermit>> {
        let mut permits = Vec::new();
        for scope in &self.scopes {
            let permit = scope.clone().acquire_owned().await;
            permits.push(permit.map_err(|_| Error::ShutDown)?);
        }
        Ok(permits)
    }
}
