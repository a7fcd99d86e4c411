//! Client histories and their linearizability check, shared by the fault test and the simulation.

use std::time::Duration;

use mpcal_check::linearizability::{Explained, Object, Operation, Verdict, linearize, partition};
use raftkv::client::{Client, Entry, Error};

/// A single-key command that a test client sends.
#[derive(Clone, Debug)]
pub enum KeyCommand {
    Put(String, String),
    Get(String),
    Delete(String),
}

/// One operation of a history. Its output is the key's new entry for a put, and its previous entry otherwise.
pub type HistoryEntry = Operation<KeyCommand, Option<Entry>>;

impl KeyCommand {
    /// Returns a put of `value` if `kind` is 0, a get if it is 1, and a delete otherwise.
    pub fn new(kind: u64, key: u64, value: String) -> Self {
        let key = format!("key {key}");
        match kind {
            0 => Self::Put(key, value),
            1 => Self::Get(key),
            _ => Self::Delete(key),
        }
    }

    fn key(&self) -> String {
        match self {
            Self::Put(key, _) | Self::Get(key) | Self::Delete(key) => key.clone(),
        }
    }

    /// Runs the command with `client`, and returns the output to record in the history.
    pub async fn call(&self, client: &Client) -> Result<Option<Entry>, Error> {
        match self {
            Self::Put(key, value) => client.put(key, value).await.map(|version| {
                Some(Entry {
                    value: value.clone(),
                    version,
                })
            }),
            Self::Get(key) => client.get(key).await,
            Self::Delete(key) => client.delete(key).await,
        }
    }
}

/// The sequential specification of a single key.
struct Key;

impl Object for Key {
    type State = Option<Entry>;
    type Input = KeyCommand;
    type Output = Option<Entry>;

    fn initial(&self) -> Self::State {
        None
    }

    fn apply(
        &self,
        state: &Self::State,
        input: &KeyCommand,
        output: Option<&Self::Output>,
    ) -> Option<Self::State> {
        let version = state.as_ref().map_or(0, |entry| entry.version) + 1;
        let (next, expected) = match input {
            KeyCommand::Get(_) => (state.clone(), state.clone()),
            KeyCommand::Delete(_) => (None, state.clone()),
            KeyCommand::Put(_, value) => {
                let next = Some(Entry {
                    value: value.clone(),
                    version,
                });
                (next.clone(), next)
            }
        };
        output
            .is_none_or(|output| *output == expected)
            .then_some(next)
    }
}

/// Checks that a history is linearizable, one key at a time.
///
/// # Errors
/// Returns a description of the first key whose history is not linearizable, or cannot be decided within 60 seconds.
pub fn check(operations: Vec<HistoryEntry>) -> Result<(), String> {
    for (key, history) in partition(operations, KeyCommand::key) {
        let verdict = linearize(&Key, &history, Duration::from_secs(60));
        if !matches!(verdict, Verdict::Linearizable(_)) {
            return Err(format!("{key}: {}", Explained(&history, &verdict)));
        }
    }
    Ok(())
}
