//! The listing of a model's inferred types, for `mpcal-build types` and for the language server.

use std::collections::BTreeSet;
use std::fmt::Write;

use super::{Types, root_expressions};
use crate::base::fresh_name::fresh_name;
use crate::base::source::{Source, Sources, Span};
use crate::base::symbol::Symbol;
use crate::ir::normal::Normal;
use crate::ir::resolved::{Bound, ConstantId, Expr, ExprKind, Model, OperatorId, VariableId};
use crate::ir::types::{Tag, Type};

/// Returns the operators that the model calls, directly or indirectly. The search starts from archetypes, procedures,
/// mapping macros, variable initializers, process declarations and `ASSUME`s.
fn reachable_operators(model: &Model, normal: &Normal, types: &Types) -> BTreeSet<OperatorId> {
    let mut found = BTreeSet::new();
    for e in root_expressions(model, normal, types) {
        calls(e, model, &mut found);
    }
    found
}

fn calls(e: &Expr, model: &Model, found: &mut BTreeSet<OperatorId>) {
    if let ExprKind::Call(id, _) | ExprKind::OperatorRef(id) = e.kind
        && found.insert(id)
    {
        calls(&model.operators[id.index()].body, model, found);
    }
    e.each_child(&mut |child| calls(child, model, found));
}

/// Returns the span, name and type of each constant, variable and reachable operator. `print` formats the types.
fn declarations(
    model: &Model,
    normal: &Normal,
    types: &Types,
    print: &dyn Fn(&Type) -> String,
) -> Vec<(Span, String, String)> {
    let mut lines: Vec<(Span, String, String)> = Vec::new();
    for (n, c) in model.constants.iter().enumerate() {
        let text = match model.constant_tag(ConstantId(n as u32)) {
            Some(_) => "model value".to_owned(),
            None => match types.constant_operators.get(&ConstantId(n as u32)) {
                Some(operator) => {
                    let parameters: Vec<_> = operator.parameters.iter().map(print).collect();
                    format!("({}) => {}", parameters.join(", "), print(&operator.result))
                }
                None => print(&types.constants[n]),
            },
        };
        lines.push((c.span, c.name.to_string(), text));
    }
    let of = |id: &VariableId| -> (Span, Symbol, String) {
        let v = model.variable(*id);
        let text = match types.refs.get(id) {
            None => print(&types.variables[id.index()]),
            Some(r) => {
                let indices: Vec<_> = r
                    .indices
                    .iter()
                    .map(|t| format!("[{}]", print(t)))
                    .collect();
                let read = print(&r.read);
                let write = print(&r.write);
                let both = if read == write {
                    read
                } else {
                    format!("{read} read, {write} written")
                };
                format!(
                    "ref {}{both}",
                    indices.iter().map(|i| format!("{i} ")).collect::<String>()
                )
            }
        };
        (v.span, v.name, text)
    };
    for g in &model.globals {
        let (span, name, text) = of(g);
        lines.push((span, name.to_string(), text));
    }
    let archetypes = model
        .archetypes
        .iter()
        .map(|a| (&a.name, &a.parameters, &a.locals));
    let procedures = model
        .procedures
        .iter()
        .map(|p| (&p.name, &p.parameters, &p.locals));
    for (owner, parameters, locals) in archetypes.chain(procedures) {
        for id in parameters.iter().chain(locals) {
            let (span, name, text) = of(id);
            lines.push((span, format!("{owner}.{name}"), text));
        }
    }
    // A higher-order operator is unreachable after specialization, so its copies are listed instead.
    for o in reachable_operators(model, normal, types)
        .into_iter()
        .map(|id| &model.operators[id.index()])
    {
        let result = print(types.of(o.body.id));
        let parameters: Vec<_> = o
            .parameters
            .iter()
            .map(|p| print(&types.bounds[p.index()]))
            .collect();
        let text = if parameters.is_empty() {
            result
        } else {
            format!("({}) => {result}", parameters.join(", "))
        };
        lines.push((o.span, o.name.to_string(), text));
    }
    lines
}

/// Returns the span and the type of each declaration and bound name. `print` formats the types.
pub(crate) fn declared_types(
    model: &Model,
    normal: &Normal,
    types: &Types,
    print: &dyn Fn(&Type) -> String,
) -> Vec<(Span, String)> {
    let is_value = |b: &&Bound| b.arity == 0 && &*b.name != "@";
    let bounds = model
        .bounds
        .iter()
        .zip(&types.bounds)
        .filter(|(b, _)| is_value(b));
    let bounds = bounds.map(|(b, t)| (b.span, print(t)));
    bounds
        .chain(
            declarations(model, normal, types, print)
                .into_iter()
                .map(|(span, _, text)| (span, text)),
        )
        .collect()
}

/// Returns a copy of `types` in which a number tells apart the records and enums that inference has named alike.
///
/// The originals keep their names, because the Rust back end derives public names from them and resolves clashes itself.
fn with_distinct_names(types: &Types) -> Types {
    let mut types = types.clone();
    let records = types.records.iter_mut().map(|record| &mut record.name);
    let enums = types.enums.iter_mut().map(|e| &mut e.name);
    let kinds = types.kinds.iter_mut().map(|e| &mut e.name);
    let names: Vec<_> = records.chain(enums).chain(kinds).collect();

    let mut taken: BTreeSet<String> = names.iter().map(|name| (**name).clone()).collect();
    let mut seen = BTreeSet::new();
    for name in names {
        if !seen.insert(name.clone()) {
            *name = fresh_name(name, |candidate| taken.insert(candidate.to_owned()));
        }
    }
    types
}

/// Formats the type of each declaration, one per line in source order, followed by the record and enum definitions.
#[must_use]
pub(crate) fn show(sources: &Sources, model: &Model, normal: &Normal, types: &Types) -> String {
    let types = &with_distinct_names(types);
    let mut lines = declarations(model, normal, types, &|t| types.text(t));
    lines.sort_by_key(|(span, ..)| *span);
    let location = |span: Span| {
        let file: &Source = sources.file(span);
        format!("{}:{}", file.path, file.line(span.start))
    };
    let rows: Vec<_> = lines
        .into_iter()
        .map(|(span, name, text)| (location(span), name, text))
        .collect();
    let width =
        |f: &dyn Fn(&(String, String, String)) -> usize| rows.iter().map(f).max().unwrap_or(0);
    let locations = width(&|r| r.0.chars().count());
    let names = width(&|r| r.1.chars().count());
    let mut out: String = rows
        .iter()
        .map(|(location, name, text)| format!("{location:locations$}  {name:names$}  {text}\n"))
        .collect();
    for opaque in &types.opaque {
        let _ = write!(
            out,
            "\n{} = Rust type {}",
            opaque.notation,
            opaque.rust_text()
        );
    }
    for record in &types.records {
        for shape in &record.shapes {
            let fields: Vec<_> = shape
                .fields
                .iter()
                .map(|f| {
                    format!(
                        "{f}: {}",
                        record
                            .fields
                            .get(f)
                            .map_or("Value".to_owned(), |t| types.text(t))
                    )
                })
                .collect();
            let variant = if record.shapes.len() > 1 {
                format!("::{}", shape.name)
            } else {
                String::new()
            };
            let _ = write!(
                out,
                "\n${}{variant} = {{ {} }}",
                record.name,
                fields.join(", ")
            );
        }
    }
    for e in &types.enums {
        let tags = e.tags.iter().map(|(tag, _)| match tag {
            Tag::Str(text) => format!("{text:?}"),
            Tag::Model(name) => name.to_string(),
        });
        let all: Vec<_> = e
            .payload
            .iter()
            .map(|t| types.text(t))
            .chain(tags)
            .collect();
        let _ = write!(out, "\n${} = {}", e.name, all.join(" | "));
    }
    for e in &types.kinds {
        let all: Vec<_> = e.kinds.iter().map(|(t, _)| types.text(t)).collect();
        let _ = write!(out, "\n${} = {}", e.name, all.join(" | "));
    }
    if !(types.opaque.is_empty()
        && types.records.is_empty()
        && types.enums.is_empty()
        && types.kinds.is_empty())
    {
        out.push('\n');
    }
    out
}
