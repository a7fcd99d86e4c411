//! The branches of `@fair` statements, and the limits of the fairness that a node gives them.
//!
//! In: a resolved model and its annotated statements. Out: the normal form with a marker at the start of each fair branch
//! and of each of its rivals. `back::tla` turns the [paths through](paths_through) those markers into actions.
//!
//! The runtime tries the paths of a label in a cycle, so it takes a branch that is enabled at every step of that label.
//! Two things limit that guarantee:
//!
//! * After another choice, the branch is on several paths, and each may be blocked whenever its turn comes.
//! * A model's timer may fire at once, and its message can be read as soon as it is sent. The real ones take time, in
//!   which a *rival* path can restart the timer or take the message, and can do so again and again.

use std::collections::BTreeSet;

use super::rejection::read_sites_of;
use super::resources::{Resource, Resources};
use super::split::split_block;
use crate::base::diagnostic::Diagnostics;
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::front::resolve::inner_mut;
use crate::ir::contract::WriteEffect;
use crate::ir::environment::{FairBranch, Marker};
use crate::ir::normal::{Block, End, Normal, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind, Model, Standard, Stmt, StmtKind, VariableId};
use crate::ir::scenario::Scenario;
use crate::ir::trees::Trees;
use crate::middle::annotations::fair::{FairChoice, ignored};
use crate::middle::normalize::normalize;

/// A mapped variable, with `true` for its writes or `false` for its reads.
type AccessKind = (VariableId, bool);

/// Normalizes `model` with the markers for `choices`. Returns `None` if no branch is fair.
pub(crate) fn mark_fair_branches(
    model: &Model,
    choices: &[FairChoice],
    scenario: &Scenario,
    out: &mut Diagnostics,
) -> Option<Trees> {
    if choices.is_empty() {
        return None;
    }

    let mut model = model.clone();
    let mut starts = Vec::new();
    for archetype in 0..model.archetypes.len() {
        let mut body = std::mem::take(&mut model.archetypes[archetype].body);
        let own = choices
            .iter()
            .filter(|it| it.procedure.is_none() && it.archetype.index() == archetype);
        mark_arms(&mut model, &mut body, &Vec::from_iter(own), &mut starts);
        model.archetypes[archetype].body = body;
    }
    for procedure in 0..model.procedures.len() {
        let mut body = std::mem::take(&mut model.procedures[procedure].body);
        let own = choices
            .iter()
            .filter(|it| it.procedure.is_some_and(|id| id.index() == procedure));
        mark_arms(&mut model, &mut body, &Vec::from_iter(own), &mut starts);
        model.procedures[procedure].body = body;
    }

    let mut normal = normalize(&mut model, &mut Diagnostics::default());
    let resources = Resources::of(&model, &normal);
    let mut reported = BTreeSet::new();

    for (choice, start) in starts {
        let sections = match choice.procedure {
            Some(procedure) => &normal.procedures[procedure.index()].sections,
            None => &normal.archetypes[choice.archetype.index()].sections,
        };
        let has_start = |step: &Step| model.environment.marker(step) == Some(start);
        let Some(section) = sections.iter().position(|it| it.block.any_step(&has_start)) else {
            continue;
        };

        let block = &sections[section].block;
        let is_choice = |step: &Step| matches!(step, Step::Pick { .. } | Step::Either(_));
        let splits = split_block(block, &has_start);
        let mut earlier = splits.iter().flat_map(|(split, _)| &split.before);
        if earlier.any(|step| step.any(&is_choice)) {
            if reported.insert(choice.annotation) {
                out.push(
                    ignored(choice.annotation)
                        .because("after another choice of the same step, a node may never take an enabled branch")
                        .help("start the step with the `either`, and move the other choice into its branches"),
                );
            }
            continue;
        }

        let contested = contested_accesses(&model, &resources, scenario, block, start);
        let mut branch = FairBranch {
            archetype: choice.archetype,
            procedure: choice.procedure,
            section,
            start,
            rivals: Vec::new(),
        };
        mark_rivals(&mut model, &mut normal, &resources, &contested, &mut branch);
        model.environment.fair_branches.push(branch);
    }

    let has_branches = !model.environment.fair_branches.is_empty();
    has_branches.then_some(Trees { model, normal })
}

/// Returns the paths of `block` that pass `marker`, or `None` if it has no such marker.
pub(crate) fn paths_through(model: &Model, block: &Block, marker: Marker) -> Option<Block> {
    let is_marker = |step: &Step| model.environment.marker(step) == Some(marker);
    let (split, end) = split_block(block, &is_marker).into_iter().next()?;

    // The condition of an `if` has become a guard, of which TLC would evaluate every alternative.
    let mut steps = split.before;
    for step in &mut steps {
        let Step::Await(guard) = step else { continue };
        let is_decided_at_once = |e: &Expr| {
            matches!(
                e.kind,
                ExprKind::Bool(_) | ExprKind::Builtin(..) | ExprKind::Variable(_)
            )
        };
        if !is_decided_at_once(guard) {
            let truth = Expr {
                kind: ExprKind::Bool(true),
                ..*guard
            };
            guard.kind = ExprKind::Builtin(Op::Equal.row(), vec![guard.clone(), truth]);
        }
    }

    steps.extend(split.after);
    Some(Block {
        steps,
        end: end.clone(),
    })
}

/// Returns a new marker, and the `TRUE` that stands for it.
fn new_marker(model: &mut Model, span: Span) -> (Marker, Expr) {
    let marker = Marker::Path(model.environment.markers.len());
    let condition = model.expr(ExprKind::Bool(true), span);
    model.environment.markers.insert(condition.id, marker);
    (marker, condition)
}

/// Starts each branch of the `choices` in `list` with a marker, and adds those markers to `starts`.
fn mark_arms<'c>(
    model: &mut Model,
    list: &mut [Stmt],
    choices: &[&'c FairChoice],
    starts: &mut Vec<(&'c FairChoice, Marker)>,
) {
    for statement in list {
        let span = statement.span;
        let is_either = matches!(statement.kind, StmtKind::Either(_));

        // A procedure's statement has one choice for each archetype that runs it.
        let mut own = choices.to_vec();
        own.retain(|it| is_either && it.statement == span);

        for inner in inner_mut(&mut statement.kind) {
            if !own.is_empty() {
                let (marker, condition) = new_marker(model, span);
                let guard = Stmt {
                    label: None,
                    kind: StmtKind::Await(condition),
                    span,
                };
                inner.insert(0, guard);
                starts.extend(own.iter().map(|choice| (*choice, marker)));
            }
            mark_arms(model, inner, choices, starts);
        }
    }
}

/// Returns the accesses with which another path can keep the real branch at `start` waiting, although the model's
/// is enabled.
fn contested_accesses(
    model: &Model,
    resources: &Resources,
    scenario: &Scenario,
    block: &Block,
    start: Marker,
) -> BTreeSet<AccessKind> {
    let shared = shared_reads(model, resources, block, start);
    let mut contested = BTreeSet::new();

    let mut add = |step: &Step| match step {
        Step::Read {
            bound, parameter, ..
        } if !shared.contains(bound) => {
            for resource in resources.mapped(*parameter) {
                let is_held = holds_answers(model, resource);
                let is_consumed = is_held || resources.changes_on_read(resource);
                contested.extend(is_consumed.then_some((resource.variable, false)));
                contested.extend(is_held.then_some((resource.variable, true)));
            }
        }
        // A real link has room only once the acknowledgements arrive.
        Step::Write { parameter, .. } => {
            for resource in resources.mapped(*parameter) {
                let standard = model.mapping_macros[resource.mapping.index()].standard;
                let name = &*model.variable(resource.variable).name;
                let is_limited = standard.is_some_and(Standard::ignores_capacity)
                    && scenario.capacities.contains_key(name);
                let is_bounded = is_limited || standard.is_some_and(Standard::has_capacity);
                contested.extend(is_bounded.then_some((resource.variable, true)));
            }
        }
        Step::Read { .. } | Step::Let { .. } | Step::Pick { .. } | Step::Assign { .. } => {}
        Step::AssignMapped { .. } | Step::Yield(_) | Step::Await(_) | Step::Assert(_) => {}
        Step::Print(_) | Step::If(..) | Step::Either(_) => {}
    };
    if let Some(paths) = paths_through(model, block, start) {
        paths.each_step(&mut add);
    }
    contested
}

/// Returns `true` if `resource` has an answer ready after a while, which the next read or write uses up.
fn holds_answers(model: &Model, resource: Resource) -> bool {
    let environment = &model.environment;
    let body = environment.marked.get(&resource.mapping);
    resource.contract(model).write != WriteEffect::Immediate
        || body.is_some_and(|body| environment.contains(&body.read, Marker::Hold))
}

/// Returns the reads that favour no branch of the `either` of `start`, because the step goes on to that statement with
/// every answer that does not block it, as in `await timer; either …`.
fn shared_reads(
    model: &Model,
    resources: &Resources,
    block: &Block,
    start: Marker,
) -> Vec<BoundId> {
    let leading = leading_steps(model, &block.steps, Some(&block.end), start);
    let mut sites = read_sites_of(resources, block, &|_| true);

    sites.retain(|site| {
        let outcome = |answer| site.outcome(model, resources, answer);
        let is_awaited = outcome(Some(false)).jumps.is_empty() && !outcome(Some(true)).rejects;
        let is_leading = leading
            .iter()
            .any(|step| std::ptr::eq(step, site.split.step));
        is_leading && (is_awaited || !outcome(None).rejects)
    });
    sites.iter().map(|site| site.bound).collect()
}

/// Returns the steps before the `either` of `start` in its own list. There are none if another `either` encloses it.
fn leading_steps<'s>(
    model: &Model,
    steps: &'s [Step],
    end: Option<&'s End>,
    start: Marker,
) -> &'s [Step] {
    let is_start = |step: &Step| model.environment.marker(step) == Some(start);

    if let Some(position) = steps.iter().position(|step| step.any(&is_start)) {
        let mut arms = steps[position].inner().into_iter();
        if matches!(steps[position], Step::If(..)) {
            let arm = arms.find(|arm| model.environment.contains(arm, start));
            return arm.map_or(&[], |arm| leading_steps(model, arm, None, start));
        }
        let is_own = arms.flatten().any(is_start);
        return if is_own { &steps[..position] } else { &[] };
    }

    let mut arms = end.into_iter().flat_map(End::blocks);
    match arms.find(|arm| arm.any_step(&is_start)) {
        Some(arm) if matches!(end, Some(End::If(..))) => {
            leading_steps(model, &arm.steps, Some(&arm.end), start)
        }
        Some(arm) if arm.steps.iter().any(is_start) => steps,
        Some(_) | None => &[],
    }
}

/// Marks each list of steps outside `branch` that has one of the `contested` accesses.
fn mark_rivals(
    model: &mut Model,
    normal: &mut Normal,
    resources: &Resources,
    contested: &BTreeSet<AccessKind>,
    branch: &mut FairBranch,
) {
    let archetype = &mut normal.archetypes[branch.archetype.index()];
    let bodies = std::iter::once(archetype).chain(&mut normal.procedures);
    let mut search = RivalSearch {
        model,
        resources,
        contested,
        branch,
    };

    for section in bodies.flat_map(|body| &mut body.sections) {
        search.block(&mut section.block);
    }
}

struct RivalSearch<'a> {
    model: &'a mut Model,
    resources: &'a Resources,
    contested: &'a BTreeSet<AccessKind>,
    branch: &'a mut FairBranch,
}

impl RivalSearch<'_> {
    fn block(&mut self, block: &mut Block) {
        if !self.list(&mut block.steps) {
            for arm in block.end.blocks_mut() {
                self.block(arm);
            }
        }
    }

    /// Returns `true` if every path through `steps` now has a marker of the branch or of a rival.
    fn list(&mut self, steps: &mut Vec<Step>) -> bool {
        let is_start = |step: &Step| self.model.environment.marker(step) == Some(self.branch.start);
        if steps.iter().any(is_start) {
            return true;
        }

        // A marker between two steps could separate the parts of a simultaneous assignment.
        if let Some(span) = steps.iter().find_map(|step| self.contested_span(step)) {
            let (marker, condition) = new_marker(self.model, span);
            steps.insert(0, Step::Await(condition));
            self.branch.rivals.push(marker);
            return true;
        }

        for inner in steps.iter_mut().flat_map(Step::inner_mut) {
            self.list(inner);
        }
        false
    }

    fn contested_span(&self, step: &Step) -> Option<Span> {
        let (Step::Read {
            parameter, span, ..
        }
        | Step::Write {
            parameter, span, ..
        }) = step
        else {
            return None;
        };
        let is_write = matches!(step, Step::Write { .. });
        let is_contested = |it: &Resource| self.contested.contains(&(it.variable, is_write));
        let mapped = self.resources.mapped(*parameter);
        mapped.iter().any(is_contested).then_some(*span)
    }
}
