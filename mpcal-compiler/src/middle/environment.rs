//! Environment steps: makes the environment's choices binding for deadlock and liveness.
//!
//! A critical section is enabled if any of its paths is, so a guard selects among the choices of a mapping macro, and
//! fairness forces a fault on a process that has no other step. Real resources do neither. This pass gives the affected
//! sections extra steps that stay at their label:
//!
//! ```text
//! either { …the section… }
//! or { …the read block up to hold()…; xHeld[<<self>>] := …the answer… }     later reads resume after hold()
//! or { await ~faultsEnded; faultsEnded := TRUE }                            fault() blocks from now on
//! ```
//!
//! The members of an open set also get steps for their [`departures`], and [`equal_indices`] adds steps that only fail.
//! The calls of [`effects`] land in actions that belong to no process, so only the translations get their tables.
//!
//! In: a model in normal form. Out: the model that the checker and both translations use. It has every behaviour of the
//! original, and needs no new process and no new fairness condition, so `pcal.trans` can translate it. An answer is held
//! only where [`rejection`] finds that a guard may depend on it, which spares most models the extra states.
//!
//! Generated code, trace validation and the simulator's invariants use the model without these steps.

mod builder;
mod departures;
mod effects;
mod equal_indices;
mod fair_branches;
mod faults;
mod held;
mod link_as_queue;
mod one_step;
mod rejection;
mod resources;
mod scenario;
mod slice;
mod split;
mod unacknowledged;
mod unbounded;
mod views;

pub(crate) use effects::add_effect_tables;
pub(crate) use fair_branches::{mark_fair_branches, paths_through};
pub(crate) use link_as_queue::warn_links_as_queues;
pub(crate) use one_step::check_answers_in_one_step;
pub(crate) use scenario::apply_scenario;
pub(crate) use unbounded::BoundRemover;

use std::collections::BTreeSet;

use self::builder::Builder;
use self::held::HeldAnswers;
use self::resources::Resources;
use crate::base::source::Sources;
use crate::ir::normal::{Block, Body, End, Jump, Normal, Section, Step};
use crate::ir::resolved::{Model, VariableId};
use crate::ir::scenario::Scenario;

/// Adds the environment steps to a model. `is_free` accepts the names that the surrounding module leaves to variables.
pub(crate) fn add_steps(
    sources: &Sources,
    model: &mut Model,
    normal: &mut Normal,
    scenario: &Scenario,
    is_free: &dyn Fn(&str) -> bool,
) {
    if !model.may_have_environment_steps() {
        return;
    }

    let resources = Resources::of(model, normal);
    let labels = normal.sections().map(|section| section.label).collect();
    let has_faults = normal
        .sections()
        .any(|section| !faults::forcible(model, &resources, &section.block).is_empty());

    let Normal {
        archetypes,
        procedures,
        mapping_macros,
    } = normal;
    let mut bodies: Vec<&mut Body> = archetypes.iter_mut().chain(procedures).collect();
    let mut builder = Builder {
        model,
        macros: mapping_macros,
        span: Default::default(),
        labels,
        is_free,
    };
    if has_faults && !scenario.has_endless_faults {
        faults::guard_faults(&mut builder);
        views::forget_at_exit(&mut builder, &mut bodies);
    }

    let departable = departures::declare(&mut builder, &bodies);
    let mut held = HeldAnswers::new(&resources);
    for (body, departable) in bodies.iter_mut().zip(&departable) {
        for section in &mut body.sections {
            add_to_section(
                sources,
                &mut builder,
                &mut held,
                &resources,
                departable,
                section,
            );
        }
    }

    // An answer that is held at one label is consumed at any label, so this needs the complete set of held resources.
    for section in bodies.iter_mut().flat_map(|body| &mut body.sections) {
        section
            .block
            .each_mut(&mut |block| held.redirect_accesses(&mut builder, &mut block.steps));
    }
}

fn add_to_section(
    sources: &Sources,
    builder: &mut Builder<'_>,
    held: &mut HeldAnswers<'_>,
    resources: &Resources,
    departable: &BTreeSet<VariableId>,
    section: &mut Section,
) {
    let label = section.label;
    let span = section.span;
    let mut extend = |block: &mut Block| {
        let mut added = held.hold_steps(builder, block, label);
        added.extend(equal_indices::failing_steps(
            sources, builder, resources, block, label,
        ));
        builder.span = span;
        added.extend(faults::end_step(builder, resources, block));
        if added.is_empty() && departable.is_empty() {
            return false;
        }

        let stay = |steps| Block {
            steps,
            end: End::Goto(Jump::Label(label)),
        };
        let written = std::mem::replace(block, stay(Vec::new()));
        let mut arms = vec![written];
        arms.extend(added.into_iter().map(stay));
        for variable in departable {
            arms.extend(departures::steps(builder, *variable, label));
        }
        block.end = End::Either(arms);
        true
    };

    // A loop whose condition uses no mapping macro gets the steps inside its arms, and so remains a `while`.
    let is_plain = |step: &Step| matches!(step, Step::Read { parameter, .. } if resources.mapped(*parameter).is_empty());
    let is_plain_loop = section.is_loop && section.block.steps.iter().all(is_plain);
    if is_plain_loop {
        for arm in section.block.end.blocks_mut() {
            extend(arm);
        }
    } else if extend(&mut section.block) {
        section.is_loop = false;
    }
}
