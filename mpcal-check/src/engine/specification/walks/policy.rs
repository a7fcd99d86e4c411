//! The random [biases](Bias) of guided walks.
//!
//! * **Swarm testing** (Groce et al., 2012): each walk slows down or leaves out its own selection of actions.
//! * **Spread faults**: an action that is nearly always enabled, such as a timeout or a crash, is slowed down. It would
//!   otherwise spend its budget in the first steps.
//! * **Priority schedules** (PCT, Burckhardt et al., 2010): each phase of a walk starves some actors, links or messages.
//! * **Calm phases**: most phases avoid losses and leave out half of the faults, so that long exchanges complete.
//! * **Lasting partitions**: a phase may isolate the actors that have just communicated from the others. A rare state
//!   often exists only because the others have not heard of it.

use std::ops::Range;

use fastrand::Rng;
use mpcal_eval::sampling::{ACTOR_COUNT, ArmRecord, Bias, ChoicePath, SITE_COUNT};

/// The penalty of a step that should wait until hardly any other is enabled.
pub(super) const STARVED: u8 = 12;

/// The penalties within a round. A stimulus waits until the system is quiescent, a message across the partition until
/// no stimulus is left, and a loss even longer.
const STIMULUS_PENALTIES: Range<u8> = 8..11;
const CUT_PENALTY: u8 = 24;
const LOSS_PENALTY: u8 = 30;

/// The difference between two arms' mean numbers of changed slots that is more than noise.
const MIN_EXTRA_CHANGES: f64 = 0.2;

/// The share of phases that are calm.
const CALM_PERCENT: u8 = 70;

/// The share of the arms that a [`swarm`] slows down, and their penalty.
const SWARM_PERCENT: u8 = 40;
const SWARM_PENALTY: u8 = 4;

const CALM_POSITIONS: [i8; SITE_COUNT] = [STARVED as i8; SITE_COUNT];

const NEUTRAL: Bias = Bias {
    arms: [0; SITE_COUNT],
    positions: [0; SITE_COUNT],
    exempts_data: false,
    actors: [0; ACTOR_COUNT],
    links: [[0; ACTOR_COUNT]; ACTOR_COUNT],
    records: [0; 64],
};

/// The part that an arm seems to play in the model.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// The arm is mostly disabled, like the receipt of a message, or has no alternative, or has not been tried.
    Reaction,
    /// The arm is nearly always enabled, like a timeout, a crash or a client's request.
    Stimulus,
    /// Of two arms that are both nearly always enabled, the one that changes more of the state, or else the first.
    Delivery,
    /// The other of those.
    Loss,
}

fn role(records: &[ArmRecord], arm: usize) -> Role {
    let is_spontaneous = |record: &ArmRecord| record.enabled_count / 3 > record.disabled_count;
    if !records.get(arm).is_some_and(is_spontaneous) {
        return Role::Reaction;
    }

    let (first, sibling) = if records[arm].is_first_of_two {
        (arm, &records[arm + 1])
    } else if arm > 0 && records[arm - 1].is_first_of_two {
        (arm - 1, &records[arm - 1])
    } else {
        return Role::Stimulus;
    };

    if is_spontaneous(sibling) {
        let mean_changes =
            |at: usize| records[at].change_count as f64 / f64::from(records[at].enabled_count);
        let is_reversed = mean_changes(first + 1) > mean_changes(first) + MIN_EXTRA_CHANGES;
        let delivery = first + usize::from(is_reversed);
        if arm == delivery {
            Role::Delivery
        } else {
            Role::Loss
        }
    } else if sibling.enabled_count == 0 {
        // The configuration has switched the sibling off, so this arm is just a part of the enclosing action.
        Role::Reaction
    } else {
        Role::Stimulus
    }
}

/// Returns `true` if the step with this path is a stimulus or a loss.
pub(super) fn is_stimulus(records: &[ArmRecord], path: &ChoicePath) -> bool {
    let mut arms = path.choices.iter().filter_map(|choice| choice.arm);
    arms.any(|arm| matches!(role(records, arm.into()), Role::Stimulus | Role::Loss))
}

/// Returns the bias of a round that cuts off the actors in the bit set `isolated`.
pub(super) fn round(records: &[ArmRecord], isolated: u16, rng: &mut Rng) -> Bias {
    let mut bias = NEUTRAL;
    bias.positions.fill(LOSS_PENALTY as i8);
    bias.exempts_data = true;
    for (arm, penalty) in bias.arms[..records.len()].iter_mut().enumerate() {
        *penalty = match role(records, arm) {
            Role::Reaction | Role::Delivery => 0,
            Role::Stimulus => rng.u8(STIMULUS_PENALTIES),
            Role::Loss => LOSS_PENALTY,
        };
    }

    partition(&mut bias, isolated, CUT_PENALTY);
    bias
}

/// Returns a bias that is independent of earlier ones.
pub(super) fn fresh(records: &[ArmRecord], rng: &mut Rng) -> Bias {
    let mut bias = NEUTRAL;
    draw_weights(&mut bias, records, 1, rng);
    draw_schedule(&mut bias, rng);
    bias
}

/// Returns a bias that slows down a random selection of arms, whatever their roles.
pub(super) fn swarm(records: &[ArmRecord], rng: &mut Rng) -> Bias {
    let mut bias = NEUTRAL;
    for penalty in &mut bias.arms[..records.len()] {
        if rng.u8(..100) < SWARM_PERCENT {
            *penalty = SWARM_PENALTY;
        }
    }
    bias
}

/// Makes `bias` prefer the actor that has taken the step with this path.
pub(super) fn follow(bias: &mut Bias, path: &ChoicePath) {
    bias.actors.fill(0);
    if let Some(choice) = path.choices.iter().find(|choice| choice.actors != 0) {
        for (actor, penalty) in bias.actors.iter_mut().enumerate() {
            *penalty = u8::from(choice.actors >> actor & 1 == 0);
        }
    }
}

/// Returns a variation of `parent`, for the next phase of a walk.
pub(super) fn mutated(parent: &Bias, records: &[ArmRecord], rng: &mut Rng) -> Bias {
    // Redraw every penalty after a calm phase. Otherwise the later elements of sets would stay starved.
    let was_calm = parent.positions == CALM_POSITIONS;
    let spacing = if was_calm { 1 } else { 4 };

    let mut bias = parent.clone();
    draw_weights(&mut bias, records, spacing, rng);
    if rng.u8(..4) > 0 {
        draw_schedule(&mut bias, rng);
    }
    bias
}

/// Returns the bias for one step that is likely to be a fault, at one of the `actors` in this bit set if there are any.
pub(super) fn faulty(records: &[ArmRecord], actors: u16) -> Bias {
    let mut bias = NEUTRAL;
    for (arm, penalty) in bias.arms.iter_mut().enumerate() {
        *penalty = if role(records, arm) == Role::Reaction {
            3
        } else {
            0
        };
    }
    for (actor, penalty) in bias.actors.iter_mut().enumerate() {
        *penalty = if actors == 0 || actors >> actor & 1 == 1 {
            0
        } else {
            4
        };
    }
    bias
}

/// Draws the penalties of one in `spacing` choice points again, or those of all for a calm phase.
fn draw_weights(bias: &mut Bias, records: &[ArmRecord], spacing: usize, rng: &mut Rng) {
    if rng.u8(..100) < CALM_PERCENT {
        return draw_calm_weights(bias, records, rng);
    }

    let slowed_percent = [0, 5, 10, 20][rng.usize(..4)];
    let ordered_percent = [0, 50, 100, 100, 100][rng.usize(..5)];
    let fault_penalty = rng.u8(2..=9);

    let mut site = rng.usize(..spacing);
    while site < SITE_COUNT {
        bias.arms[site] = match rng.u8(..100) < slowed_percent {
            true if rng.u8(..3) == 0 => STARVED,
            true => rng.u8(1..=6),
            false => 0,
        };
        if role(records, site) != Role::Reaction {
            bias.arms[site] += rng.u8(fault_penalty / 2..=fault_penalty);
        }

        // The first element of a set is often the benign one, such as the empty set of lost messages.
        bias.positions[site] = match rng.u8(..100) < ordered_percent {
            true if rng.u8(..4) == 0 => -rng.i8(1..=4),
            true => rng.i8(1..=8),
            false => 0,
        };
        site += rng.usize(1..2 * spacing);
    }
}

/// Prefers the benign alternative at every choice point. The macro of a lossy link has a choice point at each of its
/// uses, and independent draws would hardly ever agree on all of them.
fn draw_calm_weights(bias: &mut Bias, records: &[ArmRecord], rng: &mut Rng) {
    let fault_penalty = rng.u8(4..=9);
    bias.positions = CALM_POSITIONS;
    bias.arms.fill(0);

    // The roles are only guesses, so some phases exchange them.
    let [delivery_penalty, loss_penalty] = if rng.u8(..4) > 0 {
        [0, STARVED]
    } else {
        [STARVED, 0]
    };
    for (arm, penalty) in bias.arms[..records.len()].iter_mut().enumerate() {
        *penalty = match role(records, arm) {
            Role::Reaction => 0,
            Role::Stimulus if rng.bool() => STARVED,
            Role::Stimulus => fault_penalty,
            Role::Delivery => delivery_penalty,
            Role::Loss => loss_penalty,
        };
    }
}

/// Draws the actors, links and messages that are starved.
fn draw_schedule(bias: &mut Bias, rng: &mut Rng) {
    bias.actors.fill(0);
    bias.links.as_flattened_mut().fill(0);
    bias.records.fill(0);

    let kind = rng.u8(..7);
    let mut starve = |penalties: &mut [u8], one_in: u8| {
        penalties.fill_with(|| if rng.u8(..one_in) == 0 { STARVED } else { 0 });
    };
    match kind {
        0 => starve(&mut bias.actors, 3),
        1 => starve(bias.links.as_flattened_mut(), 4),
        2 => starve(&mut bias.records, 5),
        3 => bias.actors.fill_with(|| rng.u8(..5)),
        4 => partition(bias, rng.u16(..), STARVED),
        _ => {}
    }
}

/// Penalizes exactly the links between the actors in the bit set `side` and the others.
pub(super) fn partition(bias: &mut Bias, side: u16, penalty: u8) {
    bias.actors.fill(0);
    bias.records.fill(0);
    for (from, links) in bias.links.iter_mut().enumerate() {
        for (to, link) in links.iter_mut().enumerate() {
            let crosses_partition = (side >> from ^ side >> to) & 1 == 1;
            *link = if crosses_partition { penalty } else { 0 };
        }
    }
}
