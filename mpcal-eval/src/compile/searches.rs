//! The quantifiers and `CHOOSE` expressions of a step whose sets the generated Rust does not build.
//!
//! Such a search succeeds on a huge set if it ends early. The compiler's `back/rust/streams.rs` has the same rule: if
//! this one accepted more sets, the checker would pass a step that stops a node.

use super::bounds::any_element;
use super::loops::form;
use super::{Compiler, Scoped};
use crate::machine::{Code, Eval, Machine};
use crate::spec::{Binder, Builtin, Term, TermKind};
use crate::value::ValueId;

impl<'s> Compiler<'s> {
    /// Returns `true` if `binder` belongs to a step, and its set is written in a form that a search does not build.
    pub(super) fn is_unbuilt(&self, binder: &Binder) -> bool {
        let definitions = &self.spec.definitions;
        let mut set = form(&binder.set);
        if matches!(set, TermKind::Builtin(Builtin::Interval, _)) {
            return self.machine.is_strict;
        }

        // The other forms may have a name. The count ends a cycle of definitions.
        for _ in definitions {
            match set {
                TermKind::Call(id, arguments) if arguments.is_empty() => {
                    set = form(&definitions[id.0 as usize].body);
                }
                _ => break,
            }
        }

        self.machine.is_strict
            && matches!(
                set,
                TermKind::RecordSet(_)
                    | TermKind::Builtin(
                        Builtin::PowerSet | Builtin::FunctionSet | Builtin::Product,
                        _
                    )
            )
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

        let mut code = self.loop_body(body);
        for ((pattern, set), binder) in bounds.0.into_iter().zip(binders).rev() {
            let is_unbuilt = self.is_unbuilt(binder);
            code = Code::at(t.term.location, move |m| {
                let set = set.run(m)?;
                let is_decided = search(m, set, is_unbuilt, |m, element| {
                    pattern.bind(m, element)?;
                    Ok(code.truth(m)? == is_exists)
                })?;
                Ok(ValueId::boolean(is_decided == is_exists))
            });
        }
        code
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
