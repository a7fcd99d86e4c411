//! The summary that ends a run of the suite.

use std::fmt;
use std::ops::AddAssign;

use anyhow::Result;

use super::cpu::Table;

/// Numbers of tests.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Counts {
    pub(super) passed: i64,
    pub(super) failed: i64,
    /// Negative for a job that runs tests which another job has counted as ignored.
    pub(super) ignored: i64,
}

impl Counts {
    /// Parses a line such as `test result: ok. 9 passed; 0 failed; 2 ignored; …`.
    pub(super) fn parse(line: &str) -> Option<Self> {
        let (_, fields) = line.strip_prefix("test result: ")?.split_once(". ")?;
        let count = |name| {
            fields
                .split("; ")
                .find_map(|field| field.strip_suffix(name)?.parse().ok())
        };
        Some(Self {
            passed: count(" passed")?,
            failed: count(" failed")?,
            ignored: count(" ignored")?,
        })
    }
}

impl AddAssign for Counts {
    fn add_assign(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.ignored += other.ignored;
    }
}

/// The results of all jobs so far.
#[derive(Default)]
pub(super) struct Totals {
    pub(super) counts: Counts,
    pub(super) failed_jobs: Vec<String>,
    pub(super) cpu: Table,
    /// A line for each group of tests that does not run.
    pub(super) left_out: Vec<String>,
}

impl Totals {
    /// Returns a tool if it was found, and otherwise notes that its tests are left out.
    pub(super) fn unless_missing<T>(&mut self, name: &str, tool: Result<T>) -> Option<T> {
        if let Err(error) = &tool {
            self.left_out
                .push(format!("the tests that need {name} ({error:#})"));
        }
        tool.ok()
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Counts {
            passed,
            failed,
            ignored,
        } = self.counts;
        writeln!(
            f,
            "total: {passed} passed, {failed} failed, {ignored} ignored"
        )?;

        for tests in &self.left_out {
            writeln!(f, "left out: {tests}")?;
        }
        write!(
            f,
            "left out: the full sizes (`cargo xtask nightly`) and external models (`cargo xtask corpus`)"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_result_lines_are_counted() {
        let line =
            "test result: FAILED. 19 passed; 1 failed; 2 ignored; 0 measured; 7 filtered out";
        assert_eq!(
            Counts::parse(line),
            Some(Counts {
                passed: 19,
                failed: 1,
                ignored: 2
            })
        );
        assert_eq!(Counts::parse("test result::is_kept ... ok"), None);
    }
}
