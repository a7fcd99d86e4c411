//! The classes of interchangeable scalars in each sort.
//!
//! Two scalars are interchangeable if exchanging them respects every restriction and maps every constant to itself.
//! That is an equivalence, and the transpositions within a class generate all of its permutations.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::{HashMap, HashSet};

use super::inference::{Counter, Inference};
use super::sorts::{Child, Restriction, SortId, magnitude, negated};
use super::symmetry::MAX_ATOMS;
use crate::spec::Location;
use crate::value::{Kind, Store, ValueId};

/// The number of ids, from a counter's initial value on, that can be permuted.
const ISSUED_IDS: i64 = 8;

/// The use that keeps two scalars from being interchangeable.
pub(super) type Obstacle = (Restriction, Location);

pub(super) struct Classifier<'s> {
    pub(super) store: &'s mut Store,
    pub(super) inference: Inference,
    /// The ids of the known scalars of each sort, each with the indices of the constants that contain it.
    pub(super) scalars: BTreeMap<SortId, BTreeMap<u32, BTreeSet<usize>>>,
    pub(super) counters: BTreeMap<SortId, BTreeSet<Counter>>,
    /// The scalars that a state can hold, as opposed to those that only a tested set contains, each after its sort.
    pub(super) storable: HashSet<(SortId, ValueId)>,
}

impl<'s> Classifier<'s> {
    /// Collects the scalars of the constants and of `samples`, which holds the variables of some initial states.
    /// `tested_sets` marks the nodes whose values no state holds.
    pub(super) fn new(
        store: &'s mut Store,
        mut inference: Inference,
        samples: &[Vec<ValueId>],
        tested_sets: &[bool],
    ) -> Self {
        let mut constants = std::mem::take(&mut inference.constants);
        let produced: HashSet<_> = constants
            .iter()
            .filter(|(node, ..)| tested_sets.get(*node) != Some(&true))
            .map(|(node, value, _)| (inference.sorts.root(*node), *value))
            .collect();

        let mut seen = HashSet::default();
        constants.retain(|(sort, value, _)| seen.insert((inference.sorts.root(*sort), *value)));
        let mut this = Self {
            store,
            inference,
            scalars: BTreeMap::new(),
            counters: BTreeMap::new(),
            storable: HashSet::default(),
        };

        seen.clear();
        for (sort, value, _) in &constants {
            this.complete(*sort, *value, &mut seen);
        }
        let Inference { sorts, fields, .. } = &mut this.inference;
        for (function, key, location) in fields {
            if let Some(keys) = sorts.existing(*function, Child::Key) {
                sorts.restrict(keys, Restriction::Key(key.0), *location);
            }
        }
        sorts.restrict_parts();

        for (index, (sort, value, _)) in constants.iter().enumerate() {
            let is_storable = produced.contains(&(this.inference.sorts.root(*sort), *value));
            this.collect(*sort, *value, Some(index), is_storable);
        }
        for (variable, value) in samples.iter().flat_map(|state| state.iter().enumerate()) {
            this.collect(this.inference.variables[variable], *value, None, true);
        }
        this.inference.constants = constants;
        this.collect_counters(&samples[0]);
        this
    }

    /// Gives sorts to the parts of a constant that no term selects, so that they can be permuted too.
    fn complete(&mut self, sort: SortId, value: ValueId, seen: &mut HashSet<(SortId, ValueId)>) {
        let sorts = &mut self.inference.sorts;
        let sort = sorts.root(sort);
        if !value.is_collection() || !seen.insert((sort, value)) {
            return;
        }

        if value.is_set() {
            sorts.add_child(sort, Child::Element);
        } else if sorts.existing(sort, Child::Value).is_none() {
            let has_fixed_keys = self.store.is_record(value) || self.store.is_sequence(value);
            if has_fixed_keys && sorts.existing(sort, Child::Key).is_none() {
                for at in 0..self.store.len(value) {
                    let key = self.store.key(self.store.shape(value), at);
                    sorts.add_child(sort, Child::Field(key.0));
                    self.inference.fields.push((sort, key, Location::default()));
                }
            } else {
                sorts.add_child(sort, Child::Key);
                sorts.add_child(sort, Child::Value);
            }
        }

        for (sort, part) in self.parts(sort, value) {
            sort.into_iter()
                .for_each(|sort| self.complete(sort, part, seen));
        }
    }

    /// Returns the elements of a set, or the alternating keys and values of a function, each after its sort.
    fn parts(&self, sort: SortId, collection: ValueId) -> Vec<(Option<SortId>, ValueId)> {
        let sorts = &self.inference.sorts;
        let mut parts = Vec::new();
        for (at, item) in self.store.items(collection).iter().enumerate() {
            if collection.is_set() {
                parts.push((sorts.existing(sort, Child::Element), *item));
            } else {
                let key = self.store.key(self.store.shape(collection), at);
                parts.extend([
                    (sorts.existing(sort, Child::Key), key),
                    (sorts.at_key(sort, key), *item),
                ]);
            }
        }
        parts
    }

    fn collect(
        &mut self,
        sort: SortId,
        value: ValueId,
        constant: Option<usize>,
        is_storable: bool,
    ) {
        let mut seen = HashSet::default();
        let mut pending = vec![(Some(self.inference.sorts.root(sort)), value)];
        while let Some((sort, value)) = pending.pop() {
            let Some(sort) = sort else { continue };
            if value.is_collection() && seen.insert((sort, value)) {
                pending.extend(self.parts(sort, value));
            } else if value.is_immediate() {
                let value = self
                    .inference
                    .sorts
                    .negation(sort)
                    .map_or(value, |_| magnitude(value));
                self.scalars
                    .entry(sort)
                    .or_default()
                    .entry(value.0)
                    .or_default()
                    .extend(constant);
                self.storable.extend(is_storable.then_some((sort, value)));
            }
        }
    }

    fn collect_counters(&mut self, initial: &[ValueId]) {
        for (sort, counter) in std::mem::take(&mut self.inference.counters) {
            let root = self.inference.sorts.root(sort);
            self.counters.entry(root).or_default().insert(counter);

            // A counter that has passed `n` may still issue `-n`.
            if let Some(location) = self.inference.sorts.negation(root) {
                self.inference
                    .sorts
                    .restrict(root, Restriction::Arithmetic, location);
            }

            // The variable itself is never permuted.
            self.scalars
                .remove(&self.inference.variables[counter.variable]);
            let start = initial[counter.variable].as_small().unwrap_or_default();
            let values = (0..ISSUED_IDS).map(|count| start + count * counter.direction);
            let issuing = values.filter(|value| counter.direction > 0 || *value > 0);
            for id in issuing.filter_map(|value| ValueId::small(value + counter.offset)) {
                self.collect(root, id, None, true);
            }
        }
    }

    /// Returns the properties of a scalar that `Nat`, `STRING` and the errors of comparisons depend on.
    pub(super) fn category(&self, scalar: ValueId) -> (Kind, bool, Option<u8>) {
        (
            scalar.kind(),
            scalar.as_small() < Some(0),
            self.store.model_type(scalar),
        )
    }

    /// Returns the classes of a sort that have several members.
    pub(super) fn classes(&mut self, sort: SortId) -> Vec<Vec<ValueId>> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (id, constants) in self.scalars.get(&sort).into_iter().flatten() {
            groups
                .entry((self.category(ValueId(*id)), constants))
                .or_default()
                .push(ValueId(*id));
        }

        let mut classes = Vec::new();
        for mut group in groups.into_values().collect::<Vec<_>>() {
            // Omitting a scalar is always safe. One that no state holds would use up an atom and confuse the report.
            group.retain(|scalar| self.storable.contains(&(sort, *scalar)));
            group.sort_by(|one, other| self.store.compare(*one, *other));
            group.truncate(MAX_ATOMS);
            while let [first, _, ..] = group[..] {
                let is_member = |other: &mut ValueId| {
                    *other == first || self.obstacle(sort, [first, *other]).is_none()
                };
                classes.push(group.extract_if(.., is_member).collect::<Vec<_>>());
            }
        }
        classes.retain(|class| class.len() > 1 && class[0].kind() != Kind::Boolean);
        classes
    }

    /// Returns the obstacle to exchanging two different scalars of one [category](Self::category) in the root `sort`.
    pub(super) fn obstacle(&mut self, sort: SortId, pair: [ValueId; 2]) -> Option<Obstacle> {
        let sorts = &self.inference.sorts;
        let mirrored = sorts
            .negation(sort)
            .and_then(|_| Some([negated(pair[0])?, negated(pair[1])?]));
        let pairs: Vec<_> = [pair].into_iter().chain(mirrored).collect();
        for (restriction, location) in &sorts.data[sort].restrictions {
            if pairs
                .iter()
                .any(|[one, other]| restriction.separates(*one, *other))
            {
                return Some((*restriction, *location));
            }
        }

        let scalars = self.scalars.get(&sort)?;
        let affected: BTreeSet<_> = pairs
            .iter()
            .flatten()
            .filter_map(|scalar| scalars.get(&scalar.0))
            .flatten()
            .copied()
            .collect();
        let mut images = HashMap::default();
        for [one, other] in pairs {
            images.extend([((sort, one), other), ((sort, other), one)]);
        }

        affected.into_iter().find_map(|index| {
            let (sort, value, location) = self.inference.constants[index];
            let image = self.image(self.inference.sorts.root(sort), value, &mut images);
            (image != value).then_some((Restriction::Key(pair[0].0), location))
        })
    }

    /// Returns the permuted `value`. `images` has the moved scalars, and caches the collections.
    fn image(
        &mut self,
        sort: SortId,
        value: ValueId,
        images: &mut HashMap<(SortId, ValueId), ValueId>,
    ) -> ValueId {
        let known = images.get(&(sort, value)).copied();
        if known.is_some() || !value.is_collection() {
            return known.unwrap_or(value);
        }

        let parts = self.parts(sort, value).into_iter();
        let mut parts: Vec<_> = parts
            .map(|(sort, part)| sort.map_or(part, |sort| self.image(sort, part, images)))
            .collect();
        let image = if value.is_set() {
            parts.sort_by(|one, other| self.store.compare(*one, *other));
            self.store.sorted_set(&parts)
        } else {
            self.store
                .function_of_entries(parts.chunks(2).map(|entry| (entry[0], entry[1])).collect())
        };
        images.insert((sort, value), image);
        image
    }
}
