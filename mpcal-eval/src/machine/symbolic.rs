//! Symbolic sets and functions: their sizes, streaming enumeration in ascending order, and conversion to explicit values.

use super::{Eval, Failed, Machine, Region};
use crate::value::{Symbolic, ValueId};

/// The largest number of elements of an explicit set, or of keys of an explicit function, that is built from a
/// description.
pub const MAX_ELEMENTS: u64 = 1 << 22;

/// The size up to which enumerating a symbolic set builds and caches the explicit set. A larger set is streamed.
const MAX_CACHED_ELEMENTS: u64 = 1 << 16;

/// The largest number of elements that the generated Rust enumerates, and the largest set whose subsets it enumerates.
const MAX_RUST_ELEMENTS: u64 = 1 << 24;
const MAX_RUST_BASE: u64 = 20;

/// The size of a set, as far as its form shows it. The numbers saturate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Size {
    Exactly(u64),
    AtMost(u64),
    /// The set cannot be enumerated. A filter of an infinite set has this size even if it is finite.
    Infinite,
}

impl Size {
    pub(crate) fn is_at_most(self, limit: u64) -> bool {
        matches!(self, Self::Exactly(count) | Self::AtMost(count) if count <= limit)
    }

    /// Returns `true` if a set of this size is better streamed than built.
    pub(crate) fn is_large(self) -> bool {
        !self.is_at_most(MAX_CACHED_ELEMENTS)
    }

    fn combine(self, other: Self, operation: impl Fn(u64, u64) -> u64) -> Self {
        match (self, other) {
            (Self::Infinite, _) | (_, Self::Infinite) => Self::Infinite,
            (Self::Exactly(a), Self::Exactly(b)) => Self::Exactly(operation(a, b)),
            (Self::Exactly(a) | Self::AtMost(a), Self::Exactly(b) | Self::AtMost(b)) => {
                Self::AtMost(operation(a, b))
            }
        }
    }

    fn inexact(self) -> Self {
        self.combine(Self::AtMost(0), |count, _| count)
    }
}

fn power(base: u64, exponent: u64) -> u64 {
    base.saturating_pow(exponent.min(64) as u32)
}

/// A callback for the elements of a set, which returns `true` to stop the enumeration.
pub(super) type Visitor<'v> = &'v mut dyn FnMut(&mut Machine, ValueId) -> Eval<bool>;

impl Machine {
    /// Returns the size of an explicit or symbolic set.
    pub(crate) fn size(&self, set: ValueId) -> Size {
        let Some(form) = self.store.form(set) else {
            // An unchecked operand counts as small, so that each use tries to build it and fails.
            return if set.is_set() {
                Size::Exactly(self.store.len(set) as u64)
            } else {
                Size::AtMost(1)
            };
        };
        if let Some(explicit) = self.store.forced(set) {
            return self.size(explicit);
        }
        let items = self.store.items(set);
        let sizes = |from: usize| items[from..].iter().map(|item| self.size(*item));
        match form {
            Symbolic::Interval => {
                let bound = |at: usize| self.store.as_integer(items[at]).unwrap_or_default();
                Size::Exactly(bound(1).abs_diff(bound(0)).saturating_add(1))
            }
            Symbolic::PowerSet => Size::Exactly(2).combine(self.size(items[0]), power),
            Symbolic::FunctionSet => match (self.size(items[0]), self.size(items[1])) {
                (Size::Exactly(0), _) => Size::Exactly(1),
                (Size::Exactly(_), Size::Exactly(0)) => Size::Exactly(0),
                // An empty range has one function if the domain turns out to be empty.
                (domain @ Size::AtMost(_), Size::Exactly(0) | Size::AtMost(0)) => {
                    domain.combine(domain, |_, _| 1)
                }
                (domain, range) => range.combine(domain, power),
            },
            Symbolic::Product if sizes(1).any(|size| size == Size::Exactly(0)) => Size::Exactly(0),
            Symbolic::Product => sizes(1).fold(Size::Exactly(1), |all, size| {
                all.combine(size, u64::saturating_mul)
            }),
            Symbolic::Sequences if self.size(items[0]) == Size::Exactly(0) => Size::Exactly(1),
            Symbolic::Union => {
                let add = |all: Size, size| {
                    (size != Size::Infinite).then(|| all.combine(size, u64::saturating_add))
                };
                sizes(0)
                    .try_fold(Size::AtMost(0), add)
                    .unwrap_or(Size::Infinite)
            }
            Symbolic::Intersection | Symbolic::Difference | Symbolic::Filter => {
                self.size(items[0]).inexact()
            }
            Symbolic::Naturals
            | Symbolic::Integers
            | Symbolic::Strings
            | Symbolic::Universe
            | Symbolic::Sequences => Size::Infinite,
            Symbolic::Function | Symbolic::Thunk | Symbolic::Unsplit => Size::Infinite,
        }
    }

    /// Returns `true` if a filter of `set`, or a function over it, should be evaluated only where it is used. The generated
    /// Rust builds it in full.
    pub(crate) fn defers_elements(&self, set: ValueId) -> bool {
        !self.size(set).is_at_most(if self.is_strict {
            MAX_ELEMENTS
        } else {
            MAX_CACHED_ELEMENTS
        })
    }

    /// Returns `true` if `set` has a form that TLC lists, and is small enough to build. TLC evaluates a filter of such a
    /// set, or a function over it, for all elements at once.
    pub(crate) fn is_listed_in_tlc(&self, set: ValueId) -> bool {
        let operands = || self.store.items(set).iter();
        match self.store.form(set) {
            None => set.is_set(),
            Some(Symbolic::Interval) => self.size(set).is_at_most(MAX_ELEMENTS),
            Some(Symbolic::Union) => operands().all(|operand| self.is_listed_in_tlc(*operand)),
            Some(Symbolic::Intersection | Symbolic::Difference) => {
                self.is_listed_in_tlc(self.store.item(set, 0))
            }
            Some(_) => false,
        }
    }

    /// Fails if a collection of `count` items is too large to build.
    #[inline]
    pub(crate) fn check_size(&mut self, count: u64) -> Eval<()> {
        if count > MAX_ELEMENTS {
            return Err(self.fail(format!(
                "this value has more than {MAX_ELEMENTS} elements, which is too many to build"
            )));
        }
        Ok(())
    }

    /// Returns the canonical form of a value, in which it can be compared by its id and stored in a collection.
    ///
    /// The result is explicit, unless it is a set or function that is infinite or too large to build.
    #[inline(always)]
    pub(crate) fn force(&mut self, value: ValueId) -> Eval {
        if value.is_lazy() {
            return self.force_lazy(value);
        }
        Ok(value)
    }

    fn force_lazy(&mut self, value: ValueId) -> Eval {
        let Some(form) = self.store.form(value) else {
            return self.resolve(value);
        };
        if let Some(explicit) = self.store.forced(value) {
            return Ok(explicit);
        }

        let value = if self.size(value).is_at_most(MAX_ELEMENTS) {
            value
        } else {
            self.normalized(value)?
        };
        if self.is_too_large(if form == Symbolic::Function {
            self.store.item(value, 0)
        } else {
            value
        }) {
            self.store.has_huge_parts = true;
            self.store.has_nested_closures |= self.store.reads_state(value);
            Ok(value)
        } else if form == Symbolic::Function {
            self.tabulate(value)
        } else {
            self.explicit_set(value)
        }
    }

    /// Returns `true` if a set is infinite, or certainly has too many elements to be built.
    fn is_too_large(&self, set: ValueId) -> bool {
        match self.size(set) {
            Size::Infinite => true,
            Size::Exactly(count) => count > MAX_ELEMENTS,
            Size::AtMost(count) => {
                let is_union =
                    count > MAX_ELEMENTS && self.store.form(set) == Some(Symbolic::Union);
                is_union
                    && self
                        .store
                        .items(set)
                        .iter()
                        .any(|part| self.is_too_large(*part))
            }
        }
    }

    /// Returns the explicit function for a symbolic one.
    fn tabulate(&mut self, function: ValueId) -> Eval {
        let start = self.stack.len();
        let domain = self.explicit_set(self.store.item(function, 0))?;
        self.any_reclaiming(domain, |m, key| {
            let value = m.call_closure(function, key)?;
            let value = m.force(value)?;
            m.stack.push(value);
            Ok(false)
        })?;

        let explicit = self.finish_function(self.store.shape_of(domain), start);
        self.store.record_forced(function, explicit);
        Ok(explicit)
    }

    /// Returns `value` as an explicit set, and fails if it is not a set or is too large to build.
    #[inline(always)]
    pub(crate) fn explicit_set(&mut self, value: ValueId) -> Eval {
        if value.is_set() {
            return Ok(value);
        }
        self.build(value)
    }

    fn build(&mut self, value: ValueId) -> Eval {
        let set = self.as_set(value)?;
        if let Some(explicit) = if set.is_set() {
            Some(set)
        } else {
            self.store.forced(set)
        } {
            return Ok(explicit);
        }
        let start = self.stack.len();
        let explicit = match self.size(set) {
            Size::Infinite => return Err(self.not_enumerable(set)),
            Size::Exactly(count) if count > MAX_ELEMENTS => {
                let text = self.excerpt(set);
                return Err(self.fail(format!(
                    "{text} has more than {MAX_ELEMENTS} elements, which is too many to build"
                )));
            }
            _ if self.store.form(set) == Some(Symbolic::Union) => {
                for at in 0..self.store.len(set) {
                    let part = self.explicit_set(self.store.item(set, at))?;
                    self.stack.push(part);
                }
                self.finish_union(start)?
            }
            _ => {
                let mut elements = Vec::new();
                self.stream(set, &mut |m, element| {
                    elements.push(element);
                    m.check_size(elements.len() as u64).map(|()| false)
                })?;
                self.store.sorted_set(&elements)
            }
        };
        self.store.record_forced(set, explicit);
        Ok(explicit)
    }

    #[cold]
    fn not_enumerable(&mut self, set: ValueId) -> Failed {
        let text = self.excerpt(set);
        self.fail(format!("cannot enumerate the infinite set {text}"))
    }

    /// Calls `visit` on the elements of the set `value` in ascending order, until it returns `true`. Returns `true` if
    /// it did.
    #[inline(always)]
    pub(crate) fn any(
        &mut self,
        value: ValueId,
        mut visit: impl FnMut(&mut Self, ValueId) -> Eval<bool>,
    ) -> Eval<bool> {
        let set = if value.is_set() {
            value
        } else {
            self.enumerable(value)?
        };
        if !set.is_set() {
            return self.stream(set, &mut visit);
        }
        self.check_sortable(set)?;
        for at in 0..self.store.len(set) {
            self.tick()?;
            if visit(self, self.store.item(set, at))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Enumerates a set like [`any`](Self::any), and frees the temporary values of a long enumeration.
    ///
    /// When `visit` returns `false`, it must have left the next state as it found it, and must keep no new value outside
    /// the machine. It may push values onto the stack or replace the topmost one.
    #[inline(always)]
    pub(crate) fn any_reclaiming(
        &mut self,
        value: ValueId,
        mut visit: impl FnMut(&mut Self, ValueId) -> Eval<bool>,
    ) -> Eval<bool> {
        let set = if value.is_set() {
            value
        } else {
            self.enumerable(value)?
        };
        if !set.is_set() {
            return self.stream_reclaiming(set, &mut visit);
        }
        self.check_sortable(set)?;

        let mut region = Region::new(self);
        for at in 0..self.store.len(set) {
            self.tick()?;
            if visit(self, self.store.item(set, at))? {
                return Ok(true);
            }
            region.end_iteration(self);
        }
        Ok(false)
    }

    /// Fails if `value` could not be enumerated, for a bound of a quantifier whose other bound is empty.
    #[inline]
    pub(crate) fn check_enumerable(&mut self, value: ValueId) -> Eval<()> {
        let set = self.as_set(value)?;
        if !set.is_set() && self.size(set) == Size::Infinite {
            return Err(self.not_enumerable(set));
        }
        self.check_filter(set)
    }

    /// Returns the set `value` in the form in which it is best enumerated.
    fn enumerable(&mut self, value: ValueId) -> Eval {
        let set = self.as_set(value)?;
        match self.store.form(set) {
            Some(Symbolic::Interval) => Ok(set),
            Some(Symbolic::Union) => self.explicit_set(set),
            _ if self.size(set) == Size::Infinite => Err(self.not_enumerable(set)),
            _ if self.size(set).is_large() => Ok(set),
            _ => self.explicit_set(set),
        }
    }

    /// Enumerates a symbolic set like [`any`](Self::any), without building it.
    fn stream(&mut self, set: ValueId, visit: Visitor<'_>) -> Eval<bool> {
        let (Some(form), size) = (self.store.form(set), self.size(set)) else {
            return self.any(set, visit);
        };
        if size == Size::Infinite {
            return Err(self.not_enumerable(set));
        }
        if size == Size::Exactly(0) {
            return Ok(false);
        }
        let limit = if form == Symbolic::PowerSet {
            1 << MAX_RUST_BASE
        } else {
            MAX_RUST_ELEMENTS
        };
        if self.is_strict && matches!(size, Size::Exactly(count) if count > limit) {
            let text = self.excerpt(set);
            return Err(self.fail(format!(
                "{text} is too large to enumerate: it has more than {limit} elements"
            )));
        }
        self.stream_form(set, form, visit)
    }

    /// Enumerates like [`any_reclaiming`](Self::any_reclaiming), for a search in which the generated Rust does not build
    /// the set. Its limit then applies to the elements that are tried.
    pub(crate) fn search_unbuilt(&mut self, set: ValueId, visit: Visitor<'_>) -> Eval<bool> {
        let set = self.as_set(set)?;
        let size = self.size(set);
        let is_streamed = size.is_large() && size != Size::Infinite;
        let Some(form) = self.store.form(set).filter(|_| is_streamed) else {
            return self.any_reclaiming(set, visit);
        };

        let mut region = Region::new(self);
        let mut tried_count = 0;
        self.stream_form(set, form, &mut |m, element| {
            tried_count += 1;
            if tried_count > MAX_RUST_ELEMENTS {
                let text = m.excerpt(set);
                return Err(m.fail(format!(
                    "{text} is too large to enumerate: its first {MAX_RUST_ELEMENTS} elements do not decide the result"
                )));
            }

            if visit(m, element)? {
                return Ok(true);
            }
            region.end_iteration(m);
            Ok(false)
        })
    }

    /// Enumerates a finite, non-empty symbolic set of any size.
    fn stream_form(&mut self, set: ValueId, form: Symbolic, visit: Visitor<'_>) -> Eval<bool> {
        let items = self.store.items(set).to_vec();
        match form {
            Symbolic::Interval => {
                for number in self.as_integer(items[0])?..=self.as_integer(items[1])? {
                    self.tick()?;
                    let element = self.store.integer(number);
                    if visit(self, element)? {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
            Symbolic::PowerSet => {
                let base = self.explicit_set(items[0])?;
                for size in 0..=self.store.len(base) {
                    if self.any_subset(base, size, visit)? {
                        return Ok(true);
                    }
                }
                Ok(false)
            }
            Symbolic::FunctionSet => {
                let domain = self.explicit_set(items[0])?;
                self.any_function(
                    self.store.shape_of(domain),
                    &vec![items[1]; self.store.len(domain)],
                    visit,
                )
            }
            Symbolic::Product => self.any_function(items[0], &items[1..], visit),
            Symbolic::Sequences => visit(self, self.store.empty_sequence),
            Symbolic::Intersection | Symbolic::Difference | Symbolic::Filter => {
                self.stream_selection(set, visit)
            }
            _ => {
                let set = self.explicit_set(set)?;
                self.any(set, visit)
            }
        }
    }

    /// Enumerates the subsets with `size` elements of the explicit set `base`, like [`any`](Self::any).
    pub(crate) fn any_subset(
        &mut self,
        base: ValueId,
        size: usize,
        visit: Visitor<'_>,
    ) -> Eval<bool> {
        let Some(slack) = self.store.len(base).checked_sub(size) else {
            return Ok(false);
        };
        let mut chosen: Vec<_> = (0..size).collect();
        loop {
            self.tick()?;
            let start = self.stack.len();
            self.stack
                .extend(chosen.iter().map(|at| self.store.item(base, *at)));
            let subset = self.finish_sorted_set(start);
            if visit(self, subset)? {
                return Ok(true);
            }
            let Some(at) = (0..size).rfind(|at| chosen[*at] < at + slack) else {
                return Ok(false);
            };
            let first = chosen[at] + 1;
            chosen[at..]
                .iter_mut()
                .zip(first..)
                .for_each(|(position, next)| *position = next);
        }
    }

    /// Enumerates the functions with this shape that take each value from the corresponding set of `ranges`.
    fn any_function(
        &mut self,
        shape: ValueId,
        ranges: &[ValueId],
        visit: Visitor<'_>,
    ) -> Eval<bool> {
        let ranges = ranges
            .iter()
            .map(|range| self.explicit_set(*range))
            .collect::<Eval<Vec<_>>>()?;
        if ranges.contains(&self.store.empty_set) {
            return Ok(false);
        }
        let mut digits = vec![0; ranges.len()];
        loop {
            self.tick()?;
            let start = self.stack.len();
            self.stack.extend(
                ranges
                    .iter()
                    .zip(&digits)
                    .map(|(range, at)| self.store.item(*range, *at)),
            );
            let function = self.finish_function(shape, start);
            if visit(self, function)? {
                return Ok(true);
            }
            let is_open = |at: &usize| digits[*at] + 1 < self.store.len(ranges[*at]);
            let Some(at) = (0..digits.len()).rfind(is_open) else {
                return Ok(false);
            };
            digits[at] += 1;
            digits[at + 1..].fill(0);
        }
    }

    /// Evaluates `one = other` for two values, at least one of which is lazy.
    pub(super) fn equal_lazy(&mut self, one: ValueId, other: ValueId) -> Eval<bool> {
        // A filter, a function or a union equals itself only if it has a value.
        if one == other
            && !matches!(
                self.store.form(one),
                Some(Symbolic::Filter | Symbolic::Function | Symbolic::Union)
            )
        {
            return Ok(true);
        }
        if let Some(equal) = self.equal_places(one, other) {
            return Ok(equal);
        }
        let one = self.resolve(one)?;
        let other = self.resolve(other)?;
        let is_set = |value: ValueId| {
            value.is_set()
                || self
                    .store
                    .form(value)
                    .is_some_and(|f| f != Symbolic::Function)
        };
        if is_set(one) && is_set(other) {
            if one == self.store.empty_set || other == self.store.empty_set {
                self.check_filter(one)?;
                self.check_filter(other)?;
                return Ok(self.is_empty(one)? && self.is_empty(other)?);
            }
            if matches!((self.size(one), self.size(other)), (Size::Exactly(a), Size::Exactly(b)) if a != b)
            {
                return Ok(false);
            }
        }
        let one = self.force(one)?;
        let other = self.force(other)?;
        match (self.store.form(one), self.store.form(other)) {
            _ if one == other => Ok(true),
            (None, None) => self.equal(one, other),
            _ if self.are_distinct(one, other) => Ok(false),
            _ => Err(self.incomparable(one, other)),
        }
    }

    /// Returns `true` if the explicit or symbolic set has no element.
    pub(crate) fn is_empty(&mut self, set: ValueId) -> Eval<bool> {
        match (self.size(set), self.store.form(set)) {
            (Size::Exactly(count), _) => Ok(count == 0),
            (
                _,
                Some(
                    Symbolic::Naturals
                    | Symbolic::Integers
                    | Symbolic::Strings
                    | Symbolic::Universe,
                ),
            ) => Ok(false),
            (_, Some(Symbolic::PowerSet | Symbolic::Sequences)) => Ok(false),
            _ => Ok(!self.any(set, |_, _| Ok(true))?),
        }
    }
}
