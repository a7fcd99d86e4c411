//! *Scripts*: lists of paths that a walk imitates, and their random edits.
//!
//! The walker takes the step most like each path, since a deleted election changes the terms in all later messages. It
//! skips a path that has no such step. An edited script therefore always gives a real behaviour.

use fastrand::Rng;
use mpcal_eval::sampling::ChoicePath;

/// The distance up to which a step may differ from its path in numbers, but not in actors.
pub(super) const TOLERANCE: u32 = 3;

/// Returns the first two actors of a step, as a bit set.
pub(super) fn actors(path: &ChoicePath) -> u16 {
    path.choices.last().map_or(0, |choice| choice.actors)
}

/// Changes a non-empty script from its first path on, without making it longer. An empty path stands for a random step.
pub(super) fn edit(script: &mut Vec<ChoicePath>, rng: &mut Rng) {
    let other = rng.usize(..script.len());
    let first = script[0].clone();
    match rng.u8(..9) {
        0 => script[..=other].rotate_left(1),
        1 => script[..=other].rotate_right(1),
        2 => script[0] = ChoicePath::default(),
        3 => script[0] = script[other].clone(),
        4 => script.retain(|path| path.branches != first.branches || rng.bool()),
        5 => script.retain(|path| actors(path) & actors(&first) != actors(&first)),
        6 => _ = script.drain(..=other),
        7 if other > 0 => {
            script.remove(other);
            script.remove(0);
        }
        _ => _ = script.remove(0),
    }
}
