//! The id of a seam endpoint: a stable hash of the syntax trees of the seam's module and its dependencies.
//!
//! Comments, layout, theorems and proofs do not affect the hash.

use crate::base::stable_hash::{HashEncoder, Hasher};
use crate::base::symbol::Symbol;
use crate::syntax::ast::{Binding, Expr, ExprKind, Module, Name, PathSegment, Quantifier, Unit};

/// Returns a stable hash that identifies one direction of a seam, an interface between two models.
///
/// The hash covers the name `operator`, and the syntax of `module` and of all its dependencies. The callback `find`
/// looks up a dependency by name.
pub(crate) fn seam_id<'m>(
    module: &'m Module,
    operator: &str,
    find: &dyn Fn(Symbol) -> Option<&'m Module>,
) -> u64 {
    let mut hasher = Hasher::new("seam");
    hasher.word(operator);
    // Breadth-first traversal: the list grows while it is traversed.
    let mut reached = vec![module];
    let mut next = 0;
    while let Some(module) = reached.get(next).copied() {
        hasher.module(module);
        for needed in module
            .extends
            .iter()
            .chain(&module.instantiates)
            .filter_map(|name| find(name.text))
        {
            if !reached.iter().any(|known| std::ptr::eq(*known, needed)) {
                reached.push(needed);
            }
        }
        next += 1;
    }
    hasher.finish()
}

impl Hasher {
    fn name(&mut self, name: &Name) -> &mut Self {
        self.word(&name.text)
    }

    fn module(&mut self, module: &Module) -> &mut Self {
        self.list(module.name.as_slice(), Self::name)
            .list(&module.extends, Self::name)
            .units(&module.units)
    }

    fn units(&mut self, units: &[Unit]) -> &mut Self {
        units.iter().fold(self, Self::unit).word("end")
    }

    fn unit(&mut self, unit: &Unit) -> &mut Self {
        match unit {
            Unit::Constants(names) => self.word("constants").signatures(names),
            Unit::Variables(names) => self.word("variables").list(names, Self::name),
            Unit::Recursive(names) => self.word("recursive").signatures(names),
            Unit::Definition(d) => {
                self.word("definition")
                    .flag(d.local)
                    .name(&d.name)
                    .signatures(&d.parameters);
                self.list(d.domain.as_slice(), |hasher, domain| {
                    hasher.list(domain, Self::binding)
                })
                .expr(&d.body)
            }
            Unit::Assume(condition) => self.word("assume").expr(condition),
            Unit::Instance(i) => {
                self.word("instance")
                    .flag(i.local)
                    .list(i.name.as_slice(), Self::name);
                self.signatures(&i.parameters)
                    .name(&i.module)
                    .fields(&i.with)
            }
            Unit::Module(module) => self.word("module").module(module),
            Unit::Statement(_) | Unit::Opaque => self,
        }
    }

    fn signatures(&mut self, names: &[(Name, usize)]) -> &mut Self {
        self.list(names, |hasher, (name, arity)| {
            hasher.name(name).count(*arity)
        })
    }

    fn fields(&mut self, fields: &[(Name, Expr)]) -> &mut Self {
        self.list(fields, |hasher, (name, value)| {
            hasher.name(name).expr(value)
        })
    }

    fn binding(&mut self, binding: &Binding) -> &mut Self {
        self.list(&binding.names, Self::name).flag(binding.tuple);
        self.list(binding.set.as_slice(), |hasher, set| hasher.expr(set))
    }

    fn step(&mut self, step: &PathSegment) -> &mut Self {
        match step {
            PathSegment::Index(indices) => self.word("index").exprs(indices),
            PathSegment::Field(name) => self.word("field").name(name),
        }
    }

    fn exprs(&mut self, list: &[Expr]) -> &mut Self {
        self.list(list, Self::expr)
    }

    fn expr(&mut self, e: &Expr) -> &mut Self {
        match &e.kind {
            ExprKind::Number(value) => self.word("integer").number(value.cast_unsigned()),
            ExprKind::String(text) => self.word("string").word(text),
            ExprKind::Name(name) => self.word("name").word(name),
            ExprKind::Apply(name, arguments) => self.word("apply").name(name).exprs(arguments),
            ExprKind::Prefix(operator, operand) => self.word("prefix").word(operator).expr(operand),
            ExprKind::Infix(operator, left, right) => {
                self.word("infix").word(operator).expr(left).expr(right)
            }
            ExprKind::Postfix(operator, operand) => {
                self.word("postfix").word(operator).expr(operand)
            }
            ExprKind::Product(sets) => self.word("product").exprs(sets),
            ExprKind::Junction(is_and, operands) => self
                .word(if *is_and { "and" } else { "or" })
                .exprs(operands),
            ExprKind::Index(function, indices) => self.word("index").expr(function).exprs(indices),
            ExprKind::Field(record, name) => self.word("field").expr(record).name(name),
            ExprKind::Tuple(items) => self.word("tuple").exprs(items),
            ExprKind::Set(elements) => self.word("set").exprs(elements),
            ExprKind::Filter(binding, predicate) => {
                self.word("filter").binding(binding).expr(predicate)
            }
            ExprKind::Map(body, bindings) => {
                self.word("map").list(bindings, Self::binding).expr(body)
            }
            ExprKind::Record(fields) => self.word("record").fields(fields),
            ExprKind::RecordSet(fields) => self.word("records").fields(fields),
            ExprKind::Function(bindings, body) => self
                .word("function")
                .list(bindings, Self::binding)
                .expr(body),
            ExprKind::FunctionSet(domain, range) => self.word("functions").expr(domain).expr(range),
            ExprKind::Except(base, updates) => {
                self.word("except").expr(base);
                self.list(updates, |hasher, (path, value)| {
                    hasher.list(path, Self::step).expr(value)
                })
            }
            ExprKind::At => self.word("@"),
            ExprKind::Quantified(quantifier, bindings, predicate) => self
                .word(quantifier_word(*quantifier))
                .list(bindings, Self::binding)
                .expr(predicate),
            ExprKind::Choose(binding, predicate) => {
                self.word("choose").binding(binding).expr(predicate)
            }
            ExprKind::If(condition, then, otherwise) => {
                self.word("if").expr(condition).expr(then).expr(otherwise)
            }
            ExprKind::Case(arms, other) => {
                self.word("case").list(arms, |hasher, (guard, value)| {
                    hasher.expr(guard).expr(value)
                });
                self.list(other.as_slice(), |hasher, value| hasher.expr(value))
            }
            ExprKind::Let(units, body) => self.word("let").units(units).expr(body),
            ExprKind::Lambda(parameters, body) => {
                self.word("lambda").list(parameters, Self::name).expr(body)
            }
            ExprKind::Labelled(_, _, body) => self.expr(body),
            ExprKind::Qualified(parts) => self
                .word("qualified")
                .list(parts, |hasher, (name, arguments)| {
                    hasher.name(name).exprs(arguments)
                }),
            ExprKind::Action(is_box, action, frame) => {
                self.word("action").flag(*is_box).expr(action).expr(frame)
            }
            ExprKind::Fair(is_strong, frame, action) => {
                self.word("fair").flag(*is_strong).expr(frame).expr(action)
            }
            ExprKind::TooLarge
            | ExprKind::Decimal
            | ExprKind::Subexpression(_)
            | ExprKind::Temporal(..) => self.word("opaque"),
        }
    }
}

/// Returns the fixed text that is fed to the hasher for `\A` or `\E` when an expression is hashed.
pub(crate) fn quantifier_word(quantifier: Quantifier) -> &'static str {
    match quantifier {
        Quantifier::ForAll => "for all",
        Quantifier::Exists => "exists",
    }
}
