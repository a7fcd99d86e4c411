//! The values that occur in states, under ids that mean the same on every thread.
//!
//! Each thread evaluates in its own [`Store`], without synchronization. A value is copied between that store and the
//! shared one only the first time that the thread writes it into a state, or reads it from one.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use super::packed::PackedHeap;
use super::{BOXED, FUNCTION, Kind, MAX_DEPTH, PLACE, SET, Store, Symbolic, ValueId};
use crate::spec::Dialect;

/// The interned values of all states. A state vector holds ids of this store.
pub(crate) struct SharedStore {
    heap: Mutex<PackedHeap>,
    bytes: AtomicU64,
}

/// One thread's translation between the ids of its own store and those of the shared store.
#[derive(Clone)]
pub(crate) struct SharedValues {
    pub(crate) store: Arc<SharedStore>,
    /// The local id for each shared payload, or [`ValueId::NONE`]. The other direction is the link of the local node.
    local: Vec<ValueId>,
}

/// The reason why a value cannot be part of a state.
pub(crate) enum Unstorable {
    /// This part is infinite or too large to build.
    Symbolic(ValueId),
    /// A set has these two parts, which TLC cannot compare.
    Incomparable(ValueId, ValueId),
    /// The value is nested more than [`MAX_DEPTH`] levels deep.
    TooDeep,
}

impl SharedStore {
    /// The size in bytes beyond which the store must not grow. It leaves room for the values that are added between two
    /// checks.
    pub(crate) const MAX_BYTES: u64 = PackedHeap::MAX_BYTES / 8 * 7;

    pub(crate) fn new() -> Self {
        Self {
            heap: Mutex::new(PackedHeap::new()),
            bytes: AtomicU64::new(0),
        }
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns the shape and the items of the node `id`.
    pub(super) fn node(&self, id: ValueId) -> (ValueId, Vec<ValueId>) {
        let heap = self.heap.lock();
        (heap.shape(id), heap.items(id).collect())
    }

    /// Passes every node to `write` as its id, its size and its packed words, oldest first, in blocks of whole nodes.
    pub(crate) fn save<E>(&self, mut write: impl FnMut(&[u32]) -> Result<(), E>) -> Result<(), E> {
        const BLOCK_WORDS: usize = 1 << 16;
        let heap = self.heap.lock();

        let mut words = Vec::new();
        for id in heap.ids() {
            let node = heap.words(id);
            words.extend([id.0, node.len() as u32]);
            words.extend_from_slice(node);
            if words.len() >= BLOCK_WORDS {
                write(&words)?;
                words.clear();
            }
        }
        write(&words)
    }

    /// Adds the nodes that [`save`](Self::save) wrote. Returns `None` unless each node gets the id that it had, which
    /// requires that this store holds only a prefix of them.
    pub(crate) fn restore(&self, mut words: &[u32]) -> Option<()> {
        let mut heap = self.heap.lock();
        while let Some(([id, len], rest)) = words.split_first_chunk() {
            let (node, rest) = rest.split_at_checked(*len as usize)?;
            let id = ValueId(*id);
            if id.is_immediate() || id.tag() == PLACE || heap.intern_words(node)? != id {
                return None;
            }
            words = rest;
        }
        self.bytes.store(heap.bytes(), Ordering::Relaxed);
        words.is_empty().then_some(())
    }
}

impl SharedValues {
    pub(crate) fn new(store: Arc<SharedStore>) -> Self {
        Self {
            store,
            local: Vec::new(),
        }
    }

    /// Moves the translation into the buffer of `old`.
    pub(crate) fn recycle(&mut self, mut old: Self) {
        old.local.clone_from(&self.local);
        self.local = old.local;
    }

    /// Returns the shared id of the forced value `value`.
    #[inline(always)]
    pub(crate) fn export(&mut self, store: &mut Store, value: ValueId) -> Result<u32, Unstorable> {
        if value.is_immediate() {
            return Ok(value.0);
        }
        match store.heap.link(value) {
            link if link == ValueId::NONE || value.is_lazy() => self.export_new(store, value),
            link => Ok(link.0),
        }
    }

    #[inline(never)]
    fn export_new(&mut self, store: &mut Store, value: ValueId) -> Result<u32, Unstorable> {
        let Self {
            store: shared,
            local,
        } = self;
        let mut heap = shared.heap.lock();
        let id = export(&mut heap, local, store, value, &mut Vec::new(), 0);
        shared.bytes.store(heap.bytes(), Ordering::Relaxed);
        id.map(|id| id.0)
    }

    /// Forgets the local id `value` of a node that is freed, if its `link` is a shared id.
    pub(super) fn forget(&mut self, value: ValueId, link: ValueId) {
        if let Some(known) = self
            .local
            .get_mut(link.payload() as usize)
            .filter(|known| **known == value)
        {
            *known = ValueId::NONE;
        }
    }

    /// Returns the local id of the value with the shared id `id`.
    #[inline(always)]
    pub(crate) fn import(&mut self, store: &mut Store, id: u32) -> ValueId {
        let id = ValueId(id);
        if id.is_immediate() {
            return id;
        }
        match self.local.get(id.payload() as usize) {
            Some(known) if *known != ValueId::NONE => *known,
            _ => import(&self.store.heap.lock(), &mut self.local, store, id),
        }
    }
}

fn remember(local: &mut Vec<ValueId>, store: &mut Store, shared: ValueId, value: ValueId) {
    let at = shared.payload() as usize;
    if local.len() <= at {
        local.resize(at + 1024, ValueId::NONE);
    }
    local[at] = value;
    store.heap.set_link(value, shared);
}

/// Fails if `value` is a set that TLC cannot sort, as it does when it fingerprints a state.
pub(super) fn check_elements(store: &Store, value: ValueId) -> Result<(), Unstorable> {
    if value.tag() != SET || store.dialect != Dialect::Tlc {
        return Ok(());
    }

    // If any two elements are incomparable, two neighbours are.
    let mut pairs = store.items(value).windows(2);
    let parts = pairs.find_map(|pair| store.incomparable_parts(pair[0], pair[1]));
    parts.map_or(Ok(()), |(one, other)| {
        Err(Unstorable::Incomparable(one, other))
    })
}

fn export(
    heap: &mut PackedHeap,
    local: &mut Vec<ValueId>,
    store: &mut Store,
    value: ValueId,
    scratch: &mut Vec<ValueId>,
    depth: usize,
) -> Result<ValueId, Unstorable> {
    if value.is_immediate() || value == ValueId::SEQUENCE {
        return Ok(value);
    }
    if value.is_lazy() && store.form(value) != Some(Symbolic::Unsplit) {
        return Err(Unstorable::Symbolic(value));
    }
    if store.heap.link(value) != ValueId::NONE {
        return Ok(store.heap.link(value));
    }
    if depth > MAX_DEPTH {
        return Err(Unstorable::TooDeep);
    }
    check_elements(store, value)?;

    let start = scratch.len();
    let mut shape = store.heap.shape(value);
    if value.kind() == Kind::Function {
        shape = export(heap, local, store, shape, scratch, depth + 1)?;
    }
    for at in 0..store.len(value) {
        let item = store.item(value, at);
        let item = if value.tag() == BOXED {
            item
        } else {
            export(heap, local, store, item, scratch, depth + 1)?
        };
        scratch.push(item);
    }
    let shared = heap.intern(value.tag(), shape, &scratch[start..]);
    scratch.truncate(start);
    remember(local, store, shared, value);
    Ok(shared)
}

fn import(heap: &PackedHeap, local: &mut Vec<ValueId>, store: &mut Store, id: ValueId) -> ValueId {
    if id.is_immediate() || id == ValueId::SEQUENCE {
        return id;
    }
    if let Some(known) = local
        .get(id.payload() as usize)
        .filter(|known| **known != ValueId::NONE)
    {
        return *known;
    }
    let shape = if id.tag() == FUNCTION {
        import(heap, local, store, heap.shape(id))
    } else {
        heap.shape(id)
    };
    let item = |item: ValueId| {
        if id.tag() == BOXED {
            item
        } else {
            import(heap, local, store, item)
        }
    };
    let items: Vec<_> = heap.items(id).map(item).collect();
    let value = store.heap.intern(id.tag(), shape, &items);
    remember(local, store, id, value);
    value
}
