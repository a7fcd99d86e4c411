//! The temporal conjuncts of a specification as nodes, for a search that checks liveness.
//!
//! The conjuncts are *plain* if each is `WF_v(A)` or `SF_v(A)`, where `v` lists all variables and `A` is a choice
//! between alternatives of the next-state relation, possibly behind a guard. PlusCal's fairness is plain. Then only the
//! guards are observers: the [reductions](crate::reduction) already preserve the steps of each alternative. Any other
//! conjunct observes every variable that it mentions.

use super::{Inliner, Outcome};
use crate::compile::analysis::Level;
use crate::compile::{Obligation, Scoped, Temporal};
use crate::graph::Form;
use crate::machine::Error;
use crate::spec::{Behaviour, Builtin, Term, TermKind};

/// Returns `true` if `formula` is a Boolean combination of formulas `[]<>F`, so that no prefix of a behaviour affects it.
fn ignores_prefix(formula: &Temporal) -> bool {
    match formula {
        Temporal::Predicate(_) => false,
        Temporal::Not(inner) => ignores_prefix(inner),
        Temporal::All(parts) => parts.iter().all(ignores_prefix),
        Temporal::Always(inner) => {
            matches!(&**inner, Temporal::Not(negated) if matches!(**negated, Temporal::Always(_)))
        }
    }
}

impl<'s> Inliner<'_, 's> {
    /// Adds the temporal conjuncts of the specification, which have the translations in `compiled`.
    pub(super) fn fairness(&mut self, compiled: &[Temporal]) -> Outcome<()> {
        let Some(Behaviour::Specification(formula)) = &self.compiler.spec.behaviour else {
            return Ok(());
        };
        let whole = Scoped::closed(&formula.term);

        let mut is_plain = true;
        for obligation in self.compiler.obligations(whole)? {
            if let Obligation::Temporal(instance) = obligation {
                is_plain = is_plain && self.is_plain(instance)?;
            }
        }
        self.is_in_plain_fairness = is_plain;

        let first_name = self.graph.temporal_names.len();
        self.temporal_conjuncts(whole)?;
        if compiled.iter().all(ignores_prefix) {
            let names = self.graph.temporal_names.drain(first_name..);
            self.graph.fair_names.extend(names.map(|(name, _)| name));
        }
        Ok(())
    }

    /// Inlines the temporal conjuncts of `t` with their quantifiers, whose single instances are not symmetric.
    fn temporal_conjuncts(&mut self, t: Scoped<'s>) -> Outcome<()> {
        if self.compiler.level(t) < Level::Temporal {
            return Ok(());
        }

        let t = self.compiler.temporal_head(t, &mut 0)?;
        if let TermKind::Builtin(Builtin::And, parts) = &t.term.kind {
            return parts
                .iter()
                .try_for_each(|part| self.temporal_conjuncts(t.with(part)));
        }

        let obligations = self.compiler.obligations(t)?;
        if obligations
            .iter()
            .any(|obligation| matches!(obligation, Obligation::Temporal(_)))
        {
            let conjunct = self.term(t)?;
            if !self.is_in_plain_fairness {
                self.graph.observers.push(conjunct);
            }
        }
        Ok(())
    }

    fn is_plain(&mut self, t: Scoped<'s>) -> Outcome<bool> {
        let TermKind::Builtin(Builtin::WeakFairness | Builtin::StrongFairness, operands) =
            &t.term.kind
        else {
            return Ok(false);
        };
        let [action, subscript] = &operands[..] else {
            return Ok(false);
        };

        let subscript = self.term(t.with(subscript))?;
        let has_all = self
            .graph
            .listed_variables(subscript)
            .is_some_and(|variables| {
                (0..self.compiler.spec.variables.len())
                    .all(|variable| variables.contains(&variable))
            });

        let action = t.with(action);
        let unguarded = self.compiler.split_guard(action);
        let action = unguarded.map_or(action, |[_, rest]| rest);
        Ok(has_all && self.compiler.implies_relation(action))
    }

    /// Inlines `t`, which is `WF` or `SF` with these `operands`, as a formula that has the same predicates.
    pub(super) fn fairness_condition(&mut self, t: Scoped<'s>, operands: &'s [Term]) -> Outcome {
        let location = t.location();
        let [action, subscript] = operands else {
            let message = "the analysis does not support fairness inside an instance";
            return Err(Error::new(message, Some(location)));
        };

        let step = |this: &mut Self| -> Outcome {
            let operands = this.terms(t, [action, subscript])?;
            let form = Form::Builtin(Builtin::ActionAndChange);
            Ok(this.graph.add(form, operands, location))
        };
        let mut predicates = vec![step(self)?];

        if !self.is_in_plain_fairness {
            let outer = std::mem::replace(&mut self.is_in_enabled, true);
            let step = step(self)?;
            self.is_in_enabled = outer;

            let form = Form::Builtin(Builtin::Enabled);
            predicates.push(self.graph.add(form, vec![step], location));
        } else if let Some([guard, _]) = self.compiler.split_guard(t.with(action)) {
            let guard = self.term(guard)?;
            self.graph.observers.push(guard);
        }

        let either = self
            .graph
            .add(Form::Builtin(Builtin::Or), predicates, location);
        Ok(self
            .graph
            .add(Form::Builtin(Builtin::Always), vec![either], location))
    }
}
