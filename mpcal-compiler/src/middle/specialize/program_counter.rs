//! Definitions of `pc` and `ProcSet`, which the translation declares and an algorithm may refer to.
//!
//! ```text
//! wait: await pc[other] = "Done"; goto ends;  ⇒  wait: await pc[other] = "Done"; pc[self] := "ends"; goto ends;
//! ```
//!
//! `ProcSet` becomes the union of all process identifiers. `pc` becomes a global variable that each critical section
//! writes last, so expressions see its value from the start of the step. In a model with procedures or archetype
//! instances, only mapping macros can read `pc`, through a [mirror](super::mirrors).

use super::mirrors::each_macro_expr;
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::alpha_rename::AlphaRenamer;
use crate::ir::normal::{Block, Body, End, Jump, Normal, Step};
use crate::ir::resolved::{
    Argument, Binding, Definition, Expr, ExprKind, Initial, Model, OperatorId, PathStep, Update,
    Variable, VariableId, VariableKind,
};

/// Lets a model use `ProcSet` and `pc`, which normally exist only in its TLA+ translation. If the model mentions either
/// name, adds a definition for it where possible, and makes the mentions refer to that definition.
pub(super) fn program_counter(model: &mut Model, normal: &mut Normal) {
    let multiprocess = model
        .processes
        .iter()
        .all(|p| !matches!(p.selves, Initial::None));
    if multiprocess
        && mentions(model, normal, "ProcSet")
        && let Some(set) = identifiers(model)
    {
        let operator = define(model, "ProcSet", set);
        replace(model, normal, "ProcSet", operator);
    }
    if mentions(model, normal, "pc") && all_plain(model) {
        add(model, normal, multiprocess);
    }
}

fn is_named(e: &Expr, name: &str) -> bool {
    matches!(&e.kind, ExprKind::Opaque(text, _) if **text == *name)
}

fn mentions(model: &Model, normal: &mut Normal, name: &str) -> bool {
    let inside = |e: &Expr| e.any(&mut |e| is_named(e, name));
    let starts =
        |v: &Variable| matches!(&v.initial, Initial::Value(e) | Initial::Element(e) if inside(e));
    let mut found =
        model.operators.iter().any(|o| inside(&o.body)) || model.variables.iter().any(starts);
    for section in normal.archetypes.iter().flat_map(|b| &b.sections) {
        section.block.each_expr(&mut |e| found |= inside(e));
    }
    each_macro_expr(normal, &mut |e| found |= inside(e));
    found
}

/// Returns `true` if the model has only plain PlusCal processes: no archetype instances and no procedures.
fn all_plain(model: &Model) -> bool {
    let hidden = |a: &crate::ir::resolved::Archetype| {
        a.parameters.iter().all(|p| model.hidden.contains_key(p))
    };
    model.procedures.is_empty()
        && model.archetypes.len() == model.processes.len()
        && model.archetypes.iter().all(hidden)
}

/// Returns the set of all process identifiers, such as `{a} \cup S`, or `None` for a uniprocess algorithm.
fn identifiers(model: &mut Model) -> Option<Expr> {
    let mut all: Option<Expr> = None;
    for selves in model
        .processes
        .iter()
        .map(|p| p.selves.clone())
        .collect::<Vec<_>>()
    {
        let set = match selves {
            Initial::Element(set) => AlphaRenamer::new(model).copy(&set),
            Initial::Value(id) => {
                let id = AlphaRenamer::new(model).copy(&id);
                let span = id.span;
                model.expr(ExprKind::Set(vec![id]), span)
            }
            Initial::None => return None,
        };
        let span = set.span;
        all = Some(match all {
            None => set,
            Some(before) => model.expr(ExprKind::Builtin(Op::Union.row(), vec![before, set]), span),
        });
    }
    all
}

fn define(model: &mut Model, name: &str, body: Expr) -> OperatorId {
    let span = body.span;
    let name = Symbol::from(name);
    model.operators.push(Definition {
        name,
        parts: vec![0],
        parameters: Vec::new(),
        body,
        recursive: false,
        span,
    });
    OperatorId(model.operators.len() as u32 - 1)
}

/// Replaces every use of `name`, such as `ProcSet`, with a call of the operator `by`. Until then such a use is an
/// opaque expression, because only the TLA+ translation defines the name.
fn replace(model: &mut Model, normal: &mut Normal, name: &str, by: OperatorId) {
    for operator in &mut model.operators {
        call(&mut operator.body, name, by);
    }
    for variable in &mut model.variables {
        if let Initial::Value(e) | Initial::Element(e) = &mut variable.initial {
            call(e, name, by);
        }
    }
    for section in normal.archetypes.iter_mut().flat_map(|b| &mut b.sections) {
        section.block.each_expr_mut(&mut |e| call(e, name, by));
    }
    each_macro_expr(normal, &mut |e| call(e, name, by));
}

fn call(e: &mut Expr, name: &str, by: OperatorId) {
    e.rewrite(&mut |e| is_named(e, name).then(|| ExprKind::Call(by, Vec::new())));
}

/// Adds the program counter `pc` to the model as a global variable. Each critical section then ends by storing the next
/// label of its process in `pc`.
fn add(model: &mut Model, normal: &mut Normal, multiprocess: bool) {
    let Some(initial) = initial(model, normal, multiprocess) else {
        return;
    };
    let span = initial.span;
    let name: Symbol = Symbol::from("pc");
    let pc = model.new_global(name, span, initial);
    let value = model.expr(ExprKind::Variable(pc), span);
    let operator = define(model, "pc", value);
    replace(model, normal, "pc", operator);
    for (n, body) in normal.archetypes.iter_mut().enumerate() {
        let parameter = model.new_variable(name, span, VariableKind::Ref(0), Initial::None);
        model.hidden.insert(parameter, Some(pc));
        model.archetypes[n].parameters.push(parameter);
        for process in model
            .processes
            .iter_mut()
            .filter(|p| p.archetype.index() == n)
        {
            process.arguments.push(Argument::Ref(pc, 0, span));
            process.mappings.push(None);
        }
        for section in &mut body.sections {
            section
                .block
                .each_mut(&mut |block| write(model, block, parameter, multiprocess));
        }
    }
}

/// Returns the initial value of `pc`, each process's first label: `[p \in ProcSet |-> CASE p \in S -> "first" …]`.
fn initial(model: &mut Model, normal: &Normal, multiprocess: bool) -> Option<Expr> {
    let first = |body: &Body| {
        body.sections
            .first()
            .map_or(Symbol::from("Done"), |s| s.label)
    };
    if !multiprocess {
        return Some(model.expr(
            ExprKind::Str(first(normal.archetypes.first()?)),
            model.processes.first()?.span,
        ));
    }
    let all = identifiers(model)?;
    let span = all.span;
    let process = model.new_bound("process", span, 0);
    let mut arms = Vec::new();
    for p in model.processes.clone() {
        let process_id = model.expr(ExprKind::Bound(process), span);
        let test = match p.selves {
            Initial::Element(set) => ExprKind::Builtin(
                Op::In.row(),
                vec![process_id, AlphaRenamer::new(model).copy(&set)],
            ),
            Initial::Value(id) => ExprKind::Builtin(
                Op::Equal.row(),
                vec![process_id, AlphaRenamer::new(model).copy(&id)],
            ),
            Initial::None => return None,
        };
        let label = ExprKind::Str(first(&normal.archetypes[p.archetype.index()]));
        arms.push((model.expr(test, span), model.expr(label, span)));
    }
    let case = model.expr(ExprKind::Case(arms, None), span);
    let binding = Binding {
        names: vec![process],
        tuple: false,
        set: Box::new(all),
    };
    Some(model.expr(ExprKind::Function(vec![binding], Box::new(case)), span))
}

/// Keeps the variable `pc` up to date: if `block` ends in a jump, appends a step that stores the jump's label in `pc`.
/// `parameter` is the `ref` parameter through which the process accesses `pc`.
fn write(model: &mut Model, block: &mut Block, parameter: VariableId, multiprocess: bool) {
    let End::Goto(to) = &block.end else { return };
    let label = match to {
        Jump::Label(label) => *label,
        Jump::Done => Symbol::from("Done"),
        Jump::Error => Symbol::from("Error"),
    };
    let span = Span::default();
    let label = model.expr(ExprKind::Str(label), span);
    let value = if multiprocess {
        let bound = model.new_bound("pcRead", span, 0);
        block.steps.push(Step::Read {
            bound,
            parameter,
            indices: Vec::new(),
            span,
        });
        let base = Box::new(model.expr(ExprKind::Bound(bound), span));
        let self_index = PathStep::Index(model.expr(ExprKind::SelfId, span));
        let at = model.new_bound("@", span, 0);
        model.expr(
            ExprKind::Except(
                base,
                vec![Update {
                    path: vec![self_index],
                    at,
                    value: label,
                }],
            ),
            span,
        )
    } else {
        label
    };
    block.steps.push(Step::Write {
        parameter,
        indices: Vec::new(),
        value,
        group: None,
        span,
    });
}
