//! [`Session`], one thread's handle for evaluating [`Expressions`].

use std::cell::Cell;

use mpcal_values::Value;

use super::Expressions;
use crate::difference::Difference;
use crate::machine::{Error, ErrorKind, Eval, Machine, NEXT, NOW, ReadSet, Size};
use crate::spec::LocalId;
use crate::value::{Exchange, ValueId};

/// The size in bytes to which a thread's values may grow before the next session starts without them.
const MAX_BYTES: u64 = 128 << 20;

const TOO_REPETITIVE: &str = "out of memory: a value repeats its parts too often to be expanded; bound it with a \
                              CONSTRAINT, or use `verify --as-tla`, which stores each part once";

/// A value in a [`Session`], which may be a set that has not been built. It is meaningless in any other session.
#[derive(Clone, Copy, Debug)]
pub struct Handle(ValueId);

/// The part of a session that outlives it.
pub(super) struct ThreadState {
    machine: Machine,
    exchange: Exchange,
    /// The value of each variable in the current state.
    loaded: Vec<ValueId>,
}

/// One thread's handle for evaluating [`Expressions`].
pub struct Session<'e> {
    expressions: &'e Expressions,
    home: &'e Cell<Option<Box<ThreadState>>>,
    /// The state, which is missing only while the session is dropped.
    state: Option<Box<ThreadState>>,
}

impl Drop for Session<'_> {
    fn drop(&mut self) {
        self.home
            .set(self.state.take().filter(|_| !std::thread::panicking()));
    }
}

impl<'e> Session<'e> {
    pub(super) fn new(expressions: &'e Expressions) -> Self {
        let home = expressions.sessions.get_or_default();
        let prototype = &expressions.prototype;
        let is_small = |state: &ThreadState| {
            state.machine.store.bytes() + state.exchange.bytes()
                < prototype.store.bytes() + MAX_BYTES
        };
        let mut state = home
            .take()
            .filter(|state| is_small(state))
            .unwrap_or_else(|| {
                let loaded = vec![ValueId::NONE; prototype.state.layout.variables.len()];
                Box::new(ThreadState {
                    machine: prototype.clone(),
                    exchange: Exchange::default(),
                    loaded,
                })
            });
        state.machine.state.rewind();
        state.machine.state.reads = ReadSet::EMPTY;
        Self {
            expressions,
            home,
            state: Some(state),
        }
    }

    #[inline(always)]
    fn thread_state(&mut self) -> &mut ThreadState {
        self.state.as_mut().expect("a live session has its state")
    }

    #[inline(always)]
    fn enter<T>(&mut self, work: impl FnOnce(&mut Machine) -> Eval<T>) -> Result<T, Error> {
        self.thread_state().machine.enter(work)
    }

    /// Returns the handle of a dynamic value. A collection that the thread has seen before is not visited again.
    #[inline]
    pub fn import(&mut self, value: &Value) -> Handle {
        let ThreadState {
            machine, exchange, ..
        } = self.thread_state();
        Handle(exchange.import(&mut machine.store, value))
    }

    /// Returns the dynamic value of a handle.
    ///
    /// # Errors
    /// Fails if a part of the value is infinite or too large to build.
    #[inline]
    pub fn export(&mut self, value: Handle) -> Result<Value, Error> {
        let ThreadState {
            machine, exchange, ..
        } = self.thread_state();
        machine.enter(|m| {
            let value = m.force(value.0)?;
            exchange.export(&mut m.store, value).map_err(|part| {
                match part.is_set() || part.is_function() {
                    true => m.fail_as(ErrorKind::Stopped, TOO_REPETITIVE),
                    false => m.mismatch("a value that is small enough to build", part),
                }
            })
        })
    }

    /// Binds a parameter. If `value` is an error, an expression fails with that error when it uses the parameter.
    #[inline]
    pub fn bind(&mut self, parameter: LocalId, value: Result<Handle, Error>) {
        if let Some(Some(local)) = self.expressions.parameters.get(parameter.0 as usize) {
            self.thread_state()
                .machine
                .bind_or_defer(*local, value.map(|value| value.0));
        }
    }

    /// Evaluates the expression with this index. All of its parameters must have been bound in this session.
    ///
    /// # Errors
    /// Fails if the expression has no value.
    #[inline]
    pub fn evaluate(&mut self, expression: usize) -> Result<Handle, Error> {
        let code = &self.expressions.codes[expression].code;
        self.enter(|m| code.run(m).map(Handle))
    }

    /// Returns the truth value of a handle.
    ///
    /// # Errors
    /// Fails if the value is not a Boolean.
    #[inline]
    pub fn truth(&mut self, value: Handle) -> Result<bool, Error> {
        self.enter(|m| m.as_boolean(value.0))
    }

    /// Returns the elements of a set, in ascending order.
    ///
    /// # Errors
    /// Fails if the value is not a set, or cannot be enumerated.
    pub fn elements(&mut self, set: Handle) -> Result<Vec<Handle>, Error> {
        let mut elements = Vec::new();
        let mut add = |element| {
            elements.push(Handle(element));
            Ok(false)
        };
        self.enter(|m| m.any(set.0, |_, element| add(element)))
            .map(|_| elements)
    }

    /// Returns the first element of a set and an upper bound on its size, without building it. The bound saturates.
    ///
    /// # Errors
    /// Fails if the value is not a set, or cannot be enumerated.
    pub fn sample(&mut self, set: Handle) -> Result<(Option<Handle>, u64), Error> {
        self.enter(|m| {
            let set = m.as_set(set.0)?;
            let mut first = None;
            let was_strict = std::mem::replace(&mut m.is_strict, false);
            let found = m.any(set, |_, element| {
                Ok(first.replace(Handle(element)).is_none())
            });
            m.is_strict = was_strict;
            found?;
            Ok((
                first,
                if let Size::Exactly(count) | Size::AtMost(count) = m.size(set) {
                    count
                } else {
                    u64::MAX
                },
            ))
        })
    }

    /// Evaluates `element \in set`.
    ///
    /// # Errors
    /// Fails if `set` is not a set, or if its elements cannot be compared with `element`.
    pub fn contains(&mut self, set: Handle, element: Handle) -> Result<bool, Error> {
        self.enter(|m| m.contains(set.0, element.0))
    }

    /// Returns the reason why TLC may refuse to compare two imported values.
    pub fn comparison_difference(&mut self, one: Handle, other: Handle) -> Option<Difference> {
        self.thread_state().machine.store.refusal(one.0, other.0)
    }

    /// Returns the function over the imported set `domain` with these imported values, in the order of their keys.
    #[inline]
    pub fn function(&mut self, domain: Handle, values: &[Handle]) -> Handle {
        let m = &mut self.thread_state().machine;
        let start = m.stack.len();
        m.stack.extend(values.iter().map(|value| value.0));
        Handle(m.finish_function(m.store.shape_of(domain.0), start))
    }

    /// Sets a variable of the current state to an imported value. Reading a variable without a value is an error.
    ///
    /// This must precede every call of [`load_next`](Self::load_next) in a session.
    #[inline]
    pub fn load(&mut self, variable: usize, value: Option<Handle>) {
        let ThreadState {
            machine, loaded, ..
        } = self.thread_state();
        let value = value.map_or(ValueId::NONE, |value| value.0);
        if std::mem::replace(&mut loaded[variable], value) != value {
            write(machine, variable, value);
            machine.state.commit();
        }
    }

    /// Sets a variable of the next state, like [`load`](Self::load).
    #[inline]
    pub fn load_next(&mut self, variable: usize, value: Option<Handle>) {
        let ThreadState {
            machine, loaded, ..
        } = self.thread_state();
        let value = value.map_or(ValueId::NONE, |value| value.0);
        if loaded[variable] != value {
            write(machine, variable, value);
        }
        machine
            .state
            .mark_assigned(variable / 64, 1 << (variable % 64));
    }

    /// Returns `true` if the expression with this index has the same value in the current and in the next state.
    ///
    /// # Errors
    /// Fails if the expression has no value in one of the states, or if the two values cannot be compared.
    pub fn is_unchanged(&mut self, expression: usize) -> Result<bool, Error> {
        let code = &self.expressions.codes[expression].code;
        self.enter(|m| {
            let now = code.forced(m)?;
            let next = m.on_side(NEXT, |m| code.forced(m))?;
            m.equal(now, next)
        })
    }

    /// Calls `visit` for each part of `variables` on which this session's results may depend. Its arguments are the
    /// variable, the position of an entry if reads are tracked by entry, and `true` for the next state.
    pub fn reads(
        &mut self,
        variables: &[usize],
        visit: &mut dyn FnMut(usize, Option<usize>, bool),
    ) {
        let state = &self.thread_state().machine.state;
        for (variable, node) in variables.iter().map(|at| (*at, &state.layout.nodes[*at])) {
            for (entry, slot) in node.slots.clone().enumerate() {
                for side in [NOW, NEXT]
                    .into_iter()
                    .filter(|side| state.reads.contains(2 * slot as usize + side))
                {
                    visit(
                        variable,
                        (node.child_count > 0).then_some(entry),
                        side == NEXT,
                    );
                }
            }
        }
    }

    /// Returns the number of evaluations of each [counted](crate::spec::Builtin::WithCounter) term on this thread, by the
    /// index of its counter, and resets the counters.
    pub fn take_counts(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.thread_state().machine.counts)
    }
}

/// Writes a forced value, or [`ValueId::NONE`], to a variable of the next state.
fn write(m: &mut Machine, variable: usize, value: ValueId) {
    if value == ValueId::NONE || m.write_node(variable, value).is_err() {
        m.state.layout.nodes[variable]
            .slots
            .clone()
            .for_each(|slot| m.state.write(slot as usize, ValueId::NONE));
    }
}
