//! The transfer functions of the properties, which see the state under the names of the translation.

use super::analysis::Analysis;
use super::misuse::Misuse;
use super::taint::{Part, Taint};
use crate::ir::resolved::{Clause, ClauseBinding, Formula, Initial, Observation, Role, VariableId};

impl<'m> Analysis<'m> {
    /// Interprets every formula that the configuration names.
    pub(super) fn properties(&mut self) {
        let Some(properties) = &self.model.questions else {
            return;
        };

        for (placeholder, observation) in &properties.observed {
            // Nothing flows back from a placeholder, so it needs no further round.
            self.variables[placeholder.index()] = self.observe(*observation);
        }

        // An alias only changes how a counterexample is printed.
        for property in properties.all.iter().filter(|it| it.role != Role::Alias) {
            for clause in &property.clauses {
                self.clause(clause, property.role);
            }
        }

        if let Some(specification) = &properties.specification {
            for condition in &specification.initially {
                self.inspect(condition, Misuse::Inspection);
            }

            self.is_stuttering = true;
            for action in &specification.idle {
                self.inspect(action, Misuse::Inspection);
            }
            self.is_stuttering = false;
        }
    }

    fn clause(&mut self, clause: &'m Clause, role: Role) {
        for given in &clause.given {
            match given {
                ClauseBinding::Each(binding) => _ = self.bind_element(binding),
                ClauseBinding::Is(name, value) => {
                    let taint = self.expr(value);
                    self.bind(*name, taint);
                }
            }
        }

        // The checker compares views only with each other, and they all have the same constant for the time.
        let head = clause.formula.head();
        let taint = self.expr(head);
        if role != Role::View {
            self.forbid(&taint, Misuse::Inspection, head.span);
        }

        // A step that changes only an instant stutters in a check, but must satisfy the action on a node.
        match &clause.formula {
            Formula::Steps(_, Some(subscript)) => _ = self.inspect(subscript, Misuse::Subscript),
            Formula::Steps(action, None) if role == Role::Property => {
                let changing = self.state(|variable| !self.is_behind_clock(variable));
                self.forbid(&changing, Misuse::Subscript, action.span);
            }
            Formula::Steps(_, None) | Formula::Initially(_) | Formula::Always(_) => {}
        }
    }

    fn observe(&self, observation: Observation) -> Taint {
        let processes = &self.model.processes;
        let (variable, is_indexed) = match observation {
            Observation::ProgramCounter | Observation::HasEnded => return Taint::default(),
            Observation::Identifiers => return Taint::clean(),
            Observation::Everything => return self.state(|_| true),
            Observation::OfProcess(process, variable) => {
                let selves = &processes[process].selves;
                (variable, matches!(selves, Initial::Element(_)))
            }
            Observation::OfProcedure(_, variable) => {
                let mut all = processes.iter().map(|process| &process.selves);
                (variable, all.any(|selves| !matches!(selves, Initial::None)))
            }
        };

        let taint = self.variables[variable.index()].clone();
        match is_indexed {
            true => taint.inside(&[Part::Entry]),
            false => taint,
        }
    }

    /// Returns the taint of a tuple of the variables that `is_wanted` accepts, such as `vars`.
    fn state(&self, is_wanted: impl Fn(VariableId) -> bool) -> Taint {
        let observed = self.model.questions.iter().flat_map(|it| &it.observed);
        let placeholders: Vec<_> = observed.map(|(id, _)| *id).collect();

        let variables = (0..).map(VariableId).zip(&self.variables);
        let wanted = variables.filter(|(id, _)| is_wanted(*id) && !placeholders.contains(id));
        let any: Taint = wanted.map(|(_, taint)| taint.clone()).collect();

        // A local variable may be a function from process ids.
        let indexed = any.clone().inside(&[Part::Entry]);
        any.join(indexed).inside(&[Part::Entry])
    }

    fn is_behind_clock(&self, variable: VariableId) -> bool {
        let mut referents = self.referents.values().flatten();
        referents.any(|(referent, mapping)| {
            *referent == variable && mapping.is_some_and(|id| self.model.is_clock(id))
        })
    }
}
