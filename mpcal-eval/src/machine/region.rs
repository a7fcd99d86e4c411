//! The reclamation of the temporary values of a long loop.
//!
//! Values are immutable and the heap only grows, so an old value never refers to a young one. Between two iterations, a
//! [`Region`] therefore cuts the heap back to an earlier size and interns the few live young values again, like the
//! nursery of a generational collector. Roots get the new ids, and caches forget the old ones.
//!
//! A loop may use a region only if its iterations leave values nowhere but in the machine: on the stack, in cells and in
//! pending solutions. Most loops never allocate enough to start one.
//!
//! A new field of [`Machine`] that can keep a young id across iterations must become a root in `update_roots`, or be
//! cleared in `collect`.

use super::{Eval, Machine};
use crate::value::{Generation, ValueId};

/// The number of bytes that a loop may allocate before its values are reclaimed. They include the values that all
/// iterations share, which would otherwise be built again after each collection.
const GRACE_BYTES: u64 = 8 << 20;

/// The smallest and the largest number of bytes that are allocated between two collections.
const MIN_NURSERY_BYTES: u64 = 2 << 20;
const MAX_NURSERY_BYTES: u64 = 128 << 20;

/// The ratio of the nursery's size to the allocation of the first iteration after a collection, which refills the caches.
const REFILL_FACTOR: u64 = 16;

/// The collector of one running loop.
pub(crate) struct Region {
    /// The size of the heap beyond which the region must [advance](Self::advance).
    limit: u64,
    nursery: Option<Nursery>,
}

/// The extent of the machine's data when the oldest young value was yet to be built.
#[derive(Clone, Copy)]
struct Nursery {
    generation: Generation,
    bytes: u64,
    stack_len: usize,
    pending_len: usize,
    work: u64,
}

impl Region {
    #[inline(always)]
    pub(crate) fn new(m: &Machine) -> Self {
        Self {
            limit: m.store.node_bytes() + GRACE_BYTES,
            nursery: None,
        }
    }

    /// Ends an iteration, and frees the unreachable young values if there are enough of them.
    #[inline(always)]
    pub(crate) fn end_iteration(&mut self, m: &mut Machine) {
        if m.store.node_bytes() > self.limit {
            self.advance(m);
        }
    }

    /// Returns `true` if the next collection would free values that are built now.
    pub(super) fn is_active(&self) -> bool {
        self.nursery.is_some()
    }

    /// Ends an iteration like [`end_iteration`](Self::end_iteration), and returns `true` if no young value is left.
    pub(super) fn try_collect(&mut self, m: &mut Machine) -> bool {
        m.store.node_bytes() > self.limit && self.advance(m)
    }

    /// Exempts all existing values from this region's collections.
    pub(super) fn promote(&mut self, m: &Machine) {
        if self.is_active() {
            self.start_nursery(m);
        }
    }

    fn start_nursery(&mut self, m: &Machine) {
        self.limit = m.store.node_bytes();
        self.nursery = Some(Nursery {
            generation: m.store.next_generation(),
            bytes: self.limit,
            // A fold overwrites the top of the stack.
            stack_len: m.stack.len().saturating_sub(1),
            pending_len: m.memo.pending.len(),
            work: m.work,
        });
    }

    /// Starts a nursery, chooses its size or collects it. Returns `true` after a collection.
    #[cold]
    #[inline(never)]
    fn advance(&mut self, m: &mut Machine) -> bool {
        let Some(nursery) = self.nursery.filter(|_| !m.is_pinned) else {
            self.start_nursery(m);
            return false;
        };

        let allocated = m.store.node_bytes() - nursery.bytes;
        if self.limit == nursery.bytes {
            self.limit += (REFILL_FACTOR * allocated).clamp(MIN_NURSERY_BYTES, MAX_NURSERY_BYTES);
            return false;
        }

        m.collect(nursery);
        let retained = m.store.node_bytes() - nursery.bytes;
        if retained > allocated / 2 {
            // Copying does not pay while most values survive.
            *self = Self::new(m);
        } else {
            self.start_nursery(m);
        }
        true
    }
}

impl Machine {
    /// Folds `step` over `items`, starting with `base`, and reclaims the intermediate results.
    #[inline]
    pub(crate) fn fold_reclaiming(
        &mut self,
        base: ValueId,
        items: impl Iterator<Item = usize>,
        step: impl Fn(&mut Self, ValueId, usize) -> Eval,
    ) -> Eval {
        let mut region = Region::new(self);
        let top = self.stack.len();
        self.stack.push(base);

        for item in items {
            self.stack[top] = step(self, self.stack[top], item)?;
            region.end_iteration(self);
        }
        Ok(self.stack.swap_remove(top))
    }

    fn collect(&mut self, nursery: Nursery) {
        let young = nursery.generation;

        // New values will reuse the freed ids, so a stale cache entry would match the wrong value. `forget_built`
        // advances the versions of the state, which also invalidates `selections`.
        self.operations.clear();
        self.spare_states.clear();
        self.state.forget_built();
        self.memo.forget_since(nursery.work);
        self.forced_thunks
            .retain(|thunk, _| !young.contains(*thunk));

        // `locals` is neither a root nor a cache. A name from outside the loop was bound before the nursery began, so
        // its value does not move and is still needed. A name from inside may hold a freed id, but the next iteration
        // binds it again before reading it.
        let mut roots = Vec::new();
        self.update_roots(nursery, &mut |root| {
            roots.extend(young.contains(root).then_some(root));
            root
        });

        let moved = self.store.reclaim(young, roots, &mut self.shared);
        self.update_roots(nursery, &mut |root| {
            moved.get(&root).copied().unwrap_or(root)
        });
    }

    /// Replaces each id that may keep a young value alive by the result of `update`.
    fn update_roots(&mut self, nursery: Nursery, update: &mut dyn FnMut(ValueId) -> ValueId) {
        // Unlike a local, a cell from outside the loop can hold a young value, because its first use fills it.
        let cells = self
            .cells
            .iter_mut()
            .chain(self.forced_thunks.values_mut())
            .map(|cell| &mut cell.value);
        let lists = [
            &mut self.stack[nursery.stack_len..],
            &mut self.constants,
            &mut self.intervals,
        ];
        for root in lists.into_iter().flatten().chain(cells) {
            *root = update(*root);
        }

        // `compile/solutions.rs` describes the encoding.
        let mask_len = self.state.unassigned.len();
        let mut words = &mut self.memo.pending[nursery.pending_len..];
        while let Some(([_, _, write_count], rest)) = words.split_first_chunk_mut() {
            let writes;
            (writes, words) = rest[2 * mask_len..].split_at_mut(2 * *write_count as usize);
            for [_, value] in writes.as_chunks_mut().0 {
                *value = update(ValueId(*value)).0;
            }
        }
    }
}
