//! Uses of names: local names, inlined calls, and calls of subroutines.
//!
//! A recursive or large operator becomes a *subroutine*, which is compiled once and has its own memo table. Its value
//! arguments are evaluated before the call, unless that takes too long. Operator arguments are part of the code, so
//! there is one subroutine for each combination of them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use foldhash::HashMap;

use super::action::{Action, Continuation, Goal, Mode};
use super::analysis::{Level, address, is_loop};
use super::scope::{Binding, Callee};
use super::strict::after_captures;
use super::{Compiler, Scoped};
use crate::machine::{Code, ErrorKind, Eval, Frame, Machine};
use crate::spec::{LocalId, Term, TermKind};

/// The inlined size above which an operator becomes a subroutine.
const MAX_INLINED_SIZE: u32 = 30;

/// The inlined size above which an operator is not unfolded even for its form. Layers of operators that each call the
/// one below twice would otherwise take exponential time and memory.
const MAX_UNFOLDED_SIZE: u32 = 10_000;

/// The number of copies of a large action after which its further calls share a subroutine, which has no memo tables.
const MAX_ACTION_COPIES: u32 = 64;

/// The inlined size up to which an action may have any number of copies.
const MAX_COPIED_SIZE: u32 = 500;

/// The largest number of subroutines for one operator that may be in compilation at once. A recursion that builds a new
/// operator argument in each call is supported up to this depth.
const MAX_SPECIALIZATIONS: usize = 12;

/// The subroutines of a compilation.
#[derive(Default)]
pub(super) struct Instances {
    values: HashMap<Key, Arc<Subroutine<Code>>>,
    actions: HashMap<(Key, Mode), Arc<Subroutine<Action>>>,
    /// The addresses of the bodies that are being compiled, innermost last.
    open: Vec<usize>,
    /// The number of inlined copies of each action, by the address of its body.
    copy_counts: HashMap<usize, u32>,
}

/// The identity of a subroutine: its operator, the scope of that operator, and the arguments that are passed by name.
type Key = Vec<usize>;

struct Subroutine<B> {
    parameters: Vec<u32>,
    is_recursive: bool,
    /// The parameters whose arguments raise their errors even if they are unused, as in a recursion on a node.
    eager: Vec<u32>,
    /// The code and its frame. They are missing while a recursive call inside the body is compiled.
    body: OnceLock<(B, Frame)>,
}

impl<B> Subroutine<B> {
    /// Evaluates `arguments` and runs `work` on the body, with the parameters assigned.
    #[inline(always)]
    fn call<T>(
        &self,
        m: &mut Machine,
        arguments: &[Code],
        work: impl FnOnce(&mut Machine, &B) -> Eval<T>,
    ) -> Eval<T> {
        let (body, frame) = self.body(m)?;
        let start = m.stack.len();
        for (argument, parameter) in arguments.iter().zip(&self.parameters) {
            let value = if self.eager.contains(parameter) {
                m.eager_argument(argument)?
            } else {
                m.argument(argument, *parameter)?
            };
            m.stack.push(value);
        }
        let enter = |m: &mut Machine| {
            self.parameters
                .iter()
                .zip(&m.stack[start..])
                .for_each(|(local, value)| m.locals[*local as usize] = *value);
            m.stack.truncate(start);
            work(m, body)
        };
        if self.is_recursive || m.closure_depth > 0 {
            m.descend()?;
            m.work += 2;
            frame.preserve(m, enter)
        } else {
            enter(m)
        }
    }

    #[inline(always)]
    fn body(&self, m: &mut Machine) -> Eval<&(B, Frame)> {
        // Only constant folding can get here too early, and it gives up on this kind of error.
        self.body
            .get()
            .ok_or_else(|| m.fail_as(ErrorKind::Stopped, "the operator is not compiled yet"))
    }
}

/// A call whose arguments are divided into those that are passed by name and those that are evaluated.
struct CallPlan<'s> {
    callee: Callee<'s>,
    key: Key,
    /// Each argument, with `true` if it is passed by name.
    arguments: Vec<(Scoped<'s>, bool)>,
    /// The parameters whose arguments a node evaluates before the call.
    eager: Vec<LocalId>,
}

impl<'s> Compiler<'s> {
    /// Compiles a local name, a call or a `LET` for its value.
    pub(super) fn reference(&mut self, t: Scoped<'s>) -> Code {
        if let Some((callee, arguments)) = self.callee(t) {
            if callee.is_recursive || self.is_worth_sharing(t, &callee, arguments) {
                return self.call_subroutine(t, callee, arguments);
            }
        } else if let TermKind::Local(id, _) = &t.term.kind {
            let index = self.scopes.find(*id, t.scope);
            match self.scopes.binding(index).clone() {
                Binding::Local(_, Some(depth)) if depth < self.scopes.prime_depth => {
                    let message = "a recursive operator can prime a parameter only in its own body, unless the argument is a variable or a constant";
                    return Code::failing(t.term.location, message);
                }
                Binding::Local(local, _) => return Code::Local(local),
                Binding::Value(value) => return Code::Constant(value),
                Binding::Thunk(thunk) => return self.thunk(index, thunk),
                Binding::Operator(_) => {}
            }
        }
        self.scoped(|compiler| {
            let body = compiler
                .unfold(t, Level::Temporal)
                .expect("every other reference can be unfolded");
            compiler.value(body)
        })
    }

    /// Returns `true` if a call of a non-recursive operator should use a subroutine, and doing so keeps its meaning.
    fn is_worth_sharing(
        &mut self,
        t: Scoped<'s>,
        callee: &Callee<'s>,
        arguments: &'s [Term],
    ) -> bool {
        let body = self.analysis.term(self.spec, callee.body.term).summary;
        let may_be_evaluated = |(argument, parameter): (&'s Term, &LocalId)| {
            let summary = self.summary(t.with(argument));
            let is_operator = matches!(argument.kind, TermKind::Lambda(..));
            // An expensive argument is evaluated only if the operator would evaluate it anyway.
            let is_needed = !summary.has_loop
                || self
                    .analysis
                    .is_strict(self.spec, callee.body.term, *parameter, 0);
            // Operators and thunks make a call slower, which only avoiding an explosion of the code justifies.
            let is_explosive =
                body.size > MAX_UNFOLDED_SIZE && !body.has_prime && !summary.has_prime;
            (is_explosive || !is_operator && is_needed)
                && !summary.is_impure
                && !body.has_enabled
                && (!body.has_prime || summary.level == Level::Constant)
        };
        let is_top_level = matches!(t.term.kind, TermKind::Call(..));
        let is_shareable = callee.definition.is_some()
            && arguments
                .iter()
                .zip(&*callee.parameters)
                .all(may_be_evaluated);
        // A `LET` operator may get its primes from the names around it.
        is_shareable && body.size > MAX_INLINED_SIZE && (is_top_level || !self.summary(t).has_prime)
    }

    /// Returns `true` if `t` calls an operator that is too large to unfold, and that a subroutine can replace.
    pub(super) fn is_opaque_call(&mut self, t: Scoped<'s>) -> bool {
        self.callee(t).is_some_and(|(callee, arguments)| {
            let body = self.analysis.term(self.spec, callee.body.term).summary;
            // The operators of a `LET` count only in the summary of the whole call.
            let size = match t.term.kind {
                TermKind::Local(..) => self.summary(t).size,
                _ => body.size,
            };
            size > MAX_UNFOLDED_SIZE
                && !callee.is_recursive
                && !self.summary(t).is_impure
                && self.is_worth_sharing(t, &callee, arguments)
        })
    }

    /// Counts a call of `callee` as an action. Returns `true` if that action has been inlined too often, and a
    /// subroutine can replace it.
    pub(super) fn has_too_many_copies(
        &mut self,
        t: Scoped<'s>,
        callee: &Callee<'s>,
        arguments: &'s [Term],
        goal: Goal,
    ) -> bool {
        let body = self.analysis.term(self.spec, callee.body.term).summary;
        let count = self.instances.copy_counts.entry(address(callee.body.term));
        let count = count.or_default();
        *count += 1;
        if *count <= MAX_ACTION_COPIES || body.has_enabled {
            return false;
        }

        // Such an argument has the same value, and about the same cost, if it is evaluated before the call. An initial
        // predicate may assign the variables that its argument reads.
        let keeps_state = goal != Goal::Initial && !body.primes_names;
        let may_be_evaluated = |compiler: &mut Self, argument: &'s Term| {
            let summary = compiler.summary(t.with(argument));
            !matches!(argument.kind, TermKind::Lambda(..))
                && !(summary.has_loop || summary.has_prime || summary.is_impure)
                && (summary.level == Level::Constant || keeps_state)
                && !compiler.is_choice(t.with(argument))
        };

        match t.term.kind {
            // A step of a model has no primes, so a local action in its translation is a join point. That primes no
            // argument, and a node evaluates them all.
            TermKind::Local(..) => self.machine.is_strict && !self.summary(t).is_impure,
            _ => {
                body.size > MAX_COPIED_SIZE
                    && arguments
                        .iter()
                        .all(|argument| may_be_evaluated(self, argument))
            }
        }
    }

    /// Decides how the arguments of a call are passed. Arguments at or above the level `by_name` are not evaluated.
    fn plan(
        &mut self,
        t: Scoped<'s>,
        callee: Callee<'s>,
        arguments: &'s [Term],
        by_name: Level,
    ) -> CallPlan<'s> {
        let body = self.analysis.term(self.spec, callee.body.term).summary;
        let has_prime = body.has_prime || by_name < Level::Action;
        // `ENABLED` gives the primed variables of an argument other values.
        let by_name = if body.has_enabled {
            by_name.min(Level::Action)
        } else {
            by_name
        };
        let mut key = vec![address(callee.body.term), self.machine.is_strict.into()];
        let mut has_scope = false;
        if let TermKind::Local(id, _) = &t.term.kind {
            key.push(self.scopes.find(*id, t.scope));
            has_scope = true;
        }
        let mut plan = Vec::new();
        for (argument, parameter) in arguments
            .iter()
            .map(|argument| t.with(argument))
            .zip(&*callee.parameters)
        {
            let is_primed = body.has_prime
                && self
                    .analysis
                    .is_primed(self.spec, callee.body.term, *parameter);
            let identity = match (
                &argument.term.kind,
                has_prime.then(|| self.variable_of(argument)).flatten(),
            ) {
                (TermKind::Lambda(..), _) => self.operator_identity(argument),
                (_, Some(variable)) => vec![variable],
                _ if self.level(argument) >= by_name.max(Level::Action)
                    && by_name < Level::Temporal
                    || is_primed && self.level(argument) == Level::State =>
                {
                    self.passed_binding(argument)
                        .map_or_else(|| self.operator_identity(argument), |index| vec![index, 0])
                }
                _ => Vec::new(),
            };
            has_scope |= !identity.is_empty();
            plan.push((argument, !identity.is_empty()));
            key.extend([identity.len()].into_iter().chain(identity));
        }
        key.push(if has_scope {
            self.scopes.epoch as usize
        } else {
            usize::MAX
        });
        let (quantified, depth) = &self.scopes.quantified;
        let is_primed = usize::from(self.scopes.prime_depth > *depth);
        key.extend(quantified.iter().map(|id| 2 * id.0 as usize + is_primed));

        let mut eager = Vec::new();
        if callee.is_recursive && self.machine.is_on_node() {
            eager.extend(callee.parameters.iter());
            if self.runs_as_loop(&callee) {
                eager.retain(|id| self.marks.loop_operands.contains(id));
            }
        }
        CallPlan {
            callee,
            key,
            eager,
            arguments: plan,
        }
    }

    /// Returns the variable that `t` stands for, if it is one.
    pub(super) fn variable_of(&mut self, t: Scoped<'s>) -> Option<usize> {
        let (head, _) = self.with_cells(|compiler| compiler.head(t));
        let TermKind::Variable(variable) = head.term.kind else {
            return self.auxiliary_variable(head);
        };
        Some(variable)
    }

    /// Compiles the subroutine for `plan`. `register` makes it known before `compile` compiles its body.
    fn instantiate<B>(
        &mut self,
        plan: &CallPlan<'s>,
        register: impl FnOnce(&mut Instances, Arc<Subroutine<B>>),
        compile: impl FnOnce(&mut Self, Scoped<'s>) -> B,
    ) -> Option<Arc<Subroutine<B>>> {
        let CallPlan {
            callee,
            key,
            arguments,
            ..
        } = plan;
        if self
            .instances
            .open
            .iter()
            .filter(|open| **open == key[0])
            .count()
            >= MAX_SPECIALIZATIONS
        {
            return None;
        }
        self.instances.open.push(key[0]);
        let ((subroutine, body), frame) = self.framed(|compiler| {
            let mut scope = callee.body.scope;
            let mut parameters = Vec::new();
            let mut eager = Vec::new();
            for (id, (argument, is_by_name)) in callee.parameters.iter().zip(arguments) {
                if *is_by_name {
                    scope = compiler.bind_by_name(*id, *argument, scope, Level::Constant);
                } else {
                    let is_derived =
                        callee.is_recursive && compiler.level(*argument) > Level::Constant;
                    let binding = Binding::Local(
                        compiler.new_local(),
                        is_derived.then_some(compiler.scopes.prime_depth),
                    );
                    let local = compiler.machine.locals.len() as u32 - 1;
                    parameters.push(local);
                    eager.extend(plan.eager.contains(id).then_some(local));
                    scope = compiler.scopes.bind(*id, binding, scope);
                }
            }
            let subroutine = Arc::new(Subroutine {
                parameters,
                is_recursive: callee.is_recursive,
                eager,
                body: OnceLock::new(),
            });
            register(&mut compiler.instances, subroutine.clone());
            (
                subroutine,
                compile(
                    compiler,
                    Scoped {
                        term: callee.body.term,
                        scope,
                    },
                ),
            )
        });
        self.instances.open.pop();
        let _ = subroutine.body.set((body, frame));
        Some(subroutine)
    }

    /// Compiles the arguments that are not passed by name. `allows_thunks` must be `false` if the callee assigns variables.
    fn evaluated_arguments(&mut self, plan: &CallPlan<'s>, allows_thunks: bool) -> Vec<Code> {
        let body = plan.callee.body.term;
        let has_enabled = self.analysis.term(self.spec, body).summary.has_enabled;
        let compile = |((argument, _), parameter): (&(Scoped<'s>, bool), &LocalId)| {
            let summary = self.summary(*argument);
            // A local may hold a thunk.
            let may_be_slow = (summary.has_loop || summary.has_locals)
                && !summary.is_impure
                && !summary.has_prime;
            if has_enabled {
                // A place refers to a side of the step, and `ENABLED` changes the meaning of the sides.
                let code = self.value(*argument);
                Code::new(move |m| code.forced(m))
            } else if allows_thunks
                && may_be_slow
                && !plan.eager.contains(parameter)
                && !self.analysis.is_strict(self.spec, body, *parameter, 0)
            {
                self.optimistic(*argument)
            } else {
                self.value(*argument)
            }
        };
        let arguments = plan.arguments.iter().zip(&*plan.callee.parameters);
        arguments
            .filter(|((_, is_by_name), _)| !is_by_name)
            .map(compile)
            .collect()
    }

    /// Compiles an argument that is passed as a thunk once one of its evaluations has been abandoned.
    fn optimistic(&mut self, argument: Scoped<'s>) -> Code {
        let reads_state = self.level(argument) > Level::Constant;
        let (closure, index) = self.closure(argument, &[], argument.term, false);
        let is_slow = AtomicBool::new(false);
        Code::new(move |m| {
            if !is_slow.load(Ordering::Relaxed) {
                if let Some(value) = m.speculate(&closure.body)? {
                    return Ok(value);
                }
                is_slow.store(true, Ordering::Relaxed);
            }
            Ok(m.thunk(index, reads_state))
        })
    }

    fn call_subroutine(
        &mut self,
        t: Scoped<'s>,
        callee: Callee<'s>,
        arguments: &'s [Term],
    ) -> Code {
        let plan = self.plan(t, callee, arguments, Level::Temporal);
        let is_function = plan.callee.is_recursive
            && (arguments.is_empty()
                || repeats_call(plan.callee.body.term, t.term, &plan.callee.parameters));
        let compile = |compiler: &mut Self, body: Scoped<'s>| match &body.term.kind {
            // The body may use the function as a whole, so its value must not need the body.
            TermKind::Function(binders, value) if is_function => {
                compiler.function(body, binders, value, true)
            }
            _ => compiler.memoized_body(body),
        };
        let register =
            |all: &mut Instances, subroutine| _ = all.values.insert(plan.key.clone(), subroutine);
        let known = self.instances.values.get(&plan.key).cloned();
        let Some(subroutine) = known.or_else(|| self.instantiate(&plan, register, compile)) else {
            return too_deep(t);
        };
        let arguments = self.evaluated_arguments(&plan, true);
        let call = Code::at(t.term.location, move |m| {
            subroutine.call(m, &arguments, |m, body| body.run(m))
        });
        after_captures(self.recursion_captures(&plan), call)
    }

    /// Compiles the [count](Self::counter) of a guard that is an [opaque call](Self::is_opaque_call).
    pub(super) fn call_counter(
        &mut self,
        t: Scoped<'s>,
        callee: Callee<'s>,
        arguments: &'s [Term],
    ) -> Code {
        let mut plan = self.plan(t, callee, arguments, Level::Temporal);
        plan.key.push(usize::MAX);

        let compile = |compiler: &mut Self, body: Scoped<'s>| {
            let code = compiler.counter(body);
            compiler.memoized(body, code)
        };
        let register =
            |all: &mut Instances, subroutine| _ = all.values.insert(plan.key.clone(), subroutine);
        let known = self.instances.values.get(&plan.key).cloned();
        let Some(subroutine) = known.or_else(|| self.instantiate(&plan, register, compile)) else {
            return too_deep(t);
        };

        let arguments = self.evaluated_arguments(&plan, true);
        Code::at(t.term.location, move |m| {
            subroutine.call(m, &arguments, |m, body| body.run(m))
        })
    }

    /// Compiles the [captured values](Self::captures) that a node evaluates if `plan` starts a recursion.
    fn recursion_captures(&mut self, plan: &CallPlan<'s>) -> Vec<Code> {
        let callee = &plan.callee;
        let is_outermost = !self.instances.open.contains(&plan.key[0]);
        let starts_recursion = callee.is_recursive && is_outermost && self.machine.is_on_node();
        if !starts_recursion || self.runs_as_loop(callee) {
            return Vec::new();
        }

        let mut captured = self.captures(callee.body, &callee.parameters, Some(callee.body.scope));
        for (argument, _) in &plan.arguments {
            if matches!(argument.term.kind, TermKind::Lambda(..)) {
                captured.extend(self.captures(*argument, &[], None));
            }
        }
        captured
    }

    /// Compiles the body of a subroutine or a loop, with a memo table unless it has one already.
    pub(super) fn memoized_body(&mut self, body: Scoped<'s>) -> Code {
        let code = self.value(body);
        if is_loop(body.term) || !matches!(code, Code::Function(_)) {
            return code;
        }
        self.memoized(body, code)
    }

    /// Compiles `function[key]` as a call if `function` names a function definition that is better evaluated at one point.
    pub(super) fn apply_definition(
        &mut self,
        mut function: Scoped<'s>,
        key: Scoped<'s>,
    ) -> Option<Code> {
        let (callee, binders, value) = loop {
            if !matches!(&function.term.kind, TermKind::Call(_, none) | TermKind::Local(_, none) if none.is_empty())
            {
                return None;
            }
            if let Some((callee, _)) = self.callee(function)
                && let TermKind::Function(binders, value) = &callee.body.term.kind
            {
                break (callee, binders, value);
            }
            function = self.unfold(function, Level::Temporal)?;
        };
        let summary = self.summary(function);
        if !callee.is_recursive && (summary.is_constant() || self.machine.is_strict) {
            return None;
        }
        let mut plan = self.plan(function, callee, &[], Level::Temporal);
        plan.key.push(0);
        let body = plan.callee.body;
        let is_recursive = plan.callee.is_recursive;
        let subroutine = match self.instances.values.get(&plan.key) {
            Some(known) => known.clone(),
            None if self
                .instances
                .open
                .iter()
                .filter(|open| **open == plan.key[0])
                .count()
                >= MAX_SPECIALIZATIONS =>
            {
                return Some(too_deep(function));
            }
            None => {
                self.instances.open.push(plan.key[0]);
                let ((subroutine, code), frame) = self.framed(|compiler| {
                    let parameter = compiler.new_local();
                    let subroutine = Arc::new(Subroutine {
                        parameters: vec![parameter],
                        is_recursive,
                        eager: Vec::new(),
                        body: OnceLock::new(),
                    });
                    compiler
                        .instances
                        .values
                        .insert(plan.key.clone(), subroutine.clone());
                    (
                        subroutine,
                        compiler.function_at(body, binders, value, parameter),
                    )
                });
                self.instances.open.pop();
                let _ = subroutine.body.set((code, frame));
                subroutine
            }
        };
        let arguments = [self.value(key)];
        let call = Code::at(key.term.location, move |m| {
            subroutine.call(m, &arguments, |m, body| body.run(m))
        });
        Some(after_captures(self.recursion_captures(&plan), call))
    }

    /// Compiles a call as an action that runs a subroutine.
    pub(super) fn call_action(
        &mut self,
        t: Scoped<'s>,
        callee: Callee<'s>,
        arguments: &'s [Term],
        mode: Mode,
    ) -> Action {
        let plan = self.plan(t, callee, arguments, mode.goal.level());
        let mode = mode.inner();
        let key = (plan.key.clone(), mode);
        let known = self.instances.actions.get(&key).cloned();
        let register = |all: &mut Instances, subroutine| _ = all.actions.insert(key, subroutine);
        let Some(subroutine) = known.or_else(|| {
            self.instantiate(&plan, register, |compiler, body| {
                compiler.action(body, mode)
            })
        }) else {
            return Action::Test(too_deep(t));
        };
        let arguments = self.evaluated_arguments(&plan, false);
        Action::branch(t.term.location, move |m, next| {
            // The rest of the action belongs to the caller, so it runs with the caller's locals.
            let frame = &subroutine.body(m)?.1;
            let locals = m.locals[frame.locals.clone()].to_vec();
            let cells = m.cells[frame.cells.clone()].to_vec();
            let resume: Continuation<'_> = &|m| {
                frame.preserve(m, |m| {
                    m.locals[frame.locals.clone()].copy_from_slice(&locals);
                    m.cells[frame.cells.clone()].copy_from_slice(&cells);
                    next(m)
                })
            };
            subroutine.call(m, &arguments, |m, body| body.run(m, resume))
        })
    }
}

/// Returns `true` if `body` calls the operator of `call` with its `parameters` unchanged. A recursive function does so in
/// an instance with parameters.
fn repeats_call(body: &Term, call: &Term, parameters: &[LocalId]) -> bool {
    let is_forwarded = |(mut argument, parameter): (&Term, &LocalId)| {
        if let TermKind::Lambda(_, applied) = &argument.kind {
            argument = applied;
        }
        matches!(&argument.kind, TermKind::Local(id, _) if id == parameter)
    };

    let mut is_found = matches!(
        (&body.kind, &call.kind),
        (TermKind::Call(inner, arguments), TermKind::Call(outer, _))
            if inner == outer && arguments.iter().zip(parameters).all(is_forwarded)
    );
    body.each_child(|child| is_found = is_found || repeats_call(child, call, parameters));
    is_found
}

fn too_deep(t: Scoped<'_>) -> Code {
    let message = format!(
        "a recursion that passes a new operator or action in each call may be at most {MAX_SPECIALIZATIONS} deep"
    );
    Code::failing(t.term.location, message)
}
