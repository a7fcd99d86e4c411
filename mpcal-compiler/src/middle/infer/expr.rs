//! Constraint generation for expressions.

use std::collections::BTreeMap;

use super::collections::unfold;
use super::generate::{Generator, RecordLiteral, VariantHint};
use super::signature::instantiate;
use super::solve::{Constraint, Term, TypeId};
use super::tags::Tag;
use crate::base::operators::{Op, Operator};
use crate::base::symbol::Symbol;
use crate::ir::resolved::{Binding, BoundId, Expr, ExprKind};

impl Generator<'_> {
    /// Generates the type constraints of a binding such as `x \in S`: the type of `x` must be able to hold the elements
    /// of `S`.
    fn bind(&mut self, b: &Binding) {
        let set = self.expr(&b.set);
        let names: Vec<_> = b.names.iter().map(|n| self.bounds[n.index()]).collect();
        if b.tuple {
            let tuple = self.solver.term(Term::Tuple(names));
            let expected = self.solver.term(Term::Set(tuple));
            self.solver.flow(expected, set);
        } else {
            for n in names {
                let expected = self.solver.term(Term::Set(n));
                self.solver.flow(expected, set);
            }
        }
    }

    fn common_type(&mut self, list: &[Expr]) -> TypeId {
        let items: Vec<_> = list.iter().map(|e| self.expr(e)).collect();
        self.solver.common_supertype(&items)
    }

    /// Infers the type of the place that stores the value of `e`, such as an item of a tuple. The result is a fresh
    /// supertype of the type of `e`. Other values stored in that place can then widen it without changing the type of
    /// `e`.
    fn expr_in_location(&mut self, e: &Expr) -> TypeId {
        let t = self.expr(e);
        self.solver.fresh_supertype(t)
    }

    /// Generates the type constraints of the expression `e`, and returns the type variable that stands for its type.
    /// The variable is also stored in `self.exprs`.
    pub(super) fn expr(&mut self, e: &Expr) -> TypeId {
        let inferred = self.infer(e);
        let t = self.use_of(e, inferred);
        self.exprs.insert(e.id, t);
        t
    }

    /// Generates the type constraints of `e`, which must be a Boolean.
    pub(super) fn condition(&mut self, e: &Expr) {
        let t = self.expr(e);
        let expected = self.solver.term(Term::Bool);
        self.solver.operand(expected, t);
    }

    fn infer(&mut self, e: &Expr) -> TypeId {
        match &e.kind {
            ExprKind::Bool(_) => self.solver.term(Term::Bool),
            ExprKind::Int(_) => self.solver.term(Term::Int),
            ExprKind::Str(s) => self.solver.tag(Tag::Str(*s)),
            ExprKind::ModelValue(name) => self.solver.tag(Tag::Model(*name)),
            ExprKind::SelfId => self.self_type,
            ExprKind::DefaultInit | ExprKind::Opaque(..) => self.solver.term(Term::Dynamic),
            ExprKind::Read(id, _) => self.variables[id.index()],
            ExprKind::Variable(id) => self.narrowed(e, self.variables[id.index()]),
            ExprKind::Bound(id) => self.narrowed(e, self.bounds[id.index()]),
            ExprKind::Constant(id) => match self.input.model.constant_tag(*id) {
                Some(tag) => self.solver.tag(tag),
                None => self.constants[id.index()],
            },
            ExprKind::MappedVariable => self.mapped.map_or(self.self_type, |(s, _)| s),
            ExprKind::MappedValue => self.mapped.map_or(self.self_type, |(_, v)| v),
            // An operator that is defined as a string or model value has the type of that tag.
            ExprKind::Call(id, _) if self.input.model.tag_of(*id).is_some() => {
                let tag = self
                    .input
                    .model
                    .tag_of(*id)
                    .unwrap_or_else(|| Tag::Str("".into()));
                self.solver.tag(tag)
            }
            ExprKind::Call(id, args) => {
                let parameters = self.input.model.operators[id.index()].parameters.clone();
                for (a, p) in args.iter().zip(parameters) {
                    let t = self.expr(a);
                    self.solver.flow(self.bounds[p.index()], t);
                }
                self.results[id.index()]
            }
            ExprKind::CallBound(id, args) => {
                let args = args.iter().map(|a| self.expr_in_location(a)).collect();
                let out = self.solver.fresh();
                let operator = self.solver.term(Term::Operator(args, out));
                self.solver.flow(self.bounds[id.index()], operator);
                out
            }
            ExprKind::CallConstant(id, args) => {
                let args: Vec<_> = args.iter().map(|a| self.expr(a)).collect();
                match self.solver.get(self.constants[id.index()]).clone() {
                    Term::Operator(parameters, result) => {
                        parameters
                            .iter()
                            .zip(args)
                            .for_each(|(p, a)| self.solver.flow(*p, a));
                        result
                    }
                    _ => self.solver.fresh(),
                }
            }
            ExprKind::Builtin(op, args) => self.builtin(op, args),
            ExprKind::OperatorRef(id) => {
                let parameters = self.input.model.operators[id.index()].parameters.clone();
                let parameters = parameters.iter().map(|p| self.bounds[p.index()]).collect();
                let result = self.results[id.index()];
                self.solver.term(Term::Operator(parameters, result))
            }
            ExprKind::BuiltinRef(op) => {
                let (parameters, result) = instantiate(op.signature, &mut self.solver);
                self.solver.term(Term::Operator(parameters, result))
            }
            ExprKind::And(list) | ExprKind::Or(list) => {
                self.short_circuit(
                    &list.iter().collect::<Vec<_>>(),
                    matches!(e.kind, ExprKind::And(_)),
                );
                self.solver.term(Term::Bool)
            }
            ExprKind::Index(f, i) => {
                let f = self.expr(f);
                let it = self.expr(i);
                let entry = self.indexed(f, i, it, false);
                self.narrowed(e, entry)
            }
            ExprKind::Field(r, field) => {
                let r = self.expr(r);
                let out = self.solver.fresh();
                self.solver.require(Constraint::Field {
                    r,
                    field: *field,
                    out,
                    written: false,
                });
                self.narrowed(e, out)
            }
            ExprKind::Tuple(items) => {
                let items = items.iter().map(|e| self.expr_in_location(e)).collect();
                self.solver.term(Term::Tuple(items))
            }
            ExprKind::Set(items) => {
                let element = self.common_type(items);
                self.solver.term(Term::Set(element))
            }
            ExprKind::Filter(b, p) => {
                self.bind(b);
                self.condition(p);
                self.exprs[&b.set.id]
            }
            ExprKind::Map(body, bindings) => {
                bindings.iter().for_each(|b| self.bind(b));
                let t = self.expr_in_location(body);
                self.solver.term(Term::Set(t))
            }
            ExprKind::Record(fields) => self.record(fields),
            ExprKind::RecordSet(fields) => {
                let mut map = BTreeMap::new();
                for (name, e) in fields {
                    let set = self.expr(e);
                    let element = self.solver.fresh();
                    let expected = self.solver.term(Term::Set(element));
                    self.solver.flow(expected, set);
                    map.insert(*name, element);
                }
                let shape = map.keys().copied().collect();
                let record = self.solver.record(map, true);
                if let Term::Record(row) = self.solver.get(record) {
                    let tags = fields
                        .iter()
                        .filter_map(|(name, set)| Some((*name, self.possible_elements(set)?)))
                        .collect();
                    self.literals.push(RecordLiteral {
                        row: *row,
                        shape,
                        tags,
                        is_set: true,
                    });
                }
                self.solver.term(Term::Set(record))
            }
            ExprKind::Function(bindings, body) => self.function(bindings, body),
            ExprKind::FunctionSet(domain, range) => {
                let a = self.expr(domain);
                let b = self.expr(range);
                let k = self.solver.fresh();
                let v = self.solver.fresh();
                let ks = self.solver.term(Term::Set(k));
                let vs = self.solver.term(Term::Set(v));
                self.solver.operand(ks, a);
                self.solver.operand(vs, b);
                let function = self.function_over(domain, k, v);
                self.solver.term(Term::Set(function))
            }
            ExprKind::Except(base, updates) => {
                let base = self.expr(base);
                for u in updates {
                    let mut place = base;
                    for s in &u.path {
                        place = self.path_step(place, s);
                    }
                    self.solver.flow(self.bounds[u.at.index()], place);
                    let t = self.expr(&u.value);
                    self.solver.flow(place, t);
                }
                base
            }
            ExprKind::Quantified(_, bindings, p) => {
                bindings.iter().for_each(|b| self.bind(b));
                self.condition(p);
                self.solver.term(Term::Bool)
            }
            ExprKind::Choose(b, p) => {
                self.bind(b);
                self.condition(p);
                let names: Vec<_> = b.names.iter().map(|n| self.bounds[n.index()]).collect();
                if b.tuple {
                    self.solver.term(Term::Tuple(names))
                } else {
                    names[0]
                }
            }
            ExprKind::If(c, a, b) => {
                self.condition(c);
                let out = self.solver.fresh();
                for (branch, truth) in [(a, true), (b, false)] {
                    let facts = self.facts_of(c, truth);
                    let t = self.with_facts(facts, |cx| cx.expr(branch));
                    self.solver.flow(out, t);
                }
                out
            }
            ExprKind::Case(arms, other) => {
                let out = self.solver.fresh();
                for (guard, value) in arms {
                    self.condition(guard);
                    let facts = self.facts_of(guard, true);
                    let t = self.with_facts(facts, |cx| cx.expr(value));
                    self.solver.flow(out, t);
                }
                if let Some(e) = other {
                    let t = self.expr(e);
                    self.solver.flow(out, t);
                }
                out
            }
            ExprKind::Let(definitions, body) => {
                for d in definitions {
                    let t = self.expr(&d.body);
                    if d.parameters.is_empty() {
                        self.record_hints(d.bound, &d.body);
                    }
                    let t = match d.parameters.len() {
                        0 => t,
                        _ => {
                            let parameters = d
                                .parameters
                                .iter()
                                .map(|p| self.bounds[p.index()])
                                .collect();
                            self.solver.term(Term::Operator(parameters, t))
                        }
                    };
                    self.solver.flow(self.bounds[d.bound.index()], t);
                }
                self.expr(body)
            }
            ExprKind::Lambda(names, body) => {
                let names = names.iter().map(|n| self.bounds[n.index()]).collect();
                let t = self.expr(body);
                self.solver.term(Term::Operator(names, t))
            }
        }
    }

    /// Returns the type of `f[index]`, where `i` is the type of `index`. `written` is `true` for an assignment target.
    pub(super) fn indexed(&mut self, f: TypeId, index: &Expr, i: TypeId, written: bool) -> TypeId {
        let literal = if let ExprKind::Int(n) = index.kind {
            Some(n)
        } else {
            None
        };
        let text = if let ExprKind::Str(text) = &index.kind {
            Some(*text)
        } else {
            None
        };
        let out = self.solver.fresh();
        self.solver.require(Constraint::Index {
            f,
            i,
            literal,
            text,
            out,
            written,
        });
        out
    }

    fn record(&mut self, fields: &[(Symbol, Expr)]) -> TypeId {
        let mut map = BTreeMap::new();
        let mut tags = Vec::new();
        for (name, e) in fields {
            let t = self.expr_in_location(e);
            map.insert(*name, t);
            if let Some(possible) = self.possible_values(e) {
                tags.push((*name, possible));
            }
        }
        let shape: Vec<Symbol> = map.keys().copied().collect();
        let record = self.solver.record(map, true);
        if let Term::Record(row) = self.solver.get(record) {
            self.literals.push(RecordLiteral {
                row: *row,
                shape,
                tags,
                is_set: false,
            });
        }
        record
    }

    /// Remembers which literals or named constants the name `bound` can stand for, given that it is bound to `value`.
    /// These hints later help to name the variants of record types. Does nothing if `value` can have other values too.
    pub(super) fn record_hints(&mut self, bound: BoundId, value: &Expr) {
        if let Some(possible) = self.possible_values(value) {
            self.hints.insert(bound, possible);
        }
    }

    /// Lists the literals or named constants that `e` can evaluate to, such as `"a"` and `"b"` for
    /// `IF c THEN "a" ELSE "b"`. The list helps to tell the variants of a record type apart. Returns `None` if `e` may
    /// have any other value.
    pub(super) fn possible_values(&self, e: &Expr) -> Option<Vec<VariantHint>> {
        let all = |list: &mut dyn Iterator<Item = &Expr>| {
            let found: Option<Vec<_>> = list.map(|e| self.possible_values(e)).collect();
            found.map(|lists| lists.concat())
        };
        match &e.kind {
            ExprKind::If(_, a, b) => all(&mut [&**a, &**b].into_iter()),
            ExprKind::Case(arms, other) => {
                all(&mut arms.iter().map(|(_, value)| value).chain(other.as_deref()))
            }
            ExprKind::Bound(id) => self.hints.get(id).cloned(),
            ExprKind::CallBound(id, args) if args.is_empty() => self.hints.get(id).cloned(),
            _ => self.tag(e).map(|named| vec![named]),
        }
    }

    fn tag(&self, e: &Expr) -> Option<VariantHint> {
        let model = &self.input.model;
        match &e.kind {
            ExprKind::Str(s) => Some((*s, Some(Tag::Str(*s)))),
            ExprKind::Call(id, args) if args.is_empty() => {
                Some((model.operators[id.index()].name, model.tag_of(*id)))
            }
            ExprKind::Constant(id) => {
                Some((model.constants[id.index()].name, model.constant_tag(*id)))
            }
            _ => None,
        }
    }

    fn function(&mut self, bindings: &[Binding], body: &Expr) -> TypeId {
        bindings.iter().for_each(|b| self.bind(b));
        let value = self.expr_in_location(body);
        let mut keys: Vec<TypeId> = Vec::new();
        for b in bindings {
            if b.tuple {
                let names = b.names.iter().map(|n| self.bounds[n.index()]).collect();
                keys.push(self.solver.term(Term::Tuple(names)));
            } else {
                keys.extend(b.names.iter().map(|n| self.bounds[n.index()]));
            }
        }
        if let ([key], [b]) = (&keys[..], bindings) {
            return self.function_over(&b.set, *key, value);
        }
        let key = self.solver.term(Term::Tuple(keys));
        self.solver.term(Term::Function(key, value))
    }

    /// Returns the type of a function whose domain is the expression `set`, given the types of its keys and values. The
    /// form of `set` matters: a function over `1..n` may turn out to be a sequence.
    fn function_over(&mut self, set: &Expr, key: TypeId, value: TypeId) -> TypeId {
        let definition = unfold(self.input.model, set);
        if matches!(&definition.kind, ExprKind::Builtin(op, args) if op.id == Op::Range && matches!(args[0].kind, ExprKind::Int(1)))
        {
            let function = self.solver.term(Term::Range(value));

            // The bound name has the type of the keys, even if the function later gains others.
            self.solver.require(Constraint::OverDomain {
                f: function,
                key,
                value,
                out: function,
            });
            return function;
        }

        match &set.kind {
            ExprKind::Builtin(op, args) if op.id == Op::Domain => {
                let f = self.exprs.get(&args[0].id).copied().unwrap_or(key);
                let out = self.solver.fresh();
                self.solver
                    .require(Constraint::OverDomain { f, key, value, out });
                out
            }
            _ => self.solver.term(Term::Function(key, value)),
        }
    }

    /// Notes that the model compares a value of type `t` with a fixed string or model value, if `e` is one. A string
    /// type becomes a Rust enum only if the model makes such a comparison.
    ///
    /// `e` is fixed if it is a string literal, a constant, or an operator defined as a string or model value. The empty
    /// string does not count, because models use it to mean "no value".
    pub(super) fn note_comparison(&mut self, e: &Expr, t: TypeId) {
        let named = match &e.kind {
            ExprKind::Str(text) => !text.is_empty(),
            ExprKind::Constant(_) => true,
            ExprKind::Call(id, _) => self
                .input
                .model
                .tag_of(*id)
                .is_some_and(|tag| !tag.text().is_empty()),
            _ => false,
        };
        if named {
            self.solver.mark_compared(t);
        }
    }

    fn builtin(&mut self, op: &'static Operator, args: &[Expr]) -> TypeId {
        if let Some(t) = self.collection_operator(op.id, args) {
            return t;
        }

        match op.id {
            Op::Equal | Op::NotEqual => {
                let a = self.expr(&args[0]);
                let b = self.expr(&args[1]);
                self.solver.require(Constraint::Compared(a, b));
                self.note_comparison(&args[0], a);
                self.note_comparison(&args[1], b);
                self.solver.term(Term::Bool)
            }
            Op::Implies => {
                self.short_circuit(&[&args[0], &args[1]], true);
                self.solver.term(Term::Bool)
            }
            Op::In | Op::NotIn => {
                let a = self.expr(&args[0]);
                let b = self.expr(&args[1]);
                let set = self.solver.term(Term::Set(a));
                self.solver.require(Constraint::Compared(set, b));
                if let ExprKind::Set(items) = &args[1].kind {
                    items.iter().for_each(|e| self.note_comparison(e, b));
                }
                self.solver.term(Term::Bool)
            }
            Op::Domain => {
                let f = self.expr(&args[0]);
                let out = self.solver.fresh();
                let text = self.solver.string();
                self.solver.require(Constraint::Domain { f, out, text });
                out
            }
            Op::Product => {
                let mut parts = Vec::new();
                for e in args {
                    let set = self.expr(e);
                    let element = self.solver.fresh();
                    let expected = self.solver.term(Term::Set(element));
                    self.solver.operand(expected, set);
                    parts.push(element);
                }
                let tuple = self.solver.term(Term::Tuple(parts));
                self.solver.term(Term::Set(tuple))
            }
            Op::EmptyBag => instantiate("a -> Int", &mut self.solver).1,
            _ if op.signature.is_empty() => {
                args.iter().for_each(|a| {
                    self.expr(a);
                });
                self.solver.term(Term::Dynamic)
            }
            _ if op.strings => self.sequence_operator(op, args),
            _ => {
                let (parameters, result) = instantiate(op.signature, &mut self.solver);
                for (a, p) in args.iter().zip(self.classify_parameters(parameters)) {
                    let t = self.expr(a);
                    match p {
                        BuiltinParameter::Any(p) => self.solver.flow(p, t),
                        BuiltinParameter::OfKind(p) => self.solver.operand(p, t),
                    }
                }
                result
            }
        }
    }

    /// Determines, for each parameter of a built-in operator, if it accepts any value or only one kind, such as sets.
    ///
    /// A parameter accepts any value if its type is still unconstrained. This method must therefore run before the
    /// arguments of the call constrain the parameter types.
    fn classify_parameters(&self, parameters: Vec<TypeId>) -> Vec<BuiltinParameter> {
        let is_any = |p: TypeId| matches!(self.solver.get(p), Term::Free);
        parameters
            .into_iter()
            .map(|p| {
                if is_any(p) {
                    BuiltinParameter::Any(p)
                } else {
                    BuiltinParameter::OfKind(p)
                }
            })
            .collect()
    }

    /// Generates the type constraints for a call of `op`, and returns the type of the call. `op` is a built-in operator
    /// that accepts strings as well as sequences, such as `\o`.
    fn sequence_operator(&mut self, op: &'static Operator, args: &[Expr]) -> TypeId {
        let (parameters, result) = instantiate(op.signature, &mut self.solver);
        let mut arguments = Vec::new();
        for (a, p) in args.iter().zip(self.classify_parameters(parameters)) {
            let t = self.expr(a);
            match p {
                BuiltinParameter::Any(p) => self.solver.flow(p, t),
                BuiltinParameter::OfKind(p) => arguments.push((p, t)),
            }
        }
        let text = match self.solver.get(result) {
            Term::Seq(_) => self.solver.string(),
            _ => result,
        };
        let out = self.solver.fresh();
        self.solver.require(Constraint::Sequence {
            arguments,
            result,
            text,
            out,
        });
        out
    }
}

/// The type of a built-in operator's parameter. The variant tells whether the parameter accepts any value.
enum BuiltinParameter {
    /// A polymorphic parameter, which accepts any value.
    Any(TypeId),
    /// A parameter that accepts only one category of values, such as integers or sets.
    OfKind(TypeId),
}
