//! What the sections of every process led to, as one thread knows it.

mod exchange;
mod memory;
mod outcomes;
#[cfg(test)]
mod tests;

use std::ops::Range;
use std::sync::Arc;

pub(crate) use self::exchange::Exchange;
use self::exchange::Member;
use self::memory::{Lookups, Memory};
use self::outcomes::{End, Known, Store};
pub(crate) use self::outcomes::{Outcomes, Way};
use crate::expansion::{Effects, Expansion, Steps};
use crate::key::keys_of;
use crate::system::{Action, Failure, Row, Standing};

/// What runs the sections that are not remembered.
pub(crate) trait Runner {
    /// Runs every path of the `n`th process from a state: the variables that it touched, and what that came to.
    fn run(&mut self, n: usize, state: &Row) -> (Vec<u16>, Outcomes);
}

/// Most bytes that a thread remembers. Then it starts afresh: most of it has not been asked for in a long time.
const MOST: usize = 1 << 28;

/// Where states come one by one, threads trade after this many findings.
const TRADE_AFTER: usize = 32;

/// What one thread knows. No two share a cache line.
#[derive(Default)]
#[repr(align(128))]
pub(crate) struct Memories {
    of_process: Vec<Memory>,
    store: Store,
    member: Member,
    /// How much was learned since the last trade.
    findings: usize,
    /// What is known of the states that are prepared, process by process, and where each differs from the one before it.
    known: Vec<Known>,
    changed: Vec<u32>,
    /// Room to work in.
    rows: Vec<u32>,
    lookups: Lookups,
    next: Vec<u32>,
}

impl Memories {
    /// Knows nothing yet of the processes whose states are in these components.
    pub(crate) fn new(processes: Range<usize>, all: &Arc<Exchange>) -> Self {
        Self { of_process: processes.map(Memory::new).collect(), member: Member::join(all), ..Self::default() }
    }

    /// The states of the `n`th process that steps were taken from, and how many.
    pub(crate) fn taken(&self, n: usize) -> impl Iterator<Item = (u32, u64)> + '_ {
        self.of_process[n].taken()
    }

    /// Shows every step from one state, with the state that it leads to.
    pub(crate) fn steps<R: Runner>(
        &mut self,
        state: &Row,
        runner: &mut R,
        mut show: impl FnMut(&mut R, Action, &mut Row) -> Result<(), Failure>,
    ) -> Result<Standing, Failure> {
        if self.findings >= TRADE_AFTER {
            self.catch_up();
        }
        let mut may_end = true;
        for n in 0..self.of_process.len() {
            let (effects, end) = self.take(n, state, runner);
            for (way, effect) in (0..).zip(effects) {
                state.clone_into(&mut self.next);
                self.store.effects.changes(effect).iter().for_each(|[at, value]| self.next[*at as usize] = *value);
                show(runner, Action { process: n as u32, way }, &mut self.next)?;
            }
            may_end &= end?;
        }
        Ok(standing(may_end))
    }

    /// Begins the expansion of some states: looks them all up, for [`list`](Self::list).
    pub(crate) fn prepare(&mut self, states: &[&Row], out: &mut Expansion) {
        self.catch_up();
        out.clear();
        let Some(first) = states.first() else { return };
        self.rows.clear();
        states.iter().for_each(|state| self.rows.extend_from_slice(state));
        keys_of(&self.rows, first.len(), &mut out.keys, &mut self.changed);
        self.known.resize(states.len() * self.of_process.len(), Known::NOT);
        for (memory, known) in self.of_process.iter().zip(self.known.chunks_exact_mut(states.len())) {
            memory.find_all(states, &self.changed, &mut self.lookups, known);
        }
    }

    /// Adds the steps from the prepared state with a number.
    #[inline(always)]
    pub(crate) fn list(
        &mut self,
        from: u32,
        state: &Row,
        runner: &mut impl Runner,
        steps: &mut Steps,
    ) -> Result<Standing, Failure> {
        let (mut n, mut may_end, prepared) = (0, true, self.changed.len());
        loop {
            let all = &self.known[..];
            let usual = self.of_process[n..].iter_mut().map_while(|memory| {
                let known = all[n * prepared + from as usize];
                let (first, count) = known.usual()?;
                memory.count(state, count);
                (n, may_end) = (n + 1, may_end & (known == Known::ENDED));
                Some((first, count))
            });
            steps.extend(from, usual);
            if n == self.of_process.len() {
                return Ok(standing(may_end));
            }
            // This looks again, because an earlier one of the prepared states may have found it out.
            let (effects, end) = self.take(n, state, runner);
            steps.extend(from, [(effects.start, effects.len() as u32)]);
            (n, may_end) = (n + 1, may_end & end?);
        }
    }

    /// What the steps that were listed do.
    pub(crate) fn effects(&self) -> &Effects {
        &self.store.effects
    }

    /// What a process can do in a state, which counts as done.
    #[inline(never)]
    fn take(&mut self, n: usize, state: &Row, runner: &mut impl Runner) -> (Range<u32>, End) {
        let known = match self.of_process[n].find(state) {
            Known::NOT => self.learn(n, state, runner.run(n, state)),
            known => known,
        };
        let (effects, end) = self.store.get(known);
        self.of_process[n].count(state, effects.len() as u32);
        (effects, end)
    }

    fn learn(&mut self, n: usize, state: &Row, (touched, outcomes): (Vec<u16>, Outcomes)) -> Known {
        let (memory, Outcomes { ways, failure, is_done }) = (&mut self.of_process[n], outcomes);
        let cause = memory.cause(state, &touched);
        let store =
            |store: &mut Store| store.push(ways.iter().map(Way::effect), failure.clone().map_or(Ok(is_done), Err));
        self.findings += 1;
        self.member.note(n, cause, store);
        memory.learn(cause, || store(&mut self.store))
    }

    /// Trades news with other threads, and forgets everything if it is too much. No [`Known`] from before may be used afterwards.
    fn catch_up(&mut self) {
        for news in self.member.trade() {
            news.findings().for_each(|(n, cause, _)| self.of_process[n].prefetch(cause));
            for (n, cause, known) in news.findings() {
                self.of_process[n].learn(cause, || self.store.copy(&news.store, known));
                self.findings += 1;
            }
        }
        if std::mem::take(&mut self.findings) > 0 && self.bytes() > MOST {
            self.forget();
        }
    }

    fn bytes(&self) -> usize {
        self.store.effects.bytes() + self.of_process.iter().map(Memory::bytes).sum::<usize>()
    }

    fn forget(&mut self) {
        self.of_process.iter_mut().for_each(Memory::forget);
        self.store = Store::default();
    }
}

fn standing(may_end: bool) -> Standing {
    match may_end {
        true => Standing::MayEnd,
        false => Standing::Goes,
    }
}
