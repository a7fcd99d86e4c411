//! Sort prefixes, which let a search pass a branch without reading its separators.
//!
//! A branch stores an integer for each separator inline, like the abbreviated keys of PostgreSQL. Keys such as paths
//! often start alike, so the branch stores the bytes that its separators share once, and abbreviates what follows.

use std::ops::Range;

use arrayvec::ArrayVec;

use super::node::MAX_CHILDREN;

/// The number of shared bytes from which a branch skips them. With fewer, the other bytes of an integer decide.
const MIN_SKIPPED: usize = 4;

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
    /// The rank of an index entry, and the bytes that break a tie.
    Ranked(u64, &'k [u8]),
}

impl<'k> SortPrefix<'k> {
    #[inline]
    pub(super) fn bytes(self) -> &'k [u8] {
        match self {
            Self::Unknown | Self::Number(_) => &[],
            Self::Bytes(bytes) | Self::Ranked(_, bytes) => bytes,
        }
    }

    /// Returns a cheap hash. Keys that start alike are common, so it covers the end of the bytes.
    #[inline]
    pub(super) fn tag(self) -> u64 {
        match (self, self.bytes().last_chunk()) {
            (Self::Number(number), _) => (number ^ number >> 64) as u64,
            (_, Some(last)) => u64::from_le_bytes(*last),
            (_, None) => self.touch().into(),
        }
    }

    /// Returns a byte whose computation loads the summary into the processor's cache.
    #[inline]
    pub(crate) fn touch(self) -> u8 {
        match (self, self.bytes()) {
            (Self::Number(number), _) => (number ^ number >> 64) as u8,
            (_, [first, .., last]) => first ^ last,
            (_, [] | [_]) => 0,
        }
    }

    /// Returns an integer that never decreases as the key increases, among the keys that share `skipped` bytes.
    #[inline]
    pub(crate) fn abbreviate(self, skipped: usize) -> u128 {
        match self {
            Self::Unknown => 0,
            Self::Number(number) => number,
            Self::Bytes(bytes) => first_bytes(bytes, skipped),
            Self::Ranked(rank, bytes) => u128::from(rank) << 64 | first_bytes(bytes, skipped) >> 64,
        }
    }
}

/// Returns the 16 bytes after the `skipped` ones as a big-endian integer, padded with zeros.
#[inline]
fn first_bytes(bytes: &[u8], skipped: usize) -> u128 {
    let rest = bytes.get(skipped..).unwrap_or_default();
    if let Some(first) = rest.first_chunk() {
        return u128::from_be_bytes(*first);
    }

    // Copying to a padded array would stall the load that follows, so a short text is read as two overlapping words.
    let padding = 8 * (16 - rest.len());
    if let (Some(first), Some(last)) = (rest.first_chunk(), rest.last_chunk()) {
        let [first, last] = [first, last].map(|word| u128::from(u64::from_be_bytes(*word)));
        return first << 64 | last << padding;
    }
    let packed = rest.iter().fold(0, |all, next| all << 8 | u64::from(*next));
    u128::from(packed).unbounded_shl(padding as u32)
}

/// Returns the start of `left` with which `right` starts too, up to [`MAX_SKIPPED`] bytes.
fn common_start<'k>(left: &'k [u8], right: &[u8]) -> &'k [u8] {
    let pairs = left.iter().zip(right).take(MAX_SKIPPED);
    &left[..pairs.take_while(|(left, right)| left == right).count()]
}

/// The sort prefixes of the separators of a branch.
#[derive(Clone, Default)]
pub(super) struct SortPrefixes {
    /// The bytes with which all separators start.
    shared: ArrayVec<u8, MAX_SKIPPED>,
    pub(super) abbreviations: [u128; MAX_CHILDREN - 1],
}

impl SortPrefixes {
    /// Updates the prefixes after the separators in `old` were replaced by those in `new`, which leaves `count`.
    ///
    /// Reading a long key is a cache miss, so the other separators are read only if the shared bytes must change.
    pub(super) fn splice<'k>(
        &mut self,
        old: Range<usize>,
        mut new: Range<usize>,
        count: usize,
        prefix_at: &dyn Fn(usize) -> SortPrefix<'k>,
    ) {
        let starts_alike = |at| prefix_at(at).bytes().starts_with(&self.shared);
        if new.len() < count && new.clone().all(starts_alike) {
            let later = old.end..old.end + count - new.end;
            self.abbreviations.copy_within(later, new.end);
        } else {
            self.find_shared(count, prefix_at);
            new = 0..count;
        }

        for at in new {
            self.abbreviations[at] = prefix_at(at).abbreviate(self.shared.len());
        }
    }

    fn find_shared<'k>(&mut self, count: usize, prefix_at: &dyn Fn(usize) -> SortPrefix<'k>) {
        // The first and the last separator do not bound the others: bytes ascend only within a rank, and while patches
        // are applied, a key may be inserted behind a greater one that is removed next.
        let all = (0..count).map(|at| prefix_at(at).bytes());
        let shared = all.reduce(common_start).unwrap_or_default();

        self.shared.clear();
        if shared.len() >= MIN_SKIPPED {
            self.shared.extend(shared.iter().take(MAX_SKIPPED).copied());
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
            SortPrefix::Ranked(_, bytes) if bytes.starts_with(&self.shared) => {
                key.abbreviate(self.shared.len())
            }
            // The key precedes or follows all separators of its rank.
            SortPrefix::Ranked(rank, bytes) => {
                let end = if *bytes > *self.shared { u64::MAX } else { 0 };
                u128::from(rank) << 64 | u128::from(end)
            }
            SortPrefix::Number(_) | SortPrefix::Bytes(_) => whole,
        };
        Ok((abbreviation, abbreviation))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_text_is_padded_with_zeros() {
        let text: Vec<u8> = (0xe0..=0xf3).collect();
        for len in 0..=text.len() {
            for skipped in 0..=len + 1 {
                let mut padded: Vec<u8> = text[..len].iter().copied().skip(skipped).collect();
                padded.resize(16, 0);
                let expected = u128::from_be_bytes(padded.try_into().unwrap());
                assert_eq!(first_bytes(&text[..len], skipped), expected);
            }
        }
    }
}
