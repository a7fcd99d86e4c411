//! Reconstruction of simultaneous assignments, `a := e || b := f`, which have the same meaning in plain PlusCal.
//!
//! The normal form splits such a statement into several steps. The first steps bind the values that the statement reads
//! from the old state, and the others assign the variables one by one. This module recombines those steps. It does so
//! only if none of the variables has a postponed earlier assignment or is assigned again later.

use std::collections::HashMap;

use super::layout::{Assignment, PlusCalStatement};
use super::lookahead::SectionRemainder;
use super::stage::{Stager, StagingEnv};
use crate::base::source::Span;
use crate::ir::normal::Step;
use crate::ir::resolved::{BoundId, Expr, ExprKind, PathStep, VariableId};

/// One assignment of a `||` statement: `variable.path := value`.
struct AssignmentPart<'s> {
    variable: VariableId,
    path: &'s [PathStep],
    value: &'s Expr,
    span: Span,
}

impl Stager<'_> {
    /// Recombines the IR statements at the start of `steps` into one `a := e || b := f`. An earlier pass splits each
    /// such assignment into several IR statements.
    ///
    /// Returns the assignment and the number of IR statements that it replaces. Returns `None` if `steps` does not
    /// start with a split assignment, or if its parts cannot be emitted together.
    pub(super) fn simultaneous_assignment(
        &self,
        env: &mut StagingEnv,
        steps: &[Step],
        rest: &SectionRemainder<'_>,
    ) -> Option<(PlusCalStatement, usize)> {
        let (read, parts, count) = match_group(steps)?;
        let later = SectionRemainder {
            steps: &steps[count..],
            end: rest.end,
            outer: rest.outer,
        };
        let mut written: HashMap<VariableId, bool> = HashMap::new();
        for part in &parts {
            let staged = self.lowered.read_temporaries.contains(&part.variable)
                || self.restored.contains(&part.variable);
            // `pcal.trans` accepts a variable in several targets only if each target is a part of that variable.
            let whole = part.path.is_empty();
            let clashes = written
                .insert(part.variable, whole)
                .is_some_and(|before| before || whole);
            if staged || clashes || env.is_pending(part.variable) || later.assigns(part.variable) {
                return None;
            }
        }
        // A write through a mapping macro comes later, and needs the values that were read before these assignments.
        if read.iter().any(|(bound, _)| later.uses(*bound)) {
            return None;
        }
        let mut old = env.clone();
        for (bound, value) in read {
            let text = self.text(&old, value);
            old.names.bounds.insert(bound, text);
        }
        let p = self.printer(&old);
        let assignment = |AssignmentPart {
                              variable,
                              path,
                              value,
                              span,
                          }: &AssignmentPart<'_>| {
            let name = self.target_name(*variable);
            Assignment {
                variable: *variable,
                name,
                path: p.path(path),
                value: p.text(value),
                origin: Some(*span),
            }
        };
        let list = parts.iter().map(assignment).collect();
        parts
            .iter()
            .for_each(|part| self.mark_assigned(env, part.variable));
        Some((PlusCalStatement::Assign(list), count))
    }
}

/// The parts of a simultaneous assignment, `a := e || b := f`, which normalization has split into several steps. The
/// tuple holds the bindings that save old values, the individual assignments, and the total number of steps.
type AssignmentGroup<'s> = (Vec<(BoundId, &'s Expr)>, Vec<AssignmentPart<'s>>, usize);

/// Matches the steps of a complete `||` statement at the start of `steps`.
fn match_group(steps: &[Step]) -> Option<AssignmentGroup<'_>> {
    let mut read = Vec::new();
    let mut at = 0;
    while let Some(Step::Let {
        bound,
        value,
        author: false,
    }) = steps.get(at)
    {
        // The last binding may belong to the first assignment, if that assigns only a part of its variable.
        if match_assignment(&steps[at..]).is_some() {
            break;
        }
        read.push((*bound, value));
        at += 1;
    }
    let (_, Some(group), _) = match_assignment(&steps[at..])? else {
        return None;
    };
    let mut found = Vec::new();
    while let Some((part, Some(step_group), count)) = match_assignment(&steps[at..]) {
        if step_group != group {
            break;
        }
        found.push(part);
        at += count;
    }
    // Give up if other steps, such as an expanded mapping macro, separate the assignments of this group.
    let is_rest = |s: &Step| matches!(s, Step::Assign { group: Some(step_group), .. } if *step_group == group);
    (!steps[at..].iter().any(is_rest)).then_some((read, found, at))
}

/// Recognizes an assignment at the start of `steps`. Returns the assignment, the id of its `||` statement if it is part
/// of one, and the number of steps that it occupies.
///
/// That number is 1 or 2. An assignment such as `x[i] := e` may have been split into a step that saves the old `x` and
/// a step that updates it with `EXCEPT`.
fn match_assignment(steps: &[Step]) -> Option<(AssignmentPart<'_>, Option<u32>, usize)> {
    match steps {
        [
            Step::Assign {
                variable,
                path,
                value,
                group,
                span,
            },
            ..,
        ] => Some((
            AssignmentPart {
                variable: *variable,
                path,
                value,
                span: *span,
            },
            *group,
            1,
        )),
        [
            Step::Let {
                bound,
                value: whole,
                author: false,
            },
            Step::Assign {
                variable,
                path,
                value,
                group,
                span,
            },
            ..,
        ] => {
            let is_whole =
                matches!(whole.kind, ExprKind::Variable(v) if v == *variable) && path.is_empty();
            let ExprKind::Except(base, updates) = &value.kind else {
                return None;
            };
            let ([update], true) = (&updates[..], is_whole) else {
                return None;
            };
            let uses =
                |e: &Expr, name| e.any(&mut |e| matches!(e.kind, ExprKind::Bound(b) if b == name));
            let is_base = matches!(base.kind, ExprKind::Bound(b) if b == *bound);
            let plain = is_base && !uses(&update.value, update.at) && !uses(&update.value, *bound);
            plain.then_some((
                AssignmentPart {
                    variable: *variable,
                    path: &update.path,
                    value: &update.value,
                    span: *span,
                },
                *group,
                2,
            ))
        }
        _ => None,
    }
}
