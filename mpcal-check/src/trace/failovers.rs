//! The order of the runs of a replicated node.
//!
//! A deposed leader may take steps after its successor has started, and the clocks of two replicas may differ. None of
//! the late steps is committed or has output, so they are like the steps that a crash undoes. This module moves them
//! before the successor's first step, and the rest of trace validation then sees an ordinary crash and restart.
//!
//! No step is dropped, so the model must still allow each of them.

use mpcal_values::steps::Epoch;

use super::recording::ProcessLog;

/// Lowers the timestamps of `incarnations` as little as possible, until the runs of each node follow each other in the
/// order of their epochs. The steps of one run keep their order. An incarnation without an epoch does not change.
pub(super) fn order_runs(incarnations: &mut [(Option<Epoch>, ProcessLog)]) {
    let mut times: Vec<(&Epoch, &mut i64)> = Vec::new();
    for (epoch, log) in incarnations {
        if let Some(epoch) = &*epoch {
            times.extend(log.steps.iter_mut().map(|step| (epoch, &mut step.time)));
        }
    }
    times.sort();

    for node in times.chunk_by_mut(|(one, _), (other, _)| one.node == other.node) {
        let mut limit = i64::MAX;
        for (_, time) in node.iter_mut().rev() {
            limit = limit.saturating_sub(1).min(**time);
            **time = limit;
        }
    }
}

#[cfg(test)]
mod tests {
    use mpcal_values::Value;

    use super::*;
    use crate::trace::Step;

    /// Orders incarnations that are given as a node, an epoch and timestamps, and returns the new timestamps.
    fn ordered(runs: &[(&str, u64, &[i64])]) -> Vec<Vec<i64>> {
        let mut incarnations = Vec::new();
        for &(node, number, times) in runs {
            let steps = times.iter().map(|time| Step::new("l", None, *time, &[]));
            let log = ProcessLog {
                archetype: "A".to_owned(),
                id: Value::Int(1),
                steps: steps.collect(),
                was_killed: true,
            };
            let node = node.to_owned();
            incarnations.push((Some(Epoch { node, number }), log));
        }

        order_runs(&mut incarnations);
        let times = |log: &ProcessLog| Vec::from_iter(log.steps.iter().map(|step| step.time));
        incarnations.iter().map(|(_, log)| times(log)).collect()
    }

    #[test]
    fn late_steps_precede_the_successor_and_keep_their_order() {
        let runs = ordered(&[
            ("a", 2, &[50, 60]),
            ("a", 1, &[10, 90]),
            ("a", 1, &[70, 80]),
        ]);
        assert_eq!(runs, [[50, 60], [10, 49], [47, 48]]);
    }

    #[test]
    fn the_epochs_of_different_nodes_are_unrelated() {
        assert_eq!(ordered(&[("a", 1, &[90]), ("b", 2, &[10])]), [[90], [10]]);
    }
}
