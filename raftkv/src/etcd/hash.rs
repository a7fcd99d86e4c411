//! The hashes by which operators and members compare stores. They are the same in every release.

use std::hash::Hasher;

use fnv::FnvHasher;

use crate::blocking;
use crate::raft::Store;
use crate::state::{self, PastIndex};
use crate::store::KeyRange;

/// Returns the hash of the keys at `revision`, which `store` must have.
pub(super) async fn of_keys(store: Store, revision: i64) -> u32 {
    blocking::run(move || folded(&hash_keys(&store, revision))).await
}

/// Returns the hash of the current keys, the leases and the metadata.
pub(super) async fn of_store(store: Store) -> u32 {
    blocking::run(move || {
        let mut hasher = hash_keys(&store, state::revision(&store));
        for (id, lease) in store.leases.iter() {
            hash_record(&mut hasher, &[id, lease.ttl, lease.grant], &[]);
        }
        for (name, meta) in store.meta.iter() {
            hash_record(
                &mut hasher,
                &[meta.version],
                &[name.as_bytes(), &meta.value],
            );
        }
        folded(&hasher)
    })
    .await
}

fn hash_keys(store: &Store, revision: i64) -> FnvHasher {
    let all = KeyRange::all();
    // An index of its own keeps this thread from holding the lock that reads need.
    let view = PastIndex::default().view(store, &all, revision);

    let mut hasher = FnvHasher::default();
    for (key, content) in view.iter() {
        let numbers = [
            content.version,
            content.created,
            content.modified,
            content.lease,
        ];
        hash_record(&mut hasher, &numbers, &[&key, &content.value]);
    }
    hasher
}

/// Hashes `numbers` and `strings` in an encoding that is the same on every platform.
fn hash_record(hasher: &mut FnvHasher, numbers: &[i64], strings: &[&[u8]]) {
    numbers
        .iter()
        .for_each(|number| hasher.write(&number.to_be_bytes()));
    for string in strings {
        hasher.write(&(string.len() as u64).to_be_bytes());
        hasher.write(string);
    }
}

fn folded(hasher: &FnvHasher) -> u32 {
    (hasher.finish() ^ hasher.finish() >> 32) as u32
}
