//! Translation of the steps of critical sections and mapping macros to Rust statements.

use proc_macro2::{Literal, TokenStream};
use quote::{ToTokens, quote};

use super::analysis::uses::is_used_once;
use super::code::{Scope, ValueCategory};
use super::expression::{Rust, TemplatePart, mentions, rust};
use super::names::ident;
use super::outline::Branch;
use super::place::Lvalue;
use super::{Emitter, names};
use crate::base::operators::Op;
use crate::ir::normal::{Block, End, Jump, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind, PathStep, VariableId};
use crate::ir::types::Type;

/// The maximum length, in bytes of token text, of an `await` condition that is emitted inline. A longer condition gets
/// its own `let` for readability.
const MAX_INLINE_CONDITION: usize = 60;

/// The Rust code to generate for a mapping macro's `yield`. It depends on where the `yield` statements occur in the
/// statement list being compiled.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum YieldMode {
    /// The statements being compiled are outside any mapping macro, so they contain no `yield`.
    Never,
    /// The steps are a mapping macro's `read` block whose only `yield` is the last step. The yielded value is therefore
    /// the result of the block. If that value is a bound name, it is returned without another `let`.
    Last,
    /// The steps are a mapping macro's `read` block that has an early or nested `yield`, or none. A `yield` stores its
    /// value in the Rust local `result`.
    Result,
    /// The steps are a mapping macro's `write` block. A `yield` assigns its value to `$variable`.
    Store,
}

/// The facts about the surrounding code that are needed to generate a list of steps: the meaning of `yield`, and the
/// code that runs next.
pub(super) struct StepContext<'a> {
    pub(super) yields: YieldMode,
    /// The type that generated code converts the value of a `yield` statement to.
    pub(super) yielded: &'a Type,
    /// The jump, call or branch that always runs after the steps, if it is known. The analyses that look for later uses
    /// of a bound name search it too.
    pub(super) end: Option<&'a End>,
}

impl Emitter<'_> {
    /// Generates Rust for a block of a critical section: its statements, then an expression that gives the next label.
    pub(super) fn block(&self, block: &Block, scope: &Scope) -> TokenStream {
        let mut scope = scope.clone();
        let context = StepContext {
            yields: YieldMode::Never,
            yielded: &Type::Value,
            end: Some(&block.end),
        };
        self.statements(&block.steps, &context, &mut scope, &|scope| {
            self.end(&block.end, scope)
        })
    }

    /// Generates the terminator of a block, as an expression that gives the next label.
    fn end(&self, end: &End, scope: &Scope) -> TokenStream {
        match end {
            End::Goto(jump) => self.jump(jump, scope),
            End::If(c, a, b) => match c.kind {
                ExprKind::Bool(true) => self.block(a, scope),
                ExprKind::Bool(false) => self.block(b, scope),
                _ => self.variant_blocks(c, a, b, scope).map_or_else(
                    || {
                        let c = self.condition(c, scope);
                        let then = self.branch_block(a, Branch::Then, scope);
                        let is_branch = b.steps.is_empty() && matches!(b.end, End::If(..));
                        if_else(
                            c,
                            &then,
                            &self.branch_block(b, Branch::Else, scope),
                            is_branch,
                        )
                    },
                    Rust::into_token_stream,
                ),
            },
            End::Either(arms) => {
                let first: Vec<_> = arms.iter().map(|a| a.steps.first()).collect();
                let arm = |(n, arm)| self.branch_block(arm, Branch::Either(n), scope);
                self.either(
                    &first,
                    &arms.iter().enumerate().map(arm).collect::<Vec<_>>(),
                    scope,
                )
            }
            End::Return => quote! {
                let return_to = frame.return_to;
                self.state.stack.pop();
                Ok(return_to)
            },
            End::Call(procedure, arguments, to) => {
                self.call_procedure(*procedure, arguments, to.as_ref(), scope)
            }
        }
    }

    /// Generates one branch of a terminator.
    pub(super) fn branch_block(&self, block: &Block, branch: Branch, scope: &Scope) -> TokenStream {
        let mut scope = scope.clone();
        let call = self.branch_call(
            branch,
            (&block.steps, Some(&block.end)),
            scope.arm.take(),
            &scope,
        );
        call.unwrap_or_else(|| self.block(block, &scope))
    }

    /// Generates an `either` statement as a `match` on a branch number, which the runtime chooses. `first` holds the
    /// first step of each branch. If that step is an `await` whose cheap pre-check (see `guard`) is false, the runtime
    /// skips the branch.
    fn either(&self, first: &[Option<&Step>], arms: &[TokenStream], scope: &Scope) -> TokenStream {
        let Some((last, others)) = arms.split_last() else {
            return quote!();
        };
        let guards: Vec<_> = first
            .iter()
            .map(|step| self.guard((*step)?, scope))
            .collect();
        let choice = if guards.iter().any(Option::is_some) {
            let guards = guards
                .into_iter()
                .map(|guard| guard.unwrap_or_else(|| rust!(true)));
            quote!(section.either_enabled(&[#(#guards),*]))
        } else {
            let count = Literal::usize_unsuffixed(arms.len());
            quote!(section.either(#count))
        };
        let numbers = (0..others.len()).map(Literal::usize_unsuffixed);
        quote!(match #choice { #(#numbers => { #others })* _ => { #last } })
    }

    /// Generates a pre-check that lets `either` skip a branch that would block at once. `step` is the branch's first
    /// step, and must be an `await`. The pre-check is the first conjunct of its condition.
    ///
    /// Returns `None` if `step` is not an `await`, or if the conjunct is expensive, can fail or needs a resource.
    fn guard(&self, step: &Step, scope: &Scope) -> Option<Rust> {
        let Step::Await(condition) = step else {
            return None;
        };
        let first = match &condition.kind {
            ExprKind::And(items) => items.first()?,
            _ => condition,
        };
        let guard = self
            .is_cheap_guard(first)
            .then(|| self.condition(first, scope))?;
        (!guard.fails()).then_some(guard)
    }

    /// Returns `true` if the `await` condition `e` is cheap enough to test before an `either` chooses its branch. Such
    /// a condition only compares the process's own variables, constants and literals.
    fn is_cheap_guard(&self, e: &Expr) -> bool {
        let all = |items: &[Expr]| items.iter().all(|e| self.is_cheap_guard(e));
        match &e.kind {
            ExprKind::Bool(_)
            | ExprKind::Int(_)
            | ExprKind::Str(_)
            | ExprKind::ModelValue(_)
            | ExprKind::SelfId => true,
            ExprKind::Variable(_) | ExprKind::Constant(_) => true,
            ExprKind::Call(id, _) => self.model.tag_of(*id).is_some(),
            ExprKind::Field(record, _) => self.is_cheap_guard(record),
            ExprKind::Tuple(items) | ExprKind::Set(items) => items.is_empty(),
            ExprKind::And(items) | ExprKind::Or(items) => all(items),
            ExprKind::Builtin(op, arguments) => {
                let is_comparison = matches!(
                    op.id,
                    Op::Equal
                        | Op::NotEqual
                        | Op::Less
                        | Op::LessEqual
                        | Op::Greater
                        | Op::GreaterEqual
                        | Op::Not
                );
                is_comparison && all(arguments)
            }
            _ => false,
        }
    }

    fn jump(&self, jump: &Jump, scope: &Scope) -> TokenStream {
        if *jump == Jump::Error {
            return quote!(Err(rt::EvalError(
                "control reached the label Error".to_owned()
            )
            .into()));
        }
        let label = jump_label(jump, scope);
        quote!(Ok(#label))
    }

    /// Generates Rust for the statements in `steps`, in order. Adds the names that these statements bind to `scope`.
    pub(super) fn steps(
        &self,
        steps: &[Step],
        context: &StepContext<'_>,
        scope: &mut Scope,
    ) -> TokenStream {
        self.statements(steps, context, scope, &|_| TokenStream::new())
    }

    /// Generates steps of a critical section that no terminator follows.
    pub(super) fn plain_steps(&self, steps: &[Step], scope: &mut Scope) -> TokenStream {
        self.steps(
            steps,
            &StepContext {
                yields: YieldMode::Never,
                yielded: &Type::Value,
                end: None,
            },
            scope,
        )
    }

    /// Generates `steps`, followed by the terminator in `context`, which `end` generates. The steps of a macro become a
    /// call.
    fn statements(
        &self,
        mut steps: &[Step],
        context: &StepContext<'_>,
        scope: &mut Scope,
        end: &dyn Fn(&Scope) -> TokenStream,
    ) -> TokenStream {
        let regions = &self.model.regions;
        let mut out = TokenStream::new();
        let mut count_at_frame = scope.call_count();
        loop {
            let count = scope.call_count();
            let (tokens, step_count, is_last) =
                match (self.macro_call(steps, context.end, scope), steps.first()) {
                    (Some(call), _) => (call.tokens, call.step_count, call.has_end),
                    (None, Some(step)) => {
                        let comments = self.comments_up_to(regions.of_step(step), true, scope);
                        let named = self
                            .named_read(steps, context.end, scope)
                            .map(|tokens| (tokens, 2));
                        let (tokens, count) = named
                            .unwrap_or_else(|| (self.step(step, &steps[1..], context, scope), 1));
                        (quote!(#comments #tokens), count, false)
                    }
                    (None, None) => {
                        let comments = self.comments_up_to(
                            context.end.and_then(|end| regions.of_end(end)),
                            true,
                            scope,
                        );
                        let tokens = end(scope);
                        (quote!(#comments #tokens), 0, true)
                    }
                };
            // The call of a method has ended the borrow of the stack frame.
            if scope.in_procedure && count != count_at_frame && mentions(&tokens, "frame") {
                out.extend(scope.open_frame.clone());
                count_at_frame = count;
            }
            out.extend(tokens);
            if is_last {
                return out;
            }
            steps[..step_count]
                .iter()
                .for_each(|step| Self::forget_variants(step, scope));
            steps = &steps[step_count..];
        }
    }

    /// Generates an assignment to a variable of the archetype or procedure, or to the part of it at `path`.
    pub(super) fn assign(
        &self,
        variable: VariableId,
        path: &[PathStep],
        value: &Expr,
        scope: &Scope,
    ) -> TokenStream {
        let ty = self.types.variables[variable.index()].clone();
        let name = self.name(&self.model.variable(variable).name);
        let state = scope.frame.get(&variable).unwrap_or(&scope.state);
        let base = rust!(#state.#name);
        if path.is_empty() {
            if let Some(change) = self.in_place(variable, base.clone(), value, scope) {
                return change;
            }
            let value = self.stored(variable, value, scope);
            return quote!(#base = #value;);
        }

        let start = if self.is_slot(variable) {
            Lvalue::behind(rust!(#base.get_mut()).tried(), &ty)
        } else {
            Lvalue::named(base, &ty)
        };
        let mut scope = scope.clone();
        let (hoisted, path) = self.hoist_indices(variable, path, &mut scope);
        let target = self.place_of(start, &path, &scope);
        let value = self.owned(value, &target.ty, &scope);
        let place = target.write;
        quote!(#hoisted let value = #value; #place = value;)
    }

    /// Generates the Rust statements for `step`. `rest` holds the steps that follow it. The way in which they use a
    /// value decides how `step` stores that value.
    fn step(
        &self,
        step: &Step,
        rest: &[Step],
        context: &StepContext<'_>,
        scope: &mut Scope,
    ) -> TokenStream {
        match step {
            Step::Let { bound, value, .. } => self.let_step(*bound, value, rest, context, scope),
            Step::Pick { bound, set } => self.pick(*bound, set, (rest, context.end), scope),
            Step::Read {
                bound, parameter, ..
            } if scope.mapped.is_some() => self.read_global(*bound, *parameter, scope),
            Step::Assign {
                variable,
                path,
                value,
                ..
            } if scope.mapped.is_some() => self.assign_global(*variable, path, value, scope),
            Step::Read {
                bound, parameter, ..
            } if self.is_read_slot(*bound, rest, context.end) => {
                self.read_slot(*bound, *parameter, (rest, context.end), scope)
            }
            Step::Read {
                bound,
                parameter,
                indices,
                ..
            } => self.read(*bound, *parameter, indices, (rest, context.end), scope),
            Step::Write {
                parameter,
                indices,
                value,
                ..
            } => self.write(*parameter, indices, value, scope),
            Step::Assign {
                variable,
                path,
                value,
                ..
            } => {
                let binding = if path.is_empty() {
                    self.assign_and_bind(*variable, value, (rest, context.end), scope)
                } else {
                    None
                };
                binding.unwrap_or_else(|| self.assign(*variable, path, value, scope))
            }
            Step::AssignMapped { path, value } => self.assign_mapped(path, value, scope),
            Step::Yield(e) => {
                if context.yields == YieldMode::Last && yielded_name(step).is_some() {
                    return quote!();
                }
                let value = self.owned(e, context.yielded, scope);
                match (context.yields, &scope.mapped) {
                    (YieldMode::Last, _) => quote!(let result = #value;),
                    (YieldMode::Result, _) => quote!(result = Some(#value);),
                    (YieldMode::Store, Some(mapped)) => mapped.store(&value),
                    (YieldMode::Store, None) | (YieldMode::Never, _) => quote!(),
                }
            }
            Step::Await(e) => {
                let condition = self.condition(e, scope);
                let text = self.single_line(e);
                let location = self.location(e.span);

                // A status report names the parameter whose mapping macro blocks, and not the macro's guard.
                let wait = |condition: &dyn ToTokens| match scope.mapped {
                    Some(_) => quote!(section.wait_for(#condition)?;),
                    None => quote!(section.guard(#condition, #text, #location)?;),
                };
                if condition.to_token_stream().to_string().len() > MAX_INLINE_CONDITION {
                    let name = self.fresh_name(&ident("condition"), scope);
                    let wait = wait(&name);
                    quote!(let #name = #condition; #wait)
                } else {
                    wait(&condition)
                }
            }
            Step::Assert(e) => {
                let condition = self.condition(e, scope);
                let text = self.single_line(e);
                let location = self.location(e.span);
                quote!(section.assert(#condition, #text, #location)?;)
            }
            Step::Print(e) => {
                let value = self.by_ref(e, &self.type_of(e), scope);
                quote!(section.print(#value);)
            }
            Step::If(c, a, b) => self.branch(c, a, b, context, scope),
            Step::Either(arms) => {
                let first: Vec<_> = arms.iter().map(|a| a.first()).collect();
                let arm = |(n, arm): (usize, &Vec<Step>)| {
                    self.branch_steps(arm, Branch::Either(n), context, scope)
                };
                self.either(
                    &first,
                    &arms.iter().enumerate().map(arm).collect::<Vec<_>>(),
                    scope,
                )
            }
        }
    }

    /// Returns the source text of `e` on one line.
    fn single_line(&self, e: &Expr) -> String {
        let words: Vec<_> = self.source.slice(e.span).split_whitespace().collect();
        words.join(" ")
    }

    fn branch(
        &self,
        c: &Expr,
        a: &[Step],
        b: &[Step],
        context: &StepContext<'_>,
        scope: &Scope,
    ) -> TokenStream {
        let emit = |steps: &[Step], branch, s: &Scope| self.branch_steps(steps, branch, context, s);
        if let Some(branches) = self.variant_steps(c, (a, b), &emit, scope) {
            return branches.into_token_stream();
        }
        let c = self.condition(c, scope);
        let then = emit(a, Branch::Then, scope);
        let other = emit(b, Branch::Else, scope);
        if b.is_empty() {
            let c = c.before_block();
            quote!(if #c { #then })
        } else if then.is_empty() {
            let c = c.negated().before_block();
            quote!(if #c { #other })
        } else {
            if_else(c, &then, &other, matches!(b[..], [Step::If(..)]))
        }
    }

    /// Generates `x := Append(x, e)`, `x := x \cup {e}` or a single-clause `x := [x EXCEPT …]` as an in-place update.
    /// `place` holds the variable. Returns `None` for any other assignment.
    fn in_place(
        &self,
        variable: VariableId,
        place: Rust,
        value: &Expr,
        scope: &Scope,
    ) -> Option<TokenStream> {
        let ty = &self.types.variables[variable.index()];
        if self.is_slot(variable)
            || scope.names.contains_key(&variable)
            || *ty != self.type_of(value)
        {
            return None;
        }
        let is_target = |e: &Expr| matches!(e.kind, ExprKind::Variable(v) if v == variable);
        match (&value.kind, ty) {
            (ExprKind::Builtin(op, args), Type::Seq(t))
                if op.id == Op::Append && is_target(&args[0]) =>
            {
                let item = self.owned(&args[1], t, scope);
                Some(quote!(#place.push(#item);))
            }
            (ExprKind::Builtin(op, args), Type::Set(t))
                if op.id == Op::Union && is_target(&args[0]) =>
            {
                match &args[1].kind {
                    ExprKind::Set(items) if items.len() == 1 => {
                        let item = self.owned(&items[0], t, scope);
                        Some(quote!(#place.insert(#item);))
                    }
                    _ => None,
                }
            }
            (ExprKind::Except(base, updates), _) if is_target(base) && updates.len() == 1 => {
                let update = &updates[0];
                let mut scope = scope.clone();
                let (hoisted, path) = self.hoist_indices(variable, &update.path, &mut scope);
                let target = self.place_of(Lvalue::named(place, ty), &path, &scope);
                let change = self.update(update, target, &scope);
                Some(quote!(#hoisted #change))
            }
            _ => None,
        }
    }

    /// Generates Rust for the statements of one branch of a conditional. Names that they bind stay local to the branch.
    fn branch_steps(
        &self,
        steps: &[Step],
        branch: Branch,
        context: &StepContext<'_>,
        scope: &Scope,
    ) -> TokenStream {
        let inside = StepContext {
            yields: context.yields,
            yielded: context.yielded,
            end: None,
        };
        let mut scope = scope.clone();
        let call = self.branch_call(branch, (steps, None), scope.arm.take(), &scope);
        call.unwrap_or_else(|| self.steps(steps, &inside, &mut scope))
    }

    pub(super) fn bind(&self, bound: BoundId, ty: Type, scope: &mut Scope) -> proc_macro2::Ident {
        let name = self.fresh_name(&self.name(&self.model.bound(bound).name), scope);
        scope.bind(bound, &name, ValueCategory::Place, ty);
        name
    }

    /// Generates `with (x = e)`, whose binding is lazy in TLA+.
    ///
    /// The generated code always evaluates `e` at the binding, because later steps may change the variables that `e`
    /// reads. To preserve laziness, an evaluation error is stored and raised only when `x` is used. The error is raised
    /// at once if every path uses `x` before the section can block.
    fn let_step(
        &self,
        bound: BoundId,
        value: &Expr,
        rest: &[Step],
        context: &StepContext<'_>,
        scope: &mut Scope,
    ) -> TokenStream {
        let t = self.types.bounds[bound.index()].clone();
        let value = self.owned(value, &t, scope);
        let name = self.bind(bound, t.clone(), scope);
        if !value.fails()
            || self
                .strictness
                .is_used_before_blocking(bound, rest, context.end)
        {
            move_if_used_once(bound, rest, context.end, scope);
            return quote!(let #name = #value;);
        }
        scope.bind(bound, &name, ValueCategory::Deferred, t.clone());
        let rust = self.rust_type(&t);
        let value = value.into_result();
        quote!(let #name: rt::Eval<#rust> = rt::deferred(|| #value);)
    }
}

/// Returns `x` if `step` is `yield x` and `x` is a bound name. Generated code can return such a name directly, without
/// copying it to another local.
pub(super) fn yielded_name(step: &Step) -> Option<&Expr> {
    match step {
        Step::Yield(e) if matches!(e.kind, ExprKind::Bound(_)) => Some(e),
        _ => None,
    }
}

/// Generates `if condition { then } else { other }`. `is_branch` is `true` if `other` was generated from a single `if`
/// statement, in which case `else if` is used where possible.
fn if_else(
    condition: Rust,
    then: &TokenStream,
    other: &TokenStream,
    is_branch: bool,
) -> TokenStream {
    let condition = condition.before_block();
    // An `if` in the model may have been generated as a `match`, or folded away if its condition is constant.
    let is_if = || {
        other
            .clone()
            .into_iter()
            .next()
            .is_some_and(|t| t.to_string() == "if")
    };
    if is_branch && is_if() {
        quote!(if #condition { #then } else #other)
    } else {
        quote!(if #condition { #then } else { #other })
    }
}

/// Lets generated code move the value of `bound` instead of cloning it, if the following code (`rest` and `end`) uses
/// it exactly once. That use must be outside any expression that may repeat or borrow it.
pub(super) fn move_if_used_once(
    bound: BoundId,
    rest: &[Step],
    end: Option<&End>,
    scope: &mut Scope,
) {
    if let (true, Some(code)) = (is_used_once(bound, rest, end), scope.bounds.get_mut(&bound)) {
        code.form = ValueCategory::Owned;
    }
}

/// Returns the `Label` variant that `jump` targets. `jump` must not be `Jump::Error`, which has no variant.
pub(super) fn jump_label(jump: &Jump, scope: &Scope) -> TokenStream {
    match jump {
        Jump::Label(l) => {
            let label = scope
                .labels
                .get(l)
                .cloned()
                .unwrap_or_else(|| ident(&names::pascal(l)));
            quote!(Label::#label)
        }
        Jump::Done => quote!(Label::Done),
        Jump::Error => {
            unreachable!("specialization gives a section to every `Error` that a call returns to")
        }
    }
}
