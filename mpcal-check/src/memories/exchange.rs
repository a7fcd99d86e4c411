//! Threads tell each other what sections led to, after each block of states, so that few sections run twice.

use std::ops::Range;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::memory::Finding;

/// How many numbers of news wait for a thread. One that has nothing to do does not listen; what it misses, it finds out for itself.
const MOST: usize = 1 << 20;

/// All threads that explore a system.
#[derive(Default)]
pub(crate) struct Exchange(Mutex<Vec<Weak<Inbox>>>);

/// News, and how many numbers they have together.
type Inbox = Mutex<(Vec<Arc<News>>, usize)>;

/// One thread's end of it.
#[derive(Default)]
pub(super) struct Member {
    all: Arc<Exchange>,
    inbox: Arc<Inbox>,
    /// What it has not told yet.
    pub(super) news: News,
}

/// Findings, stored together.
#[derive(Clone, Default)]
pub(super) struct News {
    items: Vec<Item>,
    touched: Vec<u16>,
    rows: Vec<u32>,
}

#[derive(Clone)]
struct Item {
    n: usize,
    process: u32,
    key: u128,
    touched: Range<usize>,
    row: Range<usize>,
}

impl Member {
    pub(super) fn join(all: &Arc<Exchange>) -> Self {
        let own = Self { all: all.clone(), ..Self::default() };
        let mut inboxes = all.0.lock();
        inboxes.retain(|other| other.strong_count() > 0);
        inboxes.push(Arc::downgrade(&own.inbox));
        own
    }

    /// Tells the others its news, and takes theirs.
    pub(super) fn trade(&mut self) -> Vec<Arc<News>> {
        if !self.news.items.is_empty() {
            let mut shared = None;
            for other in
                self.all.0.lock().iter().filter_map(Weak::upgrade).filter(|other| !Arc::ptr_eq(other, &self.inbox))
            {
                let news = shared.get_or_insert_with(|| Arc::new(self.news.clone()));
                let (waiting, size) = &mut *other.lock();
                if *size < MOST {
                    *size += news.rows.len() + size_of_val(&news.items[..]) / size_of::<u32>();
                    waiting.push(news.clone());
                }
            }
            self.news.items.clear();
            self.news.touched.clear();
            self.news.rows.clear();
        }
        std::mem::take(&mut *self.inbox.lock()).0
    }
}

impl News {
    /// Adds a finding about the `n`th process.
    pub(super) fn push(&mut self, n: usize, Finding { process, touched, key, row }: Finding<'_>) {
        self.items.push(Item {
            n,
            process,
            key,
            touched: append(touched, &mut self.touched),
            row: append(row, &mut self.rows),
        });
    }

    pub(super) fn findings(&self) -> impl Iterator<Item = (usize, Finding<'_>)> {
        self.items.iter().cloned().map(|Item { n, process, key, touched, row }| {
            (n, Finding { process, key, touched: &self.touched[touched], row: &self.rows[row] })
        })
    }
}

fn append<T: Copy>(items: &[T], out: &mut Vec<T>) -> Range<usize> {
    out.extend_from_slice(items);
    out.len() - items.len()..out.len()
}
