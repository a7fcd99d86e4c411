//! A taint analysis that finds where an unvalidated request, or a member's id, indexes a function with a fixed domain.
//!
//! It follows plain copies of a request and of its fields through variables, records, queues and links, whatever the
//! order of the steps. A part of the request that any condition mentions counts as validated.

use std::collections::{BTreeMap, BTreeSet};

use super::{ProcessCode, RequestSets};
use crate::base::operators::Op;
use crate::base::source::{Sources, Span};
use crate::base::symbol::Symbol;
use crate::ir::normal::{End, Normal, Step};
use crate::ir::resolved::{
    BoundId, ConstantId, Expr, ExprId, ExprKind, Initial, MappingMacroId, Model, PathStep,
    VariableId,
};
use crate::ir::storage::{Backing, ProcessStorage};

/// The number of nested record fields that the analysis follows.
const MAX_DEPTH: usize = 3;

/// A use of a request, or of one of its fields, as an index.
pub(crate) struct UncheckedIndex {
    pub(crate) span: Span,
    /// `true` if the index is the whole request and the domain is `Choices`, so that any other request fails.
    pub(crate) needs_choices: bool,
}

/// Returns the first unvalidated use of the requests of `mapping`, or `None` if it declares its accepted requests.
pub(crate) fn find(
    sources: &Sources,
    model: &Model,
    normal: &Normal,
    mapping: MappingMacroId,
) -> Option<UncheckedIndex> {
    let sets = RequestSets::of(model, normal, mapping).filter(|sets| sets.test.is_none())?;
    let mut flow = Flow::default();
    for storage in ProcessStorage::of_instances(model, normal) {
        flow.add_process(
            &storage,
            &ProcessCode::new(model, normal, storage.process),
            Some(mapping),
        );
    }
    flow.propagate();

    let mut validated = Vec::new();
    for condition in &flow.conditions {
        flow.mentioned_parts(model, condition, &mut validated);
    }

    flow.lookups.iter().find_map(|(function, index)| {
        let domain = flow.fixed_domain(model, *function)?;
        let is_validated =
            |taint: &Taint| validated.iter().any(|part| taint.part.starts_with(part));
        let taint = flow
            .taints(index)
            .into_iter()
            .find(|taint| taint.at.is_empty() && !is_validated(taint))?;

        let is_same_set = sources.slice(domain.span) == sources.slice(sets.choices.span);
        let is_constant =
            !domain.any(&mut |e| matches!(e.kind, ExprKind::SelfId | ExprKind::Variable(_)));
        Some(UncheckedIndex {
            span: index.span,
            needs_choices: taint.part.is_empty() && is_same_set && is_constant,
        })
    })
}

/// Returns each index that may be the id of a member of the open `set`, with the fixed domain of its function.
///
/// The id takes the place of the request. Only a test of membership or order, in the process that uses the index,
/// validates it.
pub(crate) fn member_lookups<'m>(
    model: &'m Model,
    normal: &'m Normal,
    set: ConstantId,
) -> Vec<(&'m Expr, &'m Expr)> {
    let mut flow = Flow::default();
    let mut processes = Vec::new();
    for storage in ProcessStorage::of_instances(model, normal) {
        let code = ProcessCode::new(model, normal, storage.process);
        flow.add_process(&storage, &code, None);
        flow.add_updates(&storage, &code);
        processes.push((
            std::mem::take(&mut flow.conditions),
            std::mem::take(&mut flow.lookups),
        ));

        if model.open_set_of(storage.process) == Some(set) {
            for step in code.steps() {
                step.each_expr(&mut |e| flow.add_member_ids(e));
            }
        }
    }
    flow.propagate();

    let is_id = |e: &Expr| flow.taints(e).iter().any(|taint| taint.at.is_empty());
    let mut is_test = |e: &Expr| {
        let ExprKind::Builtin(operator, operands) = &e.kind else {
            return false;
        };
        let tests = [
            Op::In,
            Op::NotIn,
            Op::Less,
            Op::LessEqual,
            Op::Greater,
            Op::GreaterEqual,
        ];
        tests.contains(&operator.id) && operands.iter().any(is_id)
    };
    processes.retain(|(conditions, _)| {
        !conditions
            .iter()
            .any(|condition| condition.any(&mut is_test))
    });

    // The check `open-set` covers a member's entry at `self`.
    let lookups = processes.into_iter().flat_map(|(_, lookups)| lookups);
    lookups
        .filter(|(_, index)| is_id(index) && !matches!(index.kind, ExprKind::SelfId))
        .filter_map(|(function, index)| Some((index, flow.fixed_domain(model, function)?)))
        .collect()
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Location {
    Bound(BoundId),
    Variable(VariableId),
}

impl Location {
    fn of(e: &Expr) -> Option<Self> {
        match e.kind {
            ExprKind::Bound(bound) => Some(Self::Bound(bound)),
            ExprKind::Variable(variable) => Some(Self::Variable(variable)),
            _ => None,
        }
    }
}

/// The fact that a value has a copy of a `part` of the request.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Taint {
    /// The fields that lead to the copy, innermost first.
    at: Vec<Symbol>,
    /// The fields that lead to the original, outermost first.
    part: Vec<Symbol>,
}

#[derive(Default)]
struct Flow<'m> {
    tainted: BTreeMap<Location, BTreeSet<Taint>>,
    /// The occurrences of `self` that are tainted.
    member_ids: BTreeSet<ExprId>,
    assignments: Vec<(Location, &'m Expr)>,
    /// The variable behind each read of a link or of a whole plain variable.
    reads: BTreeMap<BoundId, VariableId>,
    conditions: Vec<&'m Expr>,
    /// Each application of a function, with its index.
    lookups: Vec<(Location, &'m Expr)>,
}

impl<'m> Flow<'m> {
    fn add_process(
        &mut self,
        storage: &ProcessStorage<'_>,
        code: &ProcessCode<'m>,
        mapping: Option<MappingMacroId>,
    ) {
        for step in code.steps() {
            step.each_expr(&mut |e| self.add_lookups(e));
            match step {
                Step::Let { bound, value, .. } => {
                    self.assignments.push((Location::Bound(*bound), value))
                }
                Step::Assign {
                    variable,
                    path,
                    value,
                    ..
                } if path.is_empty() => {
                    self.assignments
                        .push((Location::Variable(*variable), value));
                }
                Step::Await(condition) | Step::If(condition, ..) => self.conditions.push(condition),
                Step::Read {
                    parameter, indices, ..
                }
                | Step::Write {
                    parameter, indices, ..
                } => {
                    let Some(stored) = storage.parameter(code.referent(*parameter)) else {
                        continue;
                    };
                    let variable = stored.global.unwrap_or(stored.parameter);
                    let is_plain = matches!(stored.backing, Backing::Memory | Backing::Log);
                    let is_copy = stored.delivery().is_some() || (is_plain && indices.is_empty());

                    match step {
                        Step::Read { bound, .. }
                            if mapping.is_some() && stored.mapping == mapping =>
                        {
                            self.tainted
                                .entry(Location::Bound(*bound))
                                .or_default()
                                .insert(Taint::default());
                        }
                        Step::Read { bound, .. } if is_copy => {
                            _ = self.reads.insert(*bound, variable)
                        }
                        Step::Read { .. } if is_plain => self
                            .lookups
                            .push((Location::Variable(variable), &indices[0])),
                        Step::Write { value, .. } if is_copy => {
                            self.assignments.push((Location::Variable(variable), value))
                        }
                        _ => {}
                    }
                }
                _ => {}
            }
        }

        for end in code.ends() {
            if let End::If(condition, ..) = end {
                self.add_lookups(condition);
                self.conditions.push(condition);
            }
        }
    }

    /// Adds the assignments `f[i] := v` as lookups, because a node fails at a missing key.
    fn add_updates(&mut self, storage: &ProcessStorage<'_>, code: &ProcessCode<'m>) {
        for step in code.steps() {
            if let Step::Assign { variable, path, .. } = step {
                if let Some(PathStep::Index(index)) = path.first() {
                    self.lookups.push((Location::Variable(*variable), index));
                }
            } else if let Step::Write {
                parameter, indices, ..
            } = step
            {
                let stored = storage.parameter(code.referent(*parameter));
                let global = stored
                    .filter(|stored| stored.mapping.is_none())
                    .and_then(|stored| stored.global);
                self.lookups
                    .extend(global.map(Location::Variable).zip(indices.first()));
            }
        }
    }

    fn add_member_ids(&mut self, e: &Expr) {
        if matches!(e.kind, ExprKind::SelfId) {
            self.member_ids.insert(e.id);
        }
        e.each_child(&mut |child| self.add_member_ids(child));
    }

    fn add_lookups(&mut self, e: &'m Expr) {
        match &e.kind {
            ExprKind::Index(function, index) => self
                .lookups
                .extend(Location::of(function).zip(Some(&**index))),
            ExprKind::If(condition, ..) => self.conditions.push(condition),
            ExprKind::Case(arms, _) => self
                .conditions
                .extend(arms.iter().map(|(condition, _)| condition)),
            ExprKind::And(conditions) | ExprKind::Or(conditions) => {
                self.conditions.extend(conditions)
            }
            _ => {}
        }
        e.each_child(&mut |child| self.add_lookups(child));
    }

    fn propagate(&mut self) {
        let mut has_changed = true;
        while std::mem::take(&mut has_changed) {
            for (target, value) in &self.assignments {
                for taint in self.taints(value) {
                    let is_shallow = taint.at.len().max(taint.part.len()) <= MAX_DEPTH;
                    has_changed |=
                        is_shallow && self.tainted.entry(*target).or_default().insert(taint);
                }
            }
        }
    }

    fn origin(&self, location: Location) -> Location {
        let Location::Bound(bound) = location else {
            return location;
        };
        self.reads
            .get(&bound)
            .copied()
            .map_or(location, Location::Variable)
    }

    fn taints(&self, e: &Expr) -> Vec<Taint> {
        let mut found = Vec::new();
        match &e.kind {
            ExprKind::SelfId if self.member_ids.contains(&e.id) => found.push(Taint::default()),
            ExprKind::Field(record, field) => {
                for mut taint in self.taints(record) {
                    match taint.at.pop() {
                        Some(outermost) if outermost != *field => continue,
                        Some(_) => {}
                        None => taint.part.push(*field),
                    }
                    found.push(taint);
                }
            }
            ExprKind::Record(fields) => {
                for (field, value) in fields {
                    for mut taint in self.taints(value) {
                        taint.at.push(*field);
                        found.push(taint);
                    }
                }
            }
            ExprKind::Builtin(operator, operands)
                if matches!(operator.id, Op::Append | Op::Head) =>
            {
                found.extend(operands.iter().flat_map(|operand| self.taints(operand)));
            }
            _ => {
                let known =
                    Location::of(e).and_then(|location| self.tainted.get(&self.origin(location)));
                found.extend(known.into_iter().flatten().cloned());
            }
        }
        found
    }

    /// Collects the parts of the request that `e` tests. A lookup that may fail is not a test.
    fn mentioned_parts(&self, model: &Model, e: &Expr, parts: &mut Vec<Vec<Symbol>>) {
        let has_fixed_domain = |function| {
            Location::of(function)
                .and_then(|at| self.fixed_domain(model, at))
                .is_some()
        };
        match &e.kind {
            ExprKind::Index(function, _) if has_fixed_domain(function) => {}
            ExprKind::Field(..) | ExprKind::Bound(_) | ExprKind::Variable(_) => {
                parts.extend(self.taints(e).into_iter().map(|taint| taint.part));
            }
            _ => e.each_child(&mut |child| self.mentioned_parts(model, child, parts)),
        }
    }

    /// Returns the domain of a variable that starts as a function and is never replaced as a whole.
    fn fixed_domain<'a>(&self, model: &'a Model, function: Location) -> Option<&'a Expr> {
        let location @ Location::Variable(variable) = self.origin(function) else {
            return None;
        };
        let Initial::Value(initial) = &model.variable(variable).initial else {
            return None;
        };
        let ExprKind::Function(bindings, _) = &initial.kind else {
            return None;
        };

        let keeps_domain =
            |value: &Expr| value.span == initial.span || matches!(value.kind, ExprKind::Except(..));
        let is_fixed = self
            .assignments
            .iter()
            .all(|(target, value)| *target != location || keeps_domain(value));
        let [binding] = &bindings[..] else {
            return None;
        };
        (is_fixed && !is_enumeration(model, &binding.set)).then_some(&binding.set)
    }
}

/// Returns `true` if `set` becomes a Rust type of its own, which has no other values.
fn is_enumeration(model: &Model, set: &Expr) -> bool {
    match &set.kind {
        ExprKind::Builtin(operator, _) => operator.id == Op::Boolean,
        ExprKind::Set(items) => items
            .iter()
            .all(|item| matches!(item.kind, ExprKind::Str(_) | ExprKind::Bool(_))),
        ExprKind::Call(id, _) => {
            let definition = &model.operators[id.index()];
            !definition.recursive && is_enumeration(model, &definition.body)
        }
        _ => false,
    }
}
