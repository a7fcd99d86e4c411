//! The removal of dead paths and of corollaries from a large system, before its obligations are built.

use foldhash::{HashMap, HashSet};

use super::guided::Effort;
use super::obligations::Obligation;
use super::Engine;
use crate::smt::{clauses, Formula};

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
        let claim = |guard: &Formula| Obligation::denial(*guard, false);
        let (mut dead, untried): (Vec<_>, Vec<_>) = paths
            .map(|(path, _)| path.guard())
            .partition(|guard| self.is_cached(&claim(guard)));

        let claims: Vec<_> = untried.iter().map(claim).collect();
        let results = untried
            .into_iter()
            .zip(self.instantiate(&claims, Effort::Glance));
        dead.extend(results.filter_map(|(guard, open)| open.is_none().then_some(guard)));

        let paths = &mut self.exact.system.next.paths;
        paths.retain(|(path, _)| !dead.contains(&path.guard()));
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
            if self.is_cached(&claim) || self.instantiate(&[claim], Effort::Seconds(1))[0].is_none()
            {
                self.corollaries.insert(lemma, true);
            }
        }
    }
}
