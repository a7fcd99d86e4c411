//! The arguments of a macro call, as arguments of the macro's method.
//!
//! A macro substitutes its arguments, whereas a method evaluates them once, before its body. An argument is passed only
//! if that makes no difference: the macro does not change its value before its last use, and it either cannot fail or
//! is evaluated before the macro can block. Any other argument stays in the body, which makes the method specific to
//! that use.

use std::collections::HashSet;

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};

use super::Emitter;
use super::analysis::uses::{any_expr, bound_of, is_pure};
use super::code::{Code, Scope, ValueCategory};
use super::expression::TemplatePart as _;
use super::locals::is_changed;
use super::outline::Fragment;
use super::variants::Scrutinee;
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::alpha_rename::free::{FreeName, free_names};
use crate::ir::normal::{End, Step};
use crate::ir::resolved::{BoundId, Expr, ExprId, ExprKind};
use crate::ir::types::Type;
use crate::middle::plan::Intrinsic;
use crate::middle::plan::terms::{Ranking, builtin};
use crate::syntax::expand::MacroUse;

/// An argument that the caller evaluates.
pub(super) struct MacroArgument {
    /// The name of the macro's parameter.
    pub(super) name: Symbol,
    /// The name that replaces the argument in the body.
    pub(super) bound: BoundId,
    /// The argument, in the caller's scope.
    pub(super) code: Code,
    /// The variable or bound name that the argument consists of, or `None` for any other expression.
    pub(super) subject: Option<Scrutinee>,
}

/// The way in which one macro call passes its arguments.
pub(super) struct PassedArguments {
    pub(super) arguments: Vec<MacroArgument>,
    /// The reads that the arguments need, which precede the call.
    pub(super) reads: TokenStream,
    /// `true` if an argument stays in the body and is more than a literal, a variable or a part of one.
    pub(super) keeps_expression: bool,
    /// `false` if an argument stays in the body, unless it is spelled like its parameter.
    pub(super) is_complete: bool,
}

/// The start of a macro's body, up to the first choice or step that can block.
#[derive(Default)]
struct Prefix<'b> {
    /// The reads of unmapped variables that no assignment precedes.
    reads: Vec<&'b Step>,
    evaluated: Vec<&'b Expr>,
}

/// A copy of an argument in a macro's body.
struct Occurrence<'b> {
    expr: &'b Expr,
    /// `true` if the code around the copy depends on the argument's syntax.
    needs_syntax: bool,
}

impl Emitter<'_> {
    /// Chooses the arguments that `call` passes, and replaces them in `body`. Passes only names unless
    /// `passes_expressions` is `true`. The reads that move out of `body` are bound in `scope`.
    pub(super) fn macro_arguments(
        &self,
        call: &MacroUse,
        body: &mut Fragment,
        passes_expressions: bool,
        scope: &mut Scope,
    ) -> PassedArguments {
        let arguments = Vec::new();
        let reads = TokenStream::new();
        let mut passed = PassedArguments {
            arguments,
            reads,
            keeps_expression: false,
            is_complete: true,
        };
        for (n, (name, span)) in call.arguments.iter().enumerate() {
            // A macro may pass one of its own arguments on twice.
            if call.arguments[..n]
                .iter()
                .any(|(_, earlier)| earlier == span)
            {
                continue;
            }
            let mut inner = scope.clone();
            let mut new_body = body.clone();
            let (argument, report) =
                self.attempt(|| self.macro_argument((*name, *span), &mut new_body, &mut inner));
            let is_valid = report.problems.is_empty();
            match argument.filter(|(argument, _)| {
                is_valid && (passes_expressions || argument.subject.is_some())
            }) {
                Some((argument, reads)) => {
                    self.keep(report);
                    (*scope, *body) = (inner, new_body);
                    passed.arguments.push(argument);
                    passed.reads.extend(reads);
                }
                None => {
                    self.output.borrow_mut().report.converts_argument |= report.converts_argument;
                    passed.keeps_expression |= self
                        .occurrences(body, *span)
                        .iter()
                        .any(|o| !self.is_simple(o.expr));
                    passed.is_complete &= self.source.slice(*span) == &**name;
                }
            }
        }
        passed
    }

    /// Replaces the argument at `span` by a new name in `body`, and returns it with the reads that it needs. Returns
    /// `None` if the argument must stay in the body.
    fn macro_argument(
        &self,
        (name, span): (Symbol, Span),
        body: &mut Fragment,
        scope: &mut Scope,
    ) -> Option<(MacroArgument, TokenStream)> {
        let original = body.clone();
        let steps = &original.block.steps;
        let end = original.end();
        let occurrences = self.occurrences(&original, span);
        let first = occurrences
            .first()
            .filter(|first| !first.needs_syntax)?
            .expr;
        let mut prefix = Prefix::default();
        self.find_prefix(steps, end, &mut prefix);
        let copies: HashSet<ExprId> = occurrences.iter().map(|o| o.expr.id).collect();
        // A copy of a variable that the macro changes would prevent an update in place.
        let (before_last_use, end_if_used) = if is_place(first) {
            (&steps[..], end)
        } else {
            before_last_use(&copies, steps, end)
        };
        let mut reads = TokenStream::new();
        let mut moved = Vec::new();
        for free in free_names(first, &HashSet::new()) {
            match free {
                FreeName::Bound(b) if scope.bounds.contains_key(&b) => {}
                FreeName::Bound(b) => {
                    let read = prefix.reads.iter().find(|read| bound_of(read) == Some(b))?;
                    reads.extend(self.read_before(read, first, &original, scope)?);
                    moved.push(b);
                }
                FreeName::Variable(v) if !is_changed(v, before_last_use, end_if_used, scope) => {}
                FreeName::SelfId => {}
                FreeName::Variable(_) | FreeName::MappedVariable | FreeName::MappedValue => {
                    return None;
                }
            }
        }
        let code = self.code(first, None, scope);
        let subject = Scrutinee::of(first);
        let is_same = |other: &Occurrence<'_>| {
            let is_closed =
                free_names(other.expr, &HashSet::new()) == free_names(first, &HashSet::new());
            is_closed && !other.needs_syntax && {
                let other = self.code(other.expr, None, scope);
                other.ty == code.ty && other.rust.is_name(&code.rust.to_token_stream().to_string())
            }
        };
        let may_be_unassigned =
            code.slot.is_some() || subject.is_none() && self.slots.may_be_unassigned(first);
        if may_be_unassigned
            || !is_pure(self.model, first, &mut HashSet::new())
            || !occurrences.iter().all(is_same)
        {
            return None;
        }
        let bound = scope.new_bound();
        let is_strict = prefix.evaluated.iter().any(|e| {
            let mut e = (*e).clone();
            replace(&mut e, &|e| copies.contains(&e.id), bound);
            self.strictness.always_uses(&e, bound)
        });
        let has_indexed_read = prefix.reads.iter().any(
            |read| matches!(read, Step::Read { bound, indices, .. } if moved.contains(bound) && !indices.is_empty()),
        );
        let is_harmless =
            !code.clone().into_owned().fails() && self.is_simple(first) && !has_indexed_read;
        if !is_strict && !is_harmless {
            return None;
        }
        let is_kept = |step: &Step| !bound_of(step).is_some_and(|b| moved.contains(&b));
        body.block.each_mut(&mut |block| {
            block.steps.retain(is_kept);
            let mut remove = |step: &mut Step| {
                step.inner_mut()
                    .into_iter()
                    .for_each(|list| list.retain(is_kept))
            };
            block
                .steps
                .iter_mut()
                .for_each(|step| step.each_mut(&mut remove));
        });
        body.block
            .each_expr_mut(&mut |e| replace(e, &|e| copies.contains(&e.id), bound));
        let is_computed =
            code.is_computed || self.tag_of(first).is_some() || adapts_to_its_use(first);
        let code = if code.form == ValueCategory::Deferred {
            code.detach()
        } else {
            code
        };
        Some((
            MacroArgument {
                name,
                bound,
                code: Code {
                    is_computed,
                    ..code
                },
                subject,
            },
            reads,
        ))
    }

    /// Generates `read`, which `argument` needs, in front of the macro's `body`. Returns `None` if it cannot move.
    fn read_before(
        &self,
        read: &Step,
        argument: &Expr,
        body: &Fragment,
        scope: &mut Scope,
    ) -> Option<TokenStream> {
        let Step::Read {
            bound,
            parameter,
            indices,
            ..
        } = read
        else {
            return None;
        };
        let is_known =
            |free: FreeName| !matches!(free, FreeName::Bound(b) if !scope.bounds.contains_key(&b));
        let mut is_written = false;
        body.block.each_step(&mut |s| {
            is_written |= matches!(s, Step::Write { parameter: p, .. } if p == parameter)
        });
        let is_movable = indices
            .iter()
            .flat_map(|e| free_names(e, &HashSet::new()))
            .all(is_known)
            && (indices.is_empty() || self.strictness.always_uses(argument, *bound))
            && !self.slots.may_be_unassigned(&Expr {
                kind: ExprKind::Bound(*bound),
                ..argument.clone()
            });
        if is_written && is_place(argument) || !is_movable {
            return None;
        }
        let Code {
            rust: value, ty, ..
        } = self.read_value(*parameter, indices, scope).0;
        let name = self.fresh_local(&self.name(&self.model.variable(*parameter).name), scope);
        scope.bind(*bound, &name, ValueCategory::Place, ty);
        Some(quote!(let #name = #value;))
    }

    /// Adds the start of `steps` and `end` to `prefix`.
    fn find_prefix<'b>(&self, steps: &'b [Step], end: Option<&'b End>, prefix: &mut Prefix<'b>) {
        let mut is_unchanged = true;
        for (n, step) in steps.iter().enumerate() {
            if let Step::Either(_) = step {
                return;
            } else if let Step::Let { bound, value, .. } = step {
                prefix.evaluated.extend(
                    self.strictness
                        .is_used_before_blocking(*bound, &steps[n + 1..], end)
                        .then_some(value),
                );
            } else if let Step::Read { .. } = step {
                prefix
                    .reads
                    .extend((is_unchanged && !self.strictness.may_stop(step)).then_some(step));
            } else {
                step.each_expr(&mut |e| prefix.evaluated.push(e));
                is_unchanged = false;
            }
            if self.strictness.may_stop(step) {
                return;
            }
        }
        end.into_iter()
            .for_each(|end| end.each_expr(&mut |e| prefix.evaluated.push(e)));
    }

    /// Returns the copies of the argument at `span`.
    fn occurrences<'b>(&self, body: &'b Fragment, span: Span) -> Vec<Occurrence<'b>> {
        let mut found = Vec::new();
        let mut temporaries = Vec::new();
        body.block
            .each_expr(&mut |e| self.find_occurrences(e, span, None, false, &mut found));
        // A simultaneous assignment binds its operands to temporaries, whose uses have the span of the operand.
        body.block.each_step(&mut |step| {
            temporaries.extend(bound_of(step).filter(|_| matches!(step, Step::Let { .. })))
        });
        found.retain(|o| !matches!(o.expr.kind, ExprKind::Bound(b) if temporaries.contains(&b)));
        found
    }

    /// Adds the copies of the argument at `span` in `e` to `found`. `in_membership` is `true` inside the set of a
    /// membership test.
    fn find_occurrences<'b>(
        &self,
        e: &'b Expr,
        span: Span,
        parent: Option<&Expr>,
        in_membership: bool,
        found: &mut Vec<Occurrence<'b>>,
    ) {
        if e.span == span {
            // A tag selects the variant of a record, and a membership test need not build its set.
            let selects_variant = self.tag_of(e).is_some()
                && matches!(parent.map(|p| &p.kind), Some(ExprKind::Record(_)));
            let is_operator = matches!(
                e.kind,
                ExprKind::OperatorRef(_) | ExprKind::BuiltinRef(_) | ExprKind::Lambda(..)
            );
            // A view would be built if it were passed, and a ranking has no value.
            let is_view = matches!(builtin(e), Some((Op::Domain | Op::Range, _)))
                || matches!(
                    Intrinsic::of(e),
                    Some((
                        Intrinsic::Within
                            | Intrinsic::Among
                            | Intrinsic::Indexed
                            | Intrinsic::Reversed
                            | Intrinsic::Descending,
                        _
                    ))
                )
                || Ranking::of(e).is_some();
            let needs_syntax = is_view
                || selects_variant
                || is_operator
                || in_membership && self.has_direct_test(e);
            return found.push(Occurrence {
                expr: e,
                needs_syntax,
            });
        }

        // The key function of an index cannot capture an argument.
        if let Some((Intrinsic::Indexed, [_, key, ..])) = Intrinsic::of(e) {
            found.extend(key.any(&mut |e| e.span == span).then_some(Occurrence {
                expr: key,
                needs_syntax: true,
            }));
        }

        let set = match &e.kind {
            ExprKind::Builtin(op, operands) if matches!(op.id, Op::In | Op::NotIn) => {
                operands.get(1).map(|set| set.id)
            }
            _ => None,
        };
        e.each_child(&mut |child| {
            self.find_occurrences(
                child,
                span,
                Some(e),
                in_membership || set == Some(child.id),
                found,
            )
        });
    }

    /// Returns `true` if membership in the set `e` may be tested without building the set.
    fn has_direct_test(&self, e: &Expr) -> bool {
        match &e.kind {
            ExprKind::Builtin(op, _) => {
                op.id != Op::Difference && matches!(self.type_of(e), Type::Set(_) | Type::Value)
            }
            ExprKind::Constant(id) => self.model.opaque_type(*id).is_some(),
            ExprKind::Call(id, _) => self.range_of(*id).is_some(),
            ExprKind::Set(_) => self.type_of(e) != Type::Set(Box::new(Type::Int)),
            kind => matches!(
                kind,
                ExprKind::Filter(..) | ExprKind::RecordSet(_) | ExprKind::FunctionSet(..)
            ),
        }
    }

    /// Returns `true` if `e` is a literal, a name, or a field or element of one.
    fn is_simple(&self, e: &Expr) -> bool {
        match &e.kind {
            ExprKind::Bool(_) | ExprKind::Int(_) | ExprKind::Str(_) | ExprKind::ModelValue(_) => {
                true
            }
            ExprKind::SelfId
            | ExprKind::Variable(_)
            | ExprKind::Bound(_)
            | ExprKind::Constant(_) => true,
            ExprKind::Call(id, operands) => {
                operands.is_empty() && self.is_simple(&self.model.operators[id.index()].body)
            }
            ExprKind::Field(record, _) => self.is_simple(record),
            ExprKind::Index(function, index) => self.is_simple(function) && self.is_simple(index),
            _ => false,
        }
    }
}

/// Returns `true` if `e` is a name, or a field or element of one.
fn is_place(e: &Expr) -> bool {
    match &e.kind {
        ExprKind::Field(whole, _) | ExprKind::Index(whole, _) => is_place(whole),
        kind => matches!(kind, ExprKind::Variable(_) | ExprKind::Bound(_)),
    }
}

/// Returns the part of `steps` and `end` that may run before the last of the expressions `copies` is evaluated.
fn before_last_use<'b>(
    copies: &HashSet<ExprId>,
    steps: &'b [Step],
    end: Option<&'b End>,
) -> (&'b [Step], Option<&'b End>) {
    let is_copy = |e: &Expr| copies.contains(&e.id);
    if any_expr(&[], end, is_copy) {
        return (steps, end);
    }

    let uses_copy = |step: &Step| any_expr(std::slice::from_ref(step), None, is_copy);
    // A step without branches evaluates its expressions before it assigns anything.
    let count = steps.iter().rposition(uses_copy).map_or(0, |last| {
        last + usize::from(!steps[last].inner().is_empty())
    });
    (&steps[..count], None)
}

/// Returns `true` if the code for `e`, or for the expression around it, depends on the type that its use needs.
fn adapts_to_its_use(e: &Expr) -> bool {
    matches!(
        e.kind,
        ExprKind::Int(_) | ExprKind::If(..) | ExprKind::Case(..) | ExprKind::Let(..)
    ) || matches!(
        e.kind,
        ExprKind::Set(_) | ExprKind::Map(..) | ExprKind::Tuple(_) | ExprKind::Function(..)
    )
}

/// Replaces the subexpressions of `e` that pass `test` by the name `bound`.
pub(super) fn replace(e: &mut Expr, test: &dyn Fn(&Expr) -> bool, bound: BoundId) {
    e.rewrite(&mut |e| test(e).then_some(ExprKind::Bound(bound)));
}
