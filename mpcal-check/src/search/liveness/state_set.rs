//! Sets of state indices, as sparse bitmaps. A set takes 8 bytes for each non-empty block of 32 states.

/// An index into a dense bitmap, and the 32 bits at that index, of which at least one is set.
pub(crate) type Word = [u32; 2];

/// A sorted set of states.
#[derive(Clone, Default)]
pub(crate) struct StateSet {
    /// The words of the bitmap that are not zero, in increasing order.
    pub(crate) words: Vec<Word>,
}

impl StateSet {
    /// Adds a state, which must not be less than any state in the set.
    #[inline]
    pub(crate) fn push(&mut self, state: u32) {
        match self.words.last_mut() {
            Some([index, bits]) if *index == state / 32 => *bits |= 1 << (state % 32),
            _ => self.words.push([state / 32, 1 << (state % 32)]),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    pub(crate) fn contains(&self, state: u32) -> bool {
        let found = self
            .words
            .binary_search_by_key(&(state / 32), |[index, _]| *index);
        found.is_ok_and(|at| self.words[at][1] >> (state % 32) & 1 == 1)
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = u32> + '_ {
        self.words.iter().flat_map(|word| WordStates(*word))
    }
}

impl FromIterator<u32> for StateSet {
    /// Collects states that come in increasing order.
    fn from_iter<I: IntoIterator<Item = u32>>(states: I) -> Self {
        let mut set = Self::default();
        states.into_iter().for_each(|state| set.push(state));
        set
    }
}

/// The states of one word.
struct WordStates(Word);

impl WordStates {
    #[inline(always)]
    fn remove(&mut self, bit: u32) -> u32 {
        self.0[1] ^= 1 << bit;
        self.0[0] * 32 + bit
    }
}

impl Iterator for WordStates {
    type Item = u32;

    #[inline(always)]
    fn next(&mut self) -> Option<u32> {
        (self.0[1] != 0).then(|| self.remove(self.0[1].trailing_zeros()))
    }
}

impl DoubleEndedIterator for WordStates {
    #[inline(always)]
    fn next_back(&mut self) -> Option<u32> {
        (self.0[1] != 0).then(|| self.remove(self.0[1].ilog2()))
    }
}

/// A collector of states in any order. It switches from a list to a dense bitmap once that is smaller.
pub(crate) struct StateSetBuilder {
    word_count: usize,
    list: Vec<u32>,
    bitmap: Vec<u32>,
}

impl StateSetBuilder {
    /// Creates a builder for states below `state_count`.
    pub(crate) fn new(state_count: u32) -> Self {
        Self {
            word_count: state_count.div_ceil(32) as usize,
            list: Vec::new(),
            bitmap: Vec::new(),
        }
    }

    #[inline]
    pub(crate) fn insert(&mut self, state: u32) {
        if let Some(bits) = self.bitmap.get_mut(state as usize / 32) {
            *bits |= 1 << (state % 32);
            return;
        }
        self.list.push(state);
        if self.list.len() > self.word_count {
            self.bitmap = vec![0; self.word_count];
            for state in std::mem::take(&mut self.list) {
                self.bitmap[state as usize / 32] |= 1 << (state % 32);
            }
        }
    }

    pub(crate) fn finish(mut self) -> StateSet {
        if self.bitmap.is_empty() {
            self.list.sort_unstable();
            return self.list.into_iter().collect();
        }
        let words = (0..).zip(self.bitmap).filter(|(_, bits)| *bits != 0);
        StateSet {
            words: words.map(Word::from).collect(),
        }
    }
}
