//! The analysis that finds the reads whose answer a critical section may reject.
//!
//! It is a taint analysis of the code after the read, with constant propagation for a Boolean answer. It errs towards
//! rejection, which costs states.

use std::collections::{BTreeSet, HashMap};

use super::resources::{Resource, Resources};
use super::slice::Taint;
use super::split::{Split, split_block, split_steps};
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::contract::WriteEffect;
use crate::ir::environment::Marker;
use crate::ir::normal::{Block, End, Jump, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind, Model, VariableId};

/// A read through a mapping macro.
pub(super) struct ReadSite<'s> {
    pub(super) bound: BoundId,
    pub(super) parameter: VariableId,
    pub(super) indices: &'s [Expr],
    pub(super) span: Span,
    pub(super) split: Split<'s>,
    end: &'s End,
}

/// The possible results of the code after a read.
#[derive(Default)]
pub(super) struct Outcome {
    /// `true` if a path may block because of the answer.
    pub(super) rejects: bool,
    /// The jump at the end of each path that may commit, or `None` for a call or a return.
    pub(super) jumps: Vec<Option<Jump>>,
    /// The names in the conditions that mention the answer, but that it does not decide.
    undecided: Vec<BoundId>,
}

/// Splits the `read` block of `resource` at each `hold()`.
pub(super) fn hold_points(model: &Model, resource: Resource) -> Vec<Split<'_>> {
    let environment = &model.environment;
    let Some(body) = environment.marked.get(&resource.mapping) else {
        return Vec::new();
    };
    split_steps(&body.read, &|step| {
        environment.marker(step) == Some(Marker::Hold)
    })
}

/// Returns the answers that `resource` can hold: a Boolean constant, or `None` for any other.
pub(super) fn held_answers(model: &Model, resource: Resource) -> BTreeSet<Option<bool>> {
    let answer = |point: &Split<'_>| {
        let Some(Step::Yield(Expr {
            kind: ExprKind::Bool(answer),
            ..
        })) = point.after.last()
        else {
            return None;
        };
        Some(*answer)
    };
    hold_points(model, resource).iter().map(answer).collect()
}

/// Returns the reads of `block` whose answer can be held.
pub(super) fn read_sites<'s>(
    model: &Model,
    resources: &Resources,
    block: &'s Block,
) -> Vec<ReadSite<'s>> {
    let can_hold = |resource: Resource| !hold_points(model, resource).is_empty();
    read_sites_of(resources, block, &can_hold)
}

/// Returns the reads of `block` that may reach a resource which `is_relevant` accepts.
pub(super) fn read_sites_of<'s>(
    resources: &Resources,
    block: &'s Block,
    is_relevant: &dyn Fn(Resource) -> bool,
) -> Vec<ReadSite<'s>> {
    let is_wanted = |step: &Step| matches!(step, Step::Read { parameter, .. } if resources.mapped(*parameter).into_iter().any(is_relevant));

    let site = |(split, end): (Split<'s>, &'s End)| {
        let Step::Read {
            bound,
            parameter,
            indices,
            span,
        } = split.step
        else {
            return None;
        };
        Some(ReadSite {
            bound: *bound,
            parameter: *parameter,
            indices,
            span: *span,
            split,
            end,
        })
    };
    split_block(block, &is_wanted)
        .into_iter()
        .filter_map(site)
        .collect()
}

impl ReadSite<'_> {
    /// Returns `true` if the section at `label` may be stuck with a held answer, but could go on with another one.
    pub(super) fn may_reject(
        &self,
        model: &Model,
        resources: &Resources,
        resource: Resource,
        label: Symbol,
    ) -> bool {
        // A read does not consume a grantor's expiry, so a section that polls for its absence is stuck too.
        let contract = resource.contract(model);
        let is_permanent = contract.write == WriteEffect::Restart && contract.repeats_answer;

        held_answers(model, resource).into_iter().any(|answer| {
            let held = self.outcome(model, resources, answer);
            let other = self.outcome(model, resources, answer.map(|answer| !answer));
            let polls = is_permanent && held.jumps.contains(&Some(Jump::Label(label)));
            (held.rejects || polls) && !other.jumps.is_empty()
        })
    }

    /// Follows the rest of the section after a read of `answer`, or of an unknown value if that is `None`.
    pub(super) fn outcome(
        &self,
        model: &Model,
        resources: &Resources,
        answer: Option<bool>,
    ) -> Outcome {
        let constants = answer
            .map(|answer| (self.bound, answer))
            .into_iter()
            .collect();
        let mut flow = Flow {
            model,
            resources,
            constants,
            taint: Taint::default(),
            outcome: Outcome::default(),
        };

        flow.taint.add_results(resources, self.split.step);
        flow.block(&self.split.after, self.end, false);
        flow.outcome
    }
}

/// The state of the analysis of one answer.
struct Flow<'m> {
    model: &'m Model,
    resources: &'m Resources,
    constants: HashMap<BoundId, bool>,
    /// The names that depend on the answer.
    taint: Taint,
    outcome: Outcome,
}

impl Flow<'_> {
    /// Follows a block. `is_controlled` is `true` if the answer decides whether the block runs.
    fn block(&mut self, steps: &[Step], end: &End, is_controlled: bool) {
        if !self.steps(steps, is_controlled) {
            return;
        }

        match end {
            End::Goto(jump) => self.outcome.jumps.push(Some(jump.clone())),
            End::Return | End::Call(..) => self.outcome.jumps.push(None),
            End::Either(arms) => arms
                .iter()
                .for_each(|arm| self.block(&arm.steps, &arm.end, is_controlled)),
            End::If(condition, then, otherwise) => {
                let is_controlled = is_controlled || self.taint.reaches(condition);
                for arm in self.possible_arms(condition, then, otherwise) {
                    self.block(&arm.steps, &arm.end, is_controlled);
                }
            }
        }
    }

    /// Follows `steps`, and returns `false` if they always block.
    fn steps(&mut self, steps: &[Step], is_controlled: bool) -> bool {
        steps.iter().all(|step| self.step(step, is_controlled))
    }

    fn step(&mut self, step: &Step, is_controlled: bool) -> bool {
        let is_dependent = is_controlled || self.taint.reaches_step(self.resources, step);
        if is_dependent {
            self.taint.add_results(self.resources, step);
        }

        match step {
            Step::Let { bound, value, .. } => self
                .constants
                .extend(self.truth(value).map(|value| (*bound, value))),
            Step::Pick { .. } => self.outcome.rejects |= is_dependent,
            Step::Await(condition) => {
                let truth = self.truth(condition);
                self.outcome.rejects |= is_dependent && truth != Some(true);
                return truth != Some(false);
            }
            Step::Read { parameter, .. } => {
                self.outcome.rejects |=
                    is_dependent && !self.resources.blocking(*parameter, false).is_empty();
            }
            Step::Write {
                parameter, indices, ..
            } => {
                // No standard macro blocks because of the value that is written.
                let is_directed =
                    is_controlled || indices.iter().any(|index| self.taint.reaches(index));
                let depends =
                    |resource: &Resource| is_directed || resource.kind(self.model).is_none();
                self.outcome.rejects |= is_dependent
                    && self
                        .resources
                        .blocking(*parameter, true)
                        .iter()
                        .any(depends);
            }
            Step::If(condition, then, otherwise) => {
                let arms = self.possible_arms(condition, then, otherwise);
                return self.arms(arms, is_dependent);
            }
            Step::Either(arms) => return self.arms(arms.iter().collect(), is_dependent),
            Step::Assign { .. }
            | Step::AssignMapped { .. }
            | Step::Yield(_)
            | Step::Assert(_)
            | Step::Print(_) => {}
        }
        true
    }

    /// Follows all `arms`, and returns `false` if each always blocks.
    fn arms(&mut self, arms: Vec<&Vec<Step>>, is_controlled: bool) -> bool {
        let mut may_pass = false;
        for arm in arms {
            may_pass |= self.steps(arm, is_controlled);
        }
        may_pass
    }

    fn possible_arms<T>(&mut self, condition: &Expr, then: T, otherwise: T) -> Vec<T> {
        match self.truth(condition) {
            Some(true) => vec![then],
            Some(false) => vec![otherwise],
            None => {
                if condition
                    .any(&mut |e| matches!(e.kind, ExprKind::Bound(bound) if self.constants.contains_key(&bound)))
                {
                    condition.any(&mut |e| {
                        self.outcome.undecided.extend(if let ExprKind::Bound(bound) = e.kind {
                            Some(bound)
                        } else {
                            None
                        });
                        false
                    });
                }
                vec![then, otherwise]
            }
        }
    }

    /// Evaluates a condition in three-valued logic.
    fn truth(&self, e: &Expr) -> Option<bool> {
        let junction = |operands: &[Expr], decisive: bool| {
            let values: Vec<_> = operands.iter().map(|operand| self.truth(operand)).collect();
            if values.contains(&Some(decisive)) {
                return Some(decisive);
            }
            (!values.contains(&None)).then_some(!decisive)
        };

        match &e.kind {
            ExprKind::Bool(value) => Some(*value),
            ExprKind::Bound(bound) => self.constants.get(bound).copied(),
            ExprKind::And(operands) => junction(operands, false),
            ExprKind::Or(operands) => junction(operands, true),
            ExprKind::Builtin(operator, operands) => match (operator.id, &operands[..]) {
                (Op::Not, [operand]) => Some(!self.truth(operand)?),
                (Op::Equal, [left, right]) => Some(self.truth(left)? == self.truth(right)?),
                (Op::NotEqual, [left, right]) => Some(self.truth(left)? != self.truth(right)?),
                _ => None,
            },
            _ => None,
        }
    }
}

/// Returns `true` if a path of `block` restarts `timer` without reading it, and may change nothing else.
///
/// The model stutters on such a path, so fairness would make the timer fire. A real timer is postponed forever.
pub(super) fn may_postpone(
    model: &Model,
    resources: &Resources,
    block: &Block,
    timer: Resource,
    label: Symbol,
) -> bool {
    let is_own = |parameter| {
        resources
            .mapped(parameter)
            .iter()
            .any(|other| other.id(model) == timer.id(model))
    };
    let is_timer = |resource: &Resource| resource.contract(model).write == WriteEffect::Restart;
    let has_effect = |step: &Step| match step {
        Step::Read { parameter, .. } => {
            is_own(*parameter) || !resources.blocking(*parameter, false).is_empty()
        }
        Step::Write { parameter, .. } => !resources.mapped(*parameter).iter().all(is_timer),
        Step::Let { .. }
        | Step::Pick { .. }
        | Step::Await(_)
        | Step::Assert(_)
        | Step::Print(_) => false,
        Step::Assign { .. }
        | Step::AssignMapped { .. }
        | Step::Yield(_)
        | Step::If(..)
        | Step::Either(_) => false,
    };
    if !is_timer(&timer) {
        return false;
    }

    let restarts = split_block(
        block,
        &|step| matches!(step, Step::Write { parameter, .. } if is_own(*parameter)),
    );
    restarts.iter().any(|(split, end)| {
        may_stay(end, label) && !split.before.iter().chain(&split.after).any(has_effect)
    })
}

/// Returns `true` if a polling step tests the timer of `site` together with another one, as in `if (one /\ other)`.
///
/// Each poll restarts a timer that has fired, so real timers need never be seen to fire together.
pub(super) fn may_miss(
    model: &Model,
    resources: &Resources,
    site: &ReadSite<'_>,
    sites: &[ReadSite<'_>],
    label: Symbol,
) -> bool {
    let is_timer = |site: &ReadSite<'_>| {
        resources
            .mapped(site.parameter)
            .iter()
            .any(|resource| resource.is_timer(model))
    };
    let outcome = site.outcome(model, resources, Some(true));
    let is_partner = |other: &ReadSite<'_>| {
        other.bound != site.bound && is_timer(other) && outcome.undecided.contains(&other.bound)
    };

    outcome.jumps.contains(&Some(Jump::Label(label))) && sites.iter().any(is_partner)
}

fn may_stay(end: &End, label: Symbol) -> bool {
    matches!(end, End::Goto(Jump::Label(next)) if *next == label)
        || end.blocks().iter().any(|block| may_stay(&block.end, label))
}
