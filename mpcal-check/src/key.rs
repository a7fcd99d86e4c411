//! What stands for a state.

use xxhash_rust::xxh3::{xxh3_128, xxh3_64};

use crate::system::Row;
#[cfg(any(feature = "runtime", feature = "interpret"))]
use crate::system::{differences, LANES};

/// What stands for a state: the sum of hashes of its components, of 96 bits, so that a step changes it by a sum, too. Keys of
/// values have all 128.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Key(u128);

impl Key {
    /// The key of a state.
    #[must_use]
    pub fn of(state: &Row) -> Self {
        Self((0..).zip(state).fold(0, |sum, (at, value)| sum.wrapping_add(hash(at, *value))))
    }

    /// By how much the key of a state changes where a component does.
    #[must_use]
    pub fn change(component: u32, from: u32, to: u32) -> Self {
        Self(hash(component, to).wrapping_sub(hash(component, from)))
    }

    /// The key after a change.
    #[must_use]
    #[inline]
    pub fn changed(self, by: Self) -> Self {
        Self(self.0.wrapping_add(by.0))
    }

    /// A hash for a table. The lowest bits of the key of a state would not do: they are zero.
    #[inline]
    pub(crate) fn start(self) -> u64 {
        (self.0 >> 64) as u64
    }

    #[inline]
    pub(crate) fn bits(self) -> u128 {
        self.0
    }

    #[cfg(any(feature = "runtime", feature = "interpret"))]
    #[inline]
    pub(crate) fn words(self) -> [u32; 3] {
        [(self.0 >> 96) as u32, (self.0 >> 64) as u32, (self.0 >> 32) as u32]
    }

    #[cfg(any(feature = "runtime", feature = "interpret"))]
    #[inline]
    pub(crate) fn from_words(words: [u32; 3]) -> Self {
        Self(words.iter().fold(0, |all, word| (all << 32) | u128::from(*word)) << 32)
    }
}

/// A state with the hash of each component. The next state differs in few of them.
#[cfg(any(feature = "runtime", feature = "interpret"))]
#[derive(Default)]
pub(crate) struct Hashed {
    row: Vec<u32>,
    hashes: Vec<u128>,
    key: Key,
}

#[cfg(any(feature = "runtime", feature = "interpret"))]
impl Hashed {
    /// Becomes another state. Gives its key, and the [`bit`] of each component that has changed.
    pub(crate) fn set(&mut self, state: &Row) -> (Key, u32) {
        if self.row.len() != state.len() {
            let hashes = (0..).zip(state).map(|(at, value)| hash(at, *value)).collect();
            *self = Self { row: state.to_vec(), hashes, key: Key::of(state) };
        }
        let mut changed = 0;
        for (n, (old, new)) in self.row.chunks_mut(LANES).zip(state.chunks(LANES)).enumerate() {
            for lane in differences(old, new) {
                let at = n * LANES + lane;
                let before = std::mem::replace(&mut self.hashes[at], hash(at as u32, new[lane]));
                self.key = self.key.changed(Key(self.hashes[at].wrapping_sub(before)));
                old[lane] = new[lane];
                changed |= bit(at);
            }
        }
        (self.key, changed)
    }
}

/// A random number for each component.
#[cfg(any(feature = "runtime", feature = "interpret"))]
pub(crate) fn factor(component: u16) -> u128 {
    xxh3_128(&component.to_le_bytes())
}

/// Stands for a number in a set of one word, which may then seem to hold others, too.
#[cfg(any(feature = "runtime", feature = "interpret"))]
#[inline]
pub(crate) fn bit(number: usize) -> u32 {
    1 << (number % 32)
}

#[cfg(feature = "interpret")]
impl Key {
    /// What stands for some numbers.
    pub(crate) fn of_numbers(numbers: &[u32]) -> Self {
        Self(xxh3_128(bytemuck::cast_slice(numbers)))
    }

    /// What stands for anything that can be hashed.
    pub(crate) fn of_value(value: &impl std::hash::Hash) -> Self {
        let mut bytes = Bytes::default();
        value.hash(&mut bytes);
        bytes.key(0)
    }
}

/// What is hashed: at once it takes a fraction of the time.
#[cfg(feature = "interpret")]
#[derive(Default)]
pub(crate) struct Bytes(pub(crate) Vec<u8>);

#[cfg(feature = "interpret")]
impl Bytes {
    /// What stands for those from one place on.
    pub(crate) fn key(&self, from: usize) -> Key {
        Key(xxh3_128(&self.0[from..]))
    }
}

#[cfg(feature = "interpret")]
impl std::hash::Hasher for Bytes {
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn finish(&self) -> u64 {
        xxh3_64(&self.0)
    }
}

/// What tells damaged bytes from those that were written.
pub(crate) fn checksum(bytes: &[u8]) -> u64 {
    xxh3_64(bytes)
}

#[inline]
fn hash(component: u32, value: u32) -> u128 {
    xxh3_128(&((u64::from(component) << 32) | u64::from(value)).to_le_bytes()) >> 32 << 32
}
