//! The inputs and outputs of [`Evaluator::sample`](crate::Evaluator::sample), which computes one step of a random walk.
//!
//! A step is a *path* through the *choice points* of the next-state relation: its disjunctions, `\E` and `x' \in S`, or
//! the processes with their `either` and `with`. The sampler tries the alternatives in a random order, backtracks, and
//! stops at the first solution.
//!
//! A [`Guide`] gives each alternative a *penalty*. The sampler explores only the paths whose penalties fit a budget, and
//! raises the budget until it finds a step, as IDA* does. Each unit of penalty roughly halves the chance of a step
//! against all other enabled steps, wherever they are in the relation. No penalty disables a step.

use std::sync::Arc;

/// The number of entries in the tables of a [`Bias`] for places in the source. Further places share entries.
pub const SITE_COUNT: usize = 512;

/// The number of *actors* that a [`Bias`] tells apart. An actor is a key of a function in the initial state, such as a
/// server's id. Further actors share the entries of the first ones.
pub const ACTOR_COUNT: usize = 16;

/// The alternative that a step has taken at one choice point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Choice {
    /// A hash of the choice point's place in the source.
    pub(crate) site: u32,
    /// The actors on the path so far, as a bit set.
    pub actors: u16,
    /// The entry of [`Bias::arms`], or `None` for an element of a set.
    pub arm: Option<u16>,
    pub(crate) index: u64,
    /// A summary of the chosen element, by which a similar one can be found in another state.
    pub(crate) sketch: u64,
    /// The two actors that take each other's place when this choice is imitated, as a bit set, or 0.
    pub(crate) exchanged: u16,
}

/// The path of a step.
#[derive(Clone, Debug, Default)]
pub struct ChoicePath {
    /// The choices, outermost first.
    pub choices: Arc<[Choice]>,
    /// A hash of the disjuncts and sections on the path, which ignores the elements of sets.
    pub branches: u32,
    /// A hash of all choices, for [`Request::rejected`].
    pub id: u64,
}

/// The penalties of one phase of a walk.
#[derive(Clone)]
pub struct Bias {
    /// The penalty of each disjunct, arm of an `either` and critical section. Each evaluator numbers them in the order
    /// in which it reaches them, so a bias has a meaning only for that evaluator.
    pub arms: [u8; SITE_COUNT],
    /// For each choice from a set, the penalty of all elements but the first, or if negative, of all but the last.
    pub positions: [i8; SITE_COUNT],
    /// `true` if `positions` applies only to sets and Booleans, such as lost messages, and not to data such as commands.
    pub exempts_data: bool,
    /// The penalty of a step by its first actor.
    pub actors: [u8; ACTOR_COUNT],
    /// The penalty of a step by its first two actors, such as a message's recipient and sender.
    pub links: [[u8; ACTOR_COUNT]; ACTOR_COUNT],
    /// The penalty of a chosen record, such as a message, by a hash of its fields.
    pub records: [u8; 64],
}

/// The source of the penalties.
#[derive(Clone, Default)]
pub enum Guide {
    /// No alternative has a penalty.
    #[default]
    Uniform,
    /// The penalties are those of these tables.
    Biased(Arc<Bias>),
    /// The penalty of an alternative is its distance from these choices, and the budget never exceeds this tolerance.
    Imitating(Arc<[Choice]>, u32),
}

/// The description of the step to sample. Equal requests give equal steps in equal states, whatever the caches hold.
#[derive(Clone, Default)]
pub struct Request {
    /// The seed for the order of the alternatives, the budget, and operators such as `RandomElement`.
    pub seed: u64,
    /// The source of the penalties.
    pub guide: Guide,
    /// The choices with which the path must begin.
    pub prefix: Option<Arc<[Choice]>>,
    /// The ids of the paths to skip.
    pub rejected: Vec<u64>,
    /// `true` to skip the steps that change nothing.
    pub skips_stuttering: bool,
    /// The index of a Boolean variable. The steps that change it are skipped.
    pub frozen_flag: Option<u32>,
    /// `true` to compute all steps, in TLC's order. The guide must then be uniform.
    pub is_exhaustive: bool,
    /// `true` to record the arguments of each step's action.
    pub keeps_arguments: bool,
    /// The work after which the evaluation is [stopped](crate::ErrorKind::Stopped). The work depends on the caches.
    pub max_work: Option<u64>,
}

/// The result of sampling, apart from the [successors](crate::Evaluator::successors).
#[derive(Clone, Default)]
pub struct Sample {
    /// The path of each successor. After an error, the last entry is the path to the error.
    pub paths: Vec<ChoicePath>,
    /// The text and value of each argument of each successor's action, if they were requested.
    pub arguments: Vec<Vec<(String, Option<mpcal_values::Value>)>>,
    /// `true` if the guide imitates a path, and the successor does not differ from that path.
    pub is_exact_imitation: bool,
    /// The label and the path of the latest stuttering step that was skipped.
    pub stuttering: Option<(u32, ChoicePath)>,
    /// `true` if a step was skipped because of [`Request::frozen_flag`].
    pub has_frozen_step: bool,
}

/// The record of how often one entry of [`Bias::arms`] is enabled.
#[derive(Clone, Copy, Default)]
pub struct ArmRecord {
    /// The number of attempts that found a step.
    pub enabled_count: u32,
    /// The number of attempts that found none, before a later one in the same walk did. An action whose budget is spent
    /// therefore does not count as disabled.
    pub disabled_count: u32,
    /// The number of attempts that have found no step after the latest that did. The caller resets it for each walk.
    pub pending_count: u32,
    /// The number of slots that the steps in `enabled_count` have changed, all together.
    pub change_count: u64,
    /// `true` if this is the first of exactly two arms. The next entry is then that of the second.
    pub is_first_of_two: bool,
}

impl ArmRecord {
    /// Records an attempt, with the number of slots that its step has changed if it has found one.
    pub(crate) fn count(&mut self, change_count: Option<usize>) {
        if let Some(change_count) = change_count {
            self.change_count += change_count as u64;

            let pending_count = std::mem::take(&mut self.pending_count);
            self.enabled_count = self.enabled_count.saturating_add(1);
            self.disabled_count = self.disabled_count.saturating_add(pending_count);
        } else {
            self.pending_count = self.pending_count.saturating_add(1);
        }
    }
}

impl ChoicePath {
    /// Makes an imitation of this path exchange the two actors in the bit set `pair`. Only the first exchange applies.
    pub fn exchange_actors(&mut self, pair: u16) {
        let choices = Arc::make_mut(&mut self.choices).iter_mut();
        for choice in choices.filter(|choice| choice.exchanged == 0 && pair.count_ones() == 2) {
            choice.exchanged = pair;
            if (choice.actors & pair).count_ones() == 1 {
                choice.actors ^= pair;
            }
        }
    }

    /// Returns the index of the process that takes the step, in a program of processes.
    #[must_use]
    pub fn process(&self) -> usize {
        self.choices.first().map_or(0, |first| first.index as usize)
    }
}

/// Combines two numbers into a well-mixed hash.
#[must_use]
#[inline(always)]
pub fn combine(one: u64, other: u64) -> u64 {
    let product =
        u128::from(one ^ 0x243f_6a88_85a3_08d3) * u128::from(other ^ 0x9e37_79b9_7f4a_7c15);
    let folded = (product as u64 ^ (product >> 64) as u64).wrapping_mul(0xd6e8_feb8_6659_fd93);
    folded ^ folded >> 32
}

/// Returns the numbers below `count` in TLC's kind of random order: from a random start, with a random coprime stride.
#[inline]
pub fn shuffled(count: u64, seed: u64) -> impl Iterator<Item = u64> {
    let below = move |random: u64| ((u128::from(random) * u128::from(count)) >> 64) as u64;
    let mut random = seed;
    let mut index = below(random);
    let mut stride = 0;

    (0..count).map(move |turn| {
        // The first alternative is often the last, so the stride is drawn only when it is needed.
        while turn == 1 && !are_coprime(count, stride) {
            random = combine(random, stride).wrapping_add(1);
            stride = below(random);
        }
        index = index
            .checked_sub(count - stride)
            .unwrap_or_else(|| index + stride);
        index
    })
}

fn are_coprime(mut one: u64, mut other: u64) -> bool {
    while other > 1 {
        (one, other) = (other, one % other);
    }
    other == 1
}

#[cfg(test)]
mod tests {
    use super::{combine, shuffled};

    #[test]
    fn a_shuffled_range_has_each_number_once() {
        for count in 0..70 {
            for seed in 0..20 {
                let mut numbers: Vec<_> = shuffled(count, combine(seed, 0)).collect();
                numbers.sort_unstable();
                assert!(numbers.into_iter().eq(0..count), "{count}, {seed}");
            }
        }
    }
}
