//! The median and the worst case of a ratio that is measured on several models.

/// A ratio for each model, with the model's name.
#[derive(Default)]
pub(super) struct Ratios(Vec<(f64, String)>);

impl Ratios {
    pub(super) fn push(&mut self, name: &str, ratio: f64) {
        self.0.push((ratio, name.to_owned()));
        self.0.sort_by(|left, right| left.0.total_cmp(&right.0));
    }

    /// Returns `true` if there are ratios, and all of them meet `target`.
    pub(super) fn all(&self, target: impl Fn(f64) -> bool) -> bool {
        !self.0.is_empty() && self.0.iter().all(|(ratio, _)| target(*ratio))
    }

    pub(super) fn median(&self) -> Option<f64> {
        let (upper, _) = self.0.get(self.0.len() / 2)?;
        let (lower, _) = self.0[(self.0.len() - 1) / 2];
        Some((lower + upper) / 2.0)
    }

    /// Describes ratios of which the lowest is the worst.
    pub(super) fn median_and_lowest(&self) -> String {
        self.describe(self.0.first())
    }

    /// Describes ratios of which the highest is the worst.
    pub(super) fn median_and_highest(&self) -> String {
        self.describe(self.0.last())
    }

    fn describe(&self, worst: Option<&(f64, String)>) -> String {
        match self.median().zip(worst) {
            Some((median, (worst, name))) => {
                format!("median {median:.2} ×, worst {worst:.2} × ({name})")
            }
            None => "no ratio was measured".to_owned(),
        }
    }
}
