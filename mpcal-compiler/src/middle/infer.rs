//! Constraint-based type inference: assigns a type to every expression, variable and operator of a model.
//!
//! In: a model in normal form. Out: [`Types`], which includes a copy of each mapping macro for each variable that it
//! maps, because one macro may be used at different types.
//!
//! Inference has three phases. `generate` and `expr` walk the model and record constraints in `solve`. `graph` applies
//! them until a fixed point. `finalize` converts the solved type variables to [`Type`]s, and names the generated records
//! and enums.
//!
//! The main constraint is subtyping: a value *flows* into a *location*, such as a variable, a parameter, a record field
//! or the elements of a set. A location whose type cannot hold the value is *widened*, to one of:
//!
//! * an `Option` or a similar enum, if it holds model values such as `Nil` and values of one other type;
//! * a union enum, if it holds values of different kinds (see `kinds`);
//! * the dynamic type [`Type::Value`], if its type is unknown or would contain itself.
//!
//! Widening propagates forward to the locations that receive the widened value, so no conversion fails where TLC would
//! continue. A collection has one type wherever it flows, so the Rust back end only wraps and unwraps values.
//!
//! Inference never fails. Separate checks read the final types and report problems: `always_fails`,
//! `annotation_mismatch`, `choose_order` and `narrowed_request`.

mod always_fails;
mod annotation_mismatch;
mod boundary;
mod choose_order;
mod collections;
mod constants;
mod copy;
mod dispatch;
mod expr;
mod finalize;
mod generate;
mod graph;
mod kinds;
mod naming;
mod narrow;
mod narrowed_request;
mod notation;
mod placeholders;
mod process_ids;
mod show;
mod signature;
mod solve;
mod standard;
mod tags;

use std::collections::HashMap;

use crate::base::symbol::Symbol;
use crate::ir::normal::{Normal, Step};
use crate::ir::opaque::OpaqueType;
use crate::ir::production;
use crate::ir::resolved::{Argument, ConstantId, Expr, ExprId, MappingMacroId, Model, VariableId};
use crate::ir::types::{KindEnum, Record, TagEnum, Type};

pub(crate) use always_fails::warn_failures;
pub use annotation_mismatch::AnnotatedType;
pub(crate) use annotation_mismatch::check_annotations;
pub(crate) use choose_order::warn_choose_order;
pub(crate) use collections::is_empty;
pub(crate) use generate::infer;
pub(crate) use narrowed_request::warn_narrowed_requests;
pub(crate) use placeholders::is_placeholder_name;
pub(crate) use show::{declared_types, show};
pub(crate) use signature::check_annotation;

/// Gives every expression, variable and constant of the model the dynamic type `Value`, and returns these types. This
/// implements the `untyped` option.
pub(crate) fn all_dynamic(model: &mut Model, normal: &Normal) -> Types {
    let mut types = infer(model, normal);
    let all = |list: &mut Vec<Type>| list.iter_mut().for_each(|t| *t = Type::Value);
    for list in [
        &mut types.exprs,
        &mut types.variables,
        &mut types.bounds,
        &mut types.constants,
        &mut types.selves,
    ] {
        all(list);
    }
    let sides = types
        .refs
        .values_mut()
        .chain(types.mappings.iter_mut().map(|m| &mut m.types));
    for r in sides {
        all(&mut r.indices);
        (r.read, r.write) = (Type::Value, Type::Value);
    }
    for operator in types.constant_operators.values_mut() {
        all(&mut operator.parameters);
        operator.result = Type::Value;
    }
    for m in &mut types.mappings {
        (m.stored, m.self_type) = (Type::Value, Type::Value);
    }
    types.records.clear();
    types.enums.clear();
    types.kinds.clear();
    types
}

/// A model in normal form, together with its inferred types.
#[derive(Debug)]
pub struct TypedModel {
    /// The declarations and operator definitions.
    pub model: Model,
    /// The bodies of the archetypes, procedures and mapping macros.
    pub normal: Normal,
    /// The inferred types.
    pub types: Types,
}

/// The result of type inference: the type of everything in a model, and the Rust types to generate.
#[derive(Clone, Debug, Default)]
pub struct Types {
    /// The type of each expression, indexed by [`ExprId`].
    pub exprs: Vec<Type>,
    /// The type of each variable, indexed by [`VariableId`]. For a `ref` parameter, it is the type that a read returns.
    pub variables: Vec<Type>,
    /// The type of each bound name, indexed by [`BoundId`](crate::ir::resolved::BoundId).
    pub bounds: Vec<Type>,
    /// The type of each constant, indexed by [`ConstantId`].
    pub constants: Vec<Type>,
    /// The signature of each constant operator.
    pub constant_operators: HashMap<ConstantId, OperatorType>,
    /// The type of `self` in each archetype, indexed by [`ArchetypeId`](crate::ir::resolved::ArchetypeId).
    pub selves: Vec<Type>,
    /// The index, read and write types of each `ref` parameter.
    pub refs: HashMap<VariableId, RefType>,
    /// The record types that [`Type::Record`] refers to.
    pub records: Vec<Record>,
    /// The enums of strings and model values that [`Type::Enum`] and [`Type::Optional`] refer to.
    pub enums: Vec<TagEnum>,
    /// The Rust enums to generate for union types, such as "an integer or a record". [`Type::Kinds`] holds an index
    /// into this list.
    pub kinds: Vec<KindEnum>,
    /// The opaque types that [`Type::Opaque`] refers to.
    pub opaque: Vec<OpaqueType>,
    /// The types of the variables that are passed to `ref` parameters. A variable has one entry for each mapping macro
    /// through which it is accessed, and one more if it is also accessed directly.
    pub mappings: Vec<MappingUse>,
}

/// The signature of an operator: its parameter types and result type.
#[derive(Clone, Debug)]
pub struct OperatorType {
    /// The type of each parameter.
    pub parameters: Vec<Type>,
    /// The type of the result.
    pub result: Type,
}

/// The types with which a `ref` parameter is indexed, read and written.
#[derive(Clone, Debug)]
pub struct RefType {
    /// The type of each `[_]` index.
    pub indices: Vec<Type>,
    /// The type of the value that a read returns.
    pub read: Type,
    /// The type of the value that a write accepts. It can differ from `read` if the parameter has a mapping macro.
    pub write: Type,
}

/// The type information for accessing one variable through a `ref` parameter. If the access goes through a mapping
/// macro, this includes a copy of the macro that is typed for that variable.
#[derive(Clone, Debug)]
pub struct MappingUse {
    /// The mapping macro, or `None` if the variable is accessed directly.
    pub mapping: Option<MappingMacroId>,
    /// The variable that a process passes to the `ref` parameter. If the process passes some other expression, there is
    /// no such variable, and this field holds the id of the parameter itself.
    pub variable: VariableId,
    /// `true` if `variable` is a global variable of the block.
    pub global: bool,
    /// The type of `$variable` in the mapping macro. For a parameter `ref p[_]`, this is the type of one element of the
    /// mapped variable, not of the whole variable.
    pub stored: Type,
    /// The type of `self` inside the mapping macro.
    pub self_type: Type,
    /// The types of the `ref` parameter from the archetype's side: its indices, the result of a read, and the value of
    /// a write.
    pub types: RefType,
    /// The statements of the mapping macro's `read` block, or an empty list if there is no macro. Each use of the macro
    /// has its own copy with fresh expression ids, so that each use can have different types.
    pub read: Vec<Step>,
    /// The statements of the mapping macro's `write` block, or an empty list if there is no macro. Each use of the
    /// macro has its own copy with fresh expression ids, so that each use can have different types.
    pub write: Vec<Step>,
}

impl Types {
    /// Returns the opaque type that a [`Type::Opaque`] of this model names.
    pub(crate) fn opaque_type(&self, name: Symbol) -> &OpaqueType {
        self.opaque
            .iter()
            .find(|opaque| opaque.name == name)
            .expect("every opaque type is listed")
    }

    /// Returns the type of an expression, or the dynamic type if `id` was allocated after inference.
    #[must_use]
    pub fn of(&self, id: ExprId) -> &Type {
        self.exprs.get(id.index()).unwrap_or(&Type::Value)
    }
}

/// The model whose types are being inferred.
struct InferenceInput<'m> {
    model: &'m mut Model,
    normal: &'m Normal,
}

/// Returns the outermost expressions of variable initializers, process declarations, `ASSUME`s, archetypes, procedures
/// and uses of mapping macros.
fn root_expressions<'m>(model: &'m Model, normal: &'m Normal, types: &'m Types) -> Vec<&'m Expr> {
    let selves = model.processes.iter().map(|p| &p.selves);
    let initials = model.variables.iter().map(|v| &v.initial).chain(selves);
    let mut all: Vec<_> = initials.filter_map(production::expression).collect();
    for argument in model.processes.iter().flat_map(|p| &p.arguments) {
        if let Argument::Value(e) = argument {
            all.push(e);
        }
    }
    all.extend(&model.assumes);

    for section in normal.sections() {
        section.block.each_expr(&mut |e| all.push(e));
    }
    for usage in &types.mappings {
        for step in usage.read.iter().chain(&usage.write) {
            step.each(&mut |step| step.each_expr(&mut |e| all.push(e)));
        }
    }
    all
}
