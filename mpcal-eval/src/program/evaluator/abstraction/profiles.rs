//! *Profiles*: hashes of how an actor's values compare with those of its peers, such as "a leader whose term is not the
//! highest, and whose log conflicts with another".
//!
//! Numbers are ordered by size, sets by inclusion and sequences as prefixes. A profile records only whether some peer's
//! value is less, greater or incomparable. There are thus finitely many, however far counters and logs grow, and a
//! permutation of named actors only permutes them.

use super::{Abstraction, Evaluator, MAX_ACTORS};
use crate::sampling::{ACTOR_COUNT, combine};
use crate::value::{Kind, Store, ValueId};

/// The number of nested records and sequences that a profile looks into, and the number of fields of each record.
const MAX_NESTING: usize = 3;
const MAX_FIELDS: usize = 16;

impl Abstraction {
    /// Returns `true` if `variable` is a function of several actors.
    #[must_use]
    pub fn has_peers(&self, variable: usize) -> bool {
        self.row_counts[variable] > 1
    }

    /// Returns the part of each actor's profile that comes from `variable` in the current state of `evaluator`.
    pub fn profiles(&self, evaluator: &mut Evaluator, variable: usize) -> [u32; ACTOR_COUNT] {
        let mut profiles = [0; ACTOR_COUNT];
        let m = &mut evaluator.machine;
        let Ok(whole) = m.enter(|m| m.build_place(2 * variable)) else {
            return profiles;
        };

        let store = &m.store;
        let actors = &m.sampler.actors;
        for (profile, &actor) in profiles.iter_mut().zip(actors) {
            let viewpoint = Viewpoint {
                store,
                actors,
                actor,
            };
            let hash = if self.has_peers(variable) && whole.is_function() {
                let peers = &store.items(whole)[..store.len(whole).min(MAX_ACTORS)];
                let value = store.lookup(whole, actor);
                value.map_or(0, |value| viewpoint.describe(value, peers, MAX_NESTING))
            } else {
                viewpoint.is_named_by(whole).into()
            };
            *profile = combine(hash, variable as u64) as u32;
        }
        profiles
    }
}

/// The actor whose profile is being computed.
struct Viewpoint<'m> {
    store: &'m Store,
    actors: &'m [ValueId],
    actor: ValueId,
}

impl Viewpoint<'_> {
    /// Returns `true` if `value` is the actor's name, or a set with the actor. A single number is more likely a counter.
    fn is_named_by(&self, value: ValueId) -> bool {
        if value.is_set() {
            return self.store.items(value).contains(&self.actor);
        }
        value == self.actor && value.kind() != Kind::Integer
    }

    /// Hashes the actor's `value`, given the values that all actors have in the same place.
    fn describe(&self, value: ValueId, peers: &[ValueId], nesting: usize) -> u64 {
        let store = self.store;
        let detail = match value.kind() {
            Kind::Model | Kind::String if self.actors.contains(&value) => {
                self.is_named_by(value).into()
            }
            Kind::Model | Kind::String | Kind::Boolean => return value.0.into(),
            Kind::Set => {
                let size = store.len(value).min(self.actors.len());
                combine(size as u64, self.is_named_by(value).into())
            }
            Kind::Function if nesting > 0 && store.len(value) > 0 => {
                self.describe_parts(value, peers, nesting - 1)
            }
            Kind::Function | Kind::Integer | Kind::Symbolic | Kind::Place => 0,
        };

        let mut relations = 0;
        for &peer in peers.iter().filter(|peer| **peer != value) {
            let is_less = self.precedes(value, peer);
            let is_greater = self.precedes(peer, value);
            relations |= 1 << (2 * u8::from(is_less) + u8::from(is_greater));
        }
        combine(detail, relations)
    }

    /// Hashes the last item of a non-empty sequence, or the fields of a record.
    fn describe_parts(&self, function: ValueId, peers: &[ValueId], nesting: usize) -> u64 {
        let store = self.store;
        let shape = store.shape(function);
        let items = store.items(function);
        let similar = peers
            .iter()
            .filter(|peer| peer.is_function() && store.shape(**peer) == shape)
            .map(|peer| store.items(*peer));

        if store.is_sequence(function) {
            let last_items: Vec<_> = similar.filter_map(|peer| peer.last().copied()).collect();
            return self.describe(items[items.len() - 1], &last_items, nesting);
        }

        let mut hash = 0;
        let mut column = Vec::new();
        for (at, item) in items.iter().enumerate().take(MAX_FIELDS) {
            let key = store.key(shape, at);
            if key.kind() == Kind::String && !self.actors.contains(&key) {
                column.clear();
                column.extend(similar.clone().map(|peer| peer[at]));
                hash = combine(hash, self.describe(*item, &column, nesting));
            }
        }
        hash
    }

    /// Returns `true` if `one` is a smaller number than `other`, or is its subset or its prefix.
    fn precedes(&self, one: ValueId, other: ValueId) -> bool {
        let store = self.store;
        if one.is_set() && other.is_set() {
            // Both are sorted, so one pass suffices.
            let mut rest = store.items(other).iter();
            store
                .items(one)
                .iter()
                .all(|element| rest.any(|candidate| candidate == element))
        } else if store.is_sequence(one) && store.is_sequence(other) {
            store.items(other).starts_with(store.items(one))
        } else {
            let numbers = store.as_integer(one).zip(store.as_integer(other));
            numbers.is_some_and(|(one, other)| one < other)
        }
    }
}
