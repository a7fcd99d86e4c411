//! [`Builder`], which creates the expressions, steps and variables that environment steps consist of.

use std::collections::{HashMap, HashSet};

use crate::base::fresh_name::fresh_name;
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::alpha_rename::AlphaRenamer;
use crate::ir::normal::{MappingBody, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind, Model, VariableId};
use crate::ir::scenario::ACCESS_KEY;

/// A model under construction.
pub(super) struct Builder<'m> {
    pub(super) model: &'m mut Model,
    /// The blocks of the model's mapping macros.
    pub(super) macros: &'m mut Vec<MappingBody>,
    /// The source location of everything that is created.
    pub(super) span: Span,
    pub(super) labels: HashSet<Symbol>,
    /// The test for names that the surrounding module does not declare.
    pub(super) is_free: &'m dyn Fn(&str) -> bool,
}

impl Builder<'_> {
    pub(super) fn expr(&mut self, kind: ExprKind) -> Expr {
        self.model.expr(kind, self.span)
    }

    pub(super) fn apply(&mut self, operator: Op, operands: Vec<Expr>) -> Expr {
        self.expr(ExprKind::Builtin(operator.row(), operands))
    }

    pub(super) fn index(&mut self, function: Expr, key: Expr) -> Expr {
        self.expr(ExprKind::Index(Box::new(function), Box::new(key)))
    }

    pub(super) fn names(&mut self, bounds: &[BoundId]) -> Vec<Expr> {
        bounds
            .iter()
            .map(|bound| self.expr(ExprKind::Bound(*bound)))
            .collect()
    }

    /// Returns `<<process, indices…>>` for the current access of a mapping macro.
    pub(super) fn access_key(&mut self, process: Expr, index_count: usize) -> Expr {
        let mut parts = vec![process];

        // In the full key of an access, the indices follow the variable's name and `self`.
        for position in (3..).take(index_count) {
            let access = self.expr(ExprKind::Opaque("key".into(), ACCESS_KEY));
            let position = self.expr(ExprKind::Int(position));
            parts.push(self.index(access, position));
        }
        self.expr(ExprKind::Tuple(parts))
    }

    pub(super) fn bound(&mut self, name: &str) -> BoundId {
        self.model.new_bound(name, self.span, 0)
    }

    pub(super) fn assign(&self, variable: VariableId, value: Expr) -> Step {
        Step::Assign {
            variable,
            path: Vec::new(),
            value,
            group: None,
            span: self.span,
        }
    }

    /// Declares a global variable. Its name is `name`, with a number if that is taken.
    pub(super) fn global(&mut self, name: &str, initial: ExprKind) -> VariableId {
        let mut taken = self.labels.clone();
        taken.extend(self.model.variables.iter().map(|variable| variable.name));
        taken.extend(self.model.bounds.iter().map(|bound| bound.name));
        taken.extend(self.model.processes.iter().map(|process| process.name));
        taken.extend(self.model.procedures.iter().map(|procedure| procedure.name));
        let name = fresh_name(name, |name| (self.is_free)(name) && !taken.contains(name)).into();

        let initial = self.expr(initial);
        self.model.new_global(name, self.span, initial)
    }

    /// Removes the markers from `steps`, and gives their expressions and the names that they bind new ids. Returns the
    /// new id of each such name.
    pub(super) fn refresh(&mut self, steps: &mut Vec<Step>) -> HashMap<BoundId, BoundId> {
        self.model.environment.strip(steps);

        let mut renamer = AlphaRenamer::new(self.model);
        for step in steps {
            step.each_mut(&mut |step| {
                step.each_expr_mut(&mut |e| *e = renamer.copy(e));
                if let Step::Let { bound, .. }
                | Step::Pick { bound, .. }
                | Step::Read { bound, .. } = step
                {
                    *bound = renamer.rename(*bound);
                }
            });
        }
        renamer.renamed
    }
}
