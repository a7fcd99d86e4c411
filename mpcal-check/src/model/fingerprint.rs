//! Fingerprints: hashes that identify states and values, so that a search need not store the states themselves.
//!
//! State fingerprints use additive Zobrist hashing, so a step updates them in time proportional to the number of
//! components that it changes.

use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use crate::model::system::StateVector;
#[cfg(any(feature = "runtime", feature = "interpret"))]
use crate::model::system::each_difference;

/// A hash that identifies a state. The checker treats states with equal fingerprints as the same state.
///
/// A state's fingerprint is the sum of one 96-bit hash per component, so it can be updated incrementally when a
/// component changes. Fingerprints of values use all 128 bits.
///
/// # Examples
///
/// ```
/// use mpcal_check::Fingerprint;
///
/// // Component 1 changes from 7 to 8.
/// let updated = Fingerprint::of(&[3, 7]).changed(Fingerprint::change(1, 7, 8));
/// assert_eq!(updated, Fingerprint::of(&[3, 8]));
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Fingerprint(u128);

impl Fingerprint {
    /// Computes the fingerprint of `state`.
    #[must_use]
    pub fn of(state: &StateVector) -> Self {
        Self(
            (0..)
                .zip(state)
                .fold(0, |sum, (at, value)| sum.wrapping_add(hash(at, *value))),
        )
    }

    /// Returns the amount that is added to a state's fingerprint when `component` changes from the value `from` to the
    /// value `to`.
    #[must_use]
    pub fn change(component: u32, from: u32, to: u32) -> Self {
        Self(hash(component, to).wrapping_sub(hash(component, from)))
    }

    /// Computes how a step changes the fingerprint of `state`, without hashing the whole successor. Adding the result
    /// to the fingerprint of `state` gives the successor's fingerprint.
    ///
    /// Each element of `changes` is an index into `state` and the new value id at that index.
    pub(crate) fn of_changes(state: &StateVector, changes: &[[u32; 2]]) -> Self {
        changes
            .iter()
            .map(|[at, to]| Self::change(*at, state[*at as usize], *to))
            .fold(Self::default(), Self::changed)
    }

    /// Returns the fingerprint that a state has after a change, without hashing the state again. `self` is the
    /// fingerprint before the change, and `delta` is a result of [`change`](Self::change).
    #[must_use]
    #[inline]
    pub fn changed(self, delta: Self) -> Self {
        Self(self.0.wrapping_add(delta.0))
    }

    /// Returns the difference `other - self`, so that adding it to this fingerprint gives `other`. Only the high 96
    /// bits take part, because state fingerprints do not use the low 32.
    pub(crate) fn distance_to(self, other: Self) -> Self {
        Self((other.0 >> 32).wrapping_sub(self.0 >> 32) << 32)
    }

    /// Returns `true` if both fingerprints denote the same state. Only the high 96 bits take part.
    pub(crate) fn is_same_state(self, other: Self) -> bool {
        self.0 >> 32 == other.0 >> 32
    }

    /// Returns the high 64 bits of the fingerprint, for use as a hash code. The low bits would make a poor hash code,
    /// because the lowest 32 are zero in every state's fingerprint.
    #[inline]
    pub(crate) fn high_bits(self) -> u64 {
        (self.0 >> 64) as u64
    }

    #[inline]
    pub(crate) fn bits(self) -> u128 {
        self.0
    }

    /// Packs this fingerprint and `number` into one `u128`, with `number` in the low 32 bits.
    ///
    /// The fingerprint must leave those bits zero. That is true of a state's fingerprint, and of the difference between
    /// two such fingerprints.
    #[inline]
    pub(crate) fn pack(self, number: u32) -> u128 {
        self.0 | u128::from(number)
    }

    #[inline]
    pub(crate) fn unpack(packed: u128) -> (Self, u32) {
        (Self(packed >> 32 << 32), packed as u32)
    }
}

/// Computes the fingerprints of a batch of states, and stores them in `keys`. `rows` holds the state vectors end to
/// end, each `width` elements long.
///
/// Neighbouring states differ in few elements, and only those are hashed again. For each state, `changed` receives a
/// mask with the [`bit`] of every element that differs from the preceding state. The mask of the first state has all
/// bits set.
#[cfg(any(feature = "runtime", feature = "interpret"))]
pub(crate) fn fingerprints_of(
    rows: &[u32],
    width: usize,
    keys: &mut Vec<Fingerprint>,
    changed: &mut Vec<u32>,
) {
    keys.clear();
    changed.clear();
    let Some((first, others)) = rows.split_at_checked(width) else {
        return;
    };
    keys.resize(rows.len() / width, Fingerprint::default());
    changed.resize(keys.len(), 0);
    let mut hashes: Vec<_> = (0..)
        .zip(first)
        .map(|(at, value)| hash(at, *value))
        .collect();
    (keys[0], changed[0]) = (Fingerprint::of(first), u32::MAX);

    // `others` is `rows` shifted by one state, so this compares each state with its predecessor. `keys` first collects
    // the differences, and their prefix sums are the fingerprints.
    each_difference(rows, others, |at| {
        let state = 1 + at / width;
        let component = at % width;
        let after = hash(component as u32, others[at]);
        let before = std::mem::replace(&mut hashes[component], after);
        keys[state] = keys[state].changed(Fingerprint(after.wrapping_sub(before)));
        changed[state] |= bit(component);
    });
    for at in 1..keys.len() {
        keys[at] = keys[at - 1].changed(keys[at]);
    }
}

/// Returns the multiplier for the state-vector element with index `component` when the key of a cache entry is hashed.
/// The hash is a sum of ids times multipliers (universal hashing). The multiplier is pseudo-random, but the same in
/// every run.
#[cfg(any(feature = "runtime", feature = "interpret"))]
pub(crate) fn factor(component: u16) -> u128 {
    xxh3_128(&component.to_le_bytes())
}

/// Returns the bit that represents `number` in a 32-bit mask. Numbers that are equal modulo 32 share a bit, so the mask
/// is a Bloom filter with one hash function: it can have false positives.
#[cfg(any(feature = "runtime", feature = "interpret"))]
#[inline]
pub(crate) fn bit(number: usize) -> u32 {
    1 << (number % 32)
}

#[cfg(feature = "interpret")]
impl Fingerprint {
    /// Returns the fingerprint of a state with this well-mixed hash.
    #[inline]
    pub(crate) fn of_digest(digest: u128) -> Self {
        Self(digest >> 32 << 32)
    }

    /// Returns the amount that one component adds to the fingerprint of a state.
    #[inline]
    pub(crate) fn of_component(component: u32, value: u32) -> Self {
        Self(hash(component, value))
    }

    /// Computes the fingerprint of any hashable value.
    pub(crate) fn of_value(value: &impl std::hash::Hash) -> Self {
        let mut bytes = HashBuffer::default();
        value.hash(&mut bytes);
        bytes.key(0)
    }
}

/// A hasher that collects its input in a buffer. Hashing the buffer in one call is several times faster than hashing it
/// piece by piece.
#[cfg(feature = "interpret")]
#[derive(Default)]
pub(crate) struct HashBuffer(pub(crate) Vec<u8>);

#[cfg(feature = "interpret")]
impl HashBuffer {
    /// Computes a fingerprint of the end of this buffer, from the byte offset `from` onwards.
    pub(crate) fn key(&self, from: usize) -> Fingerprint {
        Fingerprint(xxh3_128(&self.0[from..]))
    }
}

#[cfg(feature = "interpret")]
impl std::hash::Hasher for HashBuffer {
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn finish(&self) -> u64 {
        xxh3_64(&self.0)
    }
}

/// Computes a checksum that detects corrupt bytes.
pub(crate) fn checksum(bytes: &[u8]) -> u64 {
    xxh3_64(bytes)
}

/// Returns the contribution of one state-vector element to the state's fingerprint. It is a 96-bit hash of the
/// element's index and value, placed in the high bits of the result.
#[inline]
fn hash(component: u32, value: u32) -> u128 {
    // Addition is commutative, so the index must be hashed with the value. Otherwise two states in which components
    // have swapped their values would collide.
    xxh3_128(&((u64::from(component) << 32) | u64::from(value)).to_le_bytes()) >> 32 << 32
}
