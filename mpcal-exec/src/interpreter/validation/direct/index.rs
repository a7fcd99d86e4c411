//! The shortcut's indexes, for searches such as `{m \in sent : m.kind = "ack" /\ m.round = round}` in a growing set.
//!
//! An index groups the elements by the fields that the test's leading equations compare. Each search of each process has
//! one, which follows the set from version to version by its differences.
//!
//! An index only saves time. It leaves out an element only if the test is false for it without an error.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use foldhash::HashMap;
use mpcal_compiler::base::operators::Op;
use mpcal_compiler::ir::resolved::{BoundId, Expr, ExprKind};
use mpcal_values::operators as rt;
use mpcal_values::{Set, Value};

use super::{Direct, is_name, mentions};
use crate::constants::SymbolExt;
use crate::interpreter::inputs::Input;

/// The size below which a scan is cheaper than maintaining an index.
const MIN_INDEXED_LEN: usize = 64;

/// The number of elements that a scan visits in the time of one change to an index.
const SCAN_SPEEDUP: usize = 8;

/// The index of each search, by the address of its test and the id of its process.
#[derive(Debug, Default)]
pub(crate) struct Indexes(Mutex<HashMap<(usize, Option<Value>), Index>>);

/// The fields that lead from an element to one of its parts.
type Path = Vec<Value>;

#[derive(Debug, Default)]
struct Index {
    paths: Vec<Path>,
    /// The set of the latest search.
    set: Set<Value>,
    /// The groups of `set`, or `None` while the searched sets differ too much.
    root: Option<Group>,
}

/// The elements that agree at the first few paths.
#[derive(Debug, Default)]
struct Group {
    elements: Set<Value>,
    /// The subgroups, by the value at the next path.
    subgroups: BTreeMap<Value, Self>,
    /// The number of elements that lack the next path.
    lacking_count: usize,
}

impl<'e> Direct<'e> {
    /// Removes elements from `set` for which `test` is false when `name` stands for them.
    pub(super) fn narrow(&mut self, set: &mut Set<Value>, name: BoundId, test: &'e Expr) {
        if set.len() < MIN_INDEXED_LEN {
            return;
        }

        let mut equations = Vec::new();
        add_leading_equations(test, name, &mut equations);
        let (paths, operands): (Vec<_>, Vec<_>) = equations.into_iter().unzip();
        let keys: Vec<_> = operands
            .into_iter()
            .map_while(|operand| self.value(operand).ok())
            .collect();
        if keys.is_empty() {
            return;
        }

        let process = self.scope.input_value(Input::SelfId).cloned();
        let indexes = &self.program.code().indexes.0;
        let mut indexes = indexes.lock().unwrap_or_else(PoisonError::into_inner);
        let address = std::ptr::from_ref(test).addr();
        let index = indexes.entry((address, process)).or_default();

        index.update(paths, set);
        if let Some(root) = &index.root {
            *set = root.candidates(&keys);
        }
    }
}

/// Appends the leading conjuncts `name.field = operand` of `test`, and returns `true` if it has no others.
fn add_leading_equations<'e>(
    test: &'e Expr,
    name: BoundId,
    equations: &mut Vec<(Path, &'e Expr)>,
) -> bool {
    let conjuncts = match &test.kind {
        ExprKind::And(parts) => parts,
        ExprKind::Builtin(op, parts) if op.id == Op::And => parts,
        ExprKind::Builtin(op, sides) if op.id == Op::Equal => {
            let equation = [[0, 1], [1, 0]].into_iter().find_map(|[part, operand]| {
                let path = path_of(&sides[part], name)?;
                (!mentions(&sides[operand], name)).then_some((path, &sides[operand]))
            });
            return equation.map(|found| equations.push(found)).is_some();
        }
        _ => return false,
    };
    conjuncts
        .iter()
        .all(|conjunct| add_leading_equations(conjunct, name, equations))
}

/// Returns the path of `e` if it is a part of `name`, such as `name.body.id` or `name[1]`.
fn path_of(e: &Expr, name: BoundId) -> Option<Path> {
    let (base, key) = match &e.kind {
        ExprKind::Field(base, field) => (base, field.value()),
        ExprKind::Index(base, key) if let ExprKind::Int(position) = key.kind => {
            (base, Value::Int(position))
        }
        _ => return is_name(e, name).then(Vec::new),
    };

    let mut path = path_of(base, name)?;
    path.push(key);
    Some(path)
}

impl Index {
    fn update(&mut self, paths: Vec<Path>, set: &Set<Value>) {
        if self.paths != paths {
            self.paths = paths;
            self.root = None;
        }

        let mut changed = Vec::new();
        set.changed_keys(&self.set, |element| changed.push(element.clone()));
        self.set.clone_from(set);
        if changed.len() * SCAN_SPEEDUP > set.len() {
            self.root = None;
            return;
        }

        if self.root.is_none() {
            changed = set.iter().cloned().collect();
        }
        let root = self.root.get_or_insert_default();
        for element in &changed {
            root.change(&self.paths, element, set.contains(element));
        }
    }
}

impl Group {
    /// Adds `element` if `is_added` is `true`, and removes it otherwise.
    fn change(&mut self, paths: &[Path], element: &Value, is_added: bool) {
        if is_added {
            self.elements.insert(element.clone());
        } else {
            self.elements.remove(element);
        }

        let Some((path, rest)) = paths.split_first() else {
            return;
        };
        match path.iter().try_fold(element, rt::value_at) {
            Ok(key) => {
                let subgroup = self.subgroups.entry(key.clone()).or_default();
                subgroup.change(rest, element, is_added);
                if subgroup.elements.is_empty() {
                    self.subgroups.remove(key);
                }
            }
            Err(_) if is_added => self.lacking_count += 1,
            Err(_) => self.lacking_count -= 1,
        }
    }

    /// Returns the elements, without those that certainly differ from `keys`.
    fn candidates(&self, keys: &[Value]) -> Set<Value> {
        match keys.split_first() {
            Some((key, rest)) if self.lacking_count == 0 && self.can_compare(key) => {
                let subgroup = self.subgroups.get(key);
                subgroup.map_or_else(Set::new, |subgroup| subgroup.candidates(rest))
            }
            Some(_) | None => self.elements.clone(),
        }
    }

    /// Returns `true` if `key` is a scalar that can be compared with the value of each subgroup.
    fn can_compare(&self, key: &Value) -> bool {
        // Values are sorted by their kinds. Model values come first, and can be compared with everything.
        let mut others = self.subgroups.range(Value::Bool(false)..);
        let ends = [others.next(), others.next_back()];
        key.address().is_none()
            && ends
                .into_iter()
                .flatten()
                .all(|(other, _)| key.equal(other).is_ok())
    }
}
