//! [`Selection`], which skips the elements of a set for which the body of an action's `\E` is certainly false.
//!
//! A protocol has an action `\E m \in messages : m.type = Vote /\ …` for each kind of message, and most messages fail its
//! first comparisons. Like a database's column scan, a selection runs each comparison over all elements in one loop. An
//! element for which a comparison might raise an error stays, so that the body raises it.

use std::cmp::Ordering;

use super::{Eval, Machine, NOW, ReadSet};
use crate::value::{Kind, ValueId};

/// One side of a comparison. `m` stands for the element.
#[derive(Clone, Copy)]
pub(crate) enum Column {
    Constant(ValueId),
    /// A name that is bound outside the `\E`.
    Local(u32),
    /// `m.field`
    Field(ValueId),
    /// `variable[m]`, where the set is the variable's domain.
    Entry(usize),
    /// `variable[m.field]`
    Lookup(usize, ValueId),
}

/// A conjunct that compares two scalars.
pub(crate) struct Comparison {
    pub(crate) sides: [Column; 2],
    /// The result if the left side is less than, equal to and greater than the right side.
    pub(crate) results: [bool; 3],
}

/// The comparisons with which the body of an `\E` begins.
pub(crate) struct Selection {
    /// The index of the cache in [`Machine::selections`].
    pub(crate) cache: usize,
    /// The comparisons before the first that reads an outer name. All instances of the action share their result.
    pub(crate) shared: Vec<Comparison>,
    pub(crate) others: Vec<Comparison>,
}

/// The elements that have passed the shared comparisons of a selection.
#[derive(Clone, Default)]
pub(crate) struct SelectionCache {
    /// The set and the version of the current state for which `rows` is valid, and the slots that were read.
    key: Option<(ValueId, u64, ReadSet)>,
    rows: Vec<Row>,
    scratch: Vec<Row>,
}

#[derive(Clone, Copy)]
struct Row {
    element: ValueId,
    position: u32,
    /// `true` if a comparison could not be decided, so that no later one may drop the element.
    is_undecided: bool,
}

/// The shape of the latest record of a scan, and the position of the field in it.
type FieldCache = (ValueId, usize);

/// Removes the rows for which a comparison of `operands` with these [`results`](Comparison::results) is certainly false.
/// `has_types` is `true` if model values may have types, which can make them incomparable.
#[inline(always)]
fn retain_rows(
    rows: &mut Vec<Row>,
    results: [bool; 3],
    has_types: bool,
    mut operands: impl FnMut(Row) -> [Option<ValueId>; 2],
) {
    let is_equality = results[0] == results[2];
    let mut kept_count = 0;

    for at in 0..rows.len() {
        let mut row = rows[at];
        let [left, right] = operands(row);
        let left = left.unwrap_or(ValueId::NONE);
        let right = right.unwrap_or(ValueId::NONE);

        let is_comparable = right.as_small().is_some()
            || is_equality && !(has_types && right.kind() == Kind::Model);
        row.is_undecided |= !(left.is_same_scalar_kind(right) && is_comparable);
        let holds = results[(left.0.cmp(&right.0) as i8 - Ordering::Less as i8) as usize];

        rows[kept_count] = row;
        kept_count += usize::from(holds | row.is_undecided);
    }
    rows.truncate(kept_count);
}

impl Machine {
    /// Pushes the elements of the explicit set `set` that may pass `selection` onto the stack, in order.
    pub(crate) fn push_selected(&mut self, selection: &Selection, set: ValueId) -> Eval<()> {
        let version = self.state.version(NOW);
        match self.selections[selection.cache].key {
            Some((known, at, reads)) if known == set && at == version => {
                self.state.reads = self.state.reads.union(reads)
            }
            _ => self.select_shared(selection, set)?,
        }

        let cache = &mut self.selections[selection.cache];
        if cache.rows.is_empty() {
            return Ok(());
        }
        let mut rows = std::mem::take(&mut cache.scratch);
        rows.clone_from(&cache.rows);

        self.scan(&selection.others, set, &mut rows);
        self.stack.extend(rows.iter().map(|row| row.element));
        self.selections[selection.cache].scratch = rows;
        Ok(())
    }

    fn select_shared(&mut self, selection: &Selection, set: ValueId) -> Eval<()> {
        self.check_sortable(set)?;
        let mut rows = std::mem::take(&mut self.selections[selection.cache].rows);
        let row = |(at, element): (usize, &ValueId)| Row {
            element: *element,
            position: at as u32,
            is_undecided: false,
        };
        rows.clear();
        rows.extend(self.store.items(set).iter().enumerate().map(row));

        let outer = std::mem::replace(&mut self.state.reads, ReadSet::EMPTY);
        self.scan(&selection.shared, set, &mut rows);

        let cache = &mut self.selections[selection.cache];
        cache.key = Some((set, self.state.version(NOW), self.state.reads));
        cache.rows = rows;
        self.state.reads = self.state.reads.union(outer);
        self.tick()
    }

    /// Removes the rows for which one of `comparisons` is false.
    fn scan(&mut self, comparisons: &[Comparison], set: ValueId, rows: &mut Vec<Row>) {
        for Comparison { sides, results } in comparisons {
            if rows.is_empty() {
                return;
            }
            self.work += rows.len() as u64 / 2;

            let [left, right] = *sides;
            let has_types = self.store.names.has_typed_model_values();
            let scalar = match right {
                Column::Constant(value) => Some(value),
                Column::Local(local) => Some(self.locals[local as usize]),
                Column::Field(_) | Column::Entry(_) | Column::Lookup(..) => None,
            };

            // The two commonest forms have loops of their own, which need not choose a column for each row.
            let mut fields = [(ValueId::NONE, 0); 2];
            match (left, scalar) {
                (Column::Field(name), Some(_)) => retain_rows(rows, *results, has_types, |row| {
                    [self.field(row.element, name, &mut fields[0]), scalar]
                }),
                (Column::Entry(variable), Some(_)) => {
                    let entries = self.entries_over(variable, set);
                    retain_rows(rows, *results, has_types, |row| {
                        [entries.get(row.position as usize).copied(), scalar]
                    });
                }
                _ => retain_rows(rows, *results, has_types, |row| {
                    [
                        self.column(left, set, row, &mut fields[0]),
                        self.column(right, set, row, &mut fields[1]),
                    ]
                }),
            }
        }
    }

    /// Returns the values of a variable that is an explicit function with the domain `set`, and otherwise none.
    #[inline(always)]
    fn entries_over(&mut self, variable: usize, set: ValueId) -> &[ValueId] {
        let function = self.read(variable as u32, NOW);
        let has_domain = function.is_function() && self.store.shape(function) == set;
        if has_domain {
            self.store.items(function)
        } else {
            &[]
        }
    }

    /// Returns the value of `column` for one element, or `None` if that needs the general evaluator.
    #[inline(always)]
    fn column(
        &mut self,
        column: Column,
        set: ValueId,
        row: Row,
        cache: &mut FieldCache,
    ) -> Option<ValueId> {
        match column {
            Column::Constant(value) => Some(value),
            Column::Local(local) => Some(self.locals[local as usize]),
            Column::Field(name) => self.field(row.element, name, cache),
            Column::Entry(variable) => self
                .entries_over(variable, set)
                .get(row.position as usize)
                .copied(),
            Column::Lookup(variable, name) => {
                let key = self
                    .field(row.element, name, cache)
                    .filter(|key| key.is_immediate())?;
                let nodes = &self.state.layout.nodes;
                let node = &nodes[variable];
                if node.child_count == 0 {
                    let function = self.read(variable as u32, NOW);
                    return function
                        .is_function()
                        .then(|| self.store.lookup(function, key))?;
                }

                let at = self
                    .store
                    .key_position(node.shape, node.child_count as usize, key)?;
                let child = &nodes[node.first_child as usize + at];
                let slot = (child.child_count == 0).then_some(child.slots.start)?;
                Some(self.read(slot, NOW))
            }
        }
    }

    #[inline(always)]
    fn field(&self, record: ValueId, name: ValueId, cache: &mut FieldCache) -> Option<ValueId> {
        let shape = record.is_function().then(|| self.store.shape(record))?;

        // Tuples of different lengths have one shape.
        if shape != cache.0 || shape == ValueId::SEQUENCE {
            *cache = (
                shape,
                self.store
                    .key_position(shape, self.store.len(record), name)?,
            );
        }
        Some(self.store.item(record, cache.1))
    }
}
