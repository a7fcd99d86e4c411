//! Constraint generation for declarations and statements, and one complete run of the solver.
//!
//! The constraints of expressions are generated in `expr`.

use std::collections::{BTreeSet, HashMap};

use super::copy::StepCopier;
use super::graph::Boundary;
use super::narrow::Fact;
use super::signature::parse_type;
use super::solve::{Constraint, Solver, Term, TypeId};
use super::tags::Tag;
use super::{InferenceInput, Types};
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, MappingBody, Normal, Step};
use crate::ir::resolved::{
    Argument, BoundId, ConstantId, Expr, ExprId, ExprKind, Initial, MappingMacroId, Model,
    PathStep, VariableId, VariableKind,
};
use crate::ir::standard::Kind;
use crate::syntax::ast::RESTART;

/// The type variables that inference solves for one `ref` parameter. For `ref p[_]`, they stand for the type of the
/// index `i`, the type that reading `p[i]` returns, and the type that writing `p[i]` accepts.
#[derive(Clone)]
pub(super) struct RefTypeVars {
    pub(super) indices: Vec<TypeId>,
    pub(super) read: TypeId,
    pub(super) write: TypeId,
}

/// The type variables for accessing one variable through a `ref` parameter, with or without a mapping macro. After
/// solving, this is converted to a [`MappingUse`](super::MappingUse), which has the final types.
pub(super) struct MappingVars {
    pub(super) mapping: Option<MappingMacroId>,
    pub(super) variable: VariableId,
    pub(super) global: bool,
    pub(super) stored: TypeId,
    pub(super) self_type: TypeId,
    pub(super) types: RefTypeVars,
    pub(super) read: Vec<Step>,
    pub(super) write: Vec<Step>,
}

/// A record literal of the model, such as `[type |-> "ack", id |-> n]`.
///
/// `row` is the index of its record type in the solver, and `shape` lists its field names. `tags` lists the fields
/// whose values could name a Rust enum variant, such as `type` here.
#[derive(PartialEq)]
pub(super) struct RecordLiteral {
    pub(super) row: usize,
    pub(super) shape: Vec<Symbol>,
    pub(super) tags: Vec<(Symbol, Vec<VariantHint>)>,
    /// `true` for a record set such as `[type : {"ack"}]`.
    pub(super) is_set: bool,
}

impl RecordLiteral {
    /// Returns the strings and model values that `field` can have, or `None` if it may have others.
    pub(super) fn values_of(&self, field: Symbol) -> Option<BTreeSet<&Tag>> {
        let (_, hints) = self.tags.iter().find(|(name, _)| *name == field)?;
        hints.iter().map(|(_, tag)| tag.as_ref()).collect()
    }
}

/// A candidate name for the Rust enum variant of a record, such as `ack` for `[type |-> "ack"]`. The name comes from a
/// field's value: a string literal, or an operator or constant without arguments.
///
/// The first item is the name. The second is the string or model value that the name stands for, if any.
pub(super) type VariantHint = (Symbol, Option<Tag>);

/// The constraint generator. It holds a type variable for each expression and declaration of the model.
pub(super) struct Generator<'m> {
    pub(super) input: InferenceInput<'m>,
    pub(super) solver: Solver,
    pub(super) boundary: Boundary,
    pub(super) exprs: HashMap<ExprId, TypeId>,
    pub(super) variables: Vec<TypeId>,
    pub(super) bounds: Vec<TypeId>,
    pub(super) constants: Vec<TypeId>,
    pub(super) selves: Vec<TypeId>,
    /// The type of `self` in each procedure.
    pub(super) procedure_selves: Vec<TypeId>,
    /// The result type of each operator.
    pub(super) results: Vec<TypeId>,
    pub(super) refs: HashMap<VariableId, RefTypeVars>,
    pub(super) uses: Vec<MappingVars>,
    /// The type of `self` in the code being visited.
    pub(super) self_type: TypeId,
    /// The types of `$variable` and `$value`, in that order, in the mapping macro whose constraints are being
    /// generated. `None` outside a mapping macro.
    pub(super) mapped: Option<(TypeId, TypeId)>,
    /// The possible values of bound names, which help to name the enum variants of records. After `LET t == "ack"`, for
    /// example, the variant for `[type |-> t]` can be named after `"ack"`. A name has an entry only if its value is one
    /// of a few literals or named constants.
    pub(super) hints: HashMap<BoundId, Vec<VariantHint>>,
    /// The record literals visited so far. After solving, they determine the variants of each record type's Rust enum,
    /// and the names of those variants.
    pub(super) literals: Vec<RecordLiteral>,
    /// The inequalities, such as `x # Nil`, that are known to hold in the code being visited. They come from the
    /// enclosing conditions, and narrow optional types: `x` can be treated as an integer instead of "`Nil` or an
    /// integer".
    pub(super) facts: Vec<Fact>,
    /// A map from a bound name to the `ref` parameter whose current value it holds. With it, a guard such as `x # Nil`
    /// on one read of the parameter also narrows the type of later reads.
    pub(super) reads: HashMap<BoundId, VariableId>,
}

/// Infers the types of `model`. Each use of a mapping macro gets its own typed copy, which allocates new ids in
/// `model`.
pub(crate) fn infer(model: &mut Model, normal: &Normal) -> Types {
    let mut solver = Solver::default();
    solver.opaque.extend(
        model
            .annotations
            .opaque
            .iter()
            .map(|opaque| (opaque.notation, opaque.name)),
    );
    let many = |n: usize, s: &mut Solver| (0..n).map(|_| s.fresh()).collect::<Vec<_>>();
    let variables = many(model.variables.len(), &mut solver);
    let bounds = many(model.bounds.len(), &mut solver);
    let constants = many(model.constants.len(), &mut solver);
    let selves = many(model.archetypes.len(), &mut solver);
    let results = many(model.operators.len(), &mut solver);
    let self_type = solver.fresh();
    let mut cx = Generator {
        input: InferenceInput { model, normal },
        solver,
        boundary: Boundary::default(),
        exprs: HashMap::new(),
        variables,
        bounds,
        constants,
        selves,
        procedure_selves: Vec::new(),
        results,
        refs: HashMap::new(),
        uses: Vec::new(),
        self_type,
        mapped: None,
        hints: HashMap::new(),
        literals: Vec::new(),
        facts: Vec::new(),
        reads: HashMap::new(),
    };
    cx.model();
    cx.solve_graph();
    cx.finalize()
}

/// Returns the parameters that are mapped via `Call`, whose argument and result are unrelated.
pub(super) fn call_parameters(model: &Model) -> Vec<VariableId> {
    let is_call = |id: MappingMacroId| model.kind_of(id) == Some(Kind::Call);
    let all = model.processes.iter().flat_map(|p| {
        model.archetypes[p.archetype.index()]
            .parameters
            .iter()
            .zip(&p.mappings)
    });
    all.filter(|(_, mapping)| mapping.is_some_and(is_call))
        .map(|(parameter, _)| *parameter)
        .collect()
}

/// Returns `true` if a process passes an expression for `parameter`.
fn receives_value(model: &Model, parameter: VariableId) -> bool {
    model.processes.iter().any(|process| {
        let mut arguments = model.archetypes[process.archetype.index()]
            .parameters
            .iter()
            .zip(&process.arguments);
        arguments.any(|(id, argument)| *id == parameter && matches!(argument, Argument::Value(_)))
    })
}

impl Generator<'_> {
    fn model(&mut self) {
        let model = self.input.model.clone();
        self.declared_constraints(&model);
        for n in 0..model.operators.len() {
            // First-order copies have replaced a higher-order operator, whose unknown types must not reach its callees.
            let is_replaced = model.operators[n]
                .parameters
                .iter()
                .any(|p| model.bound(*p).arity > 0);
            if is_replaced {
                continue;
            }

            let t = self.expr(&model.operators[n].body);
            self.solver.flow(self.results[n], t);
        }
        for e in &model.assumes {
            self.condition(e);
        }
        for (n, v) in model.variables.iter().enumerate() {
            if let VariableKind::Ref(count) = v.kind {
                let indices = (0..count).map(|_| self.solver.fresh()).collect();
                let id = VariableId(n as u32);
                let r = RefTypeVars {
                    indices,
                    read: self.solver.fresh(),
                    write: self.solver.fresh(),
                };
                // If an indexed parameter gets a value, its own type is that of the whole value.
                if count == 0 || !receives_value(&model, id) {
                    self.solver.require_same(self.variables[n], r.read);
                }
                self.apply_ref_annotation(v.span, &r);
                self.refs.insert(id, r);
            }
        }
        self.standard_constraints(&model);
        self.mirror_constraints(&model);
        for g in &model.globals {
            self.initial(&model, *g);
        }
        for (n, a) in model.archetypes.iter().enumerate() {
            self.self_type = self.selves[n];
            for local in &a.locals {
                self.initial(&model, *local);
            }
            let body = self.input.normal.archetypes[n].clone();
            body.sections.iter().for_each(|s| self.block(&s.block));
        }
        for (n, p) in model.procedures.iter().enumerate() {
            self.self_type = self.solver.fresh();
            self.procedure_selves.push(self.self_type);
            for v in p.locals.iter().chain(&p.parameters) {
                self.initial(&model, *v);
            }
            let body = self.input.normal.procedures[n].clone();
            body.sections.iter().for_each(|s| self.block(&s.block));
        }
        for p in &model.processes {
            self.process(&model, p);
        }
    }

    /// Generates the constraints from type annotations and from the constants' values in the configuration.
    fn declared_constraints(&mut self, model: &Model) {
        for (n, c) in model.constants.iter().enumerate() {
            if c.arity > 0 {
                // The program supplies this operator, so its signature is inferred from its uses.
                let parameters = (0..c.arity).map(|_| self.solver.fresh()).collect();
                let result = self.solver.fresh();
                self.constants[n] = self.solver.term(Term::Operator(parameters, result));
            }
            if let Some(t) = self.configured_type(model, ConstantId(n as u32)) {
                self.solver.flow(self.constants[n], t);
            }
            self.apply_annotation(c.span, self.constants[n]);
        }
        for (n, v) in model.variables.iter().enumerate() {
            if !matches!(v.kind, VariableKind::Ref(_)) {
                self.apply_annotation(v.span, self.variables[n]);
            }
        }
        for (n, o) in model.operators.iter().enumerate() {
            if o.is_point_operator() {
                continue;
            }
            let Some(t) = self.annotation(o.span) else {
                continue;
            };
            match self.solver.get(t).clone() {
                Term::Operator(parameters, result) => {
                    // `annotation_mismatch` reports a wrong number of parameters later.
                    let Some(pairs) = model.annotated_parameters(o, parameters.len()) else {
                        continue;
                    };
                    for (own, annotated) in pairs {
                        let parameter = self.bounds[o.parameters[own].index()];
                        self.solver.require_same(parameters[annotated], parameter);
                    }
                    self.solver.require_same(result, self.results[n]);
                }
                _ if model.annotated_parameters(o, 0).is_some() => {
                    self.solver.require_same(t, self.results[n]);
                }
                _ => {}
            }
        }
    }

    /// Returns the type that the user gave in the `@type` annotation of the declaration at `span`, or `None` if there
    /// is no valid annotation. The type is marked as fixed, so that inference never widens it.
    fn annotation(&mut self, span: Span) -> Option<TypeId> {
        let annotations = &self.input.model.annotations;
        let t = parse_type(
            annotations.types.get(&span)?,
            &annotations.aliases,
            &mut self.solver,
        )
        .ok()?;
        self.solver.pin(t, 0);
        Some(t)
    }

    fn apply_annotation(&mut self, span: Span, t: TypeId) {
        if let Some(annotation) = self.annotation(span) {
            self.solver.require_same(annotation, t);
        }
    }

    /// Constrains the types `r` of a `ref` parameter by the `@type` annotation at `span`, if there is one.
    ///
    /// For an indexed parameter such as `ref net[_]`, the annotation may give the whole function type, `Int -> T`, or
    /// only the element type `T`.
    fn apply_ref_annotation(&mut self, span: Span, r: &RefTypeVars) {
        let Some(annotation) = self.annotation(span) else {
            return;
        };
        let mut value = annotation;
        let mut keys = Vec::new();
        for _ in &r.indices {
            if let Term::Function(k, v) = *self.solver.get(value) {
                keys.push(k);
                value = v;
            }
        }
        if keys.len() < r.indices.len() {
            return self.solver.require_same(annotation, r.read);
        }
        for (index, key) in r.indices.iter().zip(keys) {
            self.solver.require_same(key, *index);
        }
        self.solver.require_same(value, r.read);
    }

    fn initial(&mut self, model: &Model, variable: VariableId) {
        let t = self.variables[variable.index()];
        match &model.variable(variable).initial {
            Initial::None => {}
            Initial::Value(e) => {
                let e = self.expr(e);
                self.solver.flow(t, e);
            }
            Initial::Element(e) => {
                let set = self.expr(e);
                let element = self.element_of(set);
                self.solver.flow(t, element);
            }
        }
    }

    fn process(&mut self, model: &Model, p: &crate::ir::resolved::Process) {
        self.self_type = self.selves[p.archetype.index()];
        match &p.selves {
            Initial::None => {}
            Initial::Value(e) => {
                let t = self.expr(e);
                self.solver.flow(self.self_type, t);
            }
            Initial::Element(e) => {
                let t = self.expr(e);
                let set = self.solver.term(Term::Set(self.self_type));
                self.solver.flow(set, t);
            }
        }
        let parameters = model.archetypes[p.archetype.index()].parameters.clone();
        for ((parameter, argument), mapping) in parameters.iter().zip(&p.arguments).zip(&p.mappings)
        {
            let by_ref = self.refs.get(parameter).cloned();
            match (argument, by_ref) {
                (Argument::Value(e), None) => {
                    let t = self.expr(e);
                    self.solver.flow(self.variables[parameter.index()], t);
                }
                (Argument::Value(e), Some(r)) => {
                    let shared = self
                        .uses
                        .iter()
                        .find(|usage| (usage.variable, usage.mapping) == (*parameter, *mapping));
                    let whole = match r.indices[..] {
                        [] => shared.map_or_else(|| self.solver.fresh(), |usage| usage.stored),
                        _ => self.variables[parameter.index()],
                    };
                    self.assign(whole, &[], e);
                    self.mapping_use(*mapping, *parameter, whole, false, r);
                }
                (Argument::Ref(g, ..), Some(r)) => {
                    let t = self.variables[g.index()];
                    self.mapping_use(*mapping, *g, t, true, r);
                }
                (Argument::Ref(..), None) => {}
            }
        }
    }

    /// Generates the constraints for passing `variable` as a `ref` parameter. `of` is the type of the variable, and `r`
    /// holds the types of the parameter. `mapping` is the mapping macro between the two, if any.
    ///
    /// Each variable gets its own copy of the macro. Parameters that access the same variable through the same macro
    /// have the same types, and share that copy unless the macro's arguments differ.
    fn mapping_use(
        &mut self,
        mapping: Option<MappingMacroId>,
        variable: VariableId,
        of: TypeId,
        global: bool,
        r: RefTypeVars,
    ) {
        let macros = &self.input.model.mapping_macros;
        let declaration = |id: Option<MappingMacroId>| id.map(|id| macros[id.index()].declaration);
        let mut alike = self.uses.iter().filter(|u| {
            let same = u.types.indices.len() == r.indices.len();
            declaration(u.mapping) == declaration(mapping)
                && u.variable == variable
                && u.global == global
                && same
        });
        let self_type = alike
            .clone()
            .find(|u| u.mapping == mapping)
            .map(|u| u.self_type);
        if let Some(types) = alike.next().map(|u| u.types.clone()) {
            for (a, b) in types.indices.iter().zip(&r.indices) {
                self.solver.require_same(*a, *b);
            }
            self.solver.require_same(types.read, r.read);
            self.solver.require_same(types.write, r.write);
        }
        if let Some(shared) = self_type {
            return self.share_self(mapping, shared);
        }

        // The processes that share a macro may have identifiers of different types.
        let own_type = self.self_type;
        self.self_type = self.solver.fresh_supertype(own_type);
        let stored = self.stored(of, &r);
        let mut read = Vec::new();
        let mut write = Vec::new();
        match mapping {
            None => {
                // Without a macro, the stored, read and written values are one location, and so have one type.
                for side in [r.write, r.read] {
                    self.solver.require_same(stored, side);
                }
            }
            Some(id) => {
                let MappingBody {
                    read: r_body,
                    write: w_body,
                } = self.input.normal.mapping_macros[id.index()].clone();
                let mut copier = StepCopier::new(self.input.model);
                read = copier.steps(&r_body);
                write = copier.steps(&w_body);
                // Allocate type variables for the bound names that the copies introduced.
                for _ in self.bounds.len()..self.input.model.bounds.len() {
                    let t = self.solver.fresh();
                    self.bounds.push(t);
                }
                self.mapped = Some((stored, r.write));
                self.mapping_steps(&read, r.read);
                self.mapping_steps(&write, stored);
                self.mapped = None;
                self.note_samples(self.input.model.mapping_macros[id.index()].standard, &read);
            }
        }
        let self_type = std::mem::replace(&mut self.self_type, own_type);
        self.uses.push(MappingVars {
            mapping,
            variable,
            global,
            stored,
            self_type,
            types: r,
            read,
            write,
        });
    }

    /// Returns the type of the element that an indexed `ref` parameter accesses. For `ref net[_]`, that is the type of
    /// `net[i]`. `variable` is the type of the whole variable, and `r` holds the types of the indices.
    fn stored(&mut self, variable: TypeId, r: &RefTypeVars) -> TypeId {
        let mut stored = variable;
        for i in &r.indices {
            // A resource must accept every key, including those that this archetype never uses.
            let keys = self.solver.term(Term::Set(*i));
            let text = self.solver.string();
            self.solver.require(Constraint::Domain {
                f: stored,
                out: keys,
                text,
            });

            let out = self.solver.fresh();
            let written = true;
            self.solver.require(Constraint::Index {
                f: stored,
                i: *i,
                literal: None,
                text: None,
                out,
                written,
            });
            stored = out;
        }
        stored
    }

    /// Generates the type constraints for the `read` or `write` block of a mapping macro. The type `yielded` must hold
    /// every value that the block passes to `yield`.
    fn mapping_steps(&mut self, steps: &[Step], yielded: TypeId) {
        for s in steps {
            match s {
                Step::Yield(e) => {
                    let t = self.expr(e);
                    match e.kind {
                        ExprKind::MappedValue => self.solver.require_same(yielded, t),
                        _ => self.solver.flow(yielded, t),
                    }
                }
                Step::AssignMapped { path, value } => {
                    let stored = self.mapped.map(|(s, _)| s).unwrap_or(yielded);
                    self.assign(stored, path, value);
                }
                Step::Read {
                    bound,
                    parameter: global,
                    ..
                } => {
                    self.solver
                        .require_same(self.bounds[bound.index()], self.variables[global.index()]);
                }
                Step::If(c, a, b) => {
                    self.condition(c);
                    self.mapping_steps(a, yielded);
                    self.mapping_steps(b, yielded);
                }
                Step::Either(arms) => arms.iter().for_each(|a| self.mapping_steps(a, yielded)),
                _ => self.step(s),
            }
        }
    }

    /// Generates the type constraints for `block`. Inequalities that are learned inside it, such as from
    /// `await x # Nil`, narrow types only until the end of the block.
    fn block(&mut self, block: &Block) {
        let before = self.facts.clone();
        self.steps(&block.steps);
        match &block.end {
            crate::ir::normal::End::If(c, a, b) => {
                self.condition(c);
                for (block, facts) in [(a, self.facts_of(c, true)), (b, self.facts_of(c, false))] {
                    self.with_facts(facts, |cx| cx.block(block));
                }
            }
            crate::ir::normal::End::Call(procedure, arguments, _) => {
                let parameters = self.input.model.procedures[procedure.index()]
                    .parameters
                    .clone();
                for (argument, parameter) in arguments.iter().zip(parameters) {
                    self.call_argument(argument, parameter);
                }
            }
            crate::ir::normal::End::Either(arms) => arms.iter().for_each(|b| self.block(b)),
            crate::ir::normal::End::Goto(_) | crate::ir::normal::End::Return => {}
        }
        self.facts = before;
    }

    /// Generates the type constraints for a list of steps. An `await` or `assert` of a condition such as `x # Nil`
    /// narrows the type of `x` in the later steps.
    fn steps(&mut self, steps: &[Step]) {
        for s in steps {
            self.step(s);
            self.invalidate_facts(s);
            if let Step::Await(e) | Step::Assert(e) = s {
                let facts = self.facts_of(e, true);
                self.facts.extend(facts);
            }
        }
    }

    fn call_argument(&mut self, argument: &Argument, parameter: VariableId) {
        let target = self.variables[parameter.index()];
        match (argument, self.refs.get(&parameter).cloned()) {
            (Argument::Value(e), by_ref) => {
                let t = self.expr(e);
                self.solver.flow(target, t);
                if let Some(r) = by_ref {
                    self.solver.require_same(target, r.write);
                }
            }
            (Argument::Ref(passed, ..), Some(r)) => match self.refs.get(passed).cloned() {
                Some(p) => {
                    self.solver.require_same(r.read, p.read);
                    self.solver.require_same(r.write, p.write);
                    for (a, b) in r.indices.iter().zip(&p.indices) {
                        self.solver.require_same(*a, *b);
                    }
                }
                None => {
                    let t = self.stored(self.variables[passed.index()], &r);
                    self.solver.require_same(r.read, t);
                    self.solver.require_same(r.write, t);
                }
            },
            (Argument::Ref(..), None) => {}
        }
    }

    fn assign(&mut self, mut place: TypeId, path: &[PathStep], value: &Expr) {
        for s in path {
            place = self.path_step(place, s);
        }
        let t = self.expr(value);
        self.solver.flow(place, t);
    }

    /// Returns the type of an assignment target after one more index or field `s`. For `x.f := e`, `place` is the type
    /// of `x`, `s` is `.f`, and the result is the type of `x.f`.
    pub(super) fn path_step(&mut self, place: TypeId, s: &PathStep) -> TypeId {
        match s {
            PathStep::Index(e) => {
                let i = self.expr(e);
                self.indexed(place, e, i, true)
            }
            PathStep::Field(field) => {
                let out = self.solver.fresh();
                self.solver.require(Constraint::Field {
                    r: place,
                    field: *field,
                    out,
                    written: true,
                });
                out
            }
        }
    }

    fn step(&mut self, s: &Step) {
        match s {
            Step::Let { bound, value, .. } => {
                let t = self.expr(value);
                self.record_hints(*bound, value);
                self.solver.flow(self.bounds[bound.index()], t);
            }
            Step::Pick { bound, set } => {
                let t = self.expr(set);
                let expected = self.solver.term(Term::Set(self.bounds[bound.index()]));
                self.solver.operand(expected, t);
            }
            Step::Read {
                bound,
                parameter,
                indices,
                ..
            } => {
                self.indices(*parameter, indices);
                self.note_read(*bound, *parameter);
                if let Some(r) = self.refs.get(parameter) {
                    let read = r.read;
                    if !self.input.model.hidden.contains_key(parameter) {
                        self.boundary.inputs.push(read);
                    }
                    self.solver.flow(self.bounds[bound.index()], read);
                } else if self.input.model.variable(*parameter).kind == VariableKind::Global {
                    let global = self.variables[parameter.index()];
                    self.solver.require_same(self.bounds[bound.index()], global);
                }
            }
            Step::Write {
                parameter,
                indices,
                value,
                ..
            } => {
                self.indices(*parameter, indices);
                let t = self.expr(value);
                if let Some(r) = self.refs.get(parameter) {
                    let write = r.write;
                    self.solver.flow(write, t);
                }
            }
            // `restart()` makes a variable unassigned again, which does not affect its type.
            Step::Assign {
                path,
                value:
                    value @ Expr {
                        kind: ExprKind::DefaultInit,
                        ..
                    },
                ..
            } if path.is_empty()
                && self.input.model.imports.iter().any(|name| *name == RESTART) =>
            {
                self.expr(value);
            }
            Step::Assign {
                variable,
                path,
                value,
                ..
            } => {
                let place = self.variables[variable.index()];
                self.assign(place, path, value);
            }
            Step::AssignMapped { .. } | Step::Yield(_) => {}
            Step::Await(e) | Step::Assert(e) => self.condition(e),
            Step::Print(e) => {
                self.expr(e);
            }
            Step::If(c, a, b) => {
                self.condition(c);
                for (branch, facts) in [(a, self.facts_of(c, true)), (b, self.facts_of(c, false))] {
                    self.with_facts(facts, |cx| cx.steps(branch));
                }
            }
            Step::Either(arms) => arms
                .iter()
                .for_each(|a| self.with_facts(Vec::new(), |cx| cx.steps(a))),
        }
    }

    fn indices(&mut self, parameter: VariableId, indices: &[Expr]) {
        let expected = self
            .refs
            .get(&parameter)
            .map(|r| r.indices.clone())
            .unwrap_or_default();
        for (t, e) in expected.into_iter().zip(indices) {
            let i = self.expr(e);
            self.solver.require(Constraint::Indexed { key: t, i });
        }
    }
}
