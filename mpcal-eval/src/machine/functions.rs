//! Building functions, and the operators `f[x]`, `DOMAIN` and `EXCEPT`.

use std::sync::Arc;

use super::{Closure, Code, Eval, Failed, Frame, Machine, NOW, Pattern};
use crate::difference::Difference;
use crate::value::{Kind, Symbolic, ValueId};

/// The index of the closure that [`Machine::add_update_closure`] adds.
const UPDATE_CLOSURE: usize = 0;

impl Machine {
    /// Pops the forced items of the stack from `start` on, and returns the function with this shape and these values.
    #[inline]
    pub(crate) fn finish_function(&mut self, shape: ValueId, start: usize) -> ValueId {
        self.count_interning(start);
        let function = self.store.function(shape, &self.stack[start..]);
        self.stack.truncate(start);
        function
    }

    /// Pops the forced items of the stack from `start` on, and returns their sequence.
    #[inline]
    pub(crate) fn finish_sequence(&mut self, start: usize) -> ValueId {
        self.finish_function(ValueId::SEQUENCE, start)
    }

    /// Returns `value` as an explicit function, and fails if it is none or is too large to build.
    #[inline]
    pub(crate) fn explicit_function(&mut self, value: ValueId) -> Eval {
        match self.force(value)? {
            function if function.is_function() => Ok(function),
            other if self.store.form(other) == Some(Symbolic::Function) => {
                Err(self.mismatch("a function with a domain that can be enumerated", other))
            }
            other => Err(self.mismatch("a function", other)),
        }
    }

    /// Returns `value` as an explicit function with the domain `1..n`, and fails if it is none.
    #[inline]
    pub(crate) fn explicit_sequence(&mut self, value: ValueId) -> Eval {
        match self.force(value)? {
            sequence if self.store.is_sequence(sequence) => Ok(sequence),
            other => Err(self.mismatch("a sequence", other)),
        }
    }

    /// Evaluates `function[key]` for a forced key. The function and the result may be lazy.
    #[inline(always)]
    pub(crate) fn apply(&mut self, function: ValueId, key: ValueId) -> Eval {
        if function.is_function() {
            if let Some(value) = self.store.lookup(function, key) {
                return Ok(value);
            }
        } else if let Some(place) = function.as_place() {
            return self.apply_place(place, key);
        }
        self.apply_slowly(function, key)
    }

    #[cold]
    fn apply_slowly(&mut self, function: ValueId, key: ValueId) -> Eval {
        if self.store.form(function) == Some(Symbolic::Function) {
            if let Some(explicit) = self.store.forced(function) {
                return self.apply(explicit, key);
            }
            if self.contains(self.store.item(function, 0), key)? {
                return self.call_closure(function, key);
            }
        } else if !function.is_function() {
            let key = self.excerpt(key);
            let value = self.excerpt(function);
            return Err(self.fail(format!(
                "{value} is not a function, so it cannot be applied to {key}"
            )));
        }
        Err(self.outside_domain(function, key))
    }

    #[cold]
    pub(crate) fn outside_domain(&mut self, function: ValueId, key: ValueId) -> Failed {
        let key = self.excerpt(key);
        let function = self.excerpt(function);
        self.fail(format!("{key} is not in the domain of {function}"))
    }

    /// Fails if `function` is symbolic and has no value at some key, although TLC would have built it in full.
    #[cold]
    pub(crate) fn check_function(&mut self, function: ValueId) -> Eval<()> {
        let Some(base) = self.eager_base(function) else {
            return Ok(());
        };
        self.force_part(base).map(drop)
    }

    /// Returns the symbolic function that `function` is or updates, if TLC would have built it in full.
    pub(super) fn eager_base(&self, function: ValueId) -> Option<ValueId> {
        if self.store.form(function) != Some(Symbolic::Function) {
            return None;
        }
        let closure = self.store.item(function, 1).as_small().unwrap_or_default() as usize;
        if closure == UPDATE_CLOSURE {
            return self.eager_base(self.store.item(function, 3));
        }

        let domain = [self.store.item(function, 0)];
        let has_several_binders = self.store.form(domain[0]) == Some(Symbolic::Product);
        let sets = if has_several_binders {
            &self.store.items(domain[0])[1..]
        } else {
            &domain
        };
        (self.closures[closure].is_eager && sets.iter().all(|set| self.is_listed_in_tlc(*set)))
            .then_some(function)
    }

    /// Evaluates `DOMAIN function`. The function and the result may be lazy.
    pub(crate) fn domain(&mut self, function: ValueId) -> Eval {
        let (shape, len) = match self.split_shape(function) {
            Some(split) => split,
            None if self.store.form(function) == Some(Symbolic::Function) => {
                return Ok(self.store.item(function, 0));
            }
            None => {
                let function = self.explicit_function(function)?;
                (self.store.shape(function), self.store.len(function))
            }
        };
        Ok(if shape == ValueId::SEQUENCE {
            self.interval(1, len as i64)
        } else {
            shape
        })
    }

    /// Evaluates `[function EXCEPT ![k1][k2]… = new]`. The forced keys are on the stack in the range `from..to`, and `new`
    /// computes the forced replacement from the old part. Except on a node, a key outside the domain changes nothing.
    pub(crate) fn except(
        &mut self,
        function: ValueId,
        [from, to]: [usize; 2],
        new: &impl Fn(&mut Self, ValueId) -> Eval,
    ) -> Eval {
        if from == to {
            return new(self, function);
        }
        if self.store.form(function) == Some(Symbolic::Function) {
            return self.except_symbolic(function, [from, to], new);
        }
        let function = self.explicit_function(function)?;
        let shape = self.store.shape(function);
        let len = self.store.len(function);
        let Some(at) = self.store.key_position(shape, len, self.stack[from]) else {
            return self.except_outside(function, self.stack[from]);
        };
        let old = self.store.item(function, at);
        let value = self
            .except(old, [from + 1, to], new)
            .and_then(|value| self.force(value))?;
        if value == old {
            return Ok(function);
        }
        let start = self.stack.len();
        self.stack.extend_from_slice(self.store.items(function));
        self.stack[start + at] = value;
        Ok(self.finish_function(shape, start))
    }

    /// Evaluates [`except`](Self::except) for a key outside the domain, on which the generated Rust fails.
    #[cold]
    fn except_outside(&mut self, function: ValueId, key: ValueId) -> Eval {
        // The search fails for a key of the wrong kind, such as a field of a sequence.
        let domain = self.domain(function)?;
        self.contains(domain, key)?;

        if self.is_on_node() {
            let failed = self.outside_domain(function, key);
            return Err(self.mark_differing(failed, Difference::OutsideDomain));
        }

        if self.is_strict {
            self.notice(Difference::OutsideDomain);
        } else if self.store.is_sequence(function) && key.kind() != Kind::Integer {
            // TLC's result depends on how the function was written, so this is reported in either dialect.
            self.noticed = Some(Difference::SequenceKey);
        }
        Ok(function)
    }

    /// Evaluates [`except`](Self::except) on a symbolic function. The result is symbolic too.
    #[cold]
    fn except_symbolic(
        &mut self,
        function: ValueId,
        [from, to]: [usize; 2],
        new: &impl Fn(&mut Self, ValueId) -> Eval,
    ) -> Eval {
        let domain = self.store.item(function, 0);
        let key = self.stack[from];
        if !self.contains(domain, key)? {
            return self.except_outside(function, key);
        }
        let old = self.apply(function, key)?;
        let value = self
            .except(old, [from + 1, to], new)
            .and_then(|value| self.force(value))?;
        let items = [
            domain,
            ValueId::index(UPDATE_CLOSURE),
            ValueId::index(NOW),
            function,
            key,
            value,
        ];
        Ok(self.store.symbolic(Symbolic::Function, &items))
    }

    /// Adds the closure of a symbolic function that differs from another at one key. It must be the first closure.
    pub(super) fn add_update_closure(&mut self) {
        self.locals.resize(4, ValueId::NONE);
        let body = Code::new(|m| {
            let [function, key, value, argument] = [0, 1, 2, 3].map(|local| m.locals[local]);
            if argument == key {
                Ok(value)
            } else {
                m.apply(function, argument)
            }
        });
        let pattern = Pattern::Name(3);
        let captured = vec![0, 1, 2];
        self.closures.insert(
            UPDATE_CLOSURE,
            Arc::new(Closure {
                pattern,
                body,
                captured,
                cells: Vec::new(),
                frame: Frame::default(),
                is_eager: false,
            }),
        );
    }
}
