//! The history of a node's log, a peer's memory of it, and the comparison of the two.
//!
//! A log that was restored from an old copy soon reaches the positions of the lost records again. A position is therefore
//! qualified by the *run* in which it was reached, as a Raft index is by its term. The next run's start bounds the positions
//! that a run can have had, so the evidence of a rollback does not fade.
//!
//! A *former log* is one that another log of the same node has replaced. It counts as an old copy if it returns, because
//! the peers' durable links have moved past the sequence numbers that it stores. The node and its peers all list the
//! former logs, so that the list survives the loss of either disk.

use std::collections::{BTreeSet, VecDeque};

use serde::{Deserialize, Serialize};

/// The number of runs that a log remembers.
const MAX_RUNS: usize = 256;

/// The number of former logs that are remembered for each node.
const MAX_FORMER_LOGS: usize = 256;

/// The identity in the sighting of a peer without a log, of which only the address is remembered.
pub(super) const NO_LOG: u64 = 0;

/// A log's record of itself. The order of the fields is part of the log's format.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Lineage {
    /// The random identity of the log.
    pub(super) log: u64,
    runs: VecDeque<RunStart>,
    /// The ids of the losses that the operator has accepted.
    pub(super) accepted: Vec<u64>,
    /// The id of the last accepted rollback, or 0. Each new value restarts the node's durable links.
    pub(super) renewal: u64,
    /// The loss that the operator has yet to accept.
    pub(super) loss: Option<Loss>,
    /// `true` if the log got its identity when it was restored from a backup.
    pub(super) is_restored: bool,
    /// The identities of the node's other logs, as its peers have reported them.
    former_logs: Vec<u64>,
}

/// The start of one lifetime of the node's process.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct RunStart {
    /// A random number, so that two copies of a log have different runs.
    id: u64,
    /// The position of the log's last record before this run.
    position: u64,
}

/// The evidence that a log lacks records.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Loss {
    /// The random number with which the operator accepts this loss and no other.
    pub(super) id: u64,
    /// `true` for an old copy of the log, and `false` for a new log in place of the lost one.
    pub(super) is_rollback: bool,
    /// `true` if the loss has stopped the node. A peer's cluster file may have decided that, so the node's own cannot undo it.
    pub(super) is_fatal: bool,
    pub(super) evidence: String,
}

/// The latest known state of a node's log. The order of the fields is part of the log's format.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sighting {
    /// The identity of the log, or [`NO_LOG`].
    pub(super) log: u64,
    /// The id of the run, or `None` if the identity comes from a backup or from release 0.1.4.
    pub(super) run: Option<u64>,
    /// A position that the run had on disk.
    pub(super) position: u64,
    pub(super) accepted: Vec<u64>,
    /// `true` if the node continues after a loss that the operator has yet to accept, as only release 0.1.5 does.
    pub(super) has_loss: bool,
    /// `true` if the node has been seen at the address that the observer has for it.
    pub(super) is_addressed: bool,
    /// The log's [`Lineage::renewal`], or 0 if that is unknown.
    pub(super) renewal: u64,
    /// The identities of the logs that the node had before this one.
    pub(super) former_logs: Vec<u64>,
}

/// The result of comparing a log with a peer's [`Sighting`] of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Finding {
    /// The log has every record that the peer knows of.
    Intact,
    /// The peer knows the node with another log, and has never heard of this one.
    OtherLog,
    /// The log is an earlier state of the one that the peer knows, or a former log.
    OldCopy,
}

impl Sighting {
    /// Adds the logs of an `earlier` sighting of the same node to the former logs.
    pub(super) fn inherit_logs(&mut self, earlier: &Self) {
        self.former_logs = merge_logs(earlier, &self.former_logs, self.log);
    }
}

/// Returns the latest of the logs in `sighting` and in `more`, without duplicates and without the `current` one.
fn merge_logs(sighting: &Sighting, more: &[u64], current: u64) -> Vec<u64> {
    let mut seen = BTreeSet::from([NO_LOG, current]);
    let all = more.iter().chain(&sighting.former_logs);
    let newest_first = all.chain([&sighting.log]).rev().copied();

    let distinct = newest_first.filter(|log| seen.insert(*log));
    let mut logs: Vec<u64> = distinct.take(MAX_FORMER_LOGS).collect();
    logs.reverse();
    logs
}

impl Lineage {
    /// Returns the lineage of a log that has never run.
    pub(super) fn new(log: u64) -> Self {
        Self {
            log,
            ..Self::default()
        }
    }

    /// Records the start of the run `id` on a log whose last record has `position`.
    pub(super) fn start_run(&mut self, id: u64, position: u64) {
        self.runs.push_back(RunStart { id, position });
        if self.runs.len() > MAX_RUNS {
            self.runs.pop_front();
        }
    }

    /// Clears the current loss, and makes each peer replace its memory of this log once.
    pub(super) fn accept_loss(&mut self) {
        if let Some(loss) = self.loss.take() {
            self.accepted.push(loss.id);
            if loss.is_rollback {
                self.renewal = loss.id;
            }
        }
    }

    /// Adds the logs in a peer's `sighting` of this node to the former logs.
    pub(super) fn inherit_logs(&mut self, sighting: &Sighting) {
        self.former_logs = merge_logs(sighting, &self.former_logs, self.log);
    }

    /// Describes the current run, which has `position` on disk.
    pub(super) fn sighting(&self, position: u64) -> Sighting {
        Sighting {
            log: self.log,
            run: self.runs.back().map(|start| start.id),
            position,
            accepted: self.accepted.clone(),
            has_loss: self.loss.is_some(),
            is_addressed: false,
            renewal: self.renewal,
            former_logs: self.former_logs.clone(),
        }
    }

    /// Returns `true` if the operator has accepted a loss since `sighting`, which is therefore no evidence.
    pub(super) fn supersedes(&self, sighting: &Sighting) -> bool {
        let mut unseen = self
            .accepted
            .iter()
            .filter(|id| !sighting.accepted.contains(id));

        match self.compare(sighting) {
            // Only an accepted rollback restarts the durable links, which an old copy cannot continue.
            Finding::OldCopy => unseen.any(|id| *id == self.renewal),
            Finding::Intact | Finding::OtherLog => unseen.next().is_some(),
        }
    }

    pub(super) fn compare(&self, sighting: &Sighting) -> Finding {
        if sighting.log == NO_LOG {
            Finding::Intact
        } else if sighting.former_logs.contains(&self.log) {
            Finding::OldCopy
        } else if sighting.log != self.log {
            Finding::OtherLog
        } else if self.includes(sighting) {
            Finding::Intact
        } else {
            Finding::OldCopy
        }
    }

    fn includes(&self, sighting: &Sighting) -> bool {
        // The peer has followed another copy of this log, whose positions may all be lower than this one's.
        if sighting.renewal != 0 && sighting.renewal != self.renewal {
            return false;
        }

        let is_sighted = |start: &RunStart| Some(start.id) == sighting.run;

        // A run that is not listed must have ended before the first one that is. The log may have forgotten it.
        let next = self
            .runs
            .iter()
            .position(is_sighted)
            .map_or(0, |run| run + 1);
        let end = self.runs.get(next).map_or(u64::MAX, |next| next.position);
        sighting.position <= end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the lineage of log 7 after runs that are given as an id and a start position.
    fn after(runs: &[(u64, u64)]) -> Lineage {
        let mut lineage = Lineage::new(7);
        for &(id, position) in runs {
            lineage.start_run(id, position);
        }
        lineage
    }

    #[test]
    fn a_rollback_is_found_after_the_log_has_caught_up() {
        let sighting = after(&[(1, 0)]).sighting(30);

        assert_eq!(after(&[(1, 0)]).compare(&sighting), Finding::Intact);
        assert_eq!(
            after(&[(1, 0), (2, 30)]).compare(&sighting),
            Finding::Intact
        );
        assert_eq!(
            after(&[(1, 0), (2, 29), (3, 500)]).compare(&sighting),
            Finding::OldCopy
        );
    }

    #[test]
    fn a_copy_from_before_the_last_run_is_found() {
        let sighting = after(&[(1, 0), (2, 10), (3, 11)]).sighting(12);
        for runs in [&[(1, 0), (4, 10)][..], &[(1, 0), (4, 10), (5, 90)]] {
            assert_eq!(after(runs).compare(&sighting), Finding::OldCopy);
        }
    }

    #[test]
    fn an_accepted_loss_excuses_no_later_one() {
        let mut lineage = after(&[(1, 0), (2, 5)]);
        lineage.loss = Some(Loss {
            id: 99,
            is_rollback: true,
            is_fatal: true,
            evidence: String::new(),
        });
        lineage.accept_loss();
        let earlier = after(&[(1, 0)]).sighting(30);
        assert!(lineage.supersedes(&earlier));

        let later = lineage.sighting(50);
        lineage.start_run(3, 40);
        assert_eq!(lineage.compare(&later), Finding::OldCopy);
        assert!(!lineage.supersedes(&later));
        assert_eq!(Lineage::new(8).compare(&later), Finding::OtherLog);
    }

    fn accept(lineage: &mut Lineage, id: u64, is_rollback: bool) {
        lineage.loss = Some(Loss {
            id,
            is_rollback,
            is_fatal: true,
            evidence: String::new(),
        });
        lineage.accept_loss();
    }

    #[test]
    fn only_an_accepted_rollback_excuses_a_former_log() {
        let mut former = after(&[(1, 0)]);
        let mut sighting = Lineage::new(8).sighting(5);
        sighting.inherit_logs(&former.sighting(30));
        assert_eq!(former.compare(&sighting), Finding::OldCopy);

        // A peer that has never heard of this log reports no rollback.
        accept(&mut former, 98, false);
        assert!(!former.supersedes(&sighting));
        accept(&mut former, 99, true);
        assert!(former.supersedes(&sighting));
    }

    #[test]
    fn a_log_is_outdated_by_an_accepted_copy_with_lower_positions() {
        let mut copy = after(&[(1, 20)]);
        accept(&mut copy, 99, true);
        let sighting = copy.sighting(30);
        assert_eq!(after(&[(2, 45)]).compare(&sighting), Finding::OldCopy);
    }

    #[test]
    fn only_the_latest_former_logs_are_remembered() {
        let mut known = Lineage::new(1).sighting(0);
        for log in 2..=300 {
            let mut next = Lineage::new(log).sighting(0);
            next.inherit_logs(&known);
            known = next;
        }
        assert_eq!(known.former_logs, Vec::from_iter(44..300));
    }

    #[test]
    fn a_new_lineage_is_judged_by_its_first_position() {
        let sighting = after(&[(1, 20)]).sighting(30);
        assert_eq!(after(&[(2, 45)]).compare(&sighting), Finding::Intact);
        assert_eq!(after(&[(2, 20)]).compare(&sighting), Finding::OldCopy);
    }

    #[test]
    fn forgotten_runs_cause_no_false_alarm() {
        let mut lineage = after(&[(1, 0)]);
        let sighting = lineage.sighting(30);
        for id in 2..1000 {
            lineage.start_run(id, 30 + id);
            assert_eq!(lineage.compare(&sighting), Finding::Intact);
        }
        assert_eq!(lineage.runs.len(), MAX_RUNS);
    }
}
