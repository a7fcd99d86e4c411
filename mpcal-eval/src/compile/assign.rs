//! Assignments: the conjuncts `x' = e` and `x' \in S` of an action, and `x = e` and `x \in S` of an initial predicate.
//!
//! The right-hand side `[x EXCEPT ![i] = e]` is applied in place, so it reads and writes only the slots below `x[i]`.

use super::action::{Action, Goal};
use super::builtins::push_forced;
use super::scope::{MAX_UNFOLDED_CELLS, emptying};
use super::{Compiler, Scoped};
use crate::machine::{Code, Eval, Machine, NEXT, choice_site};
use crate::spec::{Builtin, TermKind};
use crate::value::{Symbolic, ValueId};

/// One compiled clause of an `EXCEPT`.
pub(super) struct CompiledUpdate {
    pub(super) keys: Vec<Code>,
    /// The local that holds `@`.
    pub(super) old: u32,
    pub(super) value: Code,
}

impl CompiledUpdate {
    /// Runs `work` with the range of the stack that holds the keys.
    #[inline(always)]
    pub(super) fn with_keys<T>(
        &self,
        m: &mut Machine,
        work: impl FnOnce(&mut Machine, [usize; 2]) -> Eval<T>,
    ) -> Eval<T> {
        let start = push_forced(m, &self.keys)?;
        let result = work(m, [start, start + self.keys.len()]);
        m.stack.truncate(start);
        result
    }

    #[inline(always)]
    pub(super) fn new_value(&self, m: &mut Machine, old: ValueId) -> Eval {
        m.locals[self.old as usize] = old;
        self.value.part(m)
    }
}

#[inline(always)]
fn mark_assigned(m: &mut Machine, variable: usize) {
    m.state.mark_assigned(variable / 64, 1 << (variable % 64));
}

/// Returns the value that `variable` has been assigned.
fn assigned_value(m: &mut Machine, variable: usize) -> Eval {
    let side = std::mem::replace(&mut m.state.side, NEXT);
    let value = m.variable(variable);
    m.state.side = side;
    value
}

impl<'s> Compiler<'s> {
    /// Returns the variable that a formula with the left-hand side `t` assigns, if there is one.
    pub(super) fn target(&mut self, t: Scoped<'s>, goal: Goal) -> Option<usize> {
        if goal == Goal::Initial {
            return self.variable_of(t);
        }
        let (head, _) = self.with_cells(|compiler| compiler.head(t));
        let TermKind::Builtin(Builtin::Prime, operand) = &head.term.kind else {
            return None;
        };
        self.in_new_epoch(true, |compiler| {
            compiler.variable_of(head.with(&operand[0]))
        })
    }

    /// Compiles the formula `t`, which equates `variable` with `value`.
    pub(super) fn assignment(
        &mut self,
        t: Scoped<'s>,
        variable: usize,
        value: Scoped<'s>,
        goal: Goal,
    ) -> Code {
        let update = (goal != Goal::Initial && variable < self.spec.variables.len())
            .then(|| self.update_in_place(variable, value, &mut { MAX_UNFOLDED_CELLS }))
            .flatten();
        let value = self.value(value);
        Code::at(t.term.location, move |m| {
            if m.state.is_assigned(variable) {
                let assigned = assigned_value(m, variable)?;
                let value = value.run(m)?;
                let is_same = if m.is_mpcal && goal != Goal::Initial {
                    m.equal_in_step(assigned, value)
                } else {
                    m.equal(assigned, value)
                };
                return is_same.map(ValueId::boolean);
            }
            match &update {
                Some(update) => _ = update.run(m)?,
                None => value
                    .run(m)
                    .and_then(|value| m.write_node(variable, value))?,
            }
            mark_assigned(m, variable);
            Ok(ValueId::TRUE)
        })
    }

    /// Compiles code that changes the next value of `variable` from its current value to `value`. Returns `None` unless
    /// `value` is the variable, an `EXCEPT` of it, or a choice with such a branch.
    fn update_in_place(
        &mut self,
        variable: usize,
        value: Scoped<'s>,
        budget: &mut u32,
    ) -> Option<Code> {
        let (code, cells) = self.with_cells(|compiler| {
            let t = compiler.head_within(value, budget);
            compiler.count_term(t).ok()?;
            let branch = &mut |compiler: &mut Self, t: Scoped<'s>| {
                compiler
                    .update_in_place(variable, t, budget)
                    .unwrap_or_else(|| {
                        let value = compiler.value(t);
                        Code::new(move |m| {
                            value
                                .run(m)
                                .and_then(|value| m.write_node(variable, value))
                                .map(|()| ValueId::TRUE)
                        })
                    })
            };
            match &t.term.kind {
                TermKind::Variable(own_variable) if *own_variable == variable => {
                    Some(Code::Constant(ValueId::TRUE))
                }
                TermKind::Builtin(Builtin::If, operands) => {
                    Some(compiler.conditional(t, operands, branch))
                }
                TermKind::Case(arms, other) => {
                    Some(compiler.case(t, arms, other.as_deref(), branch))
                }
                TermKind::Except(base, updates) => {
                    let base = compiler.update_in_place(variable, t.with(base), budget)?;
                    let updates = compiler.updates(updates, t.scope);
                    let depth = updates
                        .iter()
                        .map(|update| update.keys.len())
                        .max()
                        .unwrap_or(0);
                    compiler.update_depths[variable] = compiler.update_depths[variable].max(depth);
                    Some(Code::at(t.term.location, move |m| {
                        base.run(m)?;
                        for update in &updates {
                            update.with_keys(m, |m, keys| {
                                m.update_variable(variable, keys, &|m, old| {
                                    update.new_value(m, old)
                                })
                            })?;
                        }
                        Ok(ValueId::TRUE)
                    }))
                }
                _ => None,
            }
        });
        code.map(|code| emptying(cells, code))
    }

    /// Compiles the formula `t`, which says that `variable` is an element of `set`, or a subset if `is_subset` is `true`.
    pub(super) fn choice(
        &mut self,
        t: Scoped<'s>,
        variable: usize,
        set: Scoped<'s>,
        is_subset: bool,
        goal: Goal,
    ) -> Action {
        let site = choice_site(t.term.location);
        let test = self.value(t);
        let set = self.value(set);
        Action::branch(t.term.location, move |m, next| {
            if m.state.is_assigned(variable) {
                return Ok(test.truth(m)? && next(m)?);
            }
            let set = set.run(m).and_then(|set| m.as_set(set))?;
            let set = if is_subset {
                m.store.symbolic(Symbolic::PowerSet, &[set])
            } else {
                set
            };
            let mark = m.state.mark();
            let assign = |m: &mut Machine, element| {
                let is_done = m.write_node(variable, element).and_then(|()| {
                    mark_assigned(m, variable);
                    next(m)
                });
                m.state.undo(mark);
                is_done
            };
            if goal.is_sampled(m) {
                return m.sample_elements(site, set, &mut |m, _, element| assign(m, element));
            }
            m.any_reclaiming(set, assign)
        })
    }
}
