//! Interning of opaque values during deserialization.
//!
//! Clones of an opaque value share their memory, but each clone is encoded separately. Interning restores the sharing,
//! so that a state which is read from a log or a peer is no larger than the original.

use std::any::{Any, TypeId};
use std::cell::RefCell;
use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, Hasher, RandomState};
use std::sync::{Arc, LazyLock, Weak};

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::Opaque;

type ErasedContent = dyn Any + Send + Sync;

/// The contents of the deserialized values. A collision of their hashes only prevents sharing.
#[derive(Default)]
struct Table {
    /// The contents in the order of their allocation, in which they are cheap to visit. The references are weak, because
    /// replaying a log also deserializes values that later changes remove.
    contents: Vec<Weak<ErasedContent>>,
    /// The position in `contents` for each hash. Narrow entries save cache misses and page faults.
    positions: HashMap<u32, u32, BuildHasherDefault<Prehashed>>,
}

impl Table {
    /// Forgets the contents that have been dropped, if they are at least a quarter of all.
    fn sweep(&mut self) {
        let alive = self.contents.iter().filter(|it| it.strong_count() > 0);
        if 4 * alive.count() > 3 * self.contents.len() {
            return;
        }

        let mut kept = Vec::with_capacity(self.contents.len());
        let mut moves = Vec::with_capacity(self.contents.len());
        for content in self.contents.drain(..) {
            let is_alive = content.strong_count() > 0;
            moves.push(is_alive.then_some(kept.len() as u32));
            kept.extend(is_alive.then_some(content));
        }

        self.contents = kept;
        self.positions
            .retain(|_, at| moves[*at as usize].map(|moved| *at = moved).is_some());
    }
}

/// The seed of the hashes. It is random, so that a client cannot make its values collide.
static SEED: LazyLock<u64> = LazyLock::new(|| RandomState::new().hash_one(0));

/// A hasher for keys that are hashes already.
#[derive(Default)]
struct Prehashed(u64);

impl Hasher for Prehashed {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        self.0 = xxh3_64_with_seed(bytes, self.0);
    }

    fn write_u32(&mut self, hash: u32) {
        // The table reads both the lowest and the highest bits.
        self.0 = u64::from(hash) << 32 | u64::from(hash);
    }

    fn write_u64(&mut self, hash: u64) {
        self.0 ^= hash;
    }
}

thread_local! {
    static TABLE: RefCell<Option<Table>> = const { RefCell::new(None) };
}

/// A table that lasts for several deserializations. During one, it holds the table of the enclosing scope.
pub struct Interner(Option<Table>);

/// A guard that exchanges an interner's table with that of the enclosing scope again, even after a panic.
struct Scope<'i>(&'i mut Interner);

impl Default for Interner {
    fn default() -> Self {
        Self(Some(Table::default()))
    }
}

impl Interner {
    /// Runs `deserialize`. The opaque values that it deserializes on this thread share their memory with equal ones from
    /// this and earlier calls.
    pub fn scope<R>(&mut self, deserialize: impl FnOnce() -> R) -> R {
        self.exchange();
        let _scope = Scope(self);
        deserialize()
    }

    fn exchange(&mut self) {
        self.0 = TABLE.replace(self.0.take());
    }
}

impl Drop for Scope<'_> {
    fn drop(&mut self) {
        self.0.exchange();
    }
}

/// Runs `deserialize`. Equal opaque values that it deserializes on this thread share their memory.
pub fn with_interning<R>(deserialize: impl FnOnce() -> R) -> R {
    Interner::default().scope(deserialize)
}

/// Returns an equal value from the current scope of [`with_interning`], or else `value`.
pub(super) fn intern<T: Send + Sync + 'static, S: 'static>(value: Opaque<T, S>) -> Opaque<T, S> {
    let Some((hash, content)) = look_up(TypeId::of::<S>(), value.key()) else {
        return value;
    };

    let earlier = content.and_then(|content| content.downcast().ok());
    let earlier = earlier.map(|content| Opaque {
        head: value.head,
        content,
        set: value.set,
    });
    if let Some(earlier) = earlier.filter(|earlier| *earlier == value) {
        return earlier;
    }

    let content = Arc::downgrade(&value.content);
    remember(hash, content);
    value
}

/// Returns the hash of the value of `set` that has `key`, with the contents that the table has under that hash. Returns
/// `None` outside [`with_interning`].
fn look_up(set: TypeId, key: (bool, &[u8])) -> Option<(u32, Option<Arc<ErasedContent>>)> {
    TABLE.with_borrow(|table| {
        let table = table.as_ref()?;
        let (is_value, bytes) = key;
        let seed = *SEED ^ table.positions.hasher().hash_one(set) ^ u64::from(is_value);
        let hash = xxh3_64_with_seed(bytes, seed) as u32;
        let position = table.positions.get(&hash);
        Some((
            hash,
            position.and_then(|at| table.contents[*at as usize].upgrade()),
        ))
    })
}

fn remember(hash: u32, content: Weak<ErasedContent>) {
    TABLE.with_borrow_mut(|table| {
        let Some(table) = table else { return };

        // A sweep frees a quarter of the vector, or else the vector doubles, which amortizes the cost.
        if table.contents.len() == table.contents.capacity() {
            table.sweep();
        }
        if let Ok(position) = u32::try_from(table.contents.len()) {
            table.positions.insert(hash, position);
            table.contents.push(content);
        }
    });
}
