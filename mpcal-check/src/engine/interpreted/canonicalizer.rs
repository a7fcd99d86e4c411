//! State-space reduction by the configuration's `SYMMETRY` and `VIEW`.
//!
//! Symmetry reduction applies every permutation of model values to a state, and picks the lexicographically smallest
//! state vector as the canonical representative. If there is a view, it is evaluated on that representative, and states
//! with equal views get the same fingerprint.
//!
//! Ids differ between processes. In a distributed search, components are therefore ordered by the hashes of their
//! values, and fingerprints are computed from values.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use foldhash::HashMap;
use mpcal_compiler::eval::{Predicate, Process, Program, StateView};
use mpcal_values::{Address, Value};

use super::ModelContext;
use crate::model::component_hashes::ComponentHashes;
use crate::model::fingerprint::Fingerprint;
use crate::model::system::StateVector;

/// The `VIEW` and `SYMMETRY` settings of the TLC configuration. They define which states are equivalent, so that the
/// search explores only one of them.
#[derive(Default)]
pub(super) struct Canonicalizer {
    pub(super) view: Option<Predicate>,
    /// The permutations of model values that symmetry reduction applies to a state to find its equivalent states. These
    /// are all elements of the symmetry group except the identity.
    permutations: Vec<Permutation>,
    /// `true` if fingerprints must be the same in every process.
    pub(super) is_portable: AtomicBool,
}

/// One element of the symmetry group: a permutation of TLC model values, such as swapping `s1` and `s2`. Process ids
/// can be model values, so the permutation may also exchange processes.
struct Permutation {
    values: BTreeMap<Value, Value>,
    /// The effect of the permutation on processes: process `i` takes the place of process `processes[i]`.
    processes: Vec<usize>,
}

/// One thread's cache of permuted values for symmetry reduction, filled on demand. It has one entry per permutation,
/// and the hashes of values for portable fingerprints.
#[derive(Default)]
pub(super) struct ImageCache(Vec<Images>, ComponentHashes);

/// The cached results of one permutation.
#[derive(Default)]
struct Images {
    /// The entry `[c][v]` is the id of the image of the value with id `v` in element `c` of the state vector.
    numbers: Vec<Vec<Option<u32>>>,
    parts: RefCell<PartImages>,
}

/// Recent collections with their images, by their addresses. Values that share a part thus have images that share one.
type PartImages = HashMap<Address, [Value; 2]>;

/// The number of entries of all [`PartImages`] of a thread at which they start again.
const MAX_PARTS: usize = 1 << 18;

impl Canonicalizer {
    /// Returns `true` if the TLC configuration has no `VIEW` and no `SYMMETRY` permutations. The search then never
    /// treats two different states as the same state.
    pub(super) fn is_plain(&self) -> bool {
        self.view.is_none() && self.permutations.is_empty()
    }

    pub(super) fn is_symmetric(&self) -> bool {
        !self.permutations.is_empty()
    }

    /// Enables symmetry reduction. `set` is the configuration's `SYMMETRY` expression, whose value is a set of
    /// permutations. The reduction uses the group that these permutations generate. `first` holds the processes of an
    /// initial state.
    pub(super) fn add_symmetry(
        &mut self,
        program: &Program,
        set: &Predicate,
        first: &[Process],
    ) -> Result<(), String> {
        let nothing = StateView::default();
        let value = program
            .value(set, &nothing)
            .map_err(|fault| fault.message)?;
        let given = permutations(&value)
            .ok_or("`SYMMETRY` is not a set of permutations of model values")?;
        for values in group(&given) {
            let place = |process: &Process| {
                let to =
                    process.map_values(&|value| image(value, &values, &mut PartImages::default()));
                let place = first.iter().position(|other| other.id() == to.id());
                place.ok_or_else(|| {
                    format!(
                        "`SYMMETRY` maps the process id {} to a value that is not a process id",
                        process.id().unwrap_or(&value)
                    )
                })
            };
            let processes = first.iter().map(place).collect::<Result<_, _>>()?;
            self.permutations.push(Permutation { values, processes });
        }
        Ok(())
    }
}

/// Converts the value of the configuration's `SYMMETRY` set to a list of permutations. Each permutation maps a model
/// value to its replacement.
///
/// Returns `None` unless `set` is a set of functions that each permute model values.
fn permutations(set: &Value) -> Option<Vec<BTreeMap<Value, Value>>> {
    let Value::Set(set) = set else { return None };
    let one = |function: &Value| match function {
        Value::Function(function) => {
            let all: BTreeMap<_, _> = function
                .iter()
                .map(|(from, to)| (from, to.clone()))
                .collect();
            let is_one = all
                .keys()
                .all(|from| matches!(from, Value::Model(_)) && all.values().any(|to| to == from));
            is_one.then_some(all)
        }
        // The empty function is represented as the empty sequence.
        Value::Seq(nothing) if nothing.is_empty() => Some(BTreeMap::new()),
        _ => None,
    };
    set.iter().map(one).collect()
}

/// Returns every permutation that can be built by composing the permutations in `generating_set`, except the identity.
fn group(generating_set: &[BTreeMap<Value, Value>]) -> Vec<BTreeMap<Value, Value>> {
    let all: Vec<_> = generating_set
        .iter()
        .flat_map(BTreeMap::keys)
        .cloned()
        .collect();
    let identity: BTreeMap<_, _> = all
        .into_iter()
        .map(|value| (value.clone(), value))
        .collect();
    let compose = |one: &BTreeMap<Value, Value>, by: &BTreeMap<Value, Value>| -> BTreeMap<_, _> {
        one.iter()
            .map(|(from, to)| (from.clone(), by.get(to).unwrap_or(to).clone()))
            .collect()
    };
    let mut found = BTreeSet::from([identity.clone()]);
    let mut generators = Vec::new();
    for by in generating_set {
        if found.contains(&compose(&identity, by)) {
            continue;
        }
        generators.push(by);
        let mut left: Vec<_> = found.iter().cloned().collect();
        while let Some(one) = left.pop() {
            let new = generators
                .iter()
                .map(|by| compose(&one, by))
                .filter(|next| found.insert(next.clone()));
            left.extend(new.collect::<Vec<_>>());
        }
    }
    found.remove(&identity);
    found.into_iter().collect()
}

/// Applies a symmetry permutation to `value`. Each TLC model value inside it, at any depth, is replaced as the map `by`
/// specifies.
fn image(value: &Value, by: &BTreeMap<Value, Value>, known: &mut PartImages) -> Value {
    let Some(address) = value.address() else {
        return by.get(value).unwrap_or(value).clone();
    };
    if let Some([_, image]) = known.get(&address) {
        return image.clone();
    }
    let mut of = |part: &Value| image(part, by, known);
    let result = match value {
        Value::Set(set) => Value::Set(set.iter().map(of).collect()),
        Value::Seq(items) => Value::Seq(items.iter().map(of).collect()),
        // A copy of a record shares its index of fields.
        Value::Function(record) if record.keys().all(|key| matches!(key, Value::Str(_))) => {
            let mut copy = record.clone();
            record
                .iter()
                .for_each(|(field, part)| copy.insert(field, of(part)));
            Value::Function(copy)
        }
        Value::Function(function) => {
            Value::function(function.iter().map(|(x, y)| (of(&x), of(y))).collect())
        }
        Value::Bool(_) | Value::Int(_) | Value::Str(_) | Value::Model(_) => value.clone(),
    };
    known.insert(address, [value.clone(), result.clone()]);
    result
}

impl ModelContext {
    /// Returns the canonical fingerprint of `state`. States that are equivalent under `VIEW` and `SYMMETRY` get the
    /// same fingerprint. Do not call this for a state that a constraint excludes.
    pub(super) fn canonical_fingerprint(
        &self,
        state: &StateVector,
        images: &mut ImageCache,
    ) -> Fingerprint {
        let least = self.representative(state, images);
        let row = least.as_deref().unwrap_or(state);
        let Some(view) = &self.canonicalizer.view else {
            return self.exact_fingerprint(row, images);
        };
        let seen = self.seen(row);
        let Ok(value) = self.program.value(view, &seen) else {
            return self.exact_fingerprint(state, images);
        };

        // A view without the variables of environment steps would hide those steps.
        let position = |added: &str| self.program.globals().position(|name| name == added);
        let added: Vec<_> = self
            .program
            .environment_variables()
            .filter_map(position)
            .map(|at| seen.globals[at])
            .collect();
        Fingerprint::of_value(&(value, added))
    }

    /// Returns the fingerprint of `state` without regard to `VIEW` and `SYMMETRY`.
    pub(super) fn exact_fingerprint(
        &self,
        state: &StateVector,
        ImageCache(_, hashes): &mut ImageCache,
    ) -> Fingerprint {
        self.portable_fingerprint(state, hashes)
            .unwrap_or_else(|| Fingerprint::of(state))
    }

    /// Returns the fingerprint of the values in `state`, or `None` if the search may use that of its ids.
    #[inline]
    fn portable_fingerprint(
        &self,
        state: &StateVector,
        hashes: &mut ComponentHashes,
    ) -> Option<Fingerprint> {
        let is_portable = self.canonicalizer.is_portable.load(Ordering::Relaxed);
        is_portable.then(|| hashes.fingerprint(state, |at, id| self.component_hash(at, id)))
    }

    /// Returns the amount that the value `id` in `component` adds to a portable fingerprint.
    #[inline(never)]
    pub(super) fn component_hash(&self, component: usize, id: u32) -> Fingerprint {
        Fingerprint::of_digest(
            Fingerprint::of_value(&(component, self.component_value(component, id))).bits(),
        )
    }

    /// Returns the content of one component of an interpreter's state vector as a value.
    pub(super) fn component_value(&self, component: usize, id: u32) -> Value {
        match component.checked_sub(self.globals.len()) {
            None => self.globals[component].value(id).clone(),
            Some(n) => self
                .processes
                .get(n)
                .map_or(Value::Int(id.into()), |states| states.value(id).to_value()),
        }
    }

    /// Returns the state that represents all states that are symmetric to `state`. It is found by applying every
    /// permutation of the symmetry group and taking the lexicographically smallest state vector. Returns `None` if
    /// `state` is already the smallest.
    fn representative(
        &self,
        state: &StateVector,
        ImageCache(images, hashes): &mut ImageCache,
    ) -> Option<Vec<u32>> {
        let permutations = &self.canonicalizer.permutations;
        images.resize_with(permutations.len(), || Images {
            numbers: vec![Vec::new(); state.len()],
            ..Images::default()
        });
        let mut least = None::<Vec<u32>>;
        let mut next = state.to_vec();
        for (permutation, Images { numbers, parts }) in permutations.iter().zip(images) {
            if parts.get_mut().len() * permutations.len() > MAX_PARTS {
                parts.get_mut().clear();
            }
            for (at, (number, cached)) in state.iter().zip(numbers).enumerate() {
                if cached.len() <= *number as usize {
                    cached.resize(*number as usize + 1, None);
                }
                let process = at
                    .checked_sub(self.globals.len())
                    .filter(|n| *n < self.processes.len());
                let image = *cached[*number as usize]
                    .get_or_insert_with(|| self.image(permutation, parts, at, *number));
                next[process.map_or(at, |n| self.globals.len() + permutation.processes[n])] = image;
            }
            if self.precedes(&next, least.as_deref().unwrap_or(state), hashes) {
                least = Some(next.clone());
            }
        }
        least
    }

    /// Compares two states lexicographically. A component that no permutation changes must not affect the choice of the
    /// representative, because the view may omit it.
    #[inline]
    fn precedes(
        &self,
        one: &StateVector,
        other: &StateVector,
        hashes: &mut ComponentHashes,
    ) -> bool {
        if !self.canonicalizer.is_portable.load(Ordering::Relaxed) {
            return one < other;
        }

        let Some(at) = one.iter().zip(other).position(|(a, b)| a != b) else {
            return false;
        };
        let mut hash = |id| {
            hashes
                .get(at, id, |at, id| self.component_hash(at, id))
                .bits()
        };
        hash(one[at]) < hash(other[at])
    }

    /// Applies a symmetry permutation to one element of a state vector, and returns the id of the permuted value. `at`
    /// is the element's index, and `number` is the value id that is stored there.
    fn image(
        &self,
        permutation: &Permutation,
        parts: &RefCell<PartImages>,
        at: usize,
        number: u32,
    ) -> u32 {
        let of = |value: &Value| image(value, &permutation.values, &mut parts.borrow_mut());
        if let Some(values) = self.globals.get(at) {
            return values.number(&of(values.value(number)));
        }
        match self.processes.get(at - self.globals.len()) {
            Some(states) => {
                let to = permutation.processes[at - self.globals.len()];
                self.processes[to].number(&states.value(number).map_values(&of))
            }
            None => number,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generators_produce_the_whole_group() {
        let value = |name: &'static str| Value::Model(name.into());
        let exchange = |a, b| BTreeMap::from([(value(a), value(b)), (value(b), value(a))]);
        let all = group(&[exchange("s1", "s2"), exchange("s2", "s3")]);
        // Three values have six permutations, one of which is the identity.
        assert_eq!(all.len(), 5);
        let round = BTreeMap::from(
            [("s1", "s2"), ("s2", "s3"), ("s3", "s1")].map(|(a, b)| (value(a), value(b))),
        );
        assert!(all.contains(&round));
    }
}
