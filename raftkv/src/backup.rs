//! Backups: a file with the keys, leases and users of a store at one revision.
//!
//! A backup is a sequence of [`Record`]s, made from a store or by an import, which [`restore`] turns into the store of a
//! new cluster. The file format does not depend on the model's types, so later releases can read it.

mod file;
mod records;

use std::collections::BTreeSet;

use anyhow::{Context, Result, bail, ensure};
use mpcal_runtime::value::{Function, Seq, Set, Str};

pub use self::file::{Caveats, Encoder, Header, Reader};
pub use self::records::{KeyRecord, LeaseRecord, MetaRecord, Record};
use crate::raft::{Blob, Change, Content, Delta, Lease, Meta, Store};
use crate::{defaults, state, store};

/// The highest revision that a restored store may have. The rest of the range is left for its future.
const MAX_REVISION: i64 = i64::MAX / 2;

/// Returns the records of a backup of `store`, in the order of the file.
pub fn records(store: &Store) -> impl Iterator<Item = Record> + Send + '_ {
    let leases = store
        .leases
        .iter()
        .map(|(id, lease)| Record::Lease(LeaseRecord { id, ttl: lease.ttl }));
    // An alarm concerns the servers of the old cluster, and restored leases get their full TTL.
    let meta = store
        .meta
        .iter()
        .filter(|(name, _)| !name.starts_with("alarm/") && *name != store::LEASE_CHECKPOINT)
        .map(|(name, entry)| {
            Record::Meta(MetaRecord {
                name: (*name).to_owned(),
                version: entry.version,
                value: (*entry.value).clone(),
            })
        });
    let keys = store.keys.iter().map(|(key, content)| {
        let Content {
            value,
            version,
            created,
            modified,
            lease,
            ..
        } = content.clone();
        Record::Key(KeyRecord {
            key: (*key).clone(),
            value: (*value).clone(),
            version,
            created,
            modified,
            lease,
        })
    });
    let last = store
        .history
        .at(store.history.len() as i64)
        .unwrap_or(&store.boundary);
    let changed = last
        .steps
        .iter()
        .flat_map(Function::keys)
        .map(|key| Record::Changed((*key).clone()));
    leases.chain(meta).chain(keys).chain(changed)
}

/// Returns the header of a backup of `store`, which belongs to the cluster `cluster_id`.
#[must_use]
pub fn header(store: &Store, cluster_id: u64, caveats: Caveats) -> Header {
    Header::new("raftkv", cluster_id, state::revision(store), caveats)
}

/// Reads the rest of a backup, and returns the store that it describes.
///
/// The store's revision is the backup's plus `bump`, and the history before that revision is compacted.
///
/// # Errors
/// Fails if the file cannot be read, is malformed or is inconsistent, or if the revision would be too high.
pub fn restore(reader: &mut Reader, bump: u64) -> Result<Store> {
    let revision = reader.header().revision;
    let compacted = revision
        .checked_add_unsigned(bump)
        .filter(|revision| *revision <= MAX_REVISION);
    let compacted = compacted
        .with_context(|| format!("revision {revision} plus {bump} exceeds {MAX_REVISION}"))?;
    // The leader sets the history limit and the quota from its own settings.
    let mut store = Store {
        compacted,
        history_limit: store::UNCHECKED,
        ..defaults::client_constants(1).new_store()?
    };
    let mut steps = Vec::new();
    let mut changed = BTreeSet::new();
    while let Some(record) = reader.next_record()? {
        match record {
            Record::Lease(LeaseRecord { id, ttl }) => {
                ensure!(
                    id != 0 && store.leases.get(&id).is_none(),
                    "lease {id:x} is invalid or occurs twice"
                );
                store.leases.insert(
                    id,
                    Lease {
                        ttl,
                        renewals: 0,
                        grant: 0,
                        keys: Set::new(),
                    },
                );
            }
            // A member of an earlier release copies this entry into its backups.
            Record::Meta(record) if record.name == store::LEASE_CHECKPOINT.as_str() => {}
            Record::Meta(MetaRecord {
                name,
                version,
                value,
            }) => {
                ensure!(
                    (1..=MAX_REVISION).contains(&version),
                    "the entry {name:?} has the invalid version {version}"
                );
                store.serial = store.serial.max(version);
                store.meta.insert(
                    Str::from(name),
                    Meta {
                        version,
                        value: Blob::new(value),
                    },
                );
            }
            Record::Key(record) => insert_key(&mut store, record, revision)?,
            Record::Changed(key) if bump == 0 && changed.insert(key.clone()) => {
                let key = Blob::new(key);
                let after = store.keys.get(&key).cloned().unwrap_or_else(store::absent);
                steps.push(Function::from_iter([(
                    key,
                    Change {
                        before: store::absent(),
                        after,
                    },
                )]));
            }
            Record::Changed(_) => {}
        }
    }
    store.boundary = Delta {
        steps: Seq::from_iter(steps),
        size: 0,
    };
    Ok(store)
}

fn insert_key(store: &mut Store, record: KeyRecord, revision: i64) -> Result<()> {
    let KeyRecord {
        key,
        value,
        version,
        created,
        modified,
        lease,
    } = record;
    let size = store::content_size(&key, &value);
    let key = Blob::new(key);
    let name = || key.escape_ascii().to_string();
    ensure!(
        store.keys.get(&key).is_none(),
        "the key \"{}\" occurs twice",
        name()
    );
    ensure!(
        (1..=MAX_REVISION).contains(&version)
            && 1 <= created
            && created <= modified
            && modified <= revision,
        "the key \"{}\" has version {version} and revisions {created} and {modified}, in a backup of revision {revision}",
        name()
    );
    match store.leases.get_mut(&lease) {
        Some(lease) => lease.keys.insert(key.clone()),
        None if lease == 0 => {}
        None => bail!(
            "the key \"{}\" has the lease {lease:x}, which the backup lacks",
            name()
        ),
    }
    store.live += size;
    store.keys.insert(
        key,
        Content {
            value: Blob::new(value),
            version,
            created,
            modified,
            lease,
            size,
        },
    );
    Ok(())
}
