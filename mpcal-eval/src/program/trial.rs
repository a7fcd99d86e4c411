//! The trial of a symmetry whose gain is uncertain, on the first states of a search.
//!
//! A counter issues its ids in one order, so the permutations of a reachable state may all be unreachable. Canonical
//! forms then only cost time. The trial is deterministic, because a resumed search and the processes of a distributed
//! one must come to the same decision.

use std::collections::VecDeque;
use std::sync::Arc;

use foldhash::HashSet;

use super::reducing::ADVISORY_BUDGET;
use super::{Evaluator, Program, ProgramSource};
use crate::reduction::{Canonicalizer, Reduction};

/// The number of states in a trial.
const STATE_COUNT: usize = 10_000;

/// The work after which a trial ends without a result.
const MAX_WORK: u64 = 20_000_000;

/// The share of the states, in percent, that a symmetry must save.
const MIN_SAVING: usize = 20;

impl Program {
    /// Returns `true` if the reduction `symmetric` leaves nearly all of the states that `plain` leaves, and the search
    /// is long enough for the cost to matter.
    pub(super) fn saves_little(
        self: &Arc<Self>,
        source: ProgramSource<'_>,
        symmetric: &Reduction,
        plain: Option<&Reduction>,
    ) -> bool {
        let mut evaluator = Evaluator::bounded(self.clone(), MAX_WORK);
        let mut frontier = VecDeque::from(self.first_states(source, STATE_COUNT, ADVISORY_BUDGET));
        let mut plain_digests = Canonicalizer::default();
        let mut symmetric_digests = Canonicalizer::default();
        let mut visited = HashSet::default();
        let mut orbits = HashSet::default();

        while let Some(state) = frontier.pop_front() {
            evaluator.load(&state);
            let digest = match plain {
                Some(plain) => evaluator.digest_under(plain, &mut plain_digests),
                None => evaluator.exact_digest(None),
            };
            if !visited.insert(digest) {
                continue;
            }

            orbits.insert(evaluator.digest_under(symmetric, &mut symmetric_digests));
            if visited.len() == STATE_COUNT {
                return 100 * orbits.len() > (100 - MIN_SAVING) * STATE_COUNT;
            }

            // The states at the end of a longer frontier would never have their turn.
            if frontier.len() < 8 * STATE_COUNT {
                if source.expand(&mut evaluator).is_err() {
                    return false;
                }
                frontier.extend(self.allowed_successors(&mut evaluator, &state));
            }
        }
        false
    }
}
