//! Strict membership tests that never consult a failing filter, such as `<<>> \in Seq({s \in SUBSET S : p})`.
//!
//! TLC keeps such a filter symbolic, and the generated Rust builds it only to test a part of the element. Strict
//! evaluation builds it beforehand. If that fails, the test is repeated with a placeholder that fails on each use.

use super::builtins::{product, symbolic};
use super::member::MAX_INSPECTED;
use super::{Compiler, Scoped};
use crate::machine::Code;
use crate::spec::{Builtin, Term, TermKind};
use crate::value::{Symbolic, ValueId};

impl<'s> Compiler<'s> {
    /// Returns `true` if a test of membership in `set` may not need a filter that evaluating `set` builds.
    pub(super) fn defers_filter(&mut self, set: Scoped<'s>) -> bool {
        self.machine.is_strict
            && is_tested_by_parts(set.term)
            && !self.summary(set).is_impure
            && self.has_symbolic_filter(set)
    }

    /// Compiles the membership test `t` for a `set` that [defers a filter](Self::defers_filter).
    pub(super) fn deferred_membership(
        &mut self,
        t: Scoped<'s>,
        element: Code,
        set: Scoped<'s>,
        expected: bool,
    ) -> Code {
        let built = self.value(set);
        let unbuilt = self.with_placeholders(set);

        let code = Code::at(t.term.location, move |m| {
            let element = element.run(m)?;
            let is_member = match m.catch(|m| built.run(m))? {
                Ok(set) => m.contains(set, element)?,
                Err(error) => {
                    let set = unbuilt.run(m)?;
                    m.catch(|m| m.contains(set, element))?
                        .map_err(|_| m.raise(error))?
                }
            };
            Ok(ValueId::boolean(is_member == expected))
        });
        self.memoized(t, code)
    }

    /// Returns `true` if `set` is written with a filter that TLC leaves unbuilt when it evaluates `set`.
    fn has_symbolic_filter(&mut self, set: Scoped<'s>) -> bool {
        self.in_new_epoch(false, |compiler| {
            compiler.find_filter(set, &mut { MAX_INSPECTED })
        })
    }

    fn find_filter(&mut self, set: Scoped<'s>, budget: &mut u32) -> bool {
        let Some(left) = budget.checked_sub(1) else {
            return false;
        };
        *budget = left;

        let (set, _) = self.with_cells(|compiler| compiler.head(set));
        let mut has_filter = |part| self.find_filter(set.with(part), budget);
        if let Some((_, _, range)) = constructor(set.term) {
            return has_filter(range);
        }

        match &set.term.kind {
            TermKind::RecordSet(fields) => fields.iter().any(|(_, field)| has_filter(field)),
            TermKind::Builtin(Builtin::Product, factors) => factors.iter().any(has_filter),
            TermKind::Builtin(Builtin::If, parts) => parts[1..].iter().any(has_filter),
            TermKind::Filter(..) => self.is_symbolic_in_tlc(set),
            _ => operands(set.term).iter().any(has_filter) && self.is_symbolic_in_tlc(set),
        }
    }

    /// Compiles `set` with a placeholder for each part that has a symbolic filter and that the generated Rust builds as a
    /// whole. As in TLC, all other operands are evaluated.
    fn with_placeholders(&mut self, set: Scoped<'s>) -> Code {
        let location = set.term.location;
        if !self.has_symbolic_filter(set) {
            return self.value(set);
        }

        if let Some((form, domain, range)) = constructor(set.term) {
            let mut sets = self.values(domain, set.scope);
            sets.push(self.with_placeholders(set.with(range)));
            return symbolic(location, form, None, sets);
        }

        let codes = match &set.term.kind {
            TermKind::RecordSet(fields) => {
                let (shape, sets) = self.fields(fields, set.scope, Self::with_placeholders);

                // The generated Rust tests the fields in their written order, whereas `product` sorts them by name.
                if fields.is_sorted_by_key(|(name, _)| name) {
                    return product(location, shape, sets);
                }
                sets
            }
            TermKind::Builtin(Builtin::Product, factors) => {
                let sets = self.each_with_placeholders(set, factors);
                return product(location, ValueId::SEQUENCE, sets);
            }
            TermKind::Builtin(Builtin::If, parts) => {
                let condition = self.value(set.with(&parts[0]));
                let arms = self.each_with_placeholders(set, &parts[1..]);
                vec![Code::at(location, move |m| {
                    arms[usize::from(!condition.truth(m)?)].run(m)
                })]
            }
            TermKind::Local(..) | TermKind::Call(..) | TermKind::Let(..) => {
                vec![self.scoped(|compiler| {
                    let head = compiler.head(set);
                    compiler.with_placeholders(head)
                })]
            }
            _ => self.each_with_placeholders(set, operands(set.term)),
        };

        Code::at(location, move |m| {
            for code in &codes {
                code.run(m).and_then(|set| m.as_set(set))?;
            }

            // A union fails on each use if its operand is not a set.
            Ok(m.store.symbolic(Symbolic::Union, &[ValueId::TRUE]))
        })
    }

    fn each_with_placeholders(&mut self, set: Scoped<'s>, parts: &'s [Term]) -> Vec<Code> {
        parts
            .iter()
            .map(|part| self.with_placeholders(set.with(part)))
            .collect()
    }
}

/// Returns `true` if the generated Rust tests membership in `set` part by part.
fn is_tested_by_parts(set: &Term) -> bool {
    match &set.kind {
        TermKind::RecordSet(_) => true,
        TermKind::Builtin(Builtin::Product, factors) => factors.iter().any(is_tested_by_parts),
        TermKind::Builtin(Builtin::Naturals | Builtin::Integers | Builtin::Strings, _) => true,
        _ => constructor(set).is_some(),
    }
}

/// Splits `[D -> S]`, `SUBSET S` or `Seq(S)` into its form, the operands before `S`, and `S`.
fn constructor(set: &Term) -> Option<(Symbolic, &[Term], &Term)> {
    let (form, operands) = match &set.kind {
        TermKind::Builtin(Builtin::FunctionSet, operands) => (Symbolic::FunctionSet, operands),
        TermKind::Builtin(Builtin::PowerSet, operands) => (Symbolic::PowerSet, operands),
        TermKind::Builtin(Builtin::Sequences, operands) => (Symbolic::Sequences, operands),
        _ => return None,
    };

    let (range, domain) = operands.split_last()?;
    Some((form, domain, range))
}

/// Returns the sets from which a filter, union, intersection or difference is computed.
fn operands(set: &Term) -> &[Term] {
    match &set.kind {
        TermKind::Filter(binder, _) => std::slice::from_ref(&binder.set),
        TermKind::Builtin(
            Builtin::Union | Builtin::Intersection | Builtin::Difference,
            operands,
        ) => operands,
        _ => &[],
    }
}
