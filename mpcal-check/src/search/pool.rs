//! The thread pool of a search. Threads are reused across levels, because starting a thread takes as long as exploring
//! a thousand states.

use std::iter::successors;
use std::sync::OnceLock;

use rayon_core::{ThreadPool, ThreadPoolBuilder};

/// The stack size of a pool thread, in bytes. Evaluating a model can recurse deeply, and only the part of a stack that
/// is used takes physical memory.
const STACK: usize = 128 << 20;

/// The threads that a search uses in addition to the calling thread. They are started on first use.
pub(crate) struct WorkerPool {
    count: usize,
    /// The thread pool, or `None` if the operating system refused to start even one thread.
    threads: OnceLock<Option<ThreadPool>>,
}

impl WorkerPool {
    pub(crate) fn new(count: usize) -> Self {
        Self {
            count,
            threads: OnceLock::new(),
        }
    }

    /// Returns the number of threads, including the calling one.
    pub(crate) fn thread_count(&self) -> usize {
        self.count + 1
    }

    /// Applies `work` to all `items` in parallel and returns the results in order. The first item runs on the calling
    /// thread. If there are too few threads, items wait for a free one.
    pub(crate) fn map<T: Send, R: Send>(
        &self,
        items: impl Iterator<Item = T>,
        work: impl Fn(T) -> R + Sync,
    ) -> Vec<R> {
        let items: Vec<_> = items.collect();
        let Some(pool) = (items.len() > 1).then(|| self.threads()).flatten() else {
            return items.into_iter().map(work).collect();
        };
        let (mut results, work): (Vec<_>, _) = (items.iter().map(|_| None).collect(), &work);
        pool.in_place_scope(|scope| {
            let mut jobs = items
                .into_iter()
                .zip(&mut results)
                .map(|(item, result)| || *result = Some(work(item)));
            let inline_job = jobs.next();
            jobs.for_each(|job| scope.spawn(|_| job()));
            inline_job.into_iter().for_each(|job| job());
        });
        results.into_iter().flatten().collect()
    }

    /// Returns the thread pool, starting it on first use. If the operating system refuses to start the requested number
    /// of threads, retries with half as many.
    fn threads(&self) -> Option<&ThreadPool> {
        let counts = successors(Some(self.count), |count| Some(count / 2));
        let start = |count| {
            ThreadPoolBuilder::new()
                .num_threads(count)
                .stack_size(STACK)
                .build()
                .ok()
        };
        self.threads
            .get_or_init(|| counts.take_while(|count| *count > 0).find_map(start))
            .as_ref()
    }
}
