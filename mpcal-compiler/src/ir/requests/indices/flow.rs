//! The data flow of an outside value: the expressions that hold a copy of it, and the functions with fixed domains.
//!
//! Plain copies are followed through variables, records, queues, sets, links, procedures and operators, whatever the
//! order of the steps. A computed value, such as `id % 4`, is no copy.

use std::collections::{BTreeMap, BTreeSet};

use super::{Domain, Origin, Reach, is_enumeration, is_infinite};
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::normal::{End, Step};
use crate::ir::requests::ProcessCode;
use crate::ir::resolved::{
    Argument, Binding, BoundId, Expr, ExprId, ExprKind, Initial, LetDefinition, Model, PathStep,
    VariableId, VariableKind,
};
use crate::ir::storage::{Backing, ProcessStorage};

/// The number of nested records and sets that the analysis follows. The limit makes the fixed point finite.
const MAX_DEPTH: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Location {
    Bound(BoundId),
    Variable(VariableId),
}

/// The fact that a value has a copy of a `part` of the outside value.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Taint {
    /// The fields that lead to the copy, innermost first. `None` stands for an element of a set.
    at: Vec<Option<Symbol>>,
    /// The fields that lead to the original, outermost first.
    pub(super) part: Vec<Symbol>,
}

impl Taint {
    /// Returns `true` if the value is the copy, rather than a container of it.
    pub(super) fn is_whole(&self) -> bool {
        self.at.is_empty()
    }

    pub(super) fn is_in_set(&self) -> bool {
        self.at.contains(&None)
    }

    fn is_shallow(&self) -> bool {
        self.at.len().max(self.part.len()) <= MAX_DEPTH
    }

    fn inside(mut self, field: Option<Symbol>) -> Self {
        self.at.push(field);
        self
    }

    /// Returns the taint of a field, or of an element for `None`.
    fn select(mut self, field: Option<Symbol>) -> Option<Self> {
        let Some(outermost) = self.at.pop() else {
            self.part.push(field?);
            return Some(self);
        };
        (outermost == field).then_some(self)
    }
}

/// The facts about a name that an expression or a call binds.
#[derive(Clone)]
pub(super) struct Binder<'m> {
    pub(super) taints: BTreeSet<Taint>,
    pub(super) domain: Option<Domain<'m>>,
}

/// The names that are bound around an expression. Each call has its own, so one use of an operator taints no other.
#[derive(Clone, Default)]
pub(super) struct Scope<'m> {
    /// The names about which anything is known.
    pub(super) names: BTreeMap<BoundId, Binder<'m>>,
    operators: BTreeMap<BoundId, &'m LetDefinition>,
}

impl<'m> Scope<'m> {
    fn bind(&mut self, name: BoundId, mut taints: BTreeSet<Taint>, domain: Option<Domain<'m>>) {
        taints.retain(Taint::is_shallow);
        if !taints.is_empty() || domain.is_some() {
            self.names.insert(name, Binder { taints, domain });
        }
    }
}

/// A place at which the code of a process may use an outside value.
pub(super) enum Use<'m> {
    Value(&'m Expr),
    Condition(&'m Expr),
    /// The entry of a variable that a statement accesses. A node fails at a missing key in a write too.
    Entry(VariableId, &'m Expr),
}

pub(super) struct Flow<'m> {
    model: &'m Model,
    pub(super) origin: Origin,
    is_full: bool,
    tainted: BTreeMap<Location, BTreeSet<Taint>>,
    /// The occurrences of `self` that are tainted.
    member_ids: BTreeSet<ExprId>,
    assignments: Vec<(Location, &'m Expr)>,
    /// Each name that is bound to an element of a set.
    picks: Vec<(Location, &'m Expr)>,
    /// The variable behind each read of a link or of a whole plain variable.
    reads: BTreeMap<BoundId, VariableId>,
}

impl<'m> Flow<'m> {
    pub(super) fn new(model: &'m Model, origin: Origin, reach: Reach) -> Self {
        Self {
            model,
            origin,
            is_full: reach == Reach::Full,
            tainted: BTreeMap::new(),
            member_ids: BTreeSet::new(),
            assignments: Vec::new(),
            picks: Vec::new(),
            reads: BTreeMap::new(),
        }
    }

    pub(super) fn add_process(
        &mut self,
        storage: &ProcessStorage<'m>,
        code: &ProcessCode<'m>,
    ) -> Vec<Use<'m>> {
        let model = self.model;
        let mut uses = Vec::new();
        for step in code.steps() {
            let is_condition = matches!(step, Step::Await(_) | Step::If(..));
            step.each_expr(&mut |e| {
                uses.push(if is_condition {
                    Use::Condition(e)
                } else {
                    Use::Value(e)
                })
            });
            self.add_step(step, storage, code, &mut uses);
        }
        for end in code.ends() {
            if let End::If(condition, ..) = end {
                uses.push(Use::Condition(condition));
            } else if let (End::Call(id, arguments, _), true) = (end, self.is_full) {
                self.add_arguments(
                    &model.procedures[id.index()].parameters,
                    arguments,
                    &mut uses,
                );
            }
        }

        if self.is_full {
            let archetype = &model.archetypes[storage.process.archetype.index()];
            self.add_arguments(&archetype.parameters, &storage.process.arguments, &mut uses);
            for &local in &archetype.locals {
                if let Initial::Value(initial) = &model.variable(local).initial {
                    self.assignments.push((Location::Variable(local), initial));
                    uses.push(Use::Value(initial));
                }
            }
        }

        if model.open_set_of(storage.process).map(Origin::Members) == Some(self.origin) {
            for Use::Value(e) | Use::Condition(e) | Use::Entry(_, e) in &uses {
                self.add_member_ids(e);
            }
        }
        uses
    }

    fn add_arguments(
        &mut self,
        parameters: &[VariableId],
        arguments: &'m [Argument],
        uses: &mut Vec<Use<'m>>,
    ) {
        for (parameter, argument) in parameters.iter().zip(arguments) {
            if let Argument::Value(value) = argument {
                self.assignments
                    .push((Location::Variable(*parameter), value));
                uses.push(Use::Value(value));
            }
        }
    }

    fn add_step(
        &mut self,
        step: &'m Step,
        storage: &ProcessStorage<'m>,
        code: &ProcessCode<'m>,
        uses: &mut Vec<Use<'m>>,
    ) {
        let follows_members = matches!(self.origin, Origin::Members(_));
        match step {
            Step::Let { bound, value, .. } => {
                self.assignments.push((Location::Bound(*bound), value))
            }
            Step::Pick { bound, set } => self.picks.push((Location::Bound(*bound), set)),
            Step::Assign {
                variable,
                path,
                value,
                ..
            } => match path.first() {
                None => self
                    .assignments
                    .push((Location::Variable(*variable), value)),
                Some(PathStep::Index(index)) if self.is_full || follows_members => {
                    uses.push(Use::Entry(*variable, index))
                }
                Some(PathStep::Index(_) | PathStep::Field(_)) => {}
            },
            Step::Read {
                parameter, indices, ..
            }
            | Step::Write {
                parameter, indices, ..
            } => {
                // A procedure's parameter may stand for a local variable, which has no storage of its own.
                let referent = code.referent(*parameter);
                let stored = storage.parameter(referent);
                let global = stored.and_then(|it| it.global);
                let variable = global.unwrap_or(referent);
                let is_plain = stored.map_or(self.is_full, |it| {
                    matches!(it.backing, Backing::Memory | Backing::Log)
                });
                let is_link = stored.is_some_and(|it| it.delivery().is_some());
                let is_copy = is_link || (is_plain && indices.is_empty());

                // The check `open-set` covers a member's entry at `self`.
                let is_own =
                    |index: &Expr| global.is_some() && matches!(index.kind, ExprKind::SelfId);
                let is_direct =
                    matches!(step, Step::Read { .. }) || follows_members && global.is_some();
                let is_lookup = is_plain && (self.is_full || is_direct);
                let index = indices.first().filter(|index| is_lookup && !is_own(index));
                uses.extend(index.map(|index| Use::Entry(variable, index)));

                if let Step::Read { bound, .. } = step {
                    if stored.and_then(|it| it.mapping).map(Origin::Requests) == Some(self.origin) {
                        self.tainted
                            .insert(Location::Bound(*bound), BTreeSet::from([Taint::default()]));
                    } else if is_copy {
                        self.reads.insert(*bound, variable);
                    }
                } else if let (Step::Write { value, .. }, true) = (step, is_copy) {
                    self.assignments.push((Location::Variable(variable), value));
                }
            }
            Step::Await(_) | Step::Assert(_) | Step::Print(_) | Step::If(..) | Step::Either(_) => {}
            Step::AssignMapped { .. } | Step::Yield(_) => {}
        }
    }

    fn add_member_ids(&mut self, e: &Expr) {
        if matches!(e.kind, ExprKind::SelfId) {
            self.member_ids.insert(e.id);
        }
        e.each_child(&mut |child| self.add_member_ids(child));
    }

    pub(super) fn propagate(&mut self) {
        let scope = Scope::default();
        let mut has_changed = true;
        while std::mem::take(&mut has_changed) {
            let assigned = self
                .assignments
                .iter()
                .map(|(target, value)| (*target, self.taints(value, &scope)));
            let picked = self
                .picks
                .iter()
                .map(|(target, set)| (*target, self.select(set, None, &scope)));
            let copies: Vec<_> = assigned.chain(picked).collect();

            for (target, taints) in copies {
                for taint in taints.into_iter().filter(Taint::is_shallow) {
                    has_changed |= self.tainted.entry(target).or_default().insert(taint);
                }
            }
        }
    }

    /// Returns the variable that `e` names, or whose value it has read.
    fn variable(&self, e: &Expr) -> Option<VariableId> {
        match e.kind {
            ExprKind::Bound(bound) => self.reads.get(&bound).copied(),
            ExprKind::Variable(variable) => Some(variable),
            _ => None,
        }
    }

    /// Returns `true` for the entry of a global variable at `self`, which the check `open-set` covers.
    pub(super) fn is_own_entry(&self, function: &Expr, index: &Expr) -> bool {
        let is_global = |variable| self.model.variable(variable).kind == VariableKind::Global;
        matches!(index.kind, ExprKind::SelfId) && self.variable(function).is_some_and(is_global)
    }

    pub(super) fn taints(&self, e: &'m Expr, scope: &Scope<'m>) -> BTreeSet<Taint> {
        let of = |e: &'m Expr| self.taints(e, scope);
        let inside = |e: &'m Expr, field: Option<Symbol>| {
            of(e).into_iter().map(move |taint| taint.inside(field))
        };
        let known = |location: Location| self.tainted.get(&location).cloned().unwrap_or_default();
        if let Some(variable) = self.variable(e) {
            return known(Location::Variable(variable));
        }

        match &e.kind {
            ExprKind::SelfId if self.member_ids.contains(&e.id) => {
                BTreeSet::from([Taint::default()])
            }
            ExprKind::Bound(bound) => match scope.names.get(bound) {
                Some(binder) => binder.taints.clone(),
                None => known(Location::Bound(*bound)),
            },
            ExprKind::Field(record, field) => self.select(record, Some(*field), scope),
            ExprKind::Record(fields) => fields
                .iter()
                .flat_map(|(field, value)| inside(value, Some(*field)))
                .collect(),
            ExprKind::Builtin(operator, operands)
                if matches!(operator.id, Op::Append | Op::Head) =>
            {
                operands.iter().flat_map(of).collect()
            }
            _ if !self.is_full => BTreeSet::new(),
            ExprKind::Set(items) => items.iter().flat_map(|item| inside(item, None)).collect(),
            ExprKind::Choose(binding, _) => self.select(&binding.set, None, scope),
            ExprKind::Builtin(operator, operands) if operator.id == Op::Union => {
                operands.iter().flat_map(of).collect()
            }
            ExprKind::Builtin(operator, operands) if operator.id == Op::Difference => {
                of(&operands[0])
            }
            ExprKind::Let(_, body) => self.taints(body, &self.inner_scope(e, scope)),
            ExprKind::Call(id, _) if self.model.operators[id.index()].recursive => BTreeSet::new(),
            ExprKind::Call(..) | ExprKind::CallBound(..) => {
                let callee = self.callee(e, scope);
                callee
                    .map(|(body, inner)| self.taints(body, &inner))
                    .unwrap_or_default()
            }
            _ => BTreeSet::new(),
        }
    }

    pub(super) fn select(
        &self,
        e: &'m Expr,
        field: Option<Symbol>,
        scope: &Scope<'m>,
    ) -> BTreeSet<Taint> {
        let taints = self.taints(e, scope).into_iter();
        taints.filter_map(|taint| taint.select(field)).collect()
    }

    /// Returns the scope of the operands of `e`.
    pub(super) fn inner_scope(&self, e: &'m Expr, scope: &Scope<'m>) -> Scope<'m> {
        let mut inner = scope.clone();
        let bindings: &'m [Binding] = match &e.kind {
            _ if !self.is_full => return inner,
            ExprKind::Filter(binding, _) | ExprKind::Choose(binding, _) => {
                std::slice::from_ref(binding)
            }
            ExprKind::Map(_, bindings)
            | ExprKind::Function(bindings, _)
            | ExprKind::Quantified(_, bindings, _) => bindings,
            _ => &[],
        };
        for binding in bindings.iter().filter(|binding| !binding.tuple) {
            for name in &binding.names {
                inner.bind(*name, self.select(&binding.set, None, scope), None);
            }
        }

        if let ExprKind::Let(definitions, _) = &e.kind {
            for definition in definitions {
                if definition.parameters.is_empty() {
                    let taints = self.taints(&definition.body, &inner);
                    let domain = self.domain(&definition.body, &inner);
                    inner.bind(definition.bound, taints, domain);
                } else {
                    inner.operators.insert(definition.bound, definition);
                }
            }
        }
        inner
    }

    /// Returns the body and the scope of the operator that `e` calls, or `None` if no argument has a copy.
    pub(super) fn callee(&self, e: &'m Expr, scope: &Scope<'m>) -> Option<(&'m Expr, Scope<'m>)> {
        let (parameters, body, arguments, mut inner) = match &e.kind {
            ExprKind::Call(id, arguments) if self.is_full => {
                let definition = &self.model.operators[id.index()];
                (
                    &definition.parameters,
                    &definition.body,
                    arguments,
                    Scope::default(),
                )
            }
            ExprKind::CallBound(name, arguments) => {
                // The body does not see its own name, which ends a recursion.
                let mut inner = scope.clone();
                let definition = inner.operators.remove(name)?;
                (&definition.parameters, &definition.body, arguments, inner)
            }
            _ => return None,
        };

        let taints: Vec<_> = arguments
            .iter()
            .map(|argument| self.taints(argument, scope))
            .collect();
        if taints.iter().all(BTreeSet::is_empty) {
            return None;
        }
        for ((parameter, argument), taints) in parameters.iter().zip(arguments).zip(taints) {
            inner.bind(*parameter, taints, self.domain(argument, scope));
        }
        Some((body, inner))
    }

    /// Returns the domain of `function`, if it is fixed.
    pub(super) fn domain(&self, function: &'m Expr, scope: &Scope<'m>) -> Option<Domain<'m>> {
        let variable = self.variable(function);
        if variable.is_some() || !self.is_full {
            return self.variable_domain(variable?);
        }
        let ExprKind::Bound(bound) = function.kind else {
            return self.constant_domain(function);
        };

        if let Some(binder) = scope.names.get(&bound) {
            return binder.domain;
        }
        let (_, value) = self
            .assignments
            .iter()
            .find(|(target, _)| *target == Location::Bound(bound))?;
        self.domain(value, scope)
    }

    /// Returns the domain of a variable that starts as a function and is never replaced as a whole.
    pub(super) fn variable_domain(&self, variable: VariableId) -> Option<Domain<'m>> {
        let Initial::Value(initial) = &self.model.variable(variable).initial else {
            return None;
        };
        let keeps_domain =
            |value: &Expr| value.span == initial.span || matches!(value.kind, ExprKind::Except(..));
        let mut assigned = self
            .assignments
            .iter()
            .filter(|(target, _)| *target == Location::Variable(variable));
        if !assigned.all(|(_, value)| keeps_domain(value))
            || (self.is_full && self.model.is_assigned_by_macro(variable))
        {
            return None;
        }

        // An initial value is evaluated once, so its domain is fixed whatever it mentions.
        self.declared_keys(initial)
            .map(Domain::Set)
            .or_else(|| self.constant_domain(initial).filter(|_| self.is_full))
    }

    /// Returns the domain of a function whose keys depend on no variable and no argument.
    fn constant_domain(&self, function: &'m Expr) -> Option<Domain<'m>> {
        let is_constant = |e: &Expr| {
            !e.any(&mut |e| matches!(e.kind, ExprKind::Variable(_) | ExprKind::Bound(_)))
        };
        match &function.kind {
            ExprKind::Call(id, _) => {
                let definition = &self.model.operators[id.index()];
                self.constant_domain((!definition.recursive).then_some(&definition.body)?)
            }
            ExprKind::Tuple(items) => (!items.is_empty()).then_some(Domain::Of(function)),
            ExprKind::Constant(_) => Some(Domain::Of(function)),
            ExprKind::Builtin(operator, _) if matches!(operator.id, Op::Single | Op::Merge) => {
                is_constant(function).then_some(Domain::Of(function))
            }
            _ => {
                let keys = self.declared_keys(function)?;
                (is_constant(keys) && !is_infinite(self.model, keys)).then_some(Domain::Set(keys))
            }
        }
    }

    /// Returns `S` if `function` is `[x \in S |-> …]`, and the type of its keys has other values too.
    fn declared_keys(&self, function: &'m Expr) -> Option<&'m Expr> {
        let ExprKind::Function(bindings, _) = &function.kind else {
            return None;
        };
        let [binding] = &bindings[..] else {
            return None;
        };
        (!is_enumeration(self.model, &binding.set, &[])).then_some(&*binding.set)
    }
}
