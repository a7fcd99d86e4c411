//! Differential fuzzing against TLC, with random expressions, models and algorithms.
//!
//! Inputs are checked in batches, up to hundreds in one TLC run. Each input is generated from a sequence of random
//! numbers. A failing input is shrunk by shrinking that sequence: fewer or smaller numbers generate a simpler input.

mod compiled;
mod generated;
mod judge;
pub mod rewrites;

use std::fmt;
use std::ops::Range;

use mpcal_test_support::RandomSource;

pub use self::compiled::evaluate as evaluate_compiled;
pub use self::judge::{FuzzOutcome, expressions, interpreted};
use crate::Tools;
use crate::expressions::{NAMES, expression_of};
use crate::generate;
use crate::plain::Plain;

/// The kind of input to generate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputKind {
    /// Expressions over all operators. The interpreter's values are compared with TLC's.
    Expressions,
    /// Expressions compiled to Rust. The generated code's values are compared with TLC's.
    Compiled,
    /// Models with mapping macros, procedures and all statements. The interpreter's state count is compared with TLC's.
    Models,
    /// The same models compiled to Rust. The generated code's state space is compared with the interpreter's.
    Generated,
    /// Steps that the compiler rewrites for their cost. The generated code's results are compared with the interpreter's.
    Rewrites,
    /// Plain PlusCal algorithms. The states of this compiler's translation are compared with those of `pcal.trans`
    /// alone.
    Algorithms,
}

impl InputKind {
    /// All input kinds.
    pub const ALL: [Self; 6] = [
        Self::Expressions,
        Self::Compiled,
        Self::Models,
        Self::Generated,
        Self::Rewrites,
        Self::Algorithms,
    ];

    /// Returns the number of inputs to check in one run of TLC or rustc.
    #[must_use]
    pub fn batch_size(self) -> usize {
        match self {
            Self::Expressions => 1000,
            Self::Compiled => 100,
            Self::Models | Self::Algorithms => 50,
            Self::Generated => 25,
            Self::Rewrites => 240,
        }
    }

    /// Generates an input from `numbers`, and records the numbers that it consumed for shrinking.
    fn make(self, seed: u64, numbers: RandomSource) -> Input {
        let (text, numbers) = match self {
            Self::Expressions | Self::Compiled => expression_of(numbers),
            Self::Models | Self::Generated => generate::model_of("model", seed, numbers),
            Self::Rewrites => (rewrites::Case::new(seed).text, numbers),
            Self::Algorithms => {
                let (plain, numbers) = Plain::of("plain", numbers, false);
                (plain.as_block("plain"), numbers)
            }
        };
        Input {
            seed,
            numbers: numbers.into_recorded(),
            text,
        }
    }
}

impl fmt::Display for InputKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Expressions => "expressions",
            Self::Compiled => "compiled",
            Self::Models => "models",
            Self::Generated => "generated",
            Self::Rewrites => "rewrites",
            Self::Algorithms => "algorithms",
        })
    }
}

/// A generated fuzzer input.
#[derive(Clone, Debug)]
pub struct Input {
    /// The seed of the original input, before any shrinking.
    pub seed: u64,
    /// The random numbers that generate `text`.
    numbers: Vec<usize>,
    /// The text of the expression or module.
    pub text: String,
}

/// An input on which this project and TLC disagree.
#[derive(Clone, Debug)]
pub struct Difference {
    /// The input that shows the disagreement.
    pub input: Input,
    /// A description of both results.
    pub how: String,
}

/// The results of comparing a range of inputs with TLC.
#[derive(Clone, Debug, Default)]
pub struct FuzzReport {
    /// The number of inputs for which both sides find the same value or the same states.
    pub equal: u64,
    /// The number of inputs for which both sides report an error.
    pub errors: u64,
    /// The number of inputs that TLC cannot evaluate or that have too many states.
    pub skipped: u64,
    /// The inputs on which the two sides disagree.
    pub different: Vec<Difference>,
}

impl fmt::Display for FuzzReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            equal,
            errors,
            skipped,
            different,
        } = self;
        write!(
            f,
            "{equal} agree, {errors} errors in both, {skipped} skipped, {} different",
            different.len()
        )
    }
}

impl FuzzReport {
    /// Merges `other` into this report.
    pub fn add(&mut self, other: Self) {
        self.equal += other.equal;
        self.errors += other.errors;
        self.skipped += other.skipped;
        self.different.extend(other.different);
    }
}

/// Generates an input for each of `seeds` and compares its result with TLC's.
#[must_use]
pub fn compare(tools: &Tools, kind: InputKind, seeds: Range<u64>) -> FuzzReport {
    let inputs: Vec<Input> = seeds
        .map(|seed| kind.make(seed, RandomSource::recording(seed)))
        .collect();
    let mut report = FuzzReport::default();
    for (comparison, input) in compare_batch(tools, kind, &inputs).into_iter().zip(inputs) {
        match comparison {
            FuzzOutcome::Equal => report.equal += 1,
            FuzzOutcome::Errors => report.errors += 1,
            FuzzOutcome::Skipped => report.skipped += 1,
            FuzzOutcome::Different(how) => report.different.push(Difference { input, how }),
        }
    }
    report
}

/// Asserts that no input disagrees with TLC, and that more than half of the inputs have equal, error-free results.
///
/// # Panics
/// If either condition fails. For a disagreement, the message shows the shrunk input.
#[track_caller]
pub fn expect_equal(tools: &Tools, kind: InputKind, seeds: Range<u64>) {
    let count = seeds.end - seeds.start;
    let mut report = compare(tools, kind, seeds);
    println!("{count} {kind}: {report}");
    if let Some(difference) = report.different.pop() {
        let Difference { input, how } = shrink(tools, kind, difference);
        panic!("seed {} of {kind}:\n{}\n{how}", input.seed, input.text);
    }
    assert!(2 * report.equal > count, "{report}");
}

/// Checks `inputs` in one TLC run and returns the comparison for each.
fn compare_batch(tools: &Tools, kind: InputKind, inputs: &[Input]) -> Vec<FuzzOutcome> {
    let texts: Vec<String> = inputs.iter().map(|input| input.text.clone()).collect();
    match kind {
        InputKind::Expressions => judge::expressions(tools, NAMES, None, &texts),
        InputKind::Compiled => judge::compiled(tools, NAMES, &texts),
        InputKind::Models => judge::models(tools, &texts, false),
        InputKind::Generated => generated::models(&texts),
        InputKind::Rewrites => {
            let cases = inputs.iter().map(|input| rewrites::Case::new(input.seed));
            rewrites::compare(&Vec::from_iter(cases))
        }
        InputKind::Algorithms => judge::models(tools, &texts, true),
    }
}

/// The number of candidates that one round of shrinking checks in a single TLC run.
const CANDIDATES_PER_ROUND: usize = 40;
/// The maximum number of rounds of shrinking.
const ROUNDS: usize = 60;

/// Shrinks a failing input. Returns the smallest input found that still disagrees with TLC.
#[must_use]
pub fn shrink(tools: &Tools, kind: InputKind, mut difference: Difference) -> Difference {
    // Do not shrink compiled inputs: every round would have to run rustc.
    if matches!(
        kind,
        InputKind::Compiled | InputKind::Generated | InputKind::Rewrites
    ) {
        return difference;
    }
    let mut from = 0;
    for _ in 0..ROUNDS {
        let numbers = &difference.input.numbers;
        let candidates =
            (from..from + CANDIDATES_PER_ROUND).map_while(|at| shrink_candidate(numbers, at));
        let inputs: Vec<Input> = candidates
            .map(|numbers| kind.make(difference.input.seed, RandomSource::replaying(&numbers)))
            .collect();
        if inputs.is_empty() {
            break;
        }
        from += inputs.len();
        let size = |input: &Input| (input.text.len(), input.numbers.len());
        let comparisons = compare_batch(tools, kind, &inputs).into_iter().zip(inputs);
        let different = comparisons.filter_map(|(comparison, input)| match comparison {
            FuzzOutcome::Different(how) if size(&input) < size(&difference.input) => {
                Some(Difference { input, how })
            }
            _ => None,
        });
        if let Some(smallest) = different.min_by_key(|candidate| size(&candidate.input)) {
            (difference, from) = (smallest, 0);
        }
    }
    difference
}

/// Returns the shrink candidate with index `at`, or `None` if there are no more.
///
/// A candidate deletes or zeroes one chunk of `numbers`. The chunks are halves first, then quarters, and so on.
fn shrink_candidate(numbers: &[usize], mut at: usize) -> Option<Vec<usize>> {
    let mut size = numbers.len().div_ceil(2);
    while size > 0 {
        let parts = numbers.len().div_ceil(size);
        if at < 2 * parts {
            let from = at / 2 * size;
            let to = (at / 2 * size + size).min(numbers.len());
            let middle = if at.is_multiple_of(2) {
                Vec::new()
            } else {
                vec![0; to - from]
            };
            return Some([&numbers[..from], &middle, &numbers[to..]].concat());
        }
        at -= 2 * parts;
        size /= 2;
    }
    None
}
