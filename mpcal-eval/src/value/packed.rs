//! A compressed arena of interned nodes, for the values of all states.
//!
//! A thread copies a node out before it uses it, so the items need no random access. They are bit-packed as offsets from
//! the least one (frame-of-reference coding). The counts of a bag of messages then take a bit or two each.
//!
//! A node is the words `tag and length, shape, least item`, followed by a bit stream with the width and the offsets.

use std::hash::BuildHasher;

use foldhash::fast::FixedState;
use hashbrown::HashTable;

use super::{PAYLOAD_MASK, ValueId};

const HEADER_WORDS: usize = 3;

/// The number of bits that hold the width of the offsets, which is at most 32.
const WIDTH_BITS: u32 = 6;

/// The payload of the first node. The smaller ones are those of the Booleans.
const FIRST_PAYLOAD: u32 = 2;

/// The number of nodes in a [`Chunk`].
const CHUNK_NODES: usize = 1 << 12;

/// The size up to which a full chunk is copied to free its spare capacity.
const MAX_COPIED_WORDS: usize = 1 << 20;

/// The nodes with a range of payloads. A single vector would need twice its memory whenever it is reallocated.
struct Chunk {
    words: Vec<u32>,
    /// The end of each node in `words`.
    ends: Vec<u32>,
}

/// An arena whose nodes have consecutive payloads.
pub(super) struct PackedHeap {
    chunks: Vec<Chunk>,
    /// The number of words and ends in all chunks.
    word_count: usize,
    payloads: HashTable<u32>,
    scratch: Vec<u32>,
}

fn hash(node: &[u32]) -> u64 {
    FixedState::default().hash_one(node)
}

fn node(chunks: &[Chunk], payload: u32) -> &[u32] {
    let index = (payload - FIRST_PAYLOAD) as usize;
    let Chunk { words, ends } = &chunks[index / CHUNK_NODES];

    let at = index % CHUNK_NODES;
    let start = at.checked_sub(1).map_or(0, |previous| ends[previous]);
    &words[start as usize..ends[at] as usize]
}

/// Adds a node to the last chunk, or to a new one if that is full.
fn append(chunks: &mut Vec<Chunk>, node: &[u32]) {
    if chunks
        .last()
        .is_none_or(|last| last.ends.len() == CHUNK_NODES)
    {
        chunks.push(Chunk {
            words: Vec::new(),
            ends: Vec::with_capacity(CHUNK_NODES),
        });
    }

    let Chunk { words, ends } = chunks.last_mut().expect("a chunk has been added");
    if words.try_reserve(node.len()).is_err() {
        // With large nodes, doubling can fail long before the budget for values is reached.
        words.reserve_exact(node.len() + words.len() / 4);
    }
    words.extend_from_slice(node);
    ends.push(u32::try_from(words.len()).expect("evaluation stops before a heap is full"));

    // `shrink_to_fit` frees nothing with mimalloc if the vector is more than half full.
    if ends.len() == CHUNK_NODES && words.len() <= MAX_COPIED_WORDS {
        *words = words.to_vec();
    }
}

/// Replaces `words` by the encoding of a node. Two nodes are equal exactly if their encodings are.
fn pack(tag: u32, shape: ValueId, items: &[ValueId], words: &mut Vec<u32>) {
    let least = items.iter().fold(u32::MAX, |least, item| least.min(item.0));
    let used_bits = items.iter().fold(0, |bits, item| bits | (item.0 - least));
    let width = u32::BITS - used_bits.leading_zeros();

    words.clear();
    words.extend([ValueId::new(tag, items.len() as u32).0, shape.0, least]);

    let mut buffer = u64::from(width);
    let mut bit_count = WIDTH_BITS;
    for item in items {
        buffer |= u64::from(item.0 - least) << bit_count;
        bit_count += width;
        if bit_count >= u32::BITS {
            words.push(buffer as u32);
            buffer >>= u32::BITS;
            bit_count -= u32::BITS;
        }
    }
    if bit_count > 0 {
        words.push(buffer as u32);
    }
}

impl PackedHeap {
    /// The size in bytes up to which the payloads cannot run out.
    pub(super) const MAX_BYTES: u64 = PAYLOAD_MASK as u64 * 4 * (HEADER_WORDS as u64 + 1);

    pub(super) fn new() -> Self {
        Self {
            chunks: Vec::new(),
            word_count: 0,
            payloads: HashTable::new(),
            scratch: Vec::new(),
        }
    }

    /// Returns the size of the nodes and their indices in bytes.
    pub(super) fn bytes(&self) -> u64 {
        (4 * self.word_count + self.payloads.allocation_size()) as u64
    }

    pub(super) fn shape(&self, id: ValueId) -> ValueId {
        ValueId(node(&self.chunks, id.payload())[1])
    }

    pub(super) fn items(&self, id: ValueId) -> impl ExactSizeIterator<Item = ValueId> + '_ {
        let (header, stream) = node(&self.chunks, id.payload()).split_at(HEADER_WORDS);
        let len = ValueId(header[0]).payload();
        let least = header[2];
        let width = stream[0] % (1 << WIDTH_BITS);

        let mut buffer = u64::from(stream[0] >> WIDTH_BITS);
        let mut bit_count = u32::BITS - WIDTH_BITS;
        let mut next_word = 1;
        (0..len).map(move |_| {
            if bit_count < width {
                buffer |= u64::from(stream[next_word]) << bit_count;
                bit_count += u32::BITS;
                next_word += 1;
            }

            let offset = buffer & ((1 << width) - 1);
            buffer >>= width;
            bit_count -= width;
            ValueId(least + offset as u32)
        })
    }

    /// Returns the id of the node with this tag, shape and items, and adds the node if it is new.
    pub(super) fn intern(&mut self, tag: u32, shape: ValueId, items: &[ValueId]) -> ValueId {
        pack(tag, shape, items, &mut self.scratch);
        self.intern_scratch()
    }

    /// Returns the encoding of a node.
    pub(super) fn words(&self, id: ValueId) -> &[u32] {
        node(&self.chunks, id.payload())
    }

    /// Interns the node with these [`words`](Self::words). Returns `None` if their number does not fit their header.
    pub(super) fn intern_words(&mut self, words: &[u32]) -> Option<ValueId> {
        let (header, stream) = words.split_at_checked(HEADER_WORDS)?;
        let width = stream.first()? % (1 << WIDTH_BITS);
        let len = ValueId(header[0]).payload();
        let bit_count = u64::from(WIDTH_BITS) + u64::from(len) * u64::from(width);
        if width > u32::BITS || bit_count.div_ceil(u32::BITS.into()) != stream.len() as u64 {
            return None;
        }

        words.clone_into(&mut self.scratch);
        Some(self.intern_scratch())
    }

    #[inline]
    fn intern_scratch(&mut self) -> ValueId {
        let Self {
            chunks,
            word_count,
            payloads,
            scratch,
        } = self;
        let tag = ValueId(scratch[0]).tag();

        let key = hash(scratch);
        let is_same = |payload: &u32| node(chunks, *payload) == &scratch[..];
        if let Some(payload) = payloads.find(key, is_same) {
            return ValueId::new(tag, *payload);
        }

        let payload = FIRST_PAYLOAD + payloads.len() as u32;
        assert!(
            payload < PAYLOAD_MASK,
            "evaluation stops before a heap is full"
        );
        append(chunks, scratch);
        *word_count += scratch.len() + 1;

        let rehash = |payload: &u32| hash(node(chunks, *payload));
        if payloads.len() == payloads.capacity() {
            // The table's own growth would read the nodes in a random order, and hold two tables at once.
            *payloads = HashTable::new();
            payloads.reserve(payload as usize, rehash);
            for older in FIRST_PAYLOAD..payload {
                payloads.insert_unique(rehash(&older), older, rehash);
            }
        }
        payloads.insert_unique(key, payload, rehash);
        ValueId::new(tag, payload)
    }

    /// Returns the ids of all nodes, oldest first. A node's items are older than the node.
    pub(super) fn ids(&self) -> impl Iterator<Item = ValueId> + '_ {
        (FIRST_PAYLOAD..FIRST_PAYLOAD + self.payloads.len() as u32).map(|payload| {
            let header = ValueId(node(&self.chunks, payload)[0]);
            ValueId::new(header.tag(), payload)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use super::super::{FUNCTION, SET};
    use super::*;

    #[test]
    fn nodes_of_every_width_and_length_keep_their_items_and_ids() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut heap = PackedHeap::new();
        let mut known = HashMap::new();
        for width in 0..=32 {
            for len in 0..70 {
                let spread = ((1_u64 << width) - 1) as u32;
                let least = rng.u32(..=u32::MAX - spread);
                let items: Vec<_> = (0..len)
                    .map(|_| ValueId(least + rng.u32(..=spread)))
                    .collect();
                for tag in [SET, FUNCTION] {
                    let id = heap.intern(tag, ValueId(len % 3), &items);
                    known.insert((tag, ValueId(len % 3), items.clone()), id);
                }
            }
        }

        assert!(heap.chunks.len() > 1);
        for ((tag, shape, items), id) in &known {
            assert_eq!(heap.intern(*tag, *shape, items), *id);
            assert_eq!(heap.shape(*id), *shape);
            assert_eq!(heap.items(*id).collect::<Vec<_>>(), *items);
        }

        let mut ids: Vec<_> = known.into_values().collect();
        ids.sort_by_key(|id| id.payload());
        assert_eq!(heap.ids().collect::<Vec<_>>(), ids);
    }

    #[test]
    fn a_bag_of_twenty_messages_takes_at_most_32_bytes() {
        let mut heap = PackedHeap::new();
        for bits in 0..10_000 {
            let counts: Vec<_> = (0..20).map(|at| ValueId::index(bits >> at & 1)).collect();
            heap.intern(FUNCTION, ValueId::SEQUENCE, &counts);
        }
        assert!(heap.bytes() <= 32 * 10_000, "{}", heap.bytes());
    }
}
