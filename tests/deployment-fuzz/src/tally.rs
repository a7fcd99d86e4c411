//! The counts of a campaign, and the lines in which a batch's program passes its results on.

use std::collections::BTreeMap;
use std::fmt;

pub(crate) const MODELS: &str = "models";
pub(crate) const DEPLOYMENTS: &str = "deployments";
pub(crate) const RUNS: &str = "runs";
pub(crate) const MACROS: &str = "uses of macros";
pub(crate) const WARNINGS: &str = "warnings";
pub(crate) const REPORTED: &str = "differences with a warning";
pub(crate) const DIFFERENCES: &str = "unreported differences";
pub(crate) const ERRORS: &str = "errors";

/// One result for the model with `seed`.
pub(crate) struct Record<'a> {
    pub(crate) seed: u64,
    pub(crate) group: &'a str,
    pub(crate) name: &'a str,
    pub(crate) detail: &'a str,
}

impl<'a> Record<'a> {
    pub(crate) fn parse(line: &'a str) -> Option<Self> {
        let mut fields = line.splitn(4, '\t');
        Some(Self {
            seed: fields.next()?.parse().ok()?,
            group: fields.next()?,
            name: fields.next()?,
            detail: fields.next()?,
        })
    }
}

impl fmt::Display for Record<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}\t{}\t{}\t{}",
            self.seed,
            self.group,
            self.name,
            self.detail.replace('\n', " ")
        )
    }
}

/// Counts by group and name.
#[derive(Default)]
pub(crate) struct Tally(BTreeMap<String, BTreeMap<String, u64>>);

impl Tally {
    pub(crate) fn add(&mut self, group: &str, name: &str) {
        *self
            .0
            .entry(group.to_owned())
            .or_default()
            .entry(name.to_owned())
            .or_default() += 1;
    }

    pub(crate) fn total(&self, group: &str) -> u64 {
        self.0.get(group).map_or(0, |counts| counts.values().sum())
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for group in [
            MACROS,
            WARNINGS,
            MODELS,
            DEPLOYMENTS,
            RUNS,
            REPORTED,
            DIFFERENCES,
            ERRORS,
        ] {
            writeln!(f, "{group}: {}", self.total(group))?;
            for (name, count) in self.0.get(group).into_iter().flatten() {
                writeln!(f, "{count:8}  {name}")?;
            }
        }
        Ok(())
    }
}
