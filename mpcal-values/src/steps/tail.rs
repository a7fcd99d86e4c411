//! The *tail* of a step log: a fixed region that holds the frames which the compressed stream does not have yet.
//!
//! A writer maps the region into memory, so that a step survives the death of its process without a system call. The
//! region follows [`HEAD`] as a skippable LZ4 frame, and a log need not have one. It consists of [`PREFIX`], two
//! little-endian words, and the frames. The word at [`START_AT`] is the length of the decompressed stream before those
//! frames, and the word at [`STATE_AT`] is [`Tail::state`].

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::HEAD;

/// The position in the file of the tail's offset in the decompressed stream.
pub const START_AT: usize = HEAD.len() + PREFIX.len();
/// The position in the file of the word that holds the length and the checksum of the frames.
pub const STATE_AT: usize = START_AT + 8;
/// The position in the file of the frames.
pub const FRAMES_AT: usize = STATE_AT + 8;
/// The position in the file at which the region ends and the compressed stream begins.
pub const END: usize = 64 << 10;

/// The first bytes of the region: the magic number and the length of a skippable frame, and padding that aligns the words.
pub const PREFIX: [u8; 10] = {
    let length = ((END - HEAD.len() - 8) as u32).to_le_bytes();
    [
        0x50, 0x2a, 0x4d, 0x18, length[0], length[1], length[2], length[3], 0, 0,
    ]
};

/// The position, length and checksum of the frames in a tail.
#[derive(Clone, Copy, Debug)]
pub struct Tail {
    start: u64,
    length: u32,
    checksum: u64,
}

impl Tail {
    /// Returns an empty tail that follows `start` bytes of the decompressed stream.
    #[must_use]
    pub fn new(start: u64) -> Self {
        Self {
            start,
            length: 0,
            checksum: start,
        }
    }

    /// Accounts for one more frame, given with its length prefix.
    #[inline]
    pub fn add(&mut self, frame: &[u8]) {
        self.length = self.length.wrapping_add(frame.len() as u32);
        self.checksum = xxh3_64_with_seed(frame, self.checksum);
    }

    /// Returns the length of the decompressed stream before the tail.
    #[must_use]
    pub fn start(&self) -> u64 {
        self.start
    }

    /// Returns the length of the frames.
    #[inline]
    #[must_use]
    pub fn length(&self) -> usize {
        self.length as usize
    }

    /// Returns the length of the frames in the low half of a word, and their checksum in the high half.
    #[inline]
    #[must_use]
    pub fn state(&self) -> u64 {
        self.checksum << 32 | u64::from(self.length)
    }
}

/// Returns the frames in a tail that follow the first `position` bytes of the decompressed stream. `region` is the start
/// of the file, up to [`END`].
///
/// Returns `None` if the tail is truncated, torn, or does not continue that stream, as after a machine failure.
#[must_use]
pub fn frames_after(region: &[u8], position: u64) -> Option<&[u8]> {
    let word = |at: usize| Some(u64::from_le_bytes(*region.get(at..)?.first_chunk()?));
    let mut tail = Tail::new(word(START_AT)?);
    let state = word(STATE_AT)?;
    let frames = region.get(FRAMES_AT..)?.get(..state as u32 as usize)?;
    let mut rest = frames;
    while let Some(length) = rest.first_chunk() {
        let (frame, after) =
            rest.split_at_checked((u32::from_le_bytes(*length) as usize).checked_add(4)?)?;
        tail.add(frame);
        rest = after;
    }
    frames
        .get(usize::try_from(position.checked_sub(tail.start)?).ok()?..)
        .filter(|_| tail.state() == state)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_intact_tail_that_continues_the_stream_is_read() {
        let frames = [[1, 0, 0, 0, 7], [1, 0, 0, 0, 8]];
        let mut tail = Tail::new(100);
        frames.iter().for_each(|frame| tail.add(frame));
        let words = [tail.start(), tail.state()].map(u64::to_le_bytes).concat();
        let region = [HEAD, &PREFIX, &words, frames.as_flattened(), &[9; 20]].concat();
        assert_eq!(frames_after(&region, 100), Some(frames.as_flattened()));
        assert_eq!(frames_after(&region, 105), Some(&frames[1][..]));
        assert_eq!(
            (frames_after(&region, 99), frames_after(&region, 111)),
            (None, None)
        );
        for at in START_AT..FRAMES_AT + 10 {
            let mut torn = region.clone();
            torn[at] ^= 4;
            assert_eq!(frames_after(&torn, 100), None, "byte {at} is changed");
            assert_eq!(
                frames_after(&region[..at], 100),
                None,
                "the file ends at {at}"
            );
        }
    }
}
