//! Building sets, and the set operators. An operator with a large symbolic operand gives a symbolic result.

use std::cmp::Ordering;

use super::{Eval, Laziness, Machine, Size};
use crate::spec::Dialect;
use crate::value::{Kind, Symbolic, ValueId};

/// The size up to which an interval is explicit, and up to which a set operator forces a symbolic operand.
const SMALL_SET: u64 = 64;

/// The size up to which a set operator forces the symbolic result of another, so that repeated operations do not nest.
const SMALL_COMBINATION: u64 = 4096;

/// An operation whose results the [`OperationCache`] holds.
#[derive(Clone, Copy)]
pub(crate) enum Operation {
    Union = 1,
    Intersection,
    Difference,
    Contains,
    Subset,
    Prefix,
    Sortable,
    Absent,
    HugePart,
    Candidates,
}

/// A direct-mapped cache for the results of binary operations on interned values.
#[derive(Clone, Default)]
pub(super) struct OperationCache(Vec<[u32; 4]>);

impl OperationCache {
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}

const CACHE_BITS: u32 = 15;

impl Machine {
    /// Returns the result of `operation` on two values that do not depend on the state, from the cache or from `compute`.
    #[inline(always)]
    pub(crate) fn cached(
        &mut self,
        operation: Operation,
        [one, other]: [ValueId; 2],
        compute: impl FnOnce(&mut Self) -> Eval,
    ) -> Eval {
        let key = (u64::from(one.0) << 32 | u64::from(other.0)) + ((operation as u64) << 24);
        let at = (key.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (64 - CACHE_BITS)) as usize;
        // An operation that has a result in a property may have to fail in a critical section.
        let kind = (operation as u32) << 1 | u32::from(self.is_strict);
        self.work += 1;
        if let Some([.., result]) = self
            .operations
            .0
            .get(at)
            .filter(|e| e[..3] == [kind, one.0, other.0])
        {
            return Ok(ValueId(*result));
        }
        let result = compute(self)?;
        if self.noticed.is_none() {
            self.operations.0.resize(1 << CACHE_BITS, [0; 4]);
            self.operations.0[at] = [kind, one.0, other.0, result.0];
        }
        Ok(result)
    }

    /// Counts the work of interning the items of the stack from `start` on.
    #[inline(always)]
    pub(super) fn count_interning(&mut self, start: usize) {
        self.work += 3 + (self.stack.len() - start) as u64 / 4;
    }

    /// Pops the forced items of the stack from `start` on, and returns their set.
    pub(crate) fn finish_set(&mut self, start: usize) -> ValueId {
        let store = &self.store;
        let items = &mut self.stack[start..];
        self.work += items.len() as u64;
        if !items.is_sorted_by(|a, b| store.compare(*a, *b) == Ordering::Less) {
            // Removing duplicates by id first saves comparisons of values.
            items.sort_unstable_by_key(|item| item.0);
            let mut len = 1;
            for at in 1..items.len() {
                items[len] = items[at];
                len += usize::from(items[at] != items[len - 1]);
            }
            items[..len].sort_unstable_by(|a, b| store.compare(*a, *b));
            self.work += 2 * len as u64;
            self.stack.truncate(start + len);
        }
        let set = self.finish_sorted_set(start);
        self.watched_set(set)
    }

    /// Pops the items of the stack from `start` on, which are forced, distinct and ascending, and returns their set.
    #[inline]
    pub(crate) fn finish_sorted_set(&mut self, start: usize) -> ValueId {
        self.count_interning(start);
        let set = self.store.sorted_set(&self.stack[start..]);
        self.stack.truncate(start);
        set
    }

    /// Returns `value` as an explicit or symbolic set, and fails if it is not a set.
    #[inline]
    pub(crate) fn as_set(&mut self, value: ValueId) -> Eval {
        if value.is_set() {
            return Ok(value);
        }
        let value = self.resolve(value)?;
        match self.store.form(value) {
            Some(form) if form != Symbolic::Function => Ok(value),
            None if value.is_set() => Ok(value),
            _ => Err(self.mismatch("a set", value)),
        }
    }

    /// Returns `value` as an operand of `UNION` or of a constructor such as `SUBSET`. TLC checks that such an operand is a
    /// set only when it uses it, so any other value is wrapped in a union that fails on each use.
    #[inline]
    pub(crate) fn as_unchecked_set(&mut self, value: ValueId) -> Eval {
        if value.is_set() || value.kind() == Kind::Symbolic || self.is_strict {
            return self
                .as_set(value)
                .map_err(|failed| self.mark_lazy(failed, Laziness::IfUnused));
        }

        let value = self.resolve(value)?;
        Ok(if value.is_set() {
            value
        } else {
            self.store.symbolic(Symbolic::Union, &[value])
        })
    }

    /// Returns the set `low..high`.
    pub(crate) fn interval(&mut self, low: i64, high: i64) -> ValueId {
        if high < low {
            return self.store.empty_set;
        }
        if high.abs_diff(low) >= SMALL_SET {
            let bounds = [low, high].map(|bound| self.store.integer(bound));
            return self.store.symbolic(Symbolic::Interval, &bounds);
        }
        let at = (0..SMALL_SET as i64)
            .contains(&low)
            .then(|| (low * SMALL_SET as i64 + high - low) as usize);
        if let Some(known) = at
            .and_then(|at| self.intervals.get(at))
            .filter(|known| **known != ValueId::NONE)
        {
            return *known;
        }
        let start = self.stack.len();
        self.stack
            .extend((low..=high).map(|number| self.store.integer(number)));
        let set = self.finish_sorted_set(start);
        if let Some(at) = at {
            self.intervals
                .resize((SMALL_SET * SMALL_SET) as usize, ValueId::NONE);
            self.intervals[at] = set;
        }
        set
    }

    /// Returns `value` as a set, which is explicit if it is small.
    #[inline]
    fn operand(&mut self, value: ValueId) -> Eval {
        let set = self.as_set(value)?;
        let limit = match self.store.form(set) {
            None => return Ok(set),
            Some(Symbolic::Union | Symbolic::Intersection | Symbolic::Difference) => {
                SMALL_COMBINATION
            }
            Some(_) => SMALL_SET,
        };
        if self.size(set).is_at_most(limit) {
            // TLC does not build the operand, so a filter in it fails only if the result is used in a way that needs it.
            return match self.catch(|m| m.explicit_set(set))? {
                Err(error) if self.is_strict => Err(self.raise_lazy(error, Laziness::IfUnused)),
                built => Ok(built.unwrap_or(set)),
            };
        }
        Ok(set)
    }

    pub(crate) fn union(&mut self, one: ValueId, other: ValueId) -> Eval {
        let one = self.operand(one)?;
        let other = self.operand(other)?;
        if one == other || other == self.store.empty_set {
            Ok(one)
        } else if one == self.store.empty_set {
            Ok(other)
        } else if one.is_set() && other.is_set() {
            self.cached(Operation::Union, [one, other], |m| {
                m.explicit_union(one, other)
            })
        } else {
            Ok(self.store.symbolic(Symbolic::Union, &[one, other]))
        }
    }

    /// Evaluates `one \cup other`. `is_listed` is `true` for each operand that TLC certainly lists.
    #[inline(always)]
    pub(crate) fn union_with_listed(
        &mut self,
        one: ValueId,
        other: ValueId,
        is_listed: [bool; 2],
    ) -> Eval {
        let union = self.union(one, other)?;
        if union.is_set() {
            return Ok(union);
        }

        let start = self.stack.len();
        self.stack.extend([one, other]);
        for at in (0..2).filter(|at| is_listed[*at]) {
            self.promote_listed(start, start + at)?;
        }

        let ordered = self.union(self.stack[start], self.stack[start + 1]);
        self.stack.truncate(start);
        ordered
    }

    /// Returns the union of two non-empty explicit sets.
    fn explicit_union(&mut self, one: ValueId, other: ValueId) -> Eval {
        let [left, right] = [one, other].map(|set| self.store.item(set, self.store.len(set) - 1));
        let has_scalars = left.kind() < Kind::Set || right.kind() < Kind::Set;
        if self.store.dialect == Dialect::Rust
            || !has_scalars
            || self.store.are_comparable_kinds(left, right)
        {
            return Ok(self.merge(one, other));
        }

        if left.kind() < Kind::Set && right.kind() < Kind::Set {
            return Err(self.incomparable(left, right));
        }
        // TLC may hold the set of collections symbolically, and then fails only if it searches the wrong operand.
        Ok(self.store.symbolic(Symbolic::Union, &[one, other]))
    }

    /// Returns `true` if `set` is empty, and TLC would therefore not look at the other operand of a set operator.
    #[inline(always)]
    pub(super) fn ignores_operand(&self, set: ValueId) -> bool {
        set == self.store.empty_set && !self.is_strict
    }

    /// Returns the union of two explicit sets, by inserting the elements of the smaller one into the larger one.
    fn merge(&mut self, one: ValueId, other: ValueId) -> ValueId {
        let (large, small) = if self.store.len(one) < self.store.len(other) {
            (other, one)
        } else {
            (one, other)
        };
        let start = self.stack.len();
        let store = &self.store;
        let mut rest = store.items(large);
        for element in store.items(small) {
            self.work += 2;
            if store.position(large, *element).is_none() {
                let before;
                (before, rest) = rest.split_at(
                    rest.partition_point(|e| store.compare(*e, *element) == Ordering::Less),
                );
                self.stack.extend_from_slice(before);
                self.stack.push(*element);
            }
        }
        if self.stack.len() == start {
            return large;
        }
        self.stack.extend_from_slice(rest);
        let set = self.finish_sorted_set(start);
        self.watched_set(set)
    }

    pub(crate) fn intersection(&mut self, one: ValueId, other: ValueId) -> Eval {
        if self.ignores_operand(one) {
            return Ok(one);
        }

        let one = self.operand(one)?;
        let other = self.operand(other)?;
        match (one.is_set(), other.is_set()) {
            _ if one == other => Ok(one),
            (true, _) => self.select(Operation::Intersection, one, other),
            (false, true) => self.select(Operation::Intersection, other, one),
            (false, false) => {
                let sets = if self.size(one) == Size::Infinite {
                    [other, one]
                } else {
                    [one, other]
                };
                Ok(self.store.symbolic(Symbolic::Intersection, &sets))
            }
        }
    }

    pub(crate) fn difference(&mut self, one: ValueId, other: ValueId) -> Eval {
        if self.ignores_operand(one) {
            return Ok(one);
        }

        let one = self.operand(one)?;
        let other = self.as_set(other)?;
        if other == self.store.empty_set {
            Ok(one)
        } else if one.is_set() {
            self.select(Operation::Difference, one, other)
        } else {
            Ok(self.store.symbolic(Symbolic::Difference, &[one, other]))
        }
    }

    /// Returns the intersection or the difference of the explicit set `set` and the set `other`.
    fn select(&mut self, operation: Operation, set: ValueId, other: ValueId) -> Eval {
        let compute = |m: &mut Self| {
            let start = m.stack.len();
            for at in 0..m.store.len(set) {
                m.tick()?;
                let element = m.store.item(set, at);
                if m.includes(other, element)? == matches!(operation, Operation::Intersection) {
                    m.stack.push(element);
                }
            }
            Ok(m.finish_sorted_set(start))
        };
        if self.store.reads_state(other) {
            compute(self)
        } else {
            self.cached(operation, [set, other], compute)
        }
    }

    /// Returns the union of the sets on the stack from `start` on, and pops them.
    pub(crate) fn finish_union(&mut self, start: usize) -> Eval {
        let end = self.stack.len();
        for at in start..end {
            let set = self.as_unchecked_set(self.stack[at])?;
            self.stack[at] = self.operand(set)?;
        }
        let union = if self.stack[start..].iter().all(|set| set.is_set()) {
            self.check_size(
                self.stack[start..]
                    .iter()
                    .map(|set| self.store.len(*set) as u64)
                    .sum::<u64>()
                    / 16,
            )?;
            for at in start..end {
                let set = self.stack[at];
                self.stack.extend_from_slice(self.store.items(set));
            }
            self.finish_set(end)
        } else {
            self.store.symbolic(Symbolic::Union, &self.stack[start..])
        };
        self.stack.truncate(start);
        Ok(union)
    }

    /// Evaluates `UNION sets`.
    pub(crate) fn big_union(&mut self, sets: ValueId) -> Eval {
        let sets = self.as_set(sets)?;
        if self.store.form(sets) == Some(Symbolic::PowerSet) {
            return Ok(self.store.item(sets, 0));
        }
        let start = self.stack.len();
        let sets = self.explicit_set(sets)?;
        self.stack.extend_from_slice(self.store.items(sets));
        self.finish_union(start)
    }

    /// Fails if TLC cannot sort the explicit set, because its elements are of different kinds.
    #[inline]
    pub(crate) fn check_sortable(&mut self, set: ValueId) -> Eval<()> {
        if self.store.has_huge_parts {
            self.has_huge_part(set)?;
        }

        match *self.store.items(set) {
            [first, .., last]
                if first.kind() != last.kind() && self.store.dialect == Dialect::Tlc =>
            {
                let mut others = self
                    .store
                    .items(set)
                    .iter()
                    .filter(|element| element.kind() != Kind::Model);
                match others
                    .next()
                    .copied()
                    .filter(|first| first.kind() != last.kind() && !last.is_lazy())
                {
                    Some(first) => Err(self.incomparable(first, last)),
                    None => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }

    /// Returns the number of elements of a set, without enumerating the set if its form gives the number.
    pub(crate) fn cardinality(&mut self, set: ValueId) -> Eval {
        let set = self.as_set(set)?;
        let count = match self.size(set) {
            Size::Exactly(count) if !set.is_set() => count,
            _ => {
                let set = self.explicit_set(set)?;
                self.check_sortable(set)?;
                self.store.len(set) as u64
            }
        };
        match i64::try_from(count) {
            Ok(count) => self.integer(count),
            Err(_) => Err(self.fail("integer overflow: the cardinality does not fit in 64 bits")),
        }
    }
}
