//! The statistics of a repeated measurement.

/// Returns the least, the median and the greatest of `samples`, which must not be empty.
pub fn summarize(samples: &[f64]) -> [f64; 3] {
    let mut sorted = samples.to_vec();
    sorted.sort_by(f64::total_cmp);

    let last = sorted.len() - 1;
    let median = f64::midpoint(sorted[last / 2], sorted[sorted.len() / 2]);
    [sorted[0], median, sorted[last]]
}
