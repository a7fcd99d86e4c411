//! A node's record of the circumstances under which its log was written.
//!
//! The record is in memory from the node's start, and moves to the log when that is opened. The log of an earlier release
//! has none, and gets one at its next start.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::base::encoding::{decode, encode};
use crate::deploy::error::Result;
use crate::txn::cell::CellHeader;
use crate::value::{Value, abridged};
use crate::wal::{ChangeEmitter, Entry, LoggedResource, ResourceContent, Wal};

/// The name of the record in the log. No variable has this name.
const NAME: &str = Wal::NODE_RECORD;

/// The record, as a resource of the log.
pub(in crate::deploy) struct NodeRecord {
    header: Arc<CellHeader>,
    wal: OnceLock<Wal>,
    facts: Mutex<Facts>,
}

/// The content of the record. The order of the fields is part of the log's format.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Facts {
    /// `true` from the creation of the log until the node may take its first step.
    pub(super) is_new: bool,
    /// The latest value of each constant that the node has ever had, by name.
    pub(super) constants: BTreeMap<String, Constant>,
    /// The ids of the node's processes, or `None` if they are not recorded yet.
    pub(super) processes: Option<BTreeSet<Value>>,
    /// The node that last ran each other process that may have durable state, by the id of the process.
    pub(super) hosts: BTreeMap<Value, String>,
}

/// The value of a constant.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Constant {
    /// The encoding of the dynamic value, which does not depend on the constant's inferred type.
    pub(super) encoding: Vec<u8>,
    /// An excerpt for messages.
    pub(super) text: String,
}

impl Constant {
    pub(super) fn new(value: &Value) -> Self {
        Self {
            encoding: encode(value),
            text: abridged(value),
        }
    }
}

impl Default for NodeRecord {
    fn default() -> Self {
        Self {
            header: CellHeader::new(),
            wal: OnceLock::new(),
            facts: Mutex::default(),
        }
    }
}

impl NodeRecord {
    /// Moves the record to `wal`, which was just opened. A stored record replaces the one in memory.
    ///
    /// If the node `is_starting`, an empty log is marked as new. That mark is the log's first entry, so no crash can leave
    /// a new log that looks like one of an earlier release.
    pub(in crate::deploy) fn attach(
        self: &Arc<Self>,
        wal: &Wal,
        is_starting: bool,
    ) -> io::Result<()> {
        let is_empty = wal.is_empty();
        wal.claim(NAME, |content| {
            if let Some(content) = content {
                *self.facts.lock() = Facts::read(content)?;
            }
            Ok(self.clone())
        })?;
        self.wal.get_or_init(|| wal.clone());

        if is_empty && is_starting {
            self.update(|facts| facts.is_new = true);
        }
        Ok(())
    }

    pub(super) fn facts(&self) -> Facts {
        self.facts.lock().clone()
    }

    /// Returns `true` if the node has a log, and has never been allowed to take a step on it.
    pub(in crate::deploy) fn is_new(&self) -> bool {
        self.facts.lock().is_new
    }

    /// Records that the node may take steps on its log.
    pub(in crate::deploy) fn confirm(&self) {
        self.update(|facts| facts.is_new = false);
    }

    /// Returns the name of the other node that last ran the process `id`.
    pub(super) fn host(&self, id: &Value) -> Option<String> {
        self.facts.lock().hosts.get(id).cloned()
    }

    /// Changes the facts, and logs them if they differ.
    pub(super) fn update(&self, change: impl FnOnce(&mut Facts)) {
        let _guard = self.header.outside_change();
        let mut facts = self.facts.lock();
        let before = facts.clone();
        change(&mut facts);

        if let Some(wal) = self.wal.get().filter(|_| *facts != before) {
            let position = wal.append(&[facts.entry()]);
            self.header.add_dependency(wal, position);
        }
    }

    /// Waits until the record is on disk. Fails if the log does.
    pub(in crate::deploy) async fn flushed(&self) -> Result<()> {
        let Some(wal) = self.wal.get() else {
            return Ok(());
        };

        let barrier = self.header.barrier();
        tokio::select! {
            biased;
            () = barrier.flushed() => Ok(()),
            error = wal.failure() => Err(error.into()),
        }
    }
}

impl Facts {
    /// The key of the only entry. A later format can add entries under other keys.
    const KEY: u8 = 0;

    fn read(content: &ResourceContent) -> io::Result<Self> {
        let mut facts = Self::default();
        let replayed = content.entries(|key: u8, value| {
            if key == Self::KEY {
                facts = decode(value?)?;
            }
            Some(())
        });

        let malformed = || format!("the log entry `{NAME}` does not hold the record of a node");
        replayed.ok_or_else(|| io::Error::other(malformed()))?;
        Ok(facts)
    }

    fn entry(&self) -> Entry {
        let mut entry = Entry::entries(&NAME.into(), true);
        entry.add(&Self::KEY, Some(&encode(self)));
        entry
    }
}

impl LoggedResource for NodeRecord {
    fn commit_lock(&self) -> &Mutex<()> {
        &self.header.commit_lock
    }

    fn capture(&self) -> Option<ChangeEmitter> {
        Some(self.facts.lock().entry().into_emitter())
    }
}

impl Drop for NodeRecord {
    fn drop(&mut self) {
        if let Some(wal) = self.wal.get() {
            let content = || Some(ResourceContent::whole(&self.facts.lock().entry()));
            wal.release(NAME, content);
        }
    }
}
