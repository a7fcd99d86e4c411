//! Expansion of a mapping macro's `read` or `write` block at one access.
//!
//! The block's steps are copied, with `$variable` and `$value` substituted and with fresh ids for the names that the
//! steps bind.

use std::collections::HashMap;

use super::lower::Lowerer;
use super::merge::is_name_or_literal;
use crate::base::source::Span;
use crate::ir::normal::Step;
use crate::ir::resolved::{BoundId, Expr, ExprKind, PathStep, VariableId};
use crate::ir::scenario::ACCESS_KEY;
use crate::middle::normalize::is_stable;

/// The way to translate the `yield` statements of a mapping macro when the macro is expanded at a read or write.
pub(super) enum YieldTarget {
    /// The macro's `yield` statements are left out of the expanded code.
    None,
    /// Each `yield e` becomes a binding of the given name to `e`. This is used if the macro's `read` block has only one
    /// `yield`, as its last statement.
    Bind(BoundId),
    /// Each `yield e` in the macro's `read` block becomes an assignment of `e` to the given temporary variable. The
    /// code after the expanded macro takes the result of the read from that variable.
    Assign(VariableId),
    /// The result of the read is awaited: each `yield` of the given value continues, and each other `yield` blocks.
    Await(bool),
    /// Each `yield e` becomes an assignment of `e` to the variable behind the mapping macro. The span locates the write
    /// that is being expanded.
    Write(Span),
}

/// The expander of a mapping macro at one read or write in the model. It copies the macro's `read` or `write` block,
/// and substitutes `$variable` and `$value`.
pub(super) struct Instantiation<'c, 'a, 'd> {
    pub(super) cx: &'c mut Lowerer<'a, 'd>,
    /// The variable that the macro maps. `$variable` becomes this variable, indexed by `indices`.
    pub(super) target: VariableId,
    pub(super) indices: Vec<Expr>,
    /// The value that is being written, which replaces `$value` in the macro's `write` block. It is `None` when a
    /// `read` block is expanded, or if the `write` block never mentions `$value`.
    pub(super) value: Option<Expr>,
    /// A map from each name that the macro binds, for example in a `with`, to its new id in this expansion. New ids
    /// keep separate expansions of one macro apart. A name that already has an entry gets that id.
    pub(super) renamed: HashMap<BoundId, BoundId>,
    pub(super) yields: YieldTarget,
}

impl Instantiation<'_, '_, '_> {
    fn rename(&mut self, bound: BoundId) -> BoundId {
        if let Some(chosen) = self.renamed.get(&bound) {
            return *chosen;
        }
        let b = self.cx.lowered.model.bound(bound).clone();
        let fresh = self.cx.lowered.model.new_bound(b.name, b.span, b.arity);
        self.renamed.insert(bound, fresh);
        fresh
    }

    fn expr(&mut self, e: &Expr) -> Expr {
        let mut e = e.clone();
        self.replace(&mut e);
        e
    }

    fn replace(&mut self, e: &mut Expr) {
        match &e.kind {
            ExprKind::MappedVariable => {
                let indices = self.indices.clone();
                *e = self.cx.indexed_variable(self.target, &indices, e.span);
            }
            ExprKind::Opaque(_, ACCESS_KEY) => {
                let model = &mut self.cx.lowered.model;
                let prefix = [
                    ExprKind::Str(model.variable(self.target).name),
                    ExprKind::SelfId,
                ];
                let prefix = prefix.map(|kind| model.expr(kind, e.span));
                e.kind = ExprKind::Tuple([&prefix[..], &self.indices].concat());
            }
            ExprKind::Index(key, position)
                if matches!(key.kind, ExprKind::Opaque(_, ACCESS_KEY)) =>
            {
                let (ExprKind::Tuple(mut parts), &ExprKind::Int(position)) =
                    (self.expr(key).kind, &position.kind)
                else {
                    unreachable!("a scenario selects a part of a key by a literal");
                };
                *e = parts.swap_remove(position as usize - 1);
            }
            ExprKind::MappedValue => {
                if let Some(value) = &self.value {
                    *e = value.clone();
                }
            }
            ExprKind::Bound(b) => {
                if let Some(fresh) = self.renamed.get(b) {
                    e.kind = ExprKind::Bound(*fresh);
                }
            }
            _ => e.each_child_mut(&mut |child| self.replace(child)),
        }
    }

    /// Translates the indices and fields that follow `$variable` in a mapping macro, by prepending the indices of the
    /// access that is being expanded. For an access to `net[i]`, the `.queue` in `$variable.queue` becomes `[i].queue`.
    fn path(&mut self, path: &[PathStep]) -> Vec<PathStep> {
        self.path_after(
            self.indices.iter().cloned().map(PathStep::Index).collect(),
            path,
        )
    }

    /// Returns `full`, followed by a copy of `path` for this expansion.
    fn path_after(&mut self, mut full: Vec<PathStep>, path: &[PathStep]) -> Vec<PathStep> {
        full.extend(PathStep::map_indices(path, |e| self.expr(e)));
        full
    }

    /// Expands the statements in `list`, which come from a mapping macro, for one read or write. The returned copy has
    /// `$variable` and `$value` substituted, and fresh ids for the names that it binds.
    pub(super) fn steps(&mut self, list: &[Step]) -> Vec<Step> {
        list.iter().filter_map(|s| self.step(s)).collect()
    }

    fn step(&mut self, step: &Step) -> Option<Step> {
        Some(match step {
            Step::Let {
                bound,
                value,
                author,
            } => {
                // A name for a literal or a constant, such as a parameter of the macro, is replaced by its value.
                let author = *author && !(is_name_or_literal(value) && is_stable(value));
                let value = self.expr(value);
                Step::Let {
                    bound: self.rename(*bound),
                    value,
                    author,
                }
            }
            Step::Pick { bound, set } => {
                let set = self.expr(set);
                Step::Pick {
                    bound: self.rename(*bound),
                    set,
                }
            }
            Step::Await(e) => Step::Await(self.expr(e)),
            Step::Assert(e) => Step::Assert(self.expr(e)),
            Step::Print(e) => Step::Print(self.expr(e)),
            Step::If(c, a, b) => Step::If(self.expr(c), self.steps(a), self.steps(b)),
            Step::Either(arms) => Step::Either(arms.iter().map(|a| self.steps(a)).collect()),
            Step::AssignMapped { path, value } => {
                let value = self.expr(value);
                Step::Assign {
                    variable: self.target,
                    path: self.path(path),
                    group: None,
                    span: value.span,
                    value,
                }
            }
            Step::Yield(e) => {
                let value = self.expr(e);
                match self.yields {
                    YieldTarget::Bind(bound) => Step::Let {
                        bound,
                        value,
                        author: false,
                    },
                    YieldTarget::Assign(variable) => Step::Assign {
                        variable,
                        path: Vec::new(),
                        group: None,
                        span: value.span,
                        value,
                    },
                    YieldTarget::Write(span) => Step::Assign {
                        variable: self.target,
                        path: self.path(&[]),
                        value,
                        group: None,
                        span,
                    },
                    YieldTarget::Await(wanted) if !matches!(value.kind, ExprKind::Bool(b) if b == wanted) => {
                        Step::Await(
                            self.cx
                                .lowered
                                .model
                                .expr(ExprKind::Bool(false), value.span),
                        )
                    }
                    YieldTarget::Await(_) | YieldTarget::None => return None,
                }
            }
            Step::Read {
                bound,
                parameter: global,
                span,
                ..
            } => {
                let value = self.cx.indexed_variable(*global, &[], *span);
                Step::Let {
                    bound: self.rename(*bound),
                    value,
                    author: false,
                }
            }
            Step::Assign {
                variable,
                path,
                value,
                span,
                ..
            } => {
                let value = self.expr(value);
                let path = self.path_after(Vec::new(), path);
                Step::Assign {
                    variable: *variable,
                    path,
                    value,
                    group: None,
                    span: *span,
                }
            }
            Step::Write { .. } => return None,
        })
    }
}
