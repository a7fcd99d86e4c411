//! The random [biases](Bias) of guided walks.
//!
//! * **Swarm testing** (Groce et al., 2012): each walk slows down or leaves out its own selection of actions.
//! * **Spread faults**: an action that is nearly always enabled, such as a timeout or a crash, is slowed down. It would
//!   otherwise spend its budget in the first steps.
//! * **Priority schedules** (PCT, Burckhardt et al., 2010): each phase of a walk starves some actors, links or messages.
//! * **Calm phases**: most phases avoid losses and leave out half of the faults, so that long exchanges complete.
//! * **Lasting partitions**: a phase may isolate the actors that have just communicated from the others. A rare state
//!   often exists only because the others have not heard of it.

use fastrand::Rng;
use mpcal_eval::sampling::{ArmRecord, Bias, ACTOR_COUNT, SITE_COUNT};

/// The penalty of a step that should wait until hardly any other is enabled.
const STARVED: u8 = 12;

/// The share of phases that are calm.
const CALM_PERCENT: u8 = 70;

const CALM_POSITIONS: [i8; SITE_COUNT] = [STARVED as i8; SITE_COUNT];

const NEUTRAL: Bias = Bias {
    arms: [0; SITE_COUNT],
    positions: [0; SITE_COUNT],
    actors: [0; ACTOR_COUNT],
    links: [[0; ACTOR_COUNT]; ACTOR_COUNT],
    records: [0; 64],
};

/// Returns a bias that is independent of earlier ones.
pub(super) fn fresh(records: &[ArmRecord], rng: &mut Rng) -> Bias {
    let mut bias = NEUTRAL;
    draw_weights(&mut bias, records, 1, rng);
    draw_schedule(&mut bias, rng);
    bias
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
    for (penalty, record) in bias.arms.iter_mut().zip(records) {
        *penalty = if is_spontaneous(record) { 0 } else { 3 };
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

fn is_spontaneous(record: &ArmRecord) -> bool {
    record.enabled_count / 3 > record.disabled_count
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
        if records.get(site).is_some_and(is_spontaneous) {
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
    for (penalty, record) in bias.arms.iter_mut().zip(records) {
        *penalty = match is_spontaneous(record) {
            true if rng.bool() => STARVED,
            true => fault_penalty,
            false => 0,
        };
    }

    // Of two arms that are both always enabled, such as delivery and loss, only one is a fault: usually the second.
    let penalties = if rng.u8(..4) > 0 {
        [0, STARVED]
    } else {
        [STARVED, 0]
    };
    for (first, record) in records.iter().enumerate() {
        let second = (first + 1) % SITE_COUNT;
        if record.is_first_of_two && is_spontaneous(record) && is_spontaneous(&records[second]) {
            [bias.arms[first], bias.arms[second]] = penalties;
        }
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
        4 => partition(bias, rng.u16(..)),
        _ => {}
    }
}

/// Starves exactly the links between the actors in the bit set `side` and the others.
pub(super) fn partition(bias: &mut Bias, side: u16) {
    bias.actors.fill(0);
    bias.records.fill(0);
    for (from, links) in bias.links.iter_mut().enumerate() {
        for (to, link) in links.iter_mut().enumerate() {
            let crosses_partition = (side >> from ^ side >> to) & 1 == 1;
            *link = if crosses_partition { STARVED } else { 0 };
        }
    }
}
