//! The operators that relate two states: primes, `UNCHANGED`, subscripted actions, `ENABLED` and composition.

use std::cell::Cell;

use super::action::{Action, Goal, Mode};
use super::analysis::substitutions_of;
use super::builtins::junction;
use super::{Compiler, Scoped};
use crate::difference::Difference;
use crate::machine::{Code, Eval, Machine, NEXT, NOW, ReadSet, Registers, choice_site};
use crate::spec::{Builtin, Location, TermKind};
use crate::value::ValueId;

/// The number of solutions beyond which testing an action on each step is cheaper than enumerating it.
const MAX_SOLUTIONS: u32 = 256;

/// Runs `code` in the next state.
#[inline(always)]
fn in_next_state(m: &mut Machine, code: &Code) -> Eval {
    check_unprimed(m)?;
    m.on_side(NEXT, |m| code.run(m))
}

#[inline(always)]
fn check_unprimed(m: &mut Machine) -> Eval<()> {
    if m.state.side == NEXT {
        return Err(m.fail("a primed expression has no value here: there is no next state"));
    }
    Ok(())
}

/// Returns the code that tests whether all of `variables` are unchanged. They must be assigned. If `is_total` is
/// `true`, a variable may change its kind.
fn unchanged_variables(location: Location, variables: Vec<usize>, is_total: bool) -> Code {
    Code::at(location, move |m| {
        check_unprimed(m)?;
        if let Some(variable) = variables
            .iter()
            .find(|variable| !m.state.is_assigned(**variable))
        {
            return Err(m.unassigned(*variable));
        }
        let changed = variables
            .iter()
            .find(|variable| !m.state.is_unchanged(**variable));
        if let Some(variable) = changed.filter(|_| m.is_watching) {
            // The two values may be of kinds that cannot be compared.
            let now = m.build_place(2 * variable + NOW)?;
            let next = m.build_place(2 * variable + NEXT)?;
            match m.catch(|m| m.equal(now, next))? {
                Ok(_) => {}
                Err(_) if is_total => m.notice(Difference::ChangedKind),
                Err(error) => return Err(m.raise(error)),
            }
        }
        Ok(ValueId::boolean(changed.is_none()))
    })
}

impl<'s> Compiler<'s> {
    pub(super) fn primed(&mut self, t: Scoped<'s>) -> Code {
        let code = self.in_new_epoch(true, |compiler| compiler.value(t));
        Code::at(t.term.location, move |m| in_next_state(m, &code))
    }

    /// Splits a subscript into its variables, and the tests that its other parts are unchanged. If `assigns` is `true`,
    /// a test may assign an auxiliary variable.
    fn split_subscript(
        &mut self,
        t: Scoped<'s>,
        assigns: bool,
        variables: &mut Vec<usize>,
        tests: &mut Vec<Code>,
    ) {
        // The cells of the unfolded calls belong to an epoch in which nothing is compiled, so they stay unused.
        let (head, auxiliary) = self.in_new_epoch(true, |compiler| {
            let (head, _) = compiler.with_cells(|compiler| compiler.head(t));
            (head, compiler.auxiliary_variable(head))
        });
        match &head.term.kind {
            TermKind::Variable(variable) => variables.push(*variable),
            TermKind::Builtin(Builtin::Tuple, parts) if self.count_term(head).is_ok() => {
                parts.iter().for_each(|part| {
                    self.split_subscript(head.with(part), assigns, variables, tests)
                });
            }
            _ => {
                let now = self.value(t);
                let next = self.primed(t);
                tests.push(Code::at(t.term.location, move |m| {
                    let now = now.run(m)?;
                    if let Some(variable) =
                        auxiliary.filter(|variable| assigns && !m.state.is_assigned(*variable))
                    {
                        m.write_node(variable, now)?;
                        m.state.mark_assigned(variable / 64, 1 << (variable % 64));
                    }
                    let next = next.run(m)?;
                    let is_same = if m.is_mpcal {
                        m.equal_in_step(next, now)
                    } else {
                        m.equal(now, next)
                    };
                    is_same.map(ValueId::boolean)
                }));
            }
        }
    }

    /// Compiles `UNCHANGED t` as a test on a complete step.
    pub(super) fn unchanged(&mut self, t: Scoped<'s>) -> Code {
        let mut variables = Vec::new();
        let mut tests = Vec::new();
        self.split_subscript(t, false, &mut variables, &mut tests);
        let variables = unchanged_variables(t.term.location, variables, self.machine.is_mpcal);
        if tests.is_empty() {
            return variables;
        }

        let parts: Vec<_> = [variables].into_iter().chain(tests).collect();
        if !self.scopes.quantified.0.is_empty() {
            // An `ENABLED` of an instance may leave later parts unassigned.
            return junction(t.term.location, false, parts);
        }
        // TLC evaluates the whole subscript, even after a part that has changed.
        Code::new(move |m| {
            parts
                .iter()
                .try_fold(true, |all, part| Ok(part.truth(m)? && all))
                .map(ValueId::boolean)
        })
    }

    /// Compiles `UNCHANGED t` as an action, which assigns the variables that have no next value yet.
    pub(super) fn keep_unchanged(&mut self, t: Scoped<'s>) -> Code {
        let mut variables = Vec::new();
        let mut tests = Vec::new();
        self.split_subscript(t, true, &mut variables, &mut tests);
        let mut masks = vec![0_u64; self.spec.variables.len().div_ceil(64)];
        variables
            .iter()
            .for_each(|variable| masks[variable / 64] |= 1 << (variable % 64));
        let assign = Code::new(move |m| {
            for (word, mask) in masks.iter().enumerate() {
                let mut assigned = mask & !m.state.unassigned[word];
                while assigned != 0 {
                    if !m
                        .state
                        .is_unchanged(64 * word + assigned.trailing_zeros() as usize)
                    {
                        return Ok(ValueId::FALSE);
                    }
                    assigned &= assigned - 1;
                }
                m.state.mark_assigned(word, *mask);
            }
            Ok(ValueId::TRUE)
        });
        if tests.is_empty() {
            return assign;
        }
        junction(
            t.term.location,
            false,
            [assign].into_iter().chain(tests).collect(),
        )
    }

    /// Compiles the test that `subscript` changes.
    pub(super) fn changed(&mut self, subscript: Scoped<'s>) -> Code {
        let unchanged = self.unchanged(subscript);
        Code::new(move |m| Ok(ValueId::boolean(!unchanged.truth(m)?)))
    }

    /// Compiles `[action]_subscript` if `allows_stuttering` is `true`, and otherwise `<<action>>_subscript`, as a test.
    pub(super) fn subscripted(
        &mut self,
        action: Scoped<'s>,
        subscript: Scoped<'s>,
        allows_stuttering: bool,
    ) -> Code {
        let code = self.value(action);
        let unchanged = self.unchanged(subscript);
        Code::at(action.term.location, move |m| {
            // TLC evaluates the action even on a stuttering step.
            let holds = code.truth(m)?;
            Ok(ValueId::boolean(if allows_stuttering {
                holds || unchanged.truth(m)?
            } else {
                holds && !unchanged.truth(m)?
            }))
        })
    }

    /// Compiles `<<action>>_subscript` for a fairness condition or a liveness property, in which TLC tests the subscript first.
    /// `is_checked` is `true` if another evaluation meets the errors in `action`, so that this one may take shortcuts.
    pub(super) fn fair_step(
        &mut self,
        action: Scoped<'s>,
        subscript: Scoped<'s>,
        is_checked: bool,
    ) -> Code {
        self.is_in_fairness = is_checked;
        let code = self.value(action);
        self.is_in_fairness = false;

        let unchanged = self.unchanged(subscript);
        Code::at(action.term.location, move |m| {
            Ok(ValueId::boolean(!unchanged.truth(m)? && code.truth(m)?))
        })
    }

    /// Compiles `ENABLED action`, or `ENABLED <<action>>_subscript`, for the `ENABLED` or fairness condition `t`.
    pub(super) fn enabled(
        &mut self,
        t: Scoped<'s>,
        action: Scoped<'s>,
        subscript: Option<Scoped<'s>>,
    ) -> Code {
        let quantified = (substitutions_of(t.term).collect(), self.scopes.prime_depth);
        let outer = std::mem::replace(&mut self.scopes.quantified, quantified);
        let (code, changed) = self.in_new_epoch(false, |compiler| {
            (
                compiler.action(action, Mode::new(Goal::Enabled)),
                subscript.map(|subscript| compiler.changed(subscript)),
            )
        });
        self.scopes.quantified = outer;
        let changed = changed.unwrap_or(Code::Constant(ValueId::TRUE));
        Code::at(action.term.location, move |m| {
            m.work += 2;
            m.in_new_step(|m| code.run(m, &|m| changed.truth(m)))
                .map(ValueId::boolean)
        })
    }

    /// Compiles a state predicate that enumerates `<<action>>_subscript`, and is true only if that meets no error. A test
    /// of the action on any one step evaluates a part of the same terms. A subscript that cannot fail may be `None`.
    pub(super) fn is_total(&mut self, action: Scoped<'s>, subscript: Option<Scoped<'s>>) -> Code {
        let code = self.action(action, Mode::new(Goal::Enabled));
        let changed = subscript.map_or(Code::Constant(ValueId::TRUE), |subscript| {
            self.changed(subscript)
        });

        Code::new(move |m| {
            let count = Cell::new(0);
            let visit = |m: &mut Machine| {
                count.set(count.get() + 1);
                changed.truth(m).map(|_| count.get() > MAX_SOLUTIONS)
            };
            let is_abandoned = m.catch(|m| m.in_new_step(|m| code.run(m, &visit)))?;
            Ok(ValueId::boolean(is_abandoned == Ok(false)))
        })
    }

    /// Returns `true` if `subscript` is a variable or a tuple of variables, and so always has a value.
    pub(super) fn lists_variables(&mut self, subscript: Scoped<'s>) -> bool {
        let mut tests = Vec::new();
        self.in_new_epoch(false, |compiler| {
            compiler.split_subscript(subscript, false, &mut Vec::new(), &mut tests)
        });
        tests.is_empty()
    }

    /// Compiles `A \cdot B` as a test on a complete step.
    pub(super) fn composition_holds(&mut self, t: Scoped<'s>) -> Code {
        let action = self.action(t, Mode::new(Goal::Enabled));
        Code::new(move |m| action.run(m, &|_| Ok(true)).map(ValueId::boolean))
    }

    /// Compiles `first \cdot second` as an action. A variable that `first` does not assign keeps its value.
    pub(super) fn composition(
        &mut self,
        location: Location,
        first: Scoped<'s>,
        second: Scoped<'s>,
        goal: Goal,
    ) -> Action {
        let mode = Mode::new(Goal::Enabled);
        let [first, second] =
            [first, second].map(|t| self.in_new_epoch(false, |compiler| compiler.action(t, mode)));
        Action::branch(location, move |m, next| {
            check_unprimed(m)?;
            m.state.reads = ReadSet::FULL;
            let start = m
                .state
                .layout
                .slots
                .iter()
                .map(|slot| m.state.values[2 * *slot as usize])
                .collect::<Vec<_>>();

            let any = |m: &mut Machine,
                       count,
                       visit: &dyn Fn(&mut Machine, usize) -> Eval<bool>| {
                if goal.is_sampled(m) {
                    return m
                        .sample_arms(choice_site(location), count, &mut |m, at, _| visit(m, at));
                }
                for at in 0..count {
                    if visit(m, at)? {
                        return Ok(true);
                    }
                }
                Ok(false)
            };

            let middles = successors_of(m, &start, &first)?;
            any(m, middles.len(), &|m, at| {
                let ends = successors_of(m, &middles[at].0, &second)?;
                any(m, ends.len(), &|m, at| {
                    let (end, unassigned) = &ends[at];
                    let mark = m.state.mark();
                    let is_done = adopt(&mut m.state, end, unassigned).then(|| next(m));
                    m.state.undo(mark);
                    is_done.unwrap_or(Ok(false))
                })
            })
        })
    }
}

/// Returns the components of each successor of `state` under `action`, with the mask of its unassigned variables.
fn successors_of(
    m: &mut Machine,
    state: &[ValueId],
    action: &Action,
) -> Eval<Vec<(Vec<ValueId>, Vec<u64>)>> {
    let layout = m.state.layout.clone();
    let outer = std::mem::replace(&mut m.state, Registers::new(layout.clone()));
    layout
        .slots
        .iter()
        .zip(state)
        .for_each(|(slot, value)| m.state.load(*slot as usize, *value));
    let found = std::cell::RefCell::new(Vec::new());
    let was_pinned = std::mem::replace(&mut m.is_pinned, true);
    let result = action.run(m, &|m| {
        let values = layout
            .slots
            .iter()
            .map(|slot| m.state.values[2 * *slot as usize + NEXT])
            .collect();
        found
            .borrow_mut()
            .push((values, m.state.unassigned.clone()));
        Ok(false)
    });
    m.is_pinned = was_pinned;
    m.state = outer;
    result.map(|_| found.into_inner())
}

/// Assigns the next state from the components `values`, except for the variables in the mask `unassigned`. Returns
/// `false` if a variable has another value already.
fn adopt(state: &mut Registers, values: &[ValueId], unassigned: &[u64]) -> bool {
    let layout = state.layout.clone();
    for variable in (0..layout.state_count)
        .filter(|variable| unassigned[variable / 64] >> (variable % 64) & 1 == 0)
    {
        for slot in layout.nodes[variable]
            .slots
            .clone()
            .map(|slot| slot as usize)
        {
            let value = values[layout.components[slot] as usize];
            if !state.is_assigned(variable) {
                state.write(slot, value);
            } else if state.values[2 * slot + NEXT] != value {
                return false;
            }
        }
        state.mark_assigned(variable / 64, 1 << (variable % 64));
    }
    true
}
