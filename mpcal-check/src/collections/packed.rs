//! Bit-packed arrays of numbers with constant-time access (frame-of-reference encoding).
//!
//! A *column* is a header with its length, its least number and a width in bits, followed by the difference of each
//! number from the least one. Columns are laid end to end in a byte string.

const HEADER_BYTES: usize = 12;
/// The bytes after the data, which let every number be read with one 64-bit load.
const PADDING_BYTES: usize = 8;

/// The position and the header of a column in a byte string.
#[derive(Clone, Copy)]
pub(crate) struct Column {
    data: usize,
    len: u32,
    base: u32,
    bits: u32,
}

impl Column {
    /// Appends a column with `numbers` to `out`.
    pub(crate) fn write(numbers: impl Iterator<Item = u32> + Clone, out: &mut Vec<u8>) {
        let (len, base, max) = numbers
            .clone()
            .fold((0, u32::MAX, 0), |(len, min, max), n| {
                (len + 1, n.min(min), n.max(max))
            });
        let bits = u32::BITS - max.saturating_sub(base).leading_zeros();
        [len, base, bits]
            .iter()
            .for_each(|field| out.extend_from_slice(&field.to_le_bytes()));
        let end = Self {
            data: out.len(),
            len,
            base,
            bits,
        }
        .end();
        let mut buffer = 0_u64;
        let mut filled = 0;
        for number in numbers {
            buffer |= u64::from(number - base) << filled;
            filled += bits;
            if filled >= u32::BITS {
                out.extend_from_slice(&(buffer as u32).to_le_bytes());
                (buffer, filled) = (buffer >> u32::BITS, filled - u32::BITS);
            }
        }
        out.extend_from_slice(&buffer.to_le_bytes());
        out.resize(end, 0);
    }

    /// Reads the header of the column at the offset `start`. Returns `None` if `bytes` has no whole column there.
    #[inline(always)]
    pub(crate) fn at(bytes: &[u8], start: usize) -> Option<Self> {
        let header = bytes.get(start..)?.first_chunk::<HEADER_BYTES>()?;
        let field = |at: usize| {
            u32::from_le_bytes([header[at], header[at + 1], header[at + 2], header[at + 3]])
        };
        let column = Self {
            data: start + HEADER_BYTES,
            len: field(0),
            base: field(4),
            bits: field(8),
        };
        (column.bits <= u32::BITS && column.end() <= bytes.len()).then_some(column)
    }

    /// Returns the offset of the first byte after the column.
    #[inline(always)]
    pub(crate) fn end(self) -> usize {
        self.data + (self.len as usize * self.bits as usize).div_ceil(8) + PADDING_BYTES
    }

    pub(crate) fn len(self) -> u32 {
        self.len
    }

    #[inline(always)]
    pub(crate) fn get(self, bytes: &[u8], index: u32) -> u32 {
        let bit = index as usize * self.bits as usize;
        let word = bytes[self.data + bit / 8..]
            .first_chunk()
            .expect("a column is padded");
        self.base
            .wrapping_add((u64::from_le_bytes(*word) >> (bit % 8) & ((1 << self.bits) - 1)) as u32)
    }

    /// Returns the range with this `index`, in a column that holds the ends of consecutive ranges.
    #[inline(always)]
    pub(crate) fn range(self, bytes: &[u8], index: u32) -> std::ops::Range<u32> {
        (if index == 0 {
            0
        } else {
            self.get(bytes, index - 1)
        })..self.get(bytes, index)
    }

    pub(crate) fn iter(self, bytes: &[u8]) -> impl Iterator<Item = u32> + '_ {
        (0..self.len).map(move |index| self.get(bytes, index))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_of_every_width_keep_their_numbers() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut bytes = Vec::new();
        let mut start = 0;
        for (bits, len) in (0..=32).flat_map(|bits| [0, 1, 8, 33].map(|len| (bits, len))) {
            let spread = ((1_u64 << bits) - 1) as u32;
            let numbers: Vec<_> = (0..len).map(|_| u32::MAX - random.u32(..=spread)).collect();
            Column::write(numbers.iter().copied(), &mut bytes);
            let column = Column::at(&bytes, start).unwrap();
            assert_eq!(column.iter(&bytes).collect::<Vec<_>>(), numbers);
            assert!(Column::at(&bytes[..bytes.len() - 1], start).is_none());
            start = column.end();
        }
    }
}
