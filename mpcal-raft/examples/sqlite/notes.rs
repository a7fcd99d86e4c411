//! A table of notes in SQLite. A command inserts a note, and returns its row id.

use std::fs::File;
use std::io::{self, Read, Seek, Write};
use std::path::PathBuf;
use std::sync::Arc;

use mpcal_raft::{Batch, DiskStateMachine, StoreResult};
use parking_lot::Mutex;
use rusqlite::{Connection, Row};

pub struct Notes {
    pub db: Mutex<Connection>,
    /// The main file. It must outlive `db`, because closing it cancels SQLite's POSIX locks.
    file: Arc<File>,
    directory: PathBuf,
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
             CREATE TABLE IF NOT EXISTS raft (id INTEGER PRIMARY KEY, record BLOB);",
        )?;
        Ok(Self {
            db: Mutex::new(db),
            file: Arc::new(File::open(directory.join("db"))?),
            directory: directory.clone(),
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
        // This commit syncs SQLite's own log, with all earlier commits. Unlike a full checkpoint, it waits for no reader.
        let commit =
            "PRAGMA synchronous = FULL; PRAGMA user_version = 0; PRAGMA synchronous = NORMAL";
        Ok(self.db.lock().execute_batch(commit)?)
    }

    fn checkpoint(&self) -> StoreResult<Self::Checkpoint> {
        // This moves the log into the main file. It stops at the pages that a reader of an older state still needs.
        let flush = "PRAGMA wal_checkpoint(PASSIVE)";
        let counts = |row: &Row<'_>| <(bool, i64, i64)>::try_from(row);
        let (is_busy, logged, moved) = self.db.lock().query_row(flush, (), counts)?;
        if is_busy || moved < logged {
            return Err("another connection is reading the database: end its transaction".into());
        }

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
