//! The log of one run of a replicated node: its recovery from the replica's store, and its storage.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::mpsc;

use super::{DecodedValues, Tenure};
use crate::host;
use crate::host::inspection::LogPosition;
use crate::wal::compact::Upload;
use crate::wal::compactor::Compactor;
use crate::wal::cut::LogEnd;
use crate::wal::files::{OpenedLog, with_path};
use crate::wal::read::damaged;
use crate::wal::record::FileHeader;
use crate::wal::writer::WalWriter;
use crate::wal::{
    BoxedFuture, CompactingStorage, IN_USE, Storage, Wal, WalConfig, WalInner, WalOwner,
};

/// A storage that sends each batch to the replicas.
struct ReplicatedStorage {
    tenure: Arc<Tenure>,
    /// The path that the log has in a backup.
    path: PathBuf,
    /// The header of the segment that gets the next batch.
    header: FileHeader,
    /// The length of that segment, which is 0 until its first batch.
    length: u64,
    batch: Vec<u8>,
    compactor: Compactor,
    /// The counter [`WalInner::length`].
    total_length: Arc<AtomicU64>,
}

/// Returns the header of the segment that follows the file with `header`, for the records after the position `last`.
fn next_segment(header: FileHeader, last: u64) -> FileHeader {
    FileHeader {
        older_format: None,
        number: header.number + 1,
        snapshot_length: 0,
        after: last,
        until: last,
        ..header
    }
}

impl Storage for ReplicatedStorage {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        if self.length == 0 && !bytes.is_empty() {
            self.batch.extend(self.header.bytes());
        }
        self.batch.extend_from_slice(bytes);
        self.total_length
            .fetch_add(bytes.len() as u64, Ordering::Relaxed);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl CompactingStorage for ReplicatedStorage {
    fn record_growth(&mut self, plain_length: u64) {
        self.compactor.bytes_since_snapshot += plain_length;
    }

    fn replicate(&mut self, last: u64) -> BoxedFuture<'_, io::Result<()>> {
        Box::pin(async move {
            let batch = std::mem::take(&mut self.batch);
            if batch.is_empty() {
                return self.tenure.confirm().await;
            }

            self.tenure
                .append(self.header.number, self.length, last, &batch)
                .await?;
            self.length += batch.len() as u64;
            Ok(())
        })
    }

    fn compact(&mut self, log: &Arc<WalInner>) -> io::Result<()> {
        if self.compactor.should_start(log) {
            let number = self.header.number;
            self.header = next_segment(self.header, log.flushed());
            self.length = 0;
            self.compactor.start(
                log,
                FileHeader {
                    number,
                    ..self.header
                },
            );
        }
        Ok(())
    }

    fn end(&self, position: u64) -> Option<LogEnd> {
        let store = self.tenure.store.clone();
        let path = self.path.clone();
        Some(LogEnd(Box::new(move || store.cut(&path, position))))
    }

    fn join_compaction(&mut self) -> BoxedFuture<'_> {
        Box::pin(self.compactor.join())
    }
}

impl Tenure {
    /// Reads the log from the store, which has applied the claim. This blocks.
    fn read_log(&self, config: &WalConfig) -> io::Result<OpenedLog> {
        let store = &self.store;
        let (snapshot, position) = {
            let manifest = &store.state.lock().manifest;
            (manifest.snapshot, manifest.position)
        };

        let mut files = store.files.clone();
        files.first = store.path(&snapshot.expect("a leader creates the log before it opens it"));
        if !store.disk().exists(&files.first)? {
            return Err(with_path(&files.first)(damaged("the file is missing")));
        }

        // A store has only whole batches, so what an ordinary log would drop as a torn tail is damage.
        let opened = files.open(0, config)?;
        if opened.contents.torn > 0 || opened.contents.last != position {
            return Err(with_path(&opened.active_path)(damaged(format!(
                "the records end at position {}, but position {position} was committed",
                opened.contents.last
            ))));
        }
        Ok(opened)
    }

    /// Opens the log for one run, in the [paused](Wal::set_paused) state. `path` names it in backups, and `decoded`
    /// comes from the replica's standby. This blocks.
    pub(crate) async fn open_log(
        self: &Arc<Self>,
        path: &Path,
        config: &WalConfig,
        decoded: impl Future<Output = DecodedValues>,
    ) -> io::Result<Wal> {
        let mut opened = self.read_log(config)?;
        let mut header = opened.active.header;
        if !opened.is_migrated {
            decoded.await.attach(&mut opened.contents, header.nonce);
        }

        let (uploads, snapshots) = mpsc::unbounded_channel();
        let inner = Arc::new(WalInner {
            uploads: Some(uploads),
            is_paused: true.into(),
            ..WalInner::new(
                std::mem::take(&mut opened.contents),
                header.nonce,
                config.max_waiting,
            )
        });

        let mut compactor = Compactor::new(
            self.store.drafts(self.epoch),
            config.compact_at,
            Arc::new(|| ()),
        );
        compactor.reset(opened.snapshot_length, opened.bytes_since_snapshot);
        let mut is_open_segment = header.older_format.is_none()
            && self.store.files.segment_path(header.number) == opened.active_path;
        if opened.is_migrated {
            header = self
                .replace(&inner, header.number + 1, config.schema)
                .await?;
            compactor.reset(header.snapshot_length, 0);
            inner
                .length
                .store(header.snapshot_length, Ordering::Relaxed);
            is_open_segment = false;
        }

        let (header, length) = match is_open_segment {
            true => (header, opened.active.length),
            false => (next_segment(header, inner.flushed()), 0),
        };
        *inner.writer.lock() = Some(WalWriter::new(ReplicatedStorage {
            tenure: self.clone(),
            path: path.to_owned(),
            header,
            length,
            batch: Vec::new(),
            compactor,
            total_length: inner.length.clone(),
        }));

        host::current().inspect(|host| {
            host.recovered(LogPosition {
                log: inner.nonce,
                record: inner.flushed(),
            })
        });
        inner.reclamation.enable(config.compact_at, 0);
        inner.watch_files()?;
        IN_USE.store(true, Ordering::Relaxed);
        host::spawn_beside_steps(self.clone().write(inner.clone(), snapshots));
        Ok(Wal(Arc::new(WalOwner(inner))))
    }

    /// Runs the writer of `log`, and uploads its `snapshots` meanwhile.
    async fn write(
        self: Arc<Self>,
        log: Arc<WalInner>,
        mut snapshots: mpsc::UnboundedReceiver<Upload>,
    ) {
        let upload_all = async move {
            while let Some((header, done)) = snapshots.recv().await {
                let _ = done.send(self.upload(header).await);
            }
        };

        // The writer waits for the compaction before it ends, and that waits for its upload.
        let uploads = async {
            tokio::select! {
                biased;
                _ = log.wait_flushed(u64::MAX) => {}
                () = upload_all => {}
            }
        };
        futures_util::future::join(log.clone().run(), uploads).await;
    }
}
