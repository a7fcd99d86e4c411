//! Sort prefixes, which let a search pass a branch without reading its separators.
//!
//! A branch stores an integer for each separator inline, like the abbreviated keys of PostgreSQL. Keys such as paths
//! often start alike, so the branch stores the bytes that its separators share once, and abbreviates what follows.

use arrayvec::ArrayVec;

use super::node::MAX_CHILDREN;

/// The number of shared bytes from which a branch skips them. With fewer, the other bytes of an integer decide.
const MIN_SKIPPED: usize = 8;

const MAX_SKIPPED: usize = 64;

/// A summary of a key that never decreases as the key increases. All keys of a type have the same variant.
#[derive(Clone, Copy, Debug)]
pub enum SortPrefix<'k> {
    /// The type has no summary.
    Unknown,
    /// An integer.
    Number(u128),
    /// Bytes, which sort lexicographically.
    Bytes(&'k [u8]),
}

impl SortPrefix<'_> {
    /// Returns an integer that never decreases as the key increases, among the keys that share `skipped` bytes.
    #[inline]
    pub(crate) fn abbreviate(self, skipped: usize) -> u128 {
        match self {
            Self::Unknown => 0,
            Self::Number(number) => number,
            Self::Bytes(bytes) => {
                let rest = bytes.get(skipped..).unwrap_or_default();
                let first = rest.first_chunk().copied().unwrap_or_else(|| {
                    let mut padded = [0; 16];
                    padded[..rest.len()].copy_from_slice(rest);
                    padded
                });
                u128::from_be_bytes(first)
            }
        }
    }
}

/// The sort prefixes of the separators of a branch.
#[derive(Clone, Default)]
pub(super) struct SortPrefixes {
    /// The bytes with which all separators start.
    shared: ArrayVec<u8, MAX_SKIPPED>,
    pub(super) abbreviations: [u128; MAX_CHILDREN - 1],
}

impl SortPrefixes {
    /// Stores the prefixes of `count` separators.
    ///
    /// They ascend, except while patches are applied: a key may be inserted behind a greater one that is removed next.
    /// That removal fills the prefixes again.
    pub(super) fn fill<'k>(&mut self, count: usize, prefix_at: &dyn Fn(usize) -> SortPrefix<'k>) {
        self.shared.clear();
        let ends = count.checked_sub(1).map(|last| [0, last].map(prefix_at));
        if let Some([SortPrefix::Bytes(first), SortPrefix::Bytes(last)]) = ends {
            let pairs = first.iter().zip(last).take(MAX_SKIPPED);
            let length = pairs.take_while(|(left, right)| left == right).count();
            if length >= MIN_SKIPPED {
                self.shared.extend(first[..length].iter().copied());
            }
        }

        for at in 0..count {
            self.abbreviations[at] = prefix_at(at).abbreviate(self.shared.len());
        }
    }

    /// Returns the limits of the abbreviations that tie with `key`, whose own is `whole` if no bytes are skipped. Returns
    /// `Err(true)` instead if the key follows all separators, and `Err(false)` if it precedes them.
    #[inline]
    pub(super) fn ties(&self, key: SortPrefix<'_>, whole: u128) -> Result<(u128, u128), bool> {
        let abbreviation = match key {
            SortPrefix::Unknown => return Ok((0, u128::MAX)),
            SortPrefix::Bytes(bytes) if !self.shared.is_empty() => {
                if !bytes.starts_with(&self.shared) {
                    return Err(*bytes > *self.shared);
                }
                key.abbreviate(self.shared.len())
            }
            SortPrefix::Number(_) | SortPrefix::Bytes(_) => whole,
        };
        Ok((abbreviation, abbreviation))
    }
}
