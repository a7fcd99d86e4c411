//! The terms that only a front end for [embedded](crate::embedded) evaluation produces: terms with parameters, and the
//! wrappers that count evaluations or attribute differences from TLC.

use super::analysis::Level;
use super::scope::Binding;
use super::{Compiler, Predicate, Scoped};
use crate::difference::Difference;
use crate::machine::Code;
use crate::spec::{LocalId, Term};

impl<'s> Compiler<'s> {
    /// Returns `term` with each free name bound to its local in `parameters`, to which the missing locals are added.
    pub(crate) fn with_parameters(
        &mut self,
        term: &'s Term,
        parameters: &mut Vec<Option<u32>>,
    ) -> Scoped<'s> {
        let mut t = Scoped::closed(term);
        for id in &self.analysis.term(self.spec, term).free {
            let local = self.parameter(*id, parameters);
            t.scope = self.scopes.bind(*id, Binding::Local(local, None), t.scope);
        }
        t
    }

    /// Returns the local of the name `id` in `parameters`, to which it is added if it is missing.
    pub(super) fn parameter(&mut self, id: LocalId, parameters: &mut Vec<Option<u32>>) -> u32 {
        parameters.resize(parameters.len().max(id.0 as usize + 1), None);
        *parameters[id.0 as usize].get_or_insert_with(|| self.new_local())
    }

    /// Adds the code that `compile` makes for a term outside any other to the predicates, and returns its index.
    pub(crate) fn add_expression(
        &mut self,
        t: Scoped<'s>,
        compile: impl FnOnce(&mut Self, Scoped<'s>) -> Code,
    ) -> usize {
        self.analysis.count_root(t.term);
        let is_step = self.level(t) >= Level::Action;
        let code = self.in_new_epoch(false, |compiler| compile(compiler, t));
        self.predicates.push(Predicate { code, is_step });
        self.predicates.len() - 1
    }

    /// Compiles [`Builtin::WithCounter`](crate::spec::Builtin::WithCounter).
    pub(super) fn counted(&mut self, counter: usize, operand: Scoped<'s>) -> Code {
        let code = self.value(operand);
        Code::new(move |m| {
            m.counts.resize(m.counts.len().max(counter + 1), 0);
            m.counts[counter] += 1;
            code.run(m)
        })
    }

    /// Compiles [`Builtin::WithDifference`](crate::spec::Builtin::WithDifference).
    pub(super) fn differing(
        &mut self,
        t: Scoped<'s>,
        difference: Difference,
        operands: &'s [Term],
    ) -> Code {
        let code = self.value(t.with(&operands[0]));
        let expected = operands.get(1).map(|term| self.value(t.with(term)));

        Code::at(t.term.location, move |m| {
            let value = code.run(m)?;
            let is_same = m.catch(|m| {
                let Some(expected) = &expected else {
                    return Ok(false);
                };
                let expected = expected.run(m)?;
                m.equal(value, expected)
            })?;

            if !is_same.unwrap_or(false) {
                m.notice(difference);
            }
            Ok(value)
        })
    }

    /// Compiles [`Builtin::LibraryCall`](crate::spec::Builtin::LibraryCall).
    pub(super) fn library_call(&mut self, t: Scoped<'s>, operands: &'s [Term]) -> Code {
        let location = t.term.location;
        let mut arguments = self.values(operands, t.scope);
        let call = arguments.remove(0);
        arguments.retain(|argument| !matches!(argument, Code::Constant(_)));
        Code::at(location, move |m| {
            let result = m.attributing(location, |m| call.run(m))?;
            for argument in &arguments {
                if m.catch(|m| argument.run(m))?.is_err() {
                    m.attribute(Difference::UnusedFailure, location);
                }
            }
            Ok(result)
        })
    }
}
