//! The placement of [probes](crate::probe) in invariants and in the next-state relation.

use std::sync::Arc;

use foldhash::{HashMap, HashSet};
use mpcal_values::Value;

use super::action::{Action, Goal};
use super::analysis::address;
use super::{COLLECT, Compiler};
use crate::machine::Code;
use crate::probe::{Context, Flag, ProbeKind};
use crate::spec::{Builtin, Term, TermKind};
use crate::value::ValueId;

/// The probes of the alternatives of one disjunction, `IF` or `CASE`, each with its term.
pub(super) type Alternatives<'s> = Vec<(Flag, &'s Term)>;

/// Returns `true` if `term` is written never to be taken, as `FALSE` and `Assert(FALSE, "…")` are.
fn is_dead_end(term: &Term, is_assert: &dyn Fn(&Term) -> bool) -> bool {
    match &term.kind {
        TermKind::Literal(value) => *value == Value::Bool(false),
        TermKind::Builtin(Builtin::And, parts) => {
            parts.iter().any(|part| is_dead_end(part, is_assert))
        }
        TermKind::Builtin(_, operands) | TermKind::Call(_, operands) if is_assert(term) => operands
            .first()
            .is_some_and(|condition| is_dead_end(condition, is_assert)),
        _ => false,
    }
}

/// Returns `true` if `term` only keeps variables unchanged, like the `ELSE` that stands for a missing `else`.
fn is_empty(term: &Term) -> bool {
    match &term.kind {
        TermKind::Literal(_) | TermKind::Builtin(Builtin::Unchanged, _) => true,
        TermKind::Builtin(Builtin::And, parts) => parts.iter().all(is_empty),
        TermKind::Builtin(Builtin::Equal, sides) => match (&sides[0].kind, &sides[1].kind) {
            (TermKind::Builtin(Builtin::Prime, primed), TermKind::Variable(old)) => {
                matches!(primed[0].kind, TermKind::Variable(new) if new == *old)
            }
            _ => false,
        },
        _ => false,
    }
}

/// Returns an action that is like `action`, and sets `flag` when it has a solution.
fn probed(action: Action, flag: Flag) -> Action {
    match action {
        Action::Test(test) => Action::Test(Code::new(move |m| {
            let value = test.run(m)?;
            if value == ValueId::TRUE {
                flag.set();
            }
            Ok(value)
        })),
        Action::Branch(enumerate) => Action::Branch(Box::new(move |m, next| {
            if flag.is_set() {
                return enumerate(m, next);
            }
            // Memoized actions recognize this continuation by its address, so it must not be wrapped.
            if std::ptr::addr_eq(next, &COLLECT) {
                let before = m.memo.pending.len();
                let result = enumerate(m, next);
                if m.memo.pending.len() > before {
                    flag.set();
                }
                return result;
            }
            enumerate(m, &|m| {
                flag.set();
                next(m)
            })
        })),
    }
}

impl<'s> Compiler<'s> {
    /// Adds a probe for each implication that the invariant `term` asserts, directly or under conditions. This must
    /// precede the compilation of any code that the invariant uses.
    ///
    /// Implications in other places, such as a disjunct, may be skipped by an evaluation, so they get no probe.
    pub(crate) fn probe_implications(&mut self, name: &Arc<str>, term: &'s Term) {
        let spec = self.spec;
        let mut locals = HashMap::default();
        let mut visited = HashSet::default();
        let mut pending: Vec<(&Term, Context)> = vec![(term, None)];
        while let Some((term, mut context)) = pending.pop() {
            // A definition that is used both below an implication and outside any is visited for each.
            let is_new = visited.insert((address(term), context.is_some()));
            if !is_new || self.machine.run.is_in_library(term.location) {
                continue;
            }
            let parts: Vec<&Term> = match &term.kind {
                TermKind::Call(id, _) => vec![&spec.definitions[id.0 as usize].body],
                TermKind::Local(id, _) => locals.get(id).copied().into_iter().collect(),
                TermKind::Let(definitions, body) => {
                    locals.extend(
                        definitions
                            .iter()
                            .map(|(id, definition)| (*id, &definition.body)),
                    );
                    vec![&**body]
                }
                TermKind::ForAll(_, body) => vec![&**body],
                TermKind::Case(arms, other) => arms
                    .iter()
                    .map(|(_, result)| result)
                    .chain(other.as_deref())
                    .collect(),
                TermKind::Builtin(Builtin::And, parts) => parts.iter().collect(),
                TermKind::Builtin(Builtin::If, parts) => parts[1..].iter().collect(),
                // `P => FALSE` is a way to say that `P` is never true.
                TermKind::Builtin(Builtin::Implies, sides)
                    if !is_dead_end(&sides[1], &|_| false) =>
                {
                    let kind = ProbeKind::Antecedent;
                    let location = sides[0].location;
                    self.probes.report(kind, location, name, context);
                    context = Some(Arc::new([self.probes.add(kind, location)]));
                    vec![&sides[1]]
                }
                _ => continue,
            };
            pending.extend(parts.into_iter().rev().map(|part| (part, context.clone())));
        }
    }

    /// Adds a probe to `action`, the code of the alternative `term`, if the branches of this goal are probed.
    pub(super) fn probe_branch(
        &mut self,
        term: &'s Term,
        action: Action,
        goal: Goal,
        all: &mut Alternatives<'s>,
    ) -> Action {
        if goal != Goal::Successors || !self.machine.run.options.has_probes {
            return action;
        }
        let flag = self.probes.add(ProbeKind::Branch, term.location);
        all.push((flag.clone(), term));
        probed(action, flag)
    }

    /// Keeps the alternative `term` from being reported. The caller compiles it without a probe, so the probe of
    /// another copy would miss the steps of this one.
    pub(super) fn exempt_branch(&mut self, term: &Term) {
        if self.machine.run.options.has_probes {
            self.probes.add(ProbeKind::Branch, term.location).set();
        }
    }

    /// Has each alternative reported if it is never taken although one of the others is, and returns their flags. With
    /// `is_reached`, the others do not matter. `otherwise` is the alternative after `ELSE` or `OTHER`.
    pub(super) fn report_branches(
        &mut self,
        all: Alternatives<'s>,
        otherwise: Option<&Term>,
        is_reached: bool,
    ) -> Arc<[Flag]> {
        let (spec, flags): (_, Arc<[Flag]>) = (
            self.spec,
            all.iter().map(|(flag, _)| flag.clone()).collect(),
        );
        let is_assert = |term: &Term| match term.kind {
            TermKind::Call(id, _) => spec.definitions[id.0 as usize].name.ends_with("Assert"),
            _ => matches!(term.kind, TermKind::Builtin(Builtin::Assert, _)),
        };
        for (_, term) in all {
            let is_filler =
                otherwise.is_some_and(|otherwise| std::ptr::eq(otherwise, term)) && is_empty(term);
            if !is_filler
                && !is_dead_end(term, &is_assert)
                && !self.machine.run.is_in_library(term.location)
            {
                let context = (!is_reached).then(|| flags.clone());
                self.probes
                    .report(ProbeKind::Branch, term.location, &self.action_name, context);
            }
        }
        flags
    }
}
