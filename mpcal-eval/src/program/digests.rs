//! Hashes of states that respect `SYMMETRY` and `VIEW`.
//!
//! The hash of a value is structural, and does not depend on the order of a set's elements or a function's keys. The
//! hash of a permuted value can therefore be computed without building that value. A state's digest is the least of its
//! hashes under all permutations. Each is a sum over the slots, so a step updates it for the slots that it writes.

mod large;

use foldhash::{HashMap, HashSet};

use self::large::is_large;
use super::view::View;
use crate::machine::{Code, Eval, Machine, NEXT};
use crate::value::hashing::{mix, of_scalar, pair};
use crate::value::{Kind, Store, ValueId};

/// The largest number of permutations that a `SYMMETRY` may generate.
const MAX_PERMUTATIONS: usize = 400_000;

/// The number of cached hashes after which the cache is emptied.
const MAX_CACHED: usize = 1 << 23;

/// A group of permutations of model values.
pub(super) struct Permutations {
    /// The model values that some permutation moves.
    moved: Vec<ValueId>,
    /// For each permutation, the index of the image of each moved value.
    images: Vec<Vec<u32>>,
}

/// A cache of the hashes of values under each permutation.
#[derive(Default)]
pub(super) struct Digests {
    /// Rows of one hash for each permutation. The maps hold the offsets of rows.
    hashes: Vec<u128>,
    values: HashMap<ValueId, u32>,
    /// The contributions of values in slots to the hash of a state, keyed by the slot and the value.
    contributions: HashMap<u64, u32>,
    /// The hashes of the entries of large functions, by key and value.
    entries: HashMap<(ValueId, ValueId), u32>,
    /// For each slot, its value in `current` and the offset of that value's contribution.
    loaded: Vec<(ValueId, u32)>,
    /// The images of collections, keyed by the index of the permutation and the collection.
    images: HashMap<(u32, ValueId), ValueId>,
    current: Vec<u128>,
    scratch: Vec<u128>,
}

impl Permutations {
    pub(super) fn identity() -> Self {
        Self {
            moved: Vec::new(),
            images: vec![Vec::new()],
        }
    }

    /// Evaluates `code` to a set of permutations, and returns the group that they generate.
    pub(super) fn generated_by(m: &mut Machine, code: &Code) -> Eval<Self> {
        let set = code.run(m).and_then(|set| m.explicit_set(set))?;
        let functions = m.store.items(set).to_vec();
        let mut moved = Vec::new();
        for function in functions
            .iter()
            .filter(|function| **function != m.store.empty_sequence)
            .copied()
            .collect::<Vec<_>>()
        {
            let keys = function
                .is_function()
                .then(|| m.store.shape(function))
                .filter(|shape| *shape != ValueId::SEQUENCE);
            let is_permutation = keys.is_some_and(|keys| {
                let keys = m.store.items(keys);
                let images = m.store.items(function);
                keys.iter()
                    .all(|key| key.kind() == Kind::Model && images.contains(key))
            });
            match keys.filter(|_| is_permutation) {
                Some(keys) => moved.extend(m.store.items(keys)),
                None => {
                    return Err(
                        m.mismatch("a permutation of model values in the SYMMETRY", function)
                    );
                }
            }
        }
        moved.sort_unstable_by_key(|value: &ValueId| value.0);
        moved.dedup();
        let index = |value| {
            moved
                .iter()
                .position(|known| *known == value)
                .unwrap_or_default() as u32
        };
        let image = |function: &ValueId| {
            moved
                .iter()
                .map(|key| index(m.store.lookup(*function, *key).unwrap_or(*key)))
                .collect()
        };
        let candidates: Vec<Vec<u32>> = functions.iter().map(image).collect();
        let mut images = vec![(0..moved.len() as u32).collect::<Vec<_>>()];
        let mut known = images.iter().cloned().collect::<HashSet<_>>();
        let mut generators = Vec::new();
        for candidate in candidates {
            if known.contains(&candidate) {
                continue;
            }
            generators.push(candidate);
            let mut at = 0;
            while at < images.len() {
                for generator in &generators {
                    m.tick()?;
                    let product: Vec<_> = images[at]
                        .iter()
                        .map(|index| generator[*index as usize])
                        .collect();
                    images.extend(known.insert(product.clone()).then_some(product));
                }
                if images.len() > MAX_PERMUTATIONS {
                    return Err(m.fail(format!(
                        "the SYMMETRY generates more than {MAX_PERMUTATIONS} permutations"
                    )));
                }
                at += 1;
            }
        }
        Ok(Self { moved, images })
    }

    pub(super) fn len(&self) -> usize {
        self.images.len()
    }

    /// Returns the sets of values that the group maps to each other.
    pub(super) fn orbits(&self) -> Vec<Vec<ValueId>> {
        let mut orbits = vec![Vec::new(); self.moved.len()];
        for (at, value) in self.moved.iter().enumerate() {
            let least = self
                .images
                .iter()
                .map(|image| image[at] as usize)
                .fold(at, usize::min);
            orbits[least].push(*value);
        }
        orbits.retain(|orbit| orbit.len() > 1);
        orbits
    }

    /// Returns the text of the permutation with this index, such as `a to b, b to a`.
    pub(super) fn describe(&self, store: &Store, permutation: usize) -> String {
        let images = self.images[permutation]
            .iter()
            .map(|at| self.moved[*at as usize]);
        let pairs = self
            .moved
            .iter()
            .zip(images)
            .filter(|(value, image)| *value != image);
        let texts: Vec<_> = pairs
            .map(|(value, image)| format!("{} to {}", store.name(*value), store.name(image)))
            .collect();
        texts.join(", ")
    }

    /// Returns `true` if every permutation maps `value` to itself.
    pub(super) fn fix(&self, store: &Store, value: ValueId) -> bool {
        let mut digests = Digests::default();
        let row = digests.of_value(self, store, value);
        digests.hashes[row..][..self.len()]
            .iter()
            .all(|hash| *hash == digests.hashes[row])
    }
}

impl Digests {
    /// Returns the offset of the hashes of a forced value.
    fn of_value(&mut self, group: &Permutations, store: &Store, value: ValueId) -> usize {
        if let Some(row) = self.values.get(&value) {
            return *row as usize;
        }
        let mut sums = vec![value.kind() as u128; group.len()];
        match value.kind() {
            Kind::Set | Kind::Function | Kind::Symbolic => {
                // The first item of an unsplit value is a node of the layout, which the slot's path already identifies.
                for at in usize::from(value.is_lazy())..store.len(value) {
                    let item = self.of_value(group, store, store.item(value, at));
                    let key = value
                        .is_function()
                        .then(|| self.of_value(group, store, store.key(store.shape(value), at)));
                    for (n, sum) in sums.iter_mut().enumerate() {
                        let item = self.hashes[item + n];
                        *sum = sum
                            .wrapping_add(key.map_or(item, |key| pair(self.hashes[key + n], item)));
                    }
                }
            }
            _ => match (
                group.moved.iter().position(|moved| *moved == value),
                store.as_integer(value),
            ) {
                (Some(at), _) => {
                    sums.iter_mut().zip(&group.images).for_each(|(sum, image)| {
                        *sum = of_scalar(store, group.moved[image[at] as usize])
                    });
                }
                (None, Some(number)) => sums.fill((number as u128) << 8 | 16),
                (None, None) => sums.fill(of_scalar(store, value)),
            },
        }
        let row = self.hashes.len();
        self.hashes.extend(sums.into_iter().map(mix));
        self.values.insert(value, row as u32);
        row
    }

    /// Returns the offset of the hashes that `value` contributes to a state in which `slot` holds it.
    #[inline]
    fn contribution(
        &mut self,
        group: &Permutations,
        m: &Machine,
        slot: usize,
        value: ValueId,
    ) -> usize {
        let key = (slot as u64) << 32 | u64::from(value.0);
        match self.contributions.get(&key) {
            Some(row) => *row as usize,
            None => self.new_contribution(group, m, slot, value, key),
        }
    }

    #[inline(never)]
    fn new_contribution(
        &mut self,
        group: &Permutations,
        m: &Machine,
        slot: usize,
        value: ValueId,
        key: u64,
    ) -> usize {
        let nodes = &m.state.layout.nodes;
        let row = self.of_value(group, &m.store, value);
        let mut hashes = self.hashes[row..][..group.len()].to_vec();
        let mut node = m.state.layout.leaves[slot] as usize;
        while let Some((parent, at)) = nodes[node].parent {
            node = parent as usize;
            let key = self.of_value(group, &m.store, m.store.key(nodes[node].shape, at as usize));
            let is_owner = value.is_lazy() && m.store.item(value, 0) == ValueId::index(node);
            hashes
                .iter_mut()
                .zip(&self.hashes[key..])
                .for_each(|(hash, key)| *hash = pair(*key, *hash ^ u128::from(is_owner)));
        }
        let row = self.hashes.len();
        self.hashes
            .extend(hashes.into_iter().map(|hash| pair(node as u128, hash)));
        self.contributions.insert(key, row as u32);
        row
    }

    /// Updates the hashes in `scratch` for a new value of a loaded slot. Returns the offset of the value's contribution.
    #[inline(always)]
    fn replace(&mut self, group: &Permutations, m: &Machine, slot: usize, value: ValueId) -> u32 {
        let (known, old) = self.loaded[slot];
        let new = match is_large(&m.store, value) {
            true => 0,
            false => self.contribution(group, m, slot, value),
        };

        if new != old as usize {
            exchange(&mut self.scratch, &self.hashes, old as usize, new);
        }
        if new == 0 || old == 0 {
            self.exchange_entries(group, m, slot, [known, value]);
        }
        new as u32
    }

    /// Updates the hashes of the current state for those of `slots` that have changed since the last call. All calls must
    /// pass the same slots, and the digests ignore any other.
    pub(super) fn load(&mut self, group: &Permutations, m: &Machine, slots: &[u32]) {
        if self.hashes.len() > MAX_CACHED || self.loaded.is_empty() {
            // Row 0 is all zeros: the contribution of a slot that has not been loaded, or that has a large value.
            let zeros = vec![0; group.len()];
            let loaded = vec![(ValueId::NONE, 0); m.state.layout.slot_count];
            *self = Self {
                hashes: zeros.clone(),
                current: zeros.clone(),
                scratch: zeros,
                loaded,
                ..Self::default()
            };
        }

        std::mem::swap(&mut self.scratch, &mut self.current);
        for slot in slots.iter().map(|slot| *slot as usize) {
            let value = m.state.values[2 * slot];
            if value != self.loaded[slot].0 {
                self.loaded[slot] = (value, self.replace(group, m, slot, value));
            }
        }
        std::mem::swap(&mut self.scratch, &mut self.current);
    }

    /// Returns the digest of the state that differs from the [loaded](Self::load) one by `changes` to its slots.
    #[inline]
    pub(super) fn of_changes(
        &mut self,
        group: &Permutations,
        m: &Machine,
        changes: impl Iterator<Item = (u32, ValueId)>,
    ) -> u128 {
        // A distributed search gets here for every successor, and usually has no symmetry.
        match self.current[..] {
            [only] => self.scratch[0] = only,
            _ => self.scratch.copy_from_slice(&self.current),
        }
        for (slot, value) in changes {
            if self.loaded[slot as usize].0 != ValueId::NONE {
                self.replace(group, m, slot as usize, value);
            }
        }
        mix(self.scratch.iter().copied().min().unwrap_or_default())
    }

    /// Returns the digest of the current state.
    pub(super) fn of_state(&mut self, group: &Permutations, m: &Machine) -> u128 {
        self.load(group, m, &m.state.layout.slots);
        self.of_changes(group, m, std::iter::empty())
    }

    /// Returns the digest of the values of `view` on one side of the step.
    pub(super) fn of_view(
        &mut self,
        group: &Permutations,
        m: &mut Machine,
        view: &View,
        side: usize,
    ) -> Eval<u128> {
        if self.hashes.len() + self.images.len() > MAX_CACHED {
            *self = Self::default();
        }
        m.on_side(side, |m| match &view.permuted_variables {
            None => self.of_components(group, m, &view.components),
            Some(variables) => self.of_permuted_states(group, m, &view.components, variables),
        })
    }

    /// Returns the least hash that `components` have in any permutation of `variables`. This overwrites the next state,
    /// and the caller must restore the side that is read.
    fn of_permuted_states(
        &mut self,
        group: &Permutations,
        m: &mut Machine,
        components: &[Code],
        variables: &[usize],
    ) -> Eval<u128> {
        let mut values = Vec::new();
        for variable in variables {
            let value = m.variable(*variable)?;
            values.push(m.resolve(value)?);
        }

        m.state.rewind();
        m.state.complete();
        m.state.side = NEXT;

        // A view that takes this path always does, so all cached hashes belong to the trivial group.
        let identity = Permutations::identity();
        let mut least = u128::MAX;
        for permutation in 0..group.len() {
            m.tick()?;
            for (variable, value) in variables.iter().zip(&values) {
                let image = self.image(group, permutation, &mut m.store, *value);
                m.write_node(*variable, image)?;
            }
            least = least.min(self.of_components(&identity, m, components)?);
        }
        m.state.rewind();
        Ok(mix(least))
    }

    /// Applies the permutation with this index to an explicit value.
    pub(super) fn image(
        &mut self,
        group: &Permutations,
        permutation: usize,
        store: &mut Store,
        value: ValueId,
    ) -> ValueId {
        if !value.is_set() && !value.is_function() {
            let position = group.moved.iter().position(|moved| *moved == value);
            return position.map_or(value, |at| {
                group.moved[group.images[permutation][at] as usize]
            });
        }
        if let Some(image) = self.images.get(&(permutation as u32, value)) {
            return *image;
        }

        let mut items = store.items(value).to_vec();
        for item in &mut items {
            *item = self.image(group, permutation, store, *item);
        }

        let image = if value.is_set() {
            items.sort_by(|one, other| store.compare(*one, *other));
            store.sorted_set(&items)
        } else {
            let mut entries = Vec::new();
            for (at, item) in items.into_iter().enumerate() {
                let key = store.key(store.shape(value), at);
                entries.push((self.image(group, permutation, store, key), item));
            }
            store.function_of_entries(entries)
        };
        self.images.insert((permutation as u32, value), image);
        image
    }

    /// Returns the least hash of the values of `components` under the permutations of `group`.
    fn of_components(
        &mut self,
        group: &Permutations,
        m: &mut Machine,
        components: &[Code],
    ) -> Eval<u128> {
        self.scratch.clear();
        self.scratch.resize(group.len(), 0);
        for code in components {
            let value = code.forced(m)?;
            if value.is_lazy() {
                return Err(m.unstorable(value));
            }
            let row = self.of_value(group, &m.store, value);
            self.scratch
                .iter_mut()
                .zip(&self.hashes[row..])
                .for_each(|(sum, hash)| *sum = mix(*sum ^ hash));
        }
        Ok(mix(self.scratch.iter().copied().min().unwrap_or_default()))
    }
}

/// Replaces the row at `old` by the row at `new` in each of the `sums`.
#[inline(always)]
fn exchange(sums: &mut [u128], hashes: &[u128], old: usize, new: usize) {
    for ((sum, old), new) in sums.iter_mut().zip(&hashes[old..]).zip(&hashes[new..]) {
        *sum = sum.wrapping_sub(*old).wrapping_add(*new);
    }
}
