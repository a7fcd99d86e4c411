//! The two sizes of the test suite: a sample that fits CI, and the full size of `cargo xtask nightly`.
//!
//! `build.rs` sets `cfg(nightly)` if the environment variable `MPCAL_NIGHTLY` is set. Samples are deterministic, so a
//! failure in CI can be reproduced.

/// Returns `true` if the suite runs at full size.
#[must_use]
pub const fn is_nightly() -> bool {
    cfg!(nightly)
}

/// Returns `nightly` if the suite runs at full size, and `ci` otherwise.
#[must_use]
pub const fn scale<T: Copy>(ci: T, nightly: T) -> T {
    if is_nightly() { nightly } else { ci }
}

/// Returns all `items` if the suite runs at full size, and otherwise `count` evenly spread items, in their order.
#[must_use]
pub fn sample<T>(items: impl IntoIterator<Item = T>, count: usize) -> Vec<T> {
    spread(items.into_iter().collect(), scale(count, usize::MAX))
}

/// Returns `true` for every `index` if the suite runs at full size, and otherwise for the multiples of `step`.
///
/// A loop uses this to run its cheap checks on every case and its expensive checks on a sample.
#[must_use]
pub const fn is_sampled(index: usize, step: usize) -> bool {
    is_nightly() || index.is_multiple_of(step)
}

/// Divides `items` into at most `count` equal parts and returns the middle item of each.
fn spread<T>(items: Vec<T>, count: usize) -> Vec<T> {
    let length = items.len();
    let count = count.min(items.len());
    let middles: Vec<usize> = (0..count)
        .map(|part| (2 * part + 1) * length / (2 * count))
        .collect();
    items
        .into_iter()
        .enumerate()
        .filter(|(index, _)| middles.contains(index))
        .map(|(_, item)| item)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::spread;

    #[test]
    fn a_sample_is_evenly_spread_and_has_no_duplicates() {
        assert_eq!(spread((0..12).collect(), 3), [2, 6, 10]);
        assert_eq!(spread(vec![7, 8, 9], 1), [8]);
        assert_eq!(spread(vec![7, 8, 9], usize::MAX), [7, 8, 9]);
        assert!(spread(Vec::<u8>::new(), 2).is_empty());
    }
}
