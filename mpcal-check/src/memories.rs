//! What the sections of every process led to, as one thread knows it. Threads tell each other, so that hardly any section runs
//! twice.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::memory::{Known, Memory, Outcomes, Remembered};
use crate::system::Row;

/// What others have told a thread and it has not looked at, one after the other:
///
/// ```text
/// process, numbers in touched, numbers in row, touched …, row …
/// ```
type Inbox = Mutex<Vec<u32>>;

/// How many numbers wait there, more or less.
const MOST: usize = 1 << 20;

/// All threads that explore a system.
#[derive(Default)]
pub(crate) struct Exchange(Mutex<Vec<Weak<Inbox>>>);

/// What one thread knows.
pub(crate) struct Memories {
    of_process: Vec<Memory>,
    inbox: Arc<Inbox>,
    all: Arc<Exchange>,
}

impl Memories {
    /// Knows nothing yet of so many processes.
    pub(crate) fn new(processes: usize, all: &Arc<Exchange>) -> Self {
        let inbox = Arc::default();
        let mut inboxes = all.0.lock();
        inboxes.retain(|other| other.strong_count() > 0);
        inboxes.push(Arc::downgrade(&inbox));
        Self { of_process: (0..processes).map(|_| Memory::default()).collect(), inbox, all: all.clone() }
    }

    /// What each process has led to.
    pub(crate) fn of_process(&self) -> &[Memory] {
        &self.of_process
    }

    /// What a process can do in a state; if that is not known, the variables that it touches and what that comes to.
    #[inline]
    pub(crate) fn outcomes(
        &mut self,
        n: usize,
        process: u32,
        state: &Row,
        run: impl FnOnce() -> (Vec<u16>, Outcomes),
    ) -> Remembered<'_> {
        let known = self.of_process[n].find(process, state).unwrap_or_else(|| self.find_out(n, process, state, run));
        self.of_process[n].take(known)
    }

    #[cold]
    fn find_out(&mut self, n: usize, process: u32, state: &Row, run: impl FnOnce() -> (Vec<u16>, Outcomes)) -> Known {
        if let Some(known) = self.listen().then(|| self.of_process[n].find(process, state)).flatten() {
            return known;
        }
        let (touched, outcomes) = run();
        let mut row = outcomes.row(process, state, &touched);
        if outcomes.failure.is_none() {
            self.tell(n, &touched, &row);
        }
        self.of_process[n].add(&touched, &mut row, outcomes.failure)
    }

    /// Tells the others what came of a process.
    fn tell(&self, n: usize, touched: &[u16], row: &[u32]) {
        let others = self.all.0.lock();
        for other in others.iter().filter_map(Weak::upgrade).filter(|other| !Arc::ptr_eq(other, &self.inbox)) {
            let mut inbox = other.lock();
            // Who has nothing to do does not listen. What it misses, it finds out for itself.
            if inbox.len() > MOST {
                inbox.clear();
            }
            inbox.extend([n, touched.len(), row.len()].map(|number| number as u32));
            inbox.extend(touched.iter().copied().map(u32::from));
            inbox.extend_from_slice(row);
        }
    }

    /// Takes in what others have told; whether there was something.
    fn listen(&mut self) -> bool {
        let mut told = std::mem::take(&mut *self.inbox.lock());
        let (mut rest, mut touched) = (&mut told[..], Vec::new());
        let is_news = !rest.is_empty();
        while let [n, variables, numbers, after @ ..] = rest {
            let (variables, after) = after.split_at_mut(*variables as usize);
            let (row, after) = after.split_at_mut(*numbers as usize);
            touched.clear();
            touched.extend(variables.iter().map(|variable| *variable as u16));
            self.of_process[*n as usize].learn(&touched, row);
            rest = after;
        }
        is_news
    }
}
