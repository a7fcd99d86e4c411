//! `raftkv snapshot import`: reads a running etcd at one revision through its API, and writes a backup.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use bytes::Bytes;
use clap::Args;
use futures_util::{StreamExt, TryStreamExt, stream};
use prost::Message;
use raftkv::backup::{Caveats, Encoder, Header, KeyRecord, LeaseRecord, Record};
use raftkv::etcd::api::{KeyValue, RangeRequest, ResponseHeader};
use tempfile::NamedTempFile;
use tonic::Code;

use super::source::{self, REQUEST_TIMEOUT, Source, explain};

/// The size in bytes that a page of keys should have.
const PAGE_BYTES: usize = 16 << 20;
/// The number of keys in the first page, and the most in any page.
const PAGE_KEYS: (usize, usize) = (16, 4096);
/// The number of leases that are looked up concurrently.
const LEASE_LOOKUPS: usize = 64;
/// The TTL in seconds of a lease that ends during the import, after the revision at which its keys are read.
const ENDED_TTL: i64 = 2;
const WRITE_BATCH: usize = 1 << 20;

/// Options of `raftkv snapshot import`.
#[derive(Args)]
pub(crate) struct Arguments {
    /// The backup to write, which must not exist
    file: PathBuf,
    #[command(flatten)]
    source: source::Arguments,
}

pub(super) async fn run(arguments: &Arguments) -> Result<()> {
    let path = &arguments.file;
    ensure!(
        !path.exists(),
        "{} already exists: choose another file",
        path.display()
    );
    let source = Source::connect(&arguments.source, REQUEST_TIMEOUT).await?;
    let ResponseHeader {
        cluster_id,
        revision,
        ..
    } = current(&source).await?;
    let directory = path
        .parent()
        .filter(|parent| *parent != Path::new(""))
        .unwrap_or(Path::new("."));
    let file = NamedTempFile::new_in(directory)
        .with_context(|| format!("cannot write to {}", directory.display()))?;
    let caveats = Caveats {
        lacks_login: source.needs_login(&arguments.source).await,
        may_be_stale: false,
    };
    let encoder = Encoder::new(&Header::new("etcd", cluster_id, revision, caveats));
    let mut import = Import {
        source: &source,
        file,
        encoder,
        leases: BTreeSet::new(),
    };

    let listed = source.leases().await.map_err(explain)?;
    import
        .copy_leases(listed.iter().map(|lease| lease.id).collect())
        .await?;
    let key_count = import.copy_keys(revision).await?;
    let latest = current(&source).await?.revision;

    let Import {
        mut file,
        encoder,
        leases,
        ..
    } = import;
    file.write_all(&encoder.finish().concat())?;
    file.as_file().sync_all()?;
    file.persist_noclobber(path)
        .with_context(|| format!("cannot create {}", path.display()))?;
    say!(
        "imported {key_count} keys and {} leases at revision {revision} into {}",
        leases.len(),
        path.display()
    );
    if latest > revision {
        eprintln!(
            "warning: etcd has reached revision {latest} meanwhile, and the backup lacks those writes: stop its clients \
             and import again, or restore with --bump-revision"
        );
    }
    if caveats.lacks_login {
        eprintln!(
            "warning: users and roles are not imported, because etcd does not reveal passwords: restore with \
             --root-password-file, and create the others again"
        );
    }
    Ok(())
}

/// Returns the header of a linearizable read.
async fn current(source: &Source) -> Result<ResponseHeader> {
    let request = RangeRequest {
        key: Bytes::from_static(&[0]),
        count_only: true,
        ..RangeRequest::default()
    };
    source
        .range(request)
        .await
        .map_err(explain)?
        .header
        .context("the response has no header")
}

/// A backup in the making.
struct Import<'s> {
    source: &'s Source,
    file: NamedTempFile,
    encoder: Encoder,
    /// The leases that have been written.
    leases: BTreeSet<i64>,
}

impl Import<'_> {
    fn write(&mut self, record: &Record) -> Result<()> {
        self.encoder.push(record);
        while let Some(bytes) = self.encoder.take(WRITE_BATCH) {
            self.file.write_all(&bytes)?;
        }
        Ok(())
    }

    /// Writes those of the leases `ids` that have not been written yet.
    async fn copy_leases(&mut self, mut ids: Vec<i64>) -> Result<()> {
        ids.retain(|id| *id != 0 && self.leases.insert(*id));
        let source = self.source;
        let look_up = |id| async move {
            let ttl = source.granted_ttl(id).await.map_err(explain)?;
            let mut record = LeaseRecord::default();
            (record.id, record.ttl) = (id, ttl.max(ENDED_TTL));
            anyhow::Ok(Record::Lease(record))
        };
        let records: Vec<_> = stream::iter(ids)
            .map(look_up)
            .buffered(LEASE_LOOKUPS)
            .try_collect()
            .await?;
        records.iter().try_for_each(|record| self.write(record))
    }

    /// Writes all keys as they were at `revision`, and returns their number.
    async fn copy_keys(&mut self, revision: i64) -> Result<usize> {
        let mut key = Bytes::from_static(&[0]);
        let mut limit = PAGE_KEYS.0;
        let mut count = 0;
        loop {
            let range_end = Bytes::from_static(&[0]);
            let request = RangeRequest {
                key,
                range_end,
                revision,
                limit: limit as i64,
                ..RangeRequest::default()
            };
            let page = self
                .source
                .range(request)
                .await
                .map_err(|status| match status.code() {
                    Code::OutOfRange => anyhow!(
                        "etcd has compacted revision {revision} during the import: run it again"
                    ),
                    _ => explain(status),
                })?;
            self.copy_leases(page.kvs.iter().map(|kv| kv.lease).collect())
                .await?;
            for KeyValue {
                key,
                create_revision,
                mod_revision,
                version,
                value,
                lease,
            } in page.kvs.iter().cloned()
            {
                let mut record = KeyRecord::default();
                (record.key, record.value, record.lease) = (key, value, lease);
                (record.created, record.modified, record.version) =
                    (create_revision, mod_revision, version);
                self.write(&Record::Key(record))?;
            }
            count += page.kvs.len();
            let Some(last) = page.kvs.last().filter(|_| page.more) else {
                return Ok(count);
            };
            key = [&last.key[..], &[0]].concat().into();
            limit = (limit * (PAGE_BYTES >> 10) / (page.encoded_len() >> 10).max(1))
                .clamp(1, PAGE_KEYS.1.min(2 * limit));
        }
    }
}
