//! Values that are infinite or too large to build, as elements of collections and as operands of `=`.
//!
//! Such a value stays symbolic when it is forced, and equal sets can have different descriptions. Forcing normalizes
//! the common ones. Any other pair must be proved distinct, or else comparing it is an error.

use super::{Eval, Machine, Size};
use crate::value::{Kind, Symbolic, ValueId};

/// Returns `true` for a form whose sets are equal exactly if their items are, provided that no item is empty.
fn is_constructor(form: Symbolic) -> bool {
    matches!(
        form,
        Symbolic::PowerSet | Symbolic::FunctionSet | Symbolic::Product | Symbolic::Sequences
    )
}

impl Machine {
    /// Returns the description of a large symbolic set in which each small operand of a constructor is explicit.
    #[cold]
    pub(super) fn normalized(&mut self, set: ValueId) -> Eval {
        let Some(form) = self.store.form(set).filter(|form| is_constructor(*form)) else {
            return Ok(set);
        };

        let mut items = self.store.items(set).to_vec();
        for item in items
            .iter_mut()
            .filter(|item| item.kind() == Kind::Symbolic)
        {
            *item = if self.size(*item).is_large() {
                self.normalized(*item)?
            } else {
                self.explicit_set(*item)?
            };
        }
        Ok(self.store.symbolic(form, &items))
    }

    /// Returns `true` if two forced values, at least one of which is symbolic, are certainly unequal.
    pub(super) fn are_distinct(&self, one: ValueId, other: ValueId) -> bool {
        use Symbolic::{Integers, Interval, Naturals};

        match (self.store.form(one), self.store.form(other)) {
            _ if self.store.are_comparable_kinds(one, other) => true,
            (Some(Interval), Some(Interval))
            | (Some(Naturals | Integers), Some(Naturals | Integers)) => one != other,
            (Some(form), Some(other_form)) if form == other_form && is_constructor(form) => {
                let [left, right] = [one, other].map(|set| self.store.items(set));
                let differ =
                    |(a, b): (&ValueId, &ValueId)| a != b && self.undecided_parts(*a, *b).is_none();
                let has_empty_item = left
                    .iter()
                    .chain(right)
                    .any(|item| *item == self.store.empty_set);
                !has_empty_item && (left.len() != right.len() || left.iter().zip(right).any(differ))
            }
            _ => {
                let size = |set: ValueId| {
                    (set.is_set() || set.kind() == Kind::Symbolic).then(|| self.size(set))
                };
                matches!((size(one), size(other)), (Some(Size::Exactly(a)), Some(Size::Exactly(b))) if a != b)
            }
        }
    }

    /// Returns the parts of two forced values that may be equal although their ids differ.
    fn undecided_parts(&self, one: ValueId, other: ValueId) -> Option<(ValueId, ValueId)> {
        let (one, other) = self.store.incomparable_parts(one, other)?;
        let is_symbolic = one.kind() == Kind::Symbolic || other.kind() == Kind::Symbolic;
        (is_symbolic && !self.are_distinct(one, other)).then_some((one, other))
    }

    /// Fails if the forced value `element` may equal an item of the explicit `collection` that has another id.
    #[cold]
    pub(crate) fn check_absent(&mut self, collection: ValueId, element: ValueId) -> Eval<()> {
        if !self.has_huge_part(element)? && !self.has_huge_part(collection)? {
            return Ok(());
        }

        let undecided = self
            .store
            .items(collection)
            .iter()
            .find_map(|item| self.undecided_parts(element, *item));
        undecided.map_or(Ok(()), |(one, other)| Err(self.incomparable(one, other)))
    }

    /// Returns `true` if the forced value `value` has a symbolic part. Fails if a set in it may list one element twice.
    #[cold]
    pub(super) fn has_huge_part(&mut self, value: ValueId) -> Eval<bool> {
        if !value.is_collection() {
            return Ok(value.kind() == Kind::Symbolic);
        }

        let inspect = |m: &mut Self| {
            let mut is_found = value.is_function() && m.has_huge_part(m.store.shape(value))?;
            for at in 0..m.store.len(value) {
                m.tick()?;
                let item = m.store.item(value, at);
                if !m.has_huge_part(item)? {
                    continue;
                }

                is_found = true;
                let rivals = if value.is_set() {
                    m.store.items(value)
                } else {
                    &[]
                };
                if let Some((one, other)) = rivals
                    .iter()
                    .find_map(|rival| m.undecided_parts(item, *rival))
                {
                    return Err(m.incomparable(one, other));
                }
            }
            Ok(ValueId::boolean(is_found))
        };
        Ok(self.cached(super::Operation::HugePart, [value; 2], inspect)? == ValueId::TRUE)
    }
}
