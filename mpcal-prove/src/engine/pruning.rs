//! The removal of dead paths and of corollaries from a large system, before its obligations are built.

use foldhash::{HashMap, HashSet};

use super::Engine;
use super::guided::Effort;
use super::obligations::Obligation;
use crate::smt::{Formula, clauses};
use crate::solver::TIME_LIMIT;

impl Engine<'_> {
    pub(super) fn prune(&mut self) {
        self.remove_dead_paths();
        if self.settings.assumes_no_failures {
            self.remove_evident_checks();
        }
        self.find_corollaries();
    }

    /// Removes the paths that no state with the lemmas enables.
    fn remove_dead_paths(&mut self) {
        let paths = self.exact.system.next.paths.iter();
        let claims: Vec<_> = paths
            .map(|(path, _)| Obligation::denial(path.guard(), false))
            .collect();

        let mut are_dead = self.try_shortcuts(&claims, Effort::Glance).into_iter();
        let paths = &mut self.exact.system.next.paths;
        paths.retain(|_| are_dead.next() != Some(true));
    }

    /// Returns `true` for each claim that is proved. Skips those that have resisted the same effort in an earlier run.
    pub(super) fn try_shortcuts(&self, claims: &[Obligation], effort: Effort) -> Vec<bool> {
        let attempt = format!(
            "{effort:?} {:?} {}",
            self.settings.timeout, self.settings.seed
        );
        let hypotheses = |claim: &Obligation| -> Vec<_> {
            let usable = self.exact.hypotheses(claim);
            usable.map(|hypothesis| hypothesis.clause).collect()
        };
        let has_resisted = |claim: &Obligation| {
            let clauses = hypotheses(claim);

            // An edit of one lemma seldom kills a path, and that path's obligations would then be easy.
            let tolerance = match effort {
                Effort::Glance => clauses.len() / 10,
                Effort::Seconds(_) | Effort::DeepSeconds(_) => 0,
            };
            let added = self
                .cache
                .added_since_failure(claim.key(), &attempt, &clauses);
            added.is_some_and(|count| count <= tolerance)
        };

        let mut results: Vec<_> = claims.iter().map(|claim| self.is_cached(claim)).collect();
        let (indices, untried): (Vec<_>, Vec<_>) = claims
            .iter()
            .cloned()
            .enumerate()
            .filter(|(index, claim)| !results[*index] && !has_resisted(claim))
            .unzip();

        for (index, rest) in indices.into_iter().zip(self.instantiate(&untried, effort)) {
            results[index] = rest.is_none();

            // An interrupt or a missing solver says nothing about the claim.
            if rest.is_some_and(|rest| rest.is_doubtful || rest.reason == TIME_LIMIT)
                && !self.is_stopped()
            {
                let claim = &claims[index];
                self.cache
                    .insert_failure(claim.key(), &attempt, &hypotheses(claim));
            }
        }
        results
    }

    /// Splits the checks that each path has passed, and removes those that its guard evidently implies.
    fn remove_evident_checks(&mut self) {
        let mut known = HashMap::default();
        let mut pool = Vec::new();

        for (path, _) in &mut self.exact.system.next.paths {
            let guard = path.guard();
            let mut seen = HashSet::default();
            for check in std::mem::take(&mut path.passed) {
                let parts = known.entry(check).or_insert_with(|| clauses::split(check));
                let is_needed = |part: &&Formula| {
                    seen.insert(**part)
                        && !guard
                            .implies(clauses::open_with(**part, &mut pool))
                            .is_true()
                };
                path.passed.extend(parts.iter().filter(is_needed));
            }
        }
    }

    /// Finds the lemmas that follow from those before them.
    fn find_corollaries(&mut self) {
        let count = self.problem.spec.invariants.len();
        for lemma in 0..count {
            if !self
                .settings
                .selects_lemma(&self.problem.spec.invariants[lemma].name)
            {
                continue;
            }

            let claim = self.exact.corollary(lemma, (lemma..count).collect());
            if self.try_shortcuts(&[claim], Effort::Seconds(1))[0] {
                self.corollaries.insert(lemma, true);
            }
        }
    }
}
