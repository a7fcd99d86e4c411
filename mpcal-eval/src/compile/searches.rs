//! The quantifiers and `CHOOSE` expressions that follow the generated Rust in their order and their limits.
//!
//! A search succeeds on a huge, unbuilt set if it ends early. Apart from a range, which no search builds, only a
//! [marked](crate::Marks::streamed) set may stay unbuilt, or the checker would pass a step that stops a node.

use super::bounds::{Bounds, any_element};
use super::strict::form;
use super::{Compiler, Scoped};
use crate::difference::Difference;
use crate::machine::{Code, Eval, Machine};
use crate::spec::{Binder, Builtin, Location, Term, TermKind};
use crate::value::ValueId;

impl<'s> Compiler<'s> {
    /// Returns `true` if `binder` belongs to a step, and its set is written in a form that a search does not build.
    pub(super) fn is_unbuilt(&self, binder: &Binder) -> bool {
        let mut set = &binder.set;
        if matches!(form(set), TermKind::Builtin(Builtin::Interval, _)) {
            return self.machine.is_strict;
        }

        // The other forms may have a name. The count ends a cycle of definitions.
        let definitions = &self.spec.definitions;
        for _ in definitions {
            match form(set) {
                TermKind::Call(id, arguments) if arguments.is_empty() => {
                    set = &definitions[id.0 as usize].body;
                }
                _ => break,
            }
        }
        self.machine.is_strict && self.marks.streamed.contains(&set.location)
    }

    /// Compiles the quantifier `t` as nested loops. As in the generated Rust, the last name changes fastest.
    pub(super) fn nested_search(
        &mut self,
        t: Scoped<'s>,
        binders: &'s [Binder],
        body: &'s Term,
    ) -> Code {
        let is_exists = matches!(t.term.kind, TermKind::Exists(..));
        let (bounds, body) = self.bounds(t, binders, body);

        let search = NestedSearch {
            bounds,
            are_unbuilt: binders
                .iter()
                .map(|binder| self.is_unbuilt(binder))
                .collect(),
            body: self.loop_body(body),
            is_exists,
        };
        let may_warn = self.machine.is_watching && binders.len() > 1 && !self.summary(t).is_impure;
        let location = t.term.location;

        Code::at(location, move |m| {
            if !may_warn {
                return Ok(ValueId::boolean(
                    search.is_decided(m, location)? == is_exists,
                ));
            }

            // An undecided search has visited every instance, so its order cannot matter.
            let outcome = m.catch(|m| search.is_decided(m, location))?;
            if !matches!(outcome, Ok(false)) && search.fails_in_tlc(m)? == Some(outcome.is_ok()) {
                m.attribute(Difference::QuantifierOrder, location);
            }
            let is_decided = outcome.map_err(|error| m.raise(error))?;
            Ok(ValueId::boolean(is_decided == is_exists))
        })
    }
}

/// A quantifier with one loop for each bound.
struct NestedSearch {
    bounds: Bounds,
    are_unbuilt: Vec<bool>,
    body: Code,
    is_exists: bool,
}

impl NestedSearch {
    /// Returns `true` if the quantifier at `location` has a witness or a counterexample.
    fn is_decided(&self, m: &mut Machine, location: Location) -> Eval<bool> {
        let mut decides = |m: &mut Machine| Ok(self.body.truth(m)? == self.is_exists);
        if m.is_exhaustive(location) {
            return m.exhaust(
                location,
                |m, mut instance| self.any(m, 0, &mut instance),
                &mut decides,
            );
        }
        self.any(m, 0, &mut decides)
    }

    /// Runs the loops from the bound at `depth` inwards, until `visit` returns `true`.
    fn any(
        &self,
        m: &mut Machine,
        depth: usize,
        visit: &mut impl FnMut(&mut Machine) -> Eval<bool>,
    ) -> Eval<bool> {
        let (pattern, set) = &self.bounds.0[depth];
        let is_innermost = depth + 1 == self.bounds.0.len();

        let set = set.run(m)?;
        search(m, set, self.are_unbuilt[depth], |m, element| {
            pattern.bind(m, element)?;
            if is_innermost {
                visit(m)
            } else {
                self.any(m, depth + 1, visit)
            }
        })
    }

    /// Repeats the search in TLC's order. Returns `Some(true)` if it fails, and `None` if it is too costly.
    fn fails_in_tlc(&self, m: &mut Machine) -> Eval<Option<bool>> {
        m.predict_failure(|m| {
            let is_small = self.bounds.are_small(m)?;
            if is_small {
                self.bounds
                    .any_reclaiming(m, |m| Ok(self.body.truth(m)? == self.is_exists))?;
            }
            Ok(is_small)
        })
    }
}

/// Calls `visit` on the elements of `set` in ascending order, until it returns `true`. Returns `true` if it did.
#[inline(always)]
pub(super) fn search(
    m: &mut Machine,
    set: ValueId,
    is_unbuilt: bool,
    mut visit: impl FnMut(&mut Machine, ValueId) -> Eval<bool>,
) -> Eval<bool> {
    if is_unbuilt && !set.is_set() {
        return m.search_unbuilt(set, &mut visit);
    }
    any_element::<true>(m, set, visit)
}
