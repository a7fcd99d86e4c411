//! The encoding of the part of a model that runs in production.
//!
//! That part is the archetypes, sorted by name, with the types of their `ref` parameters and with the procedures and
//! operators that they reach. Mapping macros, global variables, instances, fairness and assumptions describe the
//! environment and are left out. So are plain processes, unless the model declares no archetype.
//!
//! Procedures, operators and bound names are numbered in the order in which the encoding first mentions them. Each
//! definition is encoded once, after the archetypes.

use std::collections::HashMap;

use super::wire_types::WireTypes;
use crate::base::operators::Operator;
use crate::base::source::Span;
use crate::base::stable_hash::{HashEncoder, Hasher};
use crate::base::symbol::Symbol;
use crate::front::seam::id::quantifier_word;
use crate::ir::normal::{Block, Body, End, Jump, Normal, Step};
use crate::ir::resolved::{
    self, Argument, Binding, BoundId, ConstantId, Expr, ExprKind, Initial, Model, OperatorId,
    ProcedureId, VariableId, VariableKind,
};
use crate::middle::infer::TypedModel;

/// Computes `MODEL_HASH`, a fingerprint of the part of the model that runs in production.
///
/// The hash covers the first `declared_count` archetypes, which are those that the user declared. The remaining
/// archetypes are generated for plain PlusCal processes. They are covered only if `declared_count` is 0.
pub(crate) fn model_hash(
    model: &Model,
    normal: &Normal,
    typed: &TypedModel,
    declared_count: usize,
) -> u64 {
    let deployed_count = if declared_count == 0 {
        model.archetypes.len()
    } else {
        declared_count
    };
    let mut deployed: Vec<_> = model
        .archetypes
        .iter()
        .zip(normal.archetypes.iter().zip(&typed.types.selves))
        .take(deployed_count)
        .collect();
    deployed.sort_by(|(a, _), (b, _)| str::cmp(&a.name, &b.name));
    let mut wire_types = WireTypes::new(&typed.types);
    let mut code = ModelEncoder {
        hasher: Hasher::new("model"),
        model,
        configured: &typed.model,
        reached: Vec::new(),
        numbers: HashMap::new(),
        bounds: HashMap::new(),
        constants: Vec::new(),
    };
    code.word(&model.name).count(deployed.len());

    // Released hashes include this word, and nodes compare their hashes when they connect.
    code.word("edition 2");

    for (archetype, (body, id_type)) in deployed {
        code.word(&archetype.name)
            .routine(&archetype.parameters, &archetype.locals, body);
        // Replicas and replicated variables send the ids of their members.
        code.number(wire_types.of(id_type));
        for types in archetype
            .parameters
            .iter()
            .filter_map(|parameter| typed.types.refs.get(parameter))
        {
            code.number(wire_types.of_parameter(types));
        }
    }
    code.definitions_from(0, normal);
    code.hasher.finish()
}

/// Computes the hash of a program slice, and returns it with the constants that the slice uses.
///
/// The slice consists of `variables`, each with the arguments that are passed for it, and of labelled `sections`.
pub(crate) fn slice_hash(
    model: &Model,
    normal: &Normal,
    variables: &[(VariableId, Vec<Expr>)],
    sections: &[(Symbol, Block)],
) -> (u64, Vec<ConstantId>) {
    let mut code = ModelEncoder {
        hasher: Hasher::new("slice"),
        model,
        configured: model,
        reached: Vec::new(),
        numbers: HashMap::new(),
        bounds: HashMap::new(),
        constants: Vec::new(),
    };
    code.list(variables, |code, (id, arguments)| {
        code.declaration(id).exprs(arguments)
    });
    code.list(sections, |code, (label, block)| {
        code.bounds.clear();
        code.word(label).block(block)
    });

    // A constant operator has no value to compare, but the configuration may define it.
    let mut encoded_count = 0;
    loop {
        encoded_count = code.definitions_from(encoded_count, normal);
        for id in code.constants.clone() {
            let constant = &model.constants[id.index()];
            if let Some(operator) = constant.replaced.filter(|_| constant.arity > 0) {
                code.definition(DefinitionRef::Operator(operator));
            }
        }
        if encoded_count == code.reached.len() {
            return (code.hasher.finish(), code.constants);
        }
    }
}

/// An operator or procedure that the hashed code uses. Each use is hashed as a sequence number. The definition itself
/// is hashed once, after all archetypes.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum DefinitionRef {
    Operator(OperatorId),
    Procedure(ProcedureId),
}

/// A traversal that hashes a model's archetypes, and the procedures and operators that they use, to compute the model's
/// fingerprint.
struct ModelEncoder<'m> {
    hasher: Hasher,
    model: &'m Model,
    /// A copy of `model` in which the TLC configuration's values and overrides have been applied to the constants.
    configured: &'m Model,
    /// The operators and procedures that the code hashed so far refers to, in order of first reference. Their
    /// definitions are hashed after the archetypes.
    reached: Vec<DefinitionRef>,
    /// The index in `reached` of each operator and procedure. A reference to a definition is hashed as this number
    /// instead of by name.
    numbers: HashMap<DefinitionRef, usize>,
    /// A sequence number for each bound name in the definition being hashed. The hash uses the number instead of the
    /// spelling, so renaming a bound name does not change it.
    bounds: HashMap<BoundId, usize>,
    /// The constants that were hashed by name, in order of first reference.
    constants: Vec<ConstantId>,
}

impl HashEncoder for ModelEncoder<'_> {
    fn hasher(&mut self) -> &mut Hasher {
        &mut self.hasher
    }
}

impl ModelEncoder<'_> {
    /// Encodes the reached definitions from the index `next` on, and returns the number of all.
    fn definitions_from(&mut self, mut next: usize, normal: &Normal) -> usize {
        let model = self.model;

        // `reached` is a worklist: encoding a definition can append further definitions.
        while let Some(definition) = self.reached.get(next).copied() {
            match definition {
                DefinitionRef::Operator(id) => {
                    let operator = &model.operators[id.index()];
                    self.bounds.clear();
                    self.list(&operator.parameters, Self::bound)
                        .expr(&operator.body)
                }
                DefinitionRef::Procedure(id) => {
                    let procedure = &model.procedures[id.index()];
                    self.routine(
                        &procedure.parameters,
                        &procedure.locals,
                        &normal.procedures[id.index()],
                    )
                }
            };
            next += 1;
        }
        next
    }

    fn routine(
        &mut self,
        parameters: &[VariableId],
        locals: &[VariableId],
        body: &Body,
    ) -> &mut Self {
        self.bounds.clear();
        self.list(parameters, Self::declaration)
            .list(locals, Self::declaration);
        self.list(&body.sections, |code, section| {
            code.word(&section.label).block(&section.block)
        })
    }

    fn declaration(&mut self, id: &VariableId) -> &mut Self {
        let variable = self.model.variable(*id);
        self.variable(*id);
        match &variable.initial {
            Initial::None => self.word("uninitialized"),
            Initial::Value(value) => self.word("=").expr(value),
            Initial::Element(set) => self.word("\\in").expr(set),
        }
    }

    fn variable(&mut self, id: VariableId) -> &mut Self {
        let variable = self.model.variable(id);
        match variable.kind {
            VariableKind::Global => self.word("global"),
            VariableKind::Local => self.word("local"),
            VariableKind::Value => self.word("value"),
            VariableKind::Ref(index_count) => self.word("ref").count(index_count),
        }
        .word(&variable.name)
    }

    fn bound(&mut self, id: &BoundId) -> &mut Self {
        let next = self.bounds.len();
        let number = *self.bounds.entry(*id).or_insert(next);
        self.count(number)
    }

    fn definition(&mut self, definition: DefinitionRef) -> &mut Self {
        let number = *self.numbers.entry(definition).or_insert_with(|| {
            self.reached.push(definition);
            self.reached.len() - 1
        });
        self.count(number)
    }

    /// Encodes a constant, normally by its name. The configuration may replace the constant with an operator or a model
    /// value at compile time. In that case the replacement is encoded instead.
    fn constant(&mut self, id: ConstantId) -> &mut Self {
        let constant = &self.configured.constants[id.index()];
        match (
            constant.replaced.filter(|_| self.configured.is_closed),
            self.configured.constant_tag(id),
        ) {
            (Some(operator), _) => self
                .word("operator")
                .definition(DefinitionRef::Operator(operator)),
            (None, Some(tag)) => self.word("model value").word(tag.text()),
            (None, None) => {
                if !self.constants.contains(&id) {
                    self.constants.push(id);
                }
                self.word("constant").word(&constant.name)
            }
        }
    }

    fn builtin(&mut self, operator: &Operator, span: Span) -> &mut Self {
        match self.model.builtin_replacement(operator, span) {
            Some(replacement) => self
                .word("operator")
                .definition(DefinitionRef::Operator(replacement)),
            None => self.word("builtin").word(operator.name),
        }
    }

    fn block(&mut self, block: &Block) -> &mut Self {
        self.steps(&block.steps);
        match &block.end {
            End::Goto(jump) => self.word("goto").jump(jump),
            End::Return => self.word("return"),
            End::Call(procedure, arguments, next) => {
                self.word("call")
                    .definition(DefinitionRef::Procedure(*procedure));
                self.list(arguments, Self::argument)
                    .list(next.as_slice(), Self::jump)
            }
            End::If(condition, then, otherwise) => {
                self.word("if").expr(condition).block(then).block(otherwise)
            }
            End::Either(branches) => self.word("either").list(branches, Self::block),
        }
    }

    fn jump(&mut self, jump: &Jump) -> &mut Self {
        match jump {
            Jump::Label(label) => self.word("label").word(label),
            Jump::Done => self.word("done"),
            Jump::Error => self.word("error"),
        }
    }

    fn argument(&mut self, argument: &Argument) -> &mut Self {
        match argument {
            Argument::Ref(variable, index_count, _) => {
                self.word("ref").variable(*variable).count(*index_count)
            }
            Argument::Value(value) => self.word("value").expr(value),
        }
    }

    fn steps(&mut self, steps: &[Step]) -> &mut Self {
        self.list(steps, Self::step)
    }

    fn step(&mut self, step: &Step) -> &mut Self {
        match step {
            Step::Let {
                bound,
                value,
                author: _,
            } => self.word("let").bound(bound).expr(value),
            Step::Pick { bound, set } => self.word("pick").bound(bound).expr(set),
            Step::Read {
                bound,
                parameter,
                indices,
                span: _,
            } => self
                .word("read")
                .bound(bound)
                .variable(*parameter)
                .exprs(indices),
            Step::Write {
                parameter,
                indices,
                value,
                group: _,
                span: _,
            } => self
                .word("write")
                .variable(*parameter)
                .exprs(indices)
                .expr(value),
            Step::Assign {
                variable,
                path,
                value,
                group: _,
                span: _,
            } => self
                .word("assign")
                .variable(*variable)
                .path(path)
                .expr(value),
            Step::AssignMapped { path, value } => {
                self.word("assign $variable").path(path).expr(value)
            }
            Step::Yield(value) => self.word("yield").expr(value),
            Step::Await(condition) => self.word("await").expr(condition),
            Step::Assert(condition) => self.word("assert").expr(condition),
            Step::Print(value) => self.word("print").expr(value),
            Step::If(condition, then, otherwise) => {
                self.word("if").expr(condition).steps(then).steps(otherwise)
            }
            Step::Either(branches) => self
                .word("either")
                .list(branches, |code, steps| code.steps(steps)),
        }
    }

    fn path(&mut self, path: &[resolved::PathStep]) -> &mut Self {
        self.list(path, |code, step| match step {
            resolved::PathStep::Index(index) => code.word("index").expr(index),
            resolved::PathStep::Field(name) => code.word("field").word(name),
        })
    }

    fn binding(&mut self, binding: &Binding) -> &mut Self {
        self.list(&binding.names, Self::bound)
            .flag(binding.tuple)
            .expr(&binding.set)
    }

    fn exprs(&mut self, list: &[Expr]) -> &mut Self {
        self.list(list, Self::expr)
    }

    fn expr(&mut self, e: &Expr) -> &mut Self {
        match &e.kind {
            ExprKind::Bool(value) => self.word("boolean").flag(*value),
            ExprKind::Int(value) => self.word("integer").number(value.cast_unsigned()),
            ExprKind::Str(text) => self.word("string").word(text),
            ExprKind::SelfId => self.word("self"),
            ExprKind::ModelValue(name) => self.word("model value").word(name),
            ExprKind::DefaultInit => self.word("defaultInitValue"),
            ExprKind::Variable(variable) => self.word("variable").variable(*variable),
            ExprKind::Read(parameter, indices) => {
                self.word("read").variable(*parameter).exprs(indices)
            }
            ExprKind::Bound(bound) => self.word("bound").bound(bound),
            ExprKind::Constant(constant) => self.constant(*constant),
            ExprKind::MappedVariable => self.word("$variable"),
            ExprKind::MappedValue => self.word("$value"),
            ExprKind::Call(id, arguments) => self
                .word("apply")
                .word("operator")
                .definition(DefinitionRef::Operator(*id))
                .exprs(arguments),
            ExprKind::CallBound(bound, arguments) => self
                .word("apply")
                .word("bound")
                .bound(bound)
                .exprs(arguments),
            ExprKind::CallConstant(constant, arguments) => {
                self.word("apply").constant(*constant).exprs(arguments)
            }
            ExprKind::Builtin(operator, arguments) => self
                .word("apply")
                .builtin(operator, e.span)
                .exprs(arguments),
            ExprKind::OperatorRef(id) => self
                .word("operator")
                .definition(DefinitionRef::Operator(*id)),
            ExprKind::BuiltinRef(operator) => self.builtin(operator, e.span),
            ExprKind::And(operands) => self.word("and").exprs(operands),
            ExprKind::Or(operands) => self.word("or").exprs(operands),
            ExprKind::Index(function, index) => self.word("index").expr(function).expr(index),
            ExprKind::Field(record, name) => self.word("field").expr(record).word(name),
            ExprKind::Tuple(items) => self.word("tuple").exprs(items),
            ExprKind::Set(elements) => self.word("set").exprs(elements),
            ExprKind::Filter(binding, predicate) => {
                self.word("filter").binding(binding).expr(predicate)
            }
            ExprKind::Map(body, bindings) => {
                self.word("map").list(bindings, Self::binding).expr(body)
            }
            ExprKind::Record(fields) => self
                .word("record")
                .list(fields, |code, (name, e)| code.word(name).expr(e)),
            ExprKind::RecordSet(fields) => self
                .word("records")
                .list(fields, |code, (name, e)| code.word(name).expr(e)),
            ExprKind::Function(bindings, body) => self
                .word("function")
                .list(bindings, Self::binding)
                .expr(body),
            ExprKind::FunctionSet(domain, range) => self.word("functions").expr(domain).expr(range),
            ExprKind::Except(base, updates) => {
                self.word("except").expr(base);
                self.list(updates, |code, update| {
                    code.path(&update.path)
                        .bound(&update.at)
                        .expr(&update.value)
                })
            }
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
                self.word("case")
                    .list(arms, |code, (guard, value)| code.expr(guard).expr(value));
                self.list(other.as_slice(), |code, value| code.expr(value))
            }
            ExprKind::Let(definitions, body) => {
                self.word("let");
                self.list(definitions, |code, d| {
                    code.bound(&d.bound)
                        .list(&d.parameters, Self::bound)
                        .expr(&d.body)
                });
                self.expr(body)
            }
            ExprKind::Lambda(parameters, body) => {
                self.word("lambda").list(parameters, Self::bound).expr(body)
            }
            // An opaque expression cannot be evaluated, so its text does not affect behaviour.
            ExprKind::Opaque(..) => self.word("opaque"),
        }
    }
}
