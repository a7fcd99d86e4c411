//! Cached conversions between interned values and the runtime's dynamic [`Value`], for a caller that owns the state.
//!
//! Each collection is converted once: an id remembers its dynamic value, and a dynamic value is recognized by its
//! address. A new version of a large collection is built by editing a recent one, so the two share their storage.

use std::ops::Range;

use foldhash::{HashMap, HashSet};
use mpcal_values::{Address, Function, Str, Value};

use super::text::{DISPLAYED_EXPANSION, DISPLAYED_PARTS};
use super::{Kind, Store, ValueId};

/// The length from which a collection is worth building from a similar one.
const LARGE: usize = 32;

/// The number of large collections that are remembered as templates.
const TEMPLATE_COUNT: usize = 16;

/// The number of parts up to which a value is always exported.
const EXPORTED_PARTS: u64 = 1 << 20;

/// The factor by which a larger value may exceed its storage, by repeating the parts that it shares. Hashing or
/// printing a dynamic value visits each occurrence of a part.
const MAX_EXPANSION: u64 = 1 << 16;

/// The size in bytes at which the caches for display start again.
const MAX_DISPLAY_BYTES: usize = 64 << 20;

/// The conversion caches for one [`Store`]. By default they use the links of its nodes, so the store must not also be
/// shared.
#[derive(Default)]
pub(crate) struct Exchange {
    /// The replacement for the links of a store that is shared.
    links: Option<HashMap<ValueId, ValueId>>,
    /// The dynamic value of each converted collection. The link of its node is an index into this list.
    values: Vec<Value>,
    /// The number of parts of each of `values`, counting each occurrence.
    part_counts: Vec<u64>,
    /// The imported collections that equal one in `values`, but have another address.
    copies: Vec<Value>,
    /// The id of each collection in `values` and `copies`, by its address. Those lists keep the addresses valid.
    addresses: HashMap<Address, ValueId>,
    bytes: usize,
    /// The ids of the strings and of the model values.
    ids: [HashMap<Str, ValueId>; 2],
    texts: HashMap<ValueId, Str>,
    /// The latest function with each shape. Functions that are built from one template share their index of keys.
    functions: HashMap<ValueId, ValueId>,
    /// The latest large collections, oldest first.
    templates: Vec<ValueId>,
}

/// Returns the lengths of the longest common prefix and of the longest common suffix that does not overlap it.
fn common_ends(one: &[ValueId], other: &[ValueId]) -> [usize; 2] {
    let prefix = one.iter().zip(other).take_while(|(a, b)| a == b).count();
    [
        prefix,
        one[prefix..]
            .iter()
            .rev()
            .zip(other[prefix..].iter().rev())
            .take_while(|(a, b)| a == b)
            .count(),
    ]
}

/// Returns `true` if the distinct collections in `value` have fewer than `limit` items in all.
#[cold]
fn is_stored_in_fewer(store: &Store, value: ValueId, limit: u64) -> bool {
    let mut seen = HashSet::default();
    let mut pending = vec![value];
    let mut item_count = 0;

    while let Some(part) = pending.pop() {
        if !matches!(part.kind(), Kind::Set | Kind::Function) || !seen.insert(part) {
            continue;
        }

        item_count += store.len(part) as u64;
        if item_count >= limit {
            return false;
        }
        pending.extend(store.items(part));
        pending.extend((part.is_function() && !store.is_sequence(part)).then(|| store.shape(part)));
    }
    true
}

impl Exchange {
    /// Creates caches that only [display](Self::display) values. They leave the store's links alone.
    pub(crate) fn for_display() -> Self {
        Self {
            links: Some(HashMap::default()),
            ..Self::default()
        }
    }

    /// Returns what [`Store::to_displayed`] does, but shares its storage with the values that were displayed before.
    /// The states of a long counterexample thus take memory only for their changes.
    pub(crate) fn display(&mut self, store: &mut Store, id: ValueId) -> Value {
        if self.bytes > MAX_DISPLAY_BYTES {
            *self = Self::for_display();
        }

        let exported = self.export(store, id).ok();
        let part_count = self.part_count(store, id);

        // `to_displayed` counts up to three times as many parts, so it must decide near its limits.
        let is_whole = |_: &Value| {
            part_count < DISPLAYED_PARTS / 4
                || !is_stored_in_fewer(store, id, 4 * part_count / DISPLAYED_EXPANSION)
        };
        exported
            .filter(is_whole)
            .unwrap_or_else(|| store.to_displayed(id))
    }

    /// Displays tuples that are nested `depth` levels deep, and shortens each innermost item on its own.
    pub(crate) fn display_tuple(&mut self, store: &mut Store, id: ValueId, depth: usize) -> Value {
        if depth == 0 {
            return self.display(store, id);
        }

        let positions = 0..store.len(id);
        let displayed = |at| self.display_tuple(store, store.item(id, at), depth - 1);
        Value::Seq(positions.map(displayed).collect())
    }

    /// Returns the index of a converted collection in `values`, or [`ValueId::NONE`].
    #[inline]
    fn link(&self, store: &Store, id: ValueId) -> ValueId {
        match &self.links {
            Some(links) => links.get(&id).copied().unwrap_or(ValueId::NONE),
            None => store.heap.link(id),
        }
    }

    /// Returns an estimate of the memory that the converted values take.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes as u64
    }

    /// Returns the id of a dynamic value. The store must have the order of the generated Rust.
    #[inline]
    pub(crate) fn import(&mut self, store: &mut Store, value: &Value) -> ValueId {
        match value {
            Value::Bool(value) => ValueId::boolean(*value),
            Value::Int(number) => store.integer(*number),
            Value::Str(text) => self.import_name(store, text, false),
            Value::Model(name) => self.import_name(store, name, true),
            Value::Set(_) | Value::Seq(_) | Value::Function(_) => {
                self.import_collection(store, value)
            }
        }
    }

    fn import_name(&mut self, store: &Store, text: &Str, is_model: bool) -> ValueId {
        let ids = &mut self.ids[usize::from(is_model)];
        ids.get(text).copied().unwrap_or_else(|| {
            let id = if is_model {
                store.model_value(text)
            } else {
                store.string(text)
            };
            ids.insert(text.clone(), id);
            id
        })
    }

    fn import_collection(&mut self, store: &mut Store, value: &Value) -> ValueId {
        if let Some(id) = value
            .address()
            .and_then(|address| self.addresses.get(&address))
        {
            return *id;
        }
        let mut import = |items: &mut dyn Iterator<Item = &Value>, store: &mut Store| -> Vec<_> {
            items.map(|item| self.import(store, item)).collect()
        };
        let id = match value {
            Value::Set(set) => {
                let elements = import(&mut set.iter(), store);
                store.sorted_set(&elements)
            }
            Value::Seq(sequence) => {
                let elements = import(&mut sequence.iter(), store);
                store.sequence(&elements)
            }
            Value::Function(function) => {
                let values = import(&mut function.values(), store);
                let keys: Vec<_> = function
                    .keys()
                    .map(|key| self.import(store, &key))
                    .collect();
                let domain = store.sorted_set(&keys);
                store.function(store.shape_of(domain), &values)
            }
            scalar => return self.import(store, scalar),
        };
        let part_count = self.count_parts(store, id, 0..store.len(id));
        self.remember(store, id, value, part_count);
        id
    }

    /// Returns the number of parts inside a converted value.
    #[inline]
    fn part_count(&self, store: &Store, id: ValueId) -> u64 {
        if !id.is_set() && !id.is_function() {
            return 0;
        }
        self.part_counts
            .get(self.link(store, id).0 as usize)
            .copied()
            .unwrap_or(0)
    }

    /// Returns the number of parts in the converted entries of `collection` at these positions.
    fn count_parts(&self, store: &Store, collection: ValueId, positions: Range<usize>) -> u64 {
        let has_keys = collection.is_function() && !store.is_sequence(collection);
        let keys = if has_keys {
            &store.items(store.shape(collection))[positions.clone()]
        } else {
            &[]
        };
        let items = &store.items(collection)[positions];

        let nested = items
            .iter()
            .chain(keys)
            .map(|part| self.part_count(store, *part));
        nested.fold(items.len() as u64, u64::saturating_add)
    }

    fn remember(&mut self, store: &mut Store, id: ValueId, value: &Value, part_count: u64) {
        self.addresses
            .extend(value.address().map(|address| (address, id)));
        // The versions of a large collection share most of their storage.
        self.bytes += (4 + store.len(id).min(LARGE) + store.len(id) / 16) * size_of::<Value>();
        if self.link(store, id) != ValueId::NONE {
            return self.copies.push(value.clone());
        }
        let link = ValueId(self.values.len() as u32);
        match &mut self.links {
            Some(links) => _ = links.insert(id, link),
            None => store.heap.set_link(id, link),
        }
        self.values.push(value.clone());
        self.part_counts.push(part_count);
        if id.is_function() && !store.is_sequence(id) {
            self.functions.insert(store.shape(id), id);
        }
        if store.len(id) >= LARGE {
            self.templates
                .drain(..usize::from(self.templates.len() == TEMPLATE_COUNT));
            self.templates.push(id);
        }
    }

    /// Returns the dynamic value of the forced value `id`. Returns `Err` with a part that is symbolic, or that exceeds
    /// [`MAX_EXPANSION`].
    #[inline]
    pub(crate) fn export(&mut self, store: &mut Store, id: ValueId) -> Result<Value, ValueId> {
        Ok(match id.kind() {
            Kind::Boolean => Value::Bool(id == ValueId::TRUE),
            Kind::Integer => Value::Int(store.as_integer(id).unwrap_or_default()),
            Kind::String => Value::Str(self.text(store, id)),
            Kind::Model => Value::Model(self.text(store, id)),
            Kind::Set | Kind::Function => {
                let value = match self.values.get(self.link(store, id).0 as usize) {
                    Some(known) => known.clone(),
                    None => self.export_collection(store, id)?,
                };

                let part_count = self.part_count(store, id);
                if part_count > EXPORTED_PARTS
                    && is_stored_in_fewer(store, id, part_count / MAX_EXPANSION)
                {
                    return Err(id);
                }
                value
            }
            Kind::Symbolic | Kind::Place => return Err(id),
        })
    }

    fn text(&mut self, store: &Store, id: ValueId) -> Str {
        self.texts
            .entry(id)
            .or_insert_with(|| Str::from(&**store.name(id)))
            .clone()
    }

    fn export_collection(&mut self, store: &mut Store, id: ValueId) -> Result<Value, ValueId> {
        let same_shape = self
            .functions
            .get(&store.shape(id))
            .copied()
            .filter(|_| id.is_function());
        let similar = self.similar(store, id);
        let (template, [prefix, suffix]) = similar
            .or(same_shape.map(|other| (other, [0; 2])))
            .unwrap_or((id, [0; 2]));
        let len = store.len(id);
        let shape = store.shape(id);
        let old = self
            .values
            .get(self.link(store, template).0 as usize)
            .cloned();
        let removed = prefix..old.as_ref().map_or(0, |_| store.len(template) - suffix);
        let added = prefix..len - suffix;
        let kept_count = match prefix + suffix {
            0 => 0,
            _ => self
                .part_count(store, template)
                .saturating_sub(self.count_parts(store, template, removed.clone())),
        };

        let value = match old {
            Some(Value::Set(mut set)) => {
                for at in removed {
                    set.remove(&self.export(store, store.item(template, at))?);
                }
                for at in added {
                    set.insert(self.export(store, store.item(id, at))?);
                }
                Value::Set(set)
            }
            Some(Value::Seq(mut sequence)) if store.len(template) == len && prefix + suffix > 0 => {
                for at in added {
                    let item = self.export(store, store.item(id, at))?;
                    sequence
                        .at_mut(at as i64 + 1)
                        .into_iter()
                        .for_each(|old| *old = item.clone());
                }
                Value::Seq(sequence)
            }
            Some(Value::Seq(sequence)) if suffix == len => {
                Value::Seq(sequence.part(removed.end, removed.end + len))
            }
            Some(Value::Seq(sequence)) => {
                let mut sequence = sequence.part(0, prefix);
                for at in prefix..len {
                    sequence.push(self.export(store, store.item(id, at))?);
                }
                Value::Seq(sequence)
            }
            Some(Value::Function(mut function)) => {
                let has_same_keys = store.shape(template) == shape;
                for at in removed.filter(|_| !has_same_keys) {
                    function.remove(&self.export(store, store.key(store.shape(template), at))?);
                }
                for at in added {
                    if !has_same_keys || store.item(template, at) != store.item(id, at) {
                        let key = self.export(store, store.key(shape, at))?;
                        function.insert(key, self.export(store, store.item(id, at))?);
                    }
                }
                Value::Function(function)
            }
            _ => self.build(store, id)?,
        };

        let added_count = self.count_parts(store, id, prefix..len - suffix);
        self.remember(store, id, &value, kept_count.saturating_add(added_count));
        Ok(value)
    }

    /// Builds the dynamic value of a collection from nothing but its items.
    fn build(&mut self, store: &mut Store, id: ValueId) -> Result<Value, ValueId> {
        let len = store.len(id);
        let shape = store.shape(id);
        if id.is_function() && shape != ValueId::SEQUENCE {
            let entry = |at| {
                Ok((
                    self.export(store, store.key(shape, at))?,
                    self.export(store, store.item(id, at))?,
                ))
            };
            return (0..len)
                .map(entry)
                .collect::<Result<Function<_, _>, _>>()
                .map(Value::Function);
        }
        let items = (0..len).map(|at| self.export(store, store.item(id, at)));
        if id.is_set() {
            items.collect::<Result<_, _>>().map(Value::Set)
        } else {
            items.collect::<Result<_, _>>().map(Value::Seq)
        }
    }

    /// Returns a recent collection that has most of the entries of the large collection `id`, with the numbers of equal
    /// entries at their start and at their end.
    fn similar(&self, store: &Store, id: ValueId) -> Option<(ValueId, [usize; 2])> {
        let len = Some(store.len(id)).filter(|len| *len >= LARGE)?;
        let form = |value: ValueId| (value.is_set(), store.is_sequence(value));
        self.templates
            .iter()
            .rev()
            .filter(|template| form(**template) == form(id))
            .find_map(|template| {
                let mut ends = common_ends(store.items(*template), store.items(id));
                if form(id) == (false, false) && store.shape(*template) != store.shape(id) {
                    let keys = common_ends(
                        store.items(store.shape(*template)),
                        store.items(store.shape(id)),
                    );
                    ends = [ends[0].min(keys[0]), ends[1].min(keys[1])];
                }
                (2 * (ends[0] + ends[1]) > len.max(store.len(*template)))
                    .then_some((*template, ends))
            })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::spec::Dialect;
    use crate::value::Names;

    #[test]
    fn edited_collections_equal_those_that_are_built_from_nothing() {
        let mut store = Store::new(Arc::new(Names::new(&[], Dialect::Rust)), Dialect::Rust);
        let mut exchange = Exchange::default();
        let mut random = fastrand::Rng::with_seed(1);
        let mut entries: Vec<_> = (0..40).map(|key| (3 * key, 0)).collect();
        for _ in 0..2000 {
            let at = [0, entries.len() - 1, random.usize(..entries.len())][random.usize(..3)];
            match random.u8(..3) {
                0 if entries.len() > 20 => drop(entries.remove(at)),
                1 => entries[at].1 = random.i64(0..3),
                _ => entries.insert(
                    at + random.usize(..2),
                    (random.i64(0..200), random.i64(0..3)),
                ),
            }
            let pairs = || {
                entries
                    .iter()
                    .map(|(key, value)| (Value::Int(*key), Value::Int(*value)))
            };
            for value in [
                Value::Set(pairs().map(|(key, _)| key).collect()),
                Value::Seq(pairs().map(|(_, value)| value).collect()),
                Value::function(pairs().collect()),
            ] {
                let id = store.intern_value(&value);
                assert_eq!(exchange.export(&mut store, id).as_ref(), Ok(&value));
                assert_eq!(exchange.import(&mut store, &value), id);
            }
        }
    }
}
