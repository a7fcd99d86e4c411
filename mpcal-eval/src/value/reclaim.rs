//! Freeing the youngest values of a [`Store`], apart from those that a list of roots reaches.

use foldhash::{HashMap, HashSet};

use super::{BOXED, PLACE, SharedValues, Store, ValueId};

/// The values that a store has interned since some point in time.
#[derive(Clone, Copy)]
pub(crate) struct Generation {
    first_payload: u32,
    /// The length of [`Store::forced_log`] at that time.
    forced_count: usize,
}

impl Generation {
    pub(crate) fn contains(self, value: ValueId) -> bool {
        !value.is_immediate() && value.tag() != PLACE && value.payload() >= self.first_payload
    }
}

impl Store {
    /// Returns the generation of the values that are interned from now on.
    pub(crate) fn next_generation(&self) -> Generation {
        Generation {
            first_payload: self.heap.next_payload(),
            forced_count: self.forced_log.len(),
        }
    }

    /// Frees the values of the generation `young` that `roots` do not reach, and returns the new ids of the others.
    pub(crate) fn reclaim(
        &mut self,
        young: Generation,
        mut roots: Vec<ValueId>,
        shared: &mut SharedValues,
    ) -> HashMap<ValueId, ValueId> {
        // The link from a symbolic value to its explicit form is the only reference from an old node to a young one.
        let mut forced = self.forced_log.split_off(young.forced_count);
        forced.retain(|symbolic| !young.contains(*symbolic));
        let links: Vec<_> = forced
            .iter()
            .map(|symbolic| self.heap.link(*symbolic))
            .collect();
        roots.extend(&links);

        let copy = |id| (id, self.shape(id), self.items(id).to_vec());
        let survivors: Vec<_> = self.reachable(young, roots).into_iter().map(copy).collect();
        self.heap
            .truncate(young.first_payload, |id, link| shared.forget(id, link));

        let mut moved = HashMap::default();
        for (id, shape, mut items) in survivors {
            let relocated = |part| moved.get(&part).copied().unwrap_or(part);
            if id.tag() != BOXED {
                items.iter_mut().for_each(|item| *item = relocated(*item));
            }
            let shape = if id.is_function() {
                relocated(shape)
            } else {
                shape
            };
            moved.insert(id, self.heap.intern(id.tag(), shape, &items));
        }

        for (symbolic, link) in forced.into_iter().zip(links) {
            self.record_forced(symbolic, moved.get(&link).copied().unwrap_or(link));
        }
        moved
    }

    /// Returns the young values that `roots` reach, oldest first. Sets rely on that order of their symbolic elements.
    fn reachable(&self, young: Generation, mut roots: Vec<ValueId>) -> Vec<ValueId> {
        let mut seen = HashSet::default();
        while let Some(id) = roots.pop() {
            if young.contains(id) && seen.insert(id) && id.tag() != BOXED {
                roots.extend(self.items(id));
                roots.extend(id.is_function().then(|| self.shape(id)));
            }
        }

        let mut ids: Vec<_> = seen.into_iter().collect();
        ids.sort_unstable_by_key(|id| id.payload());
        ids
    }
}
