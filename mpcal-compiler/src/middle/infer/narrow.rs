//! Flow-sensitive narrowing of optional types: after the guard `leader # None`, `leader` has its payload type.
//!
//! A guard establishes a fact for the rest of its conjunction, branch or list of statements. The fact is dropped as
//! soon as its subject may have been written.

use std::collections::BTreeSet;

use super::generate::Generator;
use super::solve::{Constraint, TypeId};
use super::tags::Tag;
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::normal::Step;
use crate::ir::resolved::{
    ArchetypeId, Argument, BoundId, Expr, ExprKind, VariableId, VariableKind,
};

/// A name whose optional type a guard can narrow, such as the `x` in `x # Nil`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum NarrowingSubject {
    Variable(VariableId),
    Bound(BoundId),
    /// The current value of a `ref` parameter. Only a parameter without indices or a mapping macro qualifies, because
    /// all its reads return the same value until it is written.
    Read(VariableId),
    SelfId,
    /// A field such as `m.value`.
    Field(Box<NarrowingSubject>, Symbol),
    /// An entry such as `store[key]`.
    Entry(Box<[NarrowingSubject; 2]>),
}

impl NarrowingSubject {
    /// Returns `true` if a change of `name` can change the subject.
    fn depends_on(&self, name: &Self) -> bool {
        match self {
            Self::Variable(_) | Self::Bound(_) | Self::Read(_) | Self::SelfId => self == name,
            Self::Field(record, _) => record.depends_on(name),
            Self::Entry(parts) => parts.iter().any(|part| part.depends_on(name)),
        }
    }
}

/// A known inequality between a name and a model value, such as `x # Nil`. It narrows the name's optional type.
pub(super) type Fact = (NarrowingSubject, Tag);

impl Generator<'_> {
    /// Runs `f` while assuming the inequalities in `more`, such as `x # Nil`, in addition to those already known.
    /// Afterwards restores the previous set of known inequalities.
    pub(super) fn with_facts<T>(&mut self, more: Vec<Fact>, f: impl FnOnce(&mut Self) -> T) -> T {
        let before = self.facts.clone();
        self.facts.extend(more);
        let result = f(self);
        self.facts = before;
        result
    }

    /// Returns the inequalities with model values that are known if the condition `e` evaluates to `truth`. For
    /// example, if `x = Nil` is false, then `x # Nil` is known.
    pub(super) fn facts_of(&self, e: &Expr, truth: bool) -> Vec<Fact> {
        let all = |list: &[Expr], truth: bool| {
            list.iter().flat_map(|e| self.facts_of(e, truth)).collect()
        };
        match &e.kind {
            ExprKind::And(list) if truth => all(list, true),
            ExprKind::Or(list) if !truth => all(list, false),
            ExprKind::Builtin(op, args) => match (op.id, truth) {
                (Op::Not, _) => self.facts_of(&args[0], !truth),
                (Op::Implies, false) => self
                    .facts_of(&args[0], true)
                    .into_iter()
                    .chain(self.facts_of(&args[1], false))
                    .collect(),
                (Op::NotEqual, true) | (Op::Equal, false) => {
                    let one = |a: &Expr, b: &Expr| Some((self.subject(a)?, self.model_value(b)?));
                    one(&args[0], &args[1])
                        .or_else(|| one(&args[1], &args[0]))
                        .into_iter()
                        .collect()
                }
                _ => Vec::new(),
            },
            _ => Vec::new(),
        }
    }

    /// Generates the type constraints for the operands of a short-circuit operator such as `/\`.
    ///
    /// An operand is evaluated only if all earlier ones evaluated to `truth`, which can narrow its types. In
    /// `x # Nil /\ x > 0`, the second `x` is not optional.
    pub(super) fn short_circuit(&mut self, items: &[&Expr], truth: bool) {
        let before = self.facts.clone();
        for e in items {
            self.condition(e);
            let more = self.facts_of(e, truth);
            self.facts.extend(more);
        }
        self.facts = before;
    }

    fn subject(&self, e: &Expr) -> Option<NarrowingSubject> {
        match e.kind {
            ExprKind::Variable(id) => Some(NarrowingSubject::Variable(id)),
            ExprKind::SelfId => Some(NarrowingSubject::SelfId),
            ExprKind::Field(ref record, name) => Some(NarrowingSubject::Field(
                Box::new(self.subject(record)?),
                name,
            )),
            ExprKind::Index(ref function, ref key) => {
                let parts = [self.subject(function)?, self.subject(key)?];
                Some(NarrowingSubject::Entry(Box::new(parts)))
            }
            ExprKind::Bound(id) => Some(
                self.reads
                    .get(&id)
                    .map_or(NarrowingSubject::Bound(id), |p| NarrowingSubject::Read(*p)),
            ),
            _ => None,
        }
    }

    fn model_value(&self, e: &Expr) -> Option<Tag> {
        let model = &self.input.model;
        let tag = match &e.kind {
            ExprKind::ModelValue(name) => Some(Tag::Model(*name)),
            ExprKind::Constant(id) => model.constant_tag(*id),
            ExprKind::Call(id, _) => model.tag_of(*id),
            _ => None,
        };
        tag.filter(|t| matches!(t, Tag::Model(_)))
    }

    /// Returns the type of `e` after narrowing by the guards in effect. `t` is its type without narrowing. For example,
    /// after `x # Nil`, the type "`Nil` or an integer" becomes an integer.
    pub(super) fn narrowed(&mut self, e: &Expr, t: TypeId) -> TypeId {
        let Some(subject) = self.subject(e) else {
            return t;
        };
        let not: BTreeSet<Tag> = self
            .facts
            .iter()
            .filter(|(s, _)| *s == subject)
            .map(|(_, tag)| tag.clone())
            .collect();
        if not.is_empty() {
            return t;
        }
        let out = self.solver.fresh();
        self.solver
            .require(Constraint::Narrowed { of: t, not, out });
        out
    }

    /// Records that the name `bound` holds a value read from the `ref` parameter `parameter`. A guard such as `x # Nil`
    /// on one read can then narrow the type of other reads.
    ///
    /// Does nothing if the parameter has indices or a mapping macro, because two reads may then return different
    /// values.
    pub(super) fn note_read(&mut self, bound: BoundId, parameter: VariableId) {
        if self.input.model.variable(parameter).kind == VariableKind::Ref(0)
            && self.is_plain(parameter)
        {
            self.reads.insert(bound, parameter);
        }
    }

    /// Returns the archetype that declares `parameter`, and the position of the parameter in its list. Returns `None`
    /// for a parameter of a procedure.
    fn parameter_of(&self, parameter: VariableId) -> Option<(ArchetypeId, usize)> {
        (0u32..)
            .map(ArchetypeId)
            .zip(&self.input.model.archetypes)
            .find_map(|(id, a)| {
                a.parameters
                    .iter()
                    .position(|p| *p == parameter)
                    .map(|n| (id, n))
            })
    }

    /// Returns `true` if the archetype parameter `parameter` always accesses a variable directly. That is, every
    /// instance of the archetype passes it a `ref` argument and applies no mapping macro.
    fn is_plain(&self, parameter: VariableId) -> bool {
        let Some((archetype, n)) = self.parameter_of(parameter) else {
            return false;
        };
        let mut uses = self
            .input
            .model
            .processes
            .iter()
            .filter(|p| p.archetype == archetype);
        let is_direct = |a: &Argument| matches!(a, Argument::Ref(g, ..) if !self.input.model.is_assigned_by_macro(*g));
        uses.all(|p| p.mappings[n].is_none() && is_direct(&p.arguments[n]))
    }

    /// Returns `true` if the `ref` parameters `a` and `b` may refer to the same variable, so that a write through one
    /// can change the other. The answer is conservative: it is `true` when in doubt.
    fn may_alias(&self, a: VariableId, b: VariableId) -> bool {
        match (self.parameter_of(a), self.parameter_of(b)) {
            (Some((archetype, m)), Some((other, n))) if archetype == other && m != n => {
                let mut uses = self
                    .input
                    .model
                    .processes
                    .iter()
                    .filter(|p| p.archetype == archetype);
                uses.any(|p| match (&p.arguments[m], &p.arguments[n]) {
                    (Argument::Ref(v, ..), Argument::Ref(w, ..)) => v == w,
                    _ => false,
                })
            }
            _ => true,
        }
    }

    /// Forgets each known inequality, such as `x # Nil`, whose variable may be written by `step` or by a step nested in
    /// it.
    pub(super) fn invalidate_facts(&mut self, step: &Step) {
        step.each(&mut |s| match s {
            Step::Assign { variable, .. } => self
                .facts
                .retain(|(s, _)| !s.depends_on(&NarrowingSubject::Variable(*variable))),
            // After a write, the names from earlier reads hold stale values.
            Step::Write { parameter, .. } => {
                let written: Vec<_> = self
                    .reads
                    .values()
                    .copied()
                    .filter(|p| self.may_alias(*parameter, *p))
                    .collect();
                self.facts.retain(|(s, _)| {
                    !written
                        .iter()
                        .any(|p| s.depends_on(&NarrowingSubject::Read(*p)))
                });
                self.reads.retain(|_, p| !written.contains(p));
            }
            _ => {}
        });
    }
}
