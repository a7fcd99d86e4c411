//! The `untyped` warning: a location that has the dynamic type, with the two uses whose types conflict.
//!
//! Each conflict is reported once. A location that is dynamic only because it receives a dynamic value is not reported,
//! since the warning appears where the conflict originates.

use std::collections::{BTreeMap, BTreeSet};

use super::{TypedLocation, Types};
use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::edition::Edition;
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, End, Normal, Step};
use crate::ir::resolved::{
    Argument, BoundId, Expr, ExprKind, Initial, MappingMacroId, Model, OperatorId, PathStep,
    VariableId,
};
use crate::ir::types::Type;

/// A part of the model that receives values, such as a variable or a record field. The `untyped` warning is about such
/// a part, if it receives values of conflicting types.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum FlowTarget {
    /// A variable or a part of one, such as its elements. The path selects the part, and is empty for the whole
    /// variable.
    Variable(VariableId, Vec<ValuePart>),
    /// A record field, identified by the index of the record type and the name of the field.
    Field(usize, Symbol),
    /// A parameter of an operator.
    Parameter(BoundId),
    /// The value that a TLA+ operator returns.
    Result(OperatorId),
}

/// One step of a path into a nested value, such as "the elements of this set". The path identifies the part of a
/// variable that has the dynamic type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum ValuePart {
    Element,
    Value,
    Item(usize),
    /// The part of a variable that is written through a `ref` parameter with indices or a mapping macro. The exact path
    /// to that part is not tracked.
    Written,
}

/// Warns about variables and other locations for which inference found no static type, so that they fall back to the
/// dynamic `Value` type. Where possible, a warning points to two uses whose types conflict.
pub(crate) fn warn_untyped(model: &Model, normal: &Normal, types: &Types, out: &mut Diagnostics) {
    // In edition 2, uses that disagree give a union. The back end reports the remaining causes.
    if model.edition >= Edition::Second {
        return;
    }

    let mut cx = ConflictCollector {
        model,
        types,
        found: BTreeMap::new(),
    };
    cx.model(normal);
    let mut shown = BTreeSet::new();
    for place in &types.endless {
        if let Some((span, name)) = cx.declaration(*place)
            && shown.insert(span)
        {
            out.push(recursive_type_warning(span, &name));
        }
    }
    for (target, values) in &cx.found {
        let Some((first, second)) = find_conflict(types, values) else {
            continue;
        };
        // A conflict on a `ref` parameter also shows on the variable bound to it, so skip spans already reported.
        let place = if let FlowTarget::Variable(id, _) = target {
            model.variable(*id).span
        } else {
            first.span
        };
        if ![place, first.span, second.span]
            .iter()
            .any(|span| shown.contains(span))
        {
            shown.extend([place, first.span, second.span]);
            out.push(cx.conflict_warning(target, first, second));
        }
    }
    if shown.is_empty() {
        cx.report_unexplained(out);
    }
}

/// Finds two expressions in `values` whose types conflict, to show in a warning. A pair such as an integer and a set is
/// preferred to a pair that differs only in a component, such as two sets with different element types.
fn find_conflict<'m>(types: &Types, values: &[&'m Expr]) -> Option<(&'m Expr, &'m Expr)> {
    let of = |e: &Expr| types.of(e.id);
    let known: Vec<_> = values
        .iter()
        .copied()
        .filter(|e| *of(e) != Type::Value)
        .collect();
    let first = *known.first()?;
    let other = |differ: &dyn Fn(&Expr) -> bool| known.iter().copied().find(|e| differ(e));
    let kind = kind(of(first));
    let inside = |t: &Type| matches!(t, Type::Record(_)) || t.has_value(&types.records);
    let second = other(&|e| self::kind(of(e)) != kind)
        .or_else(|| other(&|e| of(e) != of(first) && !inside(of(e)) && !inside(of(first))))?;
    Some((first, second))
}

/// Classifies the type `t` into a broad category, such as integer, set or record. An optional type is classified by the
/// value that it wraps, so "`Nil` or an integer" counts as an integer.
fn kind(t: &Type) -> CoarseKind {
    match t {
        Type::Bool => CoarseKind::Bool,
        Type::Int => CoarseKind::Int,
        Type::Str | Type::Atom | Type::Enum(_) | Type::Opaque(_) => CoarseKind::Name,
        Type::Optional(_, t) => kind(t),
        Type::Set(_) => CoarseKind::Set,
        Type::Seq(_) | Type::Tuple(_) | Type::Function(..) => CoarseKind::Function,
        Type::Record(_) => CoarseKind::Record,
        Type::Kinds(..) | Type::Value => CoarseKind::Any,
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum CoarseKind {
    Bool,
    Int,
    Name,
    Set,
    Function,
    Record,
    Any,
}

fn recursive_type_warning(span: Span, name: &str) -> Diagnostic {
    Diagnostic::warning("untyped", span, format!("`{name}` has no single type"))
        .because("its type would contain itself: it is a dynamic `Value` in Rust")
        .help("keep the inner value in a variable of its own, or keep only its depth")
}

/// A visitor that explains why variables, fields, parameters and operator results got the dynamic type. It gathers the
/// expressions that are stored in each of them, so that a warning can show two whose types conflict.
struct ConflictCollector<'m> {
    model: &'m Model,
    types: &'m Types,
    found: BTreeMap<FlowTarget, Vec<&'m Expr>>,
}

impl<'m> ConflictCollector<'m> {
    fn model(&mut self, normal: &'m Normal) {
        for (n, v) in self.model.variables.iter().enumerate() {
            if let Initial::Value(e) = &v.initial {
                self.variable(VariableId(n as u32), &[], e);
            }
            if let Initial::Value(e) | Initial::Element(e) = &v.initial {
                self.visit_expr(e);
            }
        }
        for (n, o) in self.model.operators.iter().enumerate() {
            self.value(
                FlowTarget::Result(OperatorId(n as u32)),
                &o.body,
                &mut Vec::new(),
                self.types.of(o.body.id),
            );
            self.visit_expr(&o.body);
        }
        normal.sections().for_each(|s| self.block(&s.block));
        for p in &self.model.processes {
            let parameters = &self.model.archetypes[p.archetype.index()].parameters;
            for ((parameter, argument), mapping) in
                parameters.iter().zip(&p.arguments).zip(&p.mappings)
            {
                self.argument(*parameter, argument, *mapping);
            }
        }
    }

    fn block(&mut self, block: &'m Block) {
        block.each_step(&mut |step| {
            step.each_expr(&mut |e| self.visit_expr(e));
            match step {
                Step::Assign {
                    variable,
                    path,
                    value,
                    ..
                } => self.variable(*variable, path, value),
                Step::Write {
                    parameter, value, ..
                } => self.variable(*parameter, &[], value),
                _ => {}
            }
        });
        block.each(&mut |b| match &b.end {
            End::If(c, ..) => self.visit_expr(c),
            End::Call(procedure, arguments, _) => {
                let parameters = &self.model.procedures[procedure.index()].parameters;
                for (parameter, argument) in parameters.iter().zip(arguments) {
                    self.argument(*parameter, argument, None);
                }
            }
            End::Goto(_) | End::Return | End::Either(_) => {}
        });
    }

    /// Records the expressions that passing `argument` for `parameter` may store in a dynamically typed variable. They
    /// are the evidence for the `untyped` warning.
    ///
    /// A value argument is stored in the parameter. For an argument `ref x`, the values written to the parameter are
    /// stored in `x`.
    fn argument(
        &mut self,
        parameter: VariableId,
        argument: &'m Argument,
        mapping: Option<MappingMacroId>,
    ) {
        match argument {
            Argument::Value(e) => {
                self.variable(parameter, &[], e);
                self.visit_expr(e);
            }
            Argument::Ref(variable, indices, _) => {
                let whole = *indices == 0 && mapping.is_none();
                let mut through = Vec::new();
                for (target, values) in &self.found {
                    match target {
                        FlowTarget::Variable(v, parts) if *v == parameter => {
                            let parts = if whole {
                                parts.clone()
                            } else {
                                vec![ValuePart::Written]
                            };
                            through.push((FlowTarget::Variable(*variable, parts), values.clone()));
                        }
                        _ => {}
                    }
                }
                for (target, values) in through {
                    self.found.entry(target).or_default().extend(values);
                }
            }
        }
    }

    /// Examines an assignment of `value` to the variable `id`. `path` holds the indices and fields of the target. Any
    /// part of `value` that is stored with the dynamic type is recorded as evidence for the `untyped` warning.
    fn variable(&mut self, id: VariableId, path: &'m [PathStep], value: &'m Expr) {
        let types = self.types;
        let mut t = match types.refs.get(&id) {
            Some(r) => &r.write,
            None => &types.variables[id.index()],
        };
        let mut parts = Vec::new();
        for step in path {
            let next = match (t, step) {
                (Type::Seq(e), PathStep::Index(_)) => (&**e, ValuePart::Element),
                (Type::Function(_, v), PathStep::Index(_)) => (&**v, ValuePart::Value),
                (
                    Type::Tuple(items),
                    PathStep::Index(Expr {
                        kind: ExprKind::Int(n),
                        ..
                    }),
                ) => {
                    let at = usize::try_from(n - 1).unwrap_or(usize::MAX);
                    let Some(item) = items.get(at) else { return };
                    (item, ValuePart::Item(at))
                }
                (Type::Record(id), PathStep::Field(field)) => {
                    self.field(*id, field, value);
                    return;
                }
                _ => return,
            };
            t = next.0;
            parts.push(next.1);
        }
        self.value(FlowTarget::Variable(id, Vec::new()), value, &mut parts, t);
    }

    fn field(&mut self, id: usize, field: &Symbol, value: &'m Expr) {
        if self.types.records[id].fields.get(field) == Some(&Type::Value) {
            self.found
                .entry(FlowTarget::Field(id, *field))
                .or_default()
                .push(value);
        }
    }

    /// Records the parts of `e` that are stored with the dynamic type, as evidence for the `untyped` warning.
    ///
    /// `to` is the variable, field, parameter or operator result that receives `e`. `parts` is the path to the
    /// receiving component of `to`, and `t` is that component's type.
    fn value(&mut self, to: FlowTarget, e: &'m Expr, parts: &mut Vec<ValuePart>, t: &'m Type) {
        let mut part = |cx: &mut Self, e: &'m Expr, part: ValuePart, t: &'m Type| {
            parts.push(part);
            cx.value(to.clone(), e, parts, t);
            parts.pop();
        };
        match (&e.kind, t) {
            (ExprKind::If(_, a, b), _) => {
                self.value(to.clone(), a, parts, t);
                self.value(to, b, parts, t);
            }
            (ExprKind::Let(_, body), _) => self.value(to, body, parts, t),
            (_, Type::Value) => {
                let to = match to {
                    FlowTarget::Variable(id, _) => FlowTarget::Variable(id, parts.clone()),
                    FlowTarget::Field(..) | FlowTarget::Parameter(_) | FlowTarget::Result(_)
                        if parts.is_empty() =>
                    {
                        to
                    }
                    FlowTarget::Field(..) | FlowTarget::Parameter(_) | FlowTarget::Result(_) => {
                        return;
                    }
                };
                self.found.entry(to).or_default().push(e);
            }
            (ExprKind::Tuple(items), Type::Seq(t)) => {
                items
                    .iter()
                    .for_each(|e| part(self, e, ValuePart::Element, t));
            }
            (ExprKind::Tuple(items), Type::Tuple(types)) if items.len() == types.len() => {
                for (n, (e, t)) in items.iter().zip(types).enumerate() {
                    part(self, e, ValuePart::Item(n), t);
                }
            }
            (ExprKind::Set(items), Type::Set(t)) => items
                .iter()
                .for_each(|e| part(self, e, ValuePart::Element, t)),
            (ExprKind::Map(body, _), Type::Set(t)) => part(self, body, ValuePart::Element, t),
            (ExprKind::Function(_, body), Type::Function(_, t)) => {
                part(self, body, ValuePart::Value, t)
            }
            (ExprKind::Function(_, body), Type::Seq(t)) => part(self, body, ValuePart::Element, t),
            (ExprKind::Builtin(op, args), _) => match (op.id, t) {
                (Op::Append, Type::Seq(element)) => {
                    part(self, &args[1], ValuePart::Element, element);
                    self.value(to, &args[0], parts, t);
                }
                (Op::Concat | Op::Union, Type::Seq(_) | Type::Set(_)) => {
                    self.value(to.clone(), &args[0], parts, t);
                    self.value(to, &args[1], parts, t);
                }
                _ => {}
            },
            _ => {}
        }
    }

    /// Searches `e` for values that are given to a record field or operator parameter of the dynamic type. Records them
    /// as evidence for the `untyped` warning.
    fn visit_expr(&mut self, e: &'m Expr) {
        match (&e.kind, self.types.of(e.id)) {
            (ExprKind::Record(list), Type::Record(id)) => {
                list.iter()
                    .for_each(|(field, value)| self.field(*id, field, value));
            }
            (ExprKind::Call(id, args), _) => {
                for (parameter, value) in
                    self.model.operators[id.index()].parameters.iter().zip(args)
                {
                    if self.types.bounds[parameter.index()] == Type::Value {
                        self.found
                            .entry(FlowTarget::Parameter(*parameter))
                            .or_default()
                            .push(value);
                    }
                }
            }
            _ => {}
        }
        e.each_child(&mut |child| self.visit_expr(child));
    }

    /// Returns the source span and the name of the variable, bound name or operator that `place` identifies.
    fn declaration(&self, place: TypedLocation) -> Option<(Span, Symbol)> {
        let model = self.model;
        match place {
            TypedLocation::Variable(id) => {
                model.variables.get(id.index()).map(|v| (v.span, v.name))
            }
            TypedLocation::Bound(id) => model.bounds.get(id.index()).map(|b| (b.span, b.name)),
            TypedLocation::Result(id) => model.operators.get(id.index()).map(|o| (o.span, o.name)),
        }
    }

    fn conflict_warning(&self, target: &FlowTarget, first: &Expr, second: &Expr) -> Diagnostic {
        let types = self.types;
        let one = types.text(types.of(first.id));
        let other = types.text(types.of(second.id));
        if let FlowTarget::Variable(id, parts) = target {
            let variable = self.model.variable(*id);
            let (what, because) = match parts[..] {
                [] => (
                    String::new(),
                    "its uses disagree: it is a dynamic `Value` in Rust",
                ),
                _ => (
                    "a part of ".to_owned(),
                    "its uses disagree: it holds dynamic `Value`s in Rust",
                ),
            };
            return Diagnostic::warning(
                "untyped",
                variable.span,
                format!("{what}`{}` has no single type", variable.name),
            )
            .because(because)
            .and(first.span, format!("here it is given {one}"))
            .and(second.span, format!("here it is given {other}"))
            .help("use two variables, or records with a field that tells the cases apart");
        }
        let what = match target {
            FlowTarget::Field(id, field) => {
                format!("the field `{field}` of `{}`", types.records[*id].name)
            }
            FlowTarget::Parameter(id) => format!("the parameter `{}`", self.model.bound(*id).name),
            FlowTarget::Result(id) => format!("`{}`", self.model.operators[id.index()].name),
            FlowTarget::Variable(id, _) => format!("`{}`", self.model.variable(*id).name),
        };
        Diagnostic::warning("untyped", first.span, format!("{what} has no single type"))
            .because(format!("here it is given {one}"))
            .and(second.span, format!("here it is given {other}"))
            .help("use a different name for each case, or annotate the intended type: `\\* @type: …;`")
    }

    /// Warns about every variable that has the dynamic type, without naming a cause. This is the fallback when neither
    /// a pair of conflicting uses nor a recursive type was found.
    fn report_unexplained(&self, out: &mut Diagnostics) {
        let mut shown = BTreeSet::new();
        for id in &self.types.untyped {
            let variable = self.model.variable(*id);
            if shown.insert(variable.span) {
                let message = format!("`{}` has no single type", variable.name);
                out.push(
                    Diagnostic::warning("untyped", variable.span, message)
                        .because("it is given dynamic values: it is a dynamic `Value` in Rust"),
                );
            }
        }
    }
}
