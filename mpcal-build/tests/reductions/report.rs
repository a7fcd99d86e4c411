//! The JSON report of a search, and the relation between a reduced search and a full one.

use std::fs;

use serde_json::Value;

use crate::project::Project;

/// A value, or the description of a broken relation.
pub(super) type Checked<T = ()> = Result<T, String>;

pub(super) struct Report {
    pub(super) code: Option<i32>,
    /// The report, or `Null` if the command has refused the model.
    pub(super) json: Value,
    pub(super) output: String,
}

impl Report {
    pub(super) fn parse((code, output): (Option<i32>, String)) -> Self {
        let mut lines = output
            .lines()
            .filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let json = lines
            .find(|line| line["distinct"].is_u64())
            .unwrap_or_default();
        Self { code, json, output }
    }

    /// Searches `M.tla`, on one thread unless `flags` has another number.
    pub(super) fn of(project: &Project, flags: &str) -> Self {
        let threads = if flags.contains("--threads") {
            ""
        } else {
            "--threads 1"
        };
        Self::parse(project.run(&format!(
            "verify M.tla --message-format json {threads} {flags}"
        )))
    }

    #[track_caller]
    pub(super) fn state_count(&self) -> u64 {
        let count = self.json["distinct"].as_u64();
        count.unwrap_or_else(|| panic!("there is no report:\n{}", self.output))
    }

    pub(super) fn error(&self) -> Option<&str> {
        self.json["error"].as_str()
    }

    /// Returns `true` if the counterexample is an infinite behaviour. One that stutters is known by its property, `Live`.
    pub(super) fn has_lasso(&self) -> bool {
        self.json["back_to"].is_u64() || self.error() == Some("property Live is violated")
    }

    /// Returns `true` if a limit has ended the search.
    pub(super) fn is_cut_short(&self) -> bool {
        self.code == Some(0) && self.json["complete"] == false
    }

    /// Returns the distinct kinds of the applied reductions.
    pub(super) fn kinds(&self) -> Vec<&str> {
        let findings = self.json["reductions"].as_array().into_iter().flatten();
        let applied = findings.filter(|finding| finding["applied"] == true);
        let mut kinds: Vec<_> = applied
            .filter_map(|finding| finding["kind"].as_str())
            .collect();
        kinds.dedup();
        kinds
    }

    /// Checks this reduced search against the `full` one. Both must be breadth-first, on one thread.
    ///
    /// If only bisimilar states are merged, the first state of each class descends from the first state of another. So
    /// the counterexample is the very one of the full search, which makes it real and shortest. That does not hold
    /// for a lasso, which [`check_lasso`](Self::check_lasso) tests.
    pub(super) fn check_against(&self, full: &Self) -> Checked {
        self.check_verdict(full, !full.has_lasso())
    }

    /// Checks the verdict and the count against the `full` search, and the counterexample too if `is_exact` is `true`.
    pub(super) fn check_verdict(&self, full: &Self, is_exact: bool) -> Checked {
        let differs = |field: &str| self.json[field] != full.json[field];
        let fault = if self.code != full.code || differs("error") {
            "changes the verdict"
        } else if is_exact && differs("behaviour") {
            "changes the counterexample"
        } else if full.error().is_none()
            && self.json["distinct"].as_u64() > full.json["distinct"].as_u64()
        {
            "adds states"
        } else {
            return Ok(());
        };
        Err(format!(
            "`--reduce` {fault}:\n{}\nwithout it:\n{}",
            self.output, full.output
        ))
    }

    /// Checks without `--reduce` that the counterexample, if it is a lasso, is a fair behaviour that violates `Live`. The
    /// module `M` must be plain TLA+ without constants, and define `Init`, `Next`, `vars` and `Fair`.
    pub(super) fn check_lasso(&self, project: &Project) -> Checked {
        let Some(states) = self.json["behaviour"]
            .as_array()
            .filter(|_| self.has_lasso())
        else {
            return Ok(());
        };
        let predicate = |state: &Value| {
            let equations = state["state"].as_array().unwrap().iter();
            Vec::from_iter(equations.filter_map(Value::as_str)).join(r" /\ ")
        };
        let states: Vec<_> = states.iter().map(predicate).collect();

        let last = states.len() - 1;
        let mut steps = String::new();
        for (at, state) in states.iter().enumerate().skip(1) {
            steps += &format!("  \\/ at = {at} - 1 /\\ at' = {at} /\\ Next /\\ ({state})'\n");
        }
        let start = self.json["back_to"].as_u64().map_or(last, |at| at as usize);
        let module = format!(
            r"---- MODULE Replay ----
EXTENDS M
VARIABLE at
Follow ==
{steps}  \/ at = {last} /\ at' = {start} /\ {} /\ UNCHANGED vars
Replay == Init /\ {} /\ at = 0 /\ [][Follow]_<<vars, at>> /\ WF_at(Follow)
Holds == Fair => Live
====",
            states[start], states[0]
        );
        fs::write(project.path("Replay.tla"), module).unwrap();
        fs::write(
            project.path("Replay.cfg"),
            "SPECIFICATION Replay PROPERTY Holds",
        )
        .unwrap();

        // A step that `Next` forbids is a deadlock.
        let (_, output) = project.run("verify Replay.tla --threads 1");
        match output.contains("property Holds is violated") {
            true => Ok(()),
            false => Err(format!(
                "the lasso is no counterexample:\n{}\n{output}",
                self.output
            )),
        }
    }
}

/// Returns the full search and the reduced one, and asserts that they agree.
#[track_caller]
pub(super) fn compare(project: &Project, flags: &str) -> (Report, Report) {
    let full = Report::of(project, flags);
    assert!(full.json.is_object(), "{}", full.output);

    let reduced = Report::of(project, &format!("--reduce {flags}"));
    if let Err(error) = reduced.check_against(&full) {
        panic!("{error}");
    }
    (full, reduced)
}
