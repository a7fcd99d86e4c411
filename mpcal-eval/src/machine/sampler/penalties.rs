//! The penalty that a [`Guide`] gives to an alternative.

use super::{Cursor, MAX_PENALIZED};
use crate::machine::Machine;
use crate::sampling::{ACTOR_COUNT, Bias, Choice, Guide, SITE_COUNT, combine};
use crate::value::{Kind, ValueId};

/// The number of items of a collection that a sketch has, with four bits for each.
const SKETCHED_ITEMS: usize = 16;

/// The distances between two alternatives, by the way in which they differ.
const OTHER_ACTION: u32 = 16;
const OTHER_NAME: u32 = 4;
const OTHER_BRANCH: u32 = 2;
const OTHER_VALUE: u32 = 1;

fn is_name(value: ValueId) -> bool {
    matches!(value.kind(), Kind::Model | Kind::String)
}

impl Machine {
    /// Returns the cursor with the penalty and the actors of an alternative. A disjunct has no `element`.
    #[inline]
    pub(super) fn penalized(
        &self,
        site: u32,
        [index, count]: [u64; 2],
        element: ValueId,
    ) -> Cursor {
        let mut cursor = self.sampler.cursor;
        match &self.sampler.request.guide {
            _ if count > MAX_PENALIZED => {}
            Guide::Uniform => {}
            Guide::Biased(bias) if element == ValueId::NONE => {
                cursor.penalty += u32::from(bias.arms[cursor.arm_entry(index)]);
            }
            Guide::Biased(bias) => {
                self.add_actors(&mut cursor, element, Some(bias));

                if element.is_function() {
                    let hash = combine(self.sketch(element), 0) as usize;
                    cursor.penalty += u32::from(bias.records[hash % bias.records.len()]);
                } else if cursor.actors == self.sampler.cursor.actors {
                    let position = bias.positions[site as usize % SITE_COUNT];
                    let preferred = if position < 0 { count - 1 } else { 0 };
                    let is_data = !matches!(element.kind(), Kind::Set | Kind::Boolean);
                    if index != preferred && !(is_data && bias.exempts_data) {
                        cursor.penalty += u32::from(position.unsigned_abs());
                    }
                }
            }
            Guide::Imitating(..) => {
                self.add_actors(&mut cursor, element, None);
                if let Some((at, imitated)) = self.imitated_choice(site) {
                    cursor.imitated_count = at + 1;
                    cursor.penalty += self.distance(imitated, index, element);
                }
            }
        }
        cursor
    }

    /// Adds `element`, or the names in its fields, to the first two actors of a path.
    #[inline]
    fn add_actors(&self, cursor: &mut Cursor, element: ValueId, bias: Option<&Bias>) {
        if cursor.actors.count_ones() == 2 {
            return;
        }

        let mut add = |value: &ValueId| {
            let Some(at) = self.sampler.actors.iter().position(|actor| actor == value) else {
                return;
            };

            let actor = at % ACTOR_COUNT;
            let first = cursor.actors.trailing_zeros() as usize;
            let penalty = match cursor.actors.count_ones() {
                0 => bias.map(|bias| bias.actors[actor]),
                1 if actor != first => bias.map(|bias| bias.links[first][actor]),
                _ => return,
            };
            cursor.actors |= 1 << actor;
            cursor.penalty += u32::from(penalty.unwrap_or(0));
        };

        if element.is_function() {
            // A number in a record is more likely a term or an index than an actor.
            let fields = self.store.items(element).iter().take(SKETCHED_ITEMS);
            fields.filter(|field| is_name(**field)).for_each(add);
        } else if element.is_immediate() {
            add(&element);
        }
    }

    /// Returns the next choice at `site` among those that are imitated, with its position.
    pub(super) fn imitated_choice(&self, site: u32) -> Option<(usize, Choice)> {
        let Guide::Imitating(choices, _) = &self.sampler.request.guide else {
            return None;
        };
        let mut remaining = choices
            .iter()
            .copied()
            .enumerate()
            .skip(self.sampler.cursor.imitated_count);
        remaining.find(|(_, choice)| choice.site == site)
    }

    fn distance(&self, imitated: Choice, index: u64, element: ValueId) -> u32 {
        if element == ValueId::NONE {
            return match self.sampler.cursor.branches {
                _ if index == imitated.index => 0,
                0 => OTHER_ACTION,
                _ => OTHER_BRANCH,
            };
        }

        let difference = match imitated.exchanged {
            0 => self.sketch(element) ^ imitated.sketch,
            _ => self.difference_after_exchange(imitated, element),
        };
        if difference == 0 {
            return 0;
        }
        if !element.is_function() {
            let is_actor = self.sampler.actors.contains(&element)
                && self.sampler.cursor.actors.count_ones() < 2;
            return if is_actor { OTHER_NAME } else { OTHER_VALUE };
        }

        let fields = self.store.items(element).iter().take(SKETCHED_ITEMS);
        let differing = fields
            .enumerate()
            .filter(|(at, _)| difference >> (4 * at) & 15 != 0);
        let distances = differing.map(|(_, field)| {
            if is_name(*field) {
                OTHER_NAME
            } else {
                OTHER_VALUE
            }
        });
        distances.sum::<u32>().max(OTHER_VALUE)
    }

    /// Compares the sketch of `imitated` with that of `element` under its exchange of actors. Equal parts are zero.
    #[cold]
    fn difference_after_exchange(&self, imitated: Choice, element: ValueId) -> u64 {
        let pair = imitated.exchanged;
        let [one, other] =
            [pair.trailing_zeros(), pair.ilog2()].map(|at| self.sampler.actors[at as usize]);
        let image = |value| match value {
            _ if value == one => other,
            _ if value == other => one,
            _ => value,
        };
        if !element.is_collection() {
            return self.sketch(image(element)) ^ imitated.sketch;
        }

        let mut images: Vec<_> = self
            .store
            .items(element)
            .iter()
            .take(SKETCHED_ITEMS)
            .copied()
            .collect();
        for (at, item) in images.iter_mut().enumerate() {
            // A number in a record may be a term or an index, so it stays if it matches already.
            let is_number = element.is_function() && !is_name(*item);
            if !is_number || self.sketch_items(&[*item]) != imitated.sketch >> (4 * at) & 15 {
                *item = image(*item);
            }
        }

        if element.is_set() {
            images.sort_by(|one, other| self.store.compare(*one, *other));
        }
        self.sketch_items(&images) ^ imitated.sketch
    }

    /// Returns a summary of `element` that is the same in every store: a scalar's id, or four bits for each item.
    #[inline]
    pub(super) fn sketch(&self, element: ValueId) -> u64 {
        if element.is_collection() {
            self.sketch_items(self.store.items(element))
        } else {
            self.id_or_size(element)
        }
    }

    #[inline]
    fn sketch_items(&self, items: &[ValueId]) -> u64 {
        let items = items.iter().take(SKETCHED_ITEMS);
        items.rfold(0, |sketch, item| {
            sketch << 4 | (self.id_or_size(*item) + 1) & 15
        })
    }

    #[inline]
    fn id_or_size(&self, value: ValueId) -> u64 {
        match value {
            _ if value.is_immediate() => u64::from(value.0),
            _ if value.is_collection() => self.store.len(value) as u64,
            _ => 0,
        }
    }
}
