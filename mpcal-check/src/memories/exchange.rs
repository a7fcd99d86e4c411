//! Threads tell each other what sections led to, now and then, so that few sections run twice.

use std::ops::Range;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::memory::Cause;
use super::outcomes::{Known, Store};

/// How many bytes of news wait for a thread. One that has nothing to do does not listen; what it misses, it finds out for itself.
const MOST: usize = 1 << 22;

/// What news take even if they are few, in bytes.
const OVERHEAD: usize = 1 << 10;

/// All threads that explore a system.
#[derive(Default)]
pub(crate) struct Exchange(Mutex<Vec<Weak<Inbox>>>);

/// News, and how many bytes they have together.
type Inbox = Mutex<(Vec<Arc<News>>, usize)>;

/// One thread's end of it.
#[derive(Default)]
pub(super) struct Member {
    all: Arc<Exchange>,
    inbox: Arc<Inbox>,
    /// What it has not told yet.
    news: News,
    /// Whether there was nobody to tell. Threads join before a search begins.
    is_alone: bool,
}

/// Findings, stored together.
#[derive(Default)]
pub(super) struct News {
    items: Vec<Item>,
    touched: Vec<u16>,
    pub(super) store: Store,
}

struct Item {
    n: usize,
    /// Without the variables, which are in `touched`.
    cause: Cause<'static>,
    touched: Range<usize>,
    known: Known,
}

impl Member {
    pub(super) fn join(all: &Arc<Exchange>) -> Self {
        let own = Self { all: all.clone(), ..Self::default() };
        let mut inboxes = all.0.lock();
        inboxes.retain(|other| other.strong_count() > 0);
        inboxes.push(Arc::downgrade(&own.inbox));
        own
    }

    /// Takes note of a finding about the `n`th process.
    pub(super) fn note(&mut self, n: usize, cause: Cause<'_>, store: impl FnOnce(&mut Store) -> Known) {
        if self.is_alone {
            return;
        }
        let (news, Cause { process, touched, value, key }) = (&mut self.news, cause);
        news.touched.extend_from_slice(touched);
        news.items.push(Item {
            n,
            cause: Cause { process, touched: &[], value, key },
            touched: news.touched.len() - touched.len()..news.touched.len(),
            known: store(&mut news.store),
        });
    }

    /// Tells the others its news, and takes theirs.
    pub(super) fn trade(&mut self) -> Vec<Arc<News>> {
        if !self.news.items.is_empty() {
            let (news, all) = (Arc::new(std::mem::take(&mut self.news)), self.all.0.lock());
            self.is_alone = all.len() == 1;
            for other in all.iter().filter_map(Weak::upgrade).filter(|other| !Arc::ptr_eq(other, &self.inbox)) {
                let (waiting, size) = &mut *other.lock();
                if *size < MOST {
                    *size += OVERHEAD + news.store.effects.bytes() + size_of_val(&news.items[..]);
                    waiting.push(news.clone());
                }
            }
        }
        std::mem::take(&mut *self.inbox.lock()).0
    }
}

impl News {
    /// Each with the number of its process.
    pub(super) fn findings(&self) -> impl Iterator<Item = (usize, Cause<'_>, Known)> {
        self.items
            .iter()
            .map(|item| (item.n, Cause { touched: &self.touched[item.touched.clone()], ..item.cause }, item.known))
    }
}
