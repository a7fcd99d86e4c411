//! Sequences, each a length and a function of the index.

use super::{Context, Part, Sequence, Symbolic};
use crate::smt::theory::Meaning;
use crate::smt::{Formula, Sort};

impl Part {
    /// Returns `[index \in 1..length |-> item(index)]`.
    pub(crate) fn sequence(length: Formula, item: impl FnOnce(Formula) -> Symbolic) -> Self {
        let index = Formula::fresh(Sort::Int);
        let item = item(index);
        let length = length.natural();
        if item.is_undefined() || length.as_int() == Some(0) {
            return Self::Tuple(Vec::new());
        }
        Self::Sequence(Sequence {
            length,
            index,
            item,
        })
    }

    /// Returns the length of a part that is represented as a tuple or a sequence.
    pub(super) fn length(&self) -> Option<Formula> {
        match self {
            Self::Tuple(items) => Some(Formula::count(items.len())),
            Self::Sequence(sequence) => Some(sequence.length),
            Self::Scalar(_)
            | Self::Unset
            | Self::Set(_)
            | Self::Record(_)
            | Self::Function(_)
            | Self::Opaque(_) => None,
        }
    }
}

impl Sequence {
    /// Returns the item at `index`, which is arbitrary outside `1..length`.
    pub(crate) fn at(&self, index: Formula) -> Symbolic {
        self.item.replace(&[self.index], &[index])
    }

    /// Returns `SubSeq(self, first, last)`.
    pub(crate) fn slice(&self, first: Formula, last: Formula) -> Symbolic {
        let skipped = first.plus(-1);
        Part::sequence(last - skipped, |index| self.at(index + skipped)).into()
    }
}

impl Context {
    /// Returns the condition under which `value` is a sequence, and that sequence.
    pub(crate) fn as_sequence(&self, value: &Symbolic) -> (Formula, Sequence) {
        let (mut condition, function) = self.as_function(value);
        if let Part::Sequence(sequence) = function {
            return (condition, sequence);
        }

        let length = function.length().unwrap_or_else(|| {
            let domain = self.domain(&function);
            let length = self.extreme(
                &self.union(domain.clone(), self.enumeration([Formula::int(0).into()])),
                true,
            );
            condition =
                condition & self.equal_sets(&domain, &self.interval(Formula::int(1), length));
            length.natural()
        });

        let index = Formula::fresh(Sort::Int);
        let item = self.apply(&function, &index.into());
        (
            condition,
            Sequence {
                length,
                index,
                item,
            },
        )
    }

    pub(crate) fn concatenate(&self, first: &Sequence, second: &Sequence) -> Symbolic {
        let item = |index: Formula| {
            self.merge(
                index.at_most(first.length),
                &first.at(index),
                &second.at(index - first.length),
            )
        };
        Part::sequence(first.length + second.length, item).into()
    }

    /// Returns the items whose position, as the value of the variable `index`, satisfies `test`.
    pub(crate) fn select_items(
        &self,
        sequence: &Sequence,
        index: Formula,
        test: Formula,
    ) -> Symbolic {
        let is_selected = index.between(Formula::int(1), sequence.length) & test;
        if self.bound.is_none() {
            let positions = self
                .theory
                .describe(Meaning::Enumeration, &[index], is_selected);
            return Part::sequence(positions.size(), |rank| {
                sequence.at(positions.function(1, &[rank], Sort::Int))
            })
            .into();
        }

        let slots = 1..=self.interval_slots();
        let flags: Vec<_> = slots
            .map(|slot| is_selected.replace(&[index], &[Formula::count(slot)]))
            .collect();
        let count = |length: usize| Formula::count_true(flags[..length].iter().copied());
        let position = |rank| {
            Formula::count_true((0..flags.len()).map(|length| count(length).less_than(rank)))
        };
        Part::sequence(count(flags.len()), |rank| sequence.at(position(rank))).into()
    }
}
