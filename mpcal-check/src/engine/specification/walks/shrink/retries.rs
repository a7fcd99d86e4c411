//! *Retries*: further searches with short walks, whose findings are shrunk in turn.

use super::{annealing_budget, length, shrink_by_edits};
use crate::engine::specification::walks::guided;
use crate::engine::specification::walks::session::Lane;
use crate::engine::specification::walks::walker::Finding;

/// The least and the largest number of steps of one retry.
const MIN_STEPS: u64 = 6_000;
const MAX_STEPS: u64 = 40_000;

/// The largest number of steps of a retry, divided by the square of the walk's length. A short walk has little to gain.
const LENGTH_FACTOR: u64 = 60;

/// The depth limits of consecutive fruitless retries, in percent of the length that would be an improvement.
///
/// A random walk wastes about half of its steps, so a tight limit hides most scenarios that shrink to a shorter one. The
/// last retry is tight nevertheless, because only that excludes a scenario which nearly every walk finds first.
const DEPTH_PERCENTS: [u64; 4] = [200, 150, 150, 100];

const MAX_RETRIES: usize = 64;

/// The cost of a step of a retry, in steps of the annealing, which mostly hit the memo tables.
const STEP_COST: u64 = 6;

/// Returns the shortest finding, and `true` if its length is [confirmed](is_confirmed).
pub(super) fn retry(lane: &mut Lane<'_>, mut best: Finding, search_steps: u64) -> (Finding, bool) {
    let session = lane.session;
    let max_steps = search_steps.clamp(MIN_STEPS, MAX_STEPS);
    let mut lengths = Vec::from_iter(length(&best));
    let mut fruitless_count = 0;
    let mut fruitless_steps = 0;

    for _ in 0..MAX_RETRIES {
        let Some(len @ 2..) = length(&best) else {
            break;
        };

        // An unconfirmed length gets the whole annealing, and the searches are worth as much time.
        let is_settled =
            is_confirmed(&lengths) || fruitless_steps * STEP_COST >= annealing_budget(len);
        if is_settled && fruitless_count >= DEPTH_PERCENTS.len()
            || session.deadline.stops(session.system)
        {
            break;
        }

        let percent = DEPTH_PERCENTS[fruitless_count % DEPTH_PERCENTS.len()];
        let max_depth = session.walks.depth.min((len - 1) * percent / 100);
        lane.retry(max_depth, max_steps.min(LENGTH_FACTOR * len * len));
        let found = guided::search(lane).and_then(|found| lane.export(found));
        fruitless_count += 1;
        fruitless_steps += lane.step_count;

        if let Some(other) = found.filter(|other| other.fault.is_like(&best.fault)) {
            let other = shrink_by_edits(lane, other, max_steps);
            lengths.extend(length(&other));
            if length(&other).is_some_and(|other_len| other_len < len) {
                best = other;
                fruitless_count = 0;
                fruitless_steps = 0;
            }
        }
    }
    (best, is_confirmed(&lengths))
}

/// Returns `true` if three or more findings have all shrunk to nearly the same length. Where they differ, edits have many local
/// minima, and two can agree by chance.
fn is_confirmed(lengths: &[u64]) -> bool {
    let least = lengths.iter().copied().min().unwrap_or(0);
    lengths.len() > 2 && lengths.iter().all(|len| *len <= least + 1)
}
