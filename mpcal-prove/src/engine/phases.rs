//! The order of the attempts and of the searches for counterexamples. A wrong lemma should fail soon, so no obligation
//! gets a long attempt before all have had a short one.

use super::obligations::Obligation;
use super::schedule::{self, Schedule};
use super::witnesses::Searches;
use super::{Engine, Open, Summary, Witness, is_reported_enough};

impl Engine<'_> {
    /// Tries `pending`, and reports those that stay open. Returns the first for which `confirm` accepts a witness.
    pub(super) fn run_phases(
        &mut self,
        pending: Vec<Obligation>,
        summary: &mut Summary,
        progress: &mut dyn FnMut(usize, usize),
        confirm: &mut dyn FnMut(&Open, &Witness) -> bool,
    ) -> Option<Open> {
        let is_large = self.is_large;
        let schedule = Schedule::new(self.settings.timeout, is_large);
        if is_large && !self.settings.only_lemmas.is_empty() {
            return self.retry(&pending, &schedule, summary, progress, confirm);
        }

        let mut searches = Searches::default();
        let mut done = summary.total - pending.len();

        let mut hard: Vec<Obligation> = Vec::new();
        let mut postponed = Vec::new();
        for batch in pending.chunks(2 * self.settings.threads) {
            progress(done, summary.total);
            let mut resisting = batch.to_vec();
            postpone(&mut resisting, &hard, &mut postponed);

            while !resisting.is_empty() && !self.is_stopped() {
                resisting = self.discharge(resisting, schedule.first);

                // A solver's model is a good sign of a counterexample, so these come before further attempts. A
                // bounded encoding of a large system takes longer than those.
                let doubtful = resisting
                    .iter()
                    .filter(|obligation| obligation.is_doubtful && !is_large);
                if let Some(open) =
                    self.refute(&Vec::from_iter(doubtful.cloned()), &mut searches, confirm)
                {
                    return Some(open);
                }

                self.test_corollaries(&resisting);
                let mut parts: Vec<_> = resisting.iter_mut().map(Obligation::take_first).collect();
                parts.retain(|part| !self.is_cached(part));
                parts = self.discharge(parts, schedule.second);
                if !is_large && let Some(open) = self.refute(&parts, &mut searches, confirm) {
                    return Some(open);
                }

                hard.extend(parts);
                postpone(&mut resisting, &hard, &mut postponed);
            }

            if self.is_stopped() {
                hard.iter().for_each(|part| self.report(part, summary));
                return None;
            }
            done += batch.len();
        }

        let whole = [schedule.first, schedule.second, &schedule.last].concat();
        let postponed: Vec<_> = postponed.iter().flat_map(Obligation::split).collect();
        let threads = self.settings.threads;
        let hard = hard.chunks(threads).map(|batch| (batch, &schedule.last));
        for (batch, attempts) in hard.chain(postponed.chunks(threads).map(|batch| (batch, &whole)))
        {
            let mut parts = batch.to_vec();
            parts.retain(|part| !self.is_redundant(part, summary) && !self.is_cached(part));

            progress(summary.total - 1, summary.total);
            let open = self.discharge(parts, attempts);
            if let Some(refuted) = self.refute(&open, &mut searches, confirm) {
                return Some(refuted);
            }
            open.iter().for_each(|part| self.report(part, summary));
        }
        None
    }

    /// Tries selected lemmas of a large system. Their author waits for the first open conjunct, so each gets all of
    /// its attempts at once.
    fn retry(
        &mut self,
        pending: &[Obligation],
        schedule: &Schedule,
        summary: &mut Summary,
        progress: &mut dyn FnMut(usize, usize),
        confirm: &mut dyn FnMut(&Open, &Witness) -> bool,
    ) -> Option<Open> {
        let attempts = [schedule.second, &schedule.last].concat();
        let mut searches = Searches::default();
        let mut done = summary.total - pending.len();

        for batch in pending.chunks(self.settings.threads) {
            progress(done, summary.total);
            let mut resisting = batch.to_vec();
            while !resisting.is_empty() {
                resisting
                    .retain(|rest| !rest.conjuncts.is_empty() && !self.is_redundant(rest, summary));
                resisting = self.discharge(resisting, schedule.first);
                if self.is_stopped() {
                    return None;
                }

                self.test_corollaries(&resisting);
                let mut parts: Vec<_> = resisting.iter_mut().map(Obligation::take_first).collect();
                parts.retain(|part| !self.is_cached(part));
                let open = self.discharge(parts, &attempts);
                if let Some(refuted) = self.refute(&open, &mut searches, confirm) {
                    return Some(refuted);
                }
                open.iter().for_each(|part| self.report(part, summary));
            }
            done += batch.len();
        }
        None
    }

    /// Returns `true` if the proof has already failed on an obligation like this one. In a large system, every failure
    /// takes long, so one for each lemma is enough.
    fn is_redundant(&self, obligation: &Obligation, summary: &Summary) -> bool {
        let open = obligation.open();
        let has_failed = summary.open.iter().any(|known| known.goal == open.goal);
        (self.is_large && has_failed) || is_reported_enough(&summary.open, &open)
    }

    /// Tests whether the lemmas of `obligations` follow from the others in the same state.
    fn test_corollaries(&mut self, obligations: &[Obligation]) {
        for lemma in obligations.iter().filter_map(|obligation| obligation.lemma) {
            if self.corollaries.contains_key(&lemma) {
                continue;
            }

            // A corollary must not rest on an earlier one, which may rest on it.
            let earlier = self
                .corollaries
                .iter()
                .filter(|(_, holds)| **holds)
                .map(|(index, _)| *index);

            // Pruning has not tested the unselected lemmas, and the whole proof may derive later ones from this one.
            let invariants = &self.problem.spec.invariants;
            let untested = (lemma..invariants.len()).filter(|index| {
                self.is_large && !self.settings.selects_lemma(&invariants[*index].name)
            });

            let claim = self
                .exact
                .corollary(lemma, earlier.chain(untested).collect());
            let attempts = if self.is_large {
                schedule::LARGE_CLAIM
            } else {
                schedule::COROLLARY
            };
            let holds = self.is_cached(&claim) || self.discharge(vec![claim], attempts).is_empty();
            self.corollaries.insert(lemma, holds);
        }
    }
}

/// Moves the conjuncts that resemble `hard` ones to `postponed`, because they would probably resist too.
fn postpone(
    obligations: &mut Vec<Obligation>,
    hard: &[Obligation],
    postponed: &mut Vec<Obligation>,
) {
    let known: Vec<_> = hard.iter().map(Obligation::open).collect();
    for obligation in obligations.iter_mut().filter(|_| !hard.is_empty()) {
        let mut later = obligation.clone();
        (later.conjuncts, obligation.conjuncts) = obligation
            .conjuncts
            .iter()
            .cloned()
            .partition(|conjunct| is_reported_enough(&known, &obligation.describe(conjunct)));
        postponed.push(later);
    }
    obligations.retain(|obligation| !obligation.conjuncts.is_empty());
}
