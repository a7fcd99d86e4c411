//! The recognition of the comparisons that a [`Selection`] evaluates, and the `\E` that uses one.

use super::action::Continuation;
use super::analysis::Level;
use super::bounds::Bounds;
use super::{Compiler, Scoped};
use crate::machine::{
    Code, Column, Comparison, Eval, Machine, Pattern, Region, Selection, SelectionCache,
};
use crate::spec::{Builtin, TermKind};

/// The number of conjuncts that are inspected.
const MAX_CONJUNCTS: usize = 16;

impl<'s> Compiler<'s> {
    /// Returns the selection for an `\E` with these `bounds` and this `body`, if it has one. `set` is its first set.
    pub(super) fn selection(
        &mut self,
        bounds: &Bounds,
        set: Scoped<'s>,
        body: Scoped<'s>,
    ) -> Option<Selection> {
        let [(Pattern::Name(element), _)] = bounds.0[..] else {
            return None;
        };
        // TLC's simulation counts each element of a constant set as an action.
        if self.level(set) != Level::State {
            return None;
        }

        let (mut shared, _) =
            self.with_cells(|compiler| compiler.leading_comparisons(body, element));
        let reads_element = |side: &Column| !matches!(side, Column::Constant(_) | Column::Local(_));
        if !shared
            .iter()
            .flat_map(|comparison| &comparison.sides)
            .any(reads_element)
        {
            return None;
        }

        let is_shared = |comparison: &&Comparison| {
            !comparison
                .sides
                .iter()
                .any(|side| matches!(side, Column::Local(_)))
        };
        let others = shared.split_off(shared.iter().take_while(is_shared).count());
        self.machine.selections.push(SelectionCache::default());
        Some(Selection {
            cache: self.machine.selections.len() - 1,
            shared,
            others,
        })
    }

    fn leading_comparisons(&mut self, body: Scoped<'s>, element: u32) -> Vec<Comparison> {
        let mut comparisons = Vec::new();
        let mut pending = vec![body];
        for _ in 0..MAX_CONJUNCTS {
            let Some(t) = pending.pop().map(|t| self.head(t)) else {
                break;
            };
            if let TermKind::Builtin(Builtin::And, parts) = &t.term.kind {
                pending.extend(parts.iter().rev().map(|part| t.with(part)));
                continue;
            }

            let Some(comparison) = self.comparison(t, element) else {
                break;
            };
            comparisons.push(comparison);
        }
        comparisons
    }

    fn comparison(&mut self, t: Scoped<'s>, element: u32) -> Option<Comparison> {
        let TermKind::Builtin(operator, sides) = &t.term.kind else {
            return None;
        };
        let results = match operator {
            Builtin::Equal => [false, true, false],
            Builtin::NotEqual => [true, false, true],
            Builtin::Less => [true, false, false],
            Builtin::LessOrEqual => [true, true, false],
            Builtin::Greater => [false, false, true],
            Builtin::GreaterOrEqual => [false, true, true],
            _ => return None,
        };

        let mut side = |at: usize| {
            let column = self.column(t.with(&sides[at]), element)?;
            (!matches!(column, Column::Local(local) if local == element)).then_some(column)
        };
        Some(Comparison {
            sides: [side(0)?, side(1)?],
            results,
        })
    }

    /// Returns the column for `t`. The element itself is the [`Column::Local`] with the index `element`.
    fn column(&mut self, t: Scoped<'s>, element: u32) -> Option<Column> {
        let t = self.head(t);
        let operands = match &t.term.kind {
            TermKind::Builtin(Builtin::Apply, operands) => operands,
            TermKind::Literal(_) | TermKind::Local(..) if !self.summary(t).is_impure => {
                return match self.value(t) {
                    Code::Constant(value) if value.is_immediate() => Some(Column::Constant(value)),
                    Code::Local(local) => Some(Column::Local(local)),
                    _ => None,
                };
            }
            _ => return None,
        };

        let function = self.head(t.with(&operands[0]));
        match (
            &function.term.kind,
            self.column(t.with(&operands[1]), element)?,
        ) {
            (TermKind::Variable(variable), Column::Local(local)) if local == element => {
                Some(Column::Entry(*variable))
            }
            (TermKind::Variable(variable), Column::Field(name)) => {
                Some(Column::Lookup(*variable, name))
            }
            (_, Column::Constant(name)) => {
                let is_element = matches!(self.column(function, element)?, Column::Local(local) if local == element);
                is_element.then_some(Column::Field(name))
            }
            _ => None,
        }
    }
}

impl Bounds {
    /// Enumerates or samples the elements that `selection` leaves, until `visit` returns `true`.
    pub(super) fn any_selected(
        &self,
        m: &mut Machine,
        selection: &Selection,
        site: u32,
        visit: Continuation<'_>,
    ) -> Eval<bool> {
        let (pattern, set) = &self.0[0];
        let mut set = set.run(m)?;

        // A path holds positions among the selected elements, which must not depend on whether a cache has built the set.
        if m.sampler.is_active && !m.is_sampled_unbuilt(set)? {
            set = m.explicit_set(set)?;
        }

        let visit = |m: &mut Machine, element| {
            pattern.bind(m, element)?;
            visit(m)
        };
        if !set.is_set() {
            return match m.sampler.is_active {
                true => m.sample_elements(site, set, &mut |m, _, element| visit(m, element)),
                false => super::bounds::any_element::<true>(m, set, visit),
            };
        }

        let start = m.stack.len();
        m.push_selected(selection, set)?;
        let count = m.stack.len() - start;

        let mut is_done = false;
        if m.sampler.is_active && count > 0 {
            let element_at = |m: &mut Machine, at| m.stack[start + at as usize];
            is_done =
                m.sample_alternatives(site, count as u64, element_at, &mut |m, _, element| {
                    visit(m, element)
                })?;
        } else {
            let mut region = Region::new(m);
            for at in start..start + count {
                m.tick()?;
                is_done = visit(m, m.stack[at])?;
                if is_done {
                    break;
                }
                region.end_iteration(m);
            }
        }
        m.stack.truncate(start);
        Ok(is_done)
    }
}
