//! The truth of `[A]_v` and `<<A>>_v` on a step whose assignments are known.

use mpcal_eval::spec::{Builtin, Term, TermKind};

use super::Encoder;
use super::scope::Scope;
use crate::smt::{Formula, Sort};

impl<'p> Encoder<'p> {
    /// Evaluates `[A]_v` if `allows_stuttering` is `true`, and otherwise `<<A>>_v`.
    pub(super) fn subscripted(
        &mut self,
        operands: &'p [Term],
        allows_stuttering: bool,
        scope: &Scope<'p>,
    ) -> Formula {
        // The evaluator starts with the action, which can therefore fail even on a stuttering step.
        let holds = self.truth(&operands[0], scope);
        let is_open = if allows_stuttering { !holds } else { holds };
        if is_open.is_false() {
            return holds;
        }

        let stutters = self.given(&[], is_open, |this| this.stutters(&operands[1], scope));
        if allows_stuttering {
            (!stutters).implies(holds)
        } else {
            holds & !stutters
        }
    }

    /// Evaluates `UNCHANGED subscript`, with the checks of its comparisons.
    pub(super) fn stutters(&mut self, subscript: &'p Term, scope: &Scope<'p>) -> Formula {
        self.work += 1;
        let (resolved, inner) = self.resolve(subscript, scope);
        if let (TermKind::Builtin(Builtin::Tuple, items), false) =
            (&resolved.kind, self.is_exhausted())
        {
            let parts: Vec<_> = items
                .iter()
                .map(|item| self.stutters(item, &inner))
                .collect();
            return Formula::all(parts);
        }

        let before = self.value(subscript, scope);
        let after = self.primed(subscript, scope);

        // `vars` may list a variable that cannot be encoded. The claim must then hold whether or not it changes.
        if matches!(resolved.kind, TermKind::Variable(_)) && before.find_opaque().is_some() {
            // `ENABLED` must know of the guess, or it would choose the value that suits it.
            self.guess_count += 1;
            return Formula::fresh(Sort::Bool);
        }

        if !before.is_same(&after) {
            self.check(
                self.cx.are_comparable(&before, &after),
                "the old and the new value can be compared",
            );
        }
        self.cx.equal(&before, &after)
    }
}
