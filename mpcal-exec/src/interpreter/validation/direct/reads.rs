//! The tracking of the parts of variables that an evaluation reads, and the search for the readers of a change.
//!
//! A *place* is a variable with indices and fields, such as `stored[id].owner`. The shortcut records each place that it
//! reads, and every other use of a variable as a read of all of it.

use std::mem;

use foldhash::HashMap;
use mpcal_compiler::ir::resolved::{Expr, ExprKind};
use mpcal_values::Value;
use mpcal_values::operators as rt;

use super::{Declined, Direct, Outcome};
use crate::constants::SymbolExt;
use crate::interpreter::inputs::Input;

/// A read of one place.
pub(super) struct Read {
    pub(super) input: Input,
    path: Vec<Value>,
    /// The value whose membership in the set or in the domain was tested, or `None` if the whole place was read.
    key: Option<Value>,
}

/// The readers of one place and of its parts. Each is named by a value, and may be listed more than once.
#[derive(Default)]
pub(super) struct Readers {
    of_whole: Vec<Value>,
    /// The readers that have only tested whether this place exists.
    of_presence: Vec<Value>,
    /// The readers that have missed a key. Such a test fails if it cannot compare the key with the first one.
    of_first_key: Vec<Value>,
    parts: HashMap<Value, Self>,
}

/// Returns `true` if `e` is a variable with any number of indices and fields.
pub(super) fn is_place(e: &Expr) -> bool {
    match &e.kind {
        ExprKind::Index(base, _) | ExprKind::Field(base, _) => is_place(base),
        kind => matches!(kind, ExprKind::Variable(_)),
    }
}

impl<'e> Direct<'e> {
    #[inline]
    pub(super) fn track_whole(&self, input: Input) {
        if let Some(reads) = &self.reads {
            reads.borrow_mut().push(Read {
                input,
                path: Vec::new(),
                key: None,
            });
        }
    }

    /// Returns the value of `place`, and records that all of it is read.
    pub(super) fn tracked_value(&mut self, place: &'e Expr) -> Outcome<&'e Value> {
        self.track(place, None)
    }

    /// Returns the value of `place` to a caller that only tests whether it has the element or the key `key`.
    pub(super) fn tracked_keys(&mut self, place: &'e Expr, key: &Value) -> Outcome<&'e Value> {
        self.track(place, Some(key.clone()))
    }

    fn track(&mut self, place: &'e Expr, key: Option<Value>) -> Outcome<&'e Value> {
        let mut path = Vec::new();
        let input = self.locate(place, &mut path)?;
        let whole = self.scope.input_value(input).ok_or(Declined)?;
        let value = path.iter().try_fold(whole, rt::value_at)?;

        if let Some(reads) = &mut self.reads {
            reads.get_mut().push(Read { input, path, key });
        }
        Ok(value)
    }

    /// Returns the variable of `place`, and appends its keys to `path`.
    fn locate(&mut self, place: &'e Expr, path: &mut Vec<Value>) -> Outcome<Input> {
        let (input, key) = match &place.kind {
            ExprKind::Index(base, key) => (self.locate(base, path)?, self.value(key)?),
            ExprKind::Field(base, field) => (self.locate(base, path)?, field.value()),
            _ => return Input::of(place).ok_or(Declined),
        };
        path.push(key);
        Ok(input)
    }
}

impl Readers {
    /// Records that `reader` has made `read` in this variable, whose value is `whole`.
    pub(super) fn add(&mut self, read: Read, whole: &Value, reader: &Value) {
        let value = read.path.iter().try_fold(whole, rt::value_at);
        let place = read
            .path
            .into_iter()
            .fold(self, |place, key| place.parts.entry(key).or_default());
        let Some(key) = read.key else {
            return add_once(&mut place.of_whole, reader);
        };

        if !value.is_ok_and(|value| has_key(value, &key)) {
            add_once(&mut place.of_first_key, reader);
        }
        add_once(&mut place.parts.entry(key).or_default().of_presence, reader);
    }

    /// Moves the readers that see the change of this place from `old` to `new` into `stale`.
    pub(super) fn invalidate(&mut self, old: &Value, new: &Value, stale: &mut Vec<Value>) {
        if old == new {
            return;
        }

        stale.append(&mut self.of_whole);
        if self.parts.is_empty() {
            return;
        }
        if !self.of_first_key.is_empty() && !compare_alike(first_key(old), first_key(new)) {
            stale.append(&mut self.of_first_key);
        }

        let mut on_change = |key: &Value| match (rt::value_at(old, key), rt::value_at(new, key)) {
            (Ok(old), Ok(new)) => {
                if let Some(part) = self.parts.get_mut(key) {
                    part.invalidate(old, new, stale);
                }
            }
            _ => {
                if let Some(part) = self.parts.remove(key) {
                    part.move_all(stale);
                }
            }
        };
        match (old, new) {
            (Value::Set(old), Value::Set(new)) => new.changed_keys(old, on_change),
            (Value::Function(old), Value::Function(new)) => new.changed_keys(old, on_change),
            (Value::Seq(old), Value::Seq(new)) => {
                for at in old.common_prefix(new)..old.len().max(new.len()) {
                    on_change(&Value::Int(at as i64 + 1));
                }
            }
            _ => mem::take(self).move_all(stale),
        }
    }

    fn move_all(self, stale: &mut Vec<Value>) {
        for readers in [self.of_whole, self.of_presence, self.of_first_key] {
            stale.extend(readers);
        }
        for part in self.parts.into_values() {
            part.move_all(stale);
        }
    }
}

fn add_once(readers: &mut Vec<Value>, reader: &Value) {
    if readers.last() != Some(reader) {
        // Most places have one reader.
        readers.reserve_exact(usize::from(readers.is_empty()));
        readers.push(reader.clone());
    }
}

fn has_key(collection: &Value, key: &Value) -> bool {
    match collection {
        Value::Set(elements) => elements.contains(key),
        function => rt::in_domain(key, function) == Ok(true),
    }
}

fn first_key(collection: &Value) -> Option<Value> {
    match collection {
        Value::Set(elements) => elements.iter().next().cloned(),
        Value::Seq(items) => (!items.is_empty()).then_some(Value::Int(1)),
        Value::Function(function) => function.keys().next(),
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => None,
    }
}

/// Returns `true` if every value that can be compared with `old` can be compared with `new`.
fn compare_alike(old: Option<Value>, new: Option<Value>) -> bool {
    let is_scalar = |key: &Value| key.address().is_none();
    match (old, new) {
        (_, None) => true,
        (None, Some(_)) => false,
        (Some(old), Some(new)) => old == new || is_scalar(&old) && old.kind() == new.kind(),
    }
}
