//! Random choices that can be recorded and replayed.

/// The source of a generator's random choices: a seeded generator, or a replay of recorded numbers.
///
/// Recording and replaying lets the fuzzer shrink an input by generating it again from fewer or smaller numbers.
#[derive(Clone, Debug)]
pub struct RandomSource {
    rng: fastrand::Rng,
    /// The numbers left to replay, in reverse order. Zeros follow them. `None` if the numbers are random.
    given: Option<Vec<usize>>,
    /// The numbers drawn so far, or `None` if they are not recorded.
    taken: Option<Vec<usize>>,
}

impl RandomSource {
    /// Creates a source of pseudo-random numbers from `seed`.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            rng: fastrand::Rng::with_seed(seed),
            given: None,
            taken: None,
        }
    }

    /// Creates a source like [`new`](Self::new) that also records the numbers it draws.
    #[must_use]
    pub fn recording(seed: u64) -> Self {
        Self {
            taken: Some(Vec::new()),
            ..Self::new(seed)
        }
    }

    /// Creates a recording source that replays `numbers` and then returns zeros.
    #[must_use]
    pub fn replaying(numbers: &[usize]) -> Self {
        Self {
            given: Some(numbers.iter().rev().copied().collect()),
            ..Self::recording(0)
        }
    }

    /// Returns the numbers drawn so far. The list is empty unless the source records them.
    #[must_use]
    pub fn into_recorded(self) -> Vec<usize> {
        self.taken.unwrap_or_default()
    }

    /// Draws a number in `0..limit`.
    pub fn below(&mut self, limit: usize) -> usize {
        let number = match &mut self.given {
            Some(given) => given.pop().unwrap_or(0).min(limit - 1),
            // Draw a `u64`, so that a seed gives the same numbers on 32-bit and 64-bit targets.
            None => self.rng.u64(..limit as u64) as usize,
        };
        self.taken.iter_mut().for_each(|taken| taken.push(number));
        number
    }

    /// Returns `true` with a probability of `percent` in 100. A replayed zero gives `true`, unless `percent` is 0.
    pub fn chance(&mut self, percent: usize) -> bool {
        percent > 0 && self.below(100) < percent
    }

    /// Picks a random item of `list`.
    pub fn one_of<'t>(&mut self, list: &[&'t str]) -> &'t str {
        list[self.below(list.len())]
    }
}
