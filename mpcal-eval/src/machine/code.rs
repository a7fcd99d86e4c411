//! Compiled terms, and the ways in which they bind names.

use std::ops::Range;

use super::{Eval, Machine, ReadSet};
use crate::spec::Location;
use crate::value::ValueId;

type Function = dyn Fn(&mut Machine) -> Eval + Send + Sync;

/// A compiled term. The commonest operands are variants of their own, so that reading them needs no call.
pub(crate) enum Code {
    Constant(ValueId),
    /// The bound name with this index in [`Machine::locals`].
    Local(u32),
    /// The state variable with this index.
    Variable(u32),
    Function(Box<Function>),
}

impl Code {
    pub(crate) fn new(function: impl Fn(&mut Machine) -> Eval + Send + Sync + 'static) -> Self {
        Self::Function(Box::new(function))
    }

    /// Returns code that runs `function`, and attributes its errors and differences to `location` unless they have one.
    pub(crate) fn at(
        location: Location,
        function: impl Fn(&mut Machine) -> Eval + Send + Sync + 'static,
    ) -> Self {
        Self::new(move |m| match function(m) {
            Ok(value) if m.noticed.is_none() => Ok(value),
            result => m.conclude(result, location),
        })
    }

    /// Returns code that fails with `message`.
    pub(crate) fn failing(location: Location, message: impl Into<String>) -> Self {
        let message = message.into();
        Self::at(location, move |m| Err(m.fail(&*message)))
    }

    /// Evaluates the term. The result may be lazy.
    #[inline(always)]
    pub(crate) fn run(&self, m: &mut Machine) -> Eval {
        match self {
            Self::Function(function) => function(m),
            Self::Constant(value) => Ok(*value),
            Self::Local(local) => match m.locals[*local as usize] {
                value if value.is_lazy() => m.lazy_local(*local, value),
                value => Ok(value),
            },
            Self::Variable(variable) => m.variable(*variable as usize),
        }
    }

    #[inline(always)]
    pub(crate) fn forced(&self, m: &mut Machine) -> Eval {
        let value = self.run(m)?;
        m.force(value)
    }

    /// Evaluates and forces a part of a collection.
    #[inline(always)]
    pub(crate) fn part(&self, m: &mut Machine) -> Eval {
        let value = self.run(m)?;
        if value.is_lazy() {
            return m.force_part(value);
        }
        Ok(value)
    }

    #[inline(always)]
    pub(crate) fn truth(&self, m: &mut Machine) -> Eval<bool> {
        let value = self.run(m)?;
        m.as_boolean(value)
    }

    #[inline(always)]
    pub(crate) fn integer(&self, m: &mut Machine) -> Eval<i64> {
        let value = self.run(m)?;
        m.as_integer(value)
    }
}

/// The cache for a lazy argument or a `LET` definition.
#[derive(Clone, Copy)]
pub(crate) struct LazyCell {
    /// The value, or [`ValueId::NONE`] before the first use.
    pub(crate) value: ValueId,
    /// The slots that computing the value has read. Each use depends on them.
    pub(crate) reads: ReadSet,
}

impl LazyCell {
    pub(crate) const EMPTY: Self = Self {
        value: ValueId::NONE,
        reads: ReadSet::EMPTY,
    };
}

/// The locals that a binder assigns.
#[derive(Clone)]
pub(crate) enum Pattern {
    Name(u32),
    Tuple(Vec<Pattern>),
}

impl Pattern {
    #[inline(always)]
    pub(crate) fn bind(&self, m: &mut Machine, value: ValueId) -> Eval<()> {
        match self {
            Self::Name(local) => m.locals[*local as usize] = value,
            Self::Tuple(parts) => Self::bind_tuple(parts, m, value)?,
        }
        Ok(())
    }

    fn bind_tuple(parts: &[Self], m: &mut Machine, value: ValueId) -> Eval<()> {
        if !m.store.is_sequence(value) || m.store.len(value) != parts.len() {
            return Err(m.mismatch(&format!("a tuple of length {}", parts.len()), value));
        }
        parts
            .iter()
            .enumerate()
            .try_for_each(|(at, part)| part.bind(m, m.store.item(value, at)))
    }
}

/// The locals and cells of a piece of code that may be entered again while it is running.
#[derive(Clone, Default)]
pub(crate) struct Frame {
    pub(crate) locals: Range<usize>,
    pub(crate) cells: Range<usize>,
}

impl Frame {
    /// Runs `work`, and then restores the frame's locals and cells.
    #[inline]
    pub(crate) fn preserve<T>(&self, m: &mut Machine, work: impl FnOnce(&mut Machine) -> T) -> T {
        let locals = m.saved_locals.len();
        let cells = m.saved_cells.len();
        m.saved_locals
            .extend_from_slice(&m.locals[self.locals.clone()]);
        m.saved_cells
            .extend_from_slice(&m.cells[self.cells.clone()]);
        let result = work(m);
        m.locals[self.locals.clone()].copy_from_slice(&m.saved_locals[locals..]);
        m.cells[self.cells.clone()].copy_from_slice(&m.saved_cells[cells..]);
        m.saved_locals.truncate(locals);
        m.saved_cells.truncate(cells);
        result
    }
}

/// An operator that is passed to a library operator, such as the first argument of `FoldSet`.
pub(crate) struct Operator {
    pub(crate) parameters: Vec<u32>,
    pub(crate) body: Code,
}

impl Operator {
    /// Applies the operator to one value for each of its parameters, and returns the forced result.
    #[inline]
    pub(crate) fn call(&self, m: &mut Machine, arguments: &[ValueId]) -> Eval {
        m.tick()?;
        self.parameters
            .iter()
            .zip(arguments)
            .for_each(|(local, value)| m.locals[*local as usize] = *value);
        self.body.forced(m)
    }

    /// Applies a predicate like [`call`](Self::call).
    #[inline]
    pub(crate) fn test(&self, m: &mut Machine, arguments: &[ValueId]) -> Eval<bool> {
        let value = self.call(m, arguments)?;
        m.as_boolean(value)
    }
}

/// The body of a set filter, a function constructor or a thunk. A symbolic value can run it after its scope has been left.
pub(crate) struct Closure {
    pub(crate) pattern: Pattern,
    pub(crate) body: Code,
    /// The outer locals that the body reads. A symbolic value holds their values.
    pub(crate) captured: Vec<u32>,
    /// The outer cells that the body uses. They are computed again from the captured values.
    pub(crate) cells: Vec<u32>,
    pub(crate) frame: Frame,
    /// `true` for a function that TLC builds in full if it lists the sets of the binders, unless it is only applied.
    pub(crate) is_eager: bool,
}

/// The number of items of a symbolic filter or function that precede the captured values.
const CAPTURED: usize = 3;

impl Machine {
    #[inline(always)]
    pub(crate) fn empty_cells(&mut self, cells: &[u32]) {
        cells
            .iter()
            .for_each(|cell| self.cells[*cell as usize].value = ValueId::NONE);
    }

    /// Returns the items of a symbolic filter or function over `set` with the closure that has this index.
    pub(crate) fn capture(&self, set: ValueId, closure: usize) -> Vec<ValueId> {
        let captured = self.closures[closure]
            .captured
            .iter()
            .map(|local| self.locals[*local as usize]);
        [
            set,
            ValueId::index(closure),
            ValueId::index(self.state.side),
        ]
        .into_iter()
        .chain(captured)
        .collect()
    }

    /// Runs the closure of a symbolic filter or function on the forced value `argument`.
    pub(super) fn call_closure(&mut self, symbolic: ValueId, argument: ValueId) -> Eval {
        self.descend()?;
        let number = |at| self.store.item(symbolic, at).as_small().unwrap_or_default() as usize;
        let closure = self.closures[number(1)].clone();
        let side = number(2);
        let locals = self.saved_locals.len();
        let cells = self.saved_cells.len();
        for (at, local) in closure.captured.iter().enumerate() {
            let value = self.store.item(symbolic, CAPTURED + at);
            self.saved_locals
                .push(std::mem::replace(&mut self.locals[*local as usize], value));
        }
        for cell in &closure.cells {
            self.saved_cells.push(std::mem::replace(
                &mut self.cells[*cell as usize],
                LazyCell::EMPTY,
            ));
        }
        let side = std::mem::replace(&mut self.state.side, side);
        self.closure_depth += 1;
        let result = closure.frame.preserve(self, |m| {
            closure.pattern.bind(m, argument)?;
            closure.body.run(m)
        });
        (self.state.side, self.closure_depth) = (side, self.closure_depth - 1);
        for (local, value) in closure
            .captured
            .iter()
            .zip(self.saved_locals.drain(locals..))
        {
            self.locals[*local as usize] = value;
        }
        for (cell, saved) in closure.cells.iter().zip(self.saved_cells.drain(cells..)) {
            self.cells[*cell as usize] = saved;
        }
        result
    }
}
