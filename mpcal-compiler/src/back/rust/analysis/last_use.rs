//! Last-use analysis: a backward liveness analysis that lets generated code move a value instead of cloning it.
//!
//! Collections are copy-on-write, so a value with a single owner is updated in place. If an operator modifies a
//! parameter, it therefore takes that parameter by value. The caller moves the argument if the call is the argument's
//! last use. For example, `ApplyAll(Apply(machine, …), …)` copies no part of `machine`.
//!
//! The analysis tracks the fields of structs separately. It is conservative so that the result passes the borrow
//! checker: a use counts as the last only if no sibling operand mentions an overlapping part of the value.
//!
//! The analysis runs where the generator binds a name, and not on the whole model in advance: the generator replaces
//! macro arguments and loop entries by names, and the moves must fit the tree that it translates.

use std::collections::{HashMap, HashSet};

use super::uses::match_key_removal;
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{
    BoundId, Expr, ExprId, ExprKind, LetDefinition, Model, PathStep, Update,
};
use crate::ir::types::Type;
use crate::middle::infer::Types;
use crate::middle::plan::terms::children;
use crate::middle::strictness::Strictness;

/// The last uses of one bound name.
#[derive(Default)]
pub(crate) struct LastUses {
    /// The expressions that use the value, or one of its fields, for the last time, and may therefore move it.
    pub(crate) expressions: HashSet<ExprId>,
    /// `true` if one of them modifies the value, as `[name EXCEPT …]` does.
    is_changed: bool,
}

/// The inputs of the analysis.
pub(crate) struct LastUseAnalysis<'a> {
    pub(crate) model: &'a Model,
    pub(crate) types: &'a Types,
    pub(crate) strictness: &'a Strictness,
    /// The parameters that are decided, each with `true` if it is passed by value. The analysis adds those it meets.
    pub(crate) by_value: &'a mut HashMap<BoundId, bool>,
}

/// The chain of fields that leads to a part of a value. An empty path denotes the whole value.
type FieldPath = Vec<Symbol>;

/// A backward traversal that finds the last uses of one bound name.
struct LastUseFinder<'a, 'm> {
    analysis: &'a mut LastUseAnalysis<'m>,
    name: BoundId,
    /// The type of the Rust local that holds `name`. An individual use of `name` can have a narrower inferred type, for
    /// example under the condition `x # Nil`.
    ty: &'a Type,
    /// The `@` symbols that count as uses of `name`, each with the field path that it stands for. For example, in
    /// `[x EXCEPT !.a = @ + 1]`, the `@` is a use of `x.a`.
    old: Vec<(BoundId, FieldPath)>,
    found: LastUses,
}

impl LastUseAnalysis<'_> {
    /// Returns `true` if the Rust function for a user-defined operator should take `parameter` by value. That is the
    /// case if the operator's `body` computes a modified version of the parameter, which can then be done in place.
    pub(crate) fn takes_by_value(&mut self, parameter: BoundId, body: &Expr) -> bool {
        let ty = &self.types.bounds[parameter.index()];
        if ty.is_copy() {
            return false;
        }
        if let Some(known) = self.by_value.get(&parameter) {
            return *known;
        }

        // A provisional answer ends the analysis of a recursion. Within a cycle, the result then depends on which
        // parameter is asked first. Programs call these methods, so that order must stay the order of generation.
        self.by_value.insert(parameter, false);
        let is_changed = self.last_uses(parameter, ty, &[], body).is_changed;
        self.by_value.insert(parameter, is_changed);
        is_changed
    }

    /// Returns the last uses of `name`, a Rust local of type `ty`, in `LET later IN body`.
    pub(crate) fn last_uses(
        &mut self,
        name: BoundId,
        ty: &Type,
        later: &[LetDefinition],
        body: &Expr,
    ) -> LastUses {
        let mut finder = LastUseFinder {
            analysis: self,
            name,
            ty,
            old: Vec::new(),
            found: LastUses::default(),
        };
        finder.definitions(later, body, &[]);
        finder.found
    }
}

/// Returns the type of `field` in the record type `record`. Returns `None` if the record lacks that field, or if
/// the type is not emitted as a Rust struct.
pub(crate) fn field_in_struct<'t>(
    types: &'t Types,
    record: &Type,
    field: &Symbol,
) -> Option<&'t Type> {
    let Type::Record(id) = record else {
        return None;
    };
    let record = &types.records[*id];
    matches!(&record.shapes[..], [only] if only.fields.contains(field))
        .then(|| record.fields.get(field))?
}

/// Checks that the `EXCEPT` expression `e` can be generated as `Struct { a: …, ..base }`. Returns the fields that
/// `e` replaces if so, and `None` otherwise.
///
/// The parameter `of` is the type of `base`. It must be a struct, and must also be the type of `e`. Each update
/// must replace a different top-level field.
pub(crate) fn updated_fields<'e>(
    types: &Types,
    of: &Type,
    e: &Expr,
    updates: &'e [Update],
) -> Option<Vec<&'e Symbol>> {
    if of != types.of(e.id) {
        return None;
    }
    let mut new = Vec::new();
    for update in updates {
        let [
            PathStep::Field(field)
            | PathStep::Index(Expr {
                kind: ExprKind::Str(field),
                ..
            }),
        ] = &update.path[..]
        else {
            return None;
        };
        if new.contains(&field) || field_in_struct(types, of, field).is_none() {
            return None;
        }
        new.push(field);
    }
    Some(new)
}

impl<'a> LastUseFinder<'a, '_> {
    /// Searches `e` for last uses of `self.name` and records them. Returns the fields of `self.name` that `e` uses.
    ///
    /// `live` lists the fields that the code after `e` still needs. A use of those fields is not a last use.
    fn expression(&mut self, e: &Expr, live: &[FieldPath]) -> Vec<FieldPath> {
        if let Some(part) = self.field_path(e) {
            if !live.iter().any(|other| overlap(other, &part)) {
                self.found.expressions.insert(e.id);
            }
            return vec![part];
        }
        match &e.kind {
            ExprKind::Let(definitions, body) => self.definitions(definitions, body, live),
            // A condition never holds a last use: as the guard of a `match` arm for several variants it may run
            // repeatedly.
            ExprKind::If(condition, then, other) => {
                let mut used = self.expression(then, live);
                used.extend(self.expression(other, live));
                used.extend(self.uses(condition));
                used
            }
            ExprKind::Case(arms, other) => {
                let mut used = other
                    .as_ref()
                    .map_or_else(Vec::new, |other| self.expression(other, live));
                for (guard, value) in arms {
                    used.extend(self.expression(value, live));
                    used.extend(self.uses(guard));
                }
                used
            }
            ExprKind::Except(base, updates) => self.except(e, base, updates, live),
            ExprKind::Function(bindings, body) => match match_key_removal(bindings, body) {
                Some((f, keys)) => {
                    let used = self.siblings(&[f, keys], live);
                    self.found.is_changed |= self.found.expressions.contains(&f.id);
                    used
                }
                None => self.uses(e),
            },
            // These expressions evaluate their operands repeatedly or inside closures, so nothing can be moved there.
            ExprKind::Quantified(..)
            | ExprKind::Map(..)
            | ExprKind::Filter(..)
            | ExprKind::Choose(..)
            | ExprKind::Lambda(..) => self.uses(e),
            ExprKind::Builtin(op, _) if matches!(op.id, Op::In | Op::NotIn) => self.uses(e),
            ExprKind::Builtin(op, arguments) => {
                let used = self.siblings(&arguments.iter().collect::<Vec<_>>(), live);
                let mut arguments = arguments.iter().enumerate();
                self.found.is_changed |= arguments.any(|(at, a)| {
                    mutates_argument(op.id, at) && self.found.expressions.contains(&a.id)
                });
                used
            }
            ExprKind::Call(id, arguments) => {
                let used = self.siblings(&arguments.iter().collect::<Vec<_>>(), live);
                let definition = &self.analysis.model.operators[id.index()];
                let mut passed = arguments.iter().zip(&definition.parameters);
                let is_changed = passed.any(|(a, p)| {
                    self.found.expressions.contains(&a.id)
                        && self.analysis.takes_by_value(*p, &definition.body)
                });
                self.found.is_changed |= is_changed;
                used
            }
            _ => self.siblings(&children(e), live),
        }
    }

    /// Searches the operands of one expression for last uses of `self.name`. Returns the fields of `self.name` that the
    /// operands use.
    ///
    /// All operands are alive at the same time. An operand therefore cannot move a field that another operand uses.
    fn siblings(&mut self, expressions: &[&Expr], live: &[FieldPath]) -> Vec<FieldPath> {
        let used: Vec<_> = expressions.iter().map(|e| self.uses(e)).collect();
        for (at, e) in expressions.iter().enumerate() {
            if !used[at].is_empty() {
                let others = used[..at]
                    .iter()
                    .chain(&used[at + 1..])
                    .flatten()
                    .chain(live);
                self.expression(e, &others.cloned().collect::<Vec<_>>());
            }
        }
        used.concat()
    }

    /// Searches a `LET` expression for last uses of `self.name`. Returns the fields of `self.name` that the `LET` uses.
    fn definitions(
        &mut self,
        definitions: &[LetDefinition],
        body: &Expr,
        live: &[FieldPath],
    ) -> Vec<FieldPath> {
        let strictness = self.analysis.strictness;
        let (strict, lazy): (Vec<_>, Vec<_>) = definitions
            .iter()
            .partition(|d| strictness.is_strict(d.bound));

        // A lazy definition or local operator is a closure, which borrows everything it uses until the `LET` ends.
        let borrowed: Vec<_> = lazy.iter().flat_map(|d| self.uses(&d.body)).collect();
        let live = [live, &borrowed].concat();

        let mut used = self.expression(body, &live);
        for definition in strict.iter().rev() {
            let before = self.expression(&definition.body, &[&used[..], &live].concat());
            used.extend(before);
        }
        used.extend(borrowed);
        used
    }

    /// Searches `e`, which is `[base EXCEPT updates]`, for last uses of `self.name`. Returns the fields of `self.name`
    /// that `e` uses.
    fn except(
        &mut self,
        e: &Expr,
        base: &Expr,
        updates: &[Update],
        live: &[FieldPath],
    ) -> Vec<FieldPath> {
        let whole = self.field_path(base);
        let types = self.analysis.types;
        let ty = whole.as_ref().and_then(|whole| self.type_of(whole));
        let new = ty.and_then(|ty| updated_fields(types, ty, e, updates));
        let values = updates.iter().map(|update| &update.value);
        let (Some(whole), Some(new)) = (whole, new) else {
            // An index is evaluated a second time for `@`, so the parts that it uses stay live.
            let indices = updates
                .iter()
                .flat_map(|update| &update.path)
                .filter_map(|step| match step {
                    PathStep::Index(index) => Some(self.uses(index)),
                    PathStep::Field(_) => None,
                });
            let indices = indices.flatten().collect::<Vec<_>>();
            let all: Vec<_> = std::iter::once(base).chain(values).collect();
            let mut used = self.siblings(&all, &[&indices, live].concat());
            self.found.is_changed |= self.found.expressions.contains(&base.id);
            used.extend(indices);
            return used;
        };
        let field = |name: &Symbol| [&whole[..], &[*name]].concat();
        let fields = match ty {
            Some(Type::Record(id)) => types.records[*id].fields.keys().collect(),
            _ => Vec::new(),
        };
        // Struct update syntax evaluates the new fields before it moves the remaining fields out of the base.
        let rest: Vec<_> = fields
            .into_iter()
            .filter(|name| !new.contains(name))
            .map(field)
            .collect();
        let is_last = !rest
            .iter()
            .any(|part| live.iter().any(|other| overlap(other, part)));
        if is_last {
            self.found.expressions.insert(base.id);
            self.found.is_changed = true;
        }
        let rest = if is_last { rest } else { vec![whole.clone()] };
        self.old.extend(
            updates
                .iter()
                .zip(&new)
                .map(|(update, name)| (update.at, field(name))),
        );
        let mut used = self.siblings(&values.collect::<Vec<_>>(), &[&rest, live].concat());
        used.extend(rest);
        used
    }

    /// Returns the path of fields from `self.name` to `e`. For the name `x`, the expression `x.a.b` gives `[a, b]`, and
    /// `x` gives the empty path. Returns `None` unless `e` denotes the name itself or a struct field inside it.
    fn field_path(&self, e: &Expr) -> Option<FieldPath> {
        match &e.kind {
            ExprKind::Bound(name) if *name == self.name => Some(FieldPath::new()),
            ExprKind::Bound(name) => self
                .old
                .iter()
                .find(|(at, _)| at == name)
                .map(|(_, part)| part.clone()),
            ExprKind::Field(record, field) => {
                let mut part = self.field_path(record)?;
                part.push(*field);
                self.type_of(&part).is_some().then_some(part)
            }
            _ => None,
        }
    }

    /// Returns the type of a nested field of `self.name`, such as the type of `x.a.b` if `part` is `[a, b]`. Returns
    /// `None` if the path passes through anything but a struct, because only struct fields can be moved out of a value.
    fn type_of(&self, part: &[Symbol]) -> Option<&'a Type> {
        let types: &'a Types = self.analysis.types;
        part.iter()
            .try_fold(self.ty, |ty, field| field_in_struct(types, ty, field))
    }

    /// Returns the fields of `self.name` that `e` mentions, where an empty path stands for the whole value. Records no
    /// last uses.
    fn uses(&self, e: &Expr) -> Vec<FieldPath> {
        let mut found = Vec::new();
        self.each_use(e, &mut found);
        found
    }

    fn each_use(&self, e: &Expr, found: &mut Vec<FieldPath>) {
        match self.field_path(e) {
            Some(part) => found.extend((!found.contains(&part)).then_some(part)),
            None => e.each_child(&mut |child| self.each_use(child, found)),
        }
    }
}

/// Returns `true` if two field paths overlap, which means that one is a prefix of the other.
fn overlap(a: &[Symbol], b: &[Symbol]) -> bool {
    a.starts_with(b) || b.starts_with(a)
}

/// Returns `true` if passing an argument of `op` by value can save a copy, because the runtime function then modifies
/// it in place. An example is the sequence in `Append(s, x)`. `argument` is the argument's index.
pub(crate) fn mutates_argument(op: Op, argument: usize) -> bool {
    matches!(
        (op, argument),
        (Op::Append | Op::Concat | Op::Tail, 0) | (Op::Merge, _)
    )
}
