//! A checker that verifies that the logs of the honest nodes never diverge.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use mpcal_runtime::value::Seq;
use parking_lot::Mutex;

use crate::model::{Entry, UserHandle};
use crate::node::NODES;

/// The logs of the honest nodes. Each log must be a prefix of the longest one.
#[derive(Default)]
pub struct Logs(Mutex<State>);

#[derive(Default)]
struct State {
    longest: Vec<Entry>,
    /// The length of each node's log.
    lengths: BTreeMap<i64, usize>,
}

impl Logs {
    /// Reads and checks the log of the node of `reader` until it has at least `entries` entries.
    pub async fn read(&self, reader: &UserHandle, entries: usize) -> Result<()> {
        let log = reader.log()?;
        while self.add(reader.id() - NODES, &log.receive().await)? < entries {}
        Ok(())
    }

    /// Appends `new_entries` to the log of node `id` and returns its new length. Fails if the log diverges from the
    /// longest one.
    fn add(&self, id: i64, new_entries: &Seq<Entry>) -> Result<usize> {
        let State { longest, lengths } = &mut *self.0.lock();
        let length = lengths.entry(id).or_default();
        for entry in new_entries.iter() {
            if *length == longest.len() {
                longest.push(entry.clone());
            }
            let other = &longest[*length];
            ensure!(
                entry == other,
                "the logs diverge: node {id} has {entry:?} where another node has {other:?}"
            );
            *length += 1;
        }
        Ok(*length)
    }

    /// Returns the longest common prefix of the nodes' logs.
    pub fn common(&self) -> Vec<Entry> {
        let State { longest, lengths } = &*self.0.lock();
        longest
            .iter()
            .take(lengths.values().copied().min().unwrap_or(0))
            .cloned()
            .collect()
    }
}
