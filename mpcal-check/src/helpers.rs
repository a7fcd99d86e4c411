//! The threads that help with a search. They stay from level to level: starting one takes as long as exploring a thousand states.

use std::sync::OnceLock;

use rayon_core::{ThreadPool, ThreadPoolBuilder};

/// The stack of a thread, in bytes, deep enough for what models nest: of memory, only what is used.
const STACK: usize = 128 << 20;

/// Threads beside the caller's. They are started when they are first needed.
pub(crate) struct Helpers {
    count: usize,
    /// Nothing, if the system has refused them.
    pool: OnceLock<Option<ThreadPool>>,
}

impl Helpers {
    pub(crate) fn new(count: usize) -> Self {
        Self { count, pool: OnceLock::new() }
    }

    /// Works on all items at once, and on the first in this thread. Without helpers it works on one after the other.
    pub(crate) fn map<T: Send, R: Send>(&self, items: impl Iterator<Item = T>, work: impl Fn(T) -> R + Sync) -> Vec<R> {
        let items: Vec<_> = items.collect();
        let Some(pool) = (items.len() > 1).then(|| self.pool()).flatten() else {
            return items.into_iter().map(work).collect();
        };
        let (mut results, work): (Vec<_>, _) = (items.iter().map(|_| None).collect(), &work);
        pool.in_place_scope(|scope| {
            let mut jobs = items.into_iter().zip(&mut results).map(|(item, result)| || *result = Some(work(item)));
            let own = jobs.next();
            jobs.for_each(|job| scope.spawn(|_| job()));
            own.into_iter().for_each(|job| job());
        });
        results.into_iter().flatten().collect()
    }

    fn pool(&self) -> Option<&ThreadPool> {
        self.pool
            .get_or_init(|| ThreadPoolBuilder::new().num_threads(self.count).stack_size(STACK).build().ok())
            .as_ref()
    }
}
