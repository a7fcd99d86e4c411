//! The replay of one access of a simulated node on the text of its standard mapping macro.
//!
//! In: the value of `$variable`, and the value that was read or written. Out: the values that `$variable` may then
//! have.
//!
//! Unlike [trace validation](super::effects), this replay does not ask whether the model allows the access. A macro's
//! arguments, such as a capacity or a set of requests, only bound the model checker, and a workload may exceed them.
//! They are therefore never evaluated, and a guard that depends on one passes. The result thus depends on no other
//! variable, which lets the simulator repeat an access after it has undone earlier steps.

use std::ops::ControlFlow;

use mpcal_compiler::base::operators::Op;
use mpcal_compiler::ir::normal::Step;
use mpcal_compiler::ir::resolved::{BoundId, Expr, ExprKind, VariableId};
use mpcal_compiler::ir::standard::Kind;
use mpcal_values::Value;
use mpcal_values::operators::value_at;
use mpcal_values::steps::Access;

use super::choices::{Solution, solve_steps, yields_once};
use super::direct::mentions;
use super::message_sets::messages_after;
use super::worlds::without_call;
use crate::interpreter::context::{EvalContext, MappingContext};
use crate::interpreter::program::{Process, Program};
use crate::interpreter::section::PathStop;

/// The interpreter of one path through a macro's block.
struct GhostPath<'p, 'r> {
    context: &'p mut EvalContext<'r>,
    /// The value that was read or written.
    value: &'p Value,
    budget: Option<VariableId>,
    /// `true` for a write that must lose nothing.
    is_faultless_write: bool,
    /// The names whose values come from the macro's arguments.
    arguments: Vec<BoundId>,
}

impl Program {
    /// Returns the distinct values that `$variable` can have after an `access` of `process`, if it had the value
    /// `before`.
    ///
    /// Paths that take from the macro's budget count only if `may_fault` is `true`. A read must yield the value of
    /// `access`, or one that `is_same` accepts.
    #[doc(hidden)]
    #[must_use]
    pub fn replay_access(
        &self,
        process: &Process,
        access: &Access,
        before: &Value,
        may_fault: bool,
        is_same: Option<&dyn Fn(&Value) -> bool>,
    ) -> Vec<Value> {
        let used = self
            .resolve_accesses(process, std::slice::from_ref(access))
            .next();
        let used = used.and_then(|used| Some((used.variable, used.mapping?)));
        let (Some((variable, mapping)), Some(value)) = (used, &access.value) else {
            return Vec::new();
        };

        if !access.is_write && self.is_clock_reading(mapping, value) {
            return vec![before.clone()];
        }

        // No property needs a process's view, and the macro's text would enumerate the subsets of the messages.
        if self.model.views_of(mapping).is_some() {
            return Vec::from_iter(messages_after(before, access.is_write, value));
        }

        // A node's log may report a call as failed after a crash has removed it from the variable.
        let is_call = self.model.kind_of(mapping) == Some(Kind::Call);
        if is_call && !access.is_write && value_at(before, &process.id).is_err() {
            return vec![before.clone()];
        }

        // The result of an effect depends on its world, which is unknown.
        if self.model.world_of(mapping).is_some() && !access.is_write {
            return vec![without_call(before, &[], &process.id)];
        }

        let blocks = &self.normal.mapping_macros[mapping.index()];
        let block = if access.is_write {
            &blocks.write
        } else {
            &blocks.read
        };
        let budget = self.model.mapping_macros[mapping.index()].budget;

        // The block sees `before` as the whole variable, so the access needs no indices.
        let mut globals = vec![Value::DEFAULT_INIT; self.model.globals.len()];
        let mut process = process.clone();
        match self.global_index(variable) {
            Some(at) => globals[at] = before.clone(),
            None => _ = process.locals.insert(variable, before.clone()),
        }
        if let Some(at) = budget.and_then(|budget| self.global_index(budget)) {
            globals[at] = Value::Int(may_fault.into());
        }

        let mut context = EvalContext::for_replay(self, &globals, &process);
        if !access.is_write && is_same.is_none() {
            // A known result spares trying each element of a set, which may grow with the run.
            let replay = context.replay_mut();
            (replay.read, replay.yields_once) = (Some(value.clone()), yields_once(block));
        }
        let is_result =
            |result: &Value| is_same.map_or_else(|| result == value, |test| test(result));

        let mut outcomes = Vec::new();
        context.each_path(&globals, &process, |context| {
            context.mapped = Some(MappingContext {
                variable,
                indices: Vec::new(),
                value: access.is_write.then(|| value.clone()),
                key: Default::default(),
            });
            let mut path = GhostPath {
                context,
                value,
                budget,
                is_faultless_write: access.is_write && !may_fault,
                arguments: argument_names(block),
            };

            let after = match (path.steps(block), context.yielded.take()) {
                (Ok(()), Some(stored)) if access.is_write => stored.ok(),
                (Ok(()), None) if access.is_write => context.variable(variable).ok().cloned(),
                (Ok(()), Some(Ok(result))) if is_result(&result) => {
                    context.variable(variable).ok().cloned()
                }
                _ => None,
            };
            outcomes.extend(after.filter(|after| !outcomes.contains(after)));
            ControlFlow::Continue(())
        });
        outcomes
    }

    /// Returns `true` if the contract of the macro on the parameter `name` of `process` says that it may lose messages.
    #[doc(hidden)]
    #[must_use]
    pub fn is_lossy(&self, process: &Process, name: &str) -> bool {
        let mapping = self.mapping_of(process, name);
        mapping.is_some_and(|id| self.model.contract_of(id).is_lossy == Some(true))
    }
}

/// Returns the names that the expansion of a macro binds to its arguments, ahead of the macro's own text.
fn argument_names(block: &[Step]) -> Vec<BoundId> {
    let mut is_own = |e: &Expr| matches!(e.kind, ExprKind::MappedVariable | ExprKind::MappedValue);
    let mut names = Vec::new();
    for step in block
        .iter()
        .filter(|step| !matches!(step, Step::Read { .. }))
    {
        let Step::Let { bound, value, .. } = step else {
            break;
        };
        if value.any(&mut is_own) {
            break;
        }
        names.push(*bound);
    }
    names
}

/// Returns `S` if `set` is `SUBSET S`.
fn power_set_operand(set: &Expr) -> Option<&Expr> {
    let ExprKind::Builtin(op, operands) = &set.kind else {
        return None;
    };
    operands.first().filter(|_| op.id == Op::PowerSet)
}

impl<'r> GhostPath<'_, 'r> {
    fn steps(&mut self, steps: &'r [Step]) -> Result<(), PathStop> {
        (1..)
            .zip(steps)
            .try_for_each(|(next, step)| self.step(step, &steps[next..]))
    }

    /// Executes `step`, which the steps in `rest` follow.
    fn step(&mut self, step: &'r Step, rest: &'r [Step]) -> Result<(), PathStop> {
        match step {
            Step::Let { bound, .. } if self.arguments.contains(bound) => self.skip(*bound),
            Step::Read {
                bound, parameter, ..
            } if Some(*parameter) != self.budget => self.skip(*bound),
            Step::Await(guard) | Step::Assert(guard) if self.uses_argument(guard) => {}
            Step::Pick { bound, set } if self.uses_argument(set) => {
                let Solution::Only(element) = solve_steps(rest, self.value, *bound) else {
                    return Err(PathStop::Blocked);
                };
                self.arguments.push(*bound);
                self.context.bind_value(*bound, Ok(element));
            }
            // A broadcast chooses the receivers that it reaches. Trying all subsets would take exponential time.
            Step::Pick { bound, set }
                if let (Some(all), true) = (power_set_operand(set), self.is_faultless_write) =>
            {
                let all = self.context.eval(all);
                self.context.bind_value(*bound, all);
            }
            Step::Pick { bound, set } => self.context.replay_pick(*bound, set, rest)?,
            Step::If(condition, then, otherwise) => {
                let holds = match self.uses_argument(condition) {
                    true => self.context.choose(2)? == 1,
                    false => self.context.truth(condition)?,
                };
                self.steps(if holds { then } else { otherwise })?;
            }
            Step::Either(arms) => {
                let chosen = self.context.choose(arms.len())?;
                self.steps(&arms[chosen])?;
            }
            Step::Let { .. }
            | Step::Read { .. }
            | Step::Write { .. }
            | Step::Assign { .. }
            | Step::AssignMapped { .. }
            | Step::Yield(_)
            | Step::Await(_)
            | Step::Assert(_)
            | Step::Print(_) => self.context.steps(std::slice::from_ref(step))?,
        }
        Ok(())
    }

    /// Leaves `name` without a value. A path that stores it then fails, rather than store a guess.
    fn skip(&mut self, name: BoundId) {
        self.arguments.push(name);
        self.context.bind_value(
            name,
            Err("a simulation does not evaluate this argument".into()),
        );
    }

    fn uses_argument(&self, e: &Expr) -> bool {
        self.arguments.iter().any(|name| mentions(e, *name))
    }
}
