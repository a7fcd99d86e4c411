//! The analysis that finds the [inputs](Input) of a term, for a memo table that is keyed by their values.
//!
//! It must find everything on which the term depends, or give up. The table would ignore a change to any other input.

use std::collections::BTreeSet;

use super::analysis::{Level, each_bound};
use super::scope::{Binding, Scope};
use super::{Compiler, Scoped};
use crate::machine::{Code, Input, Source, ValueSite};
use crate::spec::{Builtin, TermKind};
use crate::value::ValueId;

/// The number of subterms, with all calls inlined, after which the analysis gives up.
const MAX_VISITS: usize = 1000;

/// The limit on the visits for the next-state relation, and again for the rest. Later terms get no table.
const MAX_TOTAL_VISITS: usize = 300_000;

const MAX_INPUTS: usize = 24;

/// The state of the analysis of one term.
#[derive(Default)]
struct Collector {
    inputs: BTreeSet<Input>,
    visit_count: usize,
}

impl<'s> Compiler<'s> {
    /// Adds a [`ValueSite`] to `code`, if the term `t` uses only single entries of some function.
    pub(super) fn memoized_by_value(&mut self, t: Scoped<'s>, code: Code) -> Code {
        let Some(site) = self.value_site(t) else {
            return code;
        };
        Code::new(move |m| m.memoized_by_value(&site, &code))
    }

    fn value_site(&mut self, t: Scoped<'s>) -> Option<ValueSite> {
        let summary = self.summary(t);
        let is_state_function =
            summary.level <= Level::State && !summary.has_prime && !summary.has_enabled;
        if !self.may_simulate || !summary.has_locals || summary.is_impure || !is_state_function {
            return None;
        }

        if summary.size as usize >= MAX_VISITS || self.input_visit_count > MAX_TOTAL_VISITS {
            return None;
        }

        let mut collector = Collector::default();
        let result = self.collect_inputs(t, &mut collector);
        self.input_visit_count += collector.visit_count;
        result?;

        // If a whole function is an input, the key of an entry determines that entry.
        let simplified = |input: &Input| match *input {
            Input::Entry(function, key) if collector.inputs.contains(&Input::Whole(function)) => {
                Input::Whole(Source::Local(key))
            }
            Input::Entry(..) | Input::Whole(_) => *input,
        };
        let inputs: BTreeSet<_> = collector.inputs.iter().map(simplified).collect();

        let has_entry = inputs.iter().any(|input| matches!(input, Input::Entry(..)));
        (has_entry && inputs.len() <= MAX_INPUTS)
            .then(|| ValueSite::new(self.machine.memo.add_table(), inputs, summary.size))
    }

    /// Adds the inputs of `t`. Returns `None` if they are not known.
    fn collect_inputs(&mut self, t: Scoped<'s>, collector: &mut Collector) -> Option<()> {
        collector.visit_count += 1;
        each_bound(t.term, |_| collector.visit_count += 1);
        if collector.visit_count > MAX_VISITS || self.auxiliary_variable(t).is_some() {
            return None;
        }
        if self.summary(t).is_constant() {
            return Some(());
        }
        if let Some(input) = self.as_input(t) {
            collector.inputs.insert(input);
            return Some(());
        }

        // The arguments determine a call of a constant operator, even of a recursive one.
        let is_constant = |id| self.analysis.definition(id).is_constant();
        let is_constant_call = matches!(t.term.kind, TermKind::Call(id, _) if is_constant(id));
        let is_reference = matches!(
            t.term.kind,
            TermKind::Call(..) | TermKind::Local(..) | TermKind::Let(..)
        );
        if is_reference && !is_constant_call {
            // At this level, unfolding creates no cells.
            let body = self.unfold(t, Level::Constant)?;
            return self.collect_inputs(body, collector);
        }

        let scope = self.hiding_bound_names(t)?;
        let mut result = Some(());
        t.term.each_child(|term| {
            result = result.and_then(|()| self.collect_inputs(Scoped { term, scope }, collector));
        });
        result
    }

    /// Returns a scope for all children of `t` in which the names that `t` binds count as constants. Returns `None` if a
    /// child also uses one of those names for something outside `t`.
    fn hiding_bound_names(&mut self, t: Scoped<'s>) -> Option<Scope> {
        let facts = self.analysis.term(self.spec, t.term);
        let mut names = Vec::new();
        each_bound(t.term, |id| names.push(id));

        names.into_iter().try_fold(t.scope, |scope, id| {
            let placeholder = Binding::Value(ValueId::NONE);
            (!facts.free.contains(&id)).then(|| self.scopes.bind(id, placeholder, scope))
        })
    }

    fn as_input(&self, t: Scoped<'s>) -> Option<Input> {
        let TermKind::Builtin(Builtin::Apply, operands) = &t.term.kind else {
            return self.as_source(t).map(Input::Whole);
        };

        let function = self.as_source(t.with(&operands[0]))?;
        match self.as_source(t.with(&operands[1]))? {
            Source::Local(key) => Some(Input::Entry(function, key)),
            Source::Variable(_) => None,
        }
    }

    fn as_source(&self, t: Scoped<'s>) -> Option<Source> {
        if let TermKind::Variable(variable) = t.term.kind {
            return Some(Source::Variable(variable as u32));
        }
        match self.scopes.binding(self.passed_binding(t)?) {
            Binding::Local(local, _) => Some(Source::Local(*local)),
            Binding::Thunk(thunk) => self.as_source(thunk.body),
            Binding::Value(_) | Binding::Operator(_) => None,
        }
    }
}
