//! The types of a program's stored values, by which a [standby](super::standby) decodes them.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::base::shard_name;
use crate::value::Data;
use crate::value::delta::{Delta, DeltaSource};
use crate::wal::entry::{EncodedParts, apply_change};

pub(super) type AnyValue = Box<dyn Any + Send + Sync>;

type ApplyChange = dyn Fn(&mut Option<AnyValue>, &[u8]) -> Option<()> + Send + Sync;

/// A function that applies one delta to a value, which is `None` before the first.
type ApplyDelta<T> = fn(&mut Option<T>, Delta<EncodedParts<'_>>) -> Option<()>;

/// A function that applies an encoded change to a value of one type, as the recovery of its resource does.
#[derive(Clone)]
pub(crate) struct Decoder(Arc<ApplyChange>);

impl Decoder {
    /// Returns the decoder of a `Durable<T>`. The first change replaces `initial`, which may be any value.
    ///
    /// A type without a schema has no decoder, because its stored record may lack a field, which recovery takes from the
    /// resource's own initial value.
    pub(crate) fn of<T: Data>(initial: T) -> Option<Self> {
        T::schema()?;
        Some(Self(Arc::new(move |value, change| {
            let value = value.get_or_insert_with(|| Box::new(initial.clone()));
            apply_change::<T>(value.downcast_mut()?, change)
        })))
    }

    /// Returns a decoder whose values have the type `Option<T>`.
    pub(crate) fn of_deltas<T: Send + Sync + 'static>(apply: ApplyDelta<T>) -> Self {
        Self(Arc::new(move |value, change| {
            let value = value.get_or_insert_with(|| Box::new(None::<T>));
            let value = value.downcast_mut()?;
            EncodedParts::One(change).for_each(&mut |delta| apply(value, delta))
        }))
    }

    /// Applies `change` to `value`. Returns `None` if it does not fit the type.
    pub(super) fn apply(&self, value: &mut Option<AnyValue>, change: &[u8]) -> Option<()> {
        (self.0)(value, change)
    }
}

/// The decoders of a program, by the pattern of a stored name, such as `Store(_).orders`.
///
/// A missing or wrong decoder only slows a failover, because recovery checks the type of a decoded value.
#[derive(Clone, Default)]
pub(crate) struct Decoders(BTreeMap<String, Decoder>);

impl Decoders {
    /// Adds the result of `decoder`, unless `pattern` already has one.
    pub(crate) fn add(&mut self, pattern: &str, decoder: &dyn Fn() -> Option<Decoder>) {
        if !self.0.contains_key(pattern) {
            self.0.extend(decoder().map(|it| (pattern.to_owned(), it)));
        }
    }

    /// Returns the decoder for the stored `name`, in any shard.
    pub(super) fn find(&self, name: &str) -> Option<&Decoder> {
        let name = shard_name::unqualify(name).unwrap_or(name);
        let is_match = |pattern: &str| {
            let index = pattern.find("[_]").or_else(|| pattern.find("(_)"));
            index.is_some_and(|at| {
                name.starts_with(&pattern[..=at]) && name.ends_with(&pattern[at + 2..])
            })
        };

        self.0.get(name).or_else(|| {
            let mut patterns = self.0.iter();
            patterns.find_map(|(pattern, decoder)| is_match(pattern).then_some(decoder))
        })
    }
}
