//! Last-use analysis: a backward liveness analysis that lets generated code move a value instead of cloning it.
//!
//! Collections are copy-on-write, so a value with a single owner is updated in place. If an operator modifies a
//! parameter, it therefore takes that parameter by value. The caller moves the argument if the call is the argument's
//! last use. For example, `ApplyAll(Apply(machine, …), …)` copies no part of `machine`.
//!
//! The analysis tracks the fields of structs separately. It is conservative so that the result passes the borrow
//! checker: a use counts as the last only if no sibling operand mentions an overlapping part of the value.

use std::collections::{HashMap, HashSet};

use super::code::{Code, Scope, ValueCategory};
use super::expression::{rust, Rust, TemplatePart as _};
use super::Emitter;
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{BoundId, Expr, ExprId, ExprKind, LetDefinition, PathStep, Update};
use crate::ir::types::Type;

/// A cache of the places where each bound name is used for the last time. At such a place, generated code can move the
/// value instead of cloning it.
#[derive(Default)]
pub(super) struct LastUses {
    /// The bound names whose last uses have already been searched for. A name maps to `true` if one of its last uses
    /// modifies its value.
    names: HashMap<BoundId, bool>,
    /// The expressions whose value generated code may move instead of clone. Each is the last use of a bound name, or
    /// of one of that name's fields.
    expressions: HashSet<ExprId>,
}

/// The chain of fields that leads to a part of a value. An empty path denotes the whole value.
type FieldPath = Vec<Symbol>;

/// A backward traversal that finds the last uses of one bound name.
struct LastUseFinder<'a, 'm> {
    emitter: &'a Emitter<'m>,
    name: BoundId,
    /// The type of the Rust local that holds `name`. An individual use of `name` can have a narrower inferred type, for
    /// example under the condition `x # Nil`.
    ty: &'a Type,
    /// The `@` symbols that count as uses of `name`, each with the field path that it stands for. For example, in
    /// `[x EXCEPT !.a = @ + 1]`, the `@` is a use of `x.a`.
    old: Vec<(BoundId, FieldPath)>,
    /// The result of the traversal so far: the expressions that use the value of `name`, or a part of it, for the last
    /// time.
    found: HashSet<ExprId>,
    /// `true` if one of the last uses of `name` modifies its value, as `[name EXCEPT …]` does.
    is_changed: bool,
}

impl Emitter<'_> {
    /// Returns `true` if the Rust function for a user-defined operator should take `parameter` by value. That is the
    /// case if the operator's `body` computes a modified version of the parameter, which can then be done in place.
    pub(super) fn takes_by_value(&self, parameter: BoundId, body: &Expr) -> bool {
        let ty = &self.types.bounds[parameter.index()];
        let is_changed = !ty.is_copy()
            && self.find_last_uses(parameter, ty, |search| drop(search.expression(body, &[])));
        self.interface
            .by_value
            .get(&parameter)
            .copied()
            .unwrap_or(is_changed)
    }

    /// Binds `name` to `local`, which owns its value, so that the last use in `body` can move it.
    pub(super) fn bind_owned(&self, name: BoundId, local: Rust, body: &Expr, scope: &mut Scope) {
        let ty = &self.types.bounds[name.index()];
        self.find_last_uses(name, ty, |search| drop(search.expression(body, &[])));
        scope
            .bounds
            .insert(name, Code::new(local, ValueCategory::Place, ty.clone()));
        scope.movable.insert(name);
    }

    /// Finds and records the places where a value defined by `LET name == …` can be moved instead of cloned. The search
    /// covers `later`, the definitions that follow in the same `LET`, and the `LET`'s `body`.
    pub(super) fn find_last_uses_in_let(
        &self,
        name: BoundId,
        ty: &Type,
        later: &[LetDefinition],
        strict: &[bool],
        body: &Expr,
    ) {
        self.find_last_uses(name, ty, |search| {
            drop(search.definitions(later, strict, body, &[]))
        });
    }

    /// Finds and records the last uses of `name`, where its value can be moved instead of cloned. `traverse` must run
    /// the finder over the code in which `name` is visible. Each name is analyzed only once.
    ///
    /// Returns `true` if one of the last uses modifies the value.
    fn find_last_uses(
        &self,
        name: BoundId,
        ty: &Type,
        traverse: impl FnOnce(&mut LastUseFinder<'_, '_>),
    ) -> bool {
        if self.unoptimized {
            return false;
        }
        if let Some(cached) = self.last_uses.borrow().names.get(&name) {
            return *cached;
        }
        // A provisional answer, so that the analysis of a recursive operator terminates.
        self.last_uses.borrow_mut().names.insert(name, false);
        let mut finder = LastUseFinder {
            emitter: self,
            name,
            ty,
            old: Vec::new(),
            found: HashSet::new(),
            is_changed: false,
        };
        traverse(&mut finder);
        let LastUseFinder {
            found, is_changed, ..
        } = finder;
        let mut last = self.last_uses.borrow_mut();
        last.expressions.extend(found);
        last.names.insert(name, is_changed);
        is_changed
    }

    /// Allows `code`, the Rust translation of `e`, to be moved instead of cloned, if that is safe. It is safe if `e` is
    /// the last use of an owned local or of one of that local's fields.
    pub(super) fn mark_last_use(&self, e: &Expr, code: Code, s: &Scope) -> Code {
        let is_last_use = code.form == ValueCategory::Place
            && self.movable_type(e, s).is_some()
            && self.last_uses.borrow().expressions.contains(&e.id);
        Code {
            is_last_use,
            ..code
        }
    }

    /// Returns the type of `e` if generated code could move a value out of `e`, and `None` otherwise. A move is
    /// possible out of a bound name that owns its value, and out of the struct fields of such a name.
    fn movable_type<'s>(&'s self, e: &Expr, s: &'s Scope) -> Option<&'s Type> {
        match &e.kind {
            ExprKind::Bound(name) if s.movable.contains(name) => {
                s.bounds.get(name).map(|code| &code.ty)
            }
            ExprKind::Field(record, field) => {
                self.field_in_struct(self.movable_type(record, s)?, field)
            }
            _ => None,
        }
    }

    /// Returns the type of `field` in the record type `record`. Returns `None` if the record lacks that field, or if
    /// the type is not emitted as a Rust struct.
    fn field_in_struct(&self, record: &Type, field: &Symbol) -> Option<&Type> {
        let Type::Record(id) = record else {
            return None;
        };
        let record = &self.types.records[*id];
        matches!(&record.shapes[..], [only] if only.fields.contains(field))
            .then(|| record.fields.get(field))?
    }

    /// Generates `e` as the argument of a runtime function that can update that argument in place. A temporary or a
    /// last use is passed by value, which avoids a copy. Anything else is passed by reference.
    pub(super) fn move_or_borrow(&self, e: &Expr, t: &Type, s: &Scope) -> Rust {
        let code = self.coerce(self.code(e, Some(t), s), t);
        if code.is_temporary() || code.is_last_use {
            code.into_owned()
        } else {
            code.into_ref()
        }
    }

    /// Checks that the `EXCEPT` expression `e` can be generated as `Struct { a: …, ..base }`. Returns the fields that
    /// `e` replaces if so, and `None` otherwise.
    ///
    /// The parameter `of` is the type of `base`. It must be a struct, and must also be the type of `e`. Each update
    /// must replace a different top-level field.
    fn updated_fields<'e>(
        &self,
        of: &Type,
        e: &Expr,
        updates: &'e [Update],
    ) -> Option<Vec<&'e Symbol>> {
        if self.unoptimized || of != self.types.of(e.id) {
            return None;
        }
        let mut new = Vec::new();
        for update in updates {
            let [PathStep::Field(field)
            | PathStep::Index(Expr {
                kind: ExprKind::Str(field),
                ..
            })] = &update.path[..]
            else {
                return None;
            };
            if new.contains(&field) || self.field_in_struct(of, field).is_none() {
                return None;
            }
            new.push(field);
        }
        Some(new)
    }

    /// Generates `[base EXCEPT !.a = …, !.b = …]` as `Base { a: …, b: …, ..base }`, or returns `None` if struct update
    /// syntax does not apply.
    pub(super) fn struct_update(
        &self,
        e: &Expr,
        base: &Expr,
        updates: &[Update],
        s: &Scope,
    ) -> Option<Rust> {
        let ty = self.types.of(e.id);
        let (Type::Record(id), new) = (ty, self.updated_fields(ty, e, updates)?) else {
            return None;
        };
        let record = &self.types.records[*id];
        let is_whole = new.len() == record.fields.len();
        let mentions_old = |u: &Update| {
            u.value
                .any(&mut |e| matches!(e.kind, ExprKind::Bound(b) if b == u.at))
        };
        let old = if is_place(base) {
            let old = self.code(base, None, s);
            // Each `@` repeats the base expression, so the base must be an infallible place or reference.
            let is_repeatable = matches!(old.form, ValueCategory::Place | ValueCategory::Ref)
                && old.slot.is_none()
                && !old.rust.fails();
            if old.ty != *ty || (!is_repeatable && (is_whole || updates.iter().any(mentions_old))) {
                return None;
            }
            old
        } else if is_whole || updates.iter().any(mentions_old) {
            return None;
        } else {
            Code::owned(self.owned(base, ty, s), ty.clone())
        };
        let fields: Vec<_> = updates
            .iter()
            .zip(&new)
            .map(|(update, field)| {
                let mut inner = s.clone();
                let field_type = &record.fields[*field];
                inner
                    .bounds
                    .insert(update.at, self.field_of(old.clone(), *id, field));
                if self.movable_type(base, s).is_some() {
                    inner.movable.insert(update.at);
                }
                let name = self.field_name(record, field);
                let value = self.owned(&update.value, field_type, &inner);
                if value.is_name(&name.to_string()) {
                    value
                } else {
                    rust!(#name: #value)
                }
            })
            .collect();
        let name = self.record_name(*id);
        let rest = old.into_owned();
        Some(if is_whole {
            rust!(#name { #(#fields),* })
        } else {
            rust!(#name { #(#fields,)* ..#rest })
        })
    }
}

/// Returns `true` if `e` is a name or a chain of fields of a name, and so is cheap to evaluate repeatedly.
fn is_place(e: &Expr) -> bool {
    match &e.kind {
        ExprKind::Field(record, _) => is_place(record),
        ExprKind::Bound(_) | ExprKind::Variable(_) | ExprKind::Read(..) | ExprKind::Constant(_) => {
            true
        }
        ExprKind::MappedVariable | ExprKind::MappedValue => true,
        _ => false,
    }
}

impl<'a> LastUseFinder<'a, '_> {
    /// Searches `e` for last uses of `self.name` and records them. Returns the fields of `self.name` that `e` uses.
    ///
    /// `live` lists the fields that the code after `e` still needs. A use of those fields is not a last use.
    fn expression(&mut self, e: &Expr, live: &[FieldPath]) -> Vec<FieldPath> {
        if let Some(part) = self.field_path(e) {
            if !live.iter().any(|other| overlap(other, &part)) {
                self.found.insert(e.id);
            }
            return vec![part];
        }
        match &e.kind {
            ExprKind::Let(definitions, body) => {
                let strict = self.emitter.strict_definitions(definitions, body);
                self.definitions(definitions, &strict, body, live)
            }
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
            ExprKind::Function(bindings, body) => {
                match self.emitter.match_key_removal(bindings, body) {
                    Some((f, keys)) => {
                        let used = self.siblings(&[f, keys], live);
                        self.is_changed |= self.found.contains(&f.id);
                        used
                    }
                    None => self.uses(e),
                }
            }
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
                self.is_changed |= arguments
                    .any(|(at, a)| mutates_argument(op.id, at) && self.found.contains(&a.id));
                used
            }
            ExprKind::Call(id, arguments) => {
                let used = self.siblings(&arguments.iter().collect::<Vec<_>>(), live);
                let emitter = self.emitter;
                let definition = &self.emitter.model.operators[id.index()];
                let mut passed = arguments.iter().zip(&definition.parameters);
                self.is_changed |= passed.any(|(a, p)| {
                    self.found.contains(&a.id) && emitter.takes_by_value(*p, &definition.body)
                });
                used
            }
            _ => {
                let mut children = Vec::new();
                e.each_child(&mut |child| children.push(child));
                self.siblings(&children, live)
            }
        }
    }

    /// Searches `e` for last uses of `self.name`, where `e` runs before some code that was already searched. `later`
    /// lists the fields of `self.name` that this code uses. Returns `later` plus the fields that `e` uses.
    fn sequenced_before(
        &mut self,
        e: &Expr,
        mut later: Vec<FieldPath>,
        live: &[FieldPath],
    ) -> Vec<FieldPath> {
        let used = self.expression(e, &[&later, live].concat());
        later.extend(used);
        later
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
    /// `strict[i]` is `true` if the `LET` always evaluates `definitions[i]`.
    fn definitions(
        &mut self,
        definitions: &[LetDefinition],
        strict: &[bool],
        body: &Expr,
        live: &[FieldPath],
    ) -> Vec<FieldPath> {
        // A lazy definition or local operator is a closure, which borrows everything it uses until the `LET` ends.
        let borrowed: Vec<_> = definitions
            .iter()
            .zip(strict)
            .filter(|(_, strict)| !**strict)
            .collect();
        let borrowed: Vec<_> = borrowed
            .into_iter()
            .flat_map(|(definition, _)| self.uses(&definition.body))
            .collect();
        let live = [live, &borrowed].concat();
        let mut used = self.expression(body, &live);
        for (definition, _) in definitions
            .iter()
            .zip(strict)
            .rev()
            .filter(|(_, strict)| **strict)
        {
            used = self.sequenced_before(&definition.body, used, &live);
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
        let new = whole.as_ref().and_then(|whole| {
            self.emitter
                .updated_fields(self.type_of(whole)?, e, updates)
        });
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
            self.is_changed |= self.found.contains(&base.id);
            used.extend(indices);
            return used;
        };
        let field = |name: &Symbol| [&whole[..], &[*name]].concat();
        let fields = match self.type_of(&whole) {
            Some(Type::Record(id)) => self.emitter.types.records[*id].fields.keys().collect(),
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
            self.found.insert(base.id);
            self.is_changed = true;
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
        part.iter()
            .try_fold(self.ty, |ty, field| self.emitter.field_in_struct(ty, field))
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
pub(super) fn mutates_argument(op: Op, argument: usize) -> bool {
    matches!(
        (op, argument),
        (Op::Append | Op::Concat | Op::Tail, 0) | (Op::Merge, _)
    )
}
