//! What the sections of every process led to, as one thread knows it. Threads tell each other, so that hardly any section runs
//! twice.

use std::ops::Range;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::key::{Hashed, Key};
use crate::memory::{Finding, Known, Memory, Outcomes, Remembered};
use crate::system::Row;

/// What others have told a thread and it has not looked at, one after the other:
///
/// ```text
/// process, its state, key (3), numbers in touched, numbers in row, touched …, row …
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
    /// The component that has the state of the first process.
    first: usize,
    /// The state that is explored.
    state: Hashed,
    inbox: Arc<Inbox>,
    all: Arc<Exchange>,
}

impl Memories {
    /// Knows nothing yet of the processes whose states are in these components.
    pub(crate) fn new(processes: Range<usize>, all: &Arc<Exchange>) -> Self {
        let inbox = Arc::default();
        let mut inboxes = all.0.lock();
        inboxes.retain(|other| other.strong_count() > 0);
        inboxes.push(Arc::downgrade(&inbox));
        Self {
            first: processes.start,
            state: Hashed::default(),
            of_process: processes.map(|_| Memory::default()).collect(),
            inbox,
            all: all.clone(),
        }
    }

    /// What each process has led to.
    pub(crate) fn of_process(&self) -> &[Memory] {
        &self.of_process
    }

    /// Goes to a state, and gives its key.
    #[inline]
    pub(crate) fn enter(&mut self, state: &Row) -> Key {
        self.state.set(state)
    }

    /// What a process can do in that state; if that is not known, the variables that it touches and what that comes to.
    #[inline(always)]
    pub(crate) fn outcomes(&mut self, n: usize, run: impl FnOnce() -> (Vec<u16>, Outcomes)) -> Remembered<'_> {
        let process = self.state.row()[self.first + n];
        let known = self.of_process[n].find(process, &self.state).unwrap_or_else(|| self.find_out(n, process, run));
        self.of_process[n].take(process, known)
    }

    #[inline(never)]
    fn find_out(&mut self, n: usize, process: u32, run: impl FnOnce() -> (Vec<u16>, Outcomes)) -> Known {
        if let Some(known) = self.listen().then(|| self.of_process[n].find(process, &self.state)).flatten() {
            return known;
        }
        let (mut touched, outcomes) = run();
        touched.push((self.first + n) as u16);
        let finding =
            Finding { process, touched: &touched, key: self.state.key_of(&touched).words(), row: &outcomes.row() };
        if outcomes.failure.is_none() {
            self.tell(n, finding);
        }
        self.of_process[n].learn(finding, outcomes.failure)
    }

    /// Tells the others what came of a process.
    fn tell(&self, n: usize, Finding { process, touched, key, row }: Finding<'_>) {
        let others = self.all.0.lock();
        for other in others.iter().filter_map(Weak::upgrade).filter(|other| !Arc::ptr_eq(other, &self.inbox)) {
            let mut inbox = other.lock();
            // Who has nothing to do does not listen. What it misses, it finds out for itself.
            if inbox.len() > MOST {
                inbox.clear();
            }
            inbox.extend([n as u32, process, key[0], key[1], key[2], touched.len() as u32, row.len() as u32]);
            inbox.extend(touched.iter().copied().map(u32::from));
            inbox.extend_from_slice(row);
        }
    }

    /// Takes in what others have told; whether there was something.
    fn listen(&mut self) -> bool {
        let told = std::mem::take(&mut *self.inbox.lock());
        let (mut rest, mut touched) = (&told[..], Vec::new());
        let is_news = !rest.is_empty();
        while let [n, process, a, b, c, variables, numbers, after @ ..] = rest {
            let (variables, after) = after.split_at(*variables as usize);
            let (row, after) = after.split_at(*numbers as usize);
            touched.clear();
            touched.extend(variables.iter().map(|variable| *variable as u16));
            self.of_process[*n as usize]
                .learn(Finding { process: *process, touched: &touched, key: [*a, *b, *c], row }, None);
            rest = after;
        }
        is_news
    }
}
