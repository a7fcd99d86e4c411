//! The division of an algorithm into its steps, each in the [canonical form](super::canonical) of its translation.

use super::canonical::{EITHER, Effect, Spelling};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::syntax::ast::{
    Argument, Block, Expr, ExprKind, Initial, Name, ProcessKind, Stmt, StmtKind,
};
use crate::syntax::label::labels;

/// The code from one label to the next.
pub(super) struct Step<'b> {
    pub(super) label: &'b Name,
    /// The span of the label, or of the first statement if the label was added.
    pub(super) span: Span,
    /// The name of the process or procedure.
    pub(super) owner: Symbol,
    /// The declaration of the process's `self`, or `None` in a procedure.
    pub(super) selves: Option<&'b Initial>,
    pub(super) effects: Vec<Effect>,
}

/// Returns the steps of an algorithm whose macros are expanded and whose labels are complete.
pub(super) fn steps<'b>(block: &'b Block, spelling: &Spelling<'_>) -> Vec<Step<'b>> {
    let procedures = block
        .procedures
        .iter()
        .map(|p| (p.name.text, None, &p.body, "Error"));
    let processes = block.processes.iter().filter_map(|p| match &p.kind {
        ProcessKind::Plain(_, body) => Some((p.name.text, Some(&p.selves), body, "Done")),
        ProcessKind::Instance(_) => None,
    });
    let mut steps = Vec::new();
    for (owner, selves, body, end) in procedures.chain(processes) {
        let mut cx = Divider {
            block,
            spelling: spelling.within(selves),
            owner,
            selves,
            steps: &mut steps,
        };
        cx.list(body, Some(end));
    }
    steps
}

/// A statement other than a block, with the label that it or a block around it starts with.
type Labelled<'b> = (Option<&'b Name>, &'b Stmt);

fn flatten<'b>(list: &'b [Stmt], mut outer: Option<&'b Name>, out: &mut Vec<Labelled<'b>>) {
    for s in list {
        let label = outer.take().or(s.label.as_ref().map(|label| &label.name));
        match &s.kind {
            StmtKind::Block(list) => flatten(list, label, out),
            _ => out.push((label, s)),
        }
    }
}

/// The state for dividing the body of one process or procedure.
struct Divider<'b, 'c> {
    block: &'b Block,
    spelling: Spelling<'c>,
    owner: Symbol,
    selves: Option<&'b Initial>,
    steps: &'c mut Vec<Step<'b>>,
}

impl<'b> Divider<'b, '_> {
    /// Records the steps that start in `list`, and returns the effects of the statements before its first label. `next`
    /// is the label after the list, or `None` if the step continues there.
    fn list(&mut self, list: &'b [Stmt], next: Option<&str>) -> Vec<Effect> {
        let mut all = Vec::new();
        flatten(list, None, &mut all);
        let mut starts = all
            .iter()
            .enumerate()
            .filter_map(|(at, (label, _))| Some((at, (*label)?)))
            .peekable();
        let end = |start: Option<&(usize, &'b Name)>| {
            start.map_or((all.len(), next), |(at, l)| (*at, Some(&*l.text)))
        };
        let (first, after) = end(starts.peek());
        let before = self.sequence(&all[..first], after);
        while let Some((at, label)) = starts.next() {
            let (last, after) = end(starts.peek());
            let effects = self.sequence(&all[at..last], after);
            let effects = self.spelling.settle(effects);
            let span = if label.span.start == label.span.end {
                all[at].1.span
            } else {
                label.span
            };
            self.steps.push(Step {
                label,
                span,
                owner: self.owner,
                selves: self.selves,
                effects,
            });
        }
        before
    }

    fn branch(&mut self, s: &'b Stmt, next: Option<&str>) -> Vec<Effect> {
        self.list(std::slice::from_ref(s), next)
    }

    /// Returns the effects of statements that have no label between them, including the jump to `next`.
    fn sequence(&mut self, list: &[Labelled<'b>], next: Option<&str>) -> Vec<Effect> {
        let mut effects = Vec::new();
        for (at, &(label, s)) in list.iter().enumerate() {
            let rest = &list[at + 1..];
            let after = next.filter(|_| rest.is_empty());
            let (statement_effects, is_end) = match &s.kind {
                StmtKind::If(condition, then, otherwise) => {
                    let then = self.branch(then, after);
                    let otherwise = self.list(
                        otherwise.as_deref().map_or(&[][..], std::slice::from_ref),
                        after,
                    );
                    (
                        Effect::conditional(&self.spelling.text(condition), then, otherwise),
                        rest.is_empty(),
                    )
                }
                StmtKind::Either(arms) => {
                    let arms = arms.iter().map(|arm| self.branch(arm, after)).collect();
                    (
                        vec![Effect::Branch(EITHER.to_owned(), arms)],
                        rest.is_empty(),
                    )
                }
                StmtKind::With(bindings, body) => {
                    let body = self.branch(body, after);
                    let nested =
                        bindings
                            .iter()
                            .rev()
                            .fold(body, |body, binding| match &binding.initial {
                                Initial::Value(e) => {
                                    vec![self.spelling.with(&binding.name.text, "=", e, body)]
                                }
                                Initial::Element(e) => {
                                    vec![self.spelling.with(&binding.name.text, "\\in", e, body)]
                                }
                                Initial::None => body,
                            });
                    (nested, rest.is_empty())
                }
                // A loop without a label is an error, which the compiler reports.
                StmtKind::While(_, _) if label.is_none() => (Vec::new(), true),
                StmtKind::While(condition, body) => {
                    let body = self.branch(body, label.map(|label| &*label.text));
                    let exit = self.sequence(rest, next);
                    (
                        Effect::conditional(&self.spelling.text(condition), body, exit),
                        true,
                    )
                }
                StmtKind::Assign(assignments) => {
                    let mut sorted: Vec<_> = assignments.iter().collect();
                    sorted.sort_by(|(a, _), (b, _)| str::cmp(&a.name.text, &b.name.text));
                    let each = sorted.into_iter().flat_map(|(target, value)| {
                        self.spelling.assign(
                            self.spelling.name(&target.name.text),
                            &target.path,
                            value,
                        )
                    });
                    (each.collect(), false)
                }
                StmtKind::Await(e) => (self.spelling.effects(e), false),
                StmtKind::Assert(e) => (vec![self.spelling.command("Assert", e)], false),
                StmtKind::Print(e) => (vec![self.spelling.command("PrintT", e)], false),
                StmtKind::Goto(target) => (vec![self.spelling.jump(&target.text)], true),
                StmtKind::Return => (vec![Effect::return_jump()], true),
                StmtKind::Call(callee, arguments) => {
                    let back = match rest.first().map(|(_, s)| &s.kind) {
                        Some(StmtKind::Goto(target)) => Some(&*target.text),
                        _ => after,
                    };
                    (self.call(callee, arguments, back), true)
                }
                StmtKind::Skip | StmtKind::Macro(..) | StmtKind::Yield(_) | StmtKind::Block(_) => {
                    (Vec::new(), false)
                }
            };
            effects.extend(statement_effects);
            if is_end {
                return effects;
            }
        }
        effects.extend(next.map(|label| self.spelling.jump(label)));
        effects
    }

    /// Returns the effects of a call that returns to the label `back`, or of a tail call if `back` is `None`.
    fn call(&self, callee: &Name, arguments: &[Argument], back: Option<&str>) -> Vec<Effect> {
        let Some(procedure) = self
            .block
            .procedures
            .iter()
            .find(|p| p.name.text == callee.text)
        else {
            return Vec::new();
        };
        let assign = |name: &Name, value: &Expr| {
            self.spelling
                .assign(self.spelling.name(&name.text), &[], value)
        };
        let mut effects: Vec<_> = back.iter().map(|label| self.spelling.push(label)).collect();
        for (parameter, argument) in procedure.parameters.iter().zip(arguments) {
            if let Argument::Value(e) = argument {
                effects.extend(assign(&parameter.name, e));
            }
        }
        let default = Expr {
            kind: ExprKind::Name("defaultInitValue".into()),
            span: callee.span,
        };
        for variable in &procedure.variables {
            effects.extend(match &variable.initial {
                Initial::None => assign(&variable.name, &default),
                Initial::Value(e) | Initial::Element(e) => assign(&variable.name, e),
            });
        }
        effects.extend(
            labels(&procedure.body)
                .first()
                .map(|entry| self.spelling.jump(&entry.name.text)),
        );
        effects
    }
}
