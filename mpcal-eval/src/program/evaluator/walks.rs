//! The methods of an [`Evaluator`] for random walks.
//!
//! A walk shares no state with other threads. Its evaluator can therefore be *private*: state vectors hold the ids of its
//! own store, which needs no lock and can be compacted.

use foldhash::HashMap;

use super::{Evaluator, export};
use crate::compile::accept;
use crate::machine::{Error, Machine};
use crate::sampling::{ArmRecord, ChoicePath, Request, Sample};
use crate::value::ValueId;

#[doc(hidden)]
impl Evaluator {
    /// Makes a new evaluator private.
    pub fn make_private(&mut self) {
        self.machine.is_private = true;
        self.max_bytes = u64::MAX;
    }

    /// Returns this evaluator's vector for `state`, a vector of `source`. Components beyond the program's are kept.
    pub fn adopt(&mut self, source: &mut Self, state: &[u32]) -> Vec<u32> {
        source.load(&state[..self.program.width()]);
        let source = &source.machine;

        let mut copies = HashMap::default();
        let mut adopted = state.to_vec();
        for (id, slot) in adopted.iter_mut().zip(&source.state.layout.slots) {
            let value = source.state.values[2 * *slot as usize];
            let copy = self
                .machine
                .store
                .copy_from(&source.store, value, &mut copies);
            *id = export(&mut self.machine, copy).expect("the value is part of a state already");
        }
        adopted
    }

    /// Returns the size of this evaluator's values in bytes.
    #[must_use]
    pub fn value_bytes(&self) -> u64 {
        self.machine.store.bytes()
    }

    /// Frees the values and caches of a private evaluator, and renumbers `states`. Any other vector becomes invalid.
    pub fn compact<'s>(&mut self, states: impl Iterator<Item = &'s mut [u32]>) {
        let old = std::mem::replace(self, Self::new(self.program.clone())).machine;
        self.make_private();
        self.machine.sampler = old.sampler;
        self.machine.is_replaying = old.is_replaying;

        let mut copies = HashMap::default();
        for state in states {
            for id in &mut state[..self.program.width()] {
                *id = self
                    .machine
                    .store
                    .copy_from(&old.store, ValueId(*id), &mut copies)
                    .0;
            }
        }
    }

    /// Computes the [successors](Self::successors) that `request` describes: at most one, unless it is exhaustive.
    ///
    /// # Errors
    /// Fails if a step cannot be evaluated. The path of that step follows those of the successors.
    pub fn sample(&mut self, request: Request) -> Result<(), Error> {
        self.begin_step();
        self.clear_successors();

        let program = &*self.program;
        let m = &mut self.machine;
        m.memo.pending.clear();
        m.memo.is_tracing = request.keeps_arguments;
        m.keeps_arguments = request.keeps_arguments;
        m.random.seed(request.seed);
        m.sampler.request = request;

        // In a critical section, a variable keeps its value unless a statement assigns it.
        m.is_strict = program.processes.is_some();
        if m.is_strict {
            m.state.complete();
        }
        let relation = |m: &mut Machine| match (&program.processes, &program.behaviour) {
            (Some(code), _) => code.sample(m),
            (None, Some((_, next))) => next.run(m, &accept),
            (None, None) => Ok(false),
        };
        let max_work = m.sampler.request.max_work.unwrap_or(u64::MAX);
        let sampled = m.enter_bounded(max_work, |m| m.sample(&relation));
        m.is_strict = false;
        m.memo.is_tracing = false;
        m.keeps_arguments = false;

        let words = std::mem::take(&mut m.memo.pending);
        let decoded = m.enter(|m| self.found.decode(m, &words, &program.labels));
        m.memo.pending = words;
        decoded.and(sampled)
    }

    /// Returns the details of the latest [`sample`](Self::sample).
    #[must_use]
    #[inline]
    pub fn sampled(&self) -> &Sample {
        &self.machine.sampler.sample
    }

    /// Returns `true` if an operator has made a random choice since the latest [`sample`](Self::sample) began.
    #[must_use]
    pub fn has_drawn(&self) -> bool {
        self.machine.has_drawn()
    }

    /// Returns the path to each of the actions into which TLC splits the next-state relation of a simulation. The whole
    /// relation is one action if splitting fails.
    pub fn actions(&mut self) -> Vec<ChoicePath> {
        self.machine.sampler.is_listing = true;
        let listed = self.sample(Request {
            is_exhaustive: true,
            ..Request::default()
        });
        self.machine.sampler.is_listing = false;

        match listed {
            Ok(()) => std::mem::take(&mut self.machine.sampler.sample.paths),
            Err(_) => vec![ChoicePath::default()],
        }
    }

    /// Returns the record of each entry of [`Bias::arms`](crate::sampling::Bias::arms) that is in use.
    pub fn arm_records(&mut self) -> &mut [ArmRecord] {
        &mut self.machine.sampler.arm_records
    }
}
