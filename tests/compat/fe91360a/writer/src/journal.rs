//! A node of `mpcal-raft` with a group in a store of its own and a group in memory, and their backups.

use std::collections::BTreeMap;
use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use mpcal_raft::{Batch, Config, DiskStateMachine, Node, Result, StateMachine, StoreResult};
use serde::{Deserialize, Serialize};

/// A store that is one JSON file.
struct Journal {
    path: PathBuf,
    contents: Contents,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Contents {
    lines: Vec<String>,
    records: BTreeMap<u64, Vec<u8>>,
}

impl DiskStateMachine for Journal {
    type Command = String;
    type Output = usize;
    type Context = PathBuf;
    type Checkpoint = Contents;

    const VERSION: u32 = 3;

    fn open(path: &PathBuf) -> StoreResult<Self> {
        let contents = match fs::read(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Contents::default(),
            bytes => serde_json::from_slice(&bytes?)?,
        };
        let path = path.clone();
        Ok(Self { path, contents })
    }

    fn records(&self) -> StoreResult<Vec<Vec<u8>>> {
        Ok(self.contents.records.values().cloned().collect())
    }

    fn apply(&mut self, batch: Batch<'_, Self>) -> StoreResult<()> {
        let Contents { lines, records } = &mut self.contents;
        let index = batch.index();
        records.retain(|key, _| *key >= batch.oldest_needed());
        let record = batch.run(|line| {
            lines.push(line);
            Ok(lines.len())
        })?;
        records.insert(index, record);
        Ok(fs::write(&self.path, serde_json::to_vec(&self.contents)?)?)
    }

    fn sync(&self) -> StoreResult<()> {
        Ok(())
    }

    fn checkpoint(&self) -> StoreResult<Contents> {
        Ok(self.contents.clone())
    }

    fn write_checkpoint(checkpoint: Contents, sink: &mut dyn Write) -> StoreResult<()> {
        Ok(serde_json::to_writer(sink, &checkpoint)?)
    }

    fn restore(path: &PathBuf, source: &mut dyn Read) -> StoreResult<()> {
        let mut bytes = Vec::new();
        source.read_to_end(&mut bytes)?;
        Ok(fs::write(path, bytes)?)
    }
}

/// A state with the values that release 0.1.3 could not encode.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Marks(BTreeMap<(u8, i8), Option<Option<u8>>>);

impl StateMachine for Marks {
    type Command = (u8, Option<Option<u8>>);
    type Output = usize;

    fn apply(&mut self, (number, mark): Self::Command) -> usize {
        self.0.insert((number, -1), mark);
        self.0.len()
    }
}

/// Proposes `rounds` to the node in `data`, and returns the states as text. A repeated round has no effect.
///
/// With `backups`, it then writes a backup of each group into that directory.
pub async fn run(data: &Path, rounds: RangeInclusive<u8>, backups: Option<&Path>) -> Result<String> {
    let node = Node::start(Config::single(data.join("node"))).await?;
    let journal = node.replica_on_disk::<Journal>("journal", data.join("journal.json")).await?;
    let marks = node.replica::<Marks>("marks").await?;

    for round in rounds {
        let key = u128::from(round);
        let mark = [None, Some(None), Some(Some(round))][usize::from(round % 3)];
        assert_eq!(journal.propose_once(key, format!("line {round}")).await?, usize::from(round));
        assert_eq!(marks.propose_once(key, (round, mark)).await?, usize::from(round));
    }

    if let Some(backups) = backups {
        journal.backup(backups.join("journal.backup")).await?;
        marks.backup(backups.join("marks.backup")).await?;
    }

    let lines = journal.read(|journal| journal.contents.lines.clone()).await?;
    let states = marks.read(|marks| format!("{lines:?}\n{marks:?}\n")).await?;
    node.shutdown().await?;
    Ok(states)
}

/// Restores both groups from `backups` into the empty directory `data`.
pub async fn restore(data: &Path, backups: &Path) -> Result<()> {
    let config = || Config::single(data.join("node"));
    let store = data.join("journal.json");
    Node::restore_on_disk::<Journal>(config(), "journal", backups.join("journal.backup"), store).await?;
    Node::restore::<Marks>(config(), "marks", backups.join("marks.backup")).await
}
