//! The log lines and the gauges of a node's problems.

use std::time::Duration;

use tokio::time::Instant;

use super::{Problem, ProblemKind};
use crate::base::warning::log_warning;
use crate::host;
use crate::measure::{self, Gauge};

/// The interval at which a node looks for problems.
pub const INSPECTION_INTERVAL: Duration = Duration::from_secs(1);

/// The number of problems of one kind that an inspection logs in full. A large cluster can have one for each peer.
const MAX_LINES_PER_KIND: usize = 8;

/// The problems that a node has reported, and that have not ended.
#[derive(Default)]
pub struct ProblemLog(Vec<OpenProblem>);

struct OpenProblem {
    problem: Problem,
    began_at: Instant,
    logged_at: Instant,
    gauge: Gauge,
}

impl Drop for OpenProblem {
    fn drop(&mut self) {
        self.gauge.set(0.0);
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Line {
    Warning(String),
    Resolution(String),
}

impl ProblemLog {
    /// Takes the result of an inspection, and logs the problems that have begun, are due again, or have ended.
    pub fn update(&mut self, found: Vec<Problem>) {
        for line in self.lines(found, host::now()) {
            match line {
                Line::Warning(text) => log_warning(&text),
                Line::Resolution(text) => tracing::warn!("{text}"),
            }
        }
    }

    fn lines(&mut self, found: Vec<Problem>, now: Instant) -> Vec<Line> {
        let mut ended = std::mem::take(&mut self.0);
        let mut warnings = Vec::new();

        for problem in found {
            let is_same = |open: &OpenProblem| {
                open.problem.kind == problem.kind && open.problem.subject == problem.subject
            };
            if self.0.iter().any(is_same) {
                continue;
            }

            let Some(position) = ended.iter().position(is_same) else {
                warnings.push((problem.kind, problem.to_string()));
                self.0.push(OpenProblem::begin(problem, now));
                continue;
            };

            let mut open = ended.swap_remove(position);
            if now - open.logged_at >= repeat_interval(problem.kind) {
                let seconds = (now - open.began_at).as_secs();
                let text = format!("{problem} (first reported {seconds} s ago)");
                warnings.push((problem.kind, text));
                open.logged_at = now;
            }
            open.problem = problem;
            self.0.push(open);
        }

        let mut resolutions = Vec::new();
        for open in &ended {
            let Problem { kind, subject, .. } = &open.problem;
            let seconds = (now - open.began_at).as_secs();
            let text = format!("{kind}: resolved for {subject} after {seconds} s");
            resolutions.push((*kind, text));
        }

        let warnings = abridge(&warnings).into_iter().map(Line::Warning);
        let resolutions = abridge(&resolutions).into_iter().map(Line::Resolution);
        warnings.chain(resolutions).collect()
    }
}

impl OpenProblem {
    fn begin(problem: Problem, now: Instant) -> Self {
        let gauge = measure::problem(problem.kind.name(), problem.subject.clone());
        gauge.set(1.0);
        Self {
            problem,
            began_at: now,
            logged_at: now,
            gauge,
        }
    }
}

fn repeat_interval(kind: ProblemKind) -> Duration {
    match kind {
        // These last for days, and the node serves meanwhile.
        ProblemKind::ExpiringCertificate | ProblemKind::NoSecret => Duration::from_secs(3600),
        ProblemKind::FailedDisk
        | ProblemKind::HungFsync
        | ProblemKind::UnreachablePeer
        | ProblemKind::LostQuorum
        | ProblemKind::FullOutbox
        | ProblemKind::DroppedMessages => Duration::from_secs(60),
    }
}

/// Returns the first lines of each kind, and one that counts the others.
fn abridge(lines: &[(ProblemKind, String)]) -> Vec<String> {
    let mut kept = Vec::new();
    for (position, (kind, text)) in lines.iter().enumerate() {
        let count =
            |lines: &[(ProblemKind, String)]| lines.iter().filter(|it| it.0 == *kind).count();
        let earlier = count(&lines[..position]);

        if earlier < MAX_LINES_PER_KIND {
            kept.push(text.clone());
        } else if earlier == MAX_LINES_PER_KIND {
            kept.push(format!("{kind}: and {} more", count(&lines[position..])));
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unreachable(peer: impl ToString) -> Problem {
        Problem::new(ProblemKind::UnreachablePeer, peer.to_string(), "refused")
    }

    #[test]
    fn a_problem_is_logged_at_its_start_every_minute_and_at_its_end() {
        let start = host::now();
        let mut log = ProblemLog::default();
        let mut lines = Vec::new();
        for second in 0..100 {
            let found = if second < 90 { 2 } else { 0 };
            let now = start + Duration::from_secs(second);
            lines.extend(log.lines(vec![unreachable("a"); found], now));
        }

        let expected = [
            Line::Warning("unreachable-peer: refused".into()),
            Line::Warning("unreachable-peer: refused (first reported 60 s ago)".into()),
            Line::Resolution("unreachable-peer: resolved for a after 90 s".into()),
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn many_problems_of_one_kind_silence_no_other() {
        let mut found: Vec<_> = (0..100).map(unreachable).collect();
        found.push(Problem::new(ProblemKind::HungFsync, "log", "slow"));

        let lines = ProblemLog::default().lines(found, host::now());
        let last = ["unreachable-peer: and 92 more", "hung-fsync: slow"];
        assert_eq!(lines[8..], last.map(|text| Line::Warning(text.into())));
    }
}
