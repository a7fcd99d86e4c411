//! The version of a replica's program: a hash of everything that decides whether it can read what another has stored or sent.

use std::any::TypeId;
use std::collections::BTreeSet;

use parking_lot::Mutex;
use serde::Serialize;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::base::encoding::encode;
use crate::value::Schema;
use crate::wal::Outline;

/// The encoded structure of a type.
pub(in crate::deploy) struct TypeDescription(Vec<u8>);

impl From<Option<Schema>> for TypeDescription {
    fn from(schema: Option<Schema>) -> Self {
        Self(encode(&schema))
    }
}

impl From<Outline> for TypeDescription {
    fn from(outline: Outline) -> Self {
        Self(encode(&outline))
    }
}

/// The hash so far, and the types that it covers. The wiring of the front completes it.
#[derive(Default)]
pub(in crate::deploy) struct Version(Mutex<(u64, BTreeSet<TypeId>)>);

impl Version {
    /// Adds the type `id`, unless the hash already covers it.
    pub(in crate::deploy) fn add(&self, id: TypeId, describe: fn() -> TypeDescription) {
        let (hash, types) = &mut *self.0.lock();
        if types.insert(id) {
            *hash = xxh3_64_with_seed(&describe().0, *hash);
        }
    }

    pub(super) fn add_value(&self, value: &impl Serialize) {
        let (hash, _) = &mut *self.0.lock();
        *hash = xxh3_64_with_seed(&encode(value), *hash);
    }

    pub(super) fn hash(&self) -> u64 {
        self.0.lock().0
    }
}
