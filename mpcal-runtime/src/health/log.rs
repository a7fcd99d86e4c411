//! The log lines and the gauges of a node's problems.

use std::collections::{BTreeMap, BTreeSet};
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

/// The number of subjects that get a gauge of their own. A recorder never forgets a gauge, and members come and go.
const MAX_GAUGES: usize = 1024;

/// The subject under which all further problems of a kind are counted.
const OTHER_SUBJECTS: &str = "other";

type Key = (ProblemKind, String);

/// The problems that a node has reported, and that have not ended.
#[derive(Default)]
pub struct ProblemLog {
    open: BTreeMap<Key, OpenProblem>,
    with_gauge: BTreeSet<Key>,
}

struct OpenProblem {
    /// The start of the fault, which precedes its first report.
    began_at: Instant,
    reported_at: Instant,
    logged_at: Instant,
    gauge: Gauge,
}

impl Drop for OpenProblem {
    fn drop(&mut self) {
        self.gauge.decrement(1.0);
    }
}

impl ProblemLog {
    /// Takes the result of an inspection, and logs the problems that have begun, are due again, or have ended.
    pub fn update(&mut self, found: Vec<Problem>) {
        for line in self.lines(found, host::now()) {
            log_warning(&line);
        }
    }

    fn lines(&mut self, found: Vec<Problem>, now: Instant) -> Vec<String> {
        let mut ended = std::mem::take(&mut self.open);
        let mut warnings = Vec::new();

        for problem in found {
            let key = (problem.kind, problem.subject.clone());
            if self.open.contains_key(&key) {
                continue;
            }

            let mut open = ended.remove(&key).unwrap_or_else(|| {
                warnings.push((problem.kind, problem.to_string()));
                self.begin(&key, now)
            });
            let began_at = now.checked_sub(problem.age).unwrap_or(now);
            open.began_at = open.began_at.min(began_at);

            if now - open.logged_at >= repeat_interval(problem.kind) {
                let seconds = (now - open.reported_at).as_secs();
                let text = format!("{problem} (first reported {seconds} s ago)");
                warnings.push((problem.kind, text));
                open.logged_at = now;
            }
            self.open.insert(key, open);
        }

        let mut resolutions = Vec::new();
        for ((kind, subject), open) in &ended {
            let seconds = (now - open.began_at).as_secs();
            let text = format!("{kind}: resolved for {subject} after {seconds} s");
            resolutions.push((*kind, text));
        }
        [abridge(warnings), abridge(resolutions)].concat()
    }

    fn begin(&mut self, key: &Key, now: Instant) -> OpenProblem {
        if self.with_gauge.len() < MAX_GAUGES {
            self.with_gauge.insert(key.clone());
        }

        let (kind, subject) = key;
        let has_gauge = self.with_gauge.contains(key);
        let subject = if has_gauge { subject } else { OTHER_SUBJECTS };
        let gauge = measure::problem(kind.name(), subject.to_owned());
        gauge.increment(1.0);
        OpenProblem {
            began_at: now,
            reported_at: now,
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
        | ProblemKind::FailedReplica
        | ProblemKind::LaggingReplica
        | ProblemKind::FullOutbox
        | ProblemKind::DroppedMessages => Duration::from_secs(60),
    }
}

/// Returns the first lines of each kind, and one that counts the others.
fn abridge(lines: Vec<(ProblemKind, String)>) -> Vec<String> {
    let mut counts = BTreeMap::<_, usize>::new();
    let mut kept = Vec::new();
    for (kind, text) in lines {
        let count = counts.entry(kind).or_default();
        *count += 1;
        if *count <= MAX_LINES_PER_KIND {
            kept.push(text);
        }
    }

    for (kind, count) in counts {
        if count > MAX_LINES_PER_KIND {
            kept.push(format!("{kind}: and {} more", count - MAX_LINES_PER_KIND));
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
            "unreachable-peer: refused",
            "unreachable-peer: refused (first reported 60 s ago)",
            "unreachable-peer: resolved for a after 90 s",
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn the_duration_of_an_outage_includes_the_time_before_its_report() {
        let reported_at = host::now() + Duration::from_secs(60);
        let mut log = ProblemLog::default();
        let problem = unreachable("a").with_age(Duration::from_secs(22));
        log.lines(vec![problem], reported_at);

        let lines = log.lines(Vec::new(), reported_at + Duration::from_secs(3));
        assert_eq!(lines, ["unreachable-peer: resolved for a after 25 s"]);
    }

    #[test]
    fn many_problems_of_one_kind_silence_no_other() {
        let mut found: Vec<_> = (0..100).map(unreachable).collect();
        found.push(Problem::new(ProblemKind::HungFsync, "log", "slow"));

        let lines = ProblemLog::default().lines(found, host::now());
        let last = ["hung-fsync: slow", "unreachable-peer: and 92 more"];
        assert_eq!(lines[8..], last);
    }
}
