//! Alpha renaming of steps, which gives each use of a mapping macro its own copy with separately inferred types.

use crate::ir::alpha_rename::AlphaRenamer;
use crate::ir::normal::Step;
use crate::ir::resolved::Model;

/// A copier for the statements of a mapping macro. Each copy gets fresh ids for its expressions and bound names, so
/// that each use of the macro can have its own inferred types.
pub(super) struct StepCopier<'m> {
    fresh: AlphaRenamer<'m>,
}

impl<'m> StepCopier<'m> {
    pub(super) fn new(model: &'m mut Model) -> Self {
        Self {
            fresh: AlphaRenamer::new(model),
        }
    }

    pub(super) fn steps(&mut self, list: &[Step]) -> Vec<Step> {
        let mut copy = list.to_vec();
        copy.iter_mut()
            .for_each(|s| s.each_mut(&mut |s| self.rename_in_place(s)));
        copy
    }

    fn rename_in_place(&mut self, step: &mut Step) {
        if let Step::Let { bound, .. } | Step::Pick { bound, .. } = step {
            *bound = self.fresh.rename(*bound);
        }
        step.each_expr_mut(&mut |e| *e = self.fresh.copy(e));
    }
}
