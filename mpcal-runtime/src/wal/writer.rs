//! Writing and flushing the log's buffer: group commit on a writer thread, with an inline fast path.
//!
//! The writer thread repeatedly writes and fsyncs all buffered records. Waking that thread, and being woken by it,
//! costs more than any other part of a commit except the fsync. A thread of the step pool that has nothing else to do
//! therefore flushes the records of its last turn inline.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Waker;

use futures_util::FutureExt;
use parking_lot::MutexGuard;
use tokio::time::Instant;

use super::batch;
use super::cut::LogEnd;
use super::files::is_shortage;
use super::record::{self, Positions};
use super::{CompactingStorage, WalInner, WriteBuffer};
use crate::base::error::panic_text;
use crate::host;
use crate::host::inspection::LogPosition;
use crate::host::step_pool::Flush;
use crate::measure::FlushHistogram;

/// The capacity in bytes above which a write buffer is freed after use, so that a burst does not hold memory forever.
const RETAINED_CAPACITY: usize = 4 << 20;

/// A log's storage and the batch of bytes being written. Only the thread that holds the `WalWriter` may write to the
/// storage.
pub(super) struct WalWriter {
    storage: Box<dyn CompactingStorage>,
    /// The length-prefixed bodies of the batch.
    bodies: Vec<u8>,
    /// The records of the batch.
    bytes: Vec<u8>,
    flushes: FlushHistogram,
}

impl WalWriter {
    pub(super) fn new(storage: impl CompactingStorage) -> Self {
        Self {
            storage: Box::new(storage),
            bodies: Vec::new(),
            bytes: Vec::new(),
            flushes: FlushHistogram::new(),
        }
    }

    pub(super) fn end(&self, position: u64) -> Option<LogEnd> {
        self.storage.end(position)
    }

    /// Writes and flushes the batch, and then starts a compaction if one is due. `last` is the sequence number of the
    /// batch's last record.
    async fn write(&mut self, log: &Arc<WalInner>, last: u64) -> io::Result<()> {
        let start = *log.write_began_at.lock().insert(host::now());
        self.seal(log, last);
        append(&mut *self.storage, &self.bytes).await?;
        host::pause().await;

        if log.is_replicated() {
            self.storage.replicate(last).await?;
            log.rounds.finish();
            if self.bodies.is_empty() {
                log.progress.notify_waiters();
                return Ok(());
            }
            // The replicas apply whole batches, so their files have no torn tail and need no flush marker.
            self.flush(log, last, start)?;
            return self.storage.compact(log);
        }
        self.flush(log, last, start)?;

        // A compaction starts a segment after the flushed position. The marker has the next position, so it must go
        // into that segment.
        self.storage.compact(log)?;
        let marker = self.flush_marker(log);
        append(&mut *self.storage, &marker).await
    }

    /// Writes and flushes the buffered records on the calling thread. Unlike [`write`](Self::write), it never yields
    /// and never starts a compaction.
    fn write_inline(&mut self, log: &WalInner, last: u64) -> io::Result<()> {
        let start = *log.write_began_at.lock().insert(host::now());
        self.seal(log, last);
        self.storage.append(&self.bytes)?;
        self.flush(log, last, start)?;
        let marker = self.flush_marker(log);
        self.storage.append(&marker)
    }

    /// Turns the bodies of the batch into records.
    fn seal(&mut self, log: &WalInner, last: u64) {
        self.bytes.clear();
        let length = batch::seal(
            &self.bodies,
            log.nonce,
            last,
            log.flushed(),
            &mut self.bytes,
        );
        self.storage.record_growth(length);
    }

    /// Encodes a flush marker, which tells recovery that the preceding log records have reached the disk. The marker is
    /// a record with an empty body, and does not itself need an immediate flush.
    ///
    /// Returns an empty vector instead if other records are waiting to be written.
    fn flush_marker(&mut self, log: &WalInner) -> Vec<u8> {
        let (mut pending, mut marker) = (log.pending.lock(), Vec::new());
        if pending.bytes.is_empty() {
            pending.last += 1;
            let positions = Positions {
                first: pending.last,
                count: 1,
            };
            record::write(&[], log.nonce, positions, log.flushed(), &mut marker);
        }

        self.storage.record_growth(marker.len() as u64);
        marker
    }

    fn flush(&mut self, log: &WalInner, last: u64, start: Instant) -> io::Result<()> {
        self.storage.flush()?;
        let took = host::now() - start;
        self.flushes.record(took);

        // Publishing the position releases output, so the watermark must cover it first.
        self.storage.record_flush(last)?;
        log.flushed.store(last, Ordering::Release);
        host::current().inspect(|host| {
            host.flushed(LogPosition {
                log: log.nonce,
                record: last,
            })
        });
        log.progress.notify_waiters();
        Ok(())
    }
}

/// Appends `bytes`. If a compaction has filled the disk, takes that space back, because only the compaction can wait.
async fn append(storage: &mut dyn CompactingStorage, bytes: &[u8]) -> io::Result<()> {
    match storage.append(bytes) {
        Err(error) if is_shortage(&error) && storage.cancel_compaction() => {
            storage.join_compaction().await;
            storage.append(bytes)
        }
        result => result,
    }
}

impl WriteBuffer {
    /// Moves all buffered bytes into `bytes`, and wakes the critical sections that wait for buffer space. Returns the
    /// sequence number of the last record.
    fn take(&mut self, bytes: &mut Vec<u8>) -> u64 {
        bytes.clear();
        std::mem::swap(bytes, &mut self.bytes);
        self.is_notified = false;
        self.is_scheduled = false;
        self.taken = self.last;
        self.waiting.drain(..).for_each(Waker::wake);
        self.last
    }
}

impl WalInner {
    /// Runs the writer thread: writes and flushes batches of records until the log is closed or fails.
    pub(super) async fn run(self: Arc<Self>) {
        while let Some((mut writer, last)) = self.next_batch().await {
            // The storage may be user code, which can panic.
            let written = AssertUnwindSafe(writer.write(&self, last))
                .catch_unwind()
                .await;
            self.finish_write(
                writer,
                written.unwrap_or_else(|panic| Err(panicked(&*panic))),
            );
        }
        self.pending.lock().stopped = true;
        self.progress.notify_waiters();
        self.failure.notify_waiters();
        let writer = self.writer.lock().take();
        if let Some(mut writer) = writer {
            writer.storage.join_compaction().await;

            // The caller of `close` is about to report that all records are on disk.
            if !self.failed.load(Ordering::Acquire) && host::is_os() && !self.is_replicated() {
                let mut checked = writer.storage.check_presence().map(drop);

                // A log that was merely dropped is still marked as usable, and its owner may reopen it at once.
                if !self.usable.load(Ordering::Acquire) {
                    checked = checked.and_then(|()| self.scrub_stopped(&mut *writer.storage));
                }
                checked.unwrap_or_else(|error| self.fail(&error));
            }
        }
        self.ended.store(true, Ordering::Release);
        self.progress.notify_waiters();
    }

    /// Waits until records are buffered and no other thread holds the `WalWriter`. Then moves those records into the
    /// `WalWriter`, and returns it with the sequence number of the last record.
    ///
    /// Returns `None` once the log has failed, or is closed and fully written.
    async fn next_batch(&self) -> Option<(WalWriter, u64)> {
        loop {
            self.check_presence_if_due();
            {
                let (mut pending, mut slot) = (self.pending.lock(), self.writer.lock());
                let has_work = !pending.bytes.is_empty() || self.rounds.is_due();
                let is_idle = !has_work || self.is_paused();
                let is_over = is_idle && pending.closed || self.failed.load(Ordering::Acquire);
                if let Some(mut writer) = slot.take_if(|_| !is_over && !is_idle && !self.is_held())
                {
                    let last = pending.take(&mut writer.bodies);
                    self.rounds.start();
                    return Some((writer, last));
                }
                if is_over && slot.is_some() {
                    return None;
                }
            }
            self.work.notified().await;
        }
    }

    /// Fails the log if a check of its files is due and finds a loss. If another thread is writing, it wakes this one
    /// afterwards.
    fn check_presence_if_due(&self) {
        if !self.is_check_due.load(Ordering::Acquire) || self.failed.load(Ordering::Acquire) {
            return;
        }

        let writer = self.writer.lock().take();
        if let Some(mut writer) = writer {
            self.is_check_due.store(false, Ordering::Release);
            let checked = writer.storage.check_presence();
            if let Ok(false) = checked {
                self.scrubbing.bring_forward();
            }
            self.finish_write(writer, checked.map(drop));
        }
    }

    /// Writes and flushes the buffered records on the calling thread. If the log is busy or has other work due, wakes the
    /// writer thread instead.
    fn write_inline(&self) {
        let (mut pending, mut slot) = (self.pending.lock(), self.writer.lock());
        if pending.bytes.is_empty() || pending.is_notified {
            return;
        }
        // If the log is closed or has failed, the writer thread is about to drop the storage.
        let is_over = pending.closed || self.failed.load(Ordering::Acquire);
        let is_open = !is_over && !self.is_paused() && !self.is_held() && !self.is_replicated();
        let Some(mut writer) = slot.take_if(|writer| is_open && !writer.storage.is_due()) else {
            drop(slot);
            return self.notify_writer(pending);
        };
        let last = pending.take(&mut writer.bodies);
        drop((slot, pending));
        let written = catch_unwind(AssertUnwindSafe(|| writer.write_inline(self, last)));
        self.finish_write(
            writer,
            written.unwrap_or_else(|panic| Err(panicked(&*panic))),
        );
        // Wake the writer thread again: it could not act on a notification while this thread held the writer.
        let pending = self.pending.lock();
        let has_ended = pending.closed || self.failed.load(Ordering::Acquire);
        if !pending.bytes.is_empty() || has_ended || self.is_check_due.load(Ordering::Acquire) {
            drop(pending);
            self.work.notify_one();
        }
    }

    /// Ends a write by putting `writer` back into `self.writer`, where the next thread that writes can take it.
    /// `result` is the outcome of the write. If it is `Err`, the log is marked as failed first.
    fn finish_write(&self, mut writer: WalWriter, result: io::Result<()>) {
        *self.write_began_at.lock() = None;
        for buffer in [&mut writer.bodies, &mut writer.bytes] {
            if buffer.capacity() > RETAINED_CAPACITY {
                *buffer = Vec::new();
            }
        }

        // No thread may write after a failure. A second fsync could succeed without the pages that the first has lost.
        if let Err(error) = result {
            self.fail(&error);
        }
        *self.writer.lock() = Some(writer);
        if self.is_held() {
            self.progress.notify_waiters();
        }
    }

    /// Wakes the writer thread to write the buffered records.
    ///
    /// The lock is released first. The woken thread may preempt this one, and would otherwise spin on the lock and then
    /// yield its core, which delays the fsync.
    pub(super) fn notify_writer(&self, mut pending: MutexGuard<'_, WriteBuffer>) {
        pending.is_notified = true;
        drop(pending);
        self.work.notify_one();
    }

    /// Wakes the writer thread if records are buffered and it has not been notified of them.
    pub(super) fn notify_writer_if_needed(&self) {
        let pending = self.pending.lock();
        if !pending.bytes.is_empty() && !pending.is_notified {
            self.notify_writer(pending);
        }
    }
}

impl Flush for WalInner {
    fn flush_here(&self) {
        self.write_inline();
    }

    fn flush_elsewhere(&self) {
        self.notify_writer_if_needed();
    }
}

fn panicked(panic: &(dyn std::any::Any + Send)) -> io::Error {
    io::Error::other(format!("panic: {}", panic_text(panic)))
}

#[cfg(test)]
mod tests;
