//! The obligations of properties: each initial state satisfies their initial predicates, and each step their actions.
//!
//! A property is never a hypothesis. The lemmas are thus proved without it, and it may assume them in both states.

use std::rc::Rc;
use std::sync::Arc;

use mpcal_eval::spec::Location;

use super::{Conjunct, Encoding, Obligation};
use crate::engine::{Goal, Settings};
use crate::problem::Property;
use crate::smt::Formula;
use crate::symbolic::{Symbolic, Unsupported};

impl<'p> Encoding<'p> {
    /// Returns the obligations of the properties that `settings` select.
    pub(super) fn for_properties(
        &mut self,
        settings: &Settings,
    ) -> Result<Vec<Obligation>, Unsupported> {
        let selects = |names: &[String], name: &str| {
            names.is_empty() || names.iter().any(|selected| selected == name)
        };

        let mut obligations = Vec::new();
        for property in self.system.properties() {
            if selects(&settings.only_lemmas, property.name) {
                obligations.extend(
                    self.for_property(property, &|step, _| selects(&settings.only_steps, step))?,
                );
            }
        }
        Ok(obligations)
    }

    /// Returns the obligations of the selected paths for `property`.
    pub(in crate::engine) fn for_property(
        &mut self,
        property: Property<'p>,
        selects: &dyn Fn(&str, Location) -> bool,
    ) -> Result<Vec<Obligation>, Unsupported> {
        let mut paths = self.system.paths_for(property);
        paths.retain(|(path, _)| selects(&path.step, path.location));

        let mut obligations = Vec::new();
        for (path, after) in paths {
            let claim = self.system.property_claim(property, &after)?;
            if claim.clauses.is_empty() {
                continue;
            }

            let passed: Rc<[Formula]> = if property.is_initial || self.system.cx.bound.is_some() {
                Rc::default()
            } else {
                self.lemmas_after(&after)?.into()
            };
            let conjuncts = claim.clauses.iter().map(|&(formula, location)| Conjunct {
                formula,
                passed: Rc::clone(&passed),
                goal: Goal::Property(Arc::clone(property.name)),
                location,
                step_location: path.location,
            });

            let plain = Obligation::new(&path.step, property.is_initial, conjuncts.collect());
            obligations.push(Obligation {
                guard: path.guard(),
                passed: path.passed,
                ..plain
            });
        }
        Ok(obligations)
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
