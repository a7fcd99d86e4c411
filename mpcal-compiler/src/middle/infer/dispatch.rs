//! The tests by which a model tells strings and model values apart, such as `request.type = "add"`.
//!
//! In: a model in normal form. Out: its tests, and the branches that run when tests fail. They show whether the model
//! has code for a request that the checker's samples lack.

use std::collections::{BTreeMap, BTreeSet};

use super::collections::{listed_elements, unfold};
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, Body, End, Jump, Normal, Step};
use crate::ir::production;
use crate::ir::resolved::{Expr, ExprKind, Model};
use crate::ir::types::{MAX_DEPTH, Tag};

/// The number of nested operator calls through which a condition is followed.
const MAX_CALL_DEPTH: usize = 3;

/// A comparison of `subject` with a string or model value that the model names.
#[derive(Clone)]
pub(super) struct TagTest<'m> {
    pub(super) subject: &'m Expr,
    pub(super) tag: Tag,
    pub(super) span: Span,
}

/// The tests of the archetypes and procedures, and of the operators that they use.
pub(super) struct Dispatch<'m> {
    model: &'m Model,
    pub(super) tests: Vec<TagTest<'m>>,
    /// For each branch that neither fails nor is empty, the tests that are false in it, from the outermost on.
    pub(super) fallbacks: Vec<Vec<TagTest<'m>>>,
    /// The tags that occur outside of tests.
    pub(super) produced: BTreeSet<Tag>,
}

impl<'m> Dispatch<'m> {
    pub(super) fn of(model: &'m Model, normal: &'m Normal) -> Self {
        let mut dispatch = Self {
            model,
            tests: Vec::new(),
            fallbacks: Vec::new(),
            produced: BTreeSet::new(),
        };

        let initials = model.variables.iter().map(|variable| &variable.initial);
        let mut roots: Vec<_> = initials.filter_map(production::expression).collect();
        for body in normal.archetypes.iter().chain(&normal.procedures) {
            let jump_counts = count_jumps(body);
            for section in &body.sections {
                section.block.each_expr(&mut |e| roots.push(e));
                dispatch.visit_block(&section.block, &[], &jump_counts);
            }
        }

        production::walk(model, roots, &mut |e, pending| {
            let tests = dispatch.comparison(e);
            match tests.first() {
                Some(test) => pending.push(test.subject),
                None => e.each_child(&mut |child| pending.push(child)),
            }
            dispatch.tests.extend(tests);
            dispatch.produced.extend(named_tag(model, e));
            dispatch.visit_conditional(e, &[]);
        });
        dispatch
    }

    /// Returns the tests that `e` makes if it has a form such as `x = "a"` or `x \notin {"a", "b"}`.
    fn comparison(&self, e: &'m Expr) -> Vec<TagTest<'m>> {
        let ExprKind::Builtin(op, operands) = &e.kind else {
            return Vec::new();
        };
        let test = |subject, value| {
            let tag = named_tag(self.model, value)?;
            Some(TagTest {
                subject,
                tag,
                span: e.span,
            })
        };

        if let (Op::Equal | Op::NotEqual, [left, right]) = (op.id, &operands[..]) {
            return Vec::from_iter(test(left, right).or_else(|| test(right, left)));
        }
        if let (Op::In | Op::NotIn, [subject, set]) = (op.id, &operands[..]) {
            let items = listed_elements(self.model, set, MAX_DEPTH).unwrap_or_default();
            return items
                .into_iter()
                .filter_map(|item| test(subject, item))
                .collect();
        }
        Vec::new()
    }

    /// Returns the tests that are false if `condition` evaluates to `truth`.
    fn refuted_by(&self, condition: &'m Expr, truth: bool, depth: usize) -> Vec<TagTest<'m>> {
        if let (ExprKind::And(operands), true) | (ExprKind::Or(operands), false) =
            (&condition.kind, truth)
        {
            return operands
                .iter()
                .flat_map(|operand| self.refuted_by(operand, truth, depth))
                .collect();
        }
        if let (ExprKind::Call(id, _), true) = (&condition.kind, depth < MAX_CALL_DEPTH) {
            return self.refuted_by(&self.model.operators[id.index()].body, truth, depth + 1);
        }

        let ExprKind::Builtin(op, operands) = &condition.kind else {
            return Vec::new();
        };
        if op.id == Op::Not {
            self.refuted_by(&operands[0], !truth, depth)
        } else if matches!(op.id, Op::NotEqual | Op::NotIn) == truth {
            self.comparison(condition)
        } else {
            Vec::new()
        }
    }

    /// Returns the tests that are false in a branch, and lists the branch as a fallback if it `has_effect`.
    fn enter(
        &mut self,
        outer: &[TagTest<'m>],
        (condition, truth): (&'m Expr, bool),
        has_effect: bool,
    ) -> Vec<TagTest<'m>> {
        let mut refuted = outer.to_vec();
        refuted.extend(self.refuted_by(condition, truth, 0));
        if has_effect && refuted.len() > outer.len() {
            self.fallbacks.push(refuted.clone());
        }
        refuted
    }

    fn visit_block(
        &mut self,
        block: &'m Block,
        outer: &[TagTest<'m>],
        jump_counts: &BTreeMap<Symbol, usize>,
    ) {
        self.visit_steps(&block.steps, outer);
        let End::If(condition, then, otherwise) = &block.end else {
            for arm in block.end.blocks() {
                self.visit_block(arm, outer, jump_counts);
            }
            return;
        };

        for (branch, truth) in [(then, true), (otherwise, false)] {
            // A label that only this branch reaches is a part of it.
            let continues = match &branch.end {
                End::Goto(Jump::Label(label)) => jump_counts[label] == 1,
                End::Goto(Jump::Done | Jump::Error) | End::Return => false,
                End::Call(..) | End::If(..) | End::Either(_) => true,
            };
            let has_effect =
                (continues || !branch.steps.is_empty()) && !never_commits(&branch.steps);
            let refuted = self.enter(outer, (condition, truth), has_effect);
            self.visit_block(branch, &refuted, jump_counts);
        }
    }

    fn visit_steps(&mut self, steps: &'m [Step], outer: &[TagTest<'m>]) {
        let mut outer = outer.to_vec();
        for step in steps {
            if let Step::Await(condition) = step {
                outer = self.enter(&outer, (condition, true), !never_commits(steps));
            } else if let Step::If(condition, then, otherwise) = step {
                for (branch, truth) in [(then, true), (otherwise, false)] {
                    let has_effect = !branch.is_empty() && !never_commits(branch);
                    let refuted = self.enter(&outer, (condition, truth), has_effect);
                    self.visit_steps(branch, &refuted);
                }
            } else {
                step.each_expr(&mut |e| self.visit_conditional(e, &outer));
                for arm in step.inner() {
                    self.visit_steps(arm, &outer);
                }
            }
        }
    }

    /// Visits the branches of `e` if it is an `IF` or has an `OTHER`.
    fn visit_conditional(&mut self, e: &'m Expr, outer: &[TagTest<'m>]) {
        if let ExprKind::If(condition, then, otherwise) = &e.kind {
            for (branch, truth) in [(then, true), (otherwise, false)] {
                // A chain is visited from each of its links, so listing every prefix would take cubic space.
                let is_link = !truth
                    && matches!(&branch.kind, ExprKind::If(next, ..) if !self.comparison(next).is_empty());
                let refuted =
                    self.enter(outer, (condition, truth), !is_link && !is_failure(branch));
                self.visit_conditional(branch, &refuted);
            }
        } else if let ExprKind::Case(arms, Some(other)) = &e.kind {
            let mut refuted = outer.to_vec();
            refuted.extend(
                arms.iter()
                    .flat_map(|(guard, _)| self.refuted_by(guard, false, 0)),
            );
            self.fallbacks
                .extend((!is_failure(other)).then_some(refuted));
        }
    }
}

/// Returns the string or model value that `e` names.
pub(super) fn named_tag(model: &Model, e: &Expr) -> Option<Tag> {
    let kind = &unfold(model, e).kind;
    if let ExprKind::Str(text) = kind {
        Some(Tag::Str(*text))
    } else if let ExprKind::ModelValue(name) = kind {
        Some(Tag::Model(*name))
    } else if let ExprKind::Constant(id) = kind {
        model.constant_tag(*id)
    } else {
        None
    }
}

/// Counts the jumps to each label of `body`, including its entry.
fn count_jumps(body: &Body) -> BTreeMap<Symbol, usize> {
    let mut counts = BTreeMap::from_iter(body.sections.first().map(|entry| (entry.label, 1)));
    for section in &body.sections {
        section.block.each(&mut |block| {
            if let End::Goto(Jump::Label(label)) | End::Call(_, _, Some(Jump::Label(label))) =
                block.end
            {
                *counts.entry(label).or_default() += 1;
            }
        });
    }
    counts
}

fn never_commits(steps: &[Step]) -> bool {
    steps.iter().any(|step| matches!(step, Step::Assert(e) | Step::Await(e) if matches!(e.kind, ExprKind::Bool(false))))
}

fn is_failure(e: &Expr) -> bool {
    matches!(&e.kind, ExprKind::Builtin(op, operands) if op.id == Op::Assert && matches!(operands[0].kind, ExprKind::Bool(false)))
}
