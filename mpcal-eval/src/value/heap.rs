//! An arena of interned nodes, with an open-addressing table for hash-consing.
//!
//! A node is `length, link, shape, item…`. The shape and the items identify the node. The link is a mutable word for
//! the owner of the heap.

use super::{PAYLOAD_MASK, ValueId};

const HEADER: usize = 3;

/// An arena in which a node's payload is the offset of its first word.
#[derive(Clone)]
pub(super) struct Heap {
    words: Vec<ValueId>,
    /// One entry per node: its hash in the high half, and its id in the low half. An empty entry is 0.
    table: Vec<u64>,
    count: usize,
}

impl Heap {
    /// The largest size in bytes that the ids can address.
    pub(super) const MAX_BYTES: u64 = PAYLOAD_MASK as u64 * 4;

    pub(super) fn new() -> Self {
        // The payloads 0 and 1 are the Booleans, so no node may have them.
        Self {
            words: vec![ValueId::NONE; 2],
            table: vec![0; 1 << 10],
            count: 0,
        }
    }

    #[inline(always)]
    fn start(id: ValueId) -> usize {
        id.payload() as usize
    }

    #[inline(always)]
    pub(super) fn len(&self, id: ValueId) -> usize {
        self.words[Self::start(id)].0 as usize
    }

    #[inline(always)]
    pub(super) fn link(&self, id: ValueId) -> ValueId {
        self.words[Self::start(id) + 1]
    }

    pub(super) fn set_link(&mut self, id: ValueId, link: ValueId) {
        self.words[Self::start(id) + 1] = link;
    }

    #[inline(always)]
    pub(super) fn shape(&self, id: ValueId) -> ValueId {
        self.words[Self::start(id) + 2]
    }

    #[inline(always)]
    pub(super) fn item(&self, id: ValueId, at: usize) -> ValueId {
        self.words[Self::start(id) + HEADER + at]
    }

    #[inline(always)]
    pub(super) fn items(&self, id: ValueId) -> &[ValueId] {
        &self.words[Self::start(id) + HEADER..][..self.len(id)]
    }

    /// Returns the size of the nodes in bytes.
    #[inline(always)]
    pub(super) fn node_bytes(&self) -> u64 {
        size_of_val(&self.words[..]) as u64
    }

    /// Returns the size of the nodes and the table in bytes.
    pub(super) fn bytes(&self) -> u64 {
        self.node_bytes() + size_of_val(&self.table[..]) as u64
    }

    /// Returns the id of the node with this tag, shape and items, and adds the node if it is new.
    pub(super) fn intern(&mut self, tag: u32, shape: ValueId, items: &[ValueId]) -> ValueId {
        let hash = hash(shape, items);
        let mask = self.table.len() - 1;
        let mut at = hash as usize & mask;
        while self.table[at] != 0 {
            let known = (self.table[at] >> 32) as u32;
            let id = ValueId(self.table[at] as u32);
            if known == hash
                && id.tag() == tag
                && self.shape(id) == shape
                && self.items(id) == items
            {
                return id;
            }
            at = (at + 1) & mask;
        }
        let payload = u32::try_from(self.words.len())
            .ok()
            .filter(|payload| *payload < PAYLOAD_MASK);
        let id = ValueId::new(
            tag,
            payload.expect("evaluation stops before a heap is full"),
        );
        let word_count = HEADER + items.len();
        if self.words.try_reserve(word_count).is_err() {
            // Doubling can fail long before the budget for values is reached.
            self.words.reserve_exact(word_count + self.words.len() / 4);
        }
        self.words
            .extend([ValueId(items.len() as u32), ValueId::NONE, shape]);
        self.words.extend_from_slice(items);
        self.table[at] = u64::from(hash) << 32 | u64::from(id.0);
        self.count += 1;
        if self.count * 2 > self.table.len() {
            self.rehash(vec![0; self.table.len() * 2]);
        }
        id
    }

    /// Moves the nodes into the buffers of `old`.
    pub(super) fn recycle(&mut self, mut old: Self) {
        old.words.clone_from(&self.words);
        self.words = old.words;

        if old.table.len() > self.table.len() {
            old.table.fill(0);
            self.rehash(old.table);
        }
    }

    /// Moves the entries into a larger, empty table.
    #[cold]
    fn rehash(&mut self, mut table: Vec<u64>) {
        let mask = table.len() - 1;
        for entry in self.table.iter().filter(|entry| **entry != 0) {
            let mut at = (entry >> 32) as usize & mask;
            while table[at] != 0 {
                at = (at + 1) & mask;
            }
            table[at] = *entry;
        }
        self.table = table;
    }

    /// Returns the payload that the next new node gets.
    pub(super) fn next_payload(&self) -> u32 {
        self.words.len() as u32
    }

    /// Removes the nodes from `first_payload` on, and calls `on_removal` with the id and the link of each.
    pub(super) fn truncate(
        &mut self,
        first_payload: u32,
        mut on_removal: impl FnMut(ValueId, ValueId),
    ) {
        let mask = self.table.len() - 1;
        let mut payload = first_payload;
        while payload < self.next_payload() {
            // Only the table knows the tag of a node.
            let node = ValueId(payload);
            let mut at = hash(self.shape(node), self.items(node)) as usize & mask;
            while self.table[at] as u32 & PAYLOAD_MASK != payload {
                at = (at + 1) & mask;
            }

            on_removal(ValueId(self.table[at] as u32), self.link(node));
            self.remove_entry(at);
            payload += (HEADER + self.len(node)) as u32;
        }
        self.words.truncate(first_payload as usize);
    }

    /// Removes an entry of the table by backward-shift deletion, which leaves no gap in any probe sequence.
    fn remove_entry(&mut self, mut gap: usize) {
        let mask = self.table.len() - 1;
        let mut at = (gap + 1) & mask;
        while self.table[at] != 0 {
            let displacement = at.wrapping_sub((self.table[at] >> 32) as usize) & mask;
            if displacement >= at.wrapping_sub(gap) & mask {
                self.table[gap] = self.table[at];
                gap = at;
            }
            at = (at + 1) & mask;
        }

        self.table[gap] = 0;
        self.count -= 1;
    }
}

/// Hashes a node with one folded multiplication for every four items.
#[inline(always)]
fn hash(shape: ValueId, items: &[ValueId]) -> u32 {
    let fold = |a: u64, b: u64| {
        let product = u128::from(a ^ 0x243f_6a88_85a3_08d3) * u128::from(b ^ 0x9e37_79b9_7f4a_7c15);
        product as u64 ^ (product >> 64) as u64
    };
    let pair = |a: ValueId, b: ValueId| u64::from(a.0) << 32 | u64::from(b.0);
    let (fours, rest) = items.as_chunks::<4>();
    let start = pair(shape, ValueId(items.len() as u32));
    let hash = fours.iter().fold(fold(start, 0), |hash, [a, b, c, d]| {
        fold(hash ^ pair(*a, *b), pair(*c, *d))
    });
    let hash = rest
        .iter()
        .fold(hash, |hash, item| fold(hash, u64::from(item.0)));
    (hash ^ hash >> 32) as u32
}

#[cfg(test)]
mod tests {
    use super::super::SET;
    use super::*;

    fn singleton(heap: &mut Heap, number: usize) -> ValueId {
        heap.intern(SET, ValueId::NONE, &[ValueId::index(number)])
    }

    #[test]
    fn recycled_buffers_change_no_id() {
        let mut plain = Heap::new();
        singleton(&mut plain, 7);
        let mut old = plain.clone();
        for number in 0..5000 {
            singleton(&mut old, number);
        }

        let mut recycled = plain.clone();
        recycled.recycle(old);
        for number in (0..9000).rev() {
            assert_eq!(
                singleton(&mut recycled, number),
                singleton(&mut plain, number)
            );
        }
    }
}
