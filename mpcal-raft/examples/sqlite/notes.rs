//! A table of notes in SQLite. A command inserts a note, and returns its row id.

use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use mpcal_raft::{Batch, DiskStateMachine, StoreResult};
use parking_lot::Mutex;
use rusqlite::Connection;

pub struct Notes {
    pub db: Mutex<Connection>,
    /// The main file. It must outlive `db`, because closing it cancels SQLite's POSIX locks.
    file: Arc<File>,
    directory: PathBuf,
    /// `true` after a failed sync. Linux marks the pages that it could not write as clean, so a later sync skips them.
    is_log_suspect: AtomicBool,
}

impl Notes {
    /// Moves SQLite's own log into the main file, and syncs that. Fails if a reader keeps an older state for long.
    fn empty_log(&self) -> StoreResult<()> {
        let db = self.db.lock();
        db.busy_timeout(Duration::from_millis(200))?;
        let is_busy: rusqlite::Result<bool> =
            db.query_row("PRAGMA wal_checkpoint(FULL)", (), |row| row.get(0));
        self.is_log_suspect.fetch_or(is_busy.is_err(), Relaxed);
        db.busy_timeout(Duration::from_secs(5))?;

        if is_busy? {
            return Err("another connection is reading the database: end its transaction".into());
        }
        self.is_log_suspect.store(false, Relaxed);
        Ok(())
    }
}

impl DiskStateMachine for Notes {
    type Command = String;
    type Output = i64;
    /// The directory of the node.
    type Context = PathBuf;
    type Checkpoint = (Connection, Arc<File>);

    fn open(directory: &PathBuf) -> StoreResult<Self> {
        let db = Connection::open(directory.join("db"))?;
        db.execute_batch(
            "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
             CREATE TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY, body TEXT);
             CREATE TABLE IF NOT EXISTS raft (id INTEGER PRIMARY KEY, record BLOB);
             CREATE TABLE IF NOT EXISTS raft_syncs (id INTEGER PRIMARY KEY, count INTEGER);",
        )?;
        Ok(Self {
            db: Mutex::new(db),
            file: Arc::new(File::open(directory.join("db"))?),
            directory: directory.clone(),
            is_log_suspect: AtomicBool::new(false),
        })
    }

    fn records(&self) -> StoreResult<Vec<Vec<u8>>> {
        let db = self.db.lock();
        let mut query = db.prepare("SELECT record FROM raft")?;
        let records = query.query_map((), |row| row.get(0))?;
        Ok(records.collect::<Result<_, _>>()?)
    }

    fn apply(&mut self, batch: Batch<'_, Self>) -> StoreResult<()> {
        let index = batch.index().cast_signed();
        let oldest = batch.oldest_needed().cast_signed();
        let tx = self.db.get_mut().transaction()?;

        let mut insert = tx.prepare("INSERT INTO notes (body) VALUES (?)")?;
        let record = batch.run(move |body| Ok(insert.insert([body])?))?;
        tx.execute("INSERT INTO raft VALUES (?, ?)", (index, record))?;
        tx.execute("DELETE FROM raft WHERE id < ?", [oldest])?;
        Ok(tx.commit()?)
    }

    fn sync(&self) -> StoreResult<()> {
        if self.is_log_suspect.load(Relaxed) {
            return self.empty_log();
        }

        // This commit syncs SQLite's own log, with all earlier commits. Unlike a checkpoint, it waits for no reader.
        let result = self.db.lock().execute_batch(
            "PRAGMA synchronous = FULL;
             INSERT INTO raft_syncs VALUES (0, 1) ON CONFLICT (id) DO UPDATE SET count = count + 1;
             PRAGMA synchronous = NORMAL;",
        );
        self.is_log_suspect.fetch_or(result.is_err(), Relaxed);
        Ok(result?)
    }

    fn checkpoint(&self) -> StoreResult<Self::Checkpoint> {
        self.empty_log()?;

        // While this transaction is open, SQLite keeps later writes out of the main file.
        let reader = Connection::open(self.directory.join("db"))?;
        reader.execute_batch("BEGIN; SELECT id FROM raft LIMIT 1")?;
        Ok((reader, self.file.clone()))
    }

    fn write_checkpoint(
        (_reader, mut file): Self::Checkpoint,
        sink: &mut dyn Write,
    ) -> StoreResult<()> {
        file.rewind()?;
        io::copy(&mut file, sink)?;
        Ok(())
    }

    fn restore(directory: &PathBuf, source: &mut dyn Read) -> StoreResult<()> {
        File::create(directory.join("db-wal"))?.sync_all()?;

        let mut file = File::create(directory.join("db"))?;
        while io::copy(&mut source.take(8 << 20), &mut file)? > 0 {
            file.sync_all()?;
        }
        Ok(File::open(directory)?.sync_all()?)
    }
}
