//! The tests `x \in S` and `S \subseteq T`, which follow the form of a symbolic set and never enumerate it.

use super::sets::Operation;
use super::{Error, Eval, Machine};
use crate::difference::Difference;
use crate::spec::Dialect;
use crate::value::{Kind, Symbolic, ValueId};

impl Machine {
    /// Evaluates `element \in set`. Either value may be lazy.
    #[inline(always)]
    pub(crate) fn contains(&mut self, set: ValueId, element: ValueId) -> Eval<bool> {
        if !set.is_set() || element.is_lazy() {
            return self.contains_lazy(set, element);
        }
        if self.store.position(set, element).is_some() {
            return Ok(true);
        }

        if self.store.has_huge_parts {
            self.check_absent(set, element)?;
        }
        match *self.store.items(set) {
            [first, ..] if self.store.dialect == Dialect::Rust => {
                self.reject_in_rust(set, first, element)
            }
            [.., last] if last.kind() != element.kind() => self.reject_beside(last, element),
            _ => Ok(false),
        }
    }

    /// Returns `false`, or fails if the generated Rust cannot compare `element` with `first`, the first element of `set`.
    fn reject_in_rust(&mut self, set: ValueId, first: ValueId, element: ValueId) -> Eval<bool> {
        if first.kind() != element.kind() {
            self.reject_beside(first, element)?;
        } else if let Some((one, other)) = self
            .is_strict
            .then(|| self.store.incomparable_parts(element, first))
            .flatten()
        {
            return Err(self.incomparable(one, other));
        }
        self.watch_absence(set, element);
        Ok(false)
    }

    /// Evaluates `element \in set` for a set operator. The generated Rust never fails there if `set` is explicit.
    #[inline]
    pub(super) fn includes(&mut self, set: ValueId, element: ValueId) -> Eval<bool> {
        if self.store.dialect == Dialect::Tlc || !set.is_set() || element.is_lazy() {
            return self.contains(set, element);
        }
        let is_member = self.store.position(set, element).is_some();
        if !is_member {
            self.watch_absence(set, element);
        }
        Ok(is_member)
    }

    /// Returns `false`, the result of searching a set of integers, strings or collections for a model value.
    pub(crate) fn reject_model_value(&mut self, element: ValueId) -> bool {
        if self.store.model_type(element).is_some() {
            self.notice(Difference::TypedModelValue);
        }
        false
    }

    /// Returns `false`, or fails if TLC cannot compare `element` with `member`, an element of the set that is searched.
    #[cold]
    fn reject_beside(&mut self, member: ValueId, element: ValueId) -> Eval<bool> {
        if self.store.are_comparable_kinds(member, element) || self.are_distinct(member, element) {
            return Ok(false);
        }
        Err(self.incomparable(element, member))
    }

    /// Returns `false` for an element of another kind than those of the symbolic set, or fails if TLC does.
    #[cold]
    fn reject(&mut self, set: ValueId, element: ValueId) -> Eval<bool> {
        if element.kind() == Kind::Model {
            return Ok(self.reject_model_value(element));
        }
        let set = self.excerpt(set);
        let element = self.excerpt(element);
        Err(self.fail(format!(
            "cannot test whether {element} is in {set}: the elements are of another kind"
        )))
    }

    fn contains_lazy(&mut self, set: ValueId, element: ValueId) -> Eval<bool> {
        let set = self.as_set(set)?;
        let Some(form) = self.store.form(set) else {
            let element = self.force(element)?;
            return if element.is_lazy() {
                Ok(self.store.position(set, element).is_some()
                    || self.check_absent(set, element).map(|()| false)?)
            } else {
                self.contains(set, element)
            };
        };
        if !(element.is_set() || element.is_function())
            || self.store.reads_state(set)
            || self.store.has_nested_closures
        {
            return self.matches(set, form, element);
        }
        let compute = |m: &mut Self| m.matches(set, form, element).map(ValueId::boolean);
        Ok(self.cached(Operation::Contains, [set, element], compute)? == ValueId::TRUE)
    }

    /// Evaluates `element \in set` for a symbolic set of this form.
    fn matches(&mut self, set: ValueId, form: Symbolic, element: ValueId) -> Eval<bool> {
        self.work += 1;
        let item = |m: &Self, at| m.store.item(set, at);
        match form {
            Symbolic::Interval | Symbolic::Naturals | Symbolic::Integers => {
                let element = self.resolve(element)?;
                let Some(number) = self.store.as_integer(element) else {
                    return self.reject(set, element);
                };
                Ok(match form {
                    Symbolic::Interval => (self.as_integer(item(self, 0))?
                        ..=self.as_integer(item(self, 1))?)
                        .contains(&number),
                    _ => number >= 0 || form == Symbolic::Integers,
                })
            }
            Symbolic::Strings => match self.resolve(element)?.kind() {
                Kind::String => Ok(true),
                _ => self.reject(set, element),
            },
            Symbolic::Universe => Ok(true),
            Symbolic::PowerSet => match self.resolve(element)? {
                element if self.is_strict && element.is_set() => {
                    let base = item(self, 0);
                    let has_filter = self.may_hide_failure(base);
                    Ok(!self
                        .has_outsider(element, has_filter, |m, member| m.contains(base, member))?)
                }
                element if element.is_set() || element.is_lazy() => {
                    self.is_subset(element, item(self, 0))
                }
                // Here TLC refuses even a model value.
                element if self.store.dialect == Dialect::Tlc => {
                    Err(self.mismatch("a set", element))
                }
                element => self.reject(set, element),
            },
            Symbolic::FunctionSet | Symbolic::Product | Symbolic::Sequences => {
                self.matches_function(set, form, element)
            }
            Symbolic::Union => {
                let start = self.stack.len();
                self.stack.extend_from_slice(self.store.items(set));
                let is_member = self.union_contains([start, self.stack.len()], element);
                self.stack.truncate(start);
                is_member
            }
            Symbolic::Intersection | Symbolic::Difference => Ok(self
                .contains(item(self, 0), element)?
                && self.contains(item(self, 1), element)? == (form == Symbolic::Intersection)),
            Symbolic::Filter => {
                let element = self.force(element)?;
                Ok(self.contains(item(self, 0), element)?
                    && self
                        .call_closure(set, element)
                        .and_then(|holds| self.as_boolean(holds))?)
            }
            Symbolic::Function | Symbolic::Thunk | Symbolic::Unsplit => {
                Err(self.mismatch("a set", set))
            }
        }
    }

    /// Evaluates `element \in a \cup b \cup …` for the operands in this range of the stack.
    ///
    /// TLC searches the operands that it lists before those that it holds symbolically. A set of scalars is of the first
    /// kind. The order matters because a search for an element of the wrong kind is an error.
    #[inline]
    pub(crate) fn union_contains(
        &mut self,
        [from, to]: [usize; 2],
        element: ValueId,
    ) -> Eval<bool> {
        self.check_scalar_operands([from, to])?;

        for wants_scalars in [true, false] {
            for at in from..to {
                let set = self.stack[at];
                if self.last_scalar(set).is_some() != wants_scalars {
                    continue;
                }
                match self.catch(|m| m.contains(set, element))? {
                    Ok(false) => {}
                    Ok(true) => return self.make_up_operands([from, to], element).map(|()| true),
                    Err(error) => {
                        return self.search_other_operands([from, to], set, element, error);
                    }
                }
            }
        }
        Ok(false)
    }

    /// Tests `element` against the operands of a union that could have failed if they had come first.
    #[inline(always)]
    fn make_up_operands(&mut self, [from, to]: [usize; 2], element: ValueId) -> Eval<()> {
        for at in from..to {
            if self.may_hide_failure(self.stack[at]) {
                self.make_up(|m| m.contains(m.stack[at], element))?;
            }
        }
        Ok(())
    }

    /// Moves the operand at the index `at` of the stack to the front of its union, which begins at `start`, if TLC searches
    /// it first. TLC must list that operand. Fails if TLC merges its collections with listed scalars.
    #[inline]
    pub(crate) fn promote_listed(&mut self, start: usize, at: usize) -> Eval<()> {
        let set = self.stack[at];
        let last = set
            .is_set()
            .then(|| self.store.items(set).last().copied())
            .flatten();
        let Some(collection) = last.filter(|last| last.is_collection()) else {
            return Ok(());
        };

        let partners = if at == start {
            &self.stack[at + 1..at + 2]
        } else {
            &self.stack[start..at]
        };
        if partners
            .iter()
            .all(|partner| self.last_scalar(*partner).is_some())
        {
            let mut scalars = partners
                .iter()
                .filter_map(|partner| self.last_scalar(*partner));
            match scalars.find(|scalar| scalar.kind() != Kind::Model) {
                Some(scalar) if self.store.dialect == Dialect::Tlc => {
                    return Err(self.incomparable(scalar, collection));
                }
                Some(_) => self.notice(Difference::Incomparable),
                None => {}
            }
        } else if !partners.iter().all(|partner| partner.is_set()) {
            self.stack[start..=at].rotate_right(1);
        }
        Ok(())
    }

    /// Returns the greatest element of `set` if that is an interval or an explicit set of scalars.
    #[inline]
    fn last_scalar(&self, set: ValueId) -> Option<ValueId> {
        let is_listed = set.is_set() || self.store.form(set) == Some(Symbolic::Interval);
        is_listed
            .then(|| self.store.items(set).last().copied())?
            .filter(|last| last.kind() < Kind::Set)
    }

    /// Fails if the dialect cannot form the union of the values in this range of the stack.
    #[inline]
    fn check_scalar_operands(&mut self, [from, to]: [usize; 2]) -> Eval<()> {
        let mut previous: Option<ValueId> = None;
        for at in from..to {
            if self.is_strict {
                self.as_set(self.stack[at])?;
            }

            let Some(last) = self
                .last_scalar(self.stack[at])
                .filter(|last| last.kind() != Kind::Model)
            else {
                continue;
            };
            match previous
                .replace(last)
                .filter(|previous| previous.kind() != last.kind())
            {
                Some(previous) if self.store.dialect == Dialect::Tlc => {
                    return Err(self.incomparable(previous, last));
                }
                Some(_) => self.notice(Difference::Incomparable),
                None => {}
            }
        }
        Ok(())
    }

    /// Continues [`union_contains`](Self::union_contains) after the search of the operand `failed` has raised `error`.
    #[cold]
    fn search_other_operands(
        &mut self,
        [from, to]: [usize; 2],
        failed: ValueId,
        element: ValueId,
        error: Error,
    ) -> Eval<bool> {
        // The generated Rust accepts a union of sets of different kinds.
        let is_tolerated = self.store.dialect == Dialect::Rust && !self.has_filter(failed);
        let may_come_later = self.last_scalar(failed).is_none();

        for at in from..to {
            let set = self.stack[at];
            let may_come_first = may_come_later && set.is_set();
            if (may_come_first || is_tolerated)
                && self.catch(|m| m.contains(set, element))? == Ok(true)
            {
                if !may_come_first {
                    self.notice(Difference::Incomparable);
                }
                return Ok(true);
            }
        }
        Err(self.raise(error))
    }

    /// Evaluates `element \in set` for a symbolic set of functions. A split variable is tested part by part.
    fn matches_function(&mut self, set: ValueId, form: Symbolic, element: ValueId) -> Eval<bool> {
        let (function, shape, len) = match self.split_shape(element) {
            Some((shape, len)) => (element, shape, len),
            None => match self.force(element)? {
                function if function.is_function() => (
                    function,
                    self.store.shape(function),
                    self.store.len(function),
                ),
                other => return self.reject(set, other),
            },
        };
        let first = self.store.item(set, 0);
        let has_domain = match form {
            Symbolic::FunctionSet => {
                let domain = self.force(first)?;
                domain.is_set()
                    && self.store.shape_of(domain) == shape
                    && self.store.len(domain) == len
            }
            Symbolic::Product => first == shape && self.store.len(set) == len + 1,
            _ => shape == ValueId::SEQUENCE,
        };
        if !has_domain {
            // Neither TLC nor the generated Rust compares a record with a non-empty sequence.
            let is_record_set = form == Symbolic::Product && first != ValueId::SEQUENCE;
            let is_other_kind = form == Symbolic::Sequences
                || is_record_set && shape == ValueId::SEQUENCE && len > 0;
            return if (self.is_strict || self.store.dialect == Dialect::Tlc) && is_other_kind {
                self.reject(set, function)
            } else {
                Ok(false)
            };
        }

        let mut is_member = true;
        for at in 0..len {
            self.tick()?;
            let range = match form {
                Symbolic::FunctionSet => self.store.item(set, 1),
                Symbolic::Product => self.store.item(set, 1 + at),
                _ => first,
            };
            let value = match function.as_place() {
                Some(place) => self.child(place, at)?,
                None => self.store.item(function, at),
            };
            if !is_member {
                self.make_up(|m| m.contains(range, value))?;
            } else if !self.contains(range, value)? {
                is_member = false;
                if form != Symbolic::FunctionSet || !self.may_hide_failure(range) {
                    break;
                }
            }
        }
        Ok(is_member)
    }

    /// Evaluates `one \subseteq other`.
    pub(crate) fn is_subset(&mut self, one: ValueId, other: ValueId) -> Eval<bool> {
        if self.ignores_operand(one) {
            return Ok(true);
        }

        let one = self.as_set(one)?;
        let other = self.as_set(other)?;
        if one == other {
            return self.check_filter(one).map(|()| true);
        }
        let bound = |at| self.store.item(one, at);
        match (self.store.form(one), self.store.form(other)) {
            (
                Some(Symbolic::Interval),
                Some(Symbolic::Interval | Symbolic::Naturals | Symbolic::Integers),
            ) => {
                let low = bound(0);
                let high = bound(1);
                return Ok(self.contains(other, low)? && self.contains(other, high)?);
            }
            (Some(Symbolic::Naturals), Some(Symbolic::Integers)) => return Ok(true),
            (Some(Symbolic::PowerSet), Some(Symbolic::PowerSet)) => {
                return self.is_subset(bound(0), self.store.item(other, 0));
            }
            _ => {}
        }
        let compute = |m: &mut Self| {
            m.has_outsider(one, m.may_hide_failure(other), |m, element| {
                m.includes(other, element)
            })
            .map(|any| ValueId::boolean(!any))
        };
        let result = if self.store.reads_state(one) || self.store.reads_state(other) {
            compute(self)
        } else {
            self.cached(Operation::Subset, [one, other], compute)
        };
        Ok(result? == ValueId::TRUE)
    }
}
