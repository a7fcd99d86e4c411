//! The obligations of properties: each initial state satisfies their initial predicates, and each step their actions.
//!
//! A clause that follows from the state before a step becomes a fact for the later obligations of that path. Any other
//! clause may assume the lemmas in both states, and therefore must not become a fact, or the proof would be circular.

use std::rc::Rc;
use std::sync::Arc;

use mpcal_eval::spec::Location;

use super::{Conjunct, Encoding, Obligation};
use crate::encode::Path;
use crate::engine::{Engine, Goal, Summary, schedule};
use crate::problem::Property;
use crate::smt::Formula;
use crate::symbolic::{Symbolic, Unsupported};

impl Engine<'_> {
    /// Proves the properties that need only the state before a step. Returns the other selected obligations.
    pub(in crate::engine) fn establish_properties(
        &mut self,
        summary: &mut Summary,
    ) -> Result<Vec<Obligation>, Unsupported> {
        // A property serves only the invariants and the properties after it.
        let mut properties = self.exact.system.properties();
        let mut invariants = self.problem.spec.invariants.iter();
        if !invariants.any(|lemma| self.settings.selects_lemma(&lemma.name)) {
            let is_selected = |property: &Property<'_>| self.settings.selects_lemma(property.name);
            let last = properties.iter().rposition(is_selected);
            properties.truncate(last.map_or(0, |index| index + 1));
        }

        let mut pending = Vec::new();
        for property in properties {
            let mut attempts = if self.is_large {
                schedule::LARGE_CLAIM
            } else {
                schedule::PROPERTY
            };

            let is_selected = self.settings.selects_lemma(property.name);
            for (index, (mut path, after)) in self
                .exact
                .system
                .paths_for(property)
                .into_iter()
                .enumerate()
            {
                path.passed.retain(|_| self.settings.assumes_no_failures);
                let obligation = match self.exact.for_property_on(property, path, &after) {
                    Err(_) if !is_selected => break,
                    result => result?,
                };
                let Some(obligation) =
                    obligation.filter(|obligation| self.settings.selects_step(&obligation.step))
                else {
                    continue;
                };
                if property.is_initial {
                    pending.extend(is_selected.then_some(obligation));
                    continue;
                }

                let is_cached = self.is_cached(&obligation);
                let untried = Vec::from_iter((!is_cached).then(|| obligation.clone()));
                let open = self.discharge(untried, attempts).pop();
                if open.is_some() {
                    // The property may be false, and must not take long on every path.
                    attempts = schedule::PROPERTY;
                }

                match open {
                    None => {
                        summary.total += usize::from(is_selected);
                        summary.cached += usize::from(is_selected && is_cached);
                        let clauses = obligation.conjuncts.iter().map(|conjunct| conjunct.formula);
                        self.exact.system.next.paths[index]
                            .0
                            .properties
                            .extend(clauses);
                    }
                    Some(mut rest) if is_selected => {
                        // With further premises, this is a new obligation.
                        rest.renew();
                        rest.passed.extend(self.exact.lemmas_after(&after)?);
                        pending.push(rest);
                    }
                    Some(_) => {}
                }
            }
        }
        Ok(pending)
    }
}

impl<'p> Encoding<'p> {
    /// Returns the obligations of the selected paths for `property`.
    pub(in crate::engine) fn for_property(
        &mut self,
        property: Property<'p>,
        selects: &dyn Fn(&str, Location) -> bool,
    ) -> Result<Vec<Obligation>, Unsupported> {
        let mut obligations = Vec::new();
        for (path, after) in self.system.paths_for(property) {
            if selects(&path.step, path.location) {
                obligations.extend(self.for_property_on(property, path, &after)?);
            }
        }
        Ok(obligations)
    }

    fn for_property_on(
        &mut self,
        property: Property<'p>,
        path: Path,
        after: &[Symbolic],
    ) -> Result<Option<Obligation>, Unsupported> {
        let claim = self.system.property_claim(property, after)?;
        if claim.clauses.is_empty() {
            return Ok(None);
        }

        let conjuncts = claim.clauses.iter().map(|&(formula, location)| Conjunct {
            guard: true.into(),
            formula,
            passed: Rc::default(),
            goal: Goal::Property(Arc::clone(property.name)),
            location,
            step_location: path.location,
        });
        let plain = Obligation::new(&path.step, property.is_initial, conjuncts.collect());
        Ok(Some(Obligation {
            guard: path.guard(),
            passed: path.passed,
            properties: path.properties,
            ..plain
        }))
    }

    /// Returns the clauses of the lemmas in the state `after`, except for those that are hypotheses anyway.
    fn lemmas_after(&mut self, after: &[Symbolic]) -> Result<Vec<Formula>, Unsupported> {
        let mut clauses = Vec::new();
        for (lemma, before) in &self.lemmas {
            let is_unchanged =
                |variable: &usize| self.system.state[*variable].is_same(&after[*variable]);
            if !before.reads.iter().all(is_unchanged) {
                let claim = self.system.claim(&lemma.term, after)?;
                clauses.extend(claim.clauses.iter().map(|(clause, _)| *clause));
            }
        }
        clauses.retain(|clause| !self.clauses.contains(clause));
        Ok(clauses)
    }
}
